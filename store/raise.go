package store

import (
	"cmp"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Counters are the counters from which the state draws ids. They only grow.
type Counters struct {
	UID, Execution, Fence, Notification, Audit uint64
}

// Raised describes how to adapt a state that is restored manually.
type Raised struct {
	Index, Term uint64    // it becomes the state after this entry
	Above       Counters  // of the state that it replaces
	Floor       time.Time // now: answers to earlier requests may be forgotten

	// Audit is the audit log of the replaced state, which is kept.
	Audit []*orrerypb.AuditRecord

	// Pauses are those of the replaced state. They are kept, and so are those of the backup.
	Pauses Pauses

	// Work is what has already run in the replaced state, which does not run again, and its named
	// pauses, scopes and tokens, which are kept.
	Work Work

	// SkipMissed also drops work that may have run elsewhere: all due times up to Floor, and the
	// executions that were open. Without it, they follow each job's misfire and on_lost.
	SkipMissed bool
}

// Pauses says what is paused.
type Pauses struct{ Schedule, Writes bool }

// Restoration describes the effects of a restore, besides replacing the state.
type Restoration struct {
	Pauses Pauses   // afterwards
	Missed []Missed // by job name
	Tokens []string // of the backup that are valid again, as scope/name; only if the cluster was empty
}

// Replaced is what [Raise] needs to know about the state that a backup replaces.
type Replaced struct {
	Counters Counters
	Audit    []*orrerypb.AuditRecord // by time
	Pauses   Pauses
	Work     Work
}

// restoreGap is the gap above the counters of both states: the cluster that wrote the snapshot may
// have run for another year at two thousand attempts a second. A hundred thousand restores stay
// below 2^53, the largest exact integer in many JSON parsers.
const restoreGap = 1 << 36

// ReadCounters reads the counters from a complete snapshot. Its errors are those of
// [State.Restore].
func ReadCounters(from io.Reader) (Counters, error) {
	r, err := ReadReplaced(from)
	return r.Counters, err
}

// ReadReplaced reads what [Raise] needs from a complete snapshot. Its errors are those of
// [State.Restore].
func ReadReplaced(from io.Reader) (r Replaced, err error) {
	s, err := Open()
	if err != nil {
		return r, err
	}
	defer func() { must(s.Close()) }()
	if err := s.Restore(from); err != nil {
		return r, err
	}
	rows := s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{Ascending: true}}})
	return Replaced{Counters: countersOf(s.meta), Audit: rows.Audit, Pauses: pausesOf(s.meta), Work: s.work()}, nil
}

func pausesOf(m *orrerypb.StateMeta) Pauses { return Pauses{m.Paused, m.WritesPaused} }

func countersOf(m *orrerypb.StateMeta) Counters {
	return Counters{UID: m.LastUid, Execution: m.LastExecution, Fence: m.LastFence, Notification: m.LastNotification, Audit: m.LastAudit}
}

// Raise copies a snapshot so that it can replace a state manually, see [State.Adapt]. On error
// the output is unusable; the error is that of [State.Restore], or that of to.
func Raise(to io.Writer, from io.Reader, as Raised) error {
	s, err := Open()
	if err != nil {
		return err
	}
	defer func() { must(s.Close()) }()
	if err := s.Restore(from); err != nil {
		return err
	}
	s.Adapt(as)
	snapshot := s.Snapshot()
	defer snapshot.Close()
	_, err = snapshot.WriteTo(to)
	return err
}

// Adapt changes a state that was read from a backup so that it can replace another one. It
// raises the counters far above those of both states: ids of jobs, executions and attempts never
// collide, and a request whose answer only the other state knew does not run again. Neither do
// jobs whose only due time has passed, as they may have run since the backup.
func (s *State) Adapt(as Raised) Restoration {
	m := protobuf.CloneOf(s.meta)
	m.LastUid = restoreGap + max(m.LastUid, as.Above.UID)
	m.LastExecution = restoreGap + max(m.LastExecution, as.Above.Execution)
	m.LastFence = restoreGap + max(m.LastFence, as.Above.Fence)
	m.LastNotification = restoreGap + max(m.LastNotification, as.Above.Notification)
	m.LastAudit = restoreGap + max(m.LastAudit, as.Above.Audit)
	m.RequestFloorNs = max(m.RequestFloorNs, as.Floor.UnixNano())
	m.Paused = m.Paused || as.Pauses.Schedule
	m.WritesPaused = m.WritesPaused || as.Pauses.Writes
	s.meta, s.index, s.term = m, as.Index, as.Term
	s.keepAudit(as.Audit)
	tokens := s.keepAccess(as)
	missed := s.settleMissed(as)
	return Restoration{Pauses: pausesOf(s.meta), Missed: missed, Tokens: tokens}
}

// keepAudit merges the audit log of another state. Rows that both have are kept once; a row
// with the number of a different one gets a new number.
func (s *State) keepAudit(rows []*orrerypb.AuditRecord) {
	taken := make(map[uint64]bool)
	s.kv.update(func(t *tx) {
		t.scan(auditSpace, "", func(key, _ string) bool {
			taken[lastNumber(key)] = true
			return true
		})
		for _, row := range rows {
			if _, both := t.get(auditKey(row.AtNs, row.Id)); both {
				continue
			}
			if taken[row.Id] {
				s.meta.LastAudit++
				row.Id = s.meta.LastAudit
			}
			t.put(auditKey(row.AtNs, row.Id), encode(row))
		}
		for t.kv.count(auditSpace) > auditKept {
			t.del(firstKey(t, auditSpace))
		}
	})
}

// A backup knows which work was pending, but not what has run since. The functions below settle
// that work on a restore: past due times, open executions, and pending chain decisions. No
// notifications are sent: the operator gets the list.

// Missed is the work of one job that is pending in a backup and overdue by now.
type Missed struct {
	Job      string
	From, To time.Time // first and last due time that has passed; zero: none
	Open     int       // executions that were running or waiting, and no longer are in the replaced state
	Runs     int       // how many executions start or continue without [Raised.SkipMissed]
}

// Work records which executions a state has run. The zero value is empty.
type Work struct {
	executions map[uint64]progress
	lastRun    map[string]int64      // by job name: the latest due time that has an execution
	early      map[string]firedSpans // by job name
	starts     map[string]string     // the records of machine starts, by key
	bookings   map[[2]string]string  // see startedBookings
	catalog    *Catalog              // for its pauses and scopes
	tokens     []*orrerypb.TokenRecord
	lastToken  uint64
}

// progress identifies an execution across states, and how far it has come.
type progress struct {
	created int64
	steps   uint64 // differs after each start and end of an attempt
	closed  bool
}

func progressOf(x *orrerypb.ExecutionRecord) progress {
	p := progress{created: x.CreatedNs, closed: x.Outcome != uint32(orrery.OutcomeNone)}
	for _, slot := range x.Slots {
		p.steps += 2 * uint64(slot.N)
		if slot.State != uint32(orrery.StateRunning) {
			p.steps++
		}
	}
	return p
}

// work returns the executions that this state has run.
func (s *State) work() Work {
	w := Work{executions: map[uint64]progress{}, lastRun: map[string]int64{}, starts: map[string]string{}, catalog: s.catalog}
	s.kv.view(func(t *tx) {
		t.scan(execSpace, "", func(_, value string) bool {
			x := new(orrerypb.ExecutionRecord)
			decode(value, x)
			w.executions[x.Id] = progressOf(x)
			if len(x.Slots) > 0 && orrery.CauseKind(x.Cause) != orrery.CauseBackfill {
				w.lastRun[x.JobName] = max(w.lastRun[x.JobName], x.DueNs)
			}
			return true
		})
		w.early = map[string]firedSpans{}
		for _, uid := range s.jobIndex.early.Keys() {
			j := loadJob(t, uid)
			w.early[j.Name] = j.Early
		}
		w.bookings = startedBookings(t)
		w.tokens, w.lastToken = findTokens(t, func(string) bool { return true }), s.meta.LastToken
		t.scan(bootSpace, "", func(key, value string) bool {
			w.starts[key] = value
			return true
		})
	})
	return w
}

// continues reports whether an open execution of the backup is at the same point in the replaced
// state, so that no attempt can be repeated.
func (w Work) continues(x *execution) bool {
	return w.executions[x.Id] == progressOf(x.ExecutionRecord)
}

// passed reports whether the replaced state has run an open execution of the backup further.
func (w Work) passed(x *execution) bool {
	return w.executions[x.Id].created == x.CreatedNs || x.DueNs != 0 && x.DueNs <= w.lastRun[x.JobName]
}

// settling is the transaction that drops missed work.
type settling struct {
	*transaction
	as     Raised
	missed map[string]*Missed
}

// settleMissed drops the work that has run in the replaced state, or with as.SkipMissed all that
// may have. It returns the missed work, by job name.
func (s *State) settleMissed(as Raised) []Missed {
	s.kv.update(func(t *tx) {
		c := newTransaction(s, t)
		c.releaseAll() // the replaced state may have run what they are owed
		c.flush()
	})
	heads, _ := s.Due(as.Floor, math.MaxInt)
	config, missed := s.Config(), map[string]*Missed{}
	s.kv.update(func(t *tx) {
		c := settling{newTransaction(s, t), as, missed}
		c.at = as.Floor.UnixNano()
		notified, owed := c.meta.LastNotification, c.outbox()
		c.settleOpen()
		c.settleOutbox(owed)
		c.settleBookings()
		c.keepPauses()
		c.keepEarly(as.Work.early)
		for _, due := range heads {
			c.settleDue(due, config)
		}
		for id := notified + 1; id <= c.meta.LastNotification; id++ {
			c.forgetNotification(id)
		}
		if c.raisedTo(versionBoot) { // @reboot jobs have run for these starts
			for _, key := range slices.Sorted(maps.Keys(as.Work.starts)) {
				t.put(key, as.Work.starts[key])
			}
		}
		c.flush()
	})
	list := make([]Missed, 0, len(missed))
	for _, name := range slices.Sorted(maps.Keys(missed)) {
		list = append(list, *missed[name])
	}
	return list
}

func (c settling) of(job string) *Missed {
	c.missed[job] = cmp.Or(c.missed[job], &Missed{Job: job})
	return c.missed[job]
}

// keepPauses writes the named pauses of the replaced state, with those of their calendars that the backup
// lacks. A backup that is too old for them is paused as a whole if one is in force.
func (c settling) keepPauses() {
	replaced := c.as.Work.catalog
	if !c.raisedTo(versionNamed) {
		c.meta.Paused = c.meta.Paused || replaced.JobPauses(c.as.Floor, c.as.Floor) != nil
		return
	}
	for _, ref := range replaced.refs(wire.KindPause) {
		for _, name := range calendarsOf(replaced.current(ref).Named.Pause.GetDays()) {
			if calendar := refOf(wire.KindCalendar, name); c.s.catalog.current(calendar) == nil {
				c.restoreNamed(replaced.current(calendar))
			}
		}
		c.restoreNamed(replaced.current(ref))
	}
}

// restoreNamed writes a definition of another state, unless this one has it.
func (c *transaction) restoreNamed(record *orrerypb.NamedRecord) {
	if former := c.s.catalog.current(refOf(record.Named.Kind, record.Named.Name)); !protobuf.Equal(record.Named, former.GetNamed()) {
		c.author, c.meta.LastAtNs = record.Author, max(c.meta.LastAtNs, c.at)
		c.putNamed(record.Named, former)
	}
}

// settleOpen cancels open executions. Their attempts end immediately, as no member runs them.
func (c settling) settleOpen() {
	for _, id := range allIDs(c.t, openSpace) {
		x := c.execution(id)
		if x == nil || x.closed() || c.as.Work.continues(x) {
			continue
		}
		m := c.of(x.JobName)
		m.Open++
		if !c.as.Work.passed(x) {
			if m.Runs++; !c.as.SkipMissed {
				continue
			}
		}
		c.stopAttempts(x, orrery.ReasonRestored)
		for i, slot := range x.Slots {
			if slot.State == uint32(orrery.StateRunning) {
				a := lastAttempt(slot)
				a.EndedNs, a.Outcome, a.Reason = c.at, uint32(orrery.OutcomeLost), string(orrery.ReasonRestored)
				c.afterAttempt(x, i, orrery.OutcomeLost)
			}
		}
	}
}

// outbox returns the keys of all jobs that are about to run after others.
func (c settling) outbox() map[string]*orrerypb.OutboxKey {
	keys := map[string]*orrerypb.OutboxKey{}
	c.t.scan(outboxSpace, "", func(key, value string) bool {
		row := new(orrerypb.OutboxRow)
		decode(value, row)
		keys[key] = row.Key
		return true
	})
	return keys
}

// settleOutbox skips the jobs that would run after the dropped work, transitively. owed are the
// rows of the backup itself.
func (c settling) settleOutbox(owed map[string]*orrerypb.OutboxKey) {
	for _, key := range owed {
		m := c.of(c.job(key.Child).Name)
		m.Open++
		m.Runs++
	}
	for {
		rows := c.outbox()
		maps.DeleteFunc(rows, func(key string, _ *orrerypb.OutboxKey) bool { return owed[key] != nil && !c.as.SkipMissed })
		if len(rows) == 0 {
			return
		}
		for _, key := range slices.Sorted(maps.Keys(rows)) {
			_, x := c.takeFromOutbox(rows[key])
			c.skip(x, orrery.ReasonRestored, 0)
		}
	}
}

// settleDue skips due times of a job that have passed.
func (c settling) settleDue(due DueJob, config orrery.ClusterConfig) {
	j, now := c.job(due.Record.Uid), c.as.Floor
	if due.Schedule == nil || j == nil || dueOf(j.JobState) == 0 {
		return
	}
	schedule, head := c.s.catalog.Timeline(due.Definition, j.JobState)
	if due.Head = head; head.IsZero() || head.After(now) {
		return
	}
	policy := due.Job.MisfirePolicy(config)
	all := orrery.Settle(schedule, due.Head, now, orrery.ReasonRestored)
	ran := orrery.Settle(schedule, due.Head, wire.Time(min(c.as.Work.lastRun[j.Name], c.at)), orrery.ReasonRestored)
	if OnlyDue(schedule).Equal(due.Head) && now.Sub(due.Head) >= schedule.Misfire(policy).After {
		ran = all // it may have run, and must never run twice
		if !c.as.SkipMissed {
			ran.Skipped.Reason = orrery.ReasonMisfire
		}
	}
	m := c.of(j.Name)
	m.From, m.To = all.Skipped.From, all.Skipped.To
	m.Runs += len(orrery.Decide(schedule, policy, ran.Next, now).Fires)
	if c.as.SkipMissed {
		ran = all
	}
	if d := wire.FromDecision(ran); decides(d) {
		c.decide(j, d, nil)
	}
}

// OnlyDue returns the due time of a schedule with exactly one, such as @at, or zero.
func OnlyDue(s *orrery.Schedule) time.Time {
	due := s.Next(time.Time{})
	if !s.Next(due).IsZero() {
		return time.Time{}
	}
	return due
}
