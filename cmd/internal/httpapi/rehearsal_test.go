package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse/worker"
	"github.com/orrery-scheduler/orrery/store/storetest"
)

func rehearses(o *httpapi.Options) { o.Rehearse = worker.Run }

// Scope read is enough to rehearse a change.
func TestARehearsalShowsWhatAChangeDoes(t *testing.T) {
	w := newWorld(t, withTokens, rehearses)
	reader, writer := "Authorization: Bearer "+secret+"read", "Authorization: Bearer "+secret+"write"
	const definition = `{"name":%q,"schedule":"0 */5 * * * *","starts_at":"2100-01-01T00:00:00Z","executor":"shell","command":"echo hidden-word"%s}` // it never ran
	w.a.ask("POST", "/v1/jobs", fmt.Sprintf(definition, "ship", ""), writer).want(201, "ship")
	const path = "/v1/rehearsal?from=2100-03-09T01:00:00Z&to=2100-03-09T04:00:00Z"
	for _, m := range []*member{w.a, w.b} {
		alone := as[api.Rehearsal](m.ask("POST", path, "", reader).want(200, "All 36 runs start"))
		if alone.Before != nil || len(alone.Jobs) != 0 || alone.Assumed != 1 {
			t.Errorf("nothing changes and nothing is late, but it says %+v", alone)
		}
		const nowhere = `,"tags":{"gpu":"yes"},"start_deadline":"1m"`
		answer := m.ask(
			"POST",
			path,
			"["+fmt.Sprintf(definition, "ship", nowhere)+","+fmt.Sprintf(definition, "new", "")+"]",
			reader,
		).want(200, "36 of 72 runs never start")
		changed := as[api.Rehearsal](answer)
		if changed.Before == nil || changed.Before.Runs != 36 || changed.Before.Missed != 0 ||
			len(changed.Jobs) != 1 || changed.Jobs[0].Name != "ship" || changed.Jobs[0].Before.Missed != 0 {
			t.Errorf("only ship has no member, and only with the change, but it says %s", answer.body)
		}
		if strings.Contains(answer.body, "hidden-word") {
			t.Error("the answer has a command")
		}
	}
	w.a.ask("GET", "/v1/jobs/new", "", reader).want(404, "")
}

func TestRehearsalWithFaults(t *testing.T) {
	w := newWorld(t, rehearses)
	w.a.ask("POST", "/v1/jobs", `{"name":"beat","schedule":"@every 1m","executor":"shell","command":"true"}`).
		want(201, "")
	const path = "/v1/rehearsal?from=2100-03-09T01:00:00Z&to=2100-03-09T03:00:00Z&timezone=Europe/Berlin&fault=02:10+power-loss+leader+for+30m"
	answer := w.a.ask("POST", path+"&progress", "")
	answer.want(200, "event: progress\ndata: {\"part\":0}\n").want(200, "event: answer\n").
		want(200, `"timezone":"Europe/Berlin"`)
	result := as[api.Rehearsal](w.a.ask("POST", path, ""))
	if result.Before == nil || result.Before.Skipped+result.Before.Late != 0 ||
		result.Skipped+result.Late+result.Missed == 0 {
		t.Errorf("without its only member the job runs: %+v", result)
	}
}

func TestInvalidRehearsals(t *testing.T) {
	w := newWorld(t, rehearses)
	for query, says := range map[string]string{
		"from=soon":               "from",
		"to=2000-01-01T00:00:00Z": "at most 7 days later",
		"from=2027-01-01T00:00Z&to=2027-02-01T00:00Z": "at most 7 days later",
		"timezone=Mars/Base":                          "Mars/Base",
		"without=a9":                                  `there is no member "a9"`,
		"without=a,b,gone":                            "is the last server",
		"fault=fire":                                  "expected a time, a fault",
		"takes=long":                                  "takes",
	} {
		w.a.ask("POST", "/v1/rehearsal?"+query, "").want(400, says)
	}
	w.a.ask(
		"POST",
		"/v1/rehearsal?progress",
		"name: x\nschedule: 61 2 * * *\nexecutor: shell\ncommand: x\n",
		"Content-Type: text/yaml",
		"Accept: application/problem+json",
	).want(400, `"line":2`)
	newWorld(t).a.ask("POST", "/v1/rehearsal", "").want(503, "ask another member")
}

// The request determines the day, the durations of jobs and both lists of jobs.
func TestRehearsalInput(t *testing.T) {
	var order worker.Order
	w := newWorld(t, func(o *httpapi.Options) {
		o.Rehearse = func(_ context.Context, o worker.Order, _ func(float64)) (*api.Rehearsal, error) {
			order = o
			return &api.Rehearsal{}, nil
		}
	})
	jobs := func(day rehearse.Rehearsal) (all string) {
		for _, j := range day.Jobs {
			all += fmt.Sprintf("%s %s %s, ", j.Job.Name, j.Job.Schedule, j.Takes)
		}
		return all
	}
	for _, name := range []string{"b", "a"} {
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "true", `"schedule":"@daily"`)).want(201, "")
	}
	w.a.ask(
		"POST", "/v1/rehearsal?from=2100-03-09T01:00:30Z&to=2100-03-09T04:00:00Z&takes=90s&timezone=Europe/Berlin", "",
	).want(200, "")
	got := jobs(order.Day)
	if got != "b @daily 1m30s, a @daily 1m30s, " || order.Before != nil || order.Zone != "Europe/Berlin" ||
		order.Day.To.Sub(order.Day.From) != 3*time.Hour || order.Day.From.Format("15:04:05") != "02:00:00" {
		t.Errorf("as it is: %s in %s, from %s to %s, before %v",
			got, order.Zone, order.Day.From, order.Day.To, order.Before)
	}
	w.a.ask(
		"POST",
		"/v1/rehearsal?prune",
		"["+jobJSON("b", "true", `"schedule":"@hourly"`)+","+jobJSON("c", "true", `"schedule":"@weekly"`)+"]",
	).want(200, "")
	if got := jobs(order.Day); got != "b @hourly 1m0s, c @weekly 1m0s, " ||
		jobs(*order.Before) != "b @daily 1m0s, a @daily 1m0s, " ||
		order.Zone != "UTC" ||
		order.Day.From.Format("15:04:05") != "00:00:00" ||
		!order.Day.From.After(time.Now()) {
		t.Errorf("with a change: %s in %s from %s, before %s", got, order.Zone, order.Day.From, jobs(*order.Before))
	}
	w.a.ask("POST", "/v1/rehearsal?without=gone", "").want(200, "")
	if len(order.Day.Members) != len(order.Before.Members)-1 {
		t.Errorf("without a member: %v, before %v", order.Day.Members, order.Before.Members)
	}
}

// With no member for its jobs, the forecast is completely wrong.
func TestAPastDayIsScored(t *testing.T) {
	midnight := time.Now().UTC().Truncate(24 * time.Hour)
	state, err := storetest.Busy(1, 60, midnight)
	if err != nil {
		t.Fatal(err)
	}
	w := newWorldOn(t, state, rehearses)
	period := "&from=" + midnight.Add(-30*time.Minute).Format(time.RFC3339) +
		"&to=" + midnight.Add(-10*time.Minute).Format(time.RFC3339)
	for _, m := range []*member{w.a, w.b} {
		result := as[api.Rehearsal](m.ask("POST", "/v1/rehearsal?score"+period, "").
			want(200, "All 20 runs started within 1m, but the forecast had 20 of them late or missing."))
		s := result.Score
		if result.Runs != 20 ||
			result.Before != nil ||
			s.Due != 20 ||
			s.Runs != 20 ||
			s.Was.Missed != 0 ||
			s.Forecast.Missed+s.Forecast.Skipped != 20 ||
			s.Baseline.Missed != 0 ||
			len(s.Differ) != 20 ||
			s.Differ[0].Started == nil ||
			s.Differ[0].Foretold != nil {
			t.Errorf("it says %+v", s)
		}
	}
	w.a.ask("POST", "/v1/rehearsal?score&from=2020-01-01T00:00:00Z&to=2020-01-02T00:00:00Z", "").
		want(404, "the history has no runs of that day")
	w.a.ask("POST", "/v1/rehearsal?score&without=b", "").want(400, "score: cannot be combined with changes")
	w.a.ask("POST", "/v1/rehearsal?score&from=2100-01-01T00:00:00Z", "").want(400, "expected a time after from")
}

// A few other rehearsals wait, and a disconnect frees a slot.
func TestOneRehearsalAtATime(t *testing.T) {
	var running, begun atomic.Int32
	w := newWorld(t, func(o *httpapi.Options) {
		o.Rehearse = func(ctx context.Context, _ worker.Order, _ func(float64)) (*api.Rehearsal, error) {
			if running.Add(1) > 1 {
				t.Error("two at a time")
			}
			defer running.Add(-1)
			begun.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
	})
	var leave []context.CancelFunc
	ask := func() int {
		ctx, cancel := context.WithCancel(t.Context())
		leave = append(leave, cancel)
		r, err := http.NewRequestWithContext(ctx, "POST", w.a.outer.URL+"/v1/rehearsal?progress", nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := http.DefaultClient.Do(r) // its headers are sent while it waits
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { answer.Body.Close() })
		return answer.StatusCode
	}
	for range 4 {
		if status := ask(); status != 200 {
			t.Fatalf("status %d, expected that it waits", status)
		}
	}
	if status := ask(); status != 429 {
		t.Errorf("status %d for one too many", status)
	}
	eventually(t, "the first begins", func() bool { return begun.Load() > 0 })
	for _, gone := range leave {
		gone()
	}
	eventually(t, "a connection was closed although a slot was free", func() bool { return ask() == 200 })
}

func TestHowFarJobsMayBeMoved(t *testing.T) {
	var order worker.Order
	w := newWorld(t, func(o *httpapi.Options) {
		o.Rehearse = func(_ context.Context, o worker.Order, _ func(float64)) (*api.Rehearsal, error) {
			order = o
			return &api.Rehearsal{}, nil
		}
	})
	w.a.ask("POST", "/v1/jobs", jobJSON("dump-1", "true")).want(201, "")
	for query, says := range map[string]string{
		"suggest":                   "no job may be moved",
		"suggest&move=x*%3D1h":      "no job may be moved",
		"suggest&move=soon":         `move "soon"`,
		"move=1h":                   "requires suggest",
		"suggest&move=1h&without=b": "cannot be combined with other changes",
	} {
		w.a.ask("POST", "/v1/rehearsal?"+query, "").want(400, says)
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("dump-2", "true", `"metadata":{"orrery/move":"10m"}`)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("other", "true")).want(201, "")
	w.a.ask("POST", "/v1/rehearsal?suggest&move=dump-*%3D2h", "")
	jobs := order.Day.Jobs
	if !order.Suggest || jobs[0].Later != 2*time.Hour || jobs[1].Later != 10*time.Minute || jobs[2].Later != 0 {
		t.Errorf("ordered %+v", order)
	}
}
