package httpapi_test

import (
	"fmt"
	"net/http/httptest"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/store/storetest"
)

func withJobs(b *testing.B, n int, more ...string) *world {
	w := newWorld(b)
	for from := 0; from < n; from += 1000 {
		var jobs []string
		for i := from; i < min(n, from+1000); i++ {
			jobs = append(jobs, jobJSON(
				fmt.Sprintf("job-%06d", i),
				"/usr/local/bin/backup --all --quiet",
				append(more,
					`"owner":"somebody","tags":{"role":"web:1"},"metadata":{"team":"infra"}`,
					`"schedule":"0 30 4 * * *"`,
				)...,
			))
		}
		w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(jobs, ",")+"]").want(200, "")
	}
	return w
}

func BenchmarkListJobs(b *testing.B) {
	w := withJobs(b, 10_000)
	for name, query := range map[string]string{
		"all of 10000":     "",
		"by next due time": "?_sort=next",
		"a page":           "?_start=5000&_end=5050",
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				answer := httptest.NewRecorder()
				w.a.api.ServeHTTP(answer, httptest.NewRequest("GET", "http://127.0.0.1/v1/jobs"+query, nil))
				if answer.Code != 200 {
					b.Fatal(answer.Body)
				}
			}
		})
	}
}

// BenchmarkRights lists the same 10,000 jobs for a caller that sees everything, and so is not filtered, and for one
// that has a role only in their scope. They alternate, so that other load affects both alike.
func BenchmarkRights(b *testing.B) {
	w := &teams{world: withJobs(b, 10_000, `"scope":"shop"`)}
	w.a.api.Auth.SetTokens(tokens(b, auth.TokenLine("boss", "admin", secret+"admin")))
	w.apply("{scope: shop, run_as: any}")
	callers := []string{secret + "admin", w.token("ci", "shop", "write").Token}
	var took [2][]float64
	for b.Loop() {
		for i, token := range callers {
			runtime.GC()
			start := time.Now()
			if answer := w.try(w.a, token, "GET", "/v1/jobs", ""); answer.Header().Get("X-Total-Count") != "10000" {
				b.Fatal(answer.Code)
			}
			took[i] = append(took[i], time.Since(start).Seconds()*1000)
		}
	}
	for i, name := range []string{"unchecked", "checked"} {
		slices.Sort(took[i])
		b.ReportMetric(took[i][0], name+"-best-ms")
		b.ReportMetric(took[i][len(took[i])/2], name+"-median-ms")
	}
}

func BenchmarkPutJob(b *testing.B) {
	w := newWorld(b)
	b.SetParallelism(16)
	b.RunParallel(func(pb *testing.PB) {
		body := jobJSON("a", "true")
		for i := 0; pb.Next(); i++ {
			answer := httptest.NewRecorder()
			w.a.api.ServeHTTP(answer, httptest.NewRequest(
				"POST",
				"http://127.0.0.1/v1/jobs",
				strings.NewReader(strings.Replace(body, `"a"`, fmt.Sprintf(`"a%p-%d"`, pb, i%100), 1)),
			))
			if answer.Code != 201 {
				b.Error(answer.Body)
			}
		}
	})
}

// BenchmarkPages measures the requests of the web interface, on a member with 10,000 jobs and 1,000,000 executions.
func BenchmarkPages(b *testing.B) {
	state, err := storetest.Busy(10_000, 100, time.Now().Add(time.Hour)) // so that nothing is due meanwhile
	if err != nil {
		b.Fatal(err)
	}
	w := newWorldOn(b, state)
	const row = "fields=name,displayname,schedule_text,owner,status,next,recent,running,waiting,command&_end=50"
	for _, bench := range []struct{ name, path string }{
		{"a page of 50 jobs", "/v1/jobs?" + row},
		{"by next due time", "/v1/jobs?_sort=next&" + row},
		{"by a search", "/v1/jobs?search=team%207&" + row},
		{"that failed", "/v1/jobs?status=failed&" + row},
		{"a job", "/v1/jobs/team-7.report-000007?" + row},
		{"a chain of 100", "/v1/jobs/chain-050/chain"},
		{"the latest 100 executions", "/v1/executions?limit=100&output_size_limit=1"},
		{"those that failed", "/v1/executions?limit=100&output_size_limit=1&state=failed,lost"},
		{
			"what is due in a week",
			"/v1/upcoming?step=1h&from=" + time.Now().UTC().Format(time.RFC3339) +
				"&to=" + time.Now().Add(7*24*time.Hour).UTC().Format(time.RFC3339),
		},
		{"an uncached overview", "/v1/overview"},
	} {
		b.Run(bench.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				api := w.a.api
				if bench.path == "/v1/overview" {
					api = httpapi.New(w.a, httpapi.Options{}) // with an empty cache
				}
				w.get(b, api, bench.path)
			}
		})
	}
}

// get sends a request without a connection.
func (w *world) get(b *testing.B, api *httpapi.API, path string) {
	answer := httptest.NewRecorder()
	api.ServeHTTP(answer, httptest.NewRequest("GET", "http://127.0.0.1"+path, nil))
	if answer.Code != 200 {
		b.Fatal(answer.Body)
	}
}

// BenchmarkBulk disables and re-enables a thousand jobs, each as a separate change.
func BenchmarkBulk(b *testing.B) {
	w := withJobs(b, 1000)
	for i := 0; b.Loop(); i++ {
		done := w.a.bulk(
			`{"action":"` + []string{"disable", "enable"}[i%2] + `","filter":"","expected":` + strconv.Itoa(1000) + `}`,
		)
		if done.Done != 1000 {
			b.Fatalf("%d were changed", done.Done)
		}
	}
	b.ReportMetric(float64(b.N)*1000/b.Elapsed().Seconds(), "jobs/s")
}
