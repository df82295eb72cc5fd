package store

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A run on all members is complete without those that get no slot: it only records them. A roll has rows for them
// instead, and owes them their turn.

const (
	// maxAbsent is how many of them a record names: about two kilobytes, in each run of a job's history.
	maxAbsent = 100

	// maxNoticeAbsent is how many a notification keeps: as many as fit into a sentence.
	maxNoticeAbsent = 10
)

// recordAbsent records the matching members that a run has left out.
func (c *transaction) recordAbsent(x *execution, away []string) {
	if c.Has(feature.LeftOut) {
		x.Absent = slices.Clone(away[:min(len(away), maxAbsent)])
		x.AbsentCount = uint32(len(away))
	}
}

// summarizeAbsent copies the first of them to the summary in a notification.
func summarizeAbsent(summary *orrerypb.ExecutionRecord, x *execution) {
	summary.Absent = x.Absent[:min(len(x.Absent), maxNoticeAbsent)]
	summary.AbsentCount = x.AbsentCount
}

// adviseOnAbsent returns a clause for the refusal of a retry, if that may be meant for a member that was left out.
func adviseOnAbsent(x *execution) string {
	if len(x.Absent) == 0 {
		return ""
	}
	return fmt.Sprintf("; orrery execution why %d says how to run it on a member that it has left out", x.Id)
}
