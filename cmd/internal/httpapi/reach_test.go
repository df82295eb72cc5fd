package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// neighbours is a cluster with the scopes shop and billing, and nothing in them.
type neighbours struct {
	*teams
	shop, billing, both string // headers of their admins
}

func newNeighbours(t *testing.T) neighbours {
	w := &teams{world: newWorld(t, withTokens, withVault, rehearses)}
	w.apply(teamScopes)
	return neighbours{w,
		bearer(w.login("carl", time.Hour, "shop-admins")), bearer(w.login("bill", time.Hour, "zebra-admins")),
		bearer(w.login("dora", time.Hour, "shop-admins", "zebra-admins")),
	}
}

// await waits until the answer to a GET contains a text.
func (w *teams) await(path, text string) {
	w.t.Helper()
	eventually(w.t, path+" shows "+text, func() bool {
		return strings.Contains(w.try(w.a, secret+"admin", "GET", path, "").Body.String(), text)
	})
}

// lacks checks that an answer does not contain a text.
func (w *teams) lacks(body, text string) {
	w.t.Helper()
	if strings.Contains(body, text) {
		w.t.Errorf("%s is in %s", text, body)
	}
}

func TestABookingsValuesStayWhereItRan(t *testing.T) {
	for name, history := range map[string]string{"its run is kept": "10", "its run has left the history": "1"} {
		t.Run(name, func(t *testing.T) {
			w := newNeighbours(t)
			const mover, booking = `{name: mover, scope: %s, schedule: "@manually", command: fail, history: %s, params: {account: {}, pin: {secret: true}}}`, "/v1/jobs/mover/bookings/k"
			w.apply(fmt.Sprintf(mover, "billing", history))
			w.a.ask("POST", "/v1/jobs/mover/bookings?key=k", `{"account":"zebra","pin":"a long pin"}`, w.billing).
				want(200, "")
			w.await(booking, `"state":"failed"`)
			// The latest failure is always kept.
			w.a.ask("POST", "/v1/jobs/mover?wait=1m", `{"account":"1","pin":"another pin"}`, w.billing).want(200, "")
			w.apply(fmt.Sprintf(mover, "shop", history))

			w.a.ask("POST", booking+"/retry", "", w.shop).want(403, `run in scope "billing"`)
			for _, path := range []string{booking, "/v1/jobs/mover/bookings?failed=true", "/v1/bookings?search=k"} {
				w.lacks(w.a.ask("GET", path, "", w.shop).want(200, `"key":"k"`).body, planted)
				w.a.ask("GET", path, "", w.both).want(200, planted)
			}
			w.a.ask("POST", booking+"/retry", "", w.both).want(200, "")
		})
	}
}

func TestAListGivesItsScopeToPausesAndCalendars(t *testing.T) {
	w := newNeighbours(t)
	scopeOf := func(path, want string) {
		t.Helper()
		if got := as[api.NamedView](w.a.ask("GET", path, "", boss).want(200, "")).Definition.Scope; got != want {
			t.Errorf("%s has the scope %q, want %q", path, got, want)
		}
	}
	const repo = "[{pause: release, description: %d}, {calendar: sales, dates: [2100-01-0%[1]d]}, {calendar: weekends, dates: 'SAT,SUN'}]"
	first := w.a.ask("POST", "/v1/jobs:apply?scope=shop", fmt.Sprintf(repo, 1), boss, inYAML).
		want(200, "all jobs in the scope shop")
	if warning := first.header.Get("Warning"); !strings.Contains(warning, "calendar weekends stays for all scopes") {
		t.Errorf("warning %q", warning)
	}
	w.apply(fmt.Sprintf(repo, 2))
	w.a.ask("PUT", "/v1/pauses/release", "{description: edited}", boss).want(200, "")
	scopeOf("/v1/pauses/release", "shop")
	scopeOf("/v1/calendars/sales", "shop")
	scopeOf("/v1/calendars/weekends", "")

	w.a.ask("POST", "/v1/jobs:apply?scope=billing", "[{pause: release}]", boss, inYAML).
		want(400, `belongs to scope "shop"`)
	w.a.ask("PUT", "/v1/pauses/release", `{scope: "*"}`, w.shop).want(403, "the whole cluster")
	w.a.ask("PUT", "/v1/pauses/release", `{scope: "*"}`, boss).want(200, "")
	scopeOf("/v1/pauses/release", "")
	again := w.a.ask("POST", "/v1/jobs:apply?scope=shop", "[{pause: release}]", boss, inYAML).
		want(200, `"action":"none"`)
	if warning := again.header.Get("Warning"); !strings.Contains(warning, "pause release stays for all scopes") {
		t.Errorf("warning %q", warning)
	}
	scopeOf("/v1/pauses/release", "")

	w.a.ask("POST", "/v1/jobs:apply?scope=lab", "[{pause: new}, {scope: lab, run_as: any}]", boss, inYAML).want(200, "")
	scopeOf("/v1/pauses/new", "lab")
	w.a.ask("POST", "/v1/jobs:apply?scope=label", "[{calendar: shared, dates: [2100-01-01]}]", boss, inYAML).
		want(200, "")
	scopeOf("/v1/calendars/shared", "")
}

const chainAcross = `
- {name: export, scope: shop, schedule: "0 3 * * *", command: "%s"}
- {name: zebra-load, scope: billing, parent_job: export, command: "%s"}
`

func TestCancellingABackfillSparesOtherScopes(t *testing.T) {
	w := newNeighbours(t)
	w.apply(fmt.Sprintf(chainAcross, "true", "hang"))
	w.a.ask("POST", "/v1/backfills", `{"jobs":["export"],"from":"2020-01-01","to":"2020-01-02"}`, w.shop).want(200, "")
	w.await("/v1/jobs/zebra-load/backfill", `"waiting":1,"running":1`)

	cancelled := w.a.ask("DELETE", "/v1/jobs/export/backfill?running=true", "", w.shop).want(200, "")
	if warning := cancelled.header.Get("Warning"); !strings.Contains(warning, "the backfill's executions in scope billing continue") {
		t.Errorf("warning %q", warning)
	}
	w.a.ask("GET", "/v1/jobs/zebra-load/backfill", "", w.billing).want(200, `"waiting":1,"running":1`)
	w.lacks(w.a.ask("GET", "/v1/audit", "", w.billing).body, "cancel_backfill")
	// And not: wait for billing.
	w.a.ask("POST", "/v1/backfills", `{"jobs":["export"],"failed":true}`, w.shop).
		want(409, "no dates that did not succeed")

	w.a.ask("DELETE", "/v1/jobs/export/backfill?running=true", "", w.both).want(200, "")
	w.await("/v1/jobs/zebra-load/backfill", `"cancelled":2`)
	w.lacks(w.a.ask("GET", "/v1/audit?job=zebra-load", "", w.billing).want(200, "cancel_backfill").body, "export")
}

func TestAnotherScopesFailureDoesNotStopABackfill(t *testing.T) {
	w := newNeighbours(t)
	w.apply(fmt.Sprintf(chainAcross, "hang", "false"))
	id := as[[]api.BackfillJob](
		w.a.ask(
			"POST",
			"/v1/backfills",
			`{"jobs":["export"],"from":"2020-01-01","to":"2020-01-03","stop_on_failure":true}`,
			w.shop,
		).want(200, ""),
	)[0].ID
	w.Machine.Finish(w.running(id).GetAttempt().GetExecution(), execution.Result{Succeeded: true})
	w.await("/v1/jobs/zebra-load/backfill", `"failed":1`)
	w.a.ask("GET", "/v1/jobs/export/backfill", "", w.shop).want(200, `"cancelled":0`)
}

func TestABackfillOfTwoScopesIsInBothAuditLogs(t *testing.T) {
	w := newNeighbours(t)
	w.apply(`[{name: export, scope: shop, schedule: "@daily", command: "true"}, {name: zebra-load, scope: billing, schedule: "@daily", command: "true"}]`)
	w.a.ask("POST", "/v1/backfills", `{"jobs":["export","zebra-load"],"from":"2020-01-01","to":"2020-01-01"}`, w.both).
		want(200, "")
	w.lacks(w.a.ask("GET", "/v1/audit", "", w.shop).want(200, "export, 2020-01-01 to 2020-01-01").body, "zebra-load")
	w.lacks(w.a.ask("GET", "/v1/audit", "", w.billing).want(200, "zebra-load, 2020-01-01 to 2020-01-01").body, "export")
}

func TestABackfillsValuesStayInItsScope(t *testing.T) {
	w := newNeighbours(t)
	const mover = `{name: mover, scope: %s, schedule: "@daily", command: fail, params: {pin: {secret: true, default: ""}}}`
	w.apply(fmt.Sprintf(mover, "billing"))
	w.a.ask(
		"POST",
		"/v1/backfills",
		`{"jobs":["mover"],"from":"2020-01-01","to":"2020-01-01","params":{"pin":"a long pin"}}`,
		w.billing,
	).want(200, "")
	w.await("/v1/jobs/mover/backfill", `"failed":1`)
	w.apply(fmt.Sprintf(mover, "shop"))
	w.a.ask("POST", "/v1/backfills", `{"jobs":["mover"],"failed":true}`, w.shop).
		want(403, "values for a job of another scope")
	w.a.ask("POST", "/v1/backfills", `{"jobs":["mover"],"failed":true,"params":{"pin":"our own pin"}}`, w.shop).
		want(200, "")
}

func TestTheNameOfAPauseBlocksNoOtherScope(t *testing.T) {
	w := newNeighbours(t)
	for _, name := range []string{"failing-ledger", "failing-ledger-2", "disable-ledger", "skip-ledger"} {
		w.a.ask("PUT", "/v1/pauses/"+name, "{jobs: [ledger]}", w.shop).want(200, "")
	}
	before := w.a.ask("GET", "/v1/pauses", "", w.shop).body
	const definition = `{name: ledger, scope: %s, schedule: "0 3 1 1 *", command: "%s", pause_after: 1}`
	w.apply(fmt.Sprintf(definition, "billing", "false"))

	fail := func(key string) {
		w.a.ask("POST", "/v1/jobs/ledger/bookings?key="+key, "", w.billing).want(200, "")
		w.await("/v1/pauses/failing-ledger-3", "after too many failures")
	}
	fail("first")
	w.await("/v1/attention", `"kind":"paused"`)
	w.apply(fmt.Sprintf(definition, "billing", "true"))
	w.run("ledger", "?wait=1m")
	w.a.ask("GET", "/v1/pauses/failing-ledger-3", "", boss).want(404, "")

	for _, who := range []string{w.billing, boss} {
		w.a.ask("POST", "/v1/jobs/ledger/skip", "", who).want(200, `"name":"skip-ledger-2"`)
		w.a.ask("POST", "/v1/jobs/ledger/pause?until=1h", "", who).want(200, `"name":"disable-ledger-2"`)
		w.a.ask("POST", "/v1/jobs/ledger/enable", "", who).want(200, "")
		w.a.ask("POST", "/v1/pauses/disable-ledger-2/end", "", who).want(409, "has already ended")
	}
	if after := w.a.ask("GET", "/v1/pauses", "", w.shop).body; after != before {
		t.Errorf("the shop's pauses were %s, and are %s", before, after)
	}

	w.apply(fmt.Sprintf(definition, "billing", "false"))
	fail("second")
	w.apply(fmt.Sprintf(definition, "shop", "false"))
	w.a.ask("GET", "/v1/pauses/failing-ledger-3", "", boss).want(404, "")
}

func TestAFormerScopeKeepsItsExecutions(t *testing.T) {
	w := newNeighbours(t)
	const mover = `{name: mover, scope: %s, schedule: "@manually", command: "true", history: %d}`
	has := func(who, want string) {
		t.Helper()
		if got := w.a.ask("GET", "/v1/executions", "", who).want(200, "").header.Get("X-Total-Count"); got != want {
			t.Errorf("%s executions, want %s", got, want)
		}
	}
	for _, definition := range []string{fmt.Sprintf(mover, "billing", 3), fmt.Sprintf(mover, "shop", 1)} {
		w.apply(definition)
		for range 4 {
			w.run("mover", "?wait=1m")
		}
	}
	has(w.billing, "3")
	has(w.shop, "1")
	w.a.ask("DELETE", "/v1/jobs/mover/executions", "", w.shop).want(200, "")
	has(w.billing, "3")
	has(w.shop, "0")
	w.a.ask("DELETE", "/v1/jobs/mover/executions", "", w.both).want(200, "")
	has(w.billing, "0")
}

func TestARehearsalNamesNothingOfOtherScopes(t *testing.T) {
	w := newNeighbours(t)
	w.apply(fmt.Sprintf(chainAcross, "true", "true") + `
- {calendar: closed, scope: billing, dates: [2100-01-01]}
- {pause: audit, scope: billing}
- {name: zebra-close, scope: billing, schedule: "@daily", days: {except: [closed, weekends]}, command: "true"}
`)
	for list, want := range map[string]string{
		"[{calendar: closed, dates: [2100-01-02]}]":                             "the name is taken",
		"[{pause: audit}]":                                                      "the name is taken",
		"[{calendar: weekends, scope: shop, dates: [2100-01-02]}]":              "the whole cluster",
		`{scope: shop, prune_scope: true, jobs: []}`:                            "a job of scope billing",
		`[{name: export, schedule: "@daily", parent_job: export, command: ls}]`: "export",
	} {
		answer := w.a.ask("POST", "/v1/rehearsal", list, w.shop, inYAML)
		if answer.status < 400 || !strings.Contains(answer.body, want) || strings.Contains(answer.body, planted) {
			t.Errorf("%s: %d %s", list, answer.status, answer.body)
		}
	}
}
