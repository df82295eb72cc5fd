package reference

import (
	"slices"
	"time"
)

// Ping is a report of a run elsewhere.
type Ping struct {
	RunID      string
	Start, Log bool // with neither, the run has ended
	Exit       int
}

type lastPing struct {
	Ping
	at time.Duration // 0: there was none
}

const (
	repeatedWithin = 30 * time.Second // an equal ping is a retry of the previous one
	earlyWithin    = time.Minute      // a ping may be for a due time that has not come, as clocks differ
)

// Ping records a report of a job elsewhere. One that an outage has delayed claims no due time that is still to come.
func (s *Scheduler) Ping(j *Job, p Ping, delayed bool) {
	defer s.settle(j)
	if !p.Log && j.Elsewhere { // other pings are for no due time
		s.Fire(j, s.Now)
	}
	var r *Run
	i := slices.IndexFunc(j.open, func(r *Run) bool {
		return r.Def.Elsewhere && r.Phase == Started && r.runID == p.RunID
	})
	if i >= 0 {
		r = j.open[i]
	}
	if s.repeats(j, p, r) {
		return
	}
	j.pinged = lastPing{p, s.Now}
	if s.recalling || p.Log {
		return
	}
	if r != nil && p.Start {
		s.endPart(r.Parts[0], Lost, "replaced")
	}
	if r == nil || p.Start {
		if r = s.claim(j, p, !delayed); r == nil {
			return
		}
		r.runID = p.RunID
		r.began = s.Now
		s.start(r, []string{""})
	}
	r.Parts[0].result.Exit = p.Exit
	if p.Exit != 0 {
		s.endPart(r.Parts[0], Failed, "exit")
	} else if !p.Start {
		s.endPart(r.Parts[0], Succeeded, "")
	}
}

// repeats reports whether a ping has been recorded before. open is the run that it names, or nil.
func (s *Scheduler) repeats(j *Job, p Ping, open *Run) bool {
	switch {
	case j.pinged.at != 0 && j.pinged.Ping == p && s.mayRepeat(j.pinged.at) && j.waitingForPing() == nil:
		return true
	case p.RunID == "":
		return false
	case open != nil:
		return p.Start
	}
	return slices.ContainsFunc(j.history, func(r *Run) bool {
		return r.runID == p.RunID && s.mayRepeat(r.ended)
	})
}

// mayRepeat reports whether a ping may be a retry of one at a time, which is ahead if the clocks have stepped back.
func (s *Scheduler) mayRepeat(at time.Duration) bool { return (s.Now - at).Abs() < repeatedWithin }

// ClearHistory forgets the runs of a job that have ended, and the work that they have left undone.
func (s *Scheduler) ClearHistory(j *Job) {
	j.history = nil
	j.trouble.undone = nil
	j.cleared = len(s.Closed)
}

// remember adds a run to its job's history, which keeps the latest ones and the latest failure.
func (j *Job) remember(r *Run) {
	j.history = append(j.history, r)
	slices.SortFunc(j.history, func(a, b *Run) int { return a.number - b.number })
	for i := len(j.history) - 1 - j.History; i >= 0; i-- {
		if old := j.history[i]; !old.failed() || slices.ContainsFunc(j.history[i+1:], (*Run).failed) {
			j.history = slices.Delete(j.history, i, i+1)
		}
	}
}

func (j *Job) waitingForPing() *Run {
	if i := slices.IndexFunc(j.open, func(r *Run) bool { return r.Def.Elsewhere && r.Phase == Waiting }); i >= 0 {
		return j.open[i]
	}
	return nil
}

// claim returns the run that a ping begins: that of the due time that waits, or a new one. With early, it is that of
// the next due time if that is nearer than the last. It returns nil if the job takes no new runs.
func (s *Scheduler) claim(j *Job, p Ping, early bool) *Run {
	waiting := j.waitingForPing()
	soon := early && j.Elsewhere && j.next-s.Now <= earlyWithin &&
		len(j.overdue) == 0 && !s.held(j, j.next) && !s.paused
	switch {
	case soon && s.scheduledAfter(j, s.Now-(j.next-s.Now)) > s.Now && (waiting == nil || p.Start):
		due := j.next
		j.next = s.dueAfter(j, due)
		j.overdue = []time.Duration{due}
		j.claimed = append(j.claimed, due)
		return s.fire(j, Scheduled)
	case waiting != nil || !j.Elsewhere || j.Disabled || s.Now >= j.Expires:
		return waiting
	}
	return s.create(j, Run{Cause: Pinged, Date: s.dateAt(j, s.Now)})
}

// stopWaitingForPings ends the wait of the due time before a new one.
func (s *Scheduler) stopWaitingForPings(next *Run) {
	if r := next.Job.waitingForPing(); r != nil && r != next {
		s.expire(r)
	}
}
