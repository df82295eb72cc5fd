package runs

import (
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

// The state keeps only the end of an output. The member that ran the attempt has more, in its spool.

// Tail returns the last n bytes of an attempt's output on this member. It is [spool.Spool.Tail].
type Tail func(a orrery.AttemptID, stream spool.Stream, n int) ([]byte, error)

// maxOutput is the maximum output per execution in Dkron, in bytes.
const maxOutput = 256_000

// maxFilled limits the number of output files read for a list. Other executions, including all that ran on
// other members, only have the end of the output stored in the state.
const maxFilled = 100

// FillOutputs gives the executions that ran on the member self their longer outputs, and truncates all to limit bytes.
func FillOutputs(all []api.Execution, limit int, self string, tail Tail) {
	filled := 0
	for i := range all {
		x := &all[i]
		if x.OutputTruncated && x.NodeName == self && filled < maxFilled {
			filled++
			n := min(limit, maxOutput)
			if text, err := tail(AttemptOf(x), spool.Any, n); err == nil {
				FillOutput(x, string(text), n)
			}
		}
		TruncateOutput(x, limit)
	}
}

// FillOutput replaces the stored end of an output with text, up to n bytes from the member's disk. If text lacks
// the stored end, the disk was full.
func FillOutput(x *api.Execution, text string, n int) {
	end := x.Output
	if !x.Success {
		end = string(spool.Written([]byte(end)))
	}
	x.OutputTruncated = len(text) == n || !strings.HasSuffix(text, end[max(0, len(end)-n):])
	if len(text) >= min(n, len(x.Output)) {
		x.Output = text
	}
}

// TruncateOutput truncates an output to its last limit bytes, but keeps the reason that a failed one starts with.
func TruncateOutput(x *api.Execution, limit int) {
	if len(x.Output) <= limit {
		return
	}
	why := x.Output[:len(x.Output)-len(spool.Written([]byte(x.Output)))]
	if x.Success || len(why) > limit {
		why = ""
	}
	x.Output, x.OutputTruncated = why+x.Output[len(x.Output)-limit+len(why):], true
}

// AttemptOf returns the latest attempt of an execution.
func AttemptOf(x *api.Execution) orrery.AttemptID {
	_, slot, _ := api.ParseExecutionID(x.ID) // we formatted the id
	return orrery.AttemptID{Execution: orrery.ExecutionID(x.Group), Slot: slot, N: x.Attempt}
}
