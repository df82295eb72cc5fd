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
	w.Server = memserver.Start(t, state, store.Version, w.start)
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
		"a client of Dkron": {edits: []string{"POST jobs " + at("13")}, says: notSkipped, runs: "6 13"},
		"twice a day":       {edits: []string{apply(at("13,14"))}, runs: "6 13 14"},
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
