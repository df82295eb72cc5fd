package httpapi_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestJobLifecycle(t *testing.T) {
	w := newWorld(t)
	r := w.a.ask(
		"POST", "/v1/jobs", jobJSON("backup", "true", `"tags":{"role":"web:1"}`, `"retries":2`),
	)
	r.want(201, `"name":"backup"`)
	for name, want := range map[string]string{
		"Location":     "/v1/jobs/backup",
		"X-Whom":       "a",
		"ETag":         `"1"`,
		"Content-Type": "application/json; charset=utf-8",
	} {
		if r.header.Get(name) != want {
			t.Errorf("%s: %q, want %q", name, r.header.Get(name), want)
		}
	}
	if r.header.Get("X-Orrery-Index") == "" {
		t.Errorf("headers %v", r.header)
	}
	created := as[api.Job](r)
	if created.ID != "backup" || created.Concurrency != "allow" || created.Retries != 2 ||
		created.Status != "" || created.Version != 1 || created.CreatedAt.IsZero() {
		t.Errorf("%+v", created)
	}
	for _, null := range []string{
		`"metadata":null`, `"dependent_jobs":null`, `"processors":{}`,
		`"last_success":null`, `"expires_at":null`, `"next":"0001-01-01T00:00:00Z"`,
	} {
		r.want(201, null)
	}
	w.a.ask("GET", "/v1/jobs/backup", "").want(200, `"name":"backup"`)
	pretty := w.a.ask("GET", "/v1/jobs/backup?pretty", "").want(200, "    \"name\": \"backup\",")
	if as[api.Job](pretty).Name != "backup" {
		t.Error("not pretty")
	}
	w.a.ask("GET", "/v1/jobs/nobody", "").want(404, `no job "nobody"`)
	w.a.ask("PUT", "/v1/jobs/backup", jobJSON("backup", "true", `"schedule":"@every 1h"`)).want(201, `"version":2`)
	w.a.ask("PATCH", "/v1/jobs", jobJSON("backup", "true")).want(201, `"version":3`)

	toggled := w.a.ask("POST", "/v1/jobs/backup/toggle", "").want(200, `"disabled":true`)
	if toggled.header.Get("Location") == "" {
		t.Error("no Location")
	}
	w.a.ask("POST", "/v1/jobs/backup/toggle", "").want(200, `"disabled":false`)
	w.a.ask("DELETE", "/v1/jobs/backup", "").want(200, `"name":"backup"`)
	w.a.ask("DELETE", "/v1/jobs/backup", "").want(404, "no job")
	for _, path := range []string{"/toggle", "/run", ""} {
		w.a.ask("POST", "/v1/jobs/backup"+path, "").want(404, "no job")
	}
}

// A write that took effect is reported as successful, with its version, whatever others do to the job before the
// response.
func TestWriteSucceedsDespiteLaterChanges(t *testing.T) {
	changed := func(w *world) error {
		w.b.ask("POST", "/v1/jobs/backup/toggle", "").want(200, `"version":3`)
		return nil
	}
	deleted := func(w *world) error {
		w.b.ask("DELETE", "/v1/jobs/backup", "").want(200, "")
		return nil
	}
	leaderless := func(*world) error { return check.Errorf(check.Unavailable, "nobody leads") }
	for name, test := range map[string]struct {
		method, path string
		body         string
		between      func(*world) error
		status       int
	}{
		"a put that was followed by another":  {"PUT", "/v1/jobs/backup", jobJSON("backup", "false"), changed, 201},
		"a put that was followed by a delete": {"PUT", "/v1/jobs/backup", jobJSON("backup", "false"), deleted, 201},
		"a put without a leader":              {"PUT", "/v1/jobs/backup", jobJSON("backup", "false"), leaderless, 201},
		"a toggle, and another":               {"POST", "/v1/jobs/backup/toggle", "", changed, 200},
		"a toggle, and a delete":              {"POST", "/v1/jobs/backup/toggle", "", deleted, 200},
		"a toggle without a leader":           {"POST", "/v1/jobs/backup/toggle", "", leaderless, 200},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.a.ask("POST", "/v1/jobs", jobJSON("backup", "true")).want(201, "")
			w.a.between = func() error { return test.between(w) }
			r := w.a.ask(test.method, test.path, test.body).want(test.status, `"version":2`)
			if got := r.header.Get("X-Orrery-Version"); got != "2" {
				t.Errorf("it made version %q, want 2", got)
			}
		})
	}
}

// A job that was written by one member a moment ago can be run and deleted by another.
func TestAMemberThatIsBehindAsksTheLeaderForAJob(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("backup", "true")).want(201, "")
	w.b.behind = true
	w.b.ask("POST", "/v1/jobs/backup/run", "").want(200, `"name":"backup"`)
	w.b.ask("DELETE", "/v1/jobs/backup", "").want(200, `"name":"backup"`)
	w.b.ask("POST", "/v1/jobs/backup/run", "").want(404, "")
}

// A calendar that was written through one member a moment ago can be used through another.
func TestAMemberThatIsBehindAsksTheLeaderForACalendar(t *testing.T) {
	w := raisedWorld(t)
	w.a.ask("PUT", "/v1/calendars/closed", "dates: 12-25").want(200, "")
	w.b.behind = true
	w.b.ask(
		"POST", "/v1/jobs", `{"name": "a", "schedule": "@daily", "command": "true", "days": {"except": ["closed"]}}`,
	).want(201, "")
}

func TestInvalidJobs(t *testing.T) {
	w := newWorld(t)
	for name, test := range map[string]struct {
		body   string
		status int
		text   string
	}{
		"no JSON": {"{", 400, "Unable to parse payload: line 1, column 2: unexpected end of JSON input"},
		"a kind": {
			`{"name":1}`,
			400,
			"Unable to parse payload: line 1, column 9: name: found a JSON number: expected a string in quotes",
		},
		"no name": {jobJSON("", "true"), 400, "Job validation failed: job name: missing"},
		"a name": {
			jobJSON("a b", "true"), 400, "Job validation failed: job name \"a b\": ' ' at byte 1 is not allowed",
		},
		"a payload": {
			jobJSON("a", "true", `"notify":{"after":{"url":"http://x","payload":"{{.Nothing}}"}}`),
			400,
			"Job validation failed: notify.after.payload",
		},
		"a schedule": {jobJSON("a", "true", `"schedule":"sometimes"`), 400, `schedule "sometimes"`},
		"a concurrency": {
			jobJSON("a", "true", `"concurrency":"deny"`),
			400,
			`Job validation failed: concurrency "deny": expected allow or forbid`,
		},
		"an executor": {
			`{"name":"a","schedule":"@daily","executor":"magic"}`,
			400,
			`Job validation failed: executor "magic": no member offers it: expected docker, elsewhere, gcppubsub, grpc, http, kafka, kubernetes, nats, rabbitmq, shell`,
		},
		"an executor, nearly": {
			`{"name":"a","schedule":"@daily","executor":"shel"}`,
			400,
			`Job validation failed: executor "shel": no member offers it; did you mean shell?`,
		},
		"no command": {
			`{"name":"a","schedule":"@daily","executor":"shell"}`,
			400,
			"Job validation failed: executor_config: command: missing",
		},
		"an option": {
			`{"name":"a","schedule":"@daily","executor":"shell","executor_config":{"comand":"date"}}`,
			400,
			`executor_config: "comand": shell has no such option; did you mean command?`,
		},
		"an option's value": {
			`{"name":"a","schedule":"@daily","executor":"http","executor_config":{"url":"http://localhost","expectCode":"fine"}}`,
			400,
			`executor_config: expectCode "fine": expected codes such as`,
		},
		"a processor's option": {
			jobJSON("a", "true", `"processors":{"files":{"logdir":"/tmp"}}`),
			400,
			`processors: files: "logdir": files has no such option; did you mean log_dir?`,
		},
		"an unknown parent": {
			`{"name":"a","parent_job":"nobody","executor":"shell","executor_config":{"command":"true"}}`,
			404,
			"specified parent job not found",
		},
		"itself as parent": {
			`{"name":"a","parent_job":"a","executor":"shell","executor_config":{"command":"true"}}`,
			400,
			"a job cannot run after itself",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := w.a.ask("POST", "/v1/jobs", test.body).want(test.status, test.text)
			if kind := r.header.Get("Content-Type"); kind != "text/plain; charset=utf-8" {
				t.Errorf("%s", kind)
			}
			r = w.a.ask("POST", "/v1/jobs", test.body, "Accept: application/problem+json")
			p := as[api.Problem](r)
			if p.Status != test.status || !strings.Contains(p.Detail, test.text) ||
				p.Type != "urn:orrery:"+string(p.Code) {
				t.Errorf("%+v", p)
			}
		})
	}
	// Only an agent offers it.
	w.a.ask(
		"POST",
		"/v1/jobs",
		`{"name":"b","schedule":"@daily","executor":"grpc","executor_config":{"url":"host:1/a.B/C"}}`,
	).want(201, "")
	r := w.a.ask(
		"POST",
		"/v1/jobs",
		`{"name":"c","schedule":"@daily","executor":"kafka","executor_config":{"brokerAddress":"host:1","topic":"x"}}`,
	)
	r.want(201, "")
	if warning := r.header.Get("Warning"); !strings.Contains(warning, "no alive member offers executor kafka") {
		t.Errorf("the warning is %q", warning)
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("d", "true", `"command":"date"`)).
		want(400, "command and executor_config.command disagree")
	r = w.a.ask(
		"POST",
		"/v1/jobs",
		"name: d\nschedule: '@daily'\ncommand: >\n  cd /srv\n  git pull\n",
		"Content-Type: text/yaml",
	).want(201, "")
	if warning := r.header.Get("Warning"); !strings.Contains(warning, "continues the previous line") {
		t.Errorf("the warning about folded lines is %q", warning)
	}
}

// Every kind of write returns warnings about valid but probably unintended settings.
func TestWarningsReachEveryWrite(t *testing.T) {
	w := newWorld(t)
	slack := jobJSON("a", "true", `"processors":{"slack":{"channel":"#ops"},"splunk":{}}`)
	for _, r := range []reply{
		w.a.ask("POST", "/v1/jobs", slack).want(201, `"slack":{"channel":"#ops"}`),
		w.a.ask("PUT", "/v1/jobs/a", slack).want(201, `"splunk":{}`),
		restoreFile(w.a, "file", "["+slack+"]").want(200, "success create a"),
	} {
		warnings := strings.Join(r.header.Values("Warning"), "\n")
		for _, name := range []string{"slack", "splunk"} {
			if !strings.Contains(
				warnings,
				`job a: processors: \"`+name+`\" is not built in: it only works on members with a plugin of that name`,
			) {
				t.Errorf("the warnings are %s", warnings)
			}
		}
	}
	for _, path := range []string{"/v1/jobs:plan", "/v1/jobs:apply"} {
		plan := as[api.Plan](w.a.ask("POST", path, "["+slack+"]").want(200, ""))
		if len(plan.Changes) != 1 || len(plan.Changes[0].Warnings) != 2 {
			t.Errorf("%s: %+v", path, plan)
		}
	}
	var many []string
	for i := range 100 {
		many = append(many, jobJSON(fmt.Sprint("job", i), "true", `"processors":{"slack":{}}`))
	}
	r := restoreFile(w.a, "file", "["+strings.Join(many, ",")+"]").want(200, "")
	n := len(r.header.Values("Warning"))
	if n != 9 || !strings.Contains(r.header.Values("Warning")[8], "there are more") {
		t.Errorf("%d warnings: %q", n, r.header.Values("Warning"))
	}
}

// In a crowded minute, the job that was created first is placed first. So the order of a list must decide, not
// chance, or a rehearsal could not predict it.
func TestJobsAreCreatedInTheOrderOfTheirList(t *testing.T) {
	for name, create := range map[string]func(w *world, list string){
		"apply":   func(w *world, list string) { w.a.ask("POST", "/v1/jobs:apply", list).want(200, "") },
		"restore": func(w *world, list string) { restoreFile(w.a, "file", list).want(200, "success create") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			var list []string
			var words []job.Job
			for i := range 400 {
				j := job.Job{Name: fmt.Sprintf("job%03d", i*7%400)}
				var need []string
				if i%10 == 3 {
					j.Needs = []job.Need{{Job: fmt.Sprintf("job%03d", (i+5)*7%400)}}
					need = append(need, `"parent_job":"`+j.Needs[0].Job+`"`)
				}
				words, list = append(words, j), append(list, jobJSON(j.Name, "true", need...))
			}
			create(w, "["+strings.Join(list, ",")+"]")
			response, err := w.a.Ask(t.Context(), &orrerypb.Request{
				Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}},
			})
			if err != nil {
				t.Fatal(err)
			}
			views := response.GetJobs()
			slices.SortFunc(views, func(a, b *orrerypb.JobView) int {
				return cmp.Compare(a.GetState().GetUid(), b.GetState().GetUid())
			})
			var created, rehearsed []string
			for _, v := range views {
				created = append(created, v.GetState().GetName())
			}
			for _, j := range (rehearse.Rehearsal{}).PutAll(words).Jobs {
				rehearsed = append(rehearsed, j.Name)
			}
			if !slices.Equal(created, rehearsed) {
				t.Errorf("they were created as\n%v\nand are rehearsed as\n%v", created, rehearsed)
			}
		})
	}
}

func TestAJobWithSeveralSchedules(t *testing.T) {
	w := newWorld(t)
	body := `{"name":"a","schedule":["0 9 * * MON-FRI","0 12 * * SAT"],"executor":"shell","executor_config":{"command":"true"}}`
	w.a.ask("POST", "/v1/jobs", body).want(201, `"schedule":"0 9 * * MON-FRI; 0 12 * * SAT"`).
		want(201, `"schedule_text":"at 09:00 on weekdays; at 12:00 on Saturday, the cluster's zone"`)
	w.a.ask("POST", "/v1/jobs:plan", "["+body+"]").want(200, `"action":"none"`)
}

// A job with any valid name can be read, run and deleted.
func TestNamesOfAnyScriptInPaths(t *testing.T) {
	w := newWorld(t)
	name := "резервная-копия"
	path := "/v1/jobs/" + url.PathEscape(name)
	r := w.a.ask("POST", "/v1/jobs", jobJSON(name, "true")).want(201, `"name":"`+name+`"`)
	if r.header.Get("Location") != path {
		t.Errorf("it is at %s", r.header.Get("Location"))
	}
	w.a.ask("PUT", path, jobJSON(name, "true", `"retries":1`)).want(201, `"retries":1`)
	w.a.ask("GET", path, "").want(200, `"name":"`+name+`"`)
	w.a.ask("POST", path+"/run?wait=30s", "").want(200, `"success_count":1`)
	w.a.ask("GET", path+"/executions", "").want(200, `"job_name":"`+name+`"`)
	w.a.ask("GET", "/v1/jobs?q="+url.QueryEscape("копия"), "").want(200, `"name":"`+name+`"`)
	w.a.ask("DELETE", path, "").want(200, "")
	w.a.ask("GET", path, "").want(404, "")
}

// An empty concurrency is returned as sent, as in Dkron; a missing one is allow.
func TestEmptyConcurrencyComesBack(t *testing.T) {
	w := newWorld(t)
	for sent, want := range map[string]string{
		`"owner":""`:                         "allow",
		`"concurrency":null`:                 "allow",
		`"concurrency":"allow"`:              "allow",
		`"concurrency":"forbid"`:             "forbid",
		`"concurrency":""`:                   "",
		`"concurrency":"","overlap":"queue"`: "",
	} {
		shown := w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", sent, `"labels":{"a":"b"}`)).
			want(201, `"concurrency":"`+want+`"`)
		w.a.ask("PUT", "/v1/jobs/a", shown.body).want(201, `"concurrency":"`+want+`"`)
		w.a.ask("GET", "/v1/jobs/a", "").want(200, `"labels":{"a":"b"}`)
		w.a.ask("POST", "/v1/jobs:plan", "["+shown.body+"]").want(200, `"action":"none"`)
	}
}

func TestNeededJobIsNotDeleted(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("parent", "true")).want(201, "")
	w.a.ask(
		"POST",
		"/v1/jobs",
		`{"name":"child","parent_job":"parent","schedule":"@every 1s","executor":"shell","executor_config":{"command":"true"}}`,
	).want(201, `"parent_job":"parent"`)
	w.a.ask("GET", "/v1/jobs/parent", "").want(200, `"dependent_jobs":["child"]`)
	w.a.ask("DELETE", "/v1/jobs/parent", "").want(404, "has dependents: child")
	r := w.a.ask("DELETE", "/v1/jobs/parent", "", "Accept: application/problem+json").want(409, "")
	if p := as[api.Problem](r); !slices.Equal(p.Dependents, []string{"child"}) || p.Code != "conflict" {
		t.Errorf("%+v", p)
	}
}

func TestIfMatch(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "false"), `If-Match: "1"`).want(201, `"version":2`)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), `If-Match: "1"`).want(412, "")
	w.a.ask("POST", "/v1/jobs/a/toggle", "", `If-Match: "1"`).want(412, "")
	w.a.ask("DELETE", "/v1/jobs/a", "", `If-Match: "1"`).want(412, "")
	w.a.ask("DELETE", "/v1/jobs/a", "", `If-Match: soon`).want(400, "If-Match soon: expected an ETag")
	w.a.ask("DELETE", "/v1/jobs/a", "", `If-Match: "2"`).want(200, "")
}

func TestIdempotencyKey(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	first := w.a.ask("POST", "/v1/jobs/a/run", "", "Idempotency-Key: k1").want(200, "").header.Get("X-Orrery-Execution")
	again := w.a.ask("POST", "/v1/jobs/a/run", "", "Idempotency-Key: k1").want(200, "").header.Get("X-Orrery-Execution")
	other := w.a.ask("POST", "/v1/jobs/a/run", "", "Idempotency-Key: k2").want(200, "").header.Get("X-Orrery-Execution")
	if first == "" || first != again || first == other {
		t.Errorf("executions %q, %q, %q", first, again, other)
	}
	w.a.ask("DELETE", "/v1/jobs/a", "", "Idempotency-Key: k3").want(200, "")
	w.a.ask("DELETE", "/v1/jobs/a", "", "Idempotency-Key: k3").want(200, `"name":"a"`)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), "X-Orrery-Issued: yesterday").want(400, "expected a time such as")
}

func TestListsOfJobs(t *testing.T) {
	w := newWorld(t)
	for i, name := range []string{"c", "a", "e", "b", "d"} {
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "true", fmt.Sprintf(
			`"displayname":"Job %d","disabled":%v,"metadata":{"team":"t%d","all":"x"}`,
			5-i, i%2 == 1, i%2,
		))).want(201, "")
	}
	w.a.ask("POST", "/v1/jobs/a/run?wait=30s", "").want(200, `"status":"success"`)
	for query, want := range map[string]string{
		"":                                "abcde",
		"?_sort=id":                       "abcde",
		"?_sort=name&_order=DESC":         "edcba",
		"?_sort=displayname":              "dbeac",
		"?_sort=display_name&_order=desc": "caebd",
		"?_sort=success_count&_order=DESC&_end=1": "a",
		"?_start=1&_end=3":                        "bc",
		"?_start=3":                               "de",
		"?_start=2&_end=2":                        "",
		"?_start=5":                               "",
		"?_end=100":                               "abcde",
		"?q=Job+5":                                "c",
		"?q=b":                                    "abcde", // in Job, too
		"?status=success":                         "a",
		"?status=untriggered":                     "bcde",
		"?status=partially_failed":                "",
		"?disabled=true":                          "ab",
		"?disabled=false":                         "cde",
		"?metadata[team]=t1":                      "ab",
		"?metadata[team]=t1&metadata[all]=x":      "ab",
		"?metadata[team]=t1&metadata[all]=y":      "",
		"?metadata%5Bteam%5D=t1&consistent":       "ab",
		"?_sort=next&_start=0&_end=5&pretty":      "abcde",
	} {
		r := w.a.ask("GET", "/v1/jobs"+query, "")
		var names string
		for _, j := range as[[]api.Job](r.want(200, "[")) {
			names += j.Name
		}
		if names != want {
			t.Errorf("%s: %q, want %q", query, names, want)
		}
		if strings.HasPrefix(query, "?_start") || strings.HasPrefix(query, "?_end") {
			if total := r.header.Get("X-Total-Count"); total != "5" {
				t.Errorf("%s: total %s", query, total)
			}
		}
	}
	for query, text := range map[string]string{
		"?_start=6":        "is past the",
		"?_start=x":        "_start",
		"?_start=3&_end=2": "_end 2: expected at least _start, 3",
		"?_start=-1":       "_start",
		"?_sort=color":     "unknown sort",
		"?_order=up":       "expected ASC or DESC",
		"?status=odd":      "unknown status",
		"?disabled=maybe":  "expected true or false",
	} {
		w.a.ask("GET", "/v1/jobs"+query, "").want(400, text)
	}
}

// Pages are joined, with each job once.
func TestListsLongerThanAPage_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	w := newWorld(t)
	var jobs []string
	for i := range 2345 {
		jobs = append(jobs, jobJSON(fmt.Sprintf("job-%04d", i), "true"))
	}
	for some := range slices.Chunk(jobs, 200) { // under the race detector, one write of all outlasts its timeout
		w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(some, ",")+"]").want(200, `"applied":true`)
	}
	for query, n := range map[string]int{
		"":                      2345,
		"?_sort=next":           2345,
		"?_start=900&_end=2100": 1200,
		"?_order=DESC":          2345,
	} {
		r := w.a.ask("GET", "/v1/jobs"+query, "")
		seen := map[string]bool{}
		for _, j := range as[[]api.Job](r) {
			seen[j.Name] = true
		}
		if len(seen) != n || r.header.Get("X-Total-Count") != "2345" {
			t.Errorf("%s: %d jobs of %s", query, len(seen), r.header.Get("X-Total-Count"))
		}
	}
}

func TestRunAndWait(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs?runoncreate", jobJSON("a", "true")).want(201, "")
	eventually(t, "it ran when it was created", func() bool {
		return as[api.Job](w.a.ask("GET", "/v1/jobs/a", "")).SuccessCount == 1
	})
	r := w.a.ask("POST", "/v1/jobs?runoncreate=true", jobJSON("a", "true")).want(201, "")
	if r.header.Get("X-Orrery-Execution") == "" {
		t.Error("it did not run when it was replaced")
	}
	eventually(t, "it ran when it was replaced", func() bool {
		return as[api.Job](w.a.ask("GET", "/v1/jobs/a", "")).SuccessCount == 2
	})
	if r := w.a.ask(
		"POST", "/v1/jobs/a?wait=30s", "",
	).want(200, `"success_count":3`); r.header.Get("X-Orrery-Outcome") != "succeeded" {
		t.Errorf("%v", r.header)
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("bad", "false")).want(201, "")
	if r := w.a.ask(
		"POST", "/v1/jobs/bad/run?wait=30s", "",
	).want(200, `"status":"failed"`); r.header.Get("X-Orrery-Outcome") != "failed" {
		t.Errorf("%v", r.header)
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("once", "true", `"ephemeral":true`)).want(201, "")
	w.a.ask("POST", "/v1/jobs/once/run?wait=30s", "").want(200, `"name":"once"`)
	w.a.ask("POST", "/v1/jobs", jobJSON("long", "hang")).want(201, "")
	if r := w.a.ask("POST", "/v1/jobs/long?wait=50ms", "").want(200, ""); r.header.Get("X-Orrery-Outcome") != "" {
		t.Errorf("%v", r.header)
	}
	w.a.ask("POST", "/v1/jobs/long?wait=ever", "").want(400, "expected a duration")
}

// Each job is in the list of exactly one outcome of its last execution.
func TestEveryJobHasAStatus(t *testing.T) {
	m := newWorld(t).a
	for name, command := range map[string]string{
		"cancelled":   "hang",
		"failed":      "false",
		"success":     "true",
		"untriggered": "true",
	} {
		m.ask("POST", "/v1/jobs", jobJSON(name, command)).want(201, "")
		if name != "untriggered" {
			id := m.run(name)
			if name == "cancelled" {
				m.ask("POST", "/v1/jobs/cancelled/executions/"+id+"/cancel", "").want(200, "")
			}
		}
	}
	eventually(t, "all runs have ended", func() bool {
		return len(as[[]api.Job](m.ask("GET", "/v1/jobs?status=untriggered", ""))) == 1
	})
	for _, status := range []string{"cancelled", "failed", "success", "untriggered"} {
		jobs := as[[]api.Job](m.ask("GET", "/v1/jobs?status="+status, "").want(200, ""))
		if len(jobs) != 1 || jobs[0].Name != status || cmp.Or(jobs[0].Status, "untriggered") != status {
			t.Errorf("%s: %+v", status, jobs)
		}
	}
}

func TestNextDueTimes(t *testing.T) {
	w := newWorld(t)
	w.a.ask(
		"POST",
		"/v1/jobs",
		jobJSON("a", "true", `"schedule":"0 30 4 * * *","timezone":"Europe/Berlin"`),
	).want(
		201,
		"",
	)
	dues := as[[]api.Occurrence](w.a.ask("GET", "/v1/jobs/a/next?count=400", ""))
	if len(dues) != 400 || !dues[0].Due.After(time.Now()) || dues[1].Due.Sub(dues[0].Due) > 25*time.Hour {
		t.Errorf("%d due times: %v", len(dues), dues[:2])
	}
	if first := as[api.Job](w.a.ask("GET", "/v1/jobs/a", "")).Next; !first.Equal(dues[0].Due) {
		t.Errorf("next is %s and the first of the preview %s", first, dues[0].Due)
	}
	w.a.ask("GET", "/v1/jobs/a/next?count=5000", "").want(400, "expected a number from 0 to 1000")
	w.a.ask("POST", "/v1/jobs/a/toggle", "").want(200, "")
	w.a.ask("GET", "/v1/jobs/a/next", "").want(200, "[]")
	w.a.ask("GET", "/v1/jobs/b/next", "").want(404, "")
}

func TestPlanAndApply(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("old", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("stays", "true", `"kill_grace":"10s"`)).want(201, "")
	w.a.ask(
		"POST",
		"/v1/jobs",
		`{"name":"child-of-old","parent_job":"old","executor":"shell","executor_config":{"command":"true"}}`,
	).want(201, "")
	list := `{"prune":true,"jobs":[
		{"name":"last","parent_job":"middle","executor":"shell","executor_config":{"command":"true"}},
		{"name":"middle","parent_job":"first","executor":"shell","executor_config":{"command":"true"}},
		` + jobJSON("stays", "true") + `,` + jobJSON("first", "true") + `]}`
	plan := as[api.Plan](w.a.ask("POST", "/v1/jobs:plan", list))
	result, _ := json.Marshal(plan)
	var actions []string
	for _, c := range plan.Changes {
		actions = append(actions, c.Action+" "+c.Name)
	}
	want := []string{"none stays", "create first", "create middle", "create last", "delete child-of-old", "delete old"}
	if !slices.Equal(actions, want) || plan.Applied {
		t.Fatalf("%s\nwant %s", result, want)
	}
	w.a.ask("GET", "/v1/jobs/first", "").want(404, "")
	w.a.ask("POST", "/v1/jobs:apply?dry_run", list).want(200, `"applied":false`)
	w.a.ask("GET", "/v1/jobs/first", "").want(404, "")
	w.a.ask("POST", "/v1/jobs:apply", list).want(200, `"applied":true`)
	if total := w.a.ask("GET", "/v1/jobs", "").header.Get("X-Total-Count"); total != "4" {
		t.Errorf("%s jobs", total)
	}
	again := as[api.Plan](w.a.ask("POST", "/v1/jobs:plan", list))
	if slices.ContainsFunc(again.Changes, func(c api.Change) bool { return c.Action != api.ActionNone }) {
		t.Errorf("%+v", again)
	}
	changed := as[api.Plan](w.a.ask("POST", "/v1/jobs:plan", "["+jobJSON("stays", "false", `"retries":2`)+"]"))
	if len(changed.Changes) != 1 || changed.Changes[0].Action != api.ActionUpdate ||
		!slices.Equal(changed.Changes[0].Fields, []string{"retries", "executor_config"}) {
		t.Errorf("%+v", changed)
	}
	for body, text := range map[string]string{
		"[" + jobJSON("x", "true") + "," + jobJSON("x", "true") +
			"]": `job "x": is in the list twice`,
		"[" + jobJSON("x y", "true") + "," + jobJSON("", "true") + "]":                                 `job "":`,
		`[{"name":"x","parent_job":"nobody","executor":"shell","executor_config":{"command":"true"}}]`: `job "x": specified parent job not found: "nobody"`,
		`[{"name":"x","schedule":"@daily","retries":-1,"executor":"shell"}]`:                           "Job validation failed: job \"x\": retries -1: must not be negative\njob \"x\": executor_config: command: missing",
		`{"prune":true}`: "jobs: missing: prune would delete all jobs",
		`{"prune":true,"jobs":[{"name":"x","parent_job":"first","executor":"shell","executor_config":{"command":"true"}}]}`:                                                                       `specified parent job not found: "first"`,
		`[{"name":"x","needs":[{"job":"y"}],"executor":"shell","executor_config":{"command":"true"}},{"name":"y","needs":[{"job":"x"}],"executor":"shell","executor_config":{"command":"true"}}]`: "needs itself",
		`[` + jobJSON("r1", "true") + `,` + jobJSON("r2", "true") +
			`,{"name":"x","needs":[{"job":"r1"},{"job":"r2"}],"executor":"shell","executor_config":{"command":"true"}}]`: "have no common upstream job",
		"[{]": "Unable to parse payload",
	} {
		w.a.ask("POST", "/v1/jobs:apply", body).want(400, text)
	}
	if total := w.a.ask("GET", "/v1/jobs", "").header.Get("X-Total-Count"); total != "4" {
		t.Errorf("%s jobs", total)
	}
}

// Enabling and disabling are idempotent.
func TestAJobIsEnabledOrDisabled(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"schedule":"@daily"`)).want(201, "")
	for _, test := range []struct {
		verb, shown, version string
	}{
		{"enable", `"disabled":false`, "1"},
		{"disable", `"disabled":true`, "2"},
		{"disable", `"disabled":true`, "2"},
		{"enable", `"disabled":false`, "3"},
	} {
		r := w.a.ask("POST", "/v1/jobs/a/"+test.verb, "").want(200, test.shown)
		if got := r.header.Get("ETag"); got != strconv.Quote(test.version) {
			t.Errorf("%s makes version %s, want %q", test.verb, got, test.version)
		}
	}
	w.a.ask("POST", "/v1/jobs/a/disable", "", `If-Match: "1"`).want(412, "")
	w.a.ask("POST", "/v1/jobs/b/disable", "").want(404, "")
}

// Each error names its limit.
func TestLimitsOfARequest(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	for request, want := range map[string]string{
		"GET /v1/jobs?_start=x":                            `_start "x": expected a number from 0 to`,
		"GET /v1/jobs?_end=x":                              `_end "x": expected a number`,
		"GET /v1/jobs?_start=2&_end=1":                     "_end 1: expected at least _start, 2",
		"GET /v1/jobs?_start=-1":                           "expected a number from 0",
		"GET /v1/jobs?_order=up":                           "expected ASC or DESC",
		"POST /v1/jobs/a/run?wait=-1s":                     "expected a duration from 0 to",
		"GET /v1/jobs/a/next?count=100000":                 "expected a number from 0 to",
		"GET /v1/audit?from=x":                             "from",
		"GET /v1/jobs/a/executions?state=running&_start=9": "_start 9: expected at most 0, the number found",
		"GET /v1/audit?to=x":                               "to",
		"GET /v1/audit?_order=x":                           "_order",
		"GET /v1/audit?_end=x":                             "_end",
	} {
		method, path, _ := strings.Cut(request, " ")
		w.a.ask(method, path, "").want(400, want)
	}
	for header, want := range map[string]int{
		"Idempotency-Key: " + strings.Repeat("k", 200): 200,
		"Idempotency-Key: " + strings.Repeat("k", 201): 400,
		"X-Orrery-Issued: soon":                        400,
		"X-Orrery-Index: x":                            400,
		"X-Orrery-Index: 1":                            200,
	} {
		name, _, _ := strings.Cut(header, ":")
		part := ""
		if want == 400 {
			part = name
		}
		w.a.ask("POST", "/v1/jobs/a/run", "", header).want(want, part)
	}
}

// Each filter finds the one job that differs by it, in a list and in a bulk action.
func TestEachFilterOfJobs(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON(
		"one", "false", `"owner":"Ann"`, `"metadata":{"k":"v"}`, `"labels":{"l":"m"}`, `"displayname":"first"`,
	)).want(201, "")
	w.a.ask("POST", "/v1/jobs/one/run?wait=30s", "").want(200, "")
	w.a.ask("POST", "/v1/jobs/one/disable", "").want(200, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("two", "hang")).want(201, "")
	w.a.run("two")
	eventually(t, "two runs", func() bool { return strings.Contains(w.a.ask("GET", "/v1/busy", "").body, "two") })
	for _, filter := range []string{
		"q=one", "search=ann", "owner=Ann", "metadata[k]=v", "labels[l]=m", "disabled=true", "status=failed", "q=first",
	} {
		w.a.ask("GET", "/v1/jobs?fields=name&"+filter, "").want(200, `[{"name":"one"}]`)
		w.a.ask("POST", "/v1/jobs:bulk", `{"action":"disable","filter":"`+filter+`","expected":1}`).
			want(200, `"job":"one"`)
	}
	for _, filter := range []string{"running", "disabled=false", "search=hang"} {
		w.a.ask("GET", "/v1/jobs?fields=name&"+filter, "").want(200, `[{"name":"two"}]`)
	}
	w.a.ask("GET", "/v1/jobs?executor=http", "").want(200, "[]")
	w.a.ask("GET", "/v1/jobs?disabled=maybe", "").want(400, "expected true or false")
}

func TestVersionsOfAJob(t *testing.T) {
	w := raisedWorld(t, withTokens)
	put := func(definition, token string) { w.a.ask("PUT", "/v1/jobs/a", definition, with(token)).want(201, "") }
	put(`{"name":"a","schedule":"@daily","executor":"shell","executor_config":{"command":"true"}}`, "write")
	put(
		`{"name":"a","schedule":"@hourly","retries":3,"executor":"shell","executor_config":{"command":"true"}}`,
		"admin",
	)
	w.b.ask("POST", "/v1/jobs/a/toggle", "", with("write")).want(200, "")

	var result []string
	for _, v := range as[[]api.Version](w.b.ask("GET", "/v1/jobs/a/versions", "", with("read")).want(200, "")) {
		if v.Written.IsZero() {
			t.Errorf("version %d has no time", v.Version)
		}
		result = append(result, fmt.Sprintf("%d by %s: %v, %s", v.Version, v.By, v.Changed, v.Job.Schedule))
	}
	want := []string{
		"3 by writer: [disabled], @hourly",
		"2 by boss: [schedule retries], @hourly",
		"1 by writer: [], @daily",
	}
	if !slices.Equal(result, want) {
		t.Errorf("got %q, want %q", result, want)
	}
	w.a.ask("GET", "/v1/jobs/none/versions", "", with("read")).want(404, "")
}

// A job that an earlier release accepted can be edited even if one of its values is now invalid. That value cannot
// be copied to a new job, and other errors are still rejected.
func TestAJobOfAnEarlierReleaseCanBeEdited(t *testing.T) {
	for field, spoil := range map[string]func(*job.Job){
		"owner_email":          func(j *job.Job) { j.OwnerEmail = "the ops team" },
		"executor_config: env": func(j *job.Job) { j.ExecutorConfig["env"] = "DSN=user:secret://db@host" },
		"notify.after.payload": func(j *job.Job) {
			j.Notify.After = job.Webhook{URL: "http://127.0.0.1/", Payload: "see secret://db"}
		},
	} {
		t.Run(field, func(t *testing.T) {
			w := newWorld(t)
			old := job.Job{
				Name:           "old",
				Schedule:       "@manually",
				Executor:       "shell",
				ExecutorConfig: map[string]string{"command": "true"},
			}
			spoil(&old)
			w.Machine.Commit(&orrerypb.Command{
				AtNs: 1,
				Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: wire.FromJob(old)}},
			})
			eventually(t, "the job", func() bool { return w.a.ask("GET", "/v1/jobs/old", "").status == 200 })
			stored := w.a.ask("GET", "/v1/jobs/old", "").body
			edited := strings.Replace(stored, `"retries":0`, `"retries":3`, 1)

			r := w.a.ask("PUT", "/v1/jobs/old", edited).want(201, `"retries":3`)
			warnings := strings.Join(r.header.Values("Warning"), "\n")
			if !strings.Contains(warnings, "no longer valid in new jobs: "+field) {
				t.Errorf("warnings: %s", warnings)
			}
			w.a.ask("POST", "/v1/jobs:apply", "["+strings.Replace(stored, `"retries":0`, `"retries":4`, 1)+"]").
				want(200, "update")
			w.a.ask("GET", "/v1/jobs/old", "").want(200, `"retries":4`)

			w.a.ask("POST", "/v1/jobs", strings.ReplaceAll(edited, `"old"`, `"new"`)).want(400, field)
			w.a.ask("PUT", "/v1/jobs/old", strings.Replace(edited, `"command":`, `"comand":"x","command":`, 1)).
				want(400, "")
			w.a.ask("PUT", "/v1/jobs/old", strings.Replace(edited, "@manually", "61 * * * *", 1)).want(400, "")
		})
	}
}
