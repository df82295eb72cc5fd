package api

import (
	"maps"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// FormerRules says until when a job counts working days by the rules that it had before.
type FormerRules struct {
	Rules int    `json:"rules" minimum:"6" maximum:"8" doc:"number of those rules"`
	Until string `json:"until" doc:"first day of the first month under the job's own rules, such as 2027-02-01"`
}

func fromFormerRules(w orrery.FormerRules) *FormerRules {
	if w.Rules == 0 {
		return nil
	}
	return &FormerRules{Rules: int(w.Rules), Until: w.Until.String()}
}

func (c *conversion) formerRules(f *FormerRules) orrery.FormerRules {
	if f == nil {
		return orrery.FormerRules{}
	}
	if f.Rules < int(schedule.Rules6) || f.Rules > int(schedule.CurrentRules) {
		c.fail(check.Valuef("former_rules.rules", "%d: expected 6, 7 or 8", f.Rules))
	}
	until, err := orrery.ParseDate(f.Until)
	if err != nil || until != schedule.MonthAfter(until, 0) {
		c.fail(check.Valuef("former_rules.until", "%q: expected the first day of a month, such as 2027-02-01", f.Until))
	}
	return orrery.FormerRules{Rules: orrery.Rules(f.Rules), Until: until}
}

// Amend passes the job, which need not be valid, to change, and takes over the fields in which the result differs. The
// other fields keep their spelling. Amend does nothing if change reports false, or if a value cannot be converted.
func (j *Job) Amend(cfg orrery.ClusterConfig, change func(orrery.Job) (orrery.Job, bool)) {
	before, errs := j.convert(cfg)
	if errs != nil {
		return
	}
	after, changed := change(before)
	if !changed {
		return
	}
	amended := FromDomain(after)
	for _, field := range Differing(FromDomain(before), amended) {
		*j = j.WithField(field, amended.Field(field))
	}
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
