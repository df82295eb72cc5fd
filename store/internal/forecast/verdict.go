package forecast

import (
	"cmp"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Verdict evaluates the current promise of a job at the leader's time now, and returns the command that stores the
// result. If the promise is kept or late, the command moves on to the next promise; otherwise it only says when to
// check again. The job must exist and have a JobState.Finish.
func Verdict(q txn.Query, uid uint64, now time.Time) *orrerypb.CheckFinish {
	j := load.Job(q.KV, uid)
	def := q.State.WithSchedule(q.KV, uid, j.Version)
	promise := currentPromise(q, j, def, now)
	command := &orrerypb.CheckFinish{Uid: uid, N: j.Finish.N, Next: promise}
	if promise.DueNs == 0 {
		return command
	}
	if promise.AfterNs > now.UnixNano() { // the finish_by of the previous promise is still ahead
		promise.AtNs = promise.AfterNs
		return command
	}
	outlook, forecast := forecastOf(q, def, promise.DueNs, promise.Date, now)
	if q.State.Knobs["late-after-the-fact"] && now.UnixNano() <= forecast.ByNs {
		outlook.Late = false
		outlook.LateFrom = wire.Time(forecast.ByNs + 1)
	}
	switch {
	case outlook.Late:
		forecast.Steps = nil // a chain may be long, and the path says enough
		command.Late = forecast
	case !outlook.Done:
		promise.AtNs = wire.Nanos(outlook.LateFrom)
		return command
	}
	// The promise is decided, as kept or as late.
	command.Next = promiseAfter(q, j, def, forecast.ByNs-1, now)
	if command.Next.DueNs != 0 {
		command.Next.AtNs = max(now.UnixNano(), command.Next.AfterNs)
	}
	// A promise that was kept ahead of time is not final: an edit may still add a due time before its finish_by.
	if outlook.Done && !isTriggered(q, def, now) {
		command.Next.AfterNs = min(now.UnixNano(), command.Next.AfterNs)
	}
	return command
}

// CheckFinishCommand declares the command CheckFinish, with which the leader stores a [Verdict].
var CheckFinishCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.CheckFinish]{
	AdminOnly: true,
	Apply:     checkFinish,
	NoAudit:   apply.Internal,
})

// checkFinish reports a late promise and stores the next check. It ignores a verdict if the job's check has changed
// since the leader computed the verdict.
func checkFinish(tx *txn.Tx, command *orrerypb.CheckFinish) *orrerypb.Answer {
	j := tx.Job(command.Uid)
	if j == nil || j.Finish == nil || j.Finish.N != command.N {
		return apply.Unchanged()
	}
	// A job that was disabled and enabled may make the same promise again, which must not be reported again.
	if late := command.Late; late != nil && late.ByNs != cmp.Or(j.ReportedByNs, j.Late.GetByNs()) && !tx.Knob("forget-late") {
		reportLate(tx, j, late)
		if tx.Knob("late-twice") {
			reportLate(tx, j, late)
		}
	}
	next := command.Next // copied, because SetFinishCheck modifies its argument and the log entry is shared
	tx.SetFinishCheck(j, &orrerypb.FinishCheck{
		AtNs:    next.GetAtNs(),
		AfterNs: next.GetAfterNs(),
		DueNs:   next.GetDueNs(),
		Date:    next.GetDate(),
		SetNs:   tx.At,
	})
	return apply.Changed()
}

// reportLate reports that a job will miss its finish_by, with as much of the forecast as its team may see.
func reportLate(tx *txn.Tx, j *txn.Job, late *orrerypb.Forecast) {
	// The report goes to the job's team, which must not learn the names of other teams' jobs in the chain.
	if tx.State.Catalog.Scope(j.Scope) != nil {
		tx.Flush() // Mask looks up scopes in the job index, which only Flush updates
		late = proto.CloneOf(late)
		Mask(txn.Query{State: tx.State, KV: tx.KV, Rights: access.Rights{j.Scope: access.RoleRead}}, late)
	}
	alerts.ReportLate(tx, j, late)
}
