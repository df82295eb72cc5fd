package api

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The kinds of trigger that book runs.
const (
	ByWebhook = "webhook"
	ByFile    = "file"
	ByMessage = "message"
)

// callerPrefix is in front of the name of a webhook's secret, where that takes the place of a token's name.
const callerPrefix = "call:"

// CallerName returns the name under which those act who call a webhook with the key in a secret.
func CallerName(secret string) string { return callerPrefix + secret }

// TriggerOf returns the kind of trigger that made a booking, or "" if a user did. caller is set for a webhook: the name
// of its secret, and the address if that is known.
func TriggerOf(key, source string, author *orrerypb.Author) (kind, caller string) {
	switch {
	case source == "":
		return "", ""
	case job.IsFileKey(key):
		return ByFile, ""
	case source != option.TriggerCall:
		return ByMessage, ""
	}
	caller = strings.TrimPrefix(author.GetWho(), callerPrefix)
	if from := author.GetFrom(); from != "" {
		caller += " from " + from
	}
	return ByWebhook, caller
}

// StartedBy names who or what started an execution, such as "ann", "webhook github from 192.0.2.7" or "file /in/a.csv".
// It is "" if the cluster did, or the user has no name.
func (x *Execution) StartedBy() string { return describeStarter(x.Trigger, x.Caller, x.Source, x.By) }

// BookedBy is like [Execution.StartedBy].
func (b *Booking) BookedBy() string { return describeStarter(b.Trigger, b.Caller, b.Source, b.By) }

func describeStarter(trigger, caller, source, by string) string {
	switch {
	case trigger == ByWebhook:
		return strings.TrimSpace("webhook " + caller)
	case trigger == ByFile:
		return "file " + source
	case source != "": // a message describes itself
		return source
	case by == Anonymous:
		return ""
	}
	return by
}

// DescribeTriggers says how its triggers start a job, such as "by webhook or by file /in/*.csv".
func DescribeTriggers(j job.Job) string {
	var all []string
	for _, t := range j.Triggers {
		text := "by message from " + t.String()
		switch t.Kind {
		case option.TriggerCall:
			text = "by webhook"
		case option.TriggerFile:
			text = "by " + t.String()
		}
		if !slices.Contains(all, text) { // a webhook may have several keys
			all = append(all, text)
		}
	}
	return strings.Join(all, " or ")
}
