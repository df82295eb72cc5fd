package reference

import (
	"fmt"
	"slices"
)

// Expect gives a run on all members, which has just started, a part for each member that is briefly out of touch. It
// fails if the run is not for such a member, or already has it.
func (s *Scheduler) Expect(r *Run, members []string) (err error) {
	if r.FansOut() || r.Def.Ephemeral {
		return nil
	}
	total := len(r.Parts)
	for _, m := range members {
		if pick(r.Parts, []string{m}) != nil || !r.Def.Everywhere || !s.member(m).HasTags(r.Def.On) {
			err = fmt.Errorf("%s was not missing", m)
		}
		item := Item{Index: len(r.Parts), Total: total, late: true}
		r.Parts = append(r.Parts, &Part{Item: item, Run: r, Member: m, State: Idle, retryAt: s.Now, retryBy: s.Now})
	}
	return err
}

// firstAwaited returns the position from which all parts of a run wait for members that were out of touch at its start.
func (r *Run) firstAwaited() int {
	i := len(r.Parts)
	for i > 0 && r.pinned == nil && r.Parts[i-1].late && r.Parts[i-1].N == 0 {
		i--
	}
	return i
}

// AwaitsLateMember reports whether a part is dropped if its member stays away.
func (p *Part) AwaitsLateMember() bool { return slices.Contains(p.Run.Parts[p.Run.firstAwaited():], p) }

// NextToJoin returns the part that the next late member gets: such members are numbered in the order of their return.
func (r *Run) NextToJoin() *Part { return r.Parts[r.firstAwaited()] }

// Join gives the member of p the part next, whose own member then waits in p.
func (p *Part) Join(next *Part) {
	p.Run.lacking = where(p.Run.lacking, func(o *Part) bool { return o.Member != p.Member })
	p.Member, next.Member = next.Member, p.Member
	p.former, next.former = next.former, p.former
}

// LeaveOut ends a run's wait for late members. It fails if one of them could run its part.
func (s *Scheduler) LeaveOut(r *Run) (err error) {
	defer s.settle(r.Job)
	for _, p := range r.Parts[r.firstAwaited():] {
		if s.knownToBeThere(p) {
			err = fmt.Errorf("%s was there", p.Member)
		}
	}
	s.dropLate(r)
	return err
}

// dropLate removes the parts that wait for late members. The run ends if it has no other open part.
func (s *Scheduler) dropLate(r *Run) {
	if first := r.firstAwaited(); first < len(r.Parts) {
		r.Parts = r.Parts[:first]
		s.moveOn(r)
	}
}

// awaitsOnlyLate reports whether only the wait for late members keeps a run from ending.
func (r *Run) awaitsOnlyLate() bool {
	first := r.firstAwaited()
	return first < len(r.Parts) && !slices.ContainsFunc(r.Parts[:first], func(p *Part) bool { return p.State != Ended })
}
