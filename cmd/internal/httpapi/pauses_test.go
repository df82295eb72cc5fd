package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestAPauseSaysWhatItWillHoldAndLose(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", scheduled("shop-all", "@hourly", `"misfire":"all"`, `"misfire_window":"150m"`)).
		want(201, "")
	w.a.ask("POST", "/v1/jobs", scheduled("shop-once", "0 2,3 * * *")).want(201, "")
	w.a.ask("POST", "/v1/jobs", scheduled("other", "0 2 * * *")).want(201, "")
	day := inDays(3)
	upcoming := "/v1/upcoming?from=" + day + "&to=" + inDays(4)
	w.a.ask("GET", upcoming, "").want(200, `"total":27`)

	describe := func(h api.Held) (all []string) {
		for _, j := range h.Jobs {
			all = append(all, fmt.Sprintf("%s %s to %s, %s: %d due, %d run, %d lost",
				j.Job, j.First.Format("15:04"), j.Last.Format("15:04"), j.Missed, j.Due, j.Runs, j.Lost))
		}
		return all
	}
	want := []string{
		"shop-all 01:00 to 04:00, all: 4 due, 2 run, 2 lost",
		"shop-once 02:00 to 03:00, once: 2 due, 1 run, 0 lost",
	}
	wantList(t,
		"put",
		describe(
			*as[api.Change](
				w.a.ask("PUT", "/v1/pauses/db", "jobs: shop-*\nfor: 4h\nfrom: "+day+" 01:00").want(200, ""),
			).Held,
		),
		want...,
	)
	wantList(t, "held", describe(as[api.Held](w.b.ask("GET", "/v1/pauses/db/held", "").want(200, ""))), want...)
	w.a.ask("GET", "/v1/pauses/db/held?missed=skip", "").want(200, `"due":6,"runs":0,"lost":0`)
	w.a.ask("GET", "/v1/pauses/none/held", "").want(404, "no pause")

	w.a.ask("GET", upcoming, "").want(200, `"total":21`).want(200, `"pause":"db"`)
	w.a.ask("GET", "/v1/jobs/shop-once/outlook", "").want(200, `"pause":"db"`)
	wantList(
		t, "notes", []string{w.a.notesOn("shop-once", day), w.a.notesOn("other", day)}, "paused until 05:00 (db)", "",
	)
}

// Ending a pause must not run everything at once unless that is the choice, nor lose the next run.
func TestResumeRunsOrSkipsWhatWasMissed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ pause, held, resume string }{
		{"PUT /v1/pauses/p", "/v1/pauses/p/held", "/v1/pauses/p/end"},
		{"POST /v1/schedule/pause", "/v1/schedule/held", "/v1/schedule/resume"},
	} {
		for missed, misfire := range map[string]string{"skip": "all", "all": "skip"} {
			t.Run(c.pause+" "+missed, func(t *testing.T) {
				t.Parallel()
				w := newWorld(t)
				method, path, _ := strings.Cut(c.pause, " ")
				w.a.ask(method, path, "{}").want(200, "")
				w.a.ask("POST", "/v1/jobs", scheduled("a", "@every 1s", `"misfire":"`+misfire+`"`)).want(201, "")
				var held api.Held
				eventually(t, "two due times are held", func() bool {
					held = as[api.Held](w.a.ask("GET", c.held+"?missed="+missed, "").want(200, ""))
					return held.Due >= 2
				})
				w.a.ask("POST", c.resume+"?missed="+missed, "").want(200, "")
				ran := 0
				eventually(t, "the job runs again", func() (again bool) {
					ran = 0
					for _, x := range as[[]api.Execution](
						w.a.ask("GET", "/v1/jobs/a/executions?waiting=true", "").want(200, ""),
					) {
						again = again || x.Due.After(held.Jobs[0].Last)
						if !x.Due.After(held.Jobs[0].Last) {
							ran++
						}
					}
					return again
				})
				if want := map[string]int{"all": held.Due}[missed]; ran != want || held.Runs != want {
					t.Errorf("%d of %d held due times ran and %d were announced, want %d",
						ran, held.Due, held.Runs, want)
				}
			})
		}
	}
}

func TestSkipAndDisableUntilArePauses(t *testing.T) {
	w := newWorld(t)
	schedule := halfADayAway()
	skipped := func(job string) (all []string) {
		for _, o := range w.a.dueTimes(job, 3) {
			all = append(all, strings.Join(o.Notes, ""))
		}
		return all
	}
	w.a.ask("POST", "/v1/jobs", scheduled("a", schedule)).want(201, "")
	w.a.ask("POST", "/v1/jobs/a/skip", "", "Idempotency-Key: k").want(200, `"name":"skip-a"`)
	w.a.ask("POST", "/v1/jobs/a/skip", "", "Idempotency-Key: k").want(200, "")
	w.a.ask("GET", "/v1/jobs", "").want(200, `"paused_by":"skip-a"`)
	w.a.ask("GET", "/v1/status", "").want(200, `"next":[]`)
	wantList(t, "once", skipped("a"), "skipped (skip-a)", "", "")
	w.b.ask("POST", "/v1/jobs/a/skip", "").want(200, "")
	wantList(t, "twice", skipped("a"), "skipped (skip-a)", "skipped (skip-a)", "")
	w.a.ask("DELETE", "/v1/pauses/skip-a", "").want(200, "")
	wantList(t, "undone", skipped("a"), "", "", "")

	first := as[api.NamedView](w.a.ask("POST", "/v1/jobs/a/pause?until=1d", "").want(200, ""))
	wantList(t, "for a day", skipped("a"), "skipped (disable-a)", "", "")
	longer := as[api.NamedView](w.a.ask("POST", "/v1/jobs/a/pause?until=2d", "").want(200, ""))
	if !longer.Window.From.Equal(first.Window.From) {
		t.Errorf("extending the pause moved its start from %v to %v", first.Window.From, longer.Window.From)
	}
	for _, until := range []string{"", "2020-01-01T00:00", "soon"} {
		w.a.ask("POST", "/v1/jobs/a/pause?until="+until, "").want(400, "expected a future time")
	}

	long := strings.Repeat("ä", 64)
	w.a.ask("POST", "/v1/jobs", scheduled(long, schedule, `"timezone":"Asia/Tokyo"`)).want(201, "")
	w.a.ask("POST", "/v1/jobs/"+long+"/pause?until="+inDays(5)+"T09:00", "").
		want(200, `"until":"`+inDays(5)+`T00:00:00Z"`)
	w.a.ask("POST", "/v1/jobs", jobJSON("manual", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs/manual/skip", "").want(409, "no due time")
	w.a.ask("PUT", "/v1/pauses/skip-a", "scope: shop").want(200, "")
	w.a.ask("POST", "/v1/jobs/a/skip", "").want(409, "another purpose")
}

func TestPausesWithoutEndAreProblems(t *testing.T) {
	for body, want := range map[string]bool{
		"scope: shop": true, "schedule: '@hourly'\nfor: 1h": true, "until: " + inDays(2) + " 00:00": false,
		"schedule: '@daily'\nfor: 24h\ndays: {only: " + inDays(0) + ".." + inDays(2) + "}": false,
	} {
		w := newWorld(t)
		w.a.ask("PUT", "/v1/pauses/p", body).want(200, "")
		r := w.b.ask("GET", "/v1/overview", "").want(200, `"pauses":[{"pause":"p"`)
		s := as[api.Status](r)
		if strings.Contains(r.body, "has no end") != want || len(s.ProblemKinds) != len(s.Problems) {
			t.Errorf("%q: the problems are %q, of the kinds %q", body, s.Problems, s.ProblemKinds)
		}
	}
}

func TestOnlyAPauseInForceCanBeEnded(t *testing.T) {
	w := newWorld(t)
	w.a.ask("PUT", "/v1/pauses/later", "schedule: "+halfADayAway()+"\nfor: 1h\njobs: typo-*").
		want(200, "no enabled job or member matches: typo-*")
	w.a.ask("POST", "/v1/pauses/later/end", "").want(409, "its next window begins")
	w.a.ask("PUT", "/v1/pauses/now", "{}").want(200, "")
	for range 2 {
		w.a.ask("POST", "/v1/pauses/now/end", "", "Idempotency-Key: k").want(200, "")
	}
	w.a.ask("POST", "/v1/pauses/now/end", "", "Idempotency-Key: other").want(409, "already ended")
}

// Views tell the pauses that Orrery wrote for one job from maintenance windows, and say what they do.
func TestAPauseOfOneJobNamesItsCause(t *testing.T) {
	w := newWorld(t)
	want := func(pause, cause, text string) api.Window {
		t.Helper()
		view := as[api.NamedView](w.b.ask("GET", "/v1/pauses/"+pause+"?consistent=true", "").want(200, ""))
		window := *view.Window
		if window.Cause != cause || (window.Job != "") != (cause != "") || !strings.HasPrefix(view.Text, text) {
			t.Errorf("%s: %q, %+v; want %q, and the cause %q", pause, view.Text, window, text, cause)
		}
		return *view.Window
	}
	w.a.ask("POST", "/v1/jobs", scheduled("a", "0 0 7 1-5 3 * 2100", `"timezone":"Europe/Berlin"`)).want(201, "")
	w.a.ask("POST", "/v1/jobs/a/skip", "").want(200, "")
	if window := want("skip-a", "skip", "a skips the run of 2100-03-01 07:00 CET"); !window.Last.Equal(window.From) {
		t.Errorf("one skip is from %v to %v", window.From, window.Last)
	}
	w.a.ask("POST", "/v1/jobs/a/skip", "").want(200, `"last":"2100-03-02T06:00:00Z"`)
	want("skip-a", "skip", "a skips the runs from 2100-03-01 07:00 CET to 2100-03-02 07:00 CET")
	w.a.ask("POST", "/v1/jobs/a/pause?until=1d", "").want(200, "")
	want("disable-a", "disable", "a, from ")
	w.a.ask("POST", "/v1/pauses/disable-a/end", "").want(200, `"ended":{"pause":"disable-a"`)

	w.a.ask("POST", "/v1/jobs", jobJSON("b", "false", `"schedule":"@every 1s"`, `"pause_after":1`)).want(201, "")
	eventually(t, "b is paused", func() bool {
		return strings.Contains(w.a.ask("GET", "/v1/pauses", "").body, "failing-b")
	})
	want("failing-b", "failures", "b, after too many failures, until an execution succeeds or it is resumed")

	long := strings.Repeat("ä", 64)
	w.a.ask("POST", "/v1/jobs", scheduled(long, "@yearly")).want(201, "")
	w.a.ask("POST", "/v1/jobs/"+long+"/skip", "").want(200, `"cause":"skip"`)

	for _, name := range []string{"failing-a", "skip-a", "works"} { // a person's, whatever they are called
		w.a.ask("PUT", "/v1/pauses/"+name, "jobs: a\nfrom: 2020-01-01T00:00").want(200, "")
		want(name, "", "a, from 2020")
	}
}
