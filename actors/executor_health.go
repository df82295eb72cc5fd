package actors

import (
	"bytes"
	"fmt"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/message"
)

// exitNotStarted is the exit code of an attempt that could not be started, as in a shell.
const exitNotStarted = 127

// updateHealth computes the member's health again, and emits it if it has changed. It reports whether the trouble has
// changed, which is the part that heartbeats carry.
func (x *Executor) updateHealth() (troubleChanged bool) {
	before := x.health
	x.health = x.meter.Update(x.env.Boot())
	if x.health != before {
		x.env.Emit(message.HealthChanged{State: x.health})
	}
	if x.health.IsSick() && !before.IsSick() {
		x.env.Emit(probeSick)
	}
	return x.health.Trouble != before.Trouble
}

// reportHealth is updateHealth between two heartbeats. It reports a change to the leader at once: a member that refuses
// its attempts looks idle, and would attract most of the work until the next heartbeat.
func (x *Executor) reportHealth() {
	changed := x.updateHealth()
	if changed && x.leader != "" {
		x.heartbeat()
	}
}

// observeHealth records the state of a part of the machine. The leader learns at once of a change that concerns pods, too.
func (x *Executor) observeHealth(m message.HealthObserved) {
	x.meter.Observe(m.Source, m.State)
	x.reportHealth()
	if m.Source == health.Kubernetes && x.leader != "" {
		x.heartbeat()
	}
}

// noteRefusal makes the member sick, because its supervisor has refused a start with the given result. A refusal
// that concerns only containers or one pod leaves the member healthy.
func (x *Executor) noteRefusal(result execution.Result) {
	x.env.Emit(probeStartRefused)
	if bytes.HasPrefix(result.Output, []byte(health.NoEnginePhrase)) || isUnstartedPod(result) {
		return
	}
	x.meter.Refused(x.env.Boot(), string(bytes.TrimSpace(result.Output)))
	x.reportHealth()
}

func isUnstartedPod(refusal execution.Result) bool {
	return bytes.HasPrefix(refusal.Output, []byte(health.UnstartedPhrase))
}

// isRefusal reports whether a result says that the machine could not start the attempt; see [ProcessEnded]. A
// result without a cause only repeats the reason that was given to [Supervisor.End].
func isRefusal(result execution.Result) bool {
	return result.Reason == execution.ReasonRefused && result.Started.IsZero() && len(result.Output) > 0
}

// asFailedStart returns the result that the leader gets for a refusal. The state records this result if it does not
// place the attempt again: after too many refusals, or because a server's release knows no refusals.
func (x *Executor) asFailedStart(refusal execution.Result) execution.Result {
	output := refusal.Output
	if !isUnstartedPod(refusal) {
		output = fmt.Appendf(nil, "%s cannot start jobs: %s", x.env.Self(), refusal.Output)
	}
	return execution.Result{Reason: execution.ReasonStartFailed, ExitCode: exitNotStarted, Finished: refusal.Finished, Output: output}
}
