package starts

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A run is early if it was fired while the cluster's time was ahead, and its due time is in the future again after the
// time has stepped back. For example, a clock that is two hours fast fires the due time 03:00 at 01:00. A due time
// never fires twice by itself (see package dues), so nothing runs at the real 03:00. The job lists its early runs for a
// day, so that a user can ask to repeat them.

// maxExamined limits how many due times [PlanRerun] examines in its search for early runs. It covers a day of a job
// that runs every second, which takes tens of milliseconds.
const maxExamined = 100_000

// PlanRerun returns the command that repeats the early runs of a job. Early runs whose due times have passed by now
// become a backfill, which is limited to the latest [schedule.MaxFires] due times. PlanRerun fails only if the job's
// schedule cannot be parsed.
func PlanRerun(def *defs.Definition, j *orrerypb.JobState, now time.Time) (*orrerypb.RerunEarly, error) {
	if def.Schedule == nil {
		return nil, def.Unreadable
	}
	first, last := dues.EarlyRuns(j, now)
	schedule := def.Schedule.Reaching(now).Reaching(first)
	command := &orrerypb.RerunEarly{Job: def.Job.Name, Base: def.Base(), NextNs: wire.Nanos(schedule.Next(now))}
	if first.IsZero() || def.Job.Elsewhere() {
		return command, nil
	}
	if now.Before(last) {
		last = now
	}
	part := &orrerypb.Backfill{Job: def.Job.Name}
	due := schedule.Prev(last)
	for n := 0; n < maxExamined && !due.Before(first) && len(part.DueNs) < maxBackfillDues; n++ {
		if facts.RanEarly(j, due.UnixNano()) {
			part.DueNs = append(part.DueNs, due.UnixNano())
			part.Dates = append(part.Dates, int32(schedule.DateOf(due)))
		}
		due = schedule.Prev(due.Add(-1))
	}
	if n := len(part.DueNs); n > 0 {
		slices.Reverse(part.DueNs)
		slices.Reverse(part.Dates)
		request := &orrerypb.StartBackfillRequest{
			Names:    []string{part.Job},
			FromDate: part.Dates[0],
			ToDate:   part.Dates[n-1],
		}
		command.Passed = &orrerypb.StartBackfill{Jobs: []*orrerypb.Backfill{part}, Request: request}
	}
	return command, nil
}

var rerunEarlyCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.RerunEarly]{
	Permit: func(tx *txn.Tx, command *orrerypb.RerunEarly) error {
		return tx.CheckRoleOnJob(access.RoleRun, command.Job)
	},
	Apply: rerunEarly,
	Audit: func(_ *txn.Tx, command *orrerypb.RerunEarly, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{
			Action:    action.RerunEarly,
			Job:       command.Job,
			Version:   answer.Version,
			Execution: answer.Execution,
		}
	},
})

// rerunEarly repeats the early runs of a job. Due times that are still in the future will fire again when they come.
// Due times that have passed run as a backfill, whose id is returned in the answer's field Execution.
func rerunEarly(tx *txn.Tx, command *orrerypb.RerunEarly) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refuse(check.NotFound, "no job %q", command.Job)
	}
	if refused := tx.CheckJobVersion(command.Job, j, 0, command.Base); refused != nil {
		return refused
	}
	if !dues.RecentlyEarly(j.JobState, tx.At) {
		return apply.Refuse(check.Conflict, "job %q has no early runs to repeat", j.Name)
	}
	_, ahead := fired.Spans(j.Early).Split(tx.At)
	if len(ahead) > 0 && (ahead[0].FromNs <= tx.Meta.LastAtNs || tx.CatalogChanged) {
		return apply.Outdated("job %q: a due time passed, or a calendar changed, while its rerun was computed", j.Name)
	}
	answer := txn.ChangedJob(j)
	// The backfill can be refused, so it starts before the job is changed.
	if command.Passed != nil {
		answer = startBackfill(tx, command.Passed)
		if answer.Code != "" {
			return answer
		}
	}
	j.Early = nil
	if len(ahead) > 0 {
		// Forget that the future due times have fired, and move the head back so that it reaches them again.
		j.Fired, _ = fired.Spans(j.Fired).Split(tx.At)
		dues.MarkEarly(tx, j)
		j.LastDecidedNs = min(j.LastDecidedNs, tx.At)
		head := j.NextNs
		if facts.IsEnabled(j.JobState) && command.NextNs > tx.At && (head == 0 || command.NextNs < head) {
			catalog.SetNextDue(tx, j, command.NextNs)
			tx.EmitJob(j, &orrerypb.Event{Kind: event.DueAgain, DueNs: head, NextNs: command.NextNs})
			tx.RecheckFinishBy(j, 0)
		}
	}
	tx.SaveJob(j)
	return answer
}
