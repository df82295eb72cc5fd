package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// answered returns the earlier answer to a request, or nil if the request is new. A request from before the
// oldest kept answer gets Unknown: its own answer may be forgotten.
func (c *transaction) answered(command *orrerypb.Command) *orrerypb.Answer {
	if record := records.Load[orrerypb.RequestRecord](c.Tx, records.Requests.Key(command.RequestId)); record != nil {
		return record.Answer
	}
	if command.IssuedNs < c.Meta.RequestFloorNs {
		return apply.Refuse(
			orrery.Unknown,
			"request %q was first sent so long ago that its answer may be forgotten; read what became of it",
			command.RequestId,
		)
	}
	return nil
}

// remember stores the answer to a request for retries. Outdated commands are not stored: they
// are sent again with the same id.
func (c *transaction) remember(command *orrerypb.Command, answer *orrerypb.Answer) {
	if orrery.Code(answer.Code) == orrery.Unavailable {
		return
	}
	c.Tx.Put(records.Requests.Key(command.RequestId), records.Encode(&orrerypb.RequestRecord{
		RequestId: command.RequestId,
		Answer:    answer,
		AtNs:      command.AtNs,
		IssuedNs:  command.IssuedNs,
		Index:     c.Index,
		Scope:     c.askingTeam(),
	}))
	c.Tx.Put(records.RequestAges.Key(command.IssuedNs, command.RequestId), "")
	c.Meta.Requests++
}
