package rehearse

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// stats accumulates the results of the day as totals, not events.
type stats struct {
	world   *world
	jobs    []jobStats // in the order of the rehearsal's
	groups  []*groupStats
	open    map[uint64]*run // executions, by id
	waiting int             // reported ones that have not started

	unplaced map[uint64]bool // executions that may need a member for their next attempt
	sampled  int             // minutes since From; -1 until the peaks of the lead are dropped

	backfill    BackfillReport
	backfilling int // backfills that have not ended
}

// jobStats accumulates the results of one job.
type jobStats struct {
	*Job
	key    uint64 // from its name, for random numbers
	group  *groupStats
	shared []string // the resources of the cluster that it uses, and its scope's quota of runs
	JobReport
	lastDue, lastStart time.Time
	usual              time.Duration // the longest time between two due times

	// By date: finish_by of runs that were reported as late and have not succeeded in time after all.
	reportedLate map[int32]time.Time
}

// groupStats accumulates the load of the members that can run certain jobs.
type groupStats struct {
	name      string
	tags      string // see GroupReport.Tags
	members   []*member
	busy      int       // parts of slots in use now
	peak      int       // since the last sample
	waiting   int       // runs that may start and have no member
	since     time.Time // when Minute.Full was last updated
	minutes   []Minute  // of the reported time
	unmatched int       // if there are no members: how many sets of tags led here
}

// run is an open execution.
type run struct {
	job      *jobStats
	due      time.Time
	since    time.Time // from when a delay counts: due, or the end of a pause or of wait_for
	date     int32
	reported bool // false for backfills
	awaiting bool // other jobs
	waiting  bool // for a member
	started  bool
}

// sampleAt is the second of each minute at which waiting runs are counted.
const sampleAt = 30 * time.Second

func newStats(w *world) *stats {
	s := &stats{
		world:       w,
		jobs:        make([]jobStats, len(w.day.Jobs)),
		open:        map[uint64]*run{},
		unplaced:    map[uint64]bool{},
		sampled:     -1,
		backfilling: len(w.day.Backfills),
	}
	groups, byTags := map[string]*groupStats{}, map[string]*groupStats{}
	remote := slices.DeleteFunc(slices.Clone(w.day.Members), func(m Member) bool { return m.Remote.IsZero() })
	groupOf := func(key string, matches func(Member) bool, tags map[string]string) *groupStats {
		if g := byTags[key]; g != nil {
			return g
		}
		var matching []*member
		names := ""
		for _, m := range w.members {
			if matches(m.Member) {
				matching, names = append(matching, m), names+m.Name+"\x00"
			}
		}
		g := groups[names]
		if g == nil {
			g = &groupStats{members: matching, minutes: make([]Minute, int(w.day.To.Sub(w.day.From)/time.Minute)+1)}
			g.name, g.tags = nameOf(tags, len(matching) == len(w.members))
			groups[names] = g
			s.groups = append(s.groups, g)
			for _, m := range matching {
				m.groups = append(m.groups, g)
			}
		}
		if len(matching) == 0 {
			g.addUnmatched(tags)
		}
		byTags[key] = g
		return g
	}
	for i := range w.day.Jobs {
		job := &w.day.Jobs[i]
		key := uint64(14695981039346656037)
		for _, b := range []byte(job.Name) {
			key = (key ^ uint64(b)) * 1099511628211
		}
		matches, tags := w.day.whereRuns(&job.Job)
		group := fmt.Sprint(tags) // in the order of their names
		if job.Load && !slices.ContainsFunc(w.day.Members, matches) {
			tags, group = map[string]string{"tags": "those of other scopes"}, "" // the group is named after them
		} else if slices.ContainsFunc(remote, matches) { // jobs of another scope with these tags have other members
			group += job.Scope()
		}
		s.jobs[i] = jobStats{
			Job:          job,
			key:          key,
			group:        groupOf(group, matches, tags),
			JobReport:    JobReport{Name: job.Name, Reasons: map[string]int{}, Assumed: !job.known()},
			reportedLate: map[int32]time.Time{},
		}
		for name := range job.Uses {
			if w.day.hasResource(name) {
				s.jobs[i].shared = append(s.jobs[i].shared, name)
			}
		}
		if w.day.limitsRuns(job.Scope()) {
			s.jobs[i].shared = append(s.jobs[i].shared, "the quota of scope "+job.Scope())
		}
	}
	return s
}

func (s *stats) job(i int) *jobStats { return &s.jobs[i] }

// reported reports whether a due time is in the requested period.
func (s *stats) reported(due time.Time) bool {
	return !due.Before(s.world.day.From) && due.Before(s.world.day.To)
}

// handle handles an emitted event.
func (s *stats) handle(event any) {
	switch e := event.(type) {
	case actors.AttemptBegun:
		delete(s.unplaced, uint64(e.Attempt.Execution))
		if r := s.open[uint64(e.Attempt.Execution)]; r != nil && !r.started {
			s.started(r)
		}
	case *orrerypb.Event:
		if observe := s.world.day.Observe; observe != nil {
			observe(e)
		}
		switch e.GetKind() {
		case store.EventWaiting, store.EventReleased:
			if r := s.open[e.GetExecution()]; r != nil {
				r.awaiting, r.since = e.GetKind() == store.EventWaiting, s.world.clock()
			}
		case store.EventHeld, store.EventHoldEnded:
			if r := s.open[e.GetExecution()]; r != nil {
				r.awaiting, r.since = e.GetKind() == store.EventHeld, s.world.clock()
				s.setWaiting(r, false)
				delete(s.unplaced, e.GetExecution())
			}
		case store.EventLate:
			if by := wire.Time(e.GetDueNs()); s.reported(by) {
				s.world.jobs[job.UID(e.GetUid())].reportedLate[e.GetDate()] = by
			}
		case store.EventBackfillEnded:
			s.backfilling--
			s.backfill.Ended = s.world.clock()
		case store.EventExecutionCreated:
			s.created(e)
		case store.EventAttemptAssigned:
			if r := s.open[e.GetExecution()]; e.GetIncarnation() == 0 && r != nil { // elsewhere
				s.started(r)
			}
		case store.EventExecutionReady:
			s.unplaced[e.GetExecution()] = true
			s.setWaiting(s.open[e.GetExecution()], true)
		case store.EventBackoffSet, store.EventAttemptWithdrawn, store.EventSlotDue:
			s.unplaced[e.GetExecution()] = true
		case store.EventSkipped, store.EventExecutionClosed:
			delete(s.unplaced, e.GetExecution())
			s.closed(e)
		}
	}
}

func (s *stats) created(e *orrerypb.Event) {
	j := s.world.jobs[job.UID(e.GetUid())]
	r := &run{job: j, due: s.world.clock(), since: s.world.clock(), date: e.GetDate()}
	s.open[e.GetExecution()] = r
	if j.Elsewhere() && execution.CauseKind(e.GetCause()) == execution.CauseScheduled {
		s.world.runElsewhere(e)
	}
	if e.GetBackfill() != 0 {
		s.backfill.Runs++
		return
	}
	if e.GetDueNs() != 0 {
		r.due = wire.Time(e.GetDueNs())
	}
	if !s.world.heldByPause(&j.Job.Job, r.due) {
		r.since = r.due
	}
	j.dueAt(r.due)
	r.reported = s.reported(r.due)
	if r.reported {
		j.Runs++
		s.waiting++
		j.group.minutes[s.minute(r.due)].Due++
	}
}

// setWaiting records whether a run waits for a member. One that uses resources of the cluster is taken
// to wait for those.
func (s *stats) setWaiting(r *run, waiting bool) {
	if r == nil || r.waiting == waiting || len(r.job.shared) > 0 {
		return
	}
	g := r.job.group
	s.addFull(g)
	r.waiting = waiting
	if waiting {
		g.waiting++
	} else {
		g.waiting--
	}
}

// addFull updates the time in which runs waited for members of a group.
func (s *stats) addFull(g *groupStats) {
	from, to := later(g.since, s.world.day.From), s.world.clock()
	if to.After(s.world.day.To) {
		to = s.world.day.To
	}
	for g.waiting > 0 && from.Before(to) {
		i := s.minute(from)
		end := s.world.day.From.Add(time.Duration(i+1) * time.Minute)
		if to.Before(end) {
			end = to
		}
		g.minutes[i].Full += int32(end.Sub(from) / time.Millisecond)
		from = end
	}
	g.since = s.world.clock()
}

func (s *stats) started(r *run) {
	now, j := s.world.clock(), r.job
	r.started = true
	s.setWaiting(r, false)
	if r.reported {
		j.recordGap(now)
	}
	j.lastStart = now
	if !r.reported {
		return
	}
	s.waiting--
	s.notifyWatch(r, now, execution.ReasonNone)
	late := now.Sub(r.since)
	if late > s.world.day.Late {
		j.Late++
	}
	if late > j.Delay {
		j.Delay = late
		j.DelayOf = r.due
	}
}

// countWaiting counts the runs that are late and still waiting when the rehearsal ends.
func (s *stats) countWaiting() {
	for _, r := range s.open {
		if r.reported && !r.started && !r.awaiting && s.world.clock().Sub(r.since) > s.world.day.Late {
			r.job.Waiting++
		}
	}
}

func (s *stats) notifyWatch(r *run, started time.Time, reason execution.Reason) {
	if watch := s.world.day.Watch; watch != nil && !r.job.Load {
		watch(RunResult{Job: r.job.Name, Due: r.due, Started: started, Reason: reason})
	}
}

func (s *stats) closed(e *orrerypb.Event) {
	r := s.open[e.GetExecution()]
	delete(s.open, e.GetExecution())
	if r == nil {
		s.misfired(e)
		return
	}
	s.setWaiting(r, false)
	outcome, reason := execution.Outcome(e.GetOutcome()), execution.Reason(e.GetReason())
	if outcome == execution.OutcomeSucceeded && !s.world.clock().After(r.job.reportedLate[r.date]) {
		delete(r.job.reportedLate, r.date)
	}
	if !r.started && r.reported {
		s.waiting--
	}
	if !r.reported {
		return
	}
	if !r.started {
		if r.job.lastStart.IsZero() {
			r.job.lastStart = r.due // it has not started since then
		}
		r.job.recordGap(s.world.clock())
		s.notifyWatch(r, time.Time{}, reason)
	}
	switch {
	case !r.started && (outcome == execution.OutcomeFailed || isMiss(reason)):
		r.job.Missed++
	case reason == execution.ReasonPaused: // a chained run
		r.job.Paused++
		return
	case outcome == execution.OutcomeLost:
		r.job.Lost++
	case !r.started:
		r.job.Skipped++
	default:
		return
	}
	r.job.Reasons[e.GetReason()]++
}

// isMiss reports whether a run that did not start for a reason was meant to.
func isMiss(reason execution.Reason) bool {
	return slices.Contains([]execution.Reason{
		execution.ReasonUnplaced, execution.ReasonStartDeadline, execution.ReasonUnmet, execution.ReasonPiledUp,
	}, reason)
}

// misfired records due times that passed without a leader, or in a pause, and are not caught up.
func (s *stats) misfired(e *orrerypb.Event) {
	j := s.world.jobs[job.UID(e.GetUid())]
	schedule, err := schedule.Parse(j.ScheduleSpec(s.world.day.Config, cmp.Or(j.Created, s.world.start)))
	if err != nil {
		return // it was valid when the day started
	}
	for due := wire.Time(e.GetDueNs()); !due.IsZero() &&
		!due.After(wire.Time(max(e.GetSkippedToNs(), e.GetDueNs()))); due = schedule.Next(due) {
		j.dueAt(due)
		if s.reported(due) {
			j.Runs++
			if execution.Reason(e.GetReason()) == execution.ReasonPaused {
				j.Paused++
			} else {
				j.Skipped++
				j.Reasons[e.GetReason()]++
			}
			s.notifyWatch(&run{job: j, due: due}, time.Time{}, execution.Reason(e.GetReason()))
		}
	}
}

// recordGap updates the longest time without a start, at each start and each run that never starts.
func (j *jobStats) recordGap(now time.Time) {
	if gap := now.Sub(j.lastStart); !j.lastStart.IsZero() && gap > j.Gap {
		j.Gap = gap
		j.GapFrom = j.lastStart
	}
}

// dueAt updates the usual interval of a job.
func (j *jobStats) dueAt(due time.Time) {
	if !j.lastDue.IsZero() {
		j.usual = max(j.usual, due.Sub(j.lastDue))
	}
	j.lastDue = due
}

// busy adds parts of a member's slots to those in use, or removes them.
func (s *stats) busy(m *member, parts int) {
	s.integrate(m)
	m.busy += parts
	if s.reported(s.world.clock()) {
		m.peak = max(m.peak, m.busy, m.busy-parts)
		if parts > 0 {
			m.starts++
		}
	}
	for _, g := range m.groups {
		g.busy += parts
		g.peak = max(g.peak, g.busy)
	}
}

// integrate integrates a member's load over time, within From and To.
func (s *stats) integrate(m *member) {
	now := s.world.clock()
	if now.After(s.world.day.To) {
		now = s.world.day.To
	}
	if now.After(m.since) {
		m.used += float64(m.busy) * float64(now.Sub(m.since))
		m.since = now
	}
}

// sample records the load and the waiting runs of each minute that the clock has jumped over.
func (s *stats) sample() {
	day := s.world.day
	last := s.world.clock().Sub(day.From) - sampleAt
	for length := day.To.Sub(day.From) - sampleAt; ; s.sampled++ {
		if at := time.Duration(s.sampled) * time.Minute; at > last || at >= length {
			return
		}
		for _, g := range s.groups {
			if s.sampled >= 0 {
				g.minutes[s.sampled].Busy, g.minutes[s.sampled].Waiting = int32((g.peak+slotParts-1)/slotParts),
					int32(g.waiting)
			}
			g.peak = g.busy
		}
	}
}

// minute returns the number of minutes since From.
func (s *stats) minute(at time.Time) int { return int(at.Sub(s.world.day.From) / time.Minute) }
