package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxOutputLines bounds an excerpt. It leaves room for all lines that a member chooses.
const maxOutputLines = 15

// LastLines returns the excerpt that explains a failed or lost execution: up to 15 lines of plain text, of which the
// last is the most telling. It is the [api.Excerpt] of the first unsuccessful slot with output, or else the end of that
// output. It returns "" if there is none. It uses what the state keeps, which any caller with the role read may see.
// x may be nil, and j is zero if it is unknown.
func LastLines(x *orrerypb.ExecutionRecord, j job.Job) string {
	return SlotLines(explainedSlot(x, j), j)
}

// explainedSlot returns the first slot that has an excerpt, or nil.
func explainedSlot(x *orrerypb.ExecutionRecord, j job.Job) *orrerypb.SlotRecord {
	for _, part := range x.GetSlots() {
		if SlotLines(part, j) != "" {
			return part
		}
	}
	return nil
}

// SlotLines is [LastLines] for one member or item. part may be nil.
func SlotLines(part *orrerypb.SlotRecord, j job.Job) string {
	if len(part.GetAttempts()) == 0 {
		return "" // it never started
	}
	last := part.GetAttempts()[len(part.GetAttempts())-1]
	if !slices.Contains(
		[]execution.Outcome{execution.OutcomeFailed, execution.OutcomeLost}, execution.Outcome(last.GetOutcome()),
	) {
		return ""
	}
	if isAllSaid(last, j) {
		return ""
	}
	text := api.Excerpt(last)
	if text == "" {
		text = api.PlainLines(spool.Written(last.GetResult().GetOutput()))
	}
	if execution.Reason(last.GetReason()) == execution.ReasonExit &&
		text == fmt.Sprintf("exit status %d", last.GetResult().GetExitCode()) {
		return "" // the explanation already has the exit code
	}
	lines := strings.Split(text, "\n")
	return strings.Join(lines[max(0, len(lines)-maxOutputLines):], "\n")
}

// setOutput adds the excerpt of a slot, which may be nil, to an explanation.
func setOutput(w *api.Why, part *orrerypb.SlotRecord, j job.Job) {
	w.Output = SlotLines(part, j)
	if w.Output != "" {
		w.IsResponse = api.WrongResponse(part.GetAttempts()[len(part.GetAttempts())-1]) != ""
	}
}
