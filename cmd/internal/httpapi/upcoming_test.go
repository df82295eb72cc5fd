package httpapi_test

import (
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func due(name, schedule string, more ...string) string {
	return strings.Replace(jobJSON(name, "true", more...), "@manually", schedule, 1)
}

func upcoming(w *world, query string) api.Upcoming {
	return as[api.Upcoming](w.a.ask("GET", "/v1/upcoming?"+query, "").want(200, ""))
}

// The night has a DST transition: 01:00 UTC is 03:00 in Berlin.
func TestUpcoming(t *testing.T) {
	w := newWorld(t)
	for _, body := range []string{
		due("nightly", "30 2 * * *", `"timezone":"Europe/Berlin"`), // moved to 01:00
		due("nightly-too", "30 2 * * *", `"timezone":"Europe/Berlin"`),
		due("never-that-night", "30 2 * * *", `"timezone":"Europe/Berlin"`, `"dst":{"gap":"skip"}`),
		due("seconds", "* 0 1 * * *"),
		due("each-hour", "@every 1h", `"starts_at":"2027-03-27T00:20:00Z"`),
		due("until-one", "*/10 * * * *", `"expires_at":"2027-03-28T01:00:00Z"`, `"starts_at":"2027-03-28T00:40:00Z"`),
		due("off", "* * * * *", `"disabled":true`),
		due("zoneless", "30 6 * * *"),
		due("asked", "@manually"),
		`{"name":"child","parent_job":"asked","executor":"shell","executor_config":{"command":"true"}}`,
	} {
		w.a.ask("POST", "/v1/jobs", body).want(201, "")
	}
	at := func(clock string) time.Time {
		t, _ := time.Parse(time.RFC3339, "2027-03-28T"+clock+":00Z")
		return t
	}
	const night = "from=2027-03-28T00:00:12Z&to=2027-03-28T03:00:00Z&step=30m"
	want := api.Upcoming{
		From: at("00:00"), To: at("03:00"), Step: 1800, Total: 67,
		Buckets: []api.Due{
			{At: at("00:00"), Count: 1, Jobs: []string{"each-hour"}},
			{At: at("00:30"), Count: 2, Jobs: []string{"until-one"}},
			{At: at("01:00"), Count: 63, Jobs: []string{"seconds", "each-hour", "nightly", "nightly-too"}},
			{At: at("02:00"), Count: 1, Jobs: []string{"each-hour"}},
		},
		Busiest: []api.Due{{At: at("01:00"), Count: 62, Jobs: []string{"seconds", "nightly", "nightly-too"}}},
		Free: []api.Span{
			{From: at("01:21"), To: at("02:20")},
			{From: at("02:21"), To: at("03:00")},
			{From: at("00:00"), To: at("00:20")},
			{From: at("00:21"), To: at("00:40")},
			{From: at("01:01"), To: at("01:20")},
			{From: at("00:41"), To: at("00:50")},
			{From: at("00:51"), To: at("01:00")},
		},
	}
	for range 2 { // computed, then cached
		if diff := cmp.Diff(want, upcoming(w, night)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
	for query, total := range map[string]int{
		"job=nightly":  1,
		"job=nightly*": 2,
		"job=none":     0,
		"search=HOUR":  3,
		"search=true":  67,
	} {
		if got := upcoming(w, night+"&"+query); got.Total != total || got.Buckets == nil || got.Free == nil {
			t.Errorf("%s: %+v; want %d", query, got, total)
		}
	}
	w.a.ask("POST", "/v1/jobs", due("seconds", "0 0 1 * * *")).want(201, "")
	w.a.ask("POST", "/v1/jobs/each-hour/disable", "").want(200, "")
	if got := upcoming(w, night); got.Total != 5 {
		t.Errorf("after a job was changed and one disabled: %+v", got)
	}
	w.a.ask("POST", "/v1/schedule/pause", "").want(200, "")
	if got := upcoming(w, night); !got.Paused || got.Total != 5 {
		t.Errorf("while the schedule is paused: %+v", got)
	}
	w.a.ask("PUT", "/v1/cluster/config", `{"zone":"Asia/Kolkata"}`).want(200, "")
	if got := upcoming(w, night+"&job=zoneless"); got.Total != 1 || !got.Buckets[0].At.Equal(at("01:00")) {
		t.Errorf("in another zone of the cluster: %+v", got)
	}
	if got := upcoming(w, ""); got.To.Sub(got.From) != 24*time.Hour || got.Step != 300 {
		t.Errorf("by default: %s to %s, %d", got.From, got.To, got.Step)
	}
}

// Many jobs are read in one list, including one that is not due in the period.
func TestUpcomingOfManyJobs(t *testing.T) {
	w := newWorld(t)
	var jobs []string
	for i := range 30 {
		jobs = append(jobs, due(fmt.Sprint("job", i), "@every 1h"))
	}
	w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(jobs, ",")+"]").want(200, "")
	if got := upcoming(w, ""); got.Total != 30*24 {
		t.Errorf("%d due times in a day, want %d", got.Total, 30*24)
	}
}

func TestUpcomingRefuses(t *testing.T) {
	w := newWorld(t)
	for query, want := range map[string]string{
		"from=2027-01-02T00:00&to=2027-01-01T00:00": "expected a time after from",
		"from=2027-01-01T00:00&to=2029-01-01T00:00": "at most 35 days later",
		"step=90s":  "expected whole minutes",
		"step=x":    `step "x": expected a duration`,
		"step=-1m":  "expected a duration from 0 to 840h0m0s",
		"step=841h": "expected a duration from 0 to 840h0m0s",
		"from=2027-01-01T00:00&to=2027-02-01T00:00&step=1m": "expected at least 5m",
		"from=soon": `from "soon": expected a time`,
		"job=%5B":   "expected a name",
		"from=2199-12-31T00:00&to=2300-01-01T00:00&step=1h&job=a&search=b": "at most 35 days later",
	} {
		w.a.ask("GET", "/v1/upcoming?"+query, "").want(400, want)
	}
}

// mixed is a typical set of jobs: most run a few times a day, each at a different minute, and some run often.
func mixed(b *testing.B, n int) *world {
	w := newWorld(b)
	chance := rand.New(rand.NewPCG(1, 2))
	schedule := func() string {
		minute, hour := chance.IntN(60), chance.IntN(24)
		return slices.Concat(
			slices.Repeat([]string{fmt.Sprintf("%d %d * * *", minute, hour)}, 8),
			slices.Repeat([]string{fmt.Sprintf("%d * * * *", minute)}, 4),
			[]string{
				"*/5 * * * *",
				"* * * * *",
				"@every 10m",
				"@every 90s",
				fmt.Sprintf("%d %d * * MON-FRI; 0 12 * * SAT", minute, hour),
				"~ ~ * * *",
				"~ * * * * *",
				"* * * * * *",
			},
		)[chance.IntN(20)]
	}
	for from := 0; from < n; from += 1000 {
		var jobs []string
		for i := from; i < min(n, from+1000); i++ {
			jobs = append(jobs, due(
				fmt.Sprintf("job-%06d", i),
				schedule(),
				`"owner":"somebody"`,
				fmt.Sprintf(`"starts_at":"2026-01-01T00:%02d:%02dZ"`, i/60%60, i%60),
			))
		}
		w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(jobs, ",")+"]").want(200, "")
	}
	return w
}

func BenchmarkUpcoming(b *testing.B) {
	w := mixed(b, 10_000)
	ask := func(b *testing.B, path string) {
		answer := httptest.NewRecorder()
		w.a.api.ServeHTTP(answer, httptest.NewRequest("GET", "http://localhost"+path, nil))
		if answer.Code != 200 {
			b.Fatal(answer.Body)
		}
	}
	began := time.Now()
	ask(b, "/v1/upcoming?from=2027-01-01T00:00&to=2027-01-08T00:00&step=1h")
	b.Logf("the first, which reads the schedules: %v", time.Since(began))
	i := 0
	b.Run("7 days of 10000 jobs", func(b *testing.B) {
		for b.Loop() {
			i++
			from := time.Date(2027, 1, 1, 0, i, 0, 0, time.UTC)
			ask(b, fmt.Sprintf("/v1/upcoming?from=%s&to=%s&step=1h",
				from.Format(time.RFC3339), from.Add(7*24*time.Hour).Format(time.RFC3339)))
		}
	})
	b.Run("the same again", func(b *testing.B) {
		for b.Loop() {
			ask(b, "/v1/upcoming?from=2027-01-01T00:00&to=2027-01-08T00:00&step=1h")
		}
	})
	b.Run("a schedule is checked", func(b *testing.B) {
		for b.Loop() {
			ask(b, "/v1/schedules:check?schedule=30+2+*+*+1-5&timezone=Europe/Berlin&name=job-000001")
		}
	})
}
