package job

import (
	"maps"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Redacted returns the job without anything that looks like a secret, for logs and plans.
// References to secrets of the cluster stay. j is not modified. See also [Job.ForReaders].
func (j Job) Redacted() Job {
	j.ExecutorConfig = option.Redact(j.ExecutorConfig)
	j.Metadata, j.Labels = option.MapValues(j.Metadata, option.RedactNamed),
		option.MapValues(j.Labels, option.RedactNamed)
	processors := maps.Clone(j.Processors)
	for name, options := range processors {
		processors[name] = option.Redact(options)
	}
	j.Processors = processors
	j.Triggers = mapTriggers(j.Triggers, option.RedactValue)
	j.Notify.Before, j.Notify.After = j.Notify.Before.redacted(), j.Notify.After.redacted()
	return j
}

func (h Webhook) redacted() Webhook {
	return Webhook{
		URL:     option.RedactURL(h.URL),
		Headers: option.MapValues(h.Headers, option.RedactNamed),
		Payload: option.Hide(h.Payload),
	}
}

// ForReaders returns the job as shown to clients that may not write it: like [Job.Redacted], and
// without the arguments of its command that are not known to be harmless. j is not modified.
func (j Job) ForReaders() Job {
	j = j.Redacted()
	j.ExecutorConfig = option.MapValues(j.ExecutorConfig, option.HideArguments)
	return j
}

// CheckShown rejects a definition that was read without permission to see its secrets: writing
// it would destroy them. The error has code Invalid and names the first such text.
func (j Job) CheckShown() error {
	// If other text in place of the marker would be redacted, the marker hides a secret.
	marked := false
	unmark := func(_, value string) string {
		marked = marked || strings.Contains(value, option.Redacted)
		return strings.ReplaceAll(value, option.Redacted, option.ProbeMarker)
	}
	j.ExecutorConfig = option.MapValues(j.ExecutorConfig, unmark)
	j.Metadata = option.MapValues(j.Metadata, unmark)
	j.Labels = option.MapValues(j.Labels, unmark)
	j.Processors, j.Triggers = maps.Clone(j.Processors), mapTriggers(j.Triggers, unmark)
	for name, options := range j.Processors {
		j.Processors[name] = option.MapValues(options, unmark)
	}
	for _, h := range []*Webhook{&j.Notify.Before, &j.Notify.After} {
		*h = Webhook{
			URL:     unmark("", h.URL),
			Headers: option.MapValues(h.Headers, unmark),
			Payload: unmark("", h.Payload),
		}
	}
	if !marked {
		return nil
	}
	shown := j.ForReaders().texts()
	for i, t := range j.texts() {
		if strings.Count(t.text, option.ProbeMarker) > strings.Count(shown[i].text, option.ProbeMarker) {
			return check.Fieldf(t.name(), "contains %s instead of a secret, because the job was read without the write scope; read it with that scope, or fill in the value", option.Redacted)
		}
	}
	return nil
}
