package lazy

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Execution is a stored execution that is read only as far as needed. Set Query and ID, and also Record if the record
// is at hand.
type Execution struct {
	Query  txn.Query
	ID     uint64
	Record string // the encoded ExecutionRecord; "" until Stored has fetched it
}

// Stored returns the encoded ExecutionRecord, or "" if the execution does not exist.
func (x *Execution) Stored() string {
	if x.Record == "" {
		x.Record, _ = x.Query.KV.Get(records.Executions.Key(x.ID))
	}
	return x.Record
}

// Number returns a numeric field of the ExecutionRecord, such as [field.ExecutionDue], or 0 if the field is not set.
func (x *Execution) Number(at protowire.Number) int64 { return int64(peek.Number(x.Stored(), at)) }

// Attempts returns the highest attempt number among the slots in the execution's record, or 0 if there is no attempt.
// It is also 0 for an open fan-out, whose slots are stored separately.
func (x *Execution) Attempts() int64 {
	return int64(peek.Max(x.Stored(), field.ExecutionSlots, field.SlotN))
}

// Decoded decodes the execution for a list. If the execution fans out or has items, the fields that grow with the
// number of items are left out: Slots, Rerun, Carried and Others.
func (x *Execution) Decoded() *orrerypb.ExecutionRecord {
	record := x.Stored()
	if peek.Bytes(record, field.ExecutionProgress) != "" || peek.Bytes(record, field.ExecutionOthers) != "" ||
		peek.Bytes(peek.Bytes(record, field.ExecutionRerun), field.ItemText) != "" {
		record = peek.Without(record,
			field.ExecutionSlots, field.ExecutionRerun, field.ExecutionCarried, field.ExecutionOthers)
	}
	decoded := new(orrerypb.ExecutionRecord)
	records.Decode(record, decoded)
	return decoded
}

// Visible reports whether the query's reader may see the execution. The reader needs the role read in the execution's
// scope. Executions of a deleted scope are hidden from a new team that has the same scope name.
func (x *Execution) Visible() bool {
	if x.Query.SeesAll() {
		return true
	}
	scope := peek.Bytes(x.Stored(), field.ExecutionScope)
	return x.Query.Sees(scope) && !x.Query.Former.HidesExecution(scope, x.ID, x.Number(field.ExecutionCreated))
}

// SeesExecution is like [Execution.Visible], for an execution that is already decoded.
func SeesExecution(q txn.Query, x *orrerypb.ExecutionRecord) bool {
	return q.Sees(x.Scope) && !q.Former.HidesExecution(x.Scope, x.Id, x.CreatedNs)
}
