package reference

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Lose records that an attempt is lost without a word from its member. That is provisional: see
// [Scheduler.ResumeAttempt]. It fails if nothing explains the loss.
func (s *Scheduler) Lose(p *Part, reason string) error {
	retried := p.retried
	if reason == "shutdown" && p.Run.Def.OnLost == scenario.LostWaits {
		p.final = true // no retry: the member is gone, but the attempt's process may still run
	}
	err := s.Report(p, Result{Reason: reason})
	p.provisional = true
	p.retriedBefore = retried
	p.runsAtLoss = len(s.Runs)
	return err
}

// Provisional reports whether the member of a lost attempt, the part's n-th, can still decide how it ends. A
// cancellation and the next attempt make the loss final. So does a repair, unless it can be withdrawn, which
// an attempt that has failed is no reason for.
func (p *Part) Provisional(n int, failed bool) bool {
	r := p.Run
	return p.provisional && p.N == n && p.State >= Idle && p.stopping() == "" && !r.Job.deleted &&
		(r.backfill == nil || !r.backfill.stopped) && (r.repairedBy == nil || (!failed && p.withdrawsRepair()))
}

// withdrawsRepair reports whether the repair of a part's run still waits, and only for work that the part's member may
// come back with.
func (p *Part) withdrawsRepair() bool {
	repair := p.Run.repairedBy
	return repair.Phase != Closed && !slices.ContainsFunc(repair.Parts, func(o *Part) bool { return o.N > 0 }) &&
		maps.Equal(repair.given, p.Run.given) &&
		!slices.ContainsFunc(p.Run.Parts, func(o *Part) bool {
			return o.outcome != Succeeded && (!o.provisional || o.Member != p.Member)
		})
}

// StaysLost notes the result of a part's n-th attempt, whose loss is final. No repair repeats a success.
func (s *Scheduler) StaysLost(p *Part, n int, result Result) {
	if p.N != n {
		return
	}
	p.provisional = false
	if result.Reason != "" {
		return
	}
	s.leaveOutOfRepair(p, result)
	s.stopRepeat(p, result)
}

// stopRepeat is for the late success of a part whose latest repair has parts already, or has ended. If the repair has
// not begun that item or member, it ends there: as succeeded in a fan-out, and otherwise as lost. The next repair counts
// it as done.
func (s *Scheduler) stopRepeat(p *Part, result Result) {
	repair := p.Run
	for repair.repairedBy != nil {
		repair = repair.repairedBy
		if repair.redoes {
			return
		}
	}
	for _, row := range repair.currentRows() {
		isLeft := repair.Phase == Closed && row.standing == ordinary && !row.succeeded()
		waits := repair.Phase != Closed && row.Run == repair && row.unstarted()
		if repair == p.Run || cmp.Or(row.key, row.Member) != cmp.Or(p.key, p.Member) || !(isLeft || waits) {
			continue
		}
		fansOut := p.Run.FansOut() && repair.FansOut()
		if fansOut {
			repair.noteDoneElsewhere(row.Item, p, result)
		}
		if waits {
			row.State = Ended
			row.outcome = Lost
		}
		if waits && fansOut {
			row.outcome = Succeeded
			row.Member = p.Member
			row.result = Result{Results: result.Results}
		}
		if waits && !s.recalling {
			s.moveOn(repair)
			s.settle(repair.Job)
		}
	}
}

// leaveOutOfRepair takes an item that has succeeded late out of a repair that has no member yet. The repair succeeds if
// it has no other item.
func (s *Scheduler) leaveOutOfRepair(p *Part, result Result) {
	repair := p.Run.repairedBy
	for repair != nil && repair.Phase == Closed && len(repair.Parts) == 0 {
		repair = repair.repairedBy
	}
	if repair == nil || len(repair.Parts) > 0 || !repair.hasItems() || !repair.repairsItems() ||
		!slices.Contains(repair.again, p.Item) {
		return
	}
	repair.again = slices.DeleteFunc(slices.Clone(repair.again), func(item Item) bool { return item == p.Item })
	repair.carried = append(repair.carried, p.markedDone(result.Results))
	if len(repair.again) == 0 {
		s.closeByRows(repair)
		s.settle()
	}
}

// withdrawManualRun follows the success of a part. If its member has come back with that result, and its run has now
// succeeded, the oldest manual run that was created since the loss to do the same work is skipped, unless it has begun.
func (s *Scheduler) withdrawManualRun(p *Part) {
	old := p.Run
	if !p.resumed || p.runsAtLoss == 0 || old.Outcome != Succeeded || old.Cause == Booted {
		return
	}
	for _, r := range old.Job.open {
		if r.Cause == Manual && r.number >= p.runsAtLoss && !r.hadAttempt() && r.isForWorkOf(old) && old.hasDonePartsOf(r) {
			for _, o := range r.Parts {
				o.State = Ended
			}
			s.close(r, Skipped, "resumed")
			return
		}
	}
}

// hasDonePartsOf reports whether the success old has done each item or member that r would run for the same work.
func (old *Run) hasDonePartsOf(r *Run) bool {
	switch {
	case !old.FansOut():
		return true
	case r.isUnlimited():
		return old.tree.root.only == nil
	}
	return !slices.ContainsFunc(r.plannedNames(), func(name string) bool {
		row := old.rowNamed(name)
		return row == nil || !row.succeeded()
	})
}

// withdrawn reports whether a run has given way to the lost run that it was to repeat.
func (r *Run) withdrawn() bool { return r.Reason == "resumed" }

// Decides reports whether a result with that reason says more about an attempt than that it is lost.
func Decides(reason string) bool {
	return !slices.Contains(lossReasons, reason) && reason != "start_deadline"
}

// ResumeAttempt takes back the loss of a part's n-th attempt, whose member has come back with it. Its process has run
// since launched. If its run had ended, it is open again, and its repair is withdrawn. It fails if the loss was final.
func (s *Scheduler) ResumeAttempt(p *Part, n int, launched time.Duration, failed bool) (err error) {
	if !p.Provisional(n, failed) && !p.Run.Recalled {
		err = errors.New("its loss was final")
	}
	if p.Run.Phase == Closed {
		s.reopen(p.Run)
	}
	p.final = p.State == Ended
	p.State = Running
	p.launched = launched
	p.retried = p.retriedBefore
	p.provisional = false
	p.resumed = true
	p.stranded = false
	if repair := p.Run.repairedBy; repair != nil {
		p.Run.repairedBy = nil
		for _, o := range repair.Parts {
			o.State = Ended
		}
		s.close(repair, Skipped, "resumed")
		s.settle()
	}
	return err
}

// reopen takes back the end of a run. Jobs that have followed it do not follow again.
func (s *Scheduler) reopen(r *Run) {
	byAge := func(a, b *Run) int { return a.number - b.number }
	r.Phase = Started
	r.former = r.Outcome
	r.Outcome = Open
	r.Reason = ""
	if !r.completes {
		r.tree.open++
	}
	r.tree.ended = without(r.tree.ended, r)
	s.open = append(s.open, r)
	r.Job.open = append(r.Job.open, r)
	slices.SortFunc(s.open, byAge)
	slices.SortFunc(r.Job.open, byAge)
	if b := r.backfill; b != nil && !slices.Contains(s.backfills, b) {
		s.backfills = append(s.backfills, b)
	}
}

// outdated reports whether a run has ended again, and a newer one says how its job is doing. Of two successes, neither
// hides anything.
func (s *Scheduler) outdated(r *Run) bool {
	if r.former == Open {
		return false
	}
	newest := r
	for _, o := range s.Closed[r.Job.cleared:] {
		if o.Job == r.Job && o.number > newest.number && (o.failed() || o.Outcome == Succeeded) {
			newest = o
		}
	}
	return newest != r && (newest.failed() || r.Outcome != Succeeded)
}

// ReclaimTurn follows the resumption of an attempt that still runs. The parts and runs that got their turn by its loss
// wait again, unless they have a member.
func (s *Scheduler) ReclaimTurn(r *Run) {
	excess := -r.freeTurns()
	for _, p := range slices.Backward(r.Parts) {
		if p.State == Running {
			p.runsAtLoss = 0
		}
		if r.FansOut() && excess > 0 && p.State == Idle && (p.N == 0 || p.passed) {
			p.State = Pending
			excess--
		}
	}
	for _, o := range slices.Backward(r.Job.open) {
		if o.Phase != Ready || o.ignoresOverlap() {
			continue
		}
		o.Phase = Queued
		if o.hasRoom() {
			o.Phase = Ready
			continue
		}
		o.unplaced = false
		if o.backfill != nil {
			o.began = Never
		}
	}
}

// stoppedBefore reports whether stop_after has kept a part from starting.
func (p *Part) stoppedBefore() bool { return p.N == 0 && p.outcome == Skipped }

// isLostUnheard reports whether the attempt of p was declared lost without a result from its member, so that its
// process may still run.
func (s *Scheduler) isLostUnheard(p *Part) bool {
	isAbandoned := p.result.Reason == "shutdown"
	return p.provisional && (p.result.Reason == "silent" || isAbandoned)
}
