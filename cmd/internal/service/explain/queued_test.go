package explain

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestWhyNamesTheItemsThatTwoChainsShare(t *testing.T) {
	job := orrery.Job{Overlap: orrery.OverlapAllow}
	job.Each.From = "extract"
	sentence, decided := whyQueued(&orrerypb.ExecutionRecord{Cause: uint32(orrery.CauseChain)}, job)
	if !strings.Contains(sentence, "the two share items") || decided != (rule{}) {
		t.Errorf("got %q, decided by %v", sentence, decided)
	}
}
