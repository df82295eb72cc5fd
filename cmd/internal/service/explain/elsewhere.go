package explain

import (
	"fmt"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// whyElsewhere explains an execution of a job elsewhere that waits for a ping, or has had one.
func whyElsewhere(r *orrerypb.ExecutionRecord, job orrery.Job) (sentence string, decided rule) {
	if len(r.GetSlots()) == 0 {
		until := wire.Time(r.GetDueNs()).Add(job.WithDefaults(orrery.ClusterConfig{}).StartDeadline)
		return fmt.Sprintf(
			"It runs elsewhere, and no ping has arrived yet. It is missed at %s, or when the job is due again.",
			formatTime(until),
		), ruleForReason(orrery.ReasonNoPing, job)
	}
	a := r.GetSlots()[0].GetAttempts()[0]
	started := fmt.Sprintf("%s reported its start at %s", a.GetMember(), formatNanos(a.GetAssignedNs()))
	switch reason := orrery.Reason(r.GetReason()); {
	case a.GetEndedNs() == 0:
		sentence = "It is running elsewhere: " + started + "."
	case reason == orrery.ReasonNone:
		sentence = fmt.Sprintf("It succeeded elsewhere, as %s reported at %s.",
			a.GetMember(), formatNanos(a.GetEndedNs()))
	case reason == orrery.ReasonExit:
		sentence = fmt.Sprintf("It failed elsewhere with exit code %d, as %s reported at %s.",
			a.GetResult().GetExitCode(), a.GetMember(), formatNanos(a.GetEndedNs()))
	case reason == orrery.ReasonReplaced:
		sentence = started + ", and another start came before its end. If runs overlap, their pings need a rid."
	default:
		sentence = fmt.Sprintf("%s, but no end, and %s. It may still run there.",
			started, api.DescribeReason(reason, ""))
		decided = ruleForReason(reason, job)
	}
	if orrery.CauseKind(r.GetCause()) == orrery.CausePing {
		sentence += " No due time was waiting for it."
	}
	return sentence, decided
}
