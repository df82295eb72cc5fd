package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// triggerWarnings says which files and messages an edit leaves behind.
func triggerWarnings(before, after job.Job) (all []string) {
	warn := func(t job.Trigger, text string) { all = append(all, fmt.Sprintf("triggers: %s: %s", t, text)) }
	edit := job.EditTriggers(before.Triggers, after.Triggers)
	for k, old := range before.Triggers {
		i := slices.Index(edit.Continues, k)
		for n, t := range after.Triggers {
			if i < 0 && edit.Continues[n] < 0 && t.Covers(old) { // only a new one takes over
				i = n
			}
		}
		switch {
		case old.Kind == option.TriggerCall:
		case i < 0:
			warn(old, leftBehind(old, after.Triggers, edit))
		case old.Kind == option.TriggerFile:
			if !maps.Equal(before.Tags, after.Tags) {
				warn(old, "the tags change, so files that have not started an execution are left behind on members "+
					"that no longer match")
			}
		case addressOf(old) == addressOf(after.Triggers[i]):
		case old.Kind == option.ExecutorRabbitMQ:
			warn(old,
				"the address changes; if that is another broker, the messages in the former broker are not processed")
		default:
			warn(old, "the address changes; if that is another broker, the unread messages of the former broker are "+
				"not processed, and the job runs for the messages that the new broker has received since the trigger "+
				"was added, up to a week back")
		}
	}
	return all
}

// leftBehind describes what is lost with a trigger that none of the new ones covers.
func leftBehind(old job.Trigger, after []job.Trigger, edit job.TriggerEdit) string {
	what := "its unread messages"
	if old.Kind == option.TriggerFile {
		what = "its files that have not started an execution"
	}
	for i, t := range after {
		switch {
		case t.Kind != old.Kind || edit.Continues[i] >= 0:
		case t.Kind == option.ExecutorRabbitMQ:
			return fmt.Sprintf("is replaced, so %s are left behind", what)
		case t.MayOverlap(old):
			return fmt.Sprintf("is replaced, so %s are left behind unless they match %s, which otherwise takes only what arrives from now on", what, t)
		default:
			return fmt.Sprintf("is replaced, so %s are left behind; %s takes only what arrives from now on", what, t)
		}
	}
	return fmt.Sprintf("is removed, so %s are left behind", what)
}

// addressOf returns where a trigger's broker is, without a password.
func addressOf(t job.Trigger) string {
	return t.Options["brokerAddress"] + option.RedactNamed("url", t.Options["url"])
}
