package lazy

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Execution is a stored execution that a query examines. It is decoded only as far as
// needed.
type Execution struct {
	Query  txn.Query
	ID     uint64
	Record string // "" until it is asked for
}

func (x *Execution) Stored() string {
	if x.Record == "" {
		x.Record, _ = x.Query.KV.Get(records.Executions.Key(x.ID))
	}
	return x.Record
}

func (x *Execution) Number(at protowire.Number) int64 { return int64(peek.Number(x.Stored(), at)) }

// Attempts returns the number of the latest attempt on any slot.
func (x *Execution) Attempts() int64 {
	return int64(peek.Max(x.Stored(), field.ExecutionSlots, field.SlotN))
}

func (x *Execution) Decoded() *orrerypb.ExecutionRecord { return load.DecodeBrief(x.Stored()) }

func (x *Execution) Visible() bool {
	if x.Query.SeesAll() {
		return true
	}
	scope := peek.Bytes(x.Stored(), field.ExecutionScope)
	return x.Query.Sees(scope) && !x.Query.Former.HidesExecution(scope, x.ID, x.Number(field.ExecutionCreated))
}

func SeesExecution(q txn.Query, x *orrerypb.ExecutionRecord) bool {
	return q.Sees(x.Scope) && !q.Former.HidesExecution(x.Scope, x.Id, x.CreatedNs)
}
