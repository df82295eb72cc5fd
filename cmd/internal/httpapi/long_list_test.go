package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// Pages are joined into one list, whether it is buffered or, beyond 4 MiB, streamed.
func TestALongListOfJobs_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	const jobs = 4500
	w := newWorld(t)
	var all []string
	for i := range jobs {
		all = append(all, jobJSON(fmt.Sprintf("job-%04d", i), "true", `"description":"`+strings.Repeat("x", 1000)+`"`))
	}
	for some := range slices.Chunk(all, 500) {
		w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(some, ",")+"]").want(200, "")
	}
	if compressed := w.b.ask("GET", "/v1/jobs", "").want(200, ""); len(as[[]struct{}](compressed)) != jobs {
		t.Error("a compressed stream through a worker is incomplete")
	}
	for query, want := range map[string]struct {
		first, length int
		streamed      bool
	}{
		"":                                     {0, jobs, true},
		"fields=name":                          {0, jobs, false},
		"fields=name,running,attention&pretty": {0, jobs, false},
		"fields=name&_sort=last_run&_start=700&_end=3000": {700, 2300, false},
	} {
		r := w.a.ask("GET", "/v1/jobs?"+query, "", "Accept-Encoding: identity").want(200, "")
		got := as[[]struct{ Name string }](r)
		if len(got) != want.length || r.header.Get("X-Total-Count") != fmt.Sprint(jobs) ||
			(r.header.Get("Content-Length") == "") != want.streamed {
			t.Errorf("%s: %d jobs, with the headers %v", query, len(got), r.header)
		}
		for i, j := range got {
			if j.Name != fmt.Sprintf("job-%04d", want.first+i) {
				t.Fatalf("%s: job %d is %s", query, i, j.Name)
			}
		}
	}
}

// A server groups jobs by schedule. The groups must count what their jobs count one by one.
func TestUpcomingByGroupsAndByJobs(t *testing.T) {
	w := newWorld(t)
	w.a.ask("PUT", "/v1/calendars/closed", "dates: [2037-03-04]").want(200, "")
	var all []string
	for i := range 240 {
		schedule := []string{"0~2 3 * * *", "~/20 4~5 * * *; 7 7 * * *", "0 3 * * *", "@every 7h"}[i%4]
		more := [][]string{
			nil,
			{`"timezone":"Asia/Tokyo"`},
			{`"compat":"dkron"`},
			{`"metadata":{"orrery/scope":"shop"}`},
			{`"disabled":true`},
		}[i%5]
		if i%4 == 2 && i%3 == 0 {
			more = append(more, `"days":{"except":["closed"]}`)
		}
		all = append(all, due(fmt.Sprintf("job-%03d", i*7%240), schedule, more...))
	}
	w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(all, ",")+"]").want(200, "")
	for name, whom := range map[string]string{"some": "jobs: job-1?7", "one": "jobs: job-014", "shop": "scope: shop"} {
		w.a.ask("PUT", "/v1/pauses/"+name, whom+"\nfor: 24h\nfrom: 2037-03-03 00:00").want(200, "")
	}
	count := func(query string) int {
		path := "/v1/upcoming?from=2037-03-03T00:00:00Z&to=2037-03-05T00:00:00Z&" + query
		return as[api.Upcoming](w.a.ask("GET", path, "").want(200, "")).Total
	}
	ofJobs := make([]int, len(all))
	for i := range all {
		ofJobs[i] = count(fmt.Sprintf("job=job-%03d", i))
	}
	for query, selected := range map[string][]int{
		"step=1m": ofJobs, "step=1h&names=30": ofJobs, "job=job-0*": ofJobs[:100], "search=JOB-2": ofJobs[200:],
	} {
		want := 0
		for _, n := range selected {
			want += n
		}
		if got := count(query); got != want || got == 0 {
			t.Errorf("%s: %d due times, and the jobs have %d", query, got, want)
		}
	}
}
