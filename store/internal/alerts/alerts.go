package alerts

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/spans"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Alerts about a job (orrery.News), from version 5 on.
//
// Problems are remembered until an execution succeeds while no other is slow and no work is left undone: that is the
// recovery. They are remembered whether or not a notification was sent.
//
// An execution is missed if its due time passed and nothing makes up for it, if no member was
// found in time, or if it was too late to start. Skips by an overlap policy do not count: if the
// blocking execution is slow, that causes an alert.

// EndOf returns what to report about an end, and records it in the job. settled says that it has done undone work.
func EndOf(tx *txn.Tx, j *txn.Job, x *txn.Execution, settled bool) orrery.Occasion {
	o := orrery.Occasion{Ended: orrery.Outcome(x.Outcome)}
	if !tx.Has(feature.Alerts) || o.Ended == orrery.OutcomeSkipped {
		return o
	}
	switch outdated := stats.IsOutdated(tx, j, x); {
	case outdated && facts.IsFailure(x.Outcome):
		o.News = orrery.NewsFailure
	case outdated:
	case facts.IsFailure(x.Outcome):
		o.News = orrery.NewsFailure
		if len(x.Slots) == 0 && x.Progress == nil && !x.Missed && x.Problem == "" {
			o.News |= orrery.NewsMissed
		}
		AddTrouble(tx, j, o.News)
	case x.Backfill != 0 && tx.Has(feature.Holds) && !settled: // another date has not recovered by this
		AddTrouble(tx, j, 0)
	case o.Ended == orrery.OutcomeSucceeded && !otherIsSlow(tx, j, x) && !tx.Knob("forget-trouble"):
		o.Recovers = endTrouble(tx, j)
	}
	return o
}

// endTrouble ends the problems of a job after a success, and returns them. It returns none while work is left undone.
func endTrouble(tx *txn.Tx, j *txn.Job) (problems orrery.News) {
	if !tx.Has(feature.Owed) {
		j.Late = nil
	}
	unacknowledgeCured(tx, j)
	if j.Late != nil || HasUndoneRuns(tx, j) {
		AddTrouble(tx, j, 0)
		return 0
	}
	problems = facts.TroubleOf(j.JobState)
	j.Trouble = 0
	j.MissedNs = 0
	j.Dismissed = false
	j.Stuck = nil
	return problems
}

func AddTrouble(tx *txn.Tx, j *txn.Job, news orrery.News) {
	j.Trouble = uint32(facts.TroubleOf(j.JobState) | news)
	j.Dismissed = j.Dismissed && news == 0
	tx.SaveJob(j)
}

// otherIsSlow reports whether another open execution of the job was reported as slow or stuck. One that has ended
// before does not hold back a recovery again.
func otherIsSlow(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if otherIsStuck(tx, j, x) {
		return true
	}
	if orrery.News(j.Trouble)&orrery.NewsSlow == 0 {
		return false
	}
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if other := tx.Execution(id); id != x.Id && other.GetWatch().GetSlow() && !facts.IsReopened(other.ExecutionRecord) {
			return true
		}
	}
	return false
}

// MissedAgain is the interval at which a job that keeps missing its runs is reported again, so that
// a job that is due every minute does not send a message every minute. It is shorter than a day,
// so that each miss of a daily job is reported and alerts that expire after a day are renewed.
const MissedAgain = 20 * time.Hour

// ReportMissed reports once that an execution did not start in time, whatever happens to it
// later. Backfills are late on purpose.
func ReportMissed(tx *txn.Tx, j *txn.Job, x *txn.Execution, reason orrery.Reason) {
	if !tx.Has(feature.Alerts) || x.Missed || x.Backfill != 0 {
		return
	}
	x.Missed = true
	AddTrouble(tx, j, orrery.NewsMissed)
	tx.EmitExecution(x, &orrerypb.Event{
		Kind:        event.Missed,
		Reason:      string(reason),
		DueNs:       x.DueNs,
		SkippedToNs: x.SkippedToNs,
	})
	if j.MissedNs != 0 && tx.At-j.MissedNs < int64(MissedAgain) {
		return
	}
	if notifyOccasion(tx, x, NotificationMissed, reason, orrery.Occasion{News: orrery.NewsMissed}) {
		j.MissedNs = tx.At
		tx.SaveJob(j)
	}
}

// StartSlowTimer sets how long a starting execution may run until it is slow, if that is known and wanted.
// An execution that starts again after its attempt was withdrawn is not reported twice.
func StartSlowTimer(tx *txn.Tx, x *txn.Execution) {
	if !tx.Has(feature.Alerts) || x.Watch.GetSlow() {
		return
	}
	notify := x.Def.Job.Notify
	own, members := notify.Receivers(Notifies(tx, x.Scope), orrery.Occasion{News: orrery.NewsSlow})
	if !own && members == orrery.AudienceNone {
		return
	}
	if after, usual := notify.Slow(spans.UsualMaximum(tx.Job(x.Uid).JobState)); after > 0 {
		x.Watch = &orrerypb.Watch{SetNs: tx.At, Term: tx.State.Term, ForNs: int64(after), Usual: usual}
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.Watched, ForNs: x.Watch.ForNs})
	}
}

var slowCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Slow]{
	Since:     feature.Alerts,
	AdminOnly: true,
	Apply:     reportSlow,
	NoAudit:   apply.Internal,
})

// reportSlow handles the leader's report that an execution takes too long.
func reportSlow(tx *txn.Tx, command *orrerypb.Slow) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil || x.Closed() || x.Watch == nil || x.Watch.Slow {
		return apply.Unchanged()
	}
	x.Watch.Slow = true
	tx.Save(x)
	AddTrouble(tx, tx.Job(x.Uid), orrery.NewsSlow)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Slow, ForNs: x.Watch.ForNs})
	notifyOccasion(tx, x, NotificationSlow, "", orrery.Occasion{News: orrery.NewsSlow})
	return apply.Changed()
}

// notifyOccasion adds a row to the outbox for each receiver of an occasion, and reports whether there is one.
func notifyOccasion(tx *txn.Tx, x *txn.Execution, kind string, reason orrery.Reason, o orrery.Occasion) bool {
	own, members := x.Def.Job.Notify.Receivers(Notifies(tx, x.Scope), o)
	if tx.Has(feature.MissedAlerts) {
		own, members = x.Def.Job.Receivers(Notifies(tx, x.Scope), o)
	}
	if own {
		QueueNotice(tx, x, &orrerypb.Notification{
			Kind:     kind,
			Reason:   string(reason),
			Webhook:  x.Def.Record.Job.Notify.After,
			Recovers: uint32(o.Recovers &^ jobs.NewsStuck),
		})
	}
	if members != orrery.AudienceNone {
		QueueNotice(tx, x, &orrerypb.Notification{
			Kind:     kind,
			Reason:   string(reason),
			Audience: uint32(members),
			Recovers: uint32(o.Recovers),
		})
	}
	return own || members != orrery.AudienceNone
}
