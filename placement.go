package orrery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Placement says on which members an execution may run, and on how many.
type Placement struct {
	Tags     map[string]string // all must match, see Matches; "value:n" asks for n members; the smallest n counts
	Targets  Targets
	Executor string // a member must offer it; "": any member

	Uses   map[string]int64 // what it needs of each member; the caller removes the cluster's resources
	Params bool             // a member must know parameters

	Confinement *Confinement // set by the caller, who knows the job's scope
}

// Candidate is an alive member, as seen by Choose.
type Candidate struct {
	Member    string // unique among candidates
	Tags      map[string]string
	Running   int      // slots in use
	Slots     int      // its capacity, one slot per process; 0: no limit
	Executors []string // that it offers; nil: all
	Drains    bool     // it is draining and gets no new work

	Has, Used map[string]int64 // its resources other than slots
	NoParams  bool             // it is of a release that knows no parameters, and no scopes

	RunAs        string // as configured: the users that it runs jobs as, comma-separated
	UsersUnknown bool   // RunAs is not known, and taken to list every user
}

// Placement returns where the job runs. With CompatDkron or cfg.DkronPlacement, a job whose tags
// give no count runs on every matching member.
func (j Job) Placement(cfg ClusterConfig) Placement {
	p := Placement{Tags: j.Tags, Targets: j.Targets, Executor: j.Executor, Uses: j.Uses, Params: j.TakesParams()}
	if p.asked() == 0 && (cfg.DkronPlacement && j.Compat != CompatNone || j.asDkron(cfg)) {
		p.Targets = TargetsAll
	}
	return p
}

// Count returns how many members an execution runs on if enough match; 0 means all that match.
func (p Placement) Count() int {
	if p.Targets == TargetsAll {
		return 0
	}
	return max(p.asked(), 1)
}

// asked returns the smallest count in the tags, or 0 if there is none.
func (p Placement) asked() (smallest int) {
	for _, tag := range p.Tags {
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
// Otherwise it returns Count of the matching candidates, or all if fewer match: those with the
// fewest running attempts, with ties broken by key. All must have a free slot: an execution
// waits for a busy cluster, and never runs on fewer members because of load. Members to avoid
// are chosen only if no other matches, busy or not.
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

// chooseOne is the fast path of Choose for an execution on one member. It builds no list of
// candidates. alone is false if a tag asks for several members.
func (p Placement) chooseOne(candidates []Candidate, key uint64) (chosen []string, alone bool) {
	var best ranked
	required := p.required()
	for i := range candidates {
		c := &candidates[i]
		has, asked := matchAll(required, c.Tags)
		switch {
		case !has || c.Drains || !p.able(c):
			continue
		case asked > 1:
			return nil, false
		case p.full(c) || chosen != nil && c.Running > best.running:
			continue
		}
		r := ranked{member: c.Member, running: c.Running, draw: mixText(key, c.Member)}
		if chosen == nil {
			chosen = make([]string, 1)
		} else if best.compare(r) < 0 {
			continue
		}
		best, chosen[0] = r, r.member
	}
	return chosen, true
}

// ranked is a matching candidate during one choice.
type ranked struct {
	member  string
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
			running: c.Running,
			draw:    mixText(key, c.Member),
			full:    p.full(&c),
			avoid:   slices.Contains(avoid, c.Member),
			asked:   asked,
		})
	}
	return matching
}

// able reports whether a member could do the work if it were idle.
func (p Placement) able(c *Candidate) bool {
	return c.offers(p.Executor) && !(p.Params && c.NoParams) && (len(p.Uses) == 0 || p.exceeds(c) == "") && (p.Confinement == nil || p.Confinement.Admits(*c))
}

func (c *Candidate) slotsFull() bool { return c.Slots > 0 && c.Running >= c.Slots }

func (c *Candidate) offers(executor string) bool {
	return executor == "" || c.Executors == nil || slices.Contains(c.Executors, executor)
}

// compare orders by load, then by a hash of the key.
func (r ranked) compare(other ranked) int {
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

// requiredTag is a tag that a job requires of its members.
type requiredTag struct {
	key   string
	whole string // as written
	value string // whole without the number
	n     int    // member count; 0: none
}

func requireTag(key, tag string) requiredTag {
	value, n, _ := splitTag(tag)
	return requiredTag{strings.TrimSpace(key), strings.TrimSpace(tag), strings.TrimSpace(value), n}
}

func (p Placement) required() []requiredTag {
	required := make([]requiredTag, 0, len(p.Tags))
	for key, tag := range p.Tags {
		required = append(required, requireTag(key, tag))
	}
	return required
}

func (p Placement) sortedRequired() []requiredTag {
	required := p.required()
	slices.SortFunc(required, func(a, b requiredTag) int { return strings.Compare(a.key, b.key) })
	return required
}

// matchedBy reports whether a member with these tags has the required one, and how many members are
// requested. A value may itself end like a count: if a member has "10.0.0.1:80", the text
// matches it without a count.
func (w requiredTag) matchedBy(tags map[string]string) (has bool, n int) {
	got, has := tagOf(tags, w.key)
	switch {
	case has && equalFold(got, w.whole):
		return true, 0
	case has && equalFold(got, w.value):
		return true, w.n
	case equalFold(w.key, "role") && equalFold(w.value, "dkron"):
		return true, w.n
	}
	return !has && equalFold(w.key, "server") && equalFold(w.value, "false"), w.n
}

// matchAll is matchedBy for several tags; n is the smallest count.
func matchAll(required []requiredTag, tags map[string]string) (has bool, n int) {
	for _, w := range required {
		has, asked := w.matchedBy(tags)
		if !has {
			return false, 0
		}
		n = minCount(n, asked)
	}
	return true, n
}

// tagOf finds a tag by name.
func tagOf(tags map[string]string, key string) (value string, has bool) {
	if value, has = tags[key]; has {
		return value, true
	}
	found := ""
	for name, v := range tags {
		if equalFold(name, key) && (!has || name < found) { // the first of several, independent of map order
			found, value, has = name, v, true
		}
	}
	return value, has
}

// equalFold compares names and values, ignoring case and spaces.
func equalFold(a, b string) bool {
	return a == b || strings.EqualFold(strings.TrimSpace(a), strings.TrimSpace(b))
}

// splitTag splits the value of a tag: "value", or "value:n" for n members. If the text after
// the last colon is not a number, or exceeds any cluster's size, it is part of the value. On an
// error the value is the whole text.
func splitTag(tag string) (value string, n int, err error) {
	i := strings.LastIndexByte(tag, ':')
	if i < 0 {
		return tag, 0, nil
	}
	n, err = strconv.Atoi(strings.TrimSpace(tag[i+1:]))
	switch {
	case err != nil || n > maxTagMembers:
		return tag, 0, nil
	case n < 1:
		return tag, 0, Invalidf("%s: expected a number of members from 1 to %d after the last colon", quoted(tag), maxTagMembers)
	}
	return tag[:i], n, nil
}

// shownMembers, shownTags and shownText keep a shortfall readable at a glance, however large
// the cluster and however long its tags.
const (
	shownMembers = 3
	shownTags    = 4
	shownText    = 40 // bytes of a name or a value
)

// Shortfall explains in one sentence why Choose returns no members: none has the tags (with
// what the closest ones have instead), none of those offers the executor or is in the scope, or
// they are draining or full. It returns "" if Choose finds members.
func (p Placement) Shortfall(candidates []Candidate) string {
	if len(candidates) == 0 {
		return "no member is alive"
	}
	required := p.sortedRequired()
	match := slices.DeleteFunc(slices.Clone(candidates), func(c Candidate) bool { has, _ := matchAll(required, c.Tags); return !has })
	if len(match) == 0 {
		return describeMissingTags(required, candidates)
	}
	offer := slices.DeleteFunc(slices.Clone(match), func(c Candidate) bool { return !c.offers(p.Executor) })
	if len(offer) == 0 {
		return "no matching member offers the executor " + shortText(p.Executor) + ": " + namesOf(match)
	}
	if c := p.Confinement; c != nil {
		if offer = slices.DeleteFunc(offer, func(m Candidate) bool { return !c.hasTags(m.Tags) }); len(offer) == 0 {
			return "in scope " + c.Scope + ", " + describeMissingTags(Placement{Tags: c.Members}.sortedRequired(), match)
		}
	}
	first := slices.MinFunc(offer, func(a, b Candidate) int { return strings.Compare(a.Member, b.Member) })
	if offer = slices.DeleteFunc(offer, func(c Candidate) bool { return !p.able(&c) }); len(offer) == 0 {
		return "no matching member can run it: " + first.Member + " " + p.Against(first)
	}
	if !slices.ContainsFunc(offer, func(c Candidate) bool { return !c.Drains }) {
		return "every matching member is draining: " + namesOf(offer)
	}
	if p.Choose(candidates, 0) == nil {
		var lacks []string
		for _, c := range offer {
			lacks = append(lacks, p.Lacks(c)...)
		}
		if len(p.Uses) == 0 || lacks == nil {
			return "no free slot on " + namesOf(offer)
		}
		return "not enough free " + orList(slices.Compact(slices.Sorted(slices.Values(lacks)))) + " on " + namesOf(offer)
	}
	return ""
}

// Against returns why a candidate cannot run the work, as a phrase to follow its name, such as
// "is full". It returns "" if the candidate can.
func (p Placement) Against(c Candidate) string {
	required := p.sortedRequired()
	var unmet []string
	for _, w := range required {
		if has, _ := w.matchedBy(c.Tags); !has {
			unmet = append(unmet, shortText(w.key)+"="+shortText(w.value))
		}
	}
	switch short := p.exceeds(&c); {
	case len(unmet) > 0:
		return "lacks the tag " + join(unmet[:min(len(unmet), shownTags)]) + "; it has " + actualTags(required, c.Tags)
	case !p.Confinement.Admits(c):
		return p.Confinement.Against(c)
	case !c.offers(p.Executor):
		return "lacks the executor " + shortText(p.Executor)
	case p.Params && c.NoParams:
		return "must be upgraded to run jobs with parameters"
	case short != "":
		has, _ := c.amounts(short)
		return "has " + FormatAmount(short, has) + " of " + short + ", and the job uses " + FormatAmount(short, p.Uses[short])
	case c.Drains:
		return "is draining"
	case c.slotsFull():
		return "is full"
	case p.full(&c):
		return "has too little free " + join(p.Lacks(c))
	}
	return ""
}

// namesOf lists the names of the first members.
func namesOf(candidates []Candidate) string {
	var names []string
	for _, c := range candidates {
		names = append(names, c.Member)
	}
	slices.Sort(names)
	if more := len(names) - shownMembers; more > 0 {
		names = append(names[:shownMembers], fmt.Sprintf("%d more", more))
	}
	return join(names)
}

// describeMissingTags describes the tags that no member has (all tags, if each exists on some member), and
// what the closest members have instead.
func describeMissingTags(required []requiredTag, candidates []Candidate) string {
	unmet := slices.DeleteFunc(slices.Clone(required), func(w requiredTag) bool {
		return slices.ContainsFunc(candidates, func(c Candidate) bool { has, _ := w.matchedBy(c.Tags); return has })
	})
	if len(unmet) == 0 {
		unmet = required
	}
	var wanted []string
	for _, w := range unmet[:min(len(unmet), shownTags)] {
		wanted = append(wanted, shortText(w.key)+"="+shortText(w.value))
	}
	var have []string
	for _, c := range closestMembers(required, unmet, candidates) {
		have = append(have, c.Member+" has "+actualTags(required, c.Tags))
	}
	return "no member has " + join(wanted) + "; " + strings.Join(have, "; ")
}

// closestMembers returns the candidates that match most tags, then those whose values are similar to
// the requested ones, then those that have such a tag at all.
func closestMembers(required, unmet []requiredTag, candidates []Candidate) []Candidate {
	meant := make([]string, min(len(unmet), shownTags)) // the most similar existing value for each unmet tag
	for i := range meant {
		values := map[string]bool{}
		for _, c := range candidates {
			if value, has := tagOf(c.Tags, unmet[i].key); has && len(value) <= shownText {
				values[value] = true
			}
		}
		meant[i] = Nearest(unmet[i].value, slices.Sorted(maps.Keys(values)))
	}
	type near struct {
		Candidate
		met, alike, other int
	}
	var all []near
	for _, c := range candidates {
		n := near{Candidate: c}
		for _, w := range required {
			if has, _ := w.matchedBy(c.Tags); has {
				n.met++
			} else if _, other := tagOf(c.Tags, w.key); other {
				n.other++
			}
		}
		for i, value := range meant {
			if got, has := tagOf(c.Tags, unmet[i].key); has && got == value {
				n.alike++
			}
		}
		all = append(all, n)
	}
	slices.SortFunc(all, func(a, b near) int {
		return cmp.Or(b.met-a.met, b.alike-a.alike, b.other-a.other, strings.Compare(a.Member, b.Member))
	})
	var best []Candidate
	for _, n := range all[:min(len(all), shownMembers)] {
		if len(best) == 0 || n.met == all[0].met && n.alike == all[0].alike && n.other == all[0].other {
			best = append(best, n.Candidate)
		}
	}
	return best
}

// actualTags lists a member's values for the requested tags, mismatches first.
func actualTags(required []requiredTag, tags map[string]string) string {
	var wrong, right []string
	for _, w := range required {
		name, value := w.key, ""
		value, known := tagOf(tags, name)
		if !known {
			if name = Nearest(w.key, slices.Sorted(maps.Keys(tags))); name != "" {
				value, known = tags[name], true
			}
		}
		switch met, _ := w.matchedBy(tags); {
		case !known:
			wrong = append(wrong, "no "+shortText(w.key))
		case met:
			right = append(right, shortText(name)+"="+shortText(value))
		default:
			wrong = append(wrong, shortText(name)+"="+shortText(value))
		}
	}
	all := append(wrong, right...)
	return strings.Join(all[:min(len(all), shownTags)], ", ")
}

// shortText shortens a name or value, and quotes it if it would not read as one word.
func shortText(text string) string {
	if len(text) > shownText {
		text = strings.ToValidUTF8(text[:shownText], "") + "…"
	}
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r == ';' || r == ',' || r == '"' || r == 0x7f }) {
		return fmt.Sprintf("%q", text)
	}
	return text
}

// mix is the finaliser of splitmix64 (Steele, Lea and Flood, "Fast splittable pseudorandom
// number generators", 2014): every bit of x affects every bit of the result. It makes decisions
// look random and yet depend only on the state.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// mixText mixes key with the FNV-1a hash of text. All servers must agree on the result: it must
// never change.
func mixText(key uint64, text string) uint64 {
	hash := uint64(0xcbf29ce484222325)
	for i := range len(text) {
		hash = (hash ^ uint64(text[i])) * 0x100000001b3
	}
	return mix(mix(key) ^ hash)
}
