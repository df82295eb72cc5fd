package explain

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestNoJobWaitsForARemovedWorker(t *testing.T) {
	slot := &orrerypb.SlotRecord{Member: "w1", N: 1, Attempts: []*orrerypb.AttemptRecord{{N: 1, Admission: 2}}}
	for want, listed := range map[string][]orrery.Candidate{
		"waits for it to return": {{Member: "w1"}},
		"w1 was removed":         nil,
	} {
		got, _ := (Cluster{Disconnected: listed}).whySilent(slot, orrery.Job{OnLost: orrery.OnLostWait})
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
