package explain

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestWhyNamesTheItemsThatTwoChainsShare(t *testing.T) {
	job := job.Job{Overlap: job.OverlapAllow}
	job.Each.From = "extract"
	sentence, decided := whyQueued(&orrerypb.ExecutionRecord{Cause: uint32(execution.CauseChain)}, job)
	if !strings.Contains(sentence, "the two share items") || decided != (rule{}) {
		t.Errorf("got %q, decided by %v", sentence, decided)
	}
}
