package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

// maxBars and maxDues limit the attempts and due times on a page; the latest are kept.
const (
	maxBars = 150_000
	maxDues = 150_000
)

// jobRow is a row of the diagram below the lanes.
type jobRow struct {
	Name     string `json:"name"`
	Schedule string `json:"schedule,omitempty"` // of the first version
}

// due is the cause of an execution or a skip, shown as a tick above the row of its job.
type due struct {
	Job       int    `json:"job"`
	At        int64  `json:"at"`      // the due time, or the time of creation if it was not scheduled
	To        int64  `json:"to"`      // the last due time of a skipped span; otherwise At
	Decided   int64  `json:"decided"` // when the first server applied the decision; -1: never
	Cause     uint8  `json:"cause"`   // as in execution.CauseKind
	Execution uint64 `json:"exec"`    // 0: none
	Reason    int    `json:"reason"`  // of a skip; -1: fired
}

// bar is an attempt, with its data in the log and the run time of its process.
type bar struct {
	Job       int    `json:"job"`
	Execution uint64 `json:"exec"`
	Slot      int    `json:"slot"`
	N         int    `json:"n"`
	Lane      int    `json:"lane"`
	Assigned  int64  `json:"assigned"` // -1: not in the log
	Over      int64  `json:"over"`     // when the state learned of its end; -1: never
	Outcome   uint8  `json:"outcome"`  // as in execution.Outcome; 0: none yet
	Reason    int    `json:"reason"`   // -1: none
	Started   int64  `json:"started"`  // of the process; -1: never
	Ended     int64  `json:"ended"`    // -1: still running at the end
	Exit      int    `json:"exit"`     // a reason: how the process ended; -1: no process

	Rows []int `json:"rows,omitempty"` // the records of the start and the end of the process, if they were kept
}

// jobReader collects due times and attempts from the log and the processes.
type jobReader struct {
	start     time.Time
	laneOf    map[string]int // of members
	rows      []jobRow
	row       map[string]int
	schedules map[string]string
	reasons   []string
	reason    map[string]int
	dues      []due
	due       map[uint64]int // by execution
	bars      []bar
	bar       map[attemptKey]int
}

type attemptKey struct {
	id    execution.AttemptID
	fence execution.Fence
}

func (p *picture) addJobs(h *promise.History, laneOf map[string]int) (left []string) {
	r := &jobReader{
		start: h.Start, laneOf: laneOf, row: map[string]int{}, schedules: map[string]string{},
		reason: map[string]int{}, due: map[uint64]int{}, bar: map[attemptKey]int{},
	}
	named := newCalendar(h, r.addMissed)
	for i := range h.Commits {
		r.commit(&h.Commits[i])
		named.commit(&h.Commits[i])
	}
	named.end()
	for i := range h.Processes {
		r.process(&h.Processes[i])
	}
	for i := range r.rows {
		r.rows[i].Schedule = r.schedules[r.rows[i].Name]
	}
	r.idleLast()
	slices.SortStableFunc(r.dues, func(a, b due) int { return cmp.Compare(a.At, b.At) })
	if n := len(r.dues) - maxDues; n > 0 {
		left = append(left, fmt.Sprintf("%d due times before %s",
			n, sim.Clock(time.Duration(r.dues[n].At)*time.Microsecond)))
		r.dues = r.dues[n:]
	}
	if n := len(r.bars) - maxBars; n > 0 {
		left = append(left, fmt.Sprintf("the first %d attempts", n))
		r.bars = r.bars[n:]
	}
	p.Jobs = append(p.Jobs, r.rows...)
	p.Reasons = append(p.Reasons, r.reasons...)
	p.Dues = append(p.Dues, r.dues...)
	p.Bars = append(p.Bars, r.bars...)
	return left
}

// idleLast moves jobs without due times and attempts to the end. In a recording of a few minutes
// these are most jobs.
func (r *jobReader) idleLast() {
	active := make([]bool, len(r.rows))
	for _, d := range r.dues {
		active[d.Job] = true
	}
	for _, b := range r.bars {
		active[b.Job] = true
	}
	rows, moved := make([]jobRow, 0, len(r.rows)), make([]int, len(r.rows))
	for _, now := range []bool{true, false} {
		for i, row := range r.rows {
			if active[i] == now {
				moved[i] = len(rows)
				rows = append(rows, row)
			}
		}
	}
	r.rows = rows
	for i := range r.dues {
		r.dues[i].Job = moved[r.dues[i].Job]
	}
	for i := range r.bars {
		r.bars[i].Job = moved[r.bars[i].Job]
	}
}

func (r *jobReader) commit(c *promise.Commit) {
	for _, command := range c.Entry.GetCommands() {
		if job := command.GetPutJob().GetJob(); job != nil {
			if _, known := r.schedules[job.GetName()]; !known {
				r.schedules[job.GetName()] = job.GetSchedule()
			}
		}
	}
	for _, e := range c.Events {
		r.event(micros(c.At), e)
	}
}

func (r *jobReader) event(at int64, e *orrerypb.Event) {
	switch e.GetKind() {
	case store.EventJobPut:
		r.rowOf(e.GetJob())
	case store.EventExecutionCreated:
		r.created(at, e)
	case store.EventSkipped, store.EventExecutionClosed:
		r.closed(at, e)
	case store.EventOutboxSettled:
		if i, ok := r.due[e.GetExecution()]; ok {
			r.dues[i].Cause = uint8(execution.CauseChain)
		}
	case store.EventAttemptAssigned:
		id, fence := wire.ToAttempt(e.GetAttempt())
		r.addBar(attemptKey{id, fence}, e.GetJob(), e.GetMember(), at)
	case store.EventAttemptEnded, store.EventAttemptLost:
		r.over(at, e)
	case store.EventAttemptResumed:
		id, fence := wire.ToAttempt(e.GetAttempt())
		if i, ok := r.bar[attemptKey{id, fence}]; ok {
			r.bars[i].Over = -1
			r.bars[i].Outcome = 0
			r.bars[i].Reason = -1
		}
	}
}

func (r *jobReader) created(at int64, e *orrerypb.Event) {
	due := at
	if e.GetDueNs() != 0 {
		due = r.virtual(e.GetDueNs())
	}
	r.due[e.GetExecution()] = len(r.dues)
	r.addDue(e, due, due, at, -1)
}

// closed adds a skip: a span of due times, or an execution that never started.
func (r *jobReader) closed(at int64, e *orrerypb.Event) {
	if e.GetSkippedToNs() != 0 {
		r.addDue(e, r.virtual(e.GetDueNs()), r.virtual(e.GetSkippedToNs()), at, r.reasonOf(e.GetReason()))
		return
	}
	i, ok := r.due[e.GetExecution()]
	if ok && (e.GetKind() == store.EventSkipped || execution.Outcome(e.GetOutcome()) == execution.OutcomeSkipped) {
		r.dues[i].Reason = r.reasonOf(e.GetReason())
	}
}

func (r *jobReader) addDue(e *orrerypb.Event, from, to, decided int64, reason int) {
	r.dues = append(r.dues, due{
		Job: r.rowOf(e.GetJob()), At: from, To: to, Decided: decided,
		Cause: uint8(e.GetCause()), Execution: e.GetExecution(), Reason: reason,
	})
}

func (r *jobReader) addBar(key attemptKey, job, member string, assigned int64) int {
	i := len(r.bars)
	r.bar[key] = i
	r.bars = append(r.bars, bar{
		Job: r.rowOf(job), Execution: uint64(key.id.Execution), Slot: key.id.Slot, N: key.id.N, Lane: r.laneOf[member],
		Assigned: assigned, Over: -1, Reason: -1, Started: -1, Ended: -1, Exit: -1,
	})
	return i
}

func (r *jobReader) over(at int64, e *orrerypb.Event) {
	id, fence := wire.ToAttempt(e.GetAttempt())
	i, ok := r.bar[attemptKey{id, fence}]
	if !ok || r.bars[i].Over >= 0 {
		return
	}
	b := &r.bars[i]
	b.Over = at
	b.Outcome = uint8(e.GetOutcome())
	if e.GetKind() == store.EventAttemptLost {
		b.Outcome = uint8(execution.OutcomeLost)
	}
	if e.GetReason() != "" {
		b.Reason = r.reasonOf(e.GetReason())
	}
}

// process adds the run time of a process to its attempt. A second process of an attempt,
// or one that is not in the log, gets its own bar.
func (r *jobReader) process(p *promise.Process) {
	key := attemptKey{p.Attempt, p.Fence}
	i, ok := r.bar[key]
	if !ok || r.bars[i].Started >= 0 || r.bars[i].Lane != r.laneOf[p.Member] {
		i = r.addBar(key, p.Job, p.Member, -1)
	}
	b := &r.bars[i]
	b.Started = micros(p.Started)
	b.Ended = until(p.Ended)
	b.Exit = r.reasonOf(exitText(p))
}

func exitText(p *promise.Process) string {
	switch {
	case p.PowerLost:
		return "killed by a power loss"
	case p.Ended < 0:
		return "still running"
	case p.Result.Succeeded:
		return "succeeded"
	case p.Result.Reason == execution.ReasonExit:
		return fmt.Sprintf("exit %d", p.Result.ExitCode)
	}
	return string(p.Result.Reason)
}

// virtual returns the time at which a correct clock shows a stamp.
func (r *jobReader) virtual(stamp int64) int64 {
	return micros(time.Unix(0, stamp).Sub(r.start))
}

func (r *jobReader) rowOf(job string) int {
	i, known := r.row[job]
	if !known {
		i = len(r.rows)
		r.row[job] = i
		r.rows = append(r.rows, jobRow{Name: job})
	}
	return i
}

func (r *jobReader) reasonOf(reason string) int {
	i, known := r.reason[reason]
	if !known {
		i = len(r.reasons)
		r.reason[reason] = i
		r.reasons = append(r.reasons, reason)
	}
	return i
}

// noDecision is the reason for a due time that the log does not mention.
const noDecision = "no decision"

// maxComputed limits how many due times are computed for a run.
const maxComputed = 1_000_000

// calendar finds due times that have no decision, so that gaps are visible in the
// diagram. Whether a decision was required is up to the promises; this uses the product's
// own parser, and edits as in the log.
type calendar struct {
	history *promise.History
	config  job.ClusterConfig
	written map[jobVersion]*orrerypb.Job
	plans   map[uint64]*plan // by uid
	order   []*plan
	named   []namedDue                  // all that the schedules have named so far
	missed  func(job string, due int64) // called for each
}

// namedDue is a due time of a plan. Its decision may come much later, for example after a pause.
type namedDue struct {
	plan *plan
	due  int64
}

type jobVersion struct{ uid, number uint64 }

// plan is a job at a point of the log. Stamps are in unix nanoseconds.
type plan struct {
	name     string
	uid      uint64
	created  int64
	schedule *schedule.Schedule // nil: disabled
	since    int64              // due times up to here were collected
	decided  map[int64]bool
	spans    [][2]int64 // skipped ones, first and last
}

func newCalendar(h *promise.History, missed func(job string, due int64)) *calendar {
	return &calendar{
		history: h,
		config:  h.Config.WithDefaults(),
		written: map[jobVersion]*orrerypb.Job{},
		plans:   map[uint64]*plan{},
		missed:  missed,
	}
}

// commit follows an entry of the log.
func (c *calendar) commit(entry *promise.Commit) {
	for i, command := range entry.Entry.GetCommands() {
		if job := command.GetPutJob().GetJob(); job != nil && i < len(entry.Answers) {
			c.written[jobVersion{entry.Answers[i].GetUid(), entry.Answers[i].GetVersion()}] = job
		}
		n := command.GetWriteNamed().GetNamed()
		if n.GetKind() == wire.KindCalendar && i < len(entry.Answers) && entry.Answers[i].GetChanged() {
			c.config.Calendars = c.config.Calendars.With(wire.ToCalendar(n))
		}
	}
	for _, e := range entry.Events {
		c.event(e)
	}
}

func (c *calendar) event(e *orrerypb.Event) {
	switch e.GetKind() {
	case store.EventJobPut, store.EventJobEnabled, store.EventJobDisabled:
		c.write(e)
	case store.EventCalendarPut:
		for _, p := range c.order {
			if p.schedule != nil {
				c.write(&orrerypb.Event{Kind: store.EventJobEnabled, Uid: p.uid, AtNs: e.GetAtNs()})
			}
		}
	case store.EventJobDeleted:
		p := c.planOf(e)
		c.collectUntil(p, e.GetAtNs())
		p.schedule = nil
	case store.EventExecutionCreated:
		if e.GetDueNs() != 0 {
			c.planOf(e).decided[e.GetDueNs()] = true
		}
	case store.EventSkipped, store.EventExecutionClosed:
		if e.GetSkippedToNs() != 0 {
			p := c.planOf(e)
			p.spans = append(p.spans, [2]int64{e.GetDueNs(), e.GetSkippedToNs()})
		}
	}
}

func (c *calendar) planOf(e *orrerypb.Event) *plan {
	p := c.plans[e.GetUid()]
	if p == nil {
		p = &plan{name: e.GetJob(), uid: e.GetUid(), created: e.GetAtNs(), decided: map[int64]bool{}}
		c.plans[e.GetUid()] = p
		c.order = append(c.order, p)
	}
	return p
}

// write ends a version of a job and begins another. Earlier due times were decided under
// the old version.
func (c *calendar) write(e *orrerypb.Event) {
	p := c.planOf(e)
	c.collectUntil(p, e.GetAtNs())
	p.schedule = nil
	p.since = e.GetAtNs()
	if job := c.written[jobVersion{e.GetUid(), e.GetVersion()}]; e.GetKind() == store.EventJobPut && job != nil {
		c.written[jobVersion{uid: e.GetUid()}] = job // the last definition, in case it is enabled again
	}
	job := wire.ToJob(c.written[jobVersion{uid: e.GetUid()}])
	if e.GetKind() == store.EventJobDisabled || (e.GetKind() == store.EventJobPut && job.Disabled) {
		return
	}
	if s, err := schedule.Parse(job.ScheduleSpec(c.config, wire.Time(p.created))); err == nil && !s.Manual() {
		p.schedule = s
	}
}

// collectUntil collects the due times of a job up to a stamp.
func (c *calendar) collectUntil(p *plan, to int64) {
	if p.schedule == nil {
		return
	}
	for t := p.schedule.Next(wire.Time(p.since)); !t.IsZero() &&
		t.UnixNano() <= to && len(c.named) < maxComputed; t = p.schedule.Next(t) {
		p.since = t.UnixNano()
		c.named = append(c.named, namedDue{p, p.since})
	}
}

// hasDecision reports whether there is a decision for a due time.
func (p *plan) hasDecision(due int64) bool {
	if p.decided[due] {
		return true
	}
	for _, s := range p.spans {
		if s[0] <= due && due <= s[1] {
			return true
		}
	}
	return false
}

// end reports the due times that have no decision and are late at the end of the run.
func (c *calendar) end() {
	late := c.history.End - c.config.MisfireAfter - 5*c.config.HeartbeatEvery
	for _, p := range c.order {
		c.collectUntil(p, c.history.Start.Add(late).UnixNano())
	}
	for _, n := range c.named {
		if !n.plan.hasDecision(n.due) {
			c.missed(n.plan.name, n.due)
		}
	}
}

// addMissed adds a due time without a decision.
func (r *jobReader) addMissed(job string, due int64) {
	at := r.virtual(due)
	r.addDue(&orrerypb.Event{Job: job}, at, at, -1, r.reasonOf(noDecision))
}
