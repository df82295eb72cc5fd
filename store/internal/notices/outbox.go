// Package notices is the outbox of notifications. A row stays until the leader reports that it is done with it. It
// also keeps what the receivers of incidents were told. The package decides neither what is notified nor who receives it, and sends nothing.
package notices

import (
	"iter"
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// MaxRows bounds the outbox if nothing drains it: a receiver that was down that long only gets the newest.
const MaxRows = 10_000

// EventDropped is the kind of the event for a row that a full outbox has dropped.
const EventDropped = "notification_dropped"

var (
	rowScope   = peek.FieldOf((*orrerypb.Notification)(nil), "scope")
	rowUID     = peek.FieldOf((*orrerypb.Notification)(nil), "uid")
	rowWebhook = peek.FieldOf((*orrerypb.Notification)(nil), "webhook")
)

// Table is the outbox as the teams share it. A row's age is its key.
var Table = &kv.Table{Space: records.Notifications.Prefix, Read: func(key, value string) (kv.Row, bool) {
	return kv.Row{Owner: peek.Bytes(value, rowScope), Size: 1, Age: key}, true
}}

// Outbox adds and removes rows within a command.
type Outbox struct {
	*apply.Context
	Teams teams.Teams
}

// Add adds a row, and sets its id and time. It drops an old one if there are too many. In a drill it does nothing.
func (o Outbox) Add(n *orrerypb.Notification) {
	if o.Meta.Restored.GetDrill() {
		return
	}
	o.Meta.LastNotification++
	o.Meta.Notifications++
	n.Id = o.Meta.LastNotification
	n.AtNs = o.At
	o.KV.Put(records.Notifications.Key(n.Id), records.Encode(n))
	if o.Meta.Notifications <= MaxRows {
		return
	}
	key := o.Teams.NextToDrop(o.KV, Table, records.Notifications.Prefix)
	dropped := o.Remove(records.LastNumber(key))
	o.Emit(&orrerypb.Event{
		Kind:         EventDropped,
		Job:          dropped.Job,
		Uid:          dropped.Uid,
		Execution:    dropped.Execution,
		Notification: dropped.Id,
	})
}

// Remove removes a row and returns it, or nil if there is none with that id.
func (o Outbox) Remove(id uint64) *orrerypb.Notification {
	n := records.Load[orrerypb.Notification](o.KV, records.Notifications.Key(id))
	if n == nil {
		return nil
	}
	o.KV.Del(records.Notifications.Key(id))
	o.Meta.Notifications--
	return n
}

// Redate lets move change the time of each row, so that a step of the cluster's time does not change its age.
func (o Outbox) Redate(move func(ns *int64)) {
	for _, id := range records.AllIDs(o.KV, records.Notifications.Prefix) {
		key := records.Notifications.Key(id)
		n := records.Load[orrerypb.Notification](o.KV, key)
		move(&n.AtNs)
		o.KV.Put(key, records.Encode(n))
	}
}

// OwnRows yields the rows for the own webhooks of the jobs that selects chooses by their uids, the newest first. The
// outbox must not change meanwhile.
func (o Outbox) OwnRows(selects func(uid uint64) bool) iter.Seq[*orrerypb.Notification] {
	return func(yield func(*orrerypb.Notification) bool) {
		o.KV.ScanDown(records.Notifications.Prefix, "", func(_, value string) bool {
			if !selects(peek.Number(value, rowUID)) || !peek.HasAny(value, rowWebhook) {
				return true
			}
			n := new(orrerypb.Notification)
			records.Decode(value, n)
			return yield(n)
		})
	}
}

// Replace stores a changed row under its id.
func (o Outbox) Replace(n *orrerypb.Notification) {
	o.KV.Put(records.Notifications.Key(n.Id), records.Encode(n))
}

// Commands has the commands with which the leader records what it has sent.
var Commands = []apply.Row[Outbox]{drainedCommand, recordToldCommand}

var drainedCommand = apply.Declare(apply.Command[Outbox, *orrerypb.Drained]{
	AdminOnly: true,
	Apply:     Outbox.drained,
	NoAudit:   apply.Internal,
})

func (o Outbox) drained(command *orrerypb.Drained) *orrerypb.Answer {
	answer := apply.Unchanged()
	for _, id := range command.Notification {
		if o.Remove(id) != nil {
			answer.Changed = true
		}
	}
	for _, settled := range command.Settled {
		for _, id := range settled.Notification {
			if o.settle(id, settled.Receiver) {
				answer.Changed = true
			}
		}
	}
	return answer
}

// maxSettled bounds the receivers that a row keeps. It has fewer than 60 at a time. A new leader repeats it to further ones.
const maxSettled = 200

// settle notes that a receiver is done with a row, and reports whether that is new.
func (o Outbox) settle(id uint64, receiver string) bool {
	key := records.Notifications.Key(id)
	n := records.Load[orrerypb.Notification](o.KV, key)
	if n == nil || len(n.Settled) >= maxSettled || slices.Contains(n.Settled, receiver) {
		return false
	}
	n.Settled = append(n.Settled, receiver)
	o.KV.Put(key, records.Encode(n))
	return true
}
