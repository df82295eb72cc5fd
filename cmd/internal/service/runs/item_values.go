package runs

import (
	"bytes"
	"cmp"
	"maps"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/items"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The state gives a value that was corrected for some items to no other. If those fail again, their next retry must
// still have it. An execution has one set of given values, which is what people see and approve, so items with
// different corrections need separate retries.

// keepCorrections returns the execution whose given values a retry starts from: old, or a copy with the corrections
// that the retried items last ran with. In that case it limits the retry to those items. The error is Conflict if they
// differ in a value that is not changed now.
func keepCorrections(
	c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair, changed map[string]string,
) (*orrerypb.ExecutionRecord, error) {
	shared := wire.ToGiven(cmp.Or(old.SharedGiven, old.Given))
	rows := items.Filter(rowsOfRepair(old, r.Items), items.State.Left)
	byExecution := map[uint64]*orrerypb.Values{}
	for _, row := range rows {
		if _, known := byExecution[row.Execution]; !known {
			ran, _ := c.PeekExecution(row.Execution) // the history keeps failures longest
			byExecution[row.Execution] = correctionsIn(ran, shared, changed)
		}
		if first := rows[0]; !proto.Equal(byExecution[first.Execution], byExecution[row.Execution]) {
			return nil, orrery.Errorf(orrery.Conflict,
				"%s last ran with different values, in executions %d and %d; retry them apart with --item, or give all "+
					"the same with -p", api.ListItems([]*orrerypb.ItemRow{first, row}), first.Execution, row.Execution)
		}
	}
	if len(rows) == 0 || byExecution[rows[0].Execution] == nil {
		return old, nil
	}
	if len(r.Items) > len(rows) {
		return nil, orrery.Errorf(orrery.Conflict,
			"%s last ran with corrected values; retry the others apart", api.ListItems(rows))
	}
	if len(r.Items) == 0 {
		for _, row := range rows {
			r.Items = append(r.Items, items.IndexName(row.Index))
		}
	}
	corrected := proto.CloneOf(old)
	corrected.SharedGiven = nil
	corrected.Given = wire.FromGiven(shared.With(wire.ToGiven(byExecution[rows[0].Execution])))
	return corrected, nil
}

// hasCorrections reports whether an item that x has left last ran with values of its own, other than those that are
// changed now. x must have its items, which records in lists lack.
func hasCorrections(c *gateway.Client, x *orrerypb.ExecutionRecord, changed map[string]string) bool {
	from, _ := keepCorrections(c, x, &orrerypb.Repair{}, changed) // nil if the items have different corrections
	return from != x
}

// correctionsIn returns the values that an execution had for its own items alone, and that are not changed now, or nil.
// Those of a retry for all items count if a follow-up has dropped them since. x may be nil.
func correctionsIn(x *orrerypb.ExecutionRecord, shared orrery.Given, changed map[string]string) *orrerypb.Values {
	own := wire.ToGiven(proto.CloneOf(x.GetGiven()))
	if x.GetSharedGiven() != nil {
		shared = wire.ToGiven(x.SharedGiven)
	}
	isShared := func(name string) bool {
		_, isChanged := changed[name]
		text, isPlain := shared.Values[name]
		exists := isPlain || shared.Sealed[name] != nil
		isSame := text == own.Values[name] && bytes.Equal(shared.Sealed[name], own.Sealed[name])
		return isChanged || (exists && (isSame || x.SharedGiven == nil))
	}
	maps.DeleteFunc(own.Values, func(name, _ string) bool { return isShared(name) })
	maps.DeleteFunc(own.Sealed, func(name string, _ []byte) bool { return isShared(name) })
	return wire.FromGiven(own)
}

// valuesOfItems is [valuesOfRetry] with the corrections of [keepCorrections].
func valuesOfItems(
	c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair, changed map[string]string,
) (*orrerypb.Values, error) {
	from, err := keepCorrections(c, old, r, changed)
	if err != nil {
		return nil, err
	}
	values, err := valuesOfRetry(c, from, changed)
	if values == nil && from != old {
		values = from.Given
	}
	return values, err
}
