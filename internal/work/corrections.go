package work

import (
	"bytes"
	"cmp"
	"maps"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A value that a person has corrected for some items applies to no other. If those items fail again, their next retry
// must still have it. An execution has one set of given values, which is what people see and approve, so items with
// different corrections need separate retries.

// Corrections returns the values that some rows of the closed execution x last ran with, and that the other items do
// not share. It returns nil if there are none. Values that are changed now do not count, and changed may be nil.
// recordOf returns an execution, or nil. The error has code Conflict if the rows differ in their corrections.
func Corrections(
	x *orrerypb.ExecutionRecord, rows []*orrerypb.ItemRow, changed *orrerypb.Values,
	recordOf func(id uint64) *orrerypb.ExecutionRecord,
) (first *orrerypb.Values, err error) {
	seen := map[uint64]bool{}
	for i, row := range rows {
		if seen[row.Execution] {
			continue
		}
		seen[row.Execution] = true
		own := correctionsIn(recordOf(row.Execution), cmp.Or(x.SharedGiven, x.Given), changed)
		if i == 0 {
			first = own
		}
		if !proto.Equal(first, own) {
			return nil, check.Errorf(check.Conflict,
				"%s and %s last ran with different values, in executions %d and %d; retry them apart with --item, or "+
					"give all the same with -p",
				check.Shorten(rows[0].Text), check.Shorten(row.Text), rows[0].Execution, row.Execution)
		}
	}
	return first, nil
}

// correctionsIn returns the values that an execution had for its own items alone, and that are not changed now, or nil.
// Those of a retry for all items count if a follow-up has dropped them from the shared values since. x may be nil.
func correctionsIn(x *orrerypb.ExecutionRecord, shared, changed *orrerypb.Values) *orrerypb.Values {
	own := &orrerypb.Values{Plain: maps.Clone(x.GetGiven().GetPlain()), Sealed: maps.Clone(x.GetGiven().GetSealed())}
	shared = cmp.Or(x.GetSharedGiven(), shared)
	isShared := func(name string) bool {
		isSame := shared.GetPlain()[name] == own.Plain[name] && bytes.Equal(shared.GetSealed()[name], own.Sealed[name])
		return hasValue(changed, name) || (hasValue(shared, name) && (isSame || x.SharedGiven == nil))
	}
	maps.DeleteFunc(own.Plain, func(name, _ string) bool { return isShared(name) })
	maps.DeleteFunc(own.Sealed, func(name string, _ []byte) bool { return isShared(name) })
	if len(own.Plain)+len(own.Sealed) == 0 {
		return nil
	}
	return own
}

// hasValue reports whether values, which may be nil, has a plain or a sealed value with the given name.
func hasValue(values *orrerypb.Values, name string) bool {
	_, isPlain := values.GetPlain()[name]
	return isPlain || values.GetSealed()[name] != nil
}
