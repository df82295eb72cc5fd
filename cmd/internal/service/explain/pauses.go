package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// aboutPause returns a sentence, with a leading space, on the pause that covers a job at a time, or "".
func aboutPause(all pause.Pauses, j job.Job, at time.Time) string {
	w, paused := all.OfJob(j.Name, j.Scope()).At(at)
	if !paused {
		return ""
	}
	return fmt.Sprintf(" The pause %s covers the job %s.", w.Pause, until(w))
}

// whyHeld explains an execution that a pause holds, or whose job is disabled.
func (c Cluster) whyHeld(r *orrerypb.ExecutionRecord, j job.Job) (sentence string, decided rule) {
	switch w, paused := c.Pauses.OfJob(j.Name, j.Scope()).At(c.Now); {
	case gate.WaitOf(r) == gate.ForEnabling:
		sentence, decided = "It is held until its job is enabled.", ruleOf("disabled", true, false)
	case gate.WaitOf(r) == gate.ForSchedule:
		sentence = "It is held until the schedule is resumed."
	case paused && w.Pause == r.GetHeldBy():
		sentence = fmt.Sprintf("The pause %s holds it %s.", w.Pause, until(w))
	default:
		sentence = fmt.Sprintf("The pause %s holds it.", r.GetHeldBy())
	}
	return sentence + releaseAdvice(r), decided
}

// describeHold returns a clause on what held an execution until it ended.
func describeHold(held gate.Wait, pause string) string {
	switch held {
	case gate.ForEnabling:
		return "its job was disabled"
	case gate.ForSchedule:
		return "the schedule was paused"
	}
	return "the pause " + pause + " held it"
}

// releaseAdvice returns a sentence, with a leading space, on how to start an execution that waits.
func releaseAdvice(r *orrerypb.ExecutionRecord) string {
	return fmt.Sprintf(" To start it anyway: orrery execution release %d.", r.GetId())
}

func until(w pause.Window) string {
	if w.Until.IsZero() {
		return "until it is resumed"
	}
	return "until " + formatTime(w.Until)
}

// drainPaused treats members in a pause as draining, as the leader does. It returns a phrase for each of them.
func (c *Cluster) drainPaused() map[string]string {
	phrases := map[string]string{}
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		if w, paused := c.Pauses.OfMember(m.Tags).At(c.Now); paused {
			c.Members[i].Drains, phrases[m.Member] = true, "is in the pause "+w.Pause+" "+unmarked(until(w))
		}
	}
	return phrases
}
