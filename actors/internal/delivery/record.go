package delivery

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// batch is what one command records.
type batch struct {
	settled  []*delivery
	messages []*Message // whose lines wait for it
	finished []uint64   // the rows that it removes
}

// Record returns the command that records what has been settled, or nil if there is nothing to record. Call
// [Queues.Recorded] before the next call.
func (q *Queues) Record() *orrerypb.Drained {
	q.recording, q.unrecorded = q.unrecorded, batch{}
	command := &orrerypb.Drained{}
	byReceiver := map[string]*orrerypb.Settled{}
	for _, d := range q.recording.settled {
		id := d.route.Receiver
		switch {
		case d.row.isEvicted:
		case len(d.row.open) == 0:
			command.Notification = append(command.Notification, d.id())
		default:
			if byReceiver[id] == nil {
				byReceiver[id] = &orrerypb.Settled{Receiver: id}
				command.Settled = append(command.Settled, byReceiver[id])
			}
			byReceiver[id].Notification = append(byReceiver[id].Notification, d.id())
		}
	}
	slices.Sort(command.Notification)
	command.Notification = slices.Compact(command.Notification)
	q.recording.finished = command.Notification
	if len(command.Notification)+len(command.Settled) == 0 {
		q.Recorded(true)
		return nil
	}
	return command
}

// Recorded takes note of the fate of the latest command. If it was not applied, the next one repeats it.
func (q *Queues) Recorded(isApplied bool) {
	b := q.recording
	q.recording = batch{}
	if !isApplied {
		q.unrecorded.settled = append(b.settled, q.unrecorded.settled...)
		q.unrecorded.messages = append(b.messages, q.unrecorded.messages...)
		return
	}
	for _, id := range b.finished {
		q.forget(id)
	}
	for _, m := range b.messages {
		q.release(m)
	}
}
