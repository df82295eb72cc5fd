package store

import (
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/repairs"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// CheckValues checks the values given in a request against the parameters of a job. The error is Invalid.
func CheckValues(def *Definition, given *orrerypb.Values) error {
	return values.Check(def, given)
}

// ValuesOf returns the values of a job's parameters in the execution x. If x follows the items of a parent job, values
// that differ from item to item are omitted. The error says which value does not fit its parameter.
func ValuesOf(j *job.Job, x *orrerypb.ExecutionRecord) (job.Values, error) {
	return values.Of(j, x)
}

// ValuesOfSlot is like [ValuesOf], but includes the values that are specific to one item. item may be nil.
func ValuesOfSlot(j *job.Job, x *orrerypb.ExecutionRecord, item *orrerypb.Item) (job.Values, error) {
	return values.OfSlot(j, x, item)
}

// ShowValues converts values into the form that clients see, in which secret values have no text.
func ShowValues(given job.Values) (shown []*orrerypb.Value) { return values.Redact(given) }

// RootValues returns the parameter values that an execution passes down its chain. The first execution of a chain, the
// root, passes on the values that it was given and its job's defaults. Every later execution passes on what it
// inherited. The result is nil if there are no values.
func RootValues(j *job.Job, x *orrerypb.ExecutionRecord) *orrerypb.Values {
	return values.OfRoot(j, x)
}

// PositionOf returns the position of a slot's item or member within the whole run, and the number of items or members
// in the run. A repair keeps the original numbers: if it repeats only item 7 of 10, the result is still 7 and 10. item
// may be nil.
func PositionOf(x *orrerypb.ExecutionRecord, slot int, item *orrerypb.Item) (index, total uint32) {
	return values.PositionOf(x, slot, item)
}

// ResultsOf returns the results that a closed execution passes to the jobs after it. These are the results of its last
// attempt or, if it ran for several members or items, objects keyed by [KeyOf]. leftOut names the results that exceeded
// the size limit.
func ResultsOf(x *orrerypb.ExecutionRecord) (results map[string]string, leftOut []string) {
	return values.ResultsOf(x)
}

// KeyOf returns the key under which the results of a slot appear among those of its execution: the name of its member,
// or the text or index of its item.
func KeyOf(x *orrerypb.ExecutionRecord, slot *orrerypb.SlotRecord) string {
	return values.ResultKey(x, slot)
}

// MarkedResults returns the plain and the sealed results that an execution passes on when a person marks it as done:
// the results of old, overridden by the results in the command given.
func MarkedResults(
	old *orrerypb.ExecutionRecord, given *orrerypb.Repair,
) (results map[string]string, sealed map[string][]byte) {
	return repairs.MarkedResults(old, given)
}
