package runs

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// To repair what is kept of such a date would leave the rest undone, and report a success.
func TestForgottenDates(t *testing.T) {
	const failed = uint32(execution.OutcomeFailed)
	for name, c := range map[string]struct {
		failures   uint64
		kept, want []int32
	}{
		"all are kept":                 {2, []int32{1, 2}, nil},
		"the oldest is gone":           {2, []int32{2}, []int32{1}},
		"several a day are kept":       {3, []int32{1, 1, 2}, nil},
		"one of several a day is gone": {3, []int32{1, 2}, []int32{1, 2}},
	} {
		kept := []*orrerypb.ExecutionRecord{{Date: 1, Outcome: failed}} // a regular run
		for _, date := range c.kept {
			kept = append(kept, &orrerypb.ExecutionRecord{Backfill: 7, Date: date, Outcome: failed})
		}
		part := &orrerypb.BackfillJob{Failed: c.failures, FailedDates: []int32{1, 2}}
		if got := forgottenDates(7, part, kept); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
