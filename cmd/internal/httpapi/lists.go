package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var listRoutes = []operation{{
	method:   "POST",
	path:     "/v1/jobs:plan",
	id:       "planJobs",
	summary:  "preview the changes that applying a list of jobs would make",
	needs:    readScope,
	common:   prettyRead,
	body:     bodyJobs,
	response: typeOf[api.Plan](),
	handler:  withParams(planJobs),
}, {
	method:   "POST",
	path:     "/v1/jobs:apply",
	id:       "applyJobs",
	summary:  "create, update and optionally delete jobs to match a list",
	needs:    writeScope,
	common:   prettyWrite,
	body:     bodyJobs,
	response: typeOf[api.Plan](),
	handler:  withParams(applyJobs),
}, {
	method:   "POST",
	path:     "/v1/jobs:bulk",
	id:       "bulk",
	summary:  "run, enable, disable or delete many jobs; anything but run needs the role write",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyBulk,
	response: typeOf[api.BulkDone](),
	handler:  plain(changeJobs),
}, {
	method:   "POST",
	path:     "/v1/jobs:move",
	id:       "moveJobs",
	summary:  "change the schedules of several jobs: all of them or, if one is rejected, none",
	needs:    writeScope,
	common:   prettyWrite,
	body:     bodyMove,
	response: typeOf[api.Moved](),
	handler:  withParams(moveJobs),
}}

// listTimeout is the time limit for each of the steps with many jobs: to compare them, to write them, to respond.
const listTimeout = 10 * time.Minute

// pruneParams say which jobs a list replaces. The body may set them too.
type pruneParams struct {
	Prune      bool   `query:"prune" doc:"delete all jobs that are not in the list, except those with a scope"`
	Scope      string `query:"scope" doc:"scope that the jobs of the list belong to"`
	PruneScope bool   `query:"prune_scope" doc:"delete all jobs of the scope that are not in the list"`
}

func (q pruneParams) options() plan.ListOptions {
	return plan.ListOptions{Scope: q.Scope, Prune: q.Prune, PruneScope: q.PruneScope}
}

type planParams struct {
	pruneParams
	Next   int  `query:"next" max:"10" doc:"number of due times to return for each job, at most 10"`
	DryRun bool `query:"dry_run" doc:"-"`
}

// applyParams differs from planParams only in its documentation.
type applyParams struct {
	pruneParams
	Next   int  `query:"next" max:"10" doc:"-"`
	DryRun bool `query:"dry_run" doc:"only plan the changes, like /v1/jobs:plan"`
}

// withList calls use with the list of jobs in the body, if the member has the memory for it.
func withList(c *call, use func(plan.Text) error) error {
	end, err := c.acquireList()
	if err != nil {
		return err
	}
	defer end()
	text, err := c.definitions()
	if err != nil {
		return err
	}
	c.extendDeadline(listTimeout)
	return use(text)
}

func planJobs(c *call, q planParams) error {
	o := q.options()
	o.Next = q.Next
	o.Latest = c.op.needs.role > access.RoleRead
	return withList(c, func(text plan.Text) error {
		changes, err := c.api.planner.Plan(c.client(), text, o)
		if err != nil {
			return err
		}
		return showPlan(c, changes, false)
	})
}

func applyJobs(c *call, q applyParams) error {
	if q.DryRun {
		return planJobs(c, planParams(q))
	}
	o := q.options()
	o.Next = q.Next
	return withList(c, func(text plan.Text) error {
		c.extendDeadline(2 * listTimeout) // to compare and to write
		changes, err := c.api.planner.Apply(c.client(), text, o)
		if err != nil {
			return err
		}
		c.extendDeadline(listTimeout)
		return showPlan(c, changes, true)
	})
}

// maxBufferedPlan is the size in bytes above which a plan is streamed, without a Content-Length.
const maxBufferedPlan = 1 << 20

// showPlan responds with an [api.Plan]. It encodes one change at a time, since a plan can be many times as long
// as its list.
func showPlan(c *call, changes iter.Seq[api.Change], applied bool) error {
	empty, err := json.Marshal(api.Plan{Changes: []api.Change{}, Applied: applied})
	if err != nil {
		return fmt.Errorf("encode the response: %w", err)
	}
	head, tail, _ := bytes.Cut(c.indented(empty), []byte("[]"))
	indent, encode := "", json.Marshal
	if c.params.Pretty {
		indent = "\n        "
		encode = func(v any) ([]byte, error) { return json.MarshalIndent(v, indent[1:], "    ") }
	}
	c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	out := fmt.Appendf(nil, "%s[", head)
	before := indent
	streaming := false
	for change := range changes {
		text, err := encode(change)
		if err != nil {
			return fmt.Errorf("encode the response: %w", err)
		}
		if out, before = append(append(out, before...), text...), ","+indent; len(out) > maxBufferedPlan {
			if _, err := c.w.Write(out); err != nil {
				return gateway.ErrClientGone
			}
			out, streaming = out[:0], true
		}
	}
	if c.r.Context().Err() != nil { // the changes ended early
		return gateway.ErrClientGone
	}
	if before != indent && indent != "" {
		out = append(out, "\n    "...)
	}
	out = append(append(out, ']'), tail...)
	if !streaming {
		return c.send(http.StatusOK, out)
	}
	_, _ = c.w.Write(out) // fails only if the client disconnected
	return nil
}

func changeJobs(c *call) error {
	var request api.Bulk
	if err := c.decodeBody(&request); err != nil {
		return err
	}
	c.extendDeadline(listTimeout)
	client := c.client()
	return c.reply(plan.Bulk(client, request, c.api.reporter, func(text string) (*orrerypb.ListJobsRequest, error) {
		filter, err := parseJobFilter(text)
		if err != nil {
			return nil, err
		}
		return filter.request(c)
	}))
}

func moveJobs(c *call, q dryRunParams) error {
	var request api.Moving
	if err := c.decodeBody(&request); err != nil {
		return err
	}
	c.extendDeadline(listTimeout)
	return c.reply(plan.Move(c.client(), request, q.DryRun))
}
