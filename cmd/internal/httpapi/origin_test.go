package httpapi_test

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestParametersKeepTheirOrder(t *testing.T) {
	w := newWorld(t)
	names := regexp.MustCompile(`\b(order|email|format)"?:`)
	wantOrder := func(path, want string) {
		t.Helper()
		var got []string
		for _, found := range names.FindAllStringSubmatch(w.b.ask("GET", path, "").want(200, "").body, -1) {
			got = append(got, found[1])
		}
		wantList(t, path, got, strings.Fields(want)...)
	}
	for _, c := range []struct{ body, want string }{
		{"command: \"true\"\nparams:\n  order: {}\n  email:\n  format: {default: pdf}", "order email format"},
		{`{"command":"true","params":{"email":{},"format":{"default":"pdf"},"order":{}}}`, "email format order"},
		{
			`{"command":"true","params":{"format":{"default":"pdf"},"order":{},"email":{}},"x-note":1}`,
			"format order email",
		},
		{`{"command":"true","params":{"order":{},"format":{"default":"pdf"},"email":{}}}`, "order format email"},
	} {
		w.b.ask("PUT", "/v1/jobs/a", c.body)
		wantOrder("/v1/jobs/a", c.want)
		wantOrder("/v1/jobs/a/definition", c.want)
	}
	w.b.ask("POST", "/v1/jobs:plan", w.b.ask("GET", "/v1/jobs/a/definition", "").body).want(200, `"action":"none"`)
	w.b.ask("POST", "/v1/jobs/a/run", `{"email":"e","order":"7"}`).want(200, "")
	listed := as[[]api.Execution](w.b.ask("GET", "/v1/executions?limit=1", "").want(200, ""))[0]
	wantList(t, "values", []string{api.DescribeValues(listed.Values)}, "order=7 format=pdf email=e")
}

func TestRunsSayWhoStartedThemAndAreFoundByIt(t *testing.T) {
	w := callWorld(t)
	w.a.ask(
		"POST",
		"/v1/jobs",
		scheduled("mail", halfADayAway(), `"params":{"to":{"default":"all"},"pin":{"secret":true,"default":""}}`),
		with("write"),
	).want(201, "")
	w.a.ask("POST", "/v1/jobs/mail/run", `{"to":"Ann@example.org","pin":"hunter2"}`, with("run")).want(200, "")
	w.a.ask("POST", "/v1/backfills", `{"jobs":["mail"],"from":"2021-03-01","to":"2021-03-01"}`, with("write")).
		want(200, "")
	w.a.ask("POST", "/v1/jobs/mail/bookings?key=ticket-5", `{"to":"ben"}`, with("run")).want(200, "")
	w.a.awaitRuns("mail", "succeeded succeeded succeeded", with("read"))
	w.a.ask("GET", "/v1/jobs/deploy/why", "", with("read")).want(200, "it is started by webhook.")
	w.a.ask("POST", "/v1/jobs/deploy/run", push, "Authorization: Bearer k").want(202, "")
	called := w.a.awaitRuns("deploy", "succeeded", with("read"))[0]

	const webhook = "webhook hook from 127.0.0.1"
	byHand := "runner: to=Ann@example.org pin=[redacted]"
	backfill := "writer: to=all pin=[redacted]"
	booked := "runner: to=ben pin=[redacted]"
	byWebhook := webhook + ": commit=abc"
	for text, want := range map[string][]string{
		"":         {byWebhook, booked, backfill, byHand},
		"ann@":     {byHand},
		"to=all":   {backfill},
		"TICKET-5": {booked},
		"write":    {backfill},
		"webhook":  {byWebhook},
		"hunter2":  nil,
	} {
		var got []string
		for _, x := range as[[]api.Execution](
			w.a.ask("GET", "/v1/executions?limit=9&search="+url.QueryEscape(text), "", with("read")).want(200, ""),
		) {
			got = append(got, x.StartedBy()+": "+api.DescribeValues(x.Values))
		}
		wantList(t, "search for "+text, got, want...)
	}
	first := w.a.ask("GET", "/v1/jobs/mail/executions?limit=1&search=example.org", "", with("read")).want(200, "Ann@")
	w.a.ask("GET", "/v1/executions/"+as[[]api.Execution](first)[0].ID+"/why", "", with("read")).
		want(200, "It was started by runner.")
	w.a.ask("GET", "/v1/executions/"+called.ID+"/why", "", with("read")).want(200, "It was started by "+webhook)
	w.a.ask("GET", "/v1/jobs/deploy/bookings/"+called.Booking, "", with("read")).
		want(200, `"trigger":"webhook","caller":"hook from 127.0.0.1"`)
	w.a.ask("GET", "/v1/executions?search=ann", "", with("read")).want(400, "expected limit")
}

func TestAJobSaysWhetherItsPauseHasBegun(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", scheduled("a", halfADayAway())).want(201, "")
	from := time.Now().UTC().Add(time.Hour).Truncate(time.Second)
	until := from.Add(48 * time.Hour)
	pause := func(from time.Time) api.Job {
		w.a.ask(
			"PUT", "/v1/pauses/p", `{"from":"`+from.Format(time.RFC3339)+`","until":"`+until.Format(time.RFC3339)+`"}`,
		).want(200, "")
		return as[[]api.Job](w.a.ask("GET", "/v1/jobs", "").want(200, ""))[0]
	}
	j := pause(from)
	if j.PausedNow() || j.PausedBy != "p" || !j.PausedFrom.Equal(from) || !j.PausedUntil.Equal(until) {
		t.Errorf("before the pause: by %q from %v until %v", j.PausedBy, j.PausedFrom, j.PausedUntil)
	}
	if j := pause(from.Add(-2 * time.Hour)); !j.PausedNow() || !j.PausedUntil.Equal(until) {
		t.Errorf("in the pause: by %q from %v until %v", j.PausedBy, j.PausedFrom, j.PausedUntil)
	}
}
