package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// CheckValues rejects the values of a request that do not fit a job. The error is Invalid.
func CheckValues(def *Definition, given *orrerypb.Values) error {
	return values.Check(def, given)
}

// ValuesOf returns the values of an execution of a job. If it follows the items of a parent, those that differ by item
// are left out. The error says what does not fit.
func ValuesOf(job *orrery.Job, x *orrerypb.ExecutionRecord) (orrery.Values, error) {
	return values.Of(job, x)
}

// ValuesOfSlot is like [ValuesOf], and adds the values that an item gives. item may be nil.
func ValuesOfSlot(job *orrery.Job, x *orrerypb.ExecutionRecord, item *orrerypb.Item) (orrery.Values, error) {
	return values.OfSlot(job, x, item)
}

// PositionOf returns the index of the item or member in a slot of an execution, and how many the run has. A repair has
// those of the first run. item may be nil.
func PositionOf(x *orrerypb.ExecutionRecord, slot int, item *orrerypb.Item) (index, total uint32) {
	return values.PositionOf(x, slot, item)
}

// ShowValues returns values for clients: secret ones have no text.
func ShowValues(given orrery.Values) (shown []*orrerypb.Value) {
	return values.Redact(given)
}

// RootValues returns the parameters that an execution of a job hands down its tree: those of its root or, if it is
// one, its given values and its defaults. It is nil if there are none.
func RootValues(job *orrery.Job, x *orrerypb.ExecutionRecord) *orrerypb.Values {
	return values.OfRoot(job, x)
}

// ResultsOf returns what a closed execution hands to the jobs after it: the results of its last
// attempt, or objects by member or item for a job that has several. leftOut are those that did
// not fit.
func ResultsOf(x *orrerypb.ExecutionRecord) (results map[string]string, leftOut []string) {
	return values.ResultsOf(x)
}

// KeyOf returns the name of a slot's results: its member, the text of its item, or its index.
func KeyOf(x *orrerypb.ExecutionRecord, slot *orrerypb.SlotRecord) string {
	return values.ResultKey(x, slot)
}
