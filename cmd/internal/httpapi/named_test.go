package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

const wantsProblems = "Accept: application/problem+json"

// inDays returns the date in UTC that is n days from now.
func inDays(n int) string { return time.Now().UTC().AddDate(0, 0, n).Format(time.DateOnly) }

// scheduled returns the definition of a job that runs true on a schedule.
func scheduled(name, schedule string, more ...string) string {
	return strings.Replace(jobJSON(name, "true", more...), "@manually", schedule, 1)
}

func (m *member) dueTimes(job string, count int) []api.Occurrence {
	m.t.Helper()
	return as[[]api.Occurrence](m.ask("GET", fmt.Sprintf("/v1/jobs/%s/next?count=%d", job, count), "").want(200, ""))
}

// notesOn returns the notes of the first due time of a daily job on a date, or "not due".
func (m *member) notesOn(job, date string) string {
	m.t.Helper()
	for _, o := range m.dueTimes(job, 30) {
		if o.Date == date {
			return strings.Join(o.Notes, "; ")
		}
	}
	return "not due"
}

func mistakes(r reply) (all []string) {
	r.t.Helper()
	for _, m := range as[api.Problem](r.want(400, "")).Errors {
		all = append(all, fmt.Sprintf("%d:%d %s %s %s", m.Line, m.Column, m.Kind, m.Job, m.Field))
	}
	return all
}

func TestAllKindsOfDefinitionsHaveTheSameRoutes(t *testing.T) {
	for kind, body := range map[string]string{
		"calendar": "dates: [12-25 Christmas]\n",
		"pause":    "jobs: a\n",
		"resource": "capacity: 2\n",
	} {
		w, list := newWorld(t), "/v1/"+kind+"s"
		one := list + "/x"
		w.a.ask("GET", list, "").want(200, "[]")
		w.a.ask("PUT", one+"?dry_run", body).want(200, `"action":"create"`)
		w.a.ask("GET", one, "").want(404, kind)
		w.a.ask("PUT", one, body, `If-Match: *`).want(412, "")
		w.a.ask("PUT", one, body, `If-None-Match: *`).want(200, `"action":"create"`)
		w.a.ask("PUT", one, body, `If-None-Match: *`).want(412, "")
		w.b.ask("PUT", one, body).want(200, `"action":"none"`)
		w.a.ask("PUT", one, body+"description: new", `If-Match: "7"`).want(412, "")
		w.a.ask("PUT", one, body+"description: new", `If-Match: "7", "1"`).want(200, `"fields":["description"]`)
		w.a.ask("PUT", one, kind+": y\n"+body).want(400, "as in the path")

		text := w.b.ask("GET", one+"/definition", "").want(200, kind+": x\ndescription: new\n")
		w.a.ask("PUT", one, text.body, "If-Match: "+text.header.Get("ETag")).want(200, `"action":"none"`)
		all := as[[]api.NamedView](w.a.ask("GET", one+"/versions", "").want(200, ""))
		if len(all) != 2 || all[0].Version != 2 || all[1].Definition.Description != "" {
			t.Errorf("versions of the %s: %+v", kind, all)
		}
		w.a.ask("GET", list, "").want(200, `"name":"x"`)
		w.a.ask("DELETE", one, "", `If-Match: "1"`).want(412, "")
		w.a.ask("DELETE", one, "", "Idempotency-Key: k").want(200, `"description":"new"`)
		w.a.ask("DELETE", one, "", "Idempotency-Key: k").want(200, `"name":"x"`)
		w.a.ask("DELETE", one, "").want(404, kind)
	}
}

// Ignoring a misspelled jobs would pause all jobs.
func TestMistakesInAPauseHavePositions(t *testing.T) {
	w := newWorld(t)
	put := func(path, body string) []string { return mistakes(w.a.ask("PUT", path, body, wantsProblems)) }
	wantList(t, "misspelled", put("/v1/pauses/p", `{"job": "a"}`), "1:2 pause p ")
	wantList(t, "several", put(
		"/v1/pauses/p", "schedule: 0 1 * * SUN\nfor: 4h\ndates: 12-25\nmissed: some\ndays: {except: nowhere}",
	),
		"3:8 pause p dates", "4:9 pause p missed", "5:16 pause p days.except")
	wantList(t, "dates", put("/v1/calendars/c", "dates:\n- 2027-05-06\n- 2027-02-30 Never"), "3:3 calendar c dates")
	w.a.ask("GET", "/v1/pauses", "").want(200, "[]")
	w.a.ask("PUT", "/v1/jobs/p", "pause: p").want(400, "send a pause to /v1/pauses")
}

func TestCalendarEditsListWhatMoves(t *testing.T) {
	w := newWorld(t)
	days := `"days":{"except":"holidays","instead":"next"}`
	w.a.ask("POST", "/v1/jobs", scheduled("daily", "0 0 * * *", days)).
		want(400, `days.except "holidays": no such calendar`)
	w.a.ask("PUT", "/v1/calendars/holidays", "dates: "+inDays(0)).want(200, "")
	weekly := "0 0 * * " + fmt.Sprint(int(time.Now().UTC().AddDate(0, 0, 10).Weekday()))
	w.a.ask("POST", "/v1/jobs", scheduled("weekly", weekly, days)).want(201, "except")
	w.a.ask("POST", "/v1/jobs", scheduled("daily", "0 0 * * *", days)).want(201, "")
	w.a.ask("POST", "/v1/jobs", scheduled("other", "0 0 * * *")).want(201, "")

	change := as[api.Change](
		w.a.ask("PUT", "/v1/calendars/holidays", "dates: "+inDays(10)+" Founding Day").want(200, ""),
	)
	var got []string
	for _, m := range change.Moves {
		got = append(got, fmt.Sprint(
			m.Job, " ", m.Before.Format(time.DateOnly), " ", m.After.Format(time.DateOnly), " ", !m.Past.IsZero(),
		))
	}
	wantList(t, "moves", got, "daily "+inDays(1)+" "+inDays(1)+" true", "weekly "+inDays(10)+" "+inDays(11)+" false")
	if got := w.b.notesOn("weekly", inDays(11)); !strings.HasPrefix(got, "instead of ") ||
		!strings.HasSuffix(got, " (Founding Day)") {
		t.Errorf("the moved due time has the notes %q", got)
	}
	w.a.ask("GET", "/v1/jobs/daily/executions", "").want(200, "[]") // today's midnight is due now, but has passed
	w.a.ask("GET", "/v1/schedules:check?schedule=@daily&count=1&only=holidays&only="+inDays(20), "").
		want(200, `"date":"`+inDays(10))

	up := as[api.Upcoming](w.a.ask("GET", "/v1/upcoming?from="+inDays(10)+"&to="+inDays(11), "").want(200, ""))
	if up.Total != 1 ||
		!slices.Equal(up.Holidays, []api.Holiday{{Date: inDays(10), Calendar: "holidays", Name: "Founding Day"}}) {
		t.Errorf("on the holiday %d runs are due, and the holidays are %v", up.Total, up.Holidays)
	}
	p := as[api.Problem](w.a.ask("DELETE", "/v1/calendars/holidays", "", wantsProblems).want(409, ""))
	if len(p.Dependents) != 2 {
		t.Errorf("the calendar is used by %q", p.Dependents)
	}
}

func TestACalendarThatRunsOutIsReported(t *testing.T) {
	w := newWorld(t)
	reported := func() (problems []string, metric float64) {
		s := as[api.Status](w.a.ask("GET", "/v1/status", "").want(200, ""))
		for i, problem := range s.Problems {
			if s.ProblemKinds[i] == api.KindCalendar {
				problems = append(problems, problem)
			}
		}
		w.a.api.Measure(0, func(name, _ string, _ bool, value float64, _ ...string) {
			if name == "orrery_calendars_running_out" {
				metric = value
			}
		})
		return problems, metric
	}
	year := time.Now().UTC().Year()
	missing := fmt.Sprintf("calendar old has no dates in %d", year)
	w.a.ask("PUT", "/v1/calendars/old", "dates: 2020-05-21").want(200, missing)
	if problems, metric := reported(); problems != nil || metric != 0 {
		t.Errorf("an unused calendar is reported: %q, %v", problems, metric)
	}
	w.a.ask("POST", "/v1/jobs", scheduled("a", "@daily", `"days":{"except":["old"]}`)).want(201, "")
	if problems, metric := reported(); len(problems) != 1 || !strings.Contains(problems[0], missing) || metric != 1 {
		t.Errorf("a calendar in use is reported as %q, %v", problems, metric)
	}
	w.a.ask("GET", "/v1/jobs/a/outlook", "").want(200, missing)
	w.a.ask("PUT", "/v1/calendars/old", fmt.Sprintf("dates: [%d-05-01, %d-05-01]", year, year+1)).want(200, "")
	if problems, metric := reported(); problems != nil || metric != 0 {
		t.Errorf("an extended calendar is reported: %q, %v", problems, metric)
	}
}

func TestApplyWritesCalendarsAndPausesFirst(t *testing.T) {
	w := newWorld(t)
	const list = `
name: report
schedule: 30 8 * * *
days: {except: [holidays]}
wait_for: [{job: a}, {job: b}]
command: "true"
---
pause: report
schedule: 0 1 * * SUN
for: 4h
days: {except: holidays}
jobs: [report]
scope: shop
---
- {name: a, schedule: 0 6 * * MON-FRI, command: "true"}
- {name: b, schedule: "@daily", command: "true"}
- {calendar: holidays, dates: [12-25]}
`
	changes := func(r reply) (all []string) {
		for _, c := range as[api.Plan](r.want(200, "")).Changes {
			all = append(all, c.Action+" "+c.Kind+" "+c.Name)
		}
		return all
	}
	want := []string{"create calendar holidays", "create pause report", "create  a", "create  b", "create  report"}
	// A is not due on weekends.
	wantList(t, "plan", changes(w.a.ask("POST", "/v1/jobs:plan", list).want(200, "wait_for")), want...)
	w.a.ask("GET", "/v1/calendars", "").want(200, "[]")
	wantList(t,
		"mistakes",
		mistakes(w.a.ask("POST", "/v1/jobs:apply", strings.Replace(list, "[holidays]", "[holiday]", 1), wantsProblems)),
		"4:17  report days.except",
	)
	w.a.ask("POST", "/v1/jobs:apply", strings.Replace(list, "{job: b}", "{job: c}", 1)).
		want(400, `wait_for "c": no such job`)
	w.a.ask("POST", "/v1/jobs:apply", strings.Replace(list, "name: b,", "name: b, needs: [{job: report}],", 1)).
		want(400, "needs itself")
	w.a.ask("POST", "/v1/jobs:apply", list+"- {calendar: holidays}").
		want(400, `calendar "holidays": is in the list twice`)
	w.a.ask("GET", "/v1/calendars", "").want(200, "[]")

	wantList(t, "apply", changes(w.a.ask("POST", "/v1/jobs:apply", list, "Idempotency-Key: k")), want...)
	w.a.ask("PUT", "/v1/calendars/holidays", "dates: 12-26").want(200, "")
	wantList(t, "retry", changes(w.a.ask("POST", "/v1/jobs:apply", list, "Idempotency-Key: k")), want...)
	w.a.ask("GET", "/v1/calendars/holidays", "").want(200, `"12-26"`)

	only, _ := json.Marshal(api.Declaration{
		Jobs:  []api.Job{},
		Named: []api.Named{{Calendar: "other", Dates: api.Words{"SUN"}}},
		Prune: true,
	})
	w.a.ask("POST", "/v1/jobs:apply", string(only)).want(400, "prune would delete all jobs")
	w.a.ask("POST", "/v1/jobs:apply?prune", `[`+jobJSON("b", "true")+`]`).want(200, `"delete"`)
	w.a.ask("GET", "/v1/pauses/report", "").want(200, "")
}

func TestNewRoutesHaveScopesAndAreAudited(t *testing.T) {
	w := raisedWorld(t, withTokens)
	w.a.ask("POST", "/v1/jobs", scheduled("a", "@daily"), with("admin")).want(201, "")
	for _, r := range [][3]string{
		{"PUT", "/v1/calendars/c", "dates: SUN"}, {"DELETE", "/v1/calendars/c"}, {"POST", "/v1/jobs/a/pause?until=1h"},
		{"POST", "/v1/pauses/disable-a/end"}, {"POST", "/v1/jobs/a/skip"}, {"DELETE", "/v1/pauses/skip-a"},
	} {
		w.a.ask(r[0], r[1], r[2], with("run")).want(403, "")
		w.a.ask(r[0], r[1], r[2], with("write")).want(200, "")
	}
	wantList(
		t, "audit", w.did("writer"), "put_calendar c", "delete_calendar c", "put_pause disable-a",
		"resume_pause disable-a", "put_pause skip-a", "delete_pause skip-a",
	)
	w.a.ask("PUT", "/v1/pauses/freeze", "{}", with("write")).want(200, "until it is resumed")
	w.a.ask("GET", "/v1/status", "", with("read")).
		want(200, "pause freeze, written by writer, holds all jobs and has no end")
}
