package reference

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Member is a machine that runs attempts.
type Member struct {
	Name   string
	Server bool
	Tags   map[string]string
	Has    map[string]int // its resources; without "slots", it has any number of those
	Users  []string       // that it runs jobs as
	Token  *Token         // that has admitted it; nil unless it is a remote worker

	HasSpare bool // its number of slots is the default; see spare.go
	Faulty   bool // it may get work, but nothing depends on that
}

// Token admits remote workers.
type Token struct {
	Scope string // "": any
	Tags  map[string]string

	Forgets bool // it has forget_after, so its workers may be away
}

// meantFor reports whether a run goes to the workers of a token on purpose: it has the token's scope, and its job or
// its scope names one of the token's tags.
func (s *Scheduler) meantFor(r *Run, t *Token) bool {
	asked := slices.Concat(r.Def.On, s.scopes[r.Def.Scope].Members)
	return (t.Scope == "" || t.Scope == r.Def.Scope) &&
		slices.ContainsFunc(asked, func(p scenario.Place) bool { return hasTag(t.Tags, p) })
}

// HasTags reports whether a member has all of some tags, in any case.
func (m *Member) HasTags(tags []scenario.Place) bool {
	return !slices.ContainsFunc(tags, func(p scenario.Place) bool { return !m.hasTag(p) })
}

func (m *Member) hasTag(p scenario.Place) bool {
	return hasTag(m.Tags, p) || (p.Key == "server" && p.Value == strconv.FormatBool(m.Server))
}

func hasTag(tags map[string]string, p scenario.Place) bool {
	for key, value := range tags {
		if strings.EqualFold(key, p.Key) && strings.EqualFold(value, p.Value) {
			return true
		}
	}
	return false
}

const slots = "slots"

var oneSlot = map[string]int{slots: 1}

// amounts are amounts of resources, by where they are: on a member, or in the cluster.
type (
	amounts map[site]int
	site    struct{ member, resource string } // member is "" for the cluster
)

// uses returns what one attempt of a run needs, of the cluster and of its member.
func (s *Scheduler) uses(r *Run) (cluster, member map[string]int) {
	if !s.usesResources(r) {
		return nil, oneSlot
	}
	cluster, member = map[string]int{}, map[string]int{slots: 1}
	for _, use := range r.Def.Uses {
		n, _ := strconv.Atoi(use.Value) // the caller has checked it
		if _, ok := s.resources[use.Name]; ok {
			cluster[use.Name] = n
		} else {
			member[use.Name] = n
		}
	}
	if quota := s.quotaOf(r); quota != "" {
		cluster[quota] = 1
	}
	return cluster, member
}

// quotaPrefix begins the name of the resource that stands for a scope's quota of runs.
const quotaPrefix = "runs of scope "

// quotaOf returns the quota that a run counts for, as a resource of the cluster, or "".
func (s *Scheduler) quotaOf(r *Run) string {
	if s.scopes[r.Def.Scope].Runs == 0 {
		return ""
	}
	return quotaPrefix + r.Def.Scope
}

// capacity returns that of a resource of the cluster, or of a quota.
func (s *Scheduler) capacity(name string) int {
	if scope, isQuota := strings.CutPrefix(name, quotaPrefix); isQuota {
		return s.scopes[scope].Runs
	}
	return s.resources[name]
}

// usesResources reports whether a run needs more than a slot.
func (s *Scheduler) usesResources(r *Run) bool { return r.Def.Uses != nil || s.quotaOf(r) != "" }

// usesClusterResource reports whether the job of a run names a resource of the cluster.
func (s *Scheduler) usesClusterResource(r *Run) bool {
	cluster, _ := s.uses(r)
	delete(cluster, s.quotaOf(r))
	return len(cluster) > 0
}

// take adds what a run holds while it has attempts on some members. The cluster's resources count once, or
// for each item.
func (s *Scheduler) take(used amounts, r *Run, members []string, again bool) {
	cluster, member := s.uses(r)
	for name, n := range cluster {
		if r.hasItems() {
			used[site{"", name}] += n * len(members)
		} else if (len(members) > 0 || r.keeps) && !again {
			used[site{"", name}] += n
		}
	}
	for _, m := range members {
		for name, n := range member {
			used[site{m, name}] += n
		}
		if s.hasSpare(m) {
			used.noteHolder(m, r.Job.Name, member[slots])
		}
	}
}

// inUse returns what attempts and rolls hold. Only a roll holds anything during a back-off.
func (s *Scheduler) inUse() amounts {
	used := amounts{}
	for _, r := range s.open {
		if len(r.Parts) > 0 && !r.Def.Elsewhere {
			s.take(used, r, r.busyMembers(), false)
		}
	}
	return used
}

func (r *Run) holdsResources() bool { return r.keeps || len(r.busyMembers()) > 0 }

func (r *Run) busyMembers() (all []string) {
	for _, p := range r.Parts {
		if p.State < Idle {
			all = append(all, p.Member)
		}
	}
	return all
}

// fits reports whether a member has enough left for an attempt of a run.
func (s *Scheduler) fits(r *Run, m *Member, used amounts) bool {
	_, member := s.uses(r)
	for name, n := range member {
		has, limited := m.Has[name]
		if name == slots {
			has += used.spareFor(m.Name, r.Job.Name)
		}
		if (limited || name != slots) && used[site{m.Name, name}]+n > has {
			return false
		}
	}
	return true
}

// lacks returns the resources of the cluster of which too little is left for a run.
func (s *Scheduler) lacks(r *Run, used amounts) (names []string) {
	cluster, _ := s.uses(r)
	for name, n := range cluster {
		if used[site{"", name}]+n > s.capacity(name) && (r.hasItems() || !r.holdsResources()) {
			names = append(names, name)
		}
	}
	return names
}

// matches reports whether a run may ever be on a member: by its tags, its scope and what it uses.
func (s *Scheduler) matches(r *Run, m *Member) bool {
	if scope, ok := s.scopes[r.Def.Scope]; ok {
		user := scope.RunAs[0]
		if slices.Contains(scope.RunAs, r.Def.Su) {
			user = r.Def.Su
		}
		if !m.HasTags(scope.Members) || (user != "any" && !slices.Contains(m.Users, user)) {
			return false
		}
	} else if !s.hasFreeUser(r, m) {
		return false
	}
	return m.HasTags(r.Def.On) && s.fits(r, m, nil) && (m.Token == nil || s.meantFor(r, m.Token))
}

// hasFreeUser reports whether a run outside the defined scopes finds a user on a member that no scope has there.
func (s *Scheduler) hasFreeUser(r *Run, m *Member) bool {
	free := func(user string) bool {
		for _, scope := range s.scopes {
			if m.HasTags(scope.Members) && slices.Contains(scope.RunAs, user) {
				return false
			}
		}
		return true
	}
	if r.Def.Su != "" && slices.Contains(m.Users, r.Def.Su) {
		return free(r.Def.Su)
	}
	return len(m.Users) == 0 || slices.ContainsFunc(m.Users, free)
}

// claim is a run or a retry that waits for members.
type claim struct {
	Step
	members []*Member // among which it chooses
	count   int       // how many of them it needs at once
	queues  bool      // it is given to them even if they are full, and waits there
	load    int       // in a line: how many items of its run are in progress
}

// claimOf returns what a ready run needs, or the next attempt of one of its parts. Faulty members are left out.
func (s *Scheduler) claimOf(r *Run, p *Part) claim {
	c := claim{Step: r.step(Start, r.ready), count: 1}
	c.members = where(s.Members, func(m *Member) bool {
		return !m.Faulty && s.matches(r, m) && !s.memberPaused(m, s.Now)
	})
	only := func(names ...string) {
		c.members = where(c.members, func(m *Member) bool { return slices.Contains(names, m.Name) })
	}
	seenBy, home := r.homes(p), "" // a file's run goes to the first member that has seen it and is there
	if seenBy != nil {
		only(seenBy...)
	}
	for _, m := range c.members {
		if i := slices.Index(seenBy, m.Name); i >= 0 && (home == "" || i < slices.Index(seenBy, home)) {
			home = m.Name
		}
	}
	hasFile := home != ""
	switch {
	case p != nil:
		c.Step = Step{Subject{Kind: Retry, Job: r.Job, Run: r, Part: p}, p.retryAt, p.retryBy}
		others := where(c.members, func(m *Member) bool {
			return !slices.ContainsFunc(r.Parts, func(o *Part) bool {
				return o.Member == m.Name && (o == p || !r.hasItems())
			})
		})
		switch {
		case r.pinsParts(),
			r.Def.RetryOn == scenario.RetryOnSame && p.N > 0 && slices.Contains(c.members, s.member(p.Member)):
			only(p.Member)
			c.queues = true
		case r.Def.RetryOn == scenario.RetryOnSame && p.N > 0: // it waits for its member for a while
			c.members, c.By = others, s.absenceNoticed(c.By+s.misfireAfter())
		case r.Def.RetryOn == scenario.RetryOnDifferent && p.N > 0 && len(others) > 0:
			c.members = others
		case hasFile && (len(r.Parts) == 1 || r.hasItems()):
			only(home)
		default:
			c.members = append(others, where(c.members, func(m *Member) bool { return m.Name == p.Member })...)
		}
	case hasFile:
		only(home)
	case r.Def.Everywhere:
		c.count = max(len(c.members), 1)
		c.queues = true
	default:
		c.count = max(min(r.Def.count(), len(c.members)), 1)
	}
	c.queues = c.queues && !s.usesResources(r) && !c.leavesHeadroom()
	c.By = s.pauseEndsNoticed(c)
	return c
}

// count returns on how many members a job runs, if there are so many.
func (v *Version) count() int {
	n := 1
	for _, p := range v.On {
		n = max(n, p.Count)
	}
	return n
}

// pinsParts reports whether each part of a run is its member's share of the work, which no other can do.
func (r *Run) pinsParts() bool {
	return r.Def.Everywhere || r.pinned != nil || (r.FansOut() && !r.hasItems())
}

// member returns the member with a name. A person can ask for a run on one that does not exist, and that is never there.
func (s *Scheduler) member(name string) *Member {
	if i := slices.IndexFunc(s.Members, func(m *Member) bool { return m.Name == name }); i >= 0 {
		return s.Members[i]
	}
	return &Member{Name: name, Faulty: true}
}

// choose returns members with room for a claim, or nil if there are too few.
func (s *Scheduler) choose(c claim, used amounts) (names []string) {
	for _, m := range c.members {
		if len(names) < c.count && (c.queues || s.fits(c.Run, m, used)) {
			names = append(names, m.Name)
		}
	}
	if len(names) < c.count {
		return nil
	}
	return names
}

// placementSteps serves the line. A run gets everything at once or waits with nothing. What it lacks is kept from
// those behind it, so that small runs cannot starve a large one.
func (s *Scheduler) placementSteps() (all []Step) {
	line := s.line()
	if line == nil {
		return nil
	}
	running, h := s.inUse(), s.headrooms()
	used := maps.Clone(running)
	for i := range line {
		c := line[i]
		barred := s.withHeadroom(c, h, used)
		members, lacks := s.choose(c, barred), s.lacks(c.Run, barred)
		switch {
		case c.At > s.Now:
			all = append(all, step(Subject{Kind: Wake}, c.At))
		case s.mayWaitForFaulty(c, used):
			s.reserve(c, true, lacks, used)
			s.leaveHeadroom(c, h, running)
		case members != nil && lacks == nil:
			all = append(all, c.Step)
			s.take(used, c.Run, members, c.Run.holdsResources())
			if c.Run.leavesHeadroom() {
				s.take(h.items, c.Run, members, false)
			}
			if c.isItem() {
				s.countItem(c.Run, line[i+1:])
			}
		default:
			all = append(all, s.unplacedStep(c))
			if at := c.Run.overtakenUntil(); s.usesResources(c.Run) && at > s.Now {
				all = append(all, step(Subject{Kind: Wake}, at))
			}
			s.reserve(s.withFaulty(c), s.choose(c, used) == nil, lacks, used)
			s.leaveHeadroom(c, h, running)
		}
	}
	return all
}

// overtakenFor is how long a run that lacks several things keeps none of them from others.
const overtakenFor = time.Minute

// reserve marks what a run lacks as used up, unless it can never run or lacks its quota. Once it has been overtaken for
// too long, that is everything that it needs.
func (s *Scheduler) reserve(c claim, lacksMembers bool, lacks []string, used amounts) {
	several := len(lacks) > 1 || (len(lacks) > 0 && lacksMembers)
	if !s.usesResources(c.Run) || len(c.members) < c.count || s.lacks(c.Run, nil) != nil ||
		slices.Contains(lacks, s.quotaOf(c.Run)) || (several && s.Now < c.Run.overtakenUntil()) {
		return
	}
	cluster, member := s.uses(c.Run)
	c.Run.starved = c.Run.starved || several
	if c.Run.starved && c.load == 0 {
		lacksMembers = true
		for name, n := range cluster {
			used[site{"", name}] += n
		}
	}
	for _, name := range lacks {
		used[site{"", name}] = s.resources[name]
	}
	for _, m := range c.members {
		for name, n := range member {
			if lacksMembers {
				used[site{m.Name, name}] += n
			}
		}
	}
}

// Choose returns members that a step of the kind Start or Retry may be given to.
func (s *Scheduler) Choose(st Subject) []string {
	c := s.claimOf(st.Run, st.Part)
	return s.choose(c, s.withHeadroom(c, s.headrooms(), s.inUse()))
}

// free notes that an attempt no longer holds anything.
func (s *Scheduler) free(p *Part) {
	s.noteFreed(p)
	if p.Run.hasItems() {
		s.endItem(p)
	}
}
