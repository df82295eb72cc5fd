package api

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
)

// noChange are the fields whose change leaves a job its rules: they say who looks after it, not what it does.
var noChange = []string{"disabled", "scope", "metadata", "labels", "rules", "legacy"}

// WithKeptRules returns a job that replaces a stored one, with the rules of that if it names none and does the same.
func WithKeptRules(job, stored orrery.Job, cfg orrery.ClusterConfig) orrery.Job {
	if job.Rules != 0 || !jobs.KeepsRules(stored) {
		return job
	}
	before, after := stored, job
	before.Params, after.Params = WithoutOrder(stored.Params), WithoutOrder(job.Params)
	changes := func(field string) bool { return !slices.Contains(noChange, field) }
	if !slices.ContainsFunc(Differing(WithExplicitDefaults(before, cfg), WithExplicitDefaults(after, cfg)), changes) {
		job.Rules = stored.Rules
		job.Former = stored.Former
	}
	return job
}

// WithExplicitDefaults returns a job with its defaults filled in, but with its executor options as written, since
// compat: dkron would translate them. So is its history: no number keeps as much as the default.
func WithExplicitDefaults(job orrery.Job, cfg orrery.ClusterConfig) Job {
	options, history := job.ExecutorConfig, job.History
	job = job.WithDefaults(cfg)
	job.ExecutorConfig = options
	job.History = history
	return FromDomain(job)
}

// WithoutOrder returns a copy of parameters that have no positions.
func WithoutOrder(params orrery.Params) orrery.Params {
	params = maps.Clone(params)
	for name, p := range params {
		p.Position = 0
		params[name] = p
	}
	return params
}
