package httpapi_test

import (
	"crypto/sha512"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func (m *member) bulk(body string, headers ...string) api.BulkDone {
	m.t.Helper()
	return as[api.BulkDone](m.ask("POST", "/v1/jobs:bulk", body, headers...).want(200, ""))
}

// Exactly the selected jobs are affected, and each has its own result, in request order.
func TestBulkActsOnSelectedJobs(t *testing.T) {
	w := newWorld(t)
	for n := range 5 {
		w.a.ask("POST", "/v1/jobs", jobJSON(fmt.Sprintf("j%d", n), "true", `"owner":"Anna"`)).want(201, "")
	}
	eventually(t, "the state is raised", func() bool {
		return w.a.ask("DELETE", "/v1/jobs/j4/executions", "").status == 200
	})
	ran := w.a.bulk(`{"action":"run","jobs":["j3","nobody","j1"]}`)
	if ran.Done != 2 || ran.Failed != 1 || outcomes(ran) != "j3+ nobody-not_found j1+" ||
		ran.Results[0].Execution == "" || ran.Results[0].Execution == ran.Results[2].Execution {
		t.Errorf("ran %+v", ran)
	}
	off := w.b.bulk(`{"action":"disable","filter":"owner=Anna&search=j","expected":5}`)
	if outcomes(off) != "j0+ j1+ j2+ j3+ j4+" {
		t.Errorf("disabled %+v", off)
	}
	w.a.ask("GET", "/v1/jobs?disabled=true&fields=name", "").
		want(200, `j0"},{"name":"j1"},{"name":"j2"},{"name":"j3"},{"name":"j4`)
	if on := w.a.bulk(`{"action":"enable","jobs":["j0","j2"]}`); outcomes(on) != "j0+ j2+" {
		t.Errorf("enabled %+v", on)
	}
	if off := w.a.bulk(`{"action":"disable","jobs":["j0","j1"]}`); off.Results[0].Unchanged ||
		!off.Results[1].Unchanged || off.Done != 2 {
		t.Errorf("j1 was already disabled: %+v", off)
	}
	w.a.bulk(`{"action":"enable","jobs":["j0"]}`)
	w.a.ask("POST", "/v1/jobs:bulk", `{"action":"delete","filter":"disabled=true","expected":5}`).
		want(409, "matches 3 jobs instead of 5")
	rows := as[[]api.AuditRow](w.a.ask("GET", "/v1/audit?job=j2", "").want(200, ""))
	if len(rows) != 3 { // written, disabled, enabled
		t.Errorf("the audit has of j2 %+v", rows)
	}
}

// Jobs that need each other are deleted together, whatever the order.
func TestBulkDeletesChains(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	for _, pair := range []string{"ab", "bc", "cd"} {
		w.a.ask("POST", "/v1/jobs", jobJSON(pair[1:], "true", `"schedule":""`, fmt.Sprintf(`"parent_job":%q`, pair[:1]))).
			want(201, "")
	}
	if gone := w.a.bulk(`{"action":"delete","jobs":["a","b"]}`); outcomes(gone) != "a-conflict b-conflict" {
		t.Errorf("deleted a job that others need: %+v", gone)
	}
	if gone := w.a.bulk(`{"action":"delete","jobs":["a","c","b","d"]}`); outcomes(gone) != "a+ c+ b+ d+" {
		t.Errorf("deleted %+v", gone)
	}
	w.a.ask("GET", "/v1/jobs", "").want(200, "[]")
}

// A retry with the same key gets the same response, and nothing is done twice.
func TestBulkIsDoneOnceForEachKey(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("b", "true")).want(201, "")
	for _, body := range []string{`{"action":"run","jobs":["a","b"]}`, `{"action":"delete","filter":"","expected":2}`} {
		first, again := w.a.bulk(body, "Idempotency-Key: "+body[11:14]), w.a.bulk(body, "Idempotency-Key: "+body[11:14])
		if first.Done != 2 || fmt.Sprint(first) != fmt.Sprint(again) {
			t.Errorf("%s: got %+v, then %+v", body, first, again)
		}
	}
}

// Any member can serve a retry, with the jobs that the filter matched on the first try, for any form of key.
func TestAnyMemberRepeatsAFilteredBulk(t *testing.T) {
	w := newWorld(t)
	var want []string
	for n := range 300 { // with long names: their list needs more than one entry of the log
		name := fmt.Sprintf("%0120x", sha512.Sum512(fmt.Append(nil, n)))[:120]
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "true", `"owner":"Anna"`)).want(201, "")
		want = append(want, name+"+")
	}
	slices.Sort(want)
	const body = `{"action":"delete","filter":"owner=Anna","expected":300}`
	for i, m := range []*member{w.a, w.b, w.a} {
		done := strings.Fields(outcomes(m.bulk(body, "Idempotency-Key: monthly/")))
		if !slices.Equal(slices.Sorted(slices.Values(done)), want) {
			t.Errorf("request %d, to %s, did %d", i, m.name, len(done))
		}
	}
	w.b.ask("POST", "/v1/jobs:bulk", `{"action":"run","filter":"","expected":0}`, "Idempotency-Key: monthly/").
		want(409, "already used with the filter")
	w.a.ask("POST", "/v1/jobs:bulk", body, "Idempotency-Key: other").want(409, "matches 0 jobs instead of 300")
}

func outcomes(d api.BulkDone) string {
	var all []string
	for _, r := range d.Results {
		if r.Done {
			all = append(all, r.Job+"+")
		} else {
			all = append(all, r.Job+"-"+string(r.Code))
		}
	}
	return strings.Join(all, " ")
}

func TestBulkRejectsAmbiguousRequests(t *testing.T) {
	w := newWorld(t, withTokens)
	names := strings.Repeat(`"x",`, 10_000) + `"x"`
	for _, test := range []struct {
		scope, body string
		status      int
		want        string
	}{
		{"run", `{"action":"run","jobs":["a"]}`, 200, "not_found"},
		{"run", `{"action":"delete","jobs":["a"]}`, http.StatusForbidden, "needs the role write"},
		{"read", `{"action":"run","jobs":["a"]}`, http.StatusForbidden, "needs the role"},
		{"write", `{"action":"stop","jobs":["a"]}`, 400, "expected run, retry, enable, disable or delete"},
		{"write", `{"action":"run"}`, 400, "jobs: missing"},
		{"write", `{"action":"run","jobs":["a","a"]}`, 400, "each job once"},
		{"write", `{"action":"run","jobs":[` + names + `]}`, 400, "10001 jobs: expected at most 10000"},
		{"write", `{"action":"run","filter":""}`, 400, "expected: missing"},
		{"write", `{"action":"run","filter":"","jobs":[],"expected":0}`, 400, "one of them"},
		{"write", `{"action":"run","filter":"statsu=failed","expected":0}`, 400, `unknown parameter "statsu"`},
		{"write", `{"action":"run","filter":"status=odd","expected":0}`, 400, "unknown status"},
		{"write", `{"action":"run","filter":"status=failed","expected":0}`, 200, `"results":[]`},
	} {
		w.a.ask("POST", "/v1/jobs:bulk", test.body, "Authorization: Bearer "+secret+test.scope).
			want(test.status, test.want)
	}
}

// pauseWrites waits until the state version supports two separate pauses.
func (m *member) pauseWrites() {
	m.t.Helper()
	eventually(m.t, "writes are paused, and the schedule is not", func() bool {
		m.ask("POST", "/v1/pause", "").want(200, `{"paused":true}`)
		if !as[api.Paused](m.ask("GET", "/v1/schedule", "")).Paused {
			return true
		}
		m.ask("POST", "/v1/unpause", "").want(200, "")
		return false
	})
}

// Dkron's pause blocks writes to jobs; everything else continues.
func TestPauseOfWrites(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"schedule":"@every 1s"`)).want(201, "")
	w.b.ask("GET", "/v1/pause", "").want(200, `{"paused":false}`)
	w.a.pauseWrites()
	w.a.ask("GET", "/v1/pause", "").want(200, `{"paused":true}`)
	w.a.ask("GET", "/v1/schedule", "").want(200, `{"paused":false}`)
	for _, write := range []reply{
		w.a.ask("POST", "/v1/jobs", jobJSON("b", "true")),
		w.a.ask("PATCH", "/v1/jobs", jobJSON("a", "true")),
		w.a.ask("PUT", "/v1/jobs/a", jobJSON("a", "true")),
		restoreFile(w.a, "file", "["+jobJSON("b", "true")+"]"),
	} {
		if write.want(503, "New job submissions are currently paused").header.Get("Retry-After") == "" {
			t.Error("no Retry-After")
		}
	}
	const problems = "Accept: application/problem+json"
	is := jobJSON("a", "true", `"schedule":"@every 1s"`)
	r := w.a.ask("POST", "/v1/jobs:apply", "["+is+","+jobJSON("b", "true")+"]", problems).
		want(503, "orrery resume --writes")
	if r.header.Get("Retry-After") != "60" || strings.Contains(r.body, " of ") {
		t.Errorf("again after %s s: %s", r.header.Get("Retry-After"), r.body)
	}
	w.a.ask("POST", "/v1/jobs:apply", "["+is+"]").want(200, `"applied":true`) // already paused
	w.a.ask("POST", "/v1/jobs", jobJSON("b", "true"), problems).want(503, "orrery resume --writes")
	w.a.ask("POST", "/v1/jobs/a/run", "").want(200, "")
	before := as[api.Job](w.a.ask("GET", "/v1/jobs/a", "")).SuccessCount
	eventually(t, "the schedule continues", func() bool {
		return as[api.Job](w.a.ask("GET", "/v1/jobs/a", "")).SuccessCount > before+1
	})
	w.a.ask("POST", "/v1/unpause", "").want(200, `{"paused":false}`)
	w.a.ask("POST", "/v1/jobs", jobJSON("b", "true")).want(201, "")
}

func TestPauseOfTheSchedule(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"schedule":"@every 1s"`, `"misfire":"skip"`)).want(201, "")
	w.a.pauseWrites()
	w.a.ask("POST", "/v1/unpause", "").want(200, "")
	w.a.ask("POST", "/v1/schedule/pause", "").want(200, `{"paused":true}`)
	w.b.ask("GET", "/v1/schedule", "").want(200, `{"paused":true}`)
	w.a.ask("GET", "/v1/pause", "").want(200, `{"paused":false}`)
	next := func() time.Time { return as[api.Job](w.a.ask("GET", "/v1/jobs/a", "")).Next }
	w.a.ask("POST", "/v1/jobs", jobJSON("b", "true")).want(201, "") // only the schedule is paused
	eventually(t, "a due time passes", func() bool { return next().Before(time.Now().Add(-time.Second)) })
	w.a.ask("POST", "/v1/schedule/resume", "").want(200, `{"paused":false}`)
	eventually(t, "the schedule continues", func() bool { return next().After(time.Now()) })
}
