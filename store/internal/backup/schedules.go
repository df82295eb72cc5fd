package backup

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A restore takes back the edits since its backup. That moves due times as any edit does, so it needs the same care:
// a month ends under the rules by which it began, and a skip follows its due time.

// timingOf returns the current version of a job of a replaced state, if a restore may have to move the job's month or
// its skip, and otherwise nil. Decoding all versions would take too much memory.
func timingOf(s *txn.State, t *kv.Tx, j *orrerypb.JobState) *defs.Definition {
	skip := pause.PendingSkip(defs.AllJobPauses(s.Catalog), j.Name, j.Scope, wire.Time(s.Meta.LastAtNs))
	if skip == nil && !mayCountWorkingDates(t, j) {
		return nil
	}
	return s.Definition(t, j.Uid, j.Version)
}

func mayCountWorkingDates(t *kv.Tx, j *orrerypb.JobState) bool {
	definition, _ := t.Get(records.Definitions.Key(j.Uid, j.Version))
	return !j.Deleted && cache.HasForDate(cache.JobRow{Definition: definition})
}

// keepMonths has the jobs that count working days finish a month by the rules that they have had since the backup.
func (c backupTransaction) keepMonths() {
	if !c.Has(feature.Rules) {
		return
	}
	for _, uid := range records.AllIDs(c.KV, records.Jobs.Prefix) {
		if mayCountWorkingDates(c.KV, load.Job(c.KV, uid)) {
			c.keepMonth(c.Job(uid))
		}
	}
}

func (c backupTransaction) keepMonth(j *txn.Job) {
	since, known := c.jobSinceBackup(j)
	if !known {
		return
	}
	former := jobs.Replacing(j.Def.Job, since, c.State.Config(), c.as.Floor)
	if former == j.Def.Job.Former {
		return
	}
	record := load.Definition(c.KV, j.Uid, j.Version)
	record.Job.FormerRules = uint32(former.Rules)
	record.Job.FormerUntil = int32(former.Until)
	c.KV.Put(records.Definitions.Key(j.Uid, j.Version), records.Encode(record))
	c.State.Versions.Clear()
	j.Def = c.State.WithSchedule(c.KV, j.Uid, j.Version)
	if j.NextNs == 0 || j.Def.Schedule == nil {
		return
	}
	decided := max(j.LastDecidedNs, c.lastRun(j), record.UpdatedNs)
	catalog.SetNextDue(c.Tx, j, wire.Nanos(j.Def.Schedule.Next(wire.Time(decided))))
	c.SaveJob(j)
}

// jobSinceBackup returns what has become of a job that counts working days. If only the archive is left, the latest due
// time that has run shows whether the job got other rules.
func (c backupTransaction) jobSinceBackup(j *txn.Job) (since orrery.Job, known bool) {
	if !jobs.CountsWorkingDates(j.Def.Job) {
		return since, false
	}
	if c.plan.Own && c.as.Work.isSame(c.KV, j.JobState) {
		replaced := c.as.Work.jobs[j.Uid].timing
		if replaced == nil {
			return since, false
		}
		return replaced.Job, true
	}
	ran := c.lastRun(j)
	if ran <= j.LastDecidedNs || c.isDueTime(j.Def.Job, j.Def.Record, wire.Time(ran)) {
		return since, false
	}
	since = j.Def.Job
	since.Former = orrery.FormerRules{}
	for since.Rules = schedule.CurrentRules; since.Rules >= schedule.Rules6; since.Rules-- {
		if c.isDueTime(since, j.Def.Record, wire.Time(ran)) {
			return since, true
		}
	}
	return since, false
}

func (c backupTransaction) isDueTime(job orrery.Job, record *orrerypb.JobRecord, at time.Time) bool {
	times, err := orrery.ParseSchedule(job.ScheduleSpec(c.State.Config(), wire.Time(record.CreatedNs)))
	return err == nil && schedule.IsDueTime(times, at)
}

// followSkips moves the skips that were kept of the replaced state to the due times of the restored jobs.
func (c backupTransaction) followSkips() {
	for _, uid := range slices.Sorted(maps.Keys(c.as.Work.jobs)) {
		replaced := c.as.Work.jobs[uid]
		if replaced.timing == nil {
			continue
		}
		j := c.JobNamed(replaced.names[0])
		if j == nil {
			continue
		}
		restored := func() *orrery.Schedule { return c.State.WithSchedule(c.KV, j.Uid, j.Version).Schedule }
		moved := defs.MoveSkipTo(c.as.Work.catalog, replaced.timing, restored, c.as.Floor)
		if moved != nil {
			moved.Version = defs.Current(c.State.Catalog, defs.RefOf(wire.KindPause, moved.Pause)).GetVersion()
			catalog.MoveSkip(c.Tx, moved)
			c.name(restore.Keep, subject{wire.KindPause, moved.Pause}, "")
		}
	}
}
