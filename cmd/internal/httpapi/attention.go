package httpapi

import (
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var attentionRoutes = []operation{{
	method:   "GET",
	path:     "/v1/attention",
	id:       "listAttention",
	summary:  "why jobs need attention, most urgent first, each with its cause and its cure",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[[]api.Attention](),
	handler:  withParams(listAttention),
}, {
	method:   "PUT",
	path:     "/v1/jobs/{job}/acknowledgement",
	id:       "acknowledgeJob",
	summary:  "acknowledge the present problems of a job",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyAcknowledge,
	response: typeOf[[]api.Attention](),
	handler:  plain(acknowledgeJob),
}, {
	method:   "DELETE",
	path:     "/v1/jobs/{job}/acknowledgement",
	id:       "unacknowledgeJob",
	summary:  "withdraw the acknowledgement of a job",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[string](),
	handler:  plain(unacknowledgeJob),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/dismiss",
	id:       "dismissWork",
	summary:  "dismiss unfinished work of a job; the response lists the job's remaining problems",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyDismiss,
	response: typeOf[[]api.Attention](),
	handler:  plain(dismissWork),
}}

type attentionParams struct {
	Job string `query:"job" doc:"only the problems of this job, and problems of other jobs that repairing it would resolve"`

	Of []string `query:"of" doc:"instead of job: only the problems of this job, if it exists. Repeatable, up to 200 times"`
}

func listAttention(c *call, q attentionParams) error {
	if len(q.Of) == 0 {
		all, err := c.api.reporter.Attention(c.client(), q.Job)
		return c.replyList(all, len(all), err)
	}
	if q.Job != "" || len(q.Of) > status.MaxPage {
		return check.Invalidf("of: expected at most %d jobs, and no parameter job", status.MaxPage)
	}
	all, err := c.api.reporter.AttentionOfPage(c.client(), q.Of)
	return c.replyList(all, len(all), err)
}

func acknowledgeJob(c *call) error {
	var request api.Acknowledge
	if c.r.ContentLength != 0 {
		if err := c.decodeBody(&request); err != nil {
			return err
		}
	}
	return c.reply(c.api.reporter.Acknowledge(c.client(), c.r.PathValue("job"), request))
}

func unacknowledgeJob(c *call) error {
	if err := c.client().Acknowledge(&orrerypb.Acknowledge{Job: c.r.PathValue("job")}); err != nil {
		return err
	}
	return c.json(http.StatusOK, "withdrawn")
}

func dismissWork(c *call) error {
	var request api.Dismiss
	if err := c.decodeBody(&request); err != nil {
		return err
	}
	return c.reply(c.api.reporter.Dismiss(c.client(), c.r.PathValue("job"), request))
}

// attentionOf returns why each of some jobs needs attention, by name.
func (c *call) attentionOf(views []*orrerypb.JobView) (map[string][]api.Attention, error) {
	if len(views) == 0 || c.attention != nil {
		return c.attention, nil
	}
	names := make([]string, len(views))
	for i, v := range views {
		names[i] = v.GetState().GetName()
	}
	var all []api.Attention
	var err error
	switch {
	case len(names) == 1:
		all, err = c.api.reporter.Attention(c.client(), names[0])
	case len(names) <= status.MaxPage:
		all, err = c.api.reporter.AttentionOfPage(c.client(), names)
	default:
		all, err = c.api.reporter.Attention(c.client(), "")
	}
	byJob := map[string][]api.Attention{}
	for _, a := range all {
		byJob[a.Job] = append(byJob[a.Job], a)
	}
	if len(names) > status.MaxPage {
		c.attention = byJob
	}
	return byJob, err
}

// jobsNeedingAttention returns the names of the jobs with a reason that nobody has acknowledged, or else of those with
// an acknowledged one.
func (c *call) jobsNeedingAttention(acknowledged bool) (names []string, err error) {
	all, err := c.api.reporter.Attention(c.client(), "")
	seen := map[string]bool{}
	for _, a := range all {
		if (a.Acknowledged != nil) == acknowledged && !seen[a.Job] {
			names = append(names, a.Job)
			seen[a.Job] = true
		}
	}
	return names, err
}
