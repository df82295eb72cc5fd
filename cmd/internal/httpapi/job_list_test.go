package httpapi_test

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// A list returns the requested fields, including recent runs.
func TestJobsWithSomeFields(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON(
		"good", "say --token=hunter2 hi\n  there", `"owner":"Anna"`, `"schedule":"0 30 4 * * *"`,
	)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("bad", "fail so", `"owner":"Ben"`)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("long", "hang")).want(201, "")
	for _, path := range []string{"good/run?wait=30s", "good/run?wait=30s", "bad/run?wait=30s", "long/run"} {
		w.a.ask("POST", "/v1/jobs/"+path, "").want(200, "")
	}
	eventually(t, "long runs", func() bool {
		return w.a.ask("GET", "/v1/jobs?running=true", "").header.Get("X-Total-Count") == "1"
	})
	w.a.ask("GET", "/v1/jobs?status=running", "").want(200, `[{"id":"long",`) // as in Dkron
	type some struct {
		api.JobNow
		Name         string  `json:"name"`
		ScheduleText string  `json:"schedule_text"`
		Owner        *string `json:"owner"`
	}
	for _, m := range []*member{w.a, w.b} {
		jobs := as[[]some](
			m.ask("GET", "/v1/jobs?fields=name,schedule_text,recent,running,waiting,command&_start=0&_end=50", "").
				want(200, ""),
		)
		if len(jobs) != 3 || jobs[0].Name != "bad" || jobs[0].Owner != nil || len(jobs[0].Recent) != 1 ||
			jobs[0].Recent[0].State != "failed" || jobs[0].Recent[0].Reason != "exit" {
			t.Errorf("%s: bad is %+v", m.name, jobs[0])
		}
		good := jobs[1]
		if len(good.Recent) != 2 || good.Recent[0].ID <= good.Recent[1].ID || good.Recent[0].At.IsZero() ||
			good.Command != "say --token=[redacted] hi there" || !strings.Contains(good.ScheduleText, "04:30") {
			t.Errorf("%s: good is %+v", m.name, good)
		}
		if long := jobs[2]; long.Running != 1 || long.Recent[0].State != "running" || long.Recent[0].Took != 0 {
			t.Errorf("%s: long is %+v", m.name, long)
		}
		one := m.ask("GET", "/v1/jobs/good?fields=name,running", "").want(200, `{"name":"good","running":0}`)
		if one.header.Get("ETag") == "" {
			t.Error("no ETag")
		}
		m.ask("GET", "/v1/jobs?fields=name&search=ANNA", "").want(200, `[{"name":"good"}]`)
		m.ask("GET", "/v1/jobs?fields=name&owner=Ben&executor=shell", "").want(200, `[{"name":"bad"}]`)
		m.ask("GET", "/v1/jobs?fields=name&search=nothing", "").want(200, `[]`)
		m.ask("GET", "/v1/jobs/good?fields=name,running,name", "").want(200, `{"name":"good","running":0}`)
		m.ask("GET", "/v1/jobs?fields=nam", "").want(400, "did you mean name?")
		m.ask("GET", "/v1/jobs?fields=", "").want(400, "expected comma-separated names")
		m.ask("GET", "/v1/jobs/nobody?fields=name", "").want(404, "")
	}
}

// A caller that cannot see secrets cannot search by them.
func TestSearchDoesNotFindSecrets(t *testing.T) {
	w := newWorld(t, withTokens)
	w.a.ask("POST", "/v1/jobs", jobJSON("good", "say --token=hunter2"), "Authorization: Bearer "+secret+"write").
		want(201, "")
	w.a.ask("GET", "/v1/jobs?fields=name&search=hunter", "", "Authorization: Bearer "+secret+"read").want(200, `[]`)
	w.a.ask("GET", "/v1/jobs?metadata[team]=a", "", with("read")).want(200, `[]`)
	w.a.ask("GET", "/v1/jobs?metadata[password]=a", "", with("read")).want(403, "may be a secret")
	w.a.ask("GET", "/v1/jobs?fields=name&search=hunter", "", "Authorization: Bearer "+secret+"write").want(200, `good`)
}
