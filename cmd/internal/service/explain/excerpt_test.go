package explain

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAFailureIsDescribedByItsExcerpt(t *testing.T) {
	const answered = "answered 500 Internal Server Error: expected 200 to 299"
	for _, c := range []struct {
		output, excerpt string
		truncated       bool
		ending, lines   string
	}{
		{"exit status 1; output:\nrow\n", "row\n\x1b[31mboom\x1b[0m", true, "exit code 1", "row\nboom"},
		{"exit status 1; output:\n1%\r2%\r\n\x1b]0;title\a  bo\x00om\u009b\n\x1b[0m\n", "", false, "exit code 1", "2%\n  boom"},
		{"exit status 1; output:\n" + answered, "", false, "exit code 1", answered},
		{answered + "\n", "", false, "HTTP 500", "HTTP 500"},
		{answered + "; output:\ndb\ndown\n", "", false, "HTTP 500", "HTTP 500: db down"},
		{answered + "; output:\nthe end", "the start", true, "HTTP 500", "HTTP 500: the start"},
		{answered + "; output:\nthe end", "", true, "HTTP 500", "HTTP 500: …the end"}, // from an older member
		{"answered 200 OK: expected 201; output:\nok", "", false, "HTTP 200 OK: expected 201", "HTTP 200: ok"},
		{`response does not match "ok"; output:` + "\nbad", "", false, `response does not match "ok"`, "bad"},
	} {
		failed, exit := uint32(execution.OutcomeFailed), string(execution.ReasonExit)
		a := &orrerypb.AttemptRecord{N: 1, Member: "m1", Outcome: failed, Reason: exit, Result: &orrerypb.Result{
			Reason: exit, ExitCode: 1, Output: []byte(c.output), Excerpt: []byte(c.excerpt), Truncated: c.truncated,
		}}
		x := &orrerypb.ExecutionRecord{Slots: []*orrerypb.SlotRecord{{N: 1, Attempts: []*orrerypb.AttemptRecord{a}}}}
		if got := LastLines(x, job.Job{}); got != c.lines {
			t.Errorf("%q: the excerpt is %q, want %q", c.output, got, c.lines)
		}
		if got := api.Slots(x)[0]; got.Ending() != c.ending || got.Output != c.output {
			t.Errorf("%q: the ending is %q, want %q; the output is %q", c.output, got.Ending(), c.ending, got.Output)
		}
		if got := describeFailure(a, job.Job{}); !strings.HasSuffix(got, c.ending) {
			t.Errorf("%q: why says %q, want %q", c.output, got, c.ending)
		}
	}
}
