package placement

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Placement says on which members an execution may run, and on how many.
type Placement struct {
	Tags     map[string]string // all must match, see Matches; "value:n" asks for n members; the smallest n counts
	Targets  Targets
	Executor string // a member must offer it; "": any member

	Uses map[string]int64 // what it needs of each member; the caller removes the cluster's resources

	Job         string       // its name; see [Shares]
	Host        string       // that the job calls, or ""; see [Shares]
	Scope       string       // of the job; see [Remote.Takes]
	Confinement *Confinement // set by the caller, who knows the job's scope
}

// Targets says how many matching members an execution runs on.
type Targets uint8

const (
	TargetsOne Targets = iota // one, or the n that a tag asks for
	TargetsAll                // every alive member that matches
)

var targetsNames = check.Enum[Targets]{Field: "targets", Names: []string{"one", "all"}}

func (w Targets) String() string { return targetsNames.Text(w) }

func (w Targets) MarshalText() ([]byte, error) { return targetsNames.Marshal(w) }

func (w *Targets) UnmarshalText(b []byte) error { return targetsNames.Unmarshal(w, b) }

// Candidate is an alive member, as seen by Choose.
type Candidate struct {
	Member    string // unique among candidates
	Tags      map[string]string
	Running   int      // slots in use
	Slots     int      // its capacity, one slot per process; 0: no limit
	Executors []string // that it offers; nil: all
	Drains    bool     // it is draining and gets no new work
	Outdated  bool     // it drains because its release is older than the state
	Lags      bool     // it is overloaded, and is chosen after all others with a free slot
	Sick      bool     // its writes or starts hang or fail, so it is chosen only if too few healthy members match
	NoEngine  bool     // it has recently refused to start a container, so it counts as sick for the executor docker
	NoPods    bool     // it has no access to Kubernetes, so it counts as sick for the executor kubernetes

	Has, Used map[string]int64 // its resources other than slots

	RunAs        string // as configured: the users that it runs jobs as, comma-separated
	OnlySu       string // the only user that it can run jobs as, or [NoSu]; "": it can switch users, or that is unknown
	UsersUnknown bool   // RunAs is not known, and taken to list every user
	TagsLost     bool   // gossip has yet to bring its tags, so it may be any scope's member

	Remote Remote

	shares *Shares // see [WithShares]; nil: Slots is a strict limit
}

// Count returns how many members an execution runs on if enough match; 0 means all that match.
func (p Placement) Count() int {
	if p.Targets == TargetsAll {
		return 0
	}
	return max(AskedCount(p.Tags), 1)
}

// AskedCount returns the smallest number of members that the tags ask for, or 0 if none has a count.
func AskedCount(tags map[string]string) (smallest int) {
	for _, tag := range tags {
		_, n, _ := splitTag(tag)
		smallest = minCount(smallest, n)
	}
	return smallest
}

// minCount returns the smaller of two member counts, where 0 means none is given.
func minCount(a, b int) int {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// Matches reports whether a member with these tags has every tag that p names, with the same
// value. Case and surrounding spaces are ignored.
//
// Two tags are implicit: "role: dkron" matches every member, as in Dkron, whatever its role;
// "server: false" matches every member that is not a server.
func (p Placement) Matches(tags map[string]string) bool {
	has, _ := matchAll(p.required(), tags)
	return has
}

// Suits reports whether a candidate is eligible, however busy it is.
func (p Placement) Suits(c Candidate) bool {
	return p.Matches(c.Tags) && !c.Drains && p.able(&c)
}

// Choose returns the members to run on, or nil if too few have a free slot.
//
// With TargetsAll, it returns all matching candidates by name, however busy: each has its own
// part of the work, which waits there for a slot.
//
// Otherwise it returns Count of the matching candidates, or all if fewer match: those that do not
// lag and lack no feature that the work prefers, then those with the fewest running attempts, with ties broken by key.
// All must have a free slot: an execution waits for a busy cluster, and never runs on fewer members because of load.
// Members to avoid are chosen only if no other matches, busy or not.
// Of the rest, sick members are chosen only if too few healthy ones match, busy or not. A member that cannot start
// anything always has a free slot, and would otherwise get all the work that waits.
//
// The result depends only on the arguments, not on the order of the candidates. Over many keys,
// the choices are evenly distributed.
func (p Placement) Choose(candidates []Candidate, key uint64, avoid ...string) []string {
	if len(avoid) == 0 && p.Targets != TargetsAll {
		if chosen, alone := p.chooseOne(candidates, key); alone {
			return chosen
		}
	}
	matching := p.rank(candidates, key, avoid)
	if p.Targets == TargetsAll {
		slices.SortFunc(matching, func(a, b ranked) int { return strings.Compare(a.member, b.member) })
		return membersOf(matching)
	}
	if slices.ContainsFunc(matching, func(r ranked) bool { return !r.avoid }) {
		matching = slices.DeleteFunc(matching, func(r ranked) bool { return r.avoid })
	}
	asked := 0
	for _, r := range matching {
		asked = minCount(asked, r.asked)
	}
	wanted := min(max(asked, 1), len(matching))
	matching = withoutSpareSick(matching, wanted)
	free := slices.DeleteFunc(matching, func(r ranked) bool { return r.full })
	if wanted > len(free) {
		return nil
	}
	if wanted == 1 {
		return []string{slices.MinFunc(free, ranked.compare).member}
	}
	slices.SortFunc(free, ranked.compare)
	return membersOf(free[:wanted])
}

// withoutSpareSick removes the sick members that are not needed to have wanted members. It keeps the best of those with
// a free slot, and reuses the slice.
func withoutSpareSick(matching []ranked, wanted int) []ranked {
	var sick []ranked
	for _, r := range matching {
		if r.sick && !r.full {
			sick = append(sick, r)
		}
	}
	slices.SortFunc(sick, ranked.compare)
	healthy := slices.DeleteFunc(matching, func(r ranked) bool { return r.sick })
	needed := max(wanted-len(healthy), 0)
	return append(healthy, sick[:min(needed, len(sick))]...)
}

// chooseOne is the fast path of Choose for an execution on one member. It builds no list of
// candidates. alone is false if a tag asks for several members, or a matching member is sick.
func (p Placement) chooseOne(candidates []Candidate, key uint64) (chosen []string, alone bool) {
	var best ranked
	required := p.required()
	for i := range candidates {
		c := &candidates[i]
		has, asked := matchAll(required, c.Tags)
		switch {
		case !has || c.Drains || !p.able(c):
			continue
		case asked > 1, IsSickFor(&p, c):
			return nil, false
		case p.full(c) || (chosen != nil && c.Running > best.running && !best.lags):
			continue
		}
		r := ranked{member: c.Member, lags: c.comesLast(), running: c.Running, draw: execution.MixText(key, c.Member)}
		if chosen == nil {
			chosen = make([]string, 1)
		} else if best.compare(r) < 0 {
			continue
		}
		best = r
		chosen[0] = r.member
	}
	return chosen, true
}

// ranked is a matching candidate during one choice.
type ranked struct {
	member  string
	lags    bool
	sick    bool
	running int
	draw    uint64
	full    bool
	avoid   bool
	asked   int // the smallest count in the tags; 0: none
}

func (p Placement) rank(candidates []Candidate, key uint64, avoid []string) []ranked {
	matching := make([]ranked, 0, len(candidates))
	required := p.required()
	for _, c := range candidates {
		has, asked := matchAll(required, c.Tags)
		if !has || c.Drains || !p.able(&c) {
			continue
		}
		matching = append(matching, ranked{
			member:  c.Member,
			lags:    c.comesLast(),
			sick:    IsSickFor(&p, &c),
			running: c.Running,
			draw:    execution.MixText(key, c.Member),
			full:    p.full(&c),
			avoid:   slices.Contains(avoid, c.Member),
			asked:   asked,
		})
	}
	return matching
}

// able reports whether a member could do the work if it were idle.
func (p Placement) able(c *Candidate) bool {
	return c.Remote.Takes(p) && c.offers(p.Executor) &&
		(len(p.Uses) == 0 || p.exceeds(c) == "") && (p.Confinement == nil || p.Confinement.Admits(*c))
}

// comesLast reports whether a member is chosen only after all others with a free slot.
func (c *Candidate) comesLast() bool { return c.Lags || c.regularSlotsFull() }

// IsSickFor reports whether a member would probably fail to start the work.
func IsSickFor(p *Placement, c *Candidate) bool {
	return c.Sick || (c.NoEngine && p.Executor == option.ExecutorDocker) || (c.NoPods && p.Executor == option.ExecutorKubernetes)
}

// slotsFull reports whether a member has no slot for an attempt, not even a spare one.
func (c *Candidate) slotsFull(h Holder) bool {
	return c.regularSlotsFull() && c.Running >= c.Slots+c.shares.spare(h)
}

func (c *Candidate) regularSlotsFull() bool { return c.Slots > 0 && c.Running >= c.Slots }

func (c *Candidate) offers(executor string) bool {
	return executor == "" || c.Executors == nil || slices.Contains(c.Executors, executor)
}

// compare puts members that lag last, and orders by load, then by a hash of the key.
func (r ranked) compare(other ranked) int {
	if r.lags != other.lags {
		if r.lags {
			return 1
		}
		return -1
	}
	if r.running != other.running {
		return cmp.Compare(r.running, other.running)
	}
	if r.draw != other.draw {
		return cmp.Compare(r.draw, other.draw)
	}
	return strings.Compare(r.member, other.member)
}

func membersOf(chosen []ranked) []string {
	var members []string
	for _, r := range chosen {
		members = append(members, r.member)
	}
	return members
}
