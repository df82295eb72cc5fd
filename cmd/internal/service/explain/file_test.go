package explain

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARunSaysThatItWaitsForItsFile(t *testing.T) {
	c, job := Cluster{Members: []placement.Candidate{{Member: "m1"}}}, job.Job{Name: "load"}
	ready := &orrerypb.ExecutionRecord{Ready: true}
	retry := &orrerypb.ExecutionRecord{
		Slots: []*orrerypb.SlotRecord{
			{State: uint32(execution.StateBackoff), N: 1, Attempts: []*orrerypb.AttemptRecord{{N: 1}}},
		},
	}
	for _, r := range []*orrerypb.ExecutionRecord{ready, retry} {
		for seenBy, waits := range map[string]bool{"m2": true, "m2, m1": false} {
			r.SeenBy = strings.Split(seenBy, ", ")
			if got := c.describe(r, job).Text; strings.Contains(got, "its file is only on "+seenBy) != waits {
				t.Errorf("seen by %s: got %q", seenBy, got)
			}
			if got := (Wait{cluster: &c, job: &job}).Of(r).String(); strings.Contains(got, "its file") != waits {
				t.Errorf("seen by %s, in a list: got %q", seenBy, got)
			}
		}
	}
}
