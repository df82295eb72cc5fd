package actors

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
)

const (
	knobAllSecretsToWorker = "all-secrets-to-worker"
	knobNoSecretsToWorker  = "no-secrets-to-worker"
)

var secretKnobs = orrery.Knobs{
	{
		Name:      knobAllSecretsToWorker,
		Component: "Dispatcher",
		Breaks:    "a remote worker gets the secrets of its jobs' webhooks and triggers",
	},
	{Name: knobNoSecretsToWorker, Component: "Dispatcher", Breaks: "a remote worker gets attempts without their secrets"},
}

// secretsRead sends an attempt that needs secrets. Each repetition uses their current values.
func (d *Dispatcher) secretsRead(read SecretsRead) {
	a := d.attempts[orrery.Fence(read.Ref)]
	if a == nil || !a.sent || a.held || a.cancelling != "" {
		return
	}
	if m := d.member(a.member); m.session != 0 {
		d.sendRun(a, m, d.secretsFor(m, a.job, read.Sealed))
	}
}

// secretsFor returns those of a job's secrets that a member may have. A remote worker gets only what the executor
// needs: with the others it could call the job, read its broker, or forge its notifications.
func (d *Dispatcher) secretsFor(m *member, job *orrery.Job, sealed map[string][]byte) map[string][]byte {
	switch {
	case !m.remote(), d.env.Knob(knobAllSecretsToWorker):
		return sealed
	case d.env.Knob(knobNoSecretsToWorker):
		return nil
	}
	needed := orrery.Job{Executor: job.Executor, ExecutorConfig: job.ExecutorConfig}.SecretNames()
	own := maps.Clone(sealed)
	maps.DeleteFunc(own, func(name string, _ []byte) bool { return !slices.Contains(needed, name) })
	return own
}
