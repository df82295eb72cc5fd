package reference

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/oracle"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// pause is a named pause.
type pause struct {
	scenario.Definition
	windows []window // in order

	resumed       time.Duration // when a window was last ended early; 0: never
	resumedMissed scenario.Misfire
}

// window is a period in which a pause is in force.
type window struct {
	from, until time.Duration
	missed      scenario.Misfire // for its due times; "": the job's misfire
}

func (w window) has(at time.Duration) bool { return w.from <= at && at < w.until }

// PauseAll pauses or resumes the whole schedule. Due times that pass meanwhile follow misfire.
func (s *Scheduler) PauseAll(paused bool) (was bool) {
	was = s.paused
	s.paused = paused
	return was
}

// Pause is like PauseAll, and holds or frees the runs that the clock has started.
func (s *Scheduler) Pause(paused bool) {
	s.paused = paused
	s.reviewHolds(s.jobs...)
}

func (s *Scheduler) putPause(d scenario.Definition) error {
	p := &pause{Definition: d}
	if _, err := s.startsOf(p); err != nil {
		return fmt.Errorf("pause %s: %w", d.Name, err)
	}
	if old := s.pause(d.Name); old != nil && old.String() == d.String() {
		return nil
	} else if old != nil && old.Cron != "" && d.Cron != "" { // a window that was resumed stays resumed
		p.resumed = old.resumed
		p.resumedMissed = old.resumedMissed
	}
	s.addPause(p)
	return nil
}

func (s *Scheduler) addPause(p *pause) {
	s.deletePause(p.Name)
	p.windows, s.pauses = s.windowsOf(p), append(s.pauses, p)
}

func (s *Scheduler) deletePause(name string) { s.pauses = without(s.pauses, s.pause(name)) }

func (s *Scheduler) pause(name string) *pause {
	if i := slices.IndexFunc(s.pauses, func(p *pause) bool { return p.Name == name }); i >= 0 {
		return s.pauses[i]
	}
	return nil
}

// Resume ends the current window of a pause. missed says what becomes of the due times that it has held and
// that are still undecided; "" leaves that to the pause.
func (s *Scheduler) Resume(name string, missed scenario.Misfire) {
	if p := s.pause(name); p != nil {
		p.resumed = s.Now
		p.resumedMissed = missed
		p.windows = s.windowsOf(p)
	}
}

// startsOf returns the times at which the windows of a pause with a schedule begin.
func (s *Scheduler) startsOf(p *pause) (*oracle.Schedule, error) {
	spec := oracle.Spec{Text: p.Cron, Name: p.Name, Zone: p.Zone, Days: s.daysOf(p.Days), Created: s.stamp(p.From)}
	return s.readCron(spec, s.End)
}

func (s *Scheduler) windowsOf(p *pause) (all []window) {
	bounds := window{from: cmp.Or(p.From, -Never), until: cmp.Or(p.Until, Never), missed: p.Missed}
	if p.Cron == "" {
		all = []window{bounds}
	}
	starts, _ := s.startsOf(p) // it was read when the pause was written
	for from := s.nextOf(starts, -p.For); from < bounds.until; from = s.nextOf(starts, from) {
		all = append(all, window{max(from, bounds.from), min(from+p.For, bounds.until), p.Missed})
	}
	for i, w := range all {
		if p.resumed != 0 && (w.from <= p.resumed || p.Cron == "") {
			all[i].until = min(w.until, p.resumed)
			all[i].missed = cmp.Or(p.resumedMissed, w.missed)
		}
	}
	return all
}

// pauseOfJob returns the window that holds a job at a time. Windows that overlap end with the last one.
func (s *Scheduler) pauseOfJob(j *Job, at time.Duration) (window, bool) {
	return s.pauseAt(at, func(p *pause) bool { return covers(p.Definition, j) })
}

func covers(p scenario.Definition, j *Job) bool {
	return p.Members == nil && selects(p.Jobs, j.Name) && cmp.Or(p.Scope, j.Scope) == j.Scope
}

// selects reports whether the jobs of a pause include a name. Without any, they do.
func selects(patterns []string, name string) bool {
	matches := func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok }
	return patterns == nil || slices.ContainsFunc(patterns, matches)
}

func (s *Scheduler) held(j *Job, at time.Duration) bool {
	_, held := s.pauseOfJob(j, at)
	return held
}

// memberPaused reports whether a member gets no new work at a time.
func (s *Scheduler) memberPaused(m *Member, at time.Duration) bool {
	_, paused := s.pauseAt(at, func(p *pause) bool { return p.Members != nil && m.HasTags(p.Members) })
	return paused
}

// windowAfter returns the index of the first window that ends after a time.
func (p *pause) windowAfter(at time.Duration) int {
	i, _ := slices.BinarySearchFunc(p.windows, at+1, func(w window, t time.Duration) int {
		return cmp.Compare(w.until, t)
	})
	return i
}

// pauseAt returns the window that has a time and ends last, extended by those that follow without a break. Its missed
// is the strictest of those that have the time.
func (s *Scheduler) pauseAt(at time.Duration, covers func(*pause) bool) (found window, ok bool) {
	byStrictness := []scenario.Misfire{"", scenario.MisfireAll, scenario.MisfireOnce, scenario.MisfireSkip}
	strictest := 0
	for _, p := range s.pauses {
		if i := p.windowAfter(at); i < len(p.windows) && p.windows[i].has(at) && covers(p) {
			strictest = max(strictest, slices.Index(byStrictness, p.windows[i].missed))
			if !ok || p.windows[i].until > found.until {
				found, ok = p.windows[i], true
			}
		}
	}
	found.missed = byStrictness[strictest]
	if !ok {
		return found, false
	}
	if next, follows := s.pauseAt(found.until, covers); follows {
		found.until = next.until
	}
	return found, true
}

// nextPauseChange returns when a pause next begins or ends.
func (s *Scheduler) nextPauseChange() time.Duration {
	next := Never
	for _, p := range s.pauses {
		if i := p.windowAfter(s.Now); i < len(p.windows) && p.windows[i].from > s.Now {
			next = min(next, p.windows[i].from)
		} else if i < len(p.windows) {
			next = min(next, p.windows[i].until)
		}
	}
	return next
}

// countFailure pauses a job after pause_after failures in a row, until a later run succeeds. Only runs that the cluster
// has started by itself count as failures, so trying a fix never pauses a job.
func (s *Scheduler) countFailure(r *Run) {
	j, name := r.Job, r.Job.failurePause()
	p := s.pause(name)
	switch {
	case j.deleted:
	case r.Outcome == Succeeded && s.outdated(r):
		for _, o := range s.Runs {
			if r.paused && o.Job == j { // the pause has lost its cause, so any success ends it
				o.older = false
			}
		}
	case r.Outcome == Succeeded:
		j.failures = 0
		if p != nil && (!r.older || r.paused) {
			s.deletePause(name)
		}
	case r.failed() && j.PauseAfter > 0 && r.Cause != Manual && r.Cause != Repaired && r.backfill == nil &&
		r.former == Open && r.Reason != "incomplete":
		j.failures++
		if j.failures >= j.PauseAfter && (p == nil || p.resumed != 0) {
			j.failures = 0
			r.paused = true
			for _, o := range slices.Concat(j.open, where(s.Closed, func(o *Run) bool { return o.Job == j && o.failed() })) {
				o.older = slices.ContainsFunc(o.Parts, func(p *Part) bool { return p.N > 0 })
			}
			s.addPause(&pause{
				Definition: scenario.Definition{
					Kind:  scenario.KindPause,
					Name:  name,
					From:  s.Now,
					Jobs:  []string{j.Name},
					Scope: j.Scope,
				},
			})
		}
	}
}

const failingPrefix = "failing-"

func (j *Job) failurePause() string { return failingPrefix + j.Name }
