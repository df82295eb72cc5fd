package notices

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A receiver of incidents gets no rows of the outbox. The leader sends it the difference between the cluster's status and
// what it was last told. That is stored here, so that the next leader goes on from there.

// MaxTold bounds the open incidents of all receivers together to about 40 MB. The status lists at most 20,000.
const MaxTold = 200_000

var recordToldCommand = apply.Declare(apply.Command[Outbox, *orrerypb.RecordTold]{
	AdminOnly: true,
	Apply:     Outbox.recordTold,
	NoAudit:   apply.Internal,
})

// ToldKey returns the key of what a receiver was told about an incident.
func ToldKey(receiver, incident string) string { return records.Told.Key(receiver + " " + incident) }

func (o Outbox) recordTold(command *orrerypb.RecordTold) *orrerypb.Answer {
	if command.Receiver == "" || strings.Contains(command.Receiver, " ") {
		return apply.Refuse(check.Invalid, "receiver %.100q: expected an id without spaces", command.Receiver)
	}
	if len(command.Open) > 0 && o.KV.Count(records.Told.Prefix) >= MaxTold+len(command.Ended) {
		return apply.Refuse(check.Conflict, "receivers have %d open incidents, the most that the cluster keeps", MaxTold)
	}
	for _, incident := range command.Ended {
		o.KV.Del(ToldKey(command.Receiver, incident))
	}
	for _, told := range command.Open {
		o.KV.Put(ToldKey(command.Receiver, told.Incident), records.Encode(told))
	}
	return apply.Changed()
}

// ToldTo returns the open incidents of a receiver, ordered by id.
func ToldTo(t *kv.Tx, receiver string) (all []*orrerypb.Told) {
	t.Scan(ToldKey(receiver, ""), "", func(_, value string) bool {
		told := new(orrerypb.Told)
		records.Decode(value, told)
		all = append(all, told)
		return true
	})
	return all
}

// ToldReceivers returns the receivers that have open incidents, in order. Its cost does not grow with their incidents.
func ToldReceivers(t *kv.Tx) (all []string) {
	for from, more := "", true; more; {
		more = false
		t.Scan(records.Told.Prefix, from, func(key, _ string) bool {
			receiver, _, _ := strings.Cut(records.Told.Name(key), " ")
			all = append(all, receiver)
			from, more = records.Told.Key(receiver+"!"), true // "!" follows the space
			return false
		})
	}
	return all
}
