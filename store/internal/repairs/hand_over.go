package repairs

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// MarkedResults returns the results of a repair that is marked as done: those of the old execution, overridden by the
// given ones.
func MarkedResults(
	old *orrerypb.ExecutionRecord, given *orrerypb.Repair,
) (results map[string]string, sealed map[string][]byte) {
	former, leftOut := values.ResultsOf(old)
	all := withGivenResults(&orrerypb.Values{Plain: former, Sealed: chains.SealedResults(old, leftOut)}, given)
	return all.Plain, all.Sealed
}
