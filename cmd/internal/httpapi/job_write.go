package httpapi

import (
	"net/http"
	"net/url"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/pauses"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var jobWriteRoutes = []operation{{
	method:   "POST",
	path:     "/v1/jobs",
	id:       "createJob",
	summary:  "create or replace a job",
	needs:    writeScope,
	common:   conditionalWrite,
	body:     bodyJob,
	status:   201,
	response: typeOf[api.Job](),
	handler:  withParams(writeJob),
}, {
	method:   "PATCH",
	path:     "/v1/jobs",
	id:       "patchJob",
	summary:  "the same as POST /v1/jobs",
	needs:    writeScope,
	common:   conditionalWrite,
	body:     bodyJob,
	status:   201,
	response: typeOf[api.Job](),
	handler:  withParams(writeJob),
}, {
	method:   "PUT",
	path:     "/v1/jobs/{job}",
	id:       "replaceJob",
	summary:  "create or replace a job",
	needs:    writeScope,
	common:   conditionalWrite,
	body:     bodyJob,
	status:   201,
	response: typeOf[api.Job](),
	handler:  withParams(writeJob),
}, {
	method:   "DELETE",
	path:     "/v1/jobs/{job}",
	id:       "deleteJob",
	summary:  "delete a job that no other job needs",
	needs:    writeScope,
	common:   conditionalWrite,
	response: typeOf[api.Job](),
	handler:  plain(deleteJob),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/toggle",
	id:       "toggleJob",
	summary:  "enable a disabled job, disable an enabled one",
	needs:    writeScope,
	common:   conditionalWrite,
	response: typeOf[api.Job](),
	handler:  plain(toggleJob),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/enable",
	id:       "enableJob",
	summary:  "enable a job",
	needs:    writeScope,
	common:   conditionalWrite,
	response: typeOf[api.Job](),
	handler:  plain(enableJob),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/disable",
	id:       "disableJob",
	summary:  "disable a job; it can still be run manually",
	needs:    writeScope,
	common:   conditionalWrite,
	response: typeOf[api.Job](),
	handler:  plain(disableJob),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/rename",
	id:       "renameJob",
	summary:  "give a job another name, also in its history, the jobs that depend on it and the pauses that list it",
	needs:    writeScope,
	common:   conditionalWrite,
	response: typeOf[api.Job](),
	handler:  withParams(renameJob),
}, {
	method:   "DELETE",
	path:     "/v1/jobs/{job}/dependents",
	id:       "detachJob",
	summary:  "end the dependencies of other scopes' jobs on a job, and disable those that rely on it",
	needs:    writeScope,
	common:   prettyWrite,
	response: typeOf[api.Job](),
	handler:  withParams(detachJob),
}, {
	method:   "DELETE",
	path:     "/v1/jobs/{job}/executions",
	id:       "clearHistory",
	summary:  "delete the history of a job",
	needs:    writeScope,
	common:   prettyWrite,
	response: typeOf[api.Job](),
	handler:  plain(clearHistory),
}}

type writeJobParams struct {
	Run bool `query:"runoncreate" doc:"also run the job immediately"`
}

// writeJob creates or replaces a job: POST, PATCH and PUT are equivalent, as in Dkron.
func writeJob(c *call, q writeJobParams) error {
	client := c.client()
	k, err := client.RecentCatalog()
	if err != nil {
		return err
	}
	text, err := c.definitions()
	if err != nil {
		return err
	}
	job, invalid := c.api.planner.ReadJob(client, k, text, c.r.PathValue("job"))
	var cond condition
	if invalid == nil {
		if cond, err = c.condition(job.Name); err != nil {
			return err
		}
	}
	done, err := job.Put(client, k, invalid, cond.version, q.Run)
	if err != nil {
		return cond.explainConflict(err)
	}
	if q.Run && invalid == nil {
		if done, err = job.RunUpdated(client, done); err != nil {
			return err
		}
	}
	c.setResultHeaders(done)
	c.w.Header().Set("Location", "/v1/jobs/"+url.PathEscape(job.Name))
	return showWritten(c, http.StatusCreated, done, job.Job)
}

// showWritten responds to a write with the job after it. j is what the write knows of its definition.
func showWritten(c *call, status int, done gateway.Written, j job.Job) error {
	view, err := c.client().JobAfter(done, j)
	if err != nil {
		return err
	}
	return showJob(c, status, view)
}

// deleteJob responds with the deleted job. A job that others need is not deleted: the status is 404, as in
// Dkron, or 409 with their names for clients that accept problems.
func deleteJob(c *call) error {
	client, name := c.client(), c.r.PathValue("job")
	cond, err := c.condition(name)
	if err != nil {
		return err
	}
	view, err := client.JobForWrite(name)
	if err != nil && !client.MayBeRetry(err) {
		return err
	}
	done, err := client.DeleteJob(name, cond.version)
	c.setResultHeaders(done)
	switch {
	case err == nil && view == nil:
		return c.json(http.StatusOK, api.Job{ID: name, Name: name})
	case err == nil:
		return showJob(c, http.StatusOK, view)
	case check.CodeOf(err) != check.Conflict || (len(view.GetDependents()) == 0 && cond.version != 0):
		// On a retry, the dependents may be gone.
		return cond.explainConflict(err)
	case c.acceptsProblems():
		return inUse(err, view.GetDependents())
	}
	return httpError{err, http.StatusNotFound}
}

type renameParams struct {
	To string `query:"to" doc:"the new name"`
}

func renameJob(c *call, q renameParams) error {
	name := c.r.PathValue("job")
	if q.To == "" {
		return check.Invalidf("to: missing: expected the new name")
	}
	cond, err := c.condition(name)
	if err != nil {
		return err
	}
	view, done, err := plan.Rename(c.client(), name, q.To, cond.version)
	if err != nil {
		return cond.explainConflict(err)
	}
	c.setResultHeaders(done)
	c.w.Header().Set("Location", "/v1/jobs/"+url.PathEscape(q.To))
	return showJob(c, http.StatusOK, view)
}

type detachParams struct {
	Of string `query:"of" doc:"only the jobs of this scope"`
}

func detachJob(c *call, q detachParams) error {
	name := c.r.PathValue("job")
	done, err := c.client().Detach(name, q.Of)
	if err != nil {
		return err
	}
	return showWritten(c, http.StatusOK, done, job.Job{Name: name})
}

func toggleJob(c *call) error { return toggle(c, &orrerypb.ToggleRequest{Flip: true}) }

// enableJob and disableJob do nothing if the job already has that state.
func enableJob(c *call) error  { return toggle(c, &orrerypb.ToggleRequest{Enabled: true}) }
func disableJob(c *call) error { return toggle(c, &orrerypb.ToggleRequest{}) }

func toggle(c *call, r *orrerypb.ToggleRequest) error {
	r.Name = c.r.PathValue("job")
	cond, err := c.condition(r.Name)
	if err != nil {
		return err
	}
	r.CheckVersion = cond.version
	if !r.Enabled {
		plan.WarnOfDisabling(c.client(), r.Name)
	}
	done, err := c.client().Toggle(r)
	if err != nil {
		return cond.explainConflict(err)
	}
	if r.Enabled {
		if err := pauses.EndSkipUntil(c.client(), r.Name); err != nil {
			return err
		}
	}
	c.setResultHeaders(done)
	c.w.Header().Set("Location", c.r.URL.RequestURI())
	return showWritten(c, http.StatusOK, done, job.Job{Name: r.Name})
}

func clearHistory(c *call) error {
	name := c.r.PathValue("job")
	done, err := c.client().ClearHistory(name)
	if err != nil {
		return err
	}
	return showWritten(c, http.StatusOK, done, job.Job{Name: name})
}
