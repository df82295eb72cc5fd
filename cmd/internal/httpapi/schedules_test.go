package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

const problems = "Accept: application/problem+json"

func checkSchedule(w *world, schedule string, more ...string) reply {
	v := url.Values{"schedule": {schedule}}
	for i := 0; i < len(more); i += 2 {
		v.Set(more[i], more[i+1])
	}
	return w.a.ask("GET", "/v1/schedules:check?"+v.Encode(), "", problems)
}

func TestAScheduleIsChecked(t *testing.T) {
	w := newWorld(t)
	got := as[api.ScheduleCheck](
		checkSchedule(w, "30 2 * * 1-5", "timezone", "Europe/Berlin", "count", "300").
			want(200, "at 02:30 on weekdays, Europe/Berlin"),
	)
	if len(got.Next) != 300 || got.Timezone != "Europe/Berlin" || len(got.Warnings) > 0 {
		t.Errorf("%d due times in %s, warnings %q", len(got.Next), got.Timezone, got.Warnings)
	}
	if got := as[api.ScheduleCheck](checkSchedule(
		w, "30 2 * * SUN", "timezone", "Europe/Berlin", "count", "60",
	)); !slices.ContainsFunc(got.Next, func(o api.Occurrence) bool { return o.Touched == "shifted" }) {
		t.Errorf("no due time in a year is marked as shifted: %v", got.Next)
	}
	checkSchedule(w, "0 0 1 1 *").want(200, "UTC") // the cluster's zone
	checkSchedule(w, "*/7 * * * *").want(200, "restarts each hour")
	checkSchedule(w, "@at 2001-01-01T00:00:00Z").want(200, `"next":[]`)
	checkSchedule(w, "").want(400, "schedule: missing")
	checkSchedule(w, "@daily", "timezone", "Berlin").want(400, "Berlin")
	checkSchedule(w, "@daily", "count", "x").want(400, "count")
	checkSchedule(w, "0 ? * * *").want(400, "") // jobs from older releases may have it
	checkSchedule(w, "0 9 * * MON,FUN").want(400, `"at":12`)
	if r := checkSchedule(w, "0 9 * *").want(400, "4 fields"); strings.Contains(r.body, `"at"`) {
		t.Errorf("a missing field has a position: %s", r.body)
	}
}

// ~ and @every depend on the job, not only on the text.
func TestACheckedScheduleIsThatOfItsJob(t *testing.T) {
	w := newWorld(t)
	for _, schedule := range []string{"~ ~ 1 1 *", "@every 7h"} {
		w.a.ask("POST", "/v1/jobs", strings.Replace(jobJSON("mine", "true"), "@manually", schedule, 1)).want(201, "")
		want := as[[]api.Occurrence](w.a.ask("GET", "/v1/jobs/mine/next?count=3", ""))
		got := as[api.ScheduleCheck](checkSchedule(w, schedule, "name", "mine", "count", "3")).Next
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v; want %v", schedule, got, want)
		}
	}
}

func TestDefinitionOmitsDefaults(t *testing.T) {
	w := newWorld(t, withTokens)
	as := func(scope string) string { return "Authorization: Bearer " + secret + scope }
	w.a.ask("POST", "/v1/jobs", jobJSON("backup", "env PASSWORD=x1y2z3 true", `"retries":3`), as("write")).want(201, "")
	got := w.a.ask("GET", "/v1/jobs/backup/definition", "", as("write")).want(200, "PASSWORD=x1y2z3")
	const want = "name: backup\nschedule: \"@manually\"\nretries: 3\nexecutor: shell\nexecutor_config:\n  command: env PASSWORD=x1y2z3 true\n"
	kind := got.header.Get("Content-Type")
	if got.body != want || got.header.Get("ETag") != `"1"` || !strings.HasPrefix(kind, "text/yaml") {
		t.Errorf("%s, version %s:\n%s\nwant\n%s", kind, got.header.Get("ETag"), got.body, want)
	}
	if got := w.a.ask(
		"GET", "/v1/jobs/backup/definition", "", as("read"),
	).want(200, "[redacted]"); strings.Contains(got.body, "x1y2z3") {
		t.Errorf("a caller without the role write sees a secret:\n%s", got.body)
	}
	w.a.ask("GET", "/v1/jobs/none/definition", "", as("read")).want(404, "")
}

// distant keeps jobs from running during a test.
const distant = `"starts_at":"2100-01-01T00:00:00Z"`

func schedulesOf(w *world) string {
	var all []string
	for _, j := range as[[]api.Job](w.a.ask("GET", "/v1/jobs", "")) {
		all = append(all, j.Name+" "+string(j.Schedule))
	}
	return strings.Join(all, ", ")
}

func TestMoveAndUndo(t *testing.T) {
	w := newWorld(t)
	w.a.ask(
		"POST",
		"/v1/jobs:apply",
		"["+
			strings.Join([]string{
				due("a", "0 2 * * *", distant),
				due("b", "0 0 2 * * MON", distant),
				due("c", "@daily", distant),
				due("d", "@every 3h", distant),
			}, ",")+"]",
	).want(200, "")
	before := schedulesOf(w)
	want := func(schedules string) {
		t.Helper()
		if got := schedulesOf(w); got != schedules {
			t.Fatalf("got %s, want %s", got, schedules)
		}
	}
	const all = `{"jobs":["a","b","c","d"],"by_minutes":10,"spread_minutes":60}`
	w.a.ask("POST", "/v1/jobs:move?dry_run", all).want(200, `"fixed":["d"],"applied":false`).
		want(200, `"next":"2100-01-01T02:10:00Z"`)
	w.a.ask("POST", "/v1/jobs:move", all).want(400, `job "d" cannot be shifted`)
	want(before)

	var moved api.Moved
	for range 2 { // the second is a retry
		moved = as[api.Moved](
			w.b.ask("POST", "/v1/jobs:move", strings.Replace(all, `,"d"`, "", 1), "Idempotency-Key: once").
				want(200, `"from":"@daily"`),
		)
		want("a 10 2 * * *, b 0 40 2 * * MON, c 10 1 * * *, d @every 3h")
	}
	for i, m := range moved.Moves {
		moved.Moves[i].From, moved.Moves[i].To = m.To, m.From
	}
	back, _ := json.Marshal(api.Moving{Moves: moved.Moves})

	w.a.ask("POST", "/v1/jobs", due("c", "0 5 * * *", distant)).want(201, "")
	w.a.ask("POST", "/v1/jobs:move", string(back)).want(409, `job "c" now has the schedule`)
	want("a 10 2 * * *, b 0 40 2 * * MON, c 0 5 * * *, d @every 3h")
	w.a.ask("POST", "/v1/jobs", due("c", "10 1 * * *", distant)).want(201, "")
	w.a.ask("POST", "/v1/jobs:move", string(back)).want(200, `"applied":true`)
	want(before)

	for body, says := range map[string]string{
		`{}`:                                 "moves: missing",
		`{"jobs":["a","a"]}`:                 "each job once",
		`{"jobs":["a"],"by_minutes":1440}`:   "less than a day",
		`{"jobs":["a"],"spread_minutes":-1}`: "spread_minutes -1",
		`{"moves":[{"job":"a"}]}`:            "to: missing",
		`{"moves":[{"job":"b","to":"@daily"},{"job":"a","to":"61 * * * *"}]}`: "61",
		`{"moves":[{"job":"a","to":"@daily"}],"by_minutes":1}`:                "cannot be combined with jobs",
	} {
		w.a.ask("POST", "/v1/jobs:move", body).want(400, says)
	}
	w.a.ask("POST", "/v1/jobs:move", `{"jobs":["a","nobody"],"by_minutes":1}`).want(404, "nobody")
	want(before)
}

// Jobs that do not fit in a log entry are moved too, and a retry does not move them again.
func TestJobsThatDoNotFitInALogEntryAreMoved(t *testing.T) {
	w := newWorld(t)
	asked := api.Moving{By: 5}
	for i := range 12 {
		asked.Jobs = append(asked.Jobs, fmt.Sprint("long-", i))
		w.a.ask("POST", "/v1/jobs", strings.Replace(
			jobJSON(asked.Jobs[i], strings.Repeat("x", 20<<10), distant), "@manually", "0 2 * * *", 1,
		)).want(201, "")
	}
	body, _ := json.Marshal(asked)
	for range 2 {
		w.a.ask("POST", "/v1/jobs:move", string(body), "Idempotency-Key: once").want(200, `"applied":true`)
		if all := schedulesOf(w); strings.Count(all, " 5 2 * * *") != 12 {
			t.Fatal(all)
		}
	}
}

// The job would run twice that day, or not at all.
func TestAMoveAcrossNowIsPointedOut(t *testing.T) {
	w := newWorld(t)
	in := func(hours time.Duration) string {
		at := time.Now().UTC().Add(hours * time.Hour)
		return fmt.Sprintf("%d %d * * *", at.Minute(), at.Hour())
	}
	for i, test := range []struct{ from, to, want string }{
		{in(-1), in(1), "repeats"}, {in(1), in(-1), "skips"}, {in(1), in(2), ""}, {in(-1), in(-2), ""},
	} {
		w.a.ask("POST", "/v1/jobs", due(fmt.Sprint("j", i), test.from, `"timezone":"UTC"`)).want(201, "")
		moved := as[api.Moved](w.a.ask(
			"POST", "/v1/jobs:move?dry_run", fmt.Sprintf(`{"moves":[{"job":"j%d","to":%q}]}`, i, test.to),
		))
		if moved.Moves[0].Once != test.want {
			t.Errorf("%+v: %+v", test, moved.Moves[0])
		}
	}
}

// night has eight jobs at 02:00, two at 03:00, and three frequent ones.
func night(t *testing.T) *world {
	w := newWorld(t)
	jobs := []string{
		due("hourly", "@hourly", distant),
		due("office", "*/10 9-17 * * MON-FRI", distant),
		due("often", "*/5 * * * *", distant),
		due("tries", "*/20 3 * * *", distant),
		due("three", "0 3 * * *", distant),
	}
	for i := range 8 {
		jobs = append(jobs, due(fmt.Sprint("dump-", i), "0 2 * * *", distant))
	}
	w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(jobs, ",")+"]").want(200, "")
	return w
}

func TestFrequentJobsAreFoldedAway(t *testing.T) {
	w := night(t)
	for _, from := range []string{"2100-01-08T16:55:00Z", "2100-01-09T00:00:00Z"} { // the office closes for the weekend
		got := upcoming(w, "fold&step=1h&names=100&from="+from)
		if got.Folded != 3 || got.Total != 12 || len(got.Buckets[0].Jobs) != 8 {
			t.Errorf("from %s: %+v", from, got)
		}
	}
	w.a.ask("GET", "/v1/upcoming?step=1m&names=100", "").want(400, "names 100")
}

func TestAQuietMinuteIsOffered(t *testing.T) {
	w := newWorld(t)
	jobs := []string{due("often", "0 */5 * 9 3 * 2100"), due("three", "0 0 3 9 3 * 2100")}
	for i := range 8 {
		jobs = append(jobs, due(fmt.Sprint("dump-", i), "0 0 2 9 3 * 2100"))
	}
	w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(jobs, ",")+"]").want(200, "")
	crowd := func(query string) api.Crowd {
		return as[api.Crowd](w.b.ask("GET", "/v1/schedules:crowd?"+query, "").want(200, ""))
	}
	got := crowd("name=dump-0&schedule=0+0+2+9+3+*+2100")
	q := got.Quiet
	if got.Jobs != 7 || got.Frequent != 1 || q == nil || q.Jobs+q.Frequent != 0 ||
		q.At.Sub(got.At) < 20*time.Minute || q.Schedule != fmt.Sprintf("0 %d 2 9 3 * 2100", q.At.Minute()) {
		t.Errorf("at 02:00: %+v, %+v", got, q)
	}
	for query, jobs := range map[string]int{
		"schedule=0+47+2+9+3+*+2100":        0,
		"schedule=@at+2100-03-09T02:00:00Z": 8,
		"schedule=@manually":                0,
	} {
		if got := crowd(query); got.Jobs != jobs || got.Quiet != nil {
			t.Errorf("%s: %+v", query, got)
		}
	}
}
