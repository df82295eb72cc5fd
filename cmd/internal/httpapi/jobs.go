package httpapi

import (
	"bytes"
	"net/http"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var jobRoutes = []operation{{
	method:   "GET",
	path:     "/v1/jobs/{job}",
	id:       "getJob",
	summary:  "get a job",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Job](),
	handler:  withParams(getJob),
}, {
	method:  "GET",
	path:    "/v1/jobs/{job}/definition",
	id:      "definitionOfJob",
	summary: "a job in YAML without defaults, as written by orrery job export",
	needs:   readScope,
	common:  plainRead,
	media:   "text/yaml",
	handler: withParams(showDefinition),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/versions",
	id:       "versionsOfJob",
	summary:  "the latest twenty versions of a job, current one first",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Version](),
	handler:  plain(listVersions),
}}

type fieldsParams struct {
	Fields *string `query:"fields" doc:"comma-separated fields to return: any field of a job, recent (latest executions), running and waiting (numbers of executions), failing (the current streak of failures), attention (why it needs attention) and command (what it runs, in one line)"`
}

func getJob(c *call, q fieldsParams) error {
	view, err := c.client().Job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	encode, err := jobEncoder(c, c.client(), q.Fields, []*orrerypb.JobView{view})
	if err != nil {
		return err
	}
	c.setETag(view.GetState().GetVersion())
	return c.jsonText(http.StatusOK, encode(nil, view))
}

type keysParams struct {
	Keys string `query:"keys" enum:"orrery,dkron" doc:"the keys of the manual, or the fields of the API. Default: dkron"`
}

// showDefinition responds with a job in YAML, without defaults.
func showDefinition(c *call, q keysParams) error {
	client := c.client()
	view, err := client.Job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	text, err := yaml.Marshal(api.Keys(q.Keys).Job(client.Show(view)))
	if err != nil {
		return err
	}
	if !client.SeesSecrets(gateway.ScopeOf(view)) && bytes.Contains(text, []byte(option.Redacted)) {
		text = append([]byte(redactedComment), text...)
	}
	c.setETag(view.GetState().GetVersion())
	return c.yaml(text)
}

// redactedComment is the first comment of a redacted definition.
const redactedComment = "# Your token may not write jobs, so anything that could be a password is hidden,\n" +
	"# including arguments of the command that are not known to be harmless.\n"

func listVersions(c *call) error { return c.reply(plan.Versions(c.client(), c.r.PathValue("job"))) }

// jobBytes is the approximate size of a job in JSON.
const jobBytes = 1 << 10

// showJob responds with a job.
func showJob(c *call, status int, v *orrerypb.JobView) error {
	c.setETag(v.GetState().GetVersion())
	job := c.client().Show(v)
	return c.jsonText(status, job.AppendJSON(make([]byte, 0, jobBytes)))
}

// jobEncoder returns a function that encodes any of views: completely or, if names is set, only those fields.
func jobEncoder(
	call *call, c *gateway.Client, names *string, views []*orrerypb.JobView,
) (func(b []byte, v *orrerypb.JobView) []byte, error) {
	k, err := c.RecentCatalog()
	if err != nil {
		return nil, err
	}
	now := time.Now()
	show := func(v *orrerypb.JobView) api.Job { return k.WithPause(c.Show(v), now) }
	if names == nil {
		return func(b []byte, v *orrerypb.JobView) []byte { j := show(v); return j.AppendJSON(b) }, nil
	}
	fields, err := api.ParseJobFields(*names)
	if err != nil {
		return nil, err
	}
	activity, err := runsFor(c, fields, views)
	var attention map[string][]api.Attention
	if err == nil && fields.Has("attention") {
		attention, err = call.attentionOf(views)
	}
	return func(b []byte, v *orrerypb.JobView) []byte {
		j, now := show(v), api.NowOf(v, activity[v.GetState().GetUid()])
		now.Attention = attention[j.Name]
		if !c.SeesSecrets(gateway.ScopeOf(v)) {
			now = now.WithCommandOf(j)
		}
		if fields.Has("schedule_brief") {
			now.ScheduleBrief = api.BriefSchedule(v)
		}
		return fields.Append(b, j, now)
	}, err
}

// runsFor reads the runs of those jobs for which the fields need them.
func runsFor(c *gateway.Client, fields api.JobFields, views []*orrerypb.JobView) (map[uint64]*orrerypb.JobRuns, error) {
	switch {
	case fields.Has("recent"):
		return c.Runs(views, gateway.RecentRuns)
	case fields.Has("failing"):
		return c.Runs(views, 0)
	case fields.Has("running", "waiting"):
		return c.Runs(
			slices.DeleteFunc(slices.Clone(views), func(v *orrerypb.JobView) bool {
				return v.GetState().GetOpen() == 0
			}),
			0,
		)
	}
	return nil, nil
}
