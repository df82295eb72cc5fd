package httpapi_test

import (
	"cmp"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/memserver"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/store"
)

// inVirtualTime starts a server without sockets, for a test in a bubble of synctest. The result sends a request, given
// as "METHOD path body", which must succeed.
func inVirtualTime(t *testing.T) func(request string) reply {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // the goroutine of the closed state ends at its next tick
	w := &world{t: t}
	w.Server = memserver.Start(t, state, w.start)
	w.a = &member{world: w, name: "a", server: true}
	w.a.api = httpapi.New(w.a, httpapi.Options{Notifier: fakeNotifier{}})
	return func(request string) reply {
		t.Helper()
		words := strings.SplitN(request+" ", " ", 3)
		r := httptest.NewRequest(words[0], "http://localhost/v1/"+words[1], strings.NewReader(words[2]))
		recorder := httptest.NewRecorder()
		httpapi.Server(w.a.api).Handler.ServeHTTP(recorder, r)
		if recorder.Code >= 300 {
			t.Fatalf("%s: %d %s", request, recorder.Code, recorder.Body)
		}
		return reply{t, recorder.Code, recorder.Header(), recorder.Body.String()}
	}
}

// Virtual time begins on Saturday, 2000-01-01, at 00:00 UTC. The job is due at 00:06, and is edited at 00:07.
func TestAnEditDoesNotRepeatADate(t *testing.T) {
	at := func(minute string, more ...string) string { return due("a", minute+" 0 * * *", more...) }
	apply := func(all ...string) string { return "POST jobs:apply [" + strings.Join(all, ",") + "]" }
	calendar := func(dates string) string { return `{"calendar":"off","dates":["12-25","` + dates + `"]}` }
	// In this zone, 00:06 UTC is 23:06 on Friday.
	onSaturdays := due("a", "6 23 * * SAT", `"timezone":"Etc/GMT+1","days":{"except":["off"],"instead":"previous"}`)
	const skipped, notSkipped = "so it is skipped; to let it run, use orrery resume skip-a", "and is not skipped"
	for name, c := range map[string]struct {
		before, edits []string
		says          string // in the answer to the first edit
		runs          string // the minutes at which it has run by 00:15
		skips         string // the start of the pause at that time
	}{
		"apply": {edits: []string{apply(at("13"))}, says: skipped, runs: "6", skips: "01T00:13"},
		"put":   {edits: []string{"PUT jobs/a?strict " + at("13")}, says: skipped, runs: "6", skips: "01T00:13"},
		"plan":  {edits: []string{"POST jobs:plan [" + at("13") + "]"}, says: skipped, runs: "6"},
		"move": {
			edits: []string{`POST jobs:move {"jobs":["a"],"by_minutes":7}`}, says: `"skipped"`, runs: "6", skips: "01T00:13",
		},
		"moved twice": {edits: []string{apply(at("13")), apply(at("14"))}, says: skipped, runs: "6", skips: "01T00:14"},
		"resumed": {
			edits: []string{apply(at("13")), "POST pauses/skip-a/end"}, says: skipped, runs: "6 13", skips: "01T00:13",
		},
		"it was skipped": {
			before: []string{apply(at("6")), "POST jobs/a/skip"},
			edits:  []string{apply(at("13"))}, says: skipped, skips: "01T00:13",
		},
		"it has failed": {
			before: []string{apply(strings.Replace(at("6"), "true", "false", 1))},
			edits:  []string{apply(at("13"))}, says: skipped, runs: "6", skips: "01T00:13",
		},
		"a try-out": {edits: []string{apply(at("8"))}, says: notSkipped, runs: "6 8"},
		"after a try-out": {
			before: []string{apply(at("1"))}, edits: []string{apply(at("13"))}, says: notSkipped, runs: "1 13",
		},
		"a job of Dkron": {edits: []string{"POST jobs " + at("13", `"compat":"dkron"`)}, says: notSkipped, runs: "6 13"},
		"twice a day":    {edits: []string{apply(at("13,14"))}, runs: "6 13 14"},
		"a holiday is removed": {
			before: []string{apply(calendar("2000-01-01"), onSaturdays)},
			edits:  []string{"PUT calendars/off " + calendar("12-26")}, says: skipped, runs: "6", skips: "02T00:06",
		},
		"a holiday is removed in a list": {
			before: []string{apply(calendar("2000-01-01"), onSaturdays)},
			edits:  []string{apply(calendar("12-26"), onSaturdays)}, says: skipped, runs: "6", skips: "02T00:06",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ask := inVirtualTime(t)
				if c.before == nil {
					ask(apply(at("6")))
				}
				for _, request := range c.before {
					ask(request)
				}
				time.Sleep(7 * time.Minute)
				for i, request := range c.edits {
					r := ask(request)
					said := fmt.Sprint(r.header, r.body)
					if i == 0 && strings.Contains(said, cmp.Or(c.says, "repeats")) != (c.says != "") {
						t.Errorf("want %q in %s", c.says, said)
					}
				}
				time.Sleep(8 * time.Minute)
				var minutes []int
				for _, x := range as[[]api.Execution](ask("GET jobs/a/executions")) {
					if x.Started() {
						minutes = append(minutes, x.Due.Minute())
					}
				}
				slices.Sort(minutes)
				if fmt.Sprint(minutes) != "["+c.runs+"]" {
					t.Errorf("it has run at %v, want %s", minutes, c.runs)
				}
				if pauses := ask("GET pauses").body; strings.Contains(pauses, `"from":"2000-01-`+c.skips) != (c.skips != "") {
					t.Errorf("want a skip at %q, got %s", c.skips, pauses)
				}
			})
		})
	}
}

// The job is due at 00:06 UTC on Saturday. In the zone Etc/GMT+2, that time comes again at 02:06 UTC.
func TestAnotherZoneDoesNotRepeatADueTimeThatNeverFired_heavy(t *testing.T) {
	heavytest.Only(t)
	hold := func(missed string) string {
		return `PUT pauses/hold {"jobs":["a"],"until":"2000-01-01T00:30:00Z","missed":"` + missed + `"}`
	}
	for name, c := range map[string]struct {
		before, after string // the requests around the due time
		days          int    // between the second request and the change
		want          int    // started executions
	}{
		"a manual run replaces the catch-up": {hold("once"), "POST jobs/a/run", 0, 1},
		"a pause skips it":                   {hold("skip"), "GET jobs/a", 0, 1},
		"it is skipped":                      {"POST jobs/a/skip", "GET jobs/a", 0, 0},
		"two days are skipped":               {"POST jobs/a/skip", "POST jobs/a/skip", 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ask := inVirtualTime(t)
				ask("POST jobs:apply [" + due("a", "6 0 * * *") + "]")
				ask(c.before)
				time.Sleep(10 * time.Minute)
				ask(c.after)
				time.Sleep(time.Duration(1+24*c.days) * time.Hour)
				ask(`PUT cluster/config {"zone":"Etc/GMT+2"}`)
				time.Sleep(3 * time.Hour)
				all := as[[]api.Execution](ask("GET jobs/a/executions"))
				if started := slices.DeleteFunc(all, func(x api.Execution) bool { return !x.Started() }); len(started) != c.want {
					t.Errorf("the job has run %d times, want %d", len(started), c.want)
				}
			})
		})
	}
}

func TestDisablingDoesNotAdviseASkippedDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ask := inVirtualTime(t)
		ask("POST jobs:apply [" + due("a", "6 0 * * *", `"for_date":"previous"`) + "]")
		ask("POST jobs/a/skip")
		answer := ask("POST jobs:plan [" + due("a", "6 0 * * *", `"for_date":"previous"`, `"disabled":true`) + "]")
		if want := "orrery job run a --date 2000-01-01"; !strings.Contains(answer.body, want) {
			t.Errorf("the plan lacks %q: %s", want, answer.body)
		}
	})
}

func TestAnotherZoneDoesNotRepeatADate_heavy(t *testing.T) {
	heavytest.Only(t)
	const westwards = `PUT cluster/config {"zone":"Etc/GMT+2"}`
	for name, c := range map[string]struct {
		after    time.Duration
		requests []string
		runs     string // the days and hours, in UTC, at which it has run by 04:30 on Sunday
		isPaused bool
	}{
		"the time is ahead":     {time.Hour, []string{westwards}, "01T00 02T02", true},
		"by the zone's own DST": {30 * time.Minute, []string{`PUT cluster/config {"zone":"Atlantic/Azores"}`}, "01T00 02T01", true},
		"the time has passed":   {3 * time.Hour, []string{westwards}, "01T00 02T02", false},
		"it has not run":        {time.Minute, []string{westwards}, "01T02 02T02", false},
		"resumed":               {time.Hour, []string{westwards, "POST pauses/skip-a/end"}, "01T00 01T02 02T02", true},
		"twice":                 {time.Hour, []string{westwards, `PUT cluster/config {"zone":"Etc/GMT+4"}`}, "01T00 02T04", true},
		"there and back":        {time.Hour, []string{westwards, `PUT cluster/config {"zone":"UTC"}`}, "01T00 02T00", true},
		"tomorrow is skipped":   {time.Hour, []string{"POST jobs/a/skip", westwards}, "01T00", true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ask, end := inVirtualTime(t), time.Now().Add(28*time.Hour+30*time.Minute)
				ask("POST jobs:apply [" + due("a", "6 0 * * *") + "]")
				time.Sleep(c.after)
				for _, request := range c.requests {
					ask(request)
					time.Sleep(time.Second)
				}
				if pauses := ask("GET pauses").body; strings.Contains(pauses, "skip-a") != c.isPaused {
					t.Errorf("the pauses are %s", pauses)
				}
				time.Sleep(time.Until(end))
				var runs []string
				for _, x := range as[[]api.Execution](ask("GET jobs/a/executions")) {
					if x.Started() {
						runs = append(runs, x.Due.UTC().Format("02T15"))
					}
				}
				slices.Sort(runs)
				if got := strings.Join(runs, " "); got != c.runs {
					t.Errorf("it has run at %s, want %s", got, c.runs)
				}
			})
		})
	}
}
