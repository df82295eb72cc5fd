package forecast

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job with finish_by makes one promise at a time, about one date, and has a timer for the moment
// at which it would be late. The leader then evaluates the promise with [orrery.Forecast]. The
// command that reports a promise as late also moves on to the next, so none is reported twice.
//
// Starts and successes only postpone that moment, so they leave the timer alone. Failures, skips, edits
// and a longer median make the timer expire at once.

var CheckFinishCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.CheckFinish]{
	Since:     feature.Dates,
	AdminOnly: true,
	Apply:     checkFinish,
	NoAudit:   apply.Internal,
})

// checkFinish applies the leader's verdict on a promise.
func checkFinish(tx *txn.Tx, command *orrerypb.CheckFinish) *orrerypb.Answer {
	j := tx.Job(command.Uid)
	if j == nil || j.Finish == nil || j.Finish.N != command.N {
		return apply.Unchanged()
	}
	// A job that was disabled and enabled may make the same promise again.
	if late := command.Late; late != nil && late.ByNs != j.Late.GetByNs() && !tx.Knob("forget-late") {
		reportLate(tx, j, late)
		if tx.Knob("late-twice") {
			reportLate(tx, j, late)
		}
	}
	next := command.Next // the entry must not be modified
	tx.SetCheck(j, &orrerypb.FinishCheck{
		AtNs:    next.GetAtNs(),
		AfterNs: next.GetAfterNs(),
		DueNs:   next.GetDueNs(),
		Date:    next.GetDate(),
		SetNs:   tx.At,
	})
	return apply.Changed()
}

// reportLate notifies the job's receivers that its promise cannot hold.
func reportLate(tx *txn.Tx, j *txn.Job, late *orrerypb.Forecast) {
	if tx.State.Catalog.Scope(j.Scope) != nil { // the report goes to its team
		tx.Flush() // updates the index of scopes
		late = proto.CloneOf(late)
		MaskForecast(txn.Query{State: tx.State, KV: tx.KV, Rights: orrery.Rights{j.Scope: orrery.RoleRead}}, late)
	}
	j.Late = late
	alerts.Unacknowledge(j, func(kind attention.Kind) bool { return kind == attention.Late }) // that was another promise
	alerts.AddTrouble(tx, j, orrery.NewsLate)
	tx.EmitJob(j, &orrerypb.Event{
		Kind:   event.Late,
		Date:   late.Date,
		DueNs:  late.ByNs,
		NextNs: late.ExpectedNs,
		Reason: late.Path[0],
	})
	own, members := j.Def.Job.Notify.Receivers(alerts.Subscriptions(tx, j.Scope), orrery.Occasion{News: orrery.NewsLate})
	if own {
		alerts.Outbox(tx).Add(&orrerypb.Notification{
			Kind:     alerts.NotificationLate,
			Job:      j.Name,
			Uid:      j.Uid,
			Scope:    j.Scope,
			Forecast: late,
			Webhook:  j.Def.Record.Job.Notify.After,
			Admin:    j.Def.Record.Admin,
		})
	}
	if members != orrery.AudienceNone {
		alerts.Outbox(tx).Add(&orrerypb.Notification{
			Kind:     alerts.NotificationLate,
			Job:      j.Name,
			Uid:      j.Uid,
			Scope:    j.Scope,
			Forecast: late,
			Audience: uint32(members),
		})
	}
}

// maxForecasts bounds one answer, nearest first: each walks a whole chain.
const maxForecasts = 20
