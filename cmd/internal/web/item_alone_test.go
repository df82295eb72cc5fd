//go:build linux

package web_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestOneItemIsHandledAlone_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{
		{"awaited items follow their repair", followsARepair},
		{"a closed account blocks the rest", settlesItems},
		{"an item is cancelled", cancelsAnItem},
		{"a list from a parent is run again", runsAListAgain},
	})
}

// wantItems waits until the latest execution of a job has these items, as sorted pairs such as "acme:failed", and
// returns its ID.
func wantItems(m *member, job, want string) (id string) {
	m.t.Helper()
	var logged string
	m.until(job+" has the items "+want, func() bool {
		all := executionsOf(m, job, "")
		if len(all) == 0 {
			return false
		}
		id = all[0].ID
		var items []api.Execution
		if err := json.Unmarshal(m.ask("GET", "v1/executions/"+id+"/items", ""), &items); err != nil {
			m.t.Fatal(err)
		}
		var pairs []string
		for _, x := range items {
			pairs = append(pairs, x.Item+":"+x.State)
		}
		slices.Sort(pairs)
		got := strings.Join(pairs, " ")
		if got != logged {
			m.t.Logf("%s %s has %s", job, id, got)
			logged = got
		}
		return got == want
	})
	return id
}

// chooseItem chooses an item, once the page of its execution is open.
func chooseItem(b *browsertest.Tab, execution, item string) {
	b.T.Helper()
	matches(b, ".trail .soft", "^execution "+execution+"$")
	b.Press(item)
	matches(b, ".item-details b", "^"+item+"$")
}

func followsARepair(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", fmt.Sprintf(`
- {name: doomed, schedule: "@manually", command: "false"}
- name: extract
  schedule: "@manually"
  each: {tenant: [acme, globex]}
  command: test $tenant = acme || ! mkdir %s/failed-once
- {name: load, needs: [{job: extract}], each: {tenant: {from: extract}}, command: echo loading $tenant}
`, m.t.TempDir()))
	m.run("doomed", 1)
	m.run("extract", 1)
	first := wantItems(m, "load", "acme:succeeded globex:skipped")
	goTo(b, "executions/"+first)
	chooseItem(b, first, "globex")
	b.Says("awaited; it runs here once it has succeeded")
	inspect(b, "item-awaited")

	goTo(b, "executions")
	b.Wait(`document.querySelector("[aria-label^='Select extract']")`)
	b.Check("a run that only awaits cannot be retried", `!document.querySelector("[aria-label^='Select load']")`)

	b = openNow(m, "globex")
	b.Expect("404")
	b.Press("Retry all 2…")
	matches(b, "dialog", "extract.*globex")
	inspect(b, "item-retry-all")
	m.ask("DELETE", "v1/jobs/doomed", "")
	b.Press("Retry")
	b.Says("1 execution retried. 1 refused.")
	goTo(b, "executions/"+wantItems(m, "load", "globex:succeeded"))
	b.Says("A follow-up")
	b.Says("loading globex")
	inspect(b, "item-follow-up")
}

func settlesItems(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{name: bill, schedule: "@manually", each: {account: [closed, globex, hooli]},
  parallel: 1, stop_after: 1, command: "test $account != closed"},
 {name: sum, needs: [{job: bill}], params: {amounts: {from: bill.amount}}, command: "true"}]`)
	m.run("bill", 1)
	first := wantItems(m, "bill", "closed:failed globex:skipped hooli:skipped")
	goTo(b, "executions/"+first)
	b.Press("Mark as done")
	b.Says("2 items never started, and will not run: globex, hooli.")
	inspect(b, "item-done-all")
	b.Press("Cancel")

	chooseItem(b, first, "globex")
	b.Press("Retry this item")
	b.Press("Retry")
	chooseItem(b, wantItems(m, "bill", "closed:failed globex:succeeded hooli:skipped"), "closed")
	b.Says("this repair did not include it. See execution " + first)
	inspect(b, "item-left")
	b.Press("Mark as done")
	b.Says("1 item never started, and will not run: hooli.")
	b.Press("Cancel")

	b.Press("Skip it")
	inspect(b, "item-skip")
	b.Press("Skip")
	chooseItem(b, wantItems(m, "bill", "closed:skipped hooli:skipped"), "hooli")
	b.Press("Mark it as done")
	b.Fill("Results for dependent jobs, as lines of name=value", "amount=7")
	b.Press("Mark as done")
	matches(b, ".trail .badge", "succeeded")
	matches(b, ".item-details", "hooli.*marked as done")
	m.until("the next job has its result", func() bool { return len(executionsOf(m, "sum", "search=7")) == 1 })
	inspect(b, "item-marked")

	b.Press("Run it alone")
	b.Press("Run")
	m.until("it has run", func() bool { return len(executionsOf(m, "bill", "cause=manual")) == 2 })
	goTo(b, "executions/"+wantItems(m, "bill", "hooli:succeeded"))
	b.Says("Run by hand")
	b.Press("Run again")
	b.Wait(`document.querySelector("dialog details[open] textarea")?.value === "hooli"`)
	inspect(b, "item-run")
}

func cancelsAnItem(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{name: sync, schedule: "@manually", each: {site: [eu, us, asia]},
  parallel: [1, 50%], stop_after: 50%, command: "sleep 600"}]`)
	m.ask("POST", "v1/jobs/sync/run", "")
	id := wantItems(m, "sync", "asia:queued eu:running us:queued")
	defer m.ask("POST", "v1/jobs/sync/executions/"+id+"/cancel", "")
	goTo(b, "executions/"+id)
	b.Says("until the canary has succeeded")
	chooseItem(b, id, "us")
	b.Says("): waiting")
	inspect(b, "item-canary")
	b.Press("Cancel this item")
	b.Press("Cancel it")
	wantItems(m, "sync", "asia:queued eu:running us:cancelled")
	b.Says("): cancelled")
}

func runsAListAgain(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `
- {name: tenants, schedule: "@manually", command: 'echo ids=[\"zeta\",\"acme\"] >> $ORRERY_RESULTS'}
- {name: export, needs: [{job: tenants}], each: {tenant: {from: tenants.ids}}, command: test $tenant = zeta}
`)
	m.run("tenants", 1)
	goTo(b, "executions/"+wantItems(m, "export", "acme:failed zeta:succeeded"))
	b.Press("Run again")
	b.Wait(`document.querySelector("dialog textarea")?.value === "zeta\nacme"`)
	inspect(b, "item-run-again")
	b.Expect("409")
	b.Press("Run")
	b.Says("may repeat 1 item that succeeded")
	inspect(b, "item-run-anyway")
	b.Press("Continue")
	matches(b, ".about", "Run by hand") // on the new page; the dialog has these words too
	wantItems(m, "export", "acme:failed zeta:succeeded")

	goTo(b, "jobs/export")
	b.Press("Run now")
	b.Wait(`document.querySelector("dialog textarea:invalid")`)
	b.Press("Run tenants instead")
	b.Says("Run tenants now?")
	b.Press("Run")
	b.Press("Continue")
	m.until("the chain has run again", func() bool { return len(executionsOf(m, "export", "cause=chain")) == 2 })

	m.ask("POST", "v1/jobs:apply", `[{name: ship, schedule: "@manually", each: {to: [eu, us]}, approval: true, command: echo $to}]`)
	m.ask("POST", "v1/jobs/ship/items:run", `{"items": ["us"]}`)
	id := executionsOf(m, "ship", "")[0].ID
	m.ask("POST", "v1/executions/"+id+"/reject", "{}")
	goTo(b, "executions/"+id)
	b.Says("Only for")
	b.Press("Run again")
	b.Wait(`document.querySelector("dialog textarea")?.value === "us"`)
	inspect(b, "item-run-unstarted")
}

func TestAMemberThatWasAwayIsListed_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	servers := startServers(t, 3)
	m := leaderOf(servers)
	away := servers[(slices.Index(servers, m)+1)%len(servers)]
	m.ask("POST", "v1/jobs", `{"name":"patch","schedule":"@manually","targets":"all","parallel":1,"command":"true"}`)
	if err := away.process.Kill(); err != nil {
		t.Fatal(err)
	}
	m.until("it has failed", func() bool { return strings.Contains(string(m.ask("GET", "v1/members", "")), `"failed"`) })
	m.run("patch", 1)
	b := open(t, m, "executions/1")
	chooseItem(b, "1", away.name)
	b.Says("away; the member was away when the roll started")
	inspect(b, "item-away")
	b.Press("Complete the roll")
	b.Says("runs on the 1 absent member")
	b.Press("Retry")
	b.Says("A repair, for members that were away")
	matches(b, ".item-details", away.name+".*waiting")
}
