package api

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Defaults are the values in force where a request or a job gives none. Forms start from them.
type Defaults struct {
	NotifyWhen       []string `json:"notify_when" nullable:"false" doc:"events that people are notified of, unless a job or its scope chooses others"`
	NotifyWhenUnset  []string `json:"notify_when_unset" nullable:"false" doc:"what notify_when is if the cluster sets no list"`
	AcknowledgeFor   Duration `json:"acknowledge_for" doc:"how long an acknowledgement covers a problem that continues"`
	TokenExpires     Duration `json:"token_expires" doc:"how long a new token is valid"`
	BackfillParallel int      `json:"backfill_parallel" doc:"concurrent executions of each job in a backfill"`
	RehearsalTakes   Duration `json:"rehearsal_takes" doc:"duration that a rehearsal assumes for jobs that have never run"`
}

// NotifiedEvents returns the names of the events of a job that alerting receivers get, or would get if there were any.
// j must have its defaults, and c is what applies in its scope. It asks the rule that sends them, so the two cannot
// differ.
func NotifiedEvents(j job.Job, c job.ClusterNotify) []string {
	c.After = job.NotifyEndsAll
	var all job.News
	for event := job.NewsFailure; event&job.NewsAll != 0; event <<= 1 {
		o := job.Occasion{News: event}
		switch event {
		case job.NewsFailure:
			o.Ended = execution.OutcomeFailed
		case job.NewsRecovery:
			o = job.Occasion{Recovers: job.NewsAll, Ended: execution.OutcomeSucceeded}
		}
		if _, members := j.Receivers(c, o); members == job.AudienceAll {
			all |= event
		}
	}
	return all.Names()
}
