package reference

import (
	"cmp"
	"slices"
	"time"
)

// unplacedStep says when a run that cannot start has waited too long for a member. It may wait for the cluster's
// resources without a limit, and a retry for any member.
func (s *Scheduler) unplacedStep(c claim) Step {
	r := c.Run
	p := c.Part
	cluster, _ := s.uses(r)
	mayRun := slices.ContainsFunc(s.Members, func(m *Member) bool {
		return s.matches(r, m) && (r.seenBy() == nil || slices.Contains(r.seenBy(), m.Name))
	})
	switch {
	case p == nil && !r.unplaced && (len(cluster) == 0 || !mayRun):
		at := r.ready + s.misfireAfter()
		return Step{Subject{Kind: Miss, Job: r.Job, Run: r}, at, s.missNoticed(r, at)}
	case p == nil && r.Cause == CatchUp && r.followsMisfire() && (len(cluster) == 0 || !mayRun):
		at := r.Due + r.Job.window()
		return Step{Subject{Kind: Miss, Job: r.Job, Run: r}, at, s.windowEndNoticed(r, at)}
	case p != nil && s.mayWaitOnFaulty(p):
	case p != nil && r.pinsParts() && r.FansOut():
		if len(c.members) == 0 {
			return s.absenceStep(p)
		}
	case p != nil && r.pinsParts() && len(c.members) == 0 &&
		len(r.busyMembers()) == 0 && !s.memberPaused(s.member(p.Member), s.Now):
		at := slices.MaxFunc(r.Parts, func(a, b *Part) int { return cmp.Compare(a.retryBy, b.retryBy) }).retryBy +
			s.misfireAfter()
		if p.stranded {
			at = max(at, p.retryBy+r.Def.Backoff.Max)
		}
		by := at
		if r.Recalled { // no event says whether it has been stranded
			by = max(at, p.retryBy+r.Def.Backoff.Max)
		}
		return Step{Subject{Kind: Strand, Job: r.Job, Run: r, Part: p}, at, s.absenceNoticed(by)}
	}
	return r.step(Miss, Never)
}

// miss records that a run found no member in time. A due time then follows misfire, unless it has a start deadline.
// Other runs go on waiting.
func (s *Scheduler) miss(r *Run) {
	if !r.followsMisfire() {
		r.unplaced = true
		s.reportMissed(r)
	} else if !r.unplaced || s.Now > r.Due+r.Job.window() {
		s.applyMisfire(r)
	}
}

// applyMisfire turns a due time without a member into a catch-up. Only the latest of those stay, as far
// as misfire says.
func (s *Scheduler) applyMisfire(r *Run) {
	j := r.Job
	s.reportMissed(r)
	r.Cause = CatchUp
	r.Phase = Queued
	r.unplaced = false
	waiting := where(j.open, func(o *Run) bool {
		return o.Cause == CatchUp && (o.Phase == Queued || (o.Phase == Ready && o.unplaced))
	})
	for i, o := range slices.Backward(waiting) {
		if i < len(waiting)-j.makesUp(j.Misfire) || s.Now > o.Due+j.window() {
			s.close(o, Skipped, "unplaced")
		}
	}
	queued := where(waiting, func(o *Run) bool { return o.Phase == Queued })
	s.promote(j)
	for _, o := range queued {
		o.unplaced = o.Phase == Ready // it lacks what the others have lacked
	}
}

func (r *Run) hasDueTime() bool     { return r.Cause == Scheduled || r.Cause == CatchUp }
func (r *Run) followsMisfire() bool { return r.hasDueTime() && r.Def.StartDeadline == 0 }

// onlyLacksMembers reports whether the runs that fill a job only wait for members. A new due time is then missed
// too, instead of overlapping with something that does not even run.
func (j *Job) onlyLacksMembers() bool {
	return !slices.ContainsFunc(j.open, func(r *Run) bool { return r.fills() && !r.unplaced })
}

// strand records that the member which a retry needs is gone. The part waits for it until the job is to run again, and
// at most for the longest back-off.
func (s *Scheduler) strand(p *Part) {
	r := p.Run
	p.stranded = true
	wanted := slices.ContainsFunc(r.Job.open, func(o *Run) bool { return o.Phase == Queued })
	if r.onlyStranded() &&
		(wanted || (s.Now >= p.retryAt+r.Def.Backoff.Max && !s.memberPaused(s.member(p.Member), s.Now))) {
		s.giveUpParts(r)
	}
}

func (r *Run) onlyStranded() bool {
	return r.Phase == Started &&
		!slices.ContainsFunc(r.Parts, func(p *Part) bool {
			return p.State != Ended && !(p.State == Idle && p.stranded)
		})
}

// giveUpParts ends the parts that wait for another attempt, each as its last one has ended.
func (s *Scheduler) giveUpParts(r *Run) {
	for _, p := range where(r.Parts, func(p *Part) bool { return p.State == Idle }) {
		s.endPart(p, cmp.Or(p.outcome, Lost), "")
	}
}

// expiry returns when a run that has not started is skipped.
func (s *Scheduler) expiry(r *Run) time.Duration {
	if r.Phase >= Started {
		return Never
	}
	return min(s.StartsBy(r), r.answeredBy())
}

// AwaitsFirstPart reports whether a run that fans out has parts, and none has an attempt yet. If it is too late, it is
// skipped when the first would get one.
func (s *Scheduler) AwaitsFirstPart(r *Run) bool {
	return r.Phase == Started && r.FansOut() &&
		!slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.N > 0 })
}

// StartsBy returns until when a run may start.
func (s *Scheduler) StartsBy(r *Run) time.Duration {
	from, limit := r.Created, r.Def.StartDeadline
	switch {
	case r.backfill != nil:
		return Never
	case r.Due != 0 && r.Cause != Repaired:
		from = r.Due + r.shift
	}
	switch {
	case limit > 0:
	case r.Phase == Waiting && len(r.Job.WaitsFor) > 0:
		limit = day
	default:
		return Never
	}
	return min(from+limit, Never)
}

// expire skips a run that did not start in time.
func (s *Scheduler) expire(r *Run) {
	reason := "start_deadline"
	switch {
	case r.asks():
		reason = "unapproved"
	case r.Def.Elsewhere:
		reason = "no_ping"
	case r.Phase == Waiting && !s.awaited(r):
		reason = "unmet"
	}
	for _, p := range where(r.Parts, (*Part).waits) {
		p.State = Ended
		p.outcome = Skipped
	}
	s.reportMissed(r)
	s.close(r, Skipped, reason)
}
