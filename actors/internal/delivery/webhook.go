package delivery

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/message"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A row has a copy of its job's own webhook, so that it outlives the job. A row that has had to wait gets the job's
// current webhook instead. Otherwise a row with an expired token would hold up the job's later rows for a day.
// When a job is deleted, the state writes its last webhooks into its rows, and the Notifier reads them there.

// ownRoute returns the route to a job's own webhook. Jobs with the same URL and headers share the receiver.
func ownRoute(stored *orrerypb.Notification) message.Route {
	hook := wire.ToWebhook(stored.GetWebhook())
	return message.Route{Receiver: digest(fmt.Sprint(hook.URL, hook.Headers)), Host: digest(hook.Receiver()), Pair: "own"}
}

// digest stands for a text that may be secret, and so must not be in a recording.
func digest(text string) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text)) // it cannot fail
	return fmt.Sprintf("%x", h.Sum64())
}

// Webhooks are the own webhooks of a job. A nil one stays as it is in the job's rows.
type Webhooks struct {
	Before, After *orrerypb.Webhook
	Admin         bool   // an admin has written them
	Scope         string // of the job; the rows of another scope keep their webhooks
}

// forRow returns the webhook that gets a row.
func (w Webhooks) forRow(stored *orrerypb.Notification) *orrerypb.Webhook {
	if stored.GetKind() == store.NotificationBefore {
		return w.Before
	}
	return w.After
}

// Suspects returns the jobs whose own webhooks wait behind a message that has failed, once its receiver is paused. They may
// have been corrected, and would not be looked up before their turn.
func (m *Message) Suspects() (uids []uint64) {
	r := m.line.receiver
	if m.deliveries[0].row.stored.GetWebhook() == nil || r.failures < FailuresUntilPause {
		return nil
	}
	for _, stored := range r.oldestOfEachJob() {
		uids = append(uids, stored.GetUid())
	}
	return uids
}

// MayBeOutdated reports whether a message is for a job's own webhook, and has waited so long that the job may have been
// corrected. The caller should then pass the job's webhooks to [Queues.Recall] before it sends the message.
func (q *Queues) MayBeOutdated(m *Message) bool {
	r := m.deliveries[0].row
	age := Kept - r.until.Sub(q.now())
	return r.stored.GetWebhook() != nil && age >= FirstPause
}

// Recall takes back a message that was not sent yet if its job has replaced the webhook, and reports whether it did. The job's
// rows are then queued for the new one.
func (q *Queues) Recall(m *Message, current Webhooks) bool {
	r := m.deliveries[0].row
	if r.isEvicted || !r.isReplacedBy(current) {
		return false
	}
	q.land(m)
	q.correct(r.stored.GetUid(), current, func(*line) bool { return true })
	q.release(m)
	return true
}

// RecallBy is [Queues.Recall] for a deleted job. stored is the row of the message, as the state has it now. A row that
// the state has not changed proves nothing, because the queues may know of a later correction.
func (q *Queues) RecallBy(m *Message, stored *orrerypb.Notification) bool {
	r := m.deliveries[0].row
	former := r.asRead
	r.asRead = stored
	if former.GetAdmin() == stored.GetAdmin() && proto.Equal(former.GetWebhook(), stored.GetWebhook()) {
		return false
	}
	return q.Recall(m, webhooksOf(stored))
}

// webhooksOf returns what a row shows of its job's webhooks.
func webhooksOf(stored *orrerypb.Notification) Webhooks {
	hooks := Webhooks{After: stored.GetWebhook(), Admin: stored.GetAdmin(), Scope: stored.GetScope()}
	if stored.GetKind() == store.NotificationBefore {
		hooks.Before, hooks.After = hooks.After, nil
	}
	return hooks
}

// Correct gives a job's webhooks to its rows that wait for a failing one.
func (q *Queues) Correct(uid uint64, current Webhooks) { q.correct(uid, current, (*line).isFailing) }

// correct gives a job's webhooks to its rows that wait in some lines.
func (q *Queues) correct(uid uint64, current Webhooks, selects func(*line) bool) {
	j := q.jobs[uid]
	if j == nil {
		return
	}
	var outdated []*row
	for _, id := range slices.Sorted(maps.Keys(j.rows)) {
		r := j.rows[id]
		if len(r.open) > 0 && !r.open[0].isSent && selects(r.open[0].line) && r.isReplacedBy(current) {
			outdated = append(outdated, r)
		}
	}
	for _, r := range outdated { // first all of them, so that their lines begin anew
		q.cancel(r)
	}
	for _, r := range outdated {
		r.stored = proto.CloneOf(r.stored)
		r.stored.Webhook = current.forRow(r.stored)
		r.stored.Admin = current.Admin
		q.open(r, ownRoute(r.stored))
	}
}

// isReplacedBy reports whether a row has an own webhook, and its job now has another.
func (r *row) isReplacedBy(current Webhooks) bool {
	hook := current.forRow(r.stored)
	if r.stored.GetWebhook() == nil || hook.GetUrl() == "" || r.stored.GetScope() != current.Scope {
		return false
	}
	return r.stored.GetAdmin() != current.Admin || !proto.Equal(hook, r.stored.GetWebhook())
}

// correctBy corrects the rows of a job by the webhook of a new row, so that the new row does not overtake them.
func (q *Queues) correctBy(stored *orrerypb.Notification) {
	j := q.jobs[stored.GetUid()]
	latest := &j.after
	if stored.GetKind() == store.NotificationBefore {
		latest = &j.before
	}
	if *latest != nil && !proto.Equal(*latest, stored.GetWebhook()) {
		q.Correct(stored.GetUid(), webhooksOf(stored))
	}
	*latest = stored.GetWebhook()
}
