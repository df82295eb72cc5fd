package client

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Each call must send the expected request.
func TestCallsAreRequests(t *testing.T) {
	from := time.Date(2027, 1, 31, 9, 0, 0, 0, time.FixedZone("", 3600))
	for want, call := range map[string]func(context.Context, *Client){
		"GET /v1/jobs": func(ctx context.Context, c *Client) { c.Jobs(ctx, JobQuery{}) },
		"GET /v1/jobs?_order=DESC&_sort=name&disabled=true&metadata%5Borrery%2Fscope%5D=x&metadata%5Bteam%5D=a&q=q&search=s&status=failed": func(ctx context.Context, c *Client) {
			c.Jobs(ctx, JobQuery{
				Text:     "q",
				Search:   "s",
				Status:   "failed",
				Disabled: "true",
				Metadata: map[string]string{"team": "a"},
				Scope:    "x",
				Sort:     "name",
				Desc:     true,
			})
		},
		"GET /v1/jobs/a%20b%2Fc":  func(ctx context.Context, c *Client) { c.Job(ctx, "a b/c") },
		"GET /v1/jobs/a/versions": func(ctx context.Context, c *Client) { c.Versions(ctx, "a") },
		"DELETE /v1/jobs/a":       func(ctx context.Context, c *Client) { c.DeleteJob(ctx, "a") },
		"POST /v1/jobs/a/toggle":  func(ctx context.Context, c *Client) { c.Toggle(ctx, "a") },
		"POST /v1/jobs/a/enable": func(ctx context.Context, c *Client) {
			c.SetEnabled(ctx, "a", true)
		},
		"POST /v1/jobs/a/disable": func(ctx context.Context, c *Client) {
			c.SetEnabled(ctx, "a", false)
		},
		"POST /v1/jobs/a/run":         func(ctx context.Context, c *Client) { c.Run(ctx, "a") },
		"GET /v1/jobs/a/next?count=3": func(ctx context.Context, c *Client) { c.Next(ctx, "a", 3) },
		`POST /v1/jobs:plan {"prune":true,"jobs":null}`: func(ctx context.Context, c *Client) {
			c.Plan(ctx, api.Declaration{Prune: true})
		},
		`POST /v1/jobs:apply {"scope":"x","jobs":null}`: func(ctx context.Context, c *Client) {
			c.Apply(ctx, api.Declaration{Scope: "x"})
		},
		"GET /v1/executions?limit=1000": func(ctx context.Context, c *Client) {
			c.Executions(ctx, ExecutionQuery{})
		},
		"GET /v1/jobs/a/executions?cause=manual&from=2027-01-31T08%3A00%3A00Z&limit=5&member=m&reason=exit&skipped=false&state=failed": func(ctx context.Context, c *Client) {
			c.Executions(ctx, ExecutionQuery{
				Job:     "a",
				State:   "failed",
				Cause:   "manual",
				Member:  "m",
				Reason:  "exit",
				From:    from,
				Limit:   5,
				NoSkips: true,
			})
		},
		"GET /v1/executions/7/why": func(
			ctx context.Context, c *Client,
		) {
			c.Why(ctx, "7")
		},
		"GET /v1/jobs/a/why?due=02%3A30": func(
			ctx context.Context, c *Client,
		) {
			c.WhyDue(ctx, "a", "02:30")
		},
		"GET /v1/jobs/a/executions/7": func(
			ctx context.Context, c *Client,
		) {
			c.Execution(ctx, "a", "7")
		},
		"GET /v1/executions/7?output_size_limit=0": func(
			ctx context.Context, c *Client,
		) {
			c.Parts(ctx, "7")
		},
		"POST /v1/jobs/a/executions/7/cancel": func(
			ctx context.Context, c *Client,
		) {
			c.Cancel(ctx, "a", "7")
		},
		"GET /v1/executions?limit=5&output_size_limit=0&state=running%2Ccancelling": func(
			ctx context.Context, c *Client,
		) {
			c.Running(ctx, 5)
		},
		"GET /v1/jobs/a/executions/7/output": func(
			ctx context.Context, c *Client,
		) {
			c.Output(ctx, "a", "7", 0, io.Discard)
		},

		"POST /v1/jobs/a/run?date=2027-05-06": func(ctx context.Context, c *Client) {
			c.RunWith(ctx, "a", "2027-05-06", nil, Wish{})
		},
		"GET /v1/calendars": func(ctx context.Context, c *Client) {
			c.ListNamed(ctx, api.KindCalendar)
		},
		"GET /v1/pauses/p": func(ctx context.Context, c *Client) {
			c.Named(ctx, api.KindPause, "p")
		},
		"GET /v1/pauses/p/versions": func(ctx context.Context, c *Client) {
			c.NamedVersions(ctx, api.KindPause, "p")
		},
		`PUT /v1/calendars/c?dry_run=true {"calendar":"c"}`: func(ctx context.Context, c *Client) {
			c.PutNamed(ctx, api.Named{Calendar: "c"}, true)
		},
		"DELETE /v1/calendars/c": func(ctx context.Context, c *Client) {
			c.DeleteNamed(ctx, api.KindCalendar, "c")
		},
		"GET /v1/schedule/held": func(ctx context.Context, c *Client) {
			c.Held(ctx, "", "")
		},
		"GET /v1/pauses/p/held?missed=all": func(ctx context.Context, c *Client) {
			c.Held(ctx, "p", "all")
		},
		"POST /v1/schedule/resume?missed=skip": func(ctx context.Context, c *Client) {
			c.Resume(ctx, "", "skip")
		},
		"POST /v1/pauses/p/end": func(ctx context.Context, c *Client) {
			c.Resume(ctx, "p", "")
		},
		"POST /v1/jobs/a/pause?until=2h": func(ctx context.Context, c *Client) {
			c.PauseJob(ctx, "a", "2h")
		},
		"POST /v1/jobs/a/skip": func(ctx context.Context, c *Client) {
			c.SkipNext(ctx, "a")
		},
		"GET /v1/jobs/a/outlook": func(ctx context.Context, c *Client) {
			c.Outlook(ctx, "a")
		},
		"GET /v1/jobs/a/chain": func(ctx context.Context, c *Client) { c.Chain(ctx, "a") },
		"GET /v1/jobs/a/backfill": func(ctx context.Context, c *Client) {
			c.BackfillOf(ctx, "a")
		},
		"DELETE /v1/jobs/a/backfill?running=true": func(ctx context.Context, c *Client) {
			c.CancelBackfill(ctx, "a", true)
		},
		`POST /v1/backfills {"jobs":null,"to":"x"}`: func(ctx context.Context, c *Client) {
			c.Backfill(ctx, api.Backfill{To: "x"}, false, false)
		},

		`POST /v1/jobs/a/run {"n":"1"}`: func(ctx context.Context, c *Client) {
			c.RunWith(ctx, "a", "", map[string]string{"n": "1"}, Wish{})
		},
		"POST /v1/jobs/a/bookings?at=2h&key=k": func(ctx context.Context, c *Client) {
			c.Book(ctx, "a", "2h", "k", nil, Wish{})
		},
		"GET /v1/jobs/a/bookings?limit=5": func(ctx context.Context, c *Client) {
			c.Bookings(ctx, "a", BookingQuery{Limit: 5})
		},
		"GET /v1/jobs/a/bookings/%2Fin%2Fa": func(ctx context.Context, c *Client) {
			c.Booking(ctx, "a", "/in/a")
		},
		"DELETE /v1/jobs/a/bookings/k": func(ctx context.Context, c *Client) {
			c.CancelBooking(ctx, "a", "k")
		},
		"POST /v1/executions/7/retry": func(ctx context.Context, c *Client) { c.Retry(ctx, "7", nil, Wish{}) },
		`POST /v1/executions/7/done {"rows":"0"}`: func(ctx context.Context, c *Client) {
			c.MarkDone(ctx, "7", map[string]string{"rows": "0"}, Wish{})
		},

		"GET /v1/members": func(ctx context.Context, c *Client) { c.Members(ctx) },
		"DELETE /v1/members/m%201": func(ctx context.Context, c *Client) {
			c.RemoveMember(ctx, "m 1")
		},
		"GET /v1":                  func(ctx context.Context, c *Client) { c.Agent(ctx) },
		"POST /v1/leave?now=true":  func(ctx context.Context, c *Client) { c.Leave(ctx, true) },
		"POST /v1/join":            func(ctx context.Context, c *Client) { c.Join(ctx) },
		"POST /v1/members/m/drain": func(ctx context.Context, c *Client) { c.Drain(ctx, "m", true) },
		"DELETE /v1/members/m/drain": func(ctx context.Context, c *Client) {
			c.Drain(ctx, "m", false)
		},
		"GET /v1/raft/peers": func(ctx context.Context, c *Client) { c.Peers(ctx) },
		"DELETE /v1/raft/peers/m%201": func(ctx context.Context, c *Client) {
			c.RemovePeer(ctx, "m 1")
		},
		"POST /v1/raft/transfer-leader": func(ctx context.Context, c *Client) { c.TransferLeader(ctx) },
		"POST /v1/members/m%201/choose-state": func(ctx context.Context, c *Client) {
			c.ChooseState(ctx, "m 1")
		},
		"GET /v1/snapshot": func(ctx context.Context, c *Client) {
			c.Snapshot(ctx, io.Discard)
		},
		"POST /v1/snapshot state": func(ctx context.Context, c *Client) {
			c.RestoreSnapshot(ctx, strings.NewReader("state"), api.RestoreOptions{})
		},
		"POST /v1/snapshot?run_missed=true state": func(ctx context.Context, c *Client) {
			c.RestoreSnapshot(ctx, strings.NewReader("state"), api.RestoreOptions{RunMissed: true})
		},
		"POST /v1/snapshot:plan state": func(ctx context.Context, c *Client) {
			c.PlanRestore(ctx, strings.NewReader("state"), api.RestoreOptions{})
		},
		"GET /v1/members/m/recording": func(ctx context.Context, c *Client) { c.Recording(ctx, "m") },
		"GET /v1/members/m/recording/file?plain=true": func(ctx context.Context, c *Client) {
			c.SaveRecording(ctx, "m", true, io.Discard)
		},
		"GET /v1/members/m/recording/file": func(ctx context.Context, c *Client) {
			c.SaveRecording(ctx, "m", false, io.Discard)
		},
		"GET /health/live":                func(ctx context.Context, c *Client) { c.Live(ctx) },
		"GET /health/ready":               func(ctx context.Context, c *Client) { c.Ready(ctx) },
		"GET /v1/status":                  func(ctx context.Context, c *Client) { c.Status(ctx) },
		"GET /v1/overview":                func(ctx context.Context, c *Client) { c.Overview(ctx) },
		"GET /v1/schedule\nGET /v1/pause": func(ctx context.Context, c *Client) { c.Pauses(ctx) },
		"POST /v1/schedule/pause": func(ctx context.Context, c *Client) {
			c.PauseSchedule(ctx, true)
		},
		"POST /v1/schedule/resume": func(ctx context.Context, c *Client) {
			c.PauseSchedule(ctx, false)
		},
		"POST /v1/pause": func(ctx context.Context, c *Client) {
			c.PauseWrites(ctx, true)
		},
		"POST /v1/unpause": func(ctx context.Context, c *Client) {
			c.PauseWrites(ctx, false)
		},
		"GET /v1/secrets": func(ctx context.Context, c *Client) { c.Secrets(ctx) },
		`PUT /v1/secrets/db {"value":"v"}`: func(ctx context.Context, c *Client) {
			c.SetSecret(ctx, "db", api.SecretValue{Value: "v"})
		},
		"DELETE /v1/secrets/db": func(ctx context.Context, c *Client) {
			c.RemoveSecret(ctx, "db", false)
		},
		"DELETE /v1/secrets/db?force=true": func(ctx context.Context, c *Client) {
			c.RemoveSecret(ctx, "db", true)
		},
		"GET /v1/audit?_end=5&from=2027-01-31T08%3A00%3A00Z&job=a&who=ci": func(ctx context.Context, c *Client) {
			c.Audit(ctx, AuditQuery{Job: "a", Who: "ci", From: from, Limit: 5})
		},
		"GET /v1/upcoming?from=0001-01-01T00%3A00%3A00Z&step=0s&to=0001-01-01T00%3A00%3A00Z": func(
			ctx context.Context, c *Client,
		) {
			c.Upcoming(ctx, UpcomingQuery{})
		},
	} {
		var asked []string
		c := connect(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if r.UserAgent() != "orrery-go/1.3" {
				t.Errorf("%s is asked for by %q", r.URL, r.UserAgent())
			}
			asked = append(asked, strings.TrimSpace(r.Method+" "+r.URL.String()+" "+string(bytes.TrimSpace(body))))
			io.WriteString(w, "null")
		}))
		call(t.Context(), c)
		if got := strings.Join(asked, "\n"); got != want {
			t.Errorf("asked for\n%s\nwant\n%s", got, want)
		}
	}
}
