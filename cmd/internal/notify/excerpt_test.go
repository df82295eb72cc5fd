package notify

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAMessageQuotesTheExcerpt(t *testing.T) {
	failed := uint32(execution.OutcomeFailed)
	result := &orrerypb.Result{Output: []byte("exit status 1; output:\nrow\n"), Excerpt: []byte("row\nboom")}
	record := &orrerypb.ExecutionRecord{Slots: []*orrerypb.SlotRecord{
		{Outcome: failed, Attempts: []*orrerypb.AttemptRecord{{Outcome: failed, Result: result}}},
	}}
	r := report{
		Notice:  noticeOf(&orrerypb.Notification{Outcome: failed}, record, ""),
		event:   job.NewsFailure,
		excerpt: excerptOf(record, execution.OutcomeFailed, job.Job{}),
	}
	if got := r.message("").output; got != "row\nboom" || !strings.HasSuffix(r.line(), ": boom") {
		t.Errorf("the message quotes %q, and its line is %q", got, r.line())
	}
	if r.Output != string(result.Output) {
		t.Errorf("templates get the output %q", r.Output)
	}
}

func TestAMessageMarksAnOutputThatLacksItsBeginning(t *testing.T) {
	r := report{Notice: job.Notice{Success: true, Output: "graded\n"}, isCut: true}
	if got := r.message("").output; got != "…graded" {
		t.Errorf("the message quotes %q", got)
	}
}
