package backup

import (
	"cmp"
	"maps"
	"slices"
	"time"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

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

// continues reports whether an open execution of the backup is at the same point in the replaced
// state, so that no attempt can be repeated.
func (c backupTransaction) continues(x *txn.Execution) bool {
	return c.as.Work.executions[x.Id] == progressOf(x.ExecutionRecord, c.Slots(x))
}

// passed reports whether the replaced state has run an open execution of the backup further, or its booking, or if a
// later due time of its job is known to have run.
func (c backupTransaction) passed(x *txn.Execution) bool {
	bookedRun := c.as.Work.bookedRuns[bookingID{x.Uid, facts.BookingKeyOf(x.ExecutionRecord)}]
	isKnown := c.as.Work.executions[x.Id].created == restore.FirstCreatedNs(x.ExecutionRecord)
	return isKnown || (c.plan.Own && bookedRun >= x.Id) ||
		(x.DueNs != 0 && x.Booking == "" && x.DueNs <= c.lastRun(c.Job(x.Uid)))
}

// lastRun returns the latest due time of a job that is known to have run, or 0.
func (c backupTransaction) lastRun(j *txn.Job) int64 {
	last := c.as.Work.lastRun[j.Name]
	if seen := restore.JobsIn(c.evidence)[j.Uid]; seen != nil {
		last = max(last, seen.LastDue)
	}
	return last
}

// settleWork drops the work that is known to have run, or with SkipMissed all that may have. It carries over what runs
// now.
func (r *restorer) settleWork() {
	r.step(func(c backupTransaction) { catalog.ReleasePausedJobs(c.Tx) }) // the replaced state may have run the due times that pauses hold
	r.step(backupTransaction.keepMonths)
	overdue := overdue(r.state, r.as.Floor)
	notified := r.state.Meta.LastNotification
	r.step(func(c backupTransaction) {
		owed := c.outbox()
		c.replayEnds()
		c.keepUndone()
		c.settleExecutions()
		c.keepEnds()
		c.settleBookings()
		c.settleBooked()
		c.settleOutbox(owed)
		c.settleTriggers()
		c.keepPauses()
		c.followSkips()
		dues.InheritEarlyRuns(c.Tx, r.as.Work.early)
	})
	for uids := range slices.Chunk(overdue, SettleBatch) {
		r.step(func(c backupTransaction) {
			for _, uid := range uids {
				c.settleDue(uid)
			}
		})
	}
	r.step(func(c backupTransaction) {
		life.ReviewAllHolds(c.Tx)
		c.settleNotifications(notified)
		if c.Has(feature.Boot) { // @reboot jobs have run for these starts
			for _, start := range r.as.Work.starts {
				c.KV.Put(start.Key, start.Value)
			}
		}
	})
}

// settleNotifications removes those above an id, which are about the restore itself. A cluster that restores its own
// backup has sent those of the backup, unless they still wait there.
func (c backupTransaction) settleNotifications(last uint64) {
	for _, id := range records.AllIDs(c.KV, records.Notifications.Prefix) {
		if id > last || c.plan.Own {
			alerts.Outbox(c.Tx).Remove(id)
		}
	}
	if !c.plan.Own {
		return
	}
	for _, n := range c.as.Work.notices {
		c.KV.Put(n.Key, n.Value)
		c.Meta.Notifications++
	}
}

func (r *restorer) missedByJob() []Missed {
	list := make([]Missed, 0, len(r.missed))
	for _, name := range slices.Sorted(maps.Keys(r.missed)) {
		list = append(list, *r.missed[name])
	}
	return list
}

// SettleBatch is how many overdue jobs one transaction settles. It holds them decoded, in some kilobytes each, and in
// yesterday's backup all jobs are overdue.
const SettleBatch = 1000

// overdue returns the uids of the jobs that are due by a time, earliest first.
func overdue(s *txn.State, now time.Time) (uids []uint64) {
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Due.Prefix, "", func(key, _ string) bool {
			if records.Due.Time(key) > now.UnixNano() {
				return false
			}
			uids = append(uids, records.LastNumber(key))
			return true
		})
	})
	return uids
}

func (c backupTransaction) of(job string) *Missed {
	c.missed[job] = cmp.Or(c.missed[job], &Missed{Job: job})
	return c.missed[job]
}

// keepPauses writes the named pauses of the replaced state, with those of their calendars that the backup
// lacks. If the backup's version has no named pauses and one of them is in force, the whole schedule is
// paused.
func (c backupTransaction) keepPauses() {
	replaced := c.as.Work.catalog
	if !c.Has(feature.Named) {
		c.Meta.Paused = c.Meta.Paused || replaced.JobPauses(c.as.Floor, c.as.Floor) != nil
		return
	}
	for _, ref := range defs.Refs(replaced, wire.KindPause) {
		for _, name := range defs.CalendarsOf(defs.Current(replaced, ref).Named.Pause.GetDays()) {
			if calendar := defs.RefOf(wire.KindCalendar, name); defs.Current(c.State.Catalog, calendar) == nil {
				restoreNamed(c.Tx, defs.Current(replaced, calendar))
			}
		}
		restoreNamed(c.Tx, defs.Current(replaced, ref))
	}
}

// restoreNamed writes a definition of another state, unless this one has it.
func restoreNamed(tx *txn.Tx, record *orrerypb.NamedRecord) {
	former := defs.Current(tx.State.Catalog, defs.RefOf(record.Named.Kind, record.Named.Name))
	if !protobuf.Equal(record.Named, former.GetNamed()) || !slices.Equal(record.Addresses, former.Addresses) {
		tx.Author = record.Author
		tx.Meta.LastAtNs = max(tx.Meta.LastAtNs, tx.At)
		former = cmp.Or(former, &orrerypb.NamedRecord{Version: record.Version - 1}) // so that no number is used twice
		catalog.PutVersion(tx, record.Named, former, record.Addresses, record.Rules)
	}
}

// settleOpen decides about the open executions of the backup that no witness has seen end.
func (c backupTransaction) settleOpen(runs []carriedRun) {
	carried := map[*txn.Execution]bool{}
	for _, r := range runs {
		carried[r.x] = true
	}
	for _, id := range records.AllIDs(c.KV, records.Open.Prefix) {
		x := c.Execution(id)
		if x == nil || x.Closed() || carried[x] {
			continue
		}
		if c.continues(x) {
			c.nameExecution(restore.Continue, x.ExecutionRecord, "")
			continue
		}
		m, passed := c.of(x.JobName), c.passed(x)
		m.Open++
		if !passed {
			m.Runs++
		}
		if !passed && !c.as.SkipMissed {
			c.nameExecution(restore.Run, x.ExecutionRecord, restore.WasOpen)
			continue
		}
		c.interrupt(x)
	}
}

// interrupt cancels an open execution of the backup. Its attempts end immediately, as no member runs them. Its booking
// waits again, until a witness says how it has ended.
func (c backupTransaction) interrupt(x *txn.Execution) {
	c.nameExecution(restore.Stop, x.ExecutionRecord, restore.WasOpen)
	key, b := bookings.OfRun(c.Tx, x)
	life.StopAttempts(c.Tx, x, orrery.ReasonRestored)
	for i, slot := range c.Slots(x) {
		if slot.State == uint32(orrery.StateRunning) {
			a := facts.LastAttempt(slot)
			a.EndedNs = c.At
			a.Outcome = uint32(orrery.OutcomeLost)
			a.Reason = string(orrery.ReasonRestored)
			life.AfterAttempt(c.Tx, x, i, orrery.OutcomeLost)
		}
	}
	if j := c.Job(x.Uid); b != nil && j != nil && c.Has(feature.Restores) {
		c.waitAgain(j, key, b, x.ExecutionRecord)
		c.bookings[bookingID{j.Uid, key}] = interrupted
	}
}

// outbox returns the rows of all jobs that are about to run after others, by their keys.
func (c backupTransaction) outbox() map[string]*orrerypb.OutboxRow {
	rows := map[string]*orrerypb.OutboxRow{}
	c.KV.Scan(records.ChainOutbox.Prefix, "", func(key, value string) bool {
		row := new(orrerypb.OutboxRow)
		records.Decode(value, row)
		rows[key] = row
		return true
	})
	return rows
}

// settleOutbox skips the jobs that would run after the dropped work, transitively. owed are the
// outbox rows that the backup itself contains.
func (c backupTransaction) settleOutbox(owed map[string]*orrerypb.OutboxRow) {
	runs := map[string]bool{}
	for key, row := range c.outbox() {
		if owed[key] == nil {
			continue
		}
		m := c.of(c.Job(row.Key.Child).Name)
		m.Open++
		if !c.plan.Own || !c.as.Work.chained[chainLink{row.Root, row.Key.Child}] {
			m.Runs++
			runs[key] = !c.as.SkipMissed
		}
	}
	for {
		rows := c.outbox()
		maps.DeleteFunc(rows, func(key string, _ *orrerypb.OutboxRow) bool { return runs[key] })
		if len(rows) == 0 {
			return
		}
		for _, key := range slices.Sorted(maps.Keys(rows)) {
			_, x := chains.TakeFromOutbox(c.Tx, rows[key].Key)
			c.nameExecution(restore.Drop, &orrerypb.ExecutionRecord{Id: x.Parent, JobName: x.JobName}, restore.Follows)
			life.Skip(c.Tx, x, orrery.ReasonRestored, 0)
		}
	}
}

// settleDue skips due times of a job that have passed.
func (c backupTransaction) settleDue(uid uint64) {
	j, now := c.Job(uid), c.as.Floor
	if j == nil || facts.NextDue(j.JobState) == 0 {
		return
	}
	def := c.State.WithSchedule(c.KV, uid, j.Version)
	schedule, head := c.State.Catalog.Timeline(def, j.JobState)
	if schedule == nil || head.IsZero() || head.After(now) {
		return
	}
	policy := def.Job.MisfirePolicy(c.State.Config())
	all := orrery.Settle(schedule, head, now, orrery.ReasonRestored)
	ran := orrery.Settle(schedule, head, wire.Time(min(c.lastRun(j), c.At)), orrery.ReasonRestored)
	if OnlyDue(schedule).Equal(head) && now.Sub(head) >= schedule.Misfire(policy).After {
		ran = all // it may have run, and must never run twice
		if !c.as.SkipMissed {
			ran.Skipped.Reason = orrery.ReasonMisfire
		}
	}
	m := c.of(j.Name)
	m.From = all.Skipped.From
	m.To = all.Skipped.To
	m.Runs += len(orrery.Decide(schedule, policy, ran.Next, now).Fires)
	if c.as.SkipMissed {
		ran = all
	}
	if d := wire.FromDecision(ran); starts.HasDueTimes(d) {
		starts.ApplyDecision(c.Tx, j, d, nil)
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
