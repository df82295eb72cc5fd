package starts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/repairs"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A backfill runs past due times of some jobs, and the jobs that depend on them. Its executions wait in a separate
// queue that is served last, and have the lowest priority for members, so they only use capacity that current work
// leaves free. The backfill's record has its own counts of the executions, because the history may drop them before the
// backfill ends.

// maxBackfillDues is how many due times one backfill may run. It equals the number that one decision may fire.
const maxBackfillDues = schedule.MaxFires

var startBackfillCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.StartBackfill]{
	Permit: func(tx *txn.Tx, command *orrerypb.StartBackfill) error {
		err := repairs.PermitForBackfill(tx, command.Request.GetRepairs())
		// Each check records its scope for the audit row. The row names the first job, so that job is checked last.
		for _, part := range slices.Backward(command.Jobs) {
			err = cmp.Or(err, tx.CheckRoleOnJob(access.RoleRun, part.Job))
		}
		return err
	},
	Basis: func(*orrerypb.StartBackfill) apply.Basis { return apply.AllDefinitions },
	Apply: startBackfill,
	Audit: func(_ *txn.Tx, command *orrerypb.StartBackfill, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		request := command.Request
		from, to := schedule.Date(request.GetFromDate()), schedule.Date(request.GetToDate())
		return &orrerypb.AuditRecord{
			Action:    action.BackfillJob,
			Job:       command.Jobs[0].Job,
			Version:   answer.Version,
			Execution: answer.Execution,
			About:     fmt.Sprintf("%s, %v to %v", strings.Join(request.GetNames(), ", "), from, to),
		}
	},
})

// startBackfill creates and admits all executions of a backfill: first the requested repairs, then one execution for
// each job and due time. The backfill's id is the id of its first execution, and is returned in the answer's field
// Execution.
func startBackfill(tx *txn.Tx, command *orrerypb.StartBackfill) *orrerypb.Answer {
	if len(command.Jobs) == 0 {
		return apply.Refuse(check.Invalid, "a backfill without jobs; at least one is expected")
	}
	failed := command.Request.GetRepairs()
	hasRuns := slices.ContainsFunc(command.Jobs, func(part *orrerypb.Backfill) bool { return len(part.DueNs) > 0 })
	var jobs []*txn.Job
	for i, part := range command.Jobs {
		j := tx.JobNamed(part.Job)
		if j == nil {
			return apply.Refuse(check.NotFound, "no job %q", part.Job)
		}
		mayBeEmpty := len(failed) > 0 || (hasRuns && len(leftOutOf(command.Request, i).GetDueNs()) > 0)
		if n := len(part.DueNs); (n == 0 && !mayBeEmpty) || n > maxBackfillDues {
			return apply.Refuse(check.Invalid, "a backfill of %q with %d due times; between 1 and %d are accepted",
				j.Name, n, maxBackfillDues)
		}
		jobs = append(jobs, j)
	}
	if refused := txn.RefuseElsewhere(jobs...); refused != nil {
		return refused
	}
	if refused := repairs.RefuseForBackfill(tx, failed, command.Request.GetFinishes()); refused != nil {
		return refused
	}
	answer, id := txn.ChangedJob(jobs[0]), uint64(0)
	answer.Execution = tx.Meta.LastExecution + 1
	if refused := makeRoomForBackfill(tx, jobs[0].Scope); refused != nil {
		return refused
	}
	id = answer.Execution
	openBackfill(tx, id, command, jobs)
	repairs.StartInBackfill(tx, id, command.Request)
	for i, part := range command.Jobs {
		for n, due := range part.DueNs {
			x := tx.NewExecution(jobs[i], execution.CauseBackfill)
			x.DueNs = due
			x.Date = txn.NthDate(part.Dates, n)
			x.Given = part.Values
			x.RequestId = tx.Request
			x.Author = starter(tx)
			bookings.JoinBackfill(x, id, command.Request.GetParallel())
			if sharesDate(command, i, n) {
				owed.MarkDueTime(tx, x)
			}
			owed.Mark(tx, jobs[i], x)
			tx.NoteAffected(x)
			life.Admit(tx, jobs[i], x, nil)
		}
	}
	life.ReviewBackfill(tx, id)
	return answer
}

// sharesDate reports whether the date of the n-th due time in the i-th part of a backfill has other due times too. The due
// times of a part are sorted, so those of one date are neighbors.
func sharesDate(command *orrerypb.StartBackfill, i, n int) bool {
	part := command.Jobs[i]
	if n < len(part.Dates) && slices.Contains(leftOutOf(command.Request, i).GetDates(), part.Dates[n]) {
		return true
	}
	isOnSameDate := func(other int) bool {
		return other >= 0 && max(n, other) < len(part.Dates) && part.Dates[other] == part.Dates[n]
	}
	_, isChosen := slices.BinarySearch(command.Request.GetOnlyDueNs(), part.DueNs[n])
	return isChosen || isOnSameDate(n-1) || isOnSameDate(n+1)
}

// makeRoomForBackfill returns a refusal if the cluster or the given scope has too many backfills in progress. Otherwise
// it makes sure that another record fits, and returns nil. At the limit, the team with the most ended backfills loses
// the record of its oldest.
func makeRoomForBackfill(tx *txn.Tx, scope string) *orrerypb.Answer {
	if tx.State.Teams().Exist() {
		tx.Flush() // the job index, which maps jobs to scopes, must include this entry's changes
	}
	open, ended := limits.BackfillsByTeam(tx.State, tx.KV)
	f := teams.FillOf(limits.CountByTeam(open), scope, limits.BackfillsKept)
	if f.All >= limits.BackfillsKept {
		return apply.Refuse(check.Conflict, "%d backfills are in progress, which is the limit; cancel one or wait",
			limits.BackfillsKept)
	}
	refused := tx.State.Teams().CheckShare(scope, f, 1, "backfills in progress", "cancel one or wait")
	if refused == nil && tx.KV.Count(records.Backfills.Prefix) >= limits.BackfillsKept {
		tx.KV.Del(records.Backfills.Key(teams.OldestOfMost(ended)))
	}
	return refused
}

// openBackfill writes the record of a new backfill. jobs are the jobs of command.Jobs, in the same order. The record
// also lists all jobs further down their chains, because a wait_for within the backfill may name such a job.
func openBackfill(tx *txn.Tx, id uint64, command *orrerypb.StartBackfill, jobs []*txn.Job) {
	b := &orrerypb.BackfillRecord{
		Id:        id,
		Request:   command.Request,
		CreatedNs: tx.At,
		Author:    tx.Author,
		Reach:     tx.AuthorsReach(),
	}
	for i, j := range jobs {
		n := uint64(len(command.Jobs[i].DueNs))
		bookings.EnsureBackfillPart(tx, b, j).Total = n
		b.Open += n
	}
	for _, j := range jobs {
		for _, uid := range tx.Descendants(j, load.EdgeNeeds) {
			bookings.EnsureBackfillPart(tx, b, tx.Job(uid))
		}
	}
	for _, broken := range command.Request.GetRepairs() {
		bookings.AddBackfillRun(tx, b, tx.Execution(broken))
	}
	tx.KV.Put(records.Backfills.Key(id), records.Encode(b))
	tx.EmitJob(jobs[0], &orrerypb.Event{Kind: event.BackfillStarted, Backfill: id, Count: b.Open})
}

var cancelBackfillCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.CancelBackfill]{
	Permit: func(tx *txn.Tx, command *orrerypb.CancelBackfill) error {
		return checkRoleOnBackfill(tx, load.Backfill(tx.KV, command.Id))
	},
	Apply: cancelBackfill,
	Audit: func(tx *txn.Tx, _ *orrerypb.CancelBackfill, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		job := load.Backfill(tx.KV, answer.Execution).Jobs[0].Name
		return &orrerypb.AuditRecord{Action: action.CancelBackfill, Job: job, Execution: answer.Execution}
	},
})

// checkRoleOnBackfill checks that the author has the role run for each job that the backfill's request named. No role
// is required for their dependent jobs, because [cancelBackfill] leaves executions outside the author's scopes alone. A
// nil b passes the check.
func checkRoleOnBackfill(tx *txn.Tx, b *orrerypb.BackfillRecord) (err error) {
	if b == nil {
		return nil
	}
	for _, part := range slices.Backward(b.Jobs[:max(1, len(b.Request.GetNames()))]) {
		err = cmp.Or(err, tx.CheckRole(access.RoleRun, tx.ScopeOf(part.Uid), nil))
	}
	return err
}

// cancelBackfill cancels the backfill's executions that have not started and, if the command says so, the running
// executions too. It affects only the scopes in which the author has the role run. An execution that is left to finish
// still starts its dependent jobs.
func cancelBackfill(tx *txn.Tx, command *orrerypb.CancelBackfill) *orrerypb.Answer {
	b := load.Backfill(tx.KV, command.Id)
	switch {
	case b == nil:
		return apply.Refuse(check.NotFound, "no backfill %d", command.Id)
	case b.Open == 0:
		return apply.Refuse(check.Conflict, "backfill %d has ended", command.Id)
	case tx.Knob("cancel-reaches-all"):
		return life.CancelBackfill(tx, b, nil, command.Running)
	}
	return life.CancelBackfill(tx, b, tx.AuthorsReach(), command.Running)
}
