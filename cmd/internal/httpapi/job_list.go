package httpapi

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var jobListRoutes = []operation{{
	method:   "GET",
	path:     "/v1/jobs",
	id:       "listJobs",
	summary:  "list jobs",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Job](),
	handler:  withParams(listJobs),
}}

// jobFilter selects jobs, in a list or in a bulk action.
type jobFilter struct {
	Search   string            `query:"search" doc:"part of the name, display name, owner or command, ignoring case"`
	Name     string            `query:"q" doc:"part of the name or display name"`
	Owner    string            `query:"owner"`
	Executor string            `query:"executor"`
	Running  bool              `query:"running" doc:"only jobs with a running execution"`
	Status   string            `query:"status" values:"success,failed,partially_failed,cancelled,untriggered,unplaced,early,attention,acknowledged" doc:"outcome of the last execution; attention: it needs attention; acknowledged: it has a problem that somebody has acknowledged; early: it ran before its due time within the last day; unplaced: no member was found for the latest due time"`
	Disabled string            `query:"disabled" enum:"true,false"`
	Metadata map[string]string `query:"metadata" doc:"required value of this metadata key"`
	Labels   map[string]string `query:"labels" doc:"required value of this label"`
}

func (f jobFilter) request(c *call) (req *orrerypb.ListJobsRequest, err error) {
	req = &orrerypb.ListJobsRequest{
		Query:    f.Name,
		Metadata: f.Metadata,
		Labels:   f.Labels,
		Search:   strings.TrimSpace(f.Search),
		Masked:   !c.client().SeesAllSecrets(),
		Owner:    f.Owner,
		Executor: f.Executor,
		Running:  f.Running,
		Status:   f.Status,
		Disabled: map[string]uint32{"true": gateway.OnlyDisabled, "false": gateway.OnlyEnabled}[f.Disabled],
	}
	for _, notes := range []map[string]string{req.Metadata, req.Labels} {
		for name := range notes {
			if req.Masked && option.LooksSecret(name) {
				return nil, statusError(
					http.StatusForbidden, "%q may be a secret: filtering by it needs the role write",
					name,
				)
			}
		}
	}
	if acknowledged := f.Status == "acknowledged"; acknowledged || f.Status == "attention" {
		req.Status = "attention"
		req.Attention, err = c.jobsNeedingAttention(acknowledged)
	}
	return req, err
}

// parseJobFilter parses a filter that is written as a query. Unlike a list, it rejects unknown parameters.
func parseJobFilter(text string) (f jobFilter, err error) {
	query, err := url.ParseQuery(strings.TrimPrefix(text, "?"))
	if err != nil {
		return f, check.Invalidf("filter: %v", err)
	}
	var known []string
	for _, p := range paramsOf(typeOf[jobFilter]()) {
		known = append(known, p.name)
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if base, _, _ := strings.Cut(name, "["); !slices.Contains(known, base) {
			return f, check.Invalidf("filter: unknown parameter %q: expected %s", name, strings.Join(known, ", "))
		}
	}
	err = parseParams(&f, query, nil)
	return f, err
}

type jobListParams struct {
	jobFilter
	fieldsParams
	Description string `query:"description" doc:"part of the description, ignoring case"`
	Sort        string `query:"_sort" values:"id,name,displayname,display_name,schedule,owner,success_count,error_count,last_success,last_error,last_run,next"`
	listParams
}

// dkronSortFields maps Dkron's sort fields to ours.
var dkronSortFields = map[string]string{"id": "name", "displayname": "display_name"}

func listJobs(c *call, q jobListParams) error {
	client := c.client()
	req, err := q.request(c)
	if err != nil {
		return err
	}
	req.Description = strings.TrimSpace(q.Description)
	req.Sort, req.Descending = cmp.Or(dkronSortFields[q.Sort], q.Sort), q.descending("ASC")
	encode, err := jobEncoder(c, client, q.Fields, nil)
	if err != nil { // invalid fields
		return err
	}
	out := listWriter{c: c}
	defer out.wait() // also after an error: nothing outlives the request
	var failed error
	err = client.JobPages(req, q.page(), func(page []*orrerypb.JobView, total int) bool {
		encode := encode
		out.total = total
		if q.Fields != nil { // some fields need the runs of these jobs
			encode, failed = jobEncoder(c, client, q.Fields, page)
		}
		if failed == nil && len(page) > 0 {
			failed = out.add(func() []byte { return encodeJobs(page, encode) })
		}
		return failed == nil
	})
	if err = cmp.Or(err, failed); err != nil {
		return err
	}
	return out.end()
}

// jobsPerYield is how many jobs are encoded before other goroutines get the processor: a tenth of a millisecond. Go
// would take it away after ten, and a start would wait that long at each actor.
const jobsPerYield = 25

// encodeJobs returns some jobs as a JSON list.
func encodeJobs(page []*orrerypb.JobView, encode func([]byte, *orrerypb.JobView) []byte) []byte {
	text := make([]byte, 0, len(page)*jobBytes)
	for i, v := range page {
		text = encode(append(text, ','), v)
		if i%jobsPerYield == jobsPerYield-1 {
			runtime.Gosched()
		}
	}
	text[0] = '['
	return append(text, ']')
}
