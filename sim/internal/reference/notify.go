package reference

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Notice is a notification. The cluster has receivers for every start and end.
type Notice struct {
	Kind string // before, after, corrected (another end), missed, slow or late
	Job  *Job
	Name string // of the job at that time
	Run  *Run   // nil for late
	Own  bool   // to the job's own webhook, instead of the cluster's receivers
	At   time.Duration
}

// trouble is what has gone wrong with a job since its last recovery.
type trouble struct {
	any    bool
	missed time.Duration // when that was last reported; 0: not since the last recovery
	undone []undone
	late   string // the date that it was last reported as late for, until that has ended

	done      string // the latest date of a success without values of its own
	successes int    // attempts, or runs if they fan out
	longest   time.Duration
	runTimes  []time.Duration // of the latest successes, as many as a median takes
}

// succeeded notes a success, which has taken some time since its assignment, and has run for a part of that.
func (t *trouble) succeeded(took, ran time.Duration) {
	t.successes++
	t.longest = max(t.longest, took)
	t.runTimes = append(slices.Clone(t.runTimes[max(0, len(t.runTimes)+1-medianOf):]), ran)
}

// notify adds a notice for the job's own webhook and one for the cluster's receivers, as far as they want it.
func (s *Scheduler) notify(kind string, j *Job, r *Run, own, cluster bool) {
	if own {
		s.Notices = append(s.Notices, Notice{Kind: kind, Job: j, Name: j.Name, Run: r, Own: true, At: s.Now})
	}
	if cluster {
		s.Notices = append(s.Notices, Notice{Kind: kind, Job: j, Name: j.Name, Run: r, At: s.Now})
	}
}

// wantsAlerts reports whether a job's own webhook gets the events of notify.when, instead of ends.
func (v *Version) wantsAlerts() bool { return v.SlowAfter > 0 }

// wantsAll reports whether a job has not restricted its notifications to failures, or to none.
func (v *Version) wantsAll() bool { return v.NotifyOn == "" || v.NotifyOn == scenario.NotifyAlways }

func (s *Scheduler) notifyStart(r *Run) {
	s.notify("before", r.Job, r, r.Def.NotifyBefore && r.Def.wantsAll(), r.Def.wantsAll())
}

// notifyEnd reports an end. The first success after any trouble that leaves nothing undone, late or slow is the
// recovery. One of a backfill must have settled something itself.
func (s *Scheduler) notifyEnd(r *Run, settled bool) {
	if r.Outcome == Skipped {
		return
	}
	t, v := &r.Job.trouble, r.Def
	latest := !s.outdated(r)
	recovery := latest && r.Outcome == Succeeded && (r.backfill == nil || settled) &&
		t.any && !slices.ContainsFunc(t.undone, func(u undone) bool { return !u.leftOut && !u.outdated }) &&
		t.late == "" && !slices.ContainsFunc(r.Job.open, func(o *Run) bool { return o.slow && o.former == Open })
	t.any = (t.any && !recovery) || (latest && r.failed())
	if recovery {
		t.missed = 0
	}
	restatesFailure := r.Cause == Repaired && r.Reason == "incomplete" && !r.hadAttempt()
	if r.Outcome == r.former || restatesFailure {
		return
	}
	wanted := v.wantsAll() || (v.NotifyOn == scenario.NotifyFailure && r.failed())
	kind := "after"
	if r.former != Open {
		kind = "corrected"
	}
	s.notify(kind, r.Job, r, (v.NotifyOn != "" && wanted) || (v.wantsAlerts() && (r.failed() || recovery)), wanted)
}

// reportMissed reports a run that did not start in time. A job that keeps missing is reported once a day: after 20
// hours, so that each miss of a daily job is.
func (s *Scheduler) reportMissed(r *Run) {
	t, v := &r.Job.trouble, r.Def
	if r.missed || r.backfill != nil {
		return
	}
	r.missed = true
	t.any = true
	if t.missed != 0 && s.Now < t.missed+20*time.Hour {
		return
	}
	listed := slices.Contains([]scenario.News{"", scenario.NewsMissed, scenario.NewsAll}, s.Settings.NotifyWhen)
	strict := v.StartDeadline > 0 && v.NotifyOn != scenario.NotifyNever
	own := v.wantsAlerts() || (v.NotifyOn != "" && strict)
	cluster := v.wantsAlerts() || (listed && (v.wantsAll() || strict))
	if own || cluster {
		t.missed = s.Now
	}
	s.notify("missed", r.Job, r, own, cluster)
}

// slowStep says when a run is slow. Without slow_after, that is after twice its usual time, and at least ten minutes.
func (s *Scheduler) slowStep(r *Run) Step {
	st, t := r.step(Slow, Never), r.Job.trouble
	listed := s.Settings.NotifyWhen == scenario.NewsSlow || s.Settings.NotifyWhen == scenario.NewsAll
	switch {
	case r.Phase != Started || r.started == 0 || r.slow:
	case r.Def.wantsAlerts():
		st = r.step(Slow, r.started+r.Def.SlowAfter)
	case listed && r.Def.wantsAll() && t.successes >= 5:
		st.At = r.started + 10*time.Minute
		st.By = r.started + max(10*time.Minute, t.surelySlow())
	}
	return st
}

func (s *Scheduler) reportSlow(r *Run) {
	r.slow = true
	r.Job.trouble.any = true
	s.notify("slow", r.Job, r, r.Def.wantsAlerts(), true)
}
