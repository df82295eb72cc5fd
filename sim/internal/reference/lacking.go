package reference

import "slices"

// A run on all members that is no roll succeeds without those that are absent. It lacks them until they catch up.

// NoteLacking records the members that a run which has just started goes without. Call it after [Scheduler.Expect].
func (s *Scheduler) NoteLacking(r *Run, members []string) {
	r.lacking = nil
	if r.Def.Ephemeral {
		return
	}
	for i, m := range members {
		item := Item{Index: len(r.Parts) + i, Total: r.firstAwaited(), late: true}
		r.lacking = append(r.lacking, &Part{Item: item, Member: m})
	}
}

// missedMembers returns the members that r has left out, except for workers whose absence is expected because their
// token has forget_after. For example, if r has left out web3 and a laptop with such a token, it returns only web3.
func (s *Scheduler) missedMembers(r *Run) []*Part {
	return where(r.lacking, func(p *Part) bool {
		token := s.member(p.Member).Token
		return token == nil || !token.Forgets
	})
}

// takeLacking lets a repair lack what its original does. The repair of a success runs on those members instead.
func (s *Scheduler) takeLacking(r, old *Run) {
	if len(old.lacking) == 0 || r.Job.Each.Given() {
		return
	}
	r.lacking = old.lacking
	if old.Outcome != Succeeded {
		return
	}
	chosen := s.missedMembers(old)
	if len(chosen) == 0 {
		chosen = old.lacking
	}
	r.lacking = where(old.lacking, func(p *Part) bool { return !slices.Contains(chosen, p) })
	r.pinned = nil
	r.again = nil
	for _, p := range chosen {
		r.pinned = append(r.pinned, p.Member)
		r.again = append(r.again, p.Item)
	}
}

// settleMembers notes on which members a run that has just ended has caught up with earlier runs for the same work.
func (s *Scheduler) settleMembers(r *Run) {
	if r.FansOut() {
		return
	}
	if r.only != nil {
		for _, old := range where(s.Runs, func(o *Run) bool { return o.Job == r.Job && o.Phase == Closed }) {
			old.noteCaughtUp(r)
		}
	}
	if !r.Job.Everywhere {
		return
	}
	t := &r.Job.trouble
	t.undone = slices.DeleteFunc(t.undone, func(u undone) bool {
		u.run.noteCaughtUp(r)
		return (u.leftOut && len(s.missedMembers(u.run)) == 0) || r.doesMembersOf(u.run)
	})
}

// noteCaughtUp takes the members on which r has done the work of old off those that old lacks.
func (old *Run) noteCaughtUp(r *Run) {
	if len(old.lacking) == 0 || old.repairedBy != nil || old.number >= r.number || old.Date != r.Date {
		return
	}
	isLikeBooking := old.file != "" && r.isAskedFor() && old.input() == r.input()
	if isLikeBooking || (undone{run: old, input: old.input()}).sharesItems(r) {
		done := where(r.Parts, (*Part).succeeded)
		old.lacking = where(old.lacking, func(p *Part) bool { return pick(done, []string{p.Member}) == nil })
	}
}

func (r *Run) isForSomeMembers() bool { return r.only != nil && r.pinned != nil && !r.FansOut() }

// doesMembersOf reports whether old was for chosen members, and r has succeeded on them with the same date and values.
func (r *Run) doesMembersOf(old *Run) bool {
	return old.isForSomeMembers() && old.repairedBy == nil && old.number < r.number && old.subject != r.subject &&
		(r.completes || r.isAskedFor()) && old.Date == r.Date && old.input() == r.input() && len(r.inherited) == 0 &&
		len(pick(where(r.Parts, (*Part).succeeded), old.pinned)) == len(old.pinned)
}
