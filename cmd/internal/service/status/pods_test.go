package status

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAdviceForAWaitingPodRunsNoWorkTwice(t *testing.T) {
	waiting := adviceForWait(&orrerypb.ExecutionRecord{})
	if !strings.Contains(waiting, "wait until it has ended, and retry only if") {
		t.Errorf("waiting: %s", waiting)
	}
	cancelled := adviceForWait(&orrerypb.ExecutionRecord{Cancelling: string(execution.ReasonUser)})
	if strings.Contains(cancelled, "retry") || !strings.Contains(cancelled, "may still run") {
		t.Errorf("being cancelled: %s", cancelled)
	}
}
