package api

import (
	"maps"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// FormerRules says until when a job counts working days by the rules that it had before.
type FormerRules struct {
	Rules int    `json:"rules" minimum:"6" maximum:"8" doc:"number of those rules"`
	Until string `json:"until" doc:"first day of the first month under the job's own rules, such as 2027-02-01"`
}

func fromFormerRules(w schedule.FormerRules) *FormerRules {
	if w.Rules == 0 {
		return nil
	}
	return &FormerRules{Rules: int(w.Rules), Until: w.Until.String()}
}

func (c *conversion) formerRules(f *FormerRules) schedule.FormerRules {
	if f == nil {
		return schedule.FormerRules{}
	}
	if f.Rules < int(schedule.Rules6) || f.Rules > int(schedule.CurrentRules) {
		c.fail(check.Valuef("former_rules.rules", "%d: expected 6, 7 or 8", f.Rules))
	}
	until, err := schedule.ParseDate(f.Until)
	if err != nil || until != schedule.MonthAfter(until, 0) {
		c.fail(check.Valuef("former_rules.until", "%q: expected the first day of a month, such as 2027-02-01", f.Until))
	}
	return schedule.FormerRules{Rules: schedule.Rules(f.Rules), Until: until}
}

// Amend edits j through a callback that works on the domain type [job.Job]. It converts j, which need not be valid,
// calls the callback, and copies back only the fields that the callback has changed. All other fields stay exactly as
// the user wrote them. Amend does nothing if j cannot be converted, or if the callback returns false.
func (j *Job) Amend(cfg job.ClusterConfig, change func(job.Job) (job.Job, bool)) {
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

// WithExplicitDefaults returns a job with its defaults filled in, except in two fields that stay as written: the
// executor options, which the setting "compat: dkron" would translate, and the history limit, whose default cannot be
// expressed as a number.
func WithExplicitDefaults(j job.Job, cfg job.ClusterConfig) Job {
	options, history := j.ExecutorConfig, j.History
	j = j.WithDefaults(cfg)
	j.ExecutorConfig = options
	j.History = history
	return FromDomain(j)
}

// WithoutOrder returns a copy of params in which each Position is 0, so that the order of declaration is forgotten.
func WithoutOrder(params job.Params) job.Params {
	params = maps.Clone(params)
	for name, p := range params {
		p.Position = 0
		params[name] = p
	}
	return params
}
