package backup

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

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
	if skip == nil {
		return nil
	}
	return s.Definition(t, j.Uid, j.Version)
}
