package reference

import (
	"slices"
)

// A run that a person has asked for takes over from the retries of older runs for the same work, even while it waits.

// takeOverRetries follows the admission of r. Among some open runs, a repair that has not started is skipped.
func (s *Scheduler) takeOverRetries(r *Run, open []*Run) {
	if r.Phase == Closed || r.Cause == Repaired || !r.isAskedFor() {
		return
	}
	older := where(open, r.repeats)
	s.takeOverDueTime(r, open)
	for _, old := range slices.Backward(older) {
		if old.Phase < Started && (old.isUnlimited() || slices.ContainsFunc(old.plannedNames(), r.plans)) {
			old.yieldedTo = r
			if !s.recalling {
				s.close(old, Skipped, "replaced")
			}
		}
	}
	for _, old := range older {
		s.takeOverParts(r, old)
	}
}

// takeOverDueTime skips the latest due time among some open runs that only lacks a member, if the manual run r does
// its work.
func (s *Scheduler) takeOverDueTime(r *Run, open []*Run) {
	waiting := where(open, func(o *Run) bool {
		return o.hasDueTime() && o.Phase == Ready && o.Def.Scope == r.Def.Scope && r.does(o)
	})
	if r.Cause != Manual || waiting == nil {
		return
	}
	old := waiting[len(waiting)-1]
	old.yieldedTo = r
	r.standsIn = true
	if !s.recalling {
		s.close(old, Skipped, "replaced")
	}
}

// standsInFor reports whether r is a new manual run, and does the work of a scheduled or chained run that has no member.
func (s *Scheduler) standsInFor(r, old *Run) bool {
	isRegular := old.hasDueTime() || old.Cause == Chained
	return r.Cause == Manual && r.Created == s.Now && isRegular && old.Phase < Started && r.does(old)
}

// dropsDueTime reports whether r has replaced a due time, and a person has stopped r before its start. The due time is
// then missed.
func (r *Run) dropsDueTime(reason string) bool {
	return r.standsIn && (reason == "user" || reason == "rejected") && !r.hadAttempt()
}

// takeOverParts ends the automatic retries of old. A part that waits for one ends as its last attempt did.
func (s *Scheduler) takeOverParts(r, old *Run) {
	taken := where(old.Parts, r.takesOver)
	for _, p := range taken {
		p.taker = r
		if p.waits() {
			p.State = Ended
			p.reason = p.result.Reason
		}
	}
	if taken != nil && !s.recalling {
		s.moveOn(old)
	}
}

// mayYield reports whether an open run has started, other than for a boot, or is a person's retry that has not.
func (r *Run) mayYield() bool {
	if r.Phase == Started {
		return r.stopping == "" && r.Cause != Booted
	}
	return r.Cause == Repaired && !r.redoes && !r.repair.FollowUp
}

// repeats reports whether r does the same work as old, an open run that was created before the chain of r began. For
// example, old waits for a retry, and a person starts r with the same date and values.
func (r *Run) repeats(old *Run) bool {
	return old.number < r.tree.root.number && old.mayYield() && r.isForWorkOf(old)
}

// isForWorkOf reports whether r, which a person has asked for, does the work of old, or of its items of the same names.
func (r *Run) isForWorkOf(old *Run) bool {
	if old.Date != r.Date || old.Def.Scope != r.Def.Scope || old.FansOut() != r.FansOut() || old.hasItems() != r.hasItems() {
		return false
	}
	u := undone{run: old, date: old.Date, owed: true, input: old.input()}
	if old.FansOut() {
		return u.sharesItems(r)
	}
	return r.does(old) || u.sawSameInput(r)
}

// takesOver reports whether a part has a retry left, for an item or member that r runs too. A first attempt that a
// person has asked for keeps its retries.
func (r *Run) takesOver(p *Part) bool {
	old := p.Run
	if p.State == Ended || p.N == 0 || p.N > old.Def.Retries || (p.N == 1 && !p.waits() && old.isAskedFor()) {
		return false
	}
	return r.plans(p.name())
}

// plans reports whether a run without attempts would run an item, or may run on a member.
func (r *Run) plans(name string) bool {
	return r.isUnlimited() || slices.Contains(r.plannedNames(), name)
}

func (r *Run) isUnlimited() bool { return !r.hasItems() && r.pinned == nil }

// plannedNames returns the items that a run would start with, or the members that it is pinned to.
func (r *Run) plannedNames() (names []string) {
	if !r.hasItems() {
		return r.pinned
	}
	items, _, _ := r.items() // an invalid list runs nothing
	for _, item := range items {
		names = append(names, item.Text)
	}
	return names
}

// taker returns the manual run that has taken over the retries of every unsuccessful part of r, or nil. For example, a
// person runs the job by hand while r waits for a retry. The later jobs then follow the manual run instead of r.
func (r *Run) taker() *Run {
	taker := r.yieldedTo
	for _, p := range where(r.Parts, func(p *Part) bool { return !p.succeeded() }) {
		if p.taker == nil || p.N == 0 || r.FansOut() {
			return nil
		}
		taker = p.taker
	}
	return taker
}

// noteTakenOver records which work of r, a run that has just ended, is already done by the manual runs that took over
// its retries. For example, a person runs the item acme by hand while r is busy with other items. If that manual run
// has ended and acme has succeeded in it, r records acme as done elsewhere.
func (r *Run) noteTakenOver() {
	if taker := r.taker(); taker != nil && taker.Outcome == Succeeded {
		r.doer = taker
	}
	for _, p := range r.Parts {
		if p.taker == nil || p.taker.Phase != Closed || p.succeeded() || !r.FansOut() || r.former != Open {
			continue
		}
		if done := p.taker.successNamed(p.name()); done != nil {
			r.noteDoneElsewhere(p.Item, done, done.result)
		}
	}
}

// yieldToManual skips the new catch-up r if a person has run its date since it was due, and that run has done work or is
// still open. One run makes up for only one due time: the latest of its date before it. It reports whether r is skipped.
func (s *Scheduler) yieldToManual(r *Run) bool {
	j := r.Job
	until := j.undecided()
	if until != Never && s.dateAt(j, until) != r.Date {
		until = Never
	}
	for _, by := range slices.Backward(s.Runs) {
		if by.Created < r.Due || r.due != 0 {
			break
		}
		isCandidate := by.Job == j && by.Created < until && by.isWholeByHand() && by.does(r)
		isUnderWay := by.Phase != Closed && by.stopping == "" && (r.yieldedTo == nil || r.yieldedTo.Phase != Closed)
		if isCandidate && (by.hasDoneWork() || isUnderWay) {
			r.yieldedTo = by
		}
		isForItems := by.Job == j && by.Cause == Manual && len(by.only) > 0 && by.Date == r.Date
		if isForItems && by.Created < until && by.input() == r.input() {
			r.itemRuns = append(r.itemRuns, by.tree)
		}
	}
	if r.yieldedTo == nil {
		return false
	}
	r.yieldedTo.standsIn = true
	s.close(r, Skipped, "replaced")
	return true
}

// hasDoneWork reports whether r has succeeded, or is no repair and has failed for only some of its parts.
func (r *Run) hasDoneWork() bool {
	hasFailed := (r.Outcome == Failed || r.Outcome == Lost) && r.repairs == nil
	return r.Outcome == Succeeded || (hasFailed && slices.ContainsFunc(r.Parts, (*Part).succeeded))
}

// isWholeByHand reports whether a person has asked for r, or for the run that it retries, and r is for all its items.
func (r *Run) isWholeByHand() bool {
	return r.isAskedFor() && len(r.parents) == 0 && len(r.only) == 0 && !r.completes && !r.redoes
}
