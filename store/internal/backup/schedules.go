package backup

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// keepMonthRules makes each job that counts working days finish the current month under the rules that it had just
// before the restore.
//
// Releases count working days by different rules, and a restore can take a job back to other rules, as an edit can. If
// the rules changed in mid-month, a job for the third working day could run twice in that month, or not at all.
func keepMonthRules(tx *txn.Tx, w *witnesses, now time.Time) {
	if !tx.Has(feature.Rules) {
		return
	}
	for _, uid := range records.AllIDs(tx.KV, records.Jobs.Prefix) {
		if mayCountWorkingDates(tx.KV, load.Job(tx.KV, uid)) {
			keepMonthRulesOf(tx, w, now, tx.Job(uid))
		}
	}
}

// keepMonthRulesOf writes into a job's current version which rules apply for the rest of the month, and computes the
// job's next due time again. It does nothing unless the job's rules are known to have changed since the backup.
func keepMonthRulesOf(tx *txn.Tx, w *witnesses, now time.Time, j *txn.Job) {
	since, known := jobSinceBackup(tx, w, j)
	if !known {
		return
	}
	former := job.Replacing(j.Def.Job, since, tx.State.Config(), now)
	if former == j.Def.Job.Former {
		return
	}
	record := load.Definition(tx.KV, j.Uid, j.Version)
	record.Job.FormerRules = uint32(former.Rules)
	record.Job.FormerUntil = int32(former.Until)
	tx.KV.Put(records.Definitions.Key(j.Uid, j.Version), records.Encode(record))
	tx.State.Versions.Clear()
	j.Def = tx.State.WithSchedule(tx.KV, j.Uid, j.Version)
	if j.NextNs == 0 || j.Def.Schedule == nil {
		return
	}
	decided := max(j.LastDecidedNs, w.lastDueRun(j.JobState), record.UpdatedNs)
	catalog.SetNextDue(tx, j, wire.Nanos(j.Def.Schedule.Next(wire.Time(decided))))
	tx.SaveJob(j)
}

// jobSinceBackup returns the definition that a job which counts working days had just before the restore, if that is
// known. Without the job in the replaced state, only the rules can be inferred: if the latest due time that has run
// does not fit the backup's rules, the result has the newest rules that it does fit.
func jobSinceBackup(tx *txn.Tx, w *witnesses, j *txn.Job) (since job.Job, known bool) {
	if !job.CountsWorkingDates(j.Def.Job) {
		return since, false
	}
	if w.ownBackup && w.replaced.hasJob(tx.KV, j.JobState) {
		replaced := w.replaced.jobs[j.Uid].timing
		if replaced == nil {
			return since, false
		}
		return replaced.Job, true
	}
	ran := w.lastDueRun(j.JobState)
	if ran <= j.LastDecidedNs || isDueTime(tx, j.Def.Job, j.Def.Record, wire.Time(ran)) {
		return since, false
	}
	since = j.Def.Job
	since.Former = schedule.FormerRules{}
	for since.Rules = schedule.CurrentRules; since.Rules >= schedule.Rules6; since.Rules-- {
		if isDueTime(tx, since, j.Def.Record, wire.Time(ran)) {
			return since, true
		}
	}
	return since, false
}

// isDueTime reports whether a job's schedule names the instant at. record supplies the job's creation time.
func isDueTime(tx *txn.Tx, j job.Job, record *orrerypb.JobRecord, at time.Time) bool {
	times, err := schedule.Parse(j.ScheduleSpec(tx.State.Config(), wire.Time(record.CreatedNs)))
	return err == nil && schedule.IsDueTime(times, at)
}

// skipRepeatedDates skips each next due time that would repeat work which has run under another schedule, as an edit
// does. For example, a job was moved from 15:00 to 08:00 after the backup, which is restored at noon. If a job is due
// again for a date and is not skipped, the plan warns of that.
func skipRepeatedDates(tx *txn.Tx, w *witnesses, rep *report) {
	for _, uid := range records.AllIDs(tx.KV, records.Jobs.Prefix) {
		j := load.Job(tx.KV, uid)
		due, ran := wire.Time(facts.NextDue(j)), wire.Time(w.lastDueRun(j))
		if due.IsZero() || ran.IsZero() {
			continue
		}
		def := tx.State.WithSchedule(tx.KV, uid, j.Version)
		if def.Schedule == nil || schedule.IsDueTime(def.Schedule, ran) ||
			isSkippedOnPurpose(defs.AllJobPauses(tx.State.Catalog).OfJob(j.Name, j.Scope), due) {
			continue
		}
		sameDate := schedule.OnlyDueAhead(def.Schedule, def.Schedule.DateOf(ran), due.Add(-1)).Equal(due)
		repeats := sameDate
		if w.ownBackup && w.replaced.hasJob(tx.KV, j) {
			repeats = w.replaced.repeatOf(def, tx.State.Config(), ran, wire.Time(tx.At)).Equal(due)
		}
		name := ""
		if repeats && ran.After(wire.Time(def.Record.UpdatedNs)) && due.After(wire.Time(tx.At)) && !def.Job.Elsewhere() {
			tx.Meta.LastAtNs = max(tx.Meta.LastAtNs, tx.At) // dates the pause
			name = catalog.SkipRepeat(tx, tx.Job(uid), &orrerypb.MovedSkip{
				FromNs: wire.Nanos(due), UntilNs: wire.Nanos(due.Add(pause.SkipLength)),
				Timezone: def.Schedule.Zone().String(),
			})
		}
		if name != "" {
			rep.addSubject(restore.Skip, subject{wire.KindPause, name}, restore.HasRun)
		} else if repeats || sameDate {
			rep.plan.Add(restore.Change{Effect: restore.Run, Kind: restore.KindJob, Reason: restore.HasRun}, j.Name)
		}
	}
}

// repeatOf is [schedule.Repeat] for a job that a restore takes back to the definition def and the settings config. The
// replaced state must have the job, whose latest due time to run there was ran. A try-out is never repeated.
func (w Work) repeatOf(def *defs.Definition, config job.ClusterConfig, ran, now time.Time) time.Time {
	record := new(orrerypb.JobRecord)
	records.Decode(w.jobs[def.Record.Uid].definition, record)
	if ahead := ran.Sub(wire.Time(record.UpdatedNs)); 0 <= ahead && ahead <= schedule.TryOutWithin {
		return time.Time{}
	}
	former := wire.ToConfig(w.meta.Config).WithDefaults()
	former.Calendars = w.catalog.Calendars()
	created := wire.Time(record.CreatedNs)
	replaced := defs.Decode(record, former.Compat).Job.ScheduleSpec(former, created)
	return schedule.Repeat(replaced, def.Job.ScheduleSpec(config, created), ran, now)
}

// definitionIfNeeded returns the current definition of a job of the replaced state if the job may count working days or
// has a pending skip, and otherwise nil. Only keepMonthRules and moveSkips need these definitions, and decoding those
// of all jobs would take too much memory.
func definitionIfNeeded(s *txn.State, t *kv.Tx, j *orrerypb.JobState) *defs.Definition {
	skip := pause.PendingSkip(defs.AllJobPauses(s.Catalog), j.Name, j.Scope, wire.Time(s.Meta.LastAtNs))
	if skip == nil && !mayCountWorkingDates(t, j) {
		return nil
	}
	return s.Definition(t, j.Uid, j.Version)
}

// mayCountWorkingDates is a cheap test, which does not decode the definition, for jobs whose due times may depend on
// how working days are counted. It can return false positives.
func mayCountWorkingDates(t *kv.Tx, j *orrerypb.JobState) bool {
	definition, _ := t.Get(records.Definitions.Key(j.Uid, j.Version))
	return !j.Deleted && cache.HasForDate(cache.JobRow{Definition: definition})
}
