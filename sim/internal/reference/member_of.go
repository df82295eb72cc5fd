package reference

import (
	"errors"
	"slices"
)

// followsMembers reports whether each item of a run goes to the member that has run it before.
func (r *Run) followsMembers() bool {
	return r.Def.MemberOf != "" && r.Def.MemberOf == r.Def.Each.From && r.followed() != nil
}

// parentMembers returns where the job in member_of has run, or the items that a run takes from it; nil: nowhere.
func (r *Run) parentMembers() []string {
	var rows []*Part
	if r.followsMembers() {
		items, _, _ := r.items()
		for _, item := range items {
			rows = append(rows, r.itemSource().rowOf(item))
		}
	} else if parents := r.parentsNamed(r.Def.MemberOf); parents != nil && !parents[0].Def.Elsewhere {
		rows = parents[0].rows()
	}
	return ranOn(rows...)
}

// ranOn returns the members of the last attempts of some rows, by name.
func ranOn(rows ...*Part) (members []string) {
	for _, p := range rows {
		if p.N > 0 {
			members = append(members, p.Member)
		}
	}
	slices.Sort(members)
	return slices.Compact(members)
}

// homes returns the only members that may get the next attempt of a part, or the first of a run if p is nil. It
// returns nil if any may.
func (r *Run) homes(p *Part) []string {
	if p != nil && p.source != nil && r.followsMembers() {
		return ranOn(p.source)
	}
	return r.seenBy()
}

// firstAtHome returns the position of the first part of a run that may start on a member, or else 0.
func (r *Run) firstAtHome(member string) int {
	return max(0, slices.IndexFunc(r.Parts, func(p *Part) bool {
		return r.homes(p) == nil || slices.Contains(r.homes(p), member)
	}))
}

// PassTurn lets a due item wait again, in favor of the first waiting item whose member is not among those that are
// away. It fails if the item's own member could run it. A canary that has had an attempt keeps its turn.
func (s *Scheduler) PassTurn(p *Part, away []string) error {
	r := p.Run
	defer s.settle(r.Job)
	isAway := func(p *Part) bool { return len(r.homes(p)) == 1 && slices.Contains(away, r.homes(p)[0]) }
	if !isAway(p) || s.knownToBeThere(&Part{Run: r, Member: r.homes(p)[0]}) {
		return errors.New("it was not waiting to start on a member that is away")
	}
	i := slices.IndexFunc(r.Parts, func(other *Part) bool { return other.State == Pending && !isAway(other) })
	_, canary := r.width(p.Total)
	if i >= 0 && !s.mustHold(r) && (p.N == 0 || !canary) {
		p.passed = p.N > 0
		p.State = Pending
		r.Parts[i].State = Idle
		r.Parts[i].retryAt = s.Now
		r.Parts[i].retryBy = s.Now
	}
	return nil
}

// returnPassedTurns takes the turns from the held items that are due ahead of an earlier item. After a hold, the items
// become due in their own order again.
func (s *Scheduler) returnPassedTurns(r *Run) {
	passed := false
	for _, p := range r.Parts {
		passed = passed || p.State == Pending
		if passed && p.State == Idle && r.followsMembers() && s.holdsPart(p) {
			p.State = Pending
		}
	}
}
