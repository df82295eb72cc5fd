package reference

import (
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// room returns how many runs of a job may be ready or started at once.
func (j *Job) room() int {
	switch {
	case j.Overlap != scenario.OverlapAllow:
		return 1
	case j.MaxParallel > 0:
		return j.MaxParallel
	}
	return math.MaxInt
}

// serial reports whether a run waits for others of its kind, whatever the policy, and is never skipped by it.
func (r *Run) serial() bool { return r.Cause == CatchUp || r.Cause == Repaired || r.queuedBoot }

// ignoresOverlap reports whether a run starts whatever the policy, as Dkron's runs by hand do.
func (r *Run) ignoresOverlap() bool { return r.Cause == Manual && r.Job.Compat == scenario.CompatDkron }

// fills reports whether a run takes up room in its job: from when it is ready until it ends.
func (r *Run) fills() bool { return r.Phase >= Ready }

// hasRoom reports whether a queued run may become ready.
func (r *Run) hasRoom() bool {
	filling := where(r.Job.open, (*Run).fills)
	switch {
	case len(filling) >= r.Job.room():
		return false
	case r.backfill != nil:
		return len(where(filling, func(o *Run) bool { return o.backfill != nil })) < r.backfill.parallel
	}
	return !r.serial() || !slices.ContainsFunc(filling, (*Run).serial)
}

// onlyLacksRoom reports whether a run could become ready if its job had room for one more.
func (r *Run) onlyLacksRoom() bool {
	filling := where(r.Job.open, (*Run).fills)
	return len(filling) >= r.Job.room() && !(r.serial() && slices.ContainsFunc(filling, (*Run).serial))
}

// enqueue applies the overlap policy, which is always that of the job's current version.
func (s *Scheduler) enqueue(r *Run) {
	j := r.Job
	r.Phase = Queued
	if r.backfill != nil {
		s.promote(j)
		return
	}
	r.began = s.Now
	s.makeWay(r)
	others := where(j.open, func(o *Run) bool { return o != r && o.Phase >= Queued && o.backfill == nil })
	queue := where(others, func(o *Run) bool { return o.Phase == Queued && !o.serial() })
	isRival := func(o *Run) bool { return rivals(r, o) }
	if !j.limitsQueue {
		queue = where(queue, isRival)
	}
	switch {
	case r.hasRoom(), r.ignoresOverlap(), r.Cause == Booted && !r.queuedBoot:
		s.makeReady(r)
	case r.hasDueTime() && j.Overlap != scenario.OverlapReplace && j.onlyLacksMembers():
		s.applyMisfire(r)
	case r.serial(), r.Cause == Booked && r.wasHeld:
	case r.question.approved && j.Overlap != scenario.OverlapReplace:
	case j.Overlap == scenario.OverlapSkip && len(others) == 0: // it is behind a backfill
	case j.Overlap == scenario.OverlapSkip && r.irreplaceable():
	case j.Overlap == scenario.OverlapSkip:
		s.reportLostWork(r, r)
		s.close(r, Skipped, "overlap")
	case j.Overlap == scenario.OverlapReplace:
		for _, o := range queue {
			s.reportLostWork(o, r)
			s.close(o, Skipped, "replaced")
		}
		for _, o := range where(where(others, isRival), (*Run).fills) {
			s.reportLostWork(o, r)
			r.standsIn = r.standsIn || s.standsInFor(r, o)
			s.stop(o, "replaced")
		}
	case len(queue) < j.QueueLimit:
	case j.QueueKeep == scenario.KeepLatest:
		for _, o := range queue[:len(queue)+1-j.QueueLimit] {
			if r.number < o.number {
				s.skipForQueue(r, r)
				break
			}
			s.skipForQueue(o, r)
		}
	default:
		s.skipForQueue(r, r)
	}
	s.promote(j)
}

func (s *Scheduler) skipForQueue(r, newcomer *Run) {
	s.reportLostWork(r, newcomer)
	if r.irreplaceable() {
		s.reportMissed(r)
	}
	s.close(r, Skipped, "queue_full")
}

// keepsTurn reports whether a run is chained and owed, so that it waits as a booking does.
func (r *Run) keepsTurn() bool { return r.firm && r.Cause == Chained && r.backfill == nil }

// rivals reports whether one of two runs of a job may be dropped in favour of the other.
func rivals(a, b *Run) bool { return sameWork(a, b) || (!a.keepsTurn() && !b.keepsTurn()) }

// irreplaceable reports whether a run keeps its turn, and no other that runs or is queued does its work.
func (r *Run) irreplaceable() bool {
	return r.keepsTurn() && !slices.ContainsFunc(r.Job.open, func(o *Run) bool {
		return o != r && o.Phase >= Queued && o.backfill == nil && sameWork(r, o)
	})
}

// owedWaiting returns how many runs of a job keep their turn, and have not had it.
func (j *Job) owedWaiting() int {
	return len(where(j.open, func(r *Run) bool { return r.keepsTurn() && !r.fills() }))
}

// makeWay removes what would block a new run without running itself: runs whose members are gone end, and a run of a
// backfill that has no member yet steps back.
func (s *Scheduler) makeWay(r *Run) {
	j := r.Job
	if !r.hasRoom() {
		for _, done := range where(j.open, (*Run).awaitsOnlyLate) {
			s.dropLate(done)
		}
		for _, stranded := range where(j.open, (*Run).onlyStranded) {
			s.giveUpParts(stranded)
		}
	}
	yielding := where(j.open, func(o *Run) bool { return o.Phase == Ready && o.backfill != nil })
	if len(yielding) > 0 && r.onlyLacksRoom() {
		last := yielding[len(yielding)-1]
		last.Phase = Queued
		last.began = Never
		last.unplaced = false
	}
}

// promote makes queued runs ready, oldest first, while their job has room. Runs of backfills come last,
// after bookings too.
func (s *Scheduler) promote(j *Job) {
	queued := where(j.open, func(r *Run) bool { return r.Phase == Queued && !j.deleted })
	for _, r := range queued {
		if r.backfill == nil && r.hasRoom() {
			s.makeReady(r)
		}
	}
	for _, r := range queued {
		if r.backfill == nil {
			continue
		}
		for r.Phase == Queued && r.hasRoom() && s.startsBooking(j) {
			s.runBooking(j)
		}
		if r.Phase == Queued && !r.hasRoom() {
			return
		} else if r.Phase == Queued {
			s.makeReady(r)
		}
	}
}

// makeReady lets a run look for members. One that has its members already begins with a part for each, and its
// deadline counts from now. A run that awaits another chain stays queued.
func (s *Scheduler) makeReady(r *Run) {
	if s.awaitsOtherChain(r) {
		return
	}
	if r.isEmptied && r.FansOut() && !r.hasItems() {
		s.closeByRows(r)
		return
	}
	r.Phase = Ready
	r.ready = s.Now
	r.began = min(r.began, s.Now)
	if r.hasItems() {
		r.pinned = nil
	} else if r.pinned != nil {
		r.Phase = Started
		r.began = s.Now
		r.addParts(r.pinned)
		s.makePartsDue(r)
	}
}

// settle moves on the runs that can move after something has happened to some jobs. It ignores nil.
func (s *Scheduler) settle(jobs ...*Job) {
	if s.recalling {
		return
	}
	s.toSettle = append(slices.Clone(jobs), s.toSettle...)
	for again := true; again; again = len(s.toSettle) > 0 {
		for ; len(s.toSettle) > 0; s.toSettle = s.toSettle[1:] {
			if j := s.toSettle[0]; j != nil {
				s.promote(j)
			}
		}
		s.effort.spend(roundEffort)
		s.endWaits()
		s.endBackfills()
	}
}
