package explain

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// whyElsewhere explains an execution of a job elsewhere that waits for a ping, or has had one.
func whyElsewhere(r *orrerypb.ExecutionRecord, j job.Job) (sentence string, decided rule) {
	if len(r.GetSlots()) == 0 {
		until := wire.Time(r.GetDueNs()).Add(j.WithDefaults(job.ClusterConfig{}).StartDeadline)
		return fmt.Sprintf(
			"It runs elsewhere, and no ping has arrived yet. It is missed at %s, or when the job is due again.",
			formatTime(until),
		), ruleForReason(execution.ReasonNoPing, j)
	}
	a := r.GetSlots()[0].GetAttempts()[0]
	started := fmt.Sprintf("%s reported its start at %s", a.GetMember(), formatNanos(a.GetAssignedNs()))
	switch reason := execution.Reason(r.GetReason()); {
	case a.GetEndedNs() == 0:
		sentence = "It is running elsewhere: " + started + "."
	case reason == execution.ReasonNone:
		sentence = fmt.Sprintf("It succeeded elsewhere, as %s reported at %s.",
			a.GetMember(), formatNanos(a.GetEndedNs()))
	case reason == execution.ReasonExit:
		sentence = fmt.Sprintf("It failed elsewhere with exit code %d, as %s reported at %s.",
			a.GetResult().GetExitCode(), a.GetMember(), formatNanos(a.GetEndedNs()))
	case reason == execution.ReasonReplaced:
		sentence = started + ", and another start was reported before its end. If executions overlap, " +
			"add the parameter rid to their pings to tell them apart."
	default:
		sentence = fmt.Sprintf("%s, but never reported its end, and %s. It may still be running there.",
			started, api.DescribeReason(reason, ""))
		decided = ruleForReason(reason, j)
	}
	if execution.CauseKind(r.GetCause()) == execution.CausePing {
		sentence += " The ping did not match any due time."
	}
	return sentence, decided
}
