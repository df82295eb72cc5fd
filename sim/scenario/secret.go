package scenario

import "slices"

// AllSecrets returns the names of the secrets that j refers to: those of its command, and that of its webhook.
func (j Job) AllSecrets() []string {
	if j.NotifySecret == "" {
		return j.Secrets
	}
	return append(slices.Clip(j.Secrets), j.NotifySecret)
}

func (l *line) secretName() string { return l.definitionName(StepPutSecret.kind()) }

func readSecrets(l *line) []string { return unique(l, list(l, l.secretName)) }
