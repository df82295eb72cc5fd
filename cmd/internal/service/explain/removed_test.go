package explain

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestNoJobWaitsForARemovedWorker(t *testing.T) {
	slot := &orrerypb.SlotRecord{Member: "w1", N: 1, Attempts: []*orrerypb.AttemptRecord{{N: 1, Admission: 2}}}
	for want, listed := range map[string][]placement.Candidate{
		"waits for it to return": {{Member: "w1"}},
		"w1 was removed":         nil,
	} {
		got, _ := (Cluster{Disconnected: listed}).whySilent(slot, job.Job{OnLost: job.OnLostWait})
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWhySaysWhenADeletedMembersAttemptIsLost(t *testing.T) {
	c := Cluster{IsListed: func(member string) bool { return member != "deleted" }}
	for member, want := range map[string]string{"failed": "does not respond", "deleted": "declared lost within 30s"} {
		got, _ := c.whySilent(&orrerypb.SlotRecord{Member: member}, job.Job{OnLost: job.OnLostWait})
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
