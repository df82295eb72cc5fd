package orrerytest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// team returns a session with a new token of a scope.
func (g guarded) team(scope, role string) session {
	s := g.session
	token := strings.TrimSpace(g.do(fmt.Sprintf("token create %s --scope %s --role %[1]s", role, scope)))
	s.addr = strings.Replace(g.url, "://", "://x:"+token+"@", 1)
	return s
}

// This follows docs/access/teams.md.
func TestQuotasRefuseAndAreShown_long(t *testing.T) {
	admin := newGuarded(t)
	admin.pipe(
		"{scope: shop, run_as: any, quotas: {job: 1}}",
		"job apply -f -",
		exit.Usage,
		`quotas.*"job".*expected jobs, executions, bookings or tokens`,
	)
	admin.pipe(
		"{scope: shop, run_as: any, quotas: {jobs: 2GB}}",
		"job apply -f -",
		exit.Usage,
		`quotas.jobs.*expected a whole number`,
	)
	admin.pipe(
		"{scope: shop, run_as: any, quotas: {jobs: -1}}", "job apply -f -", exit.Usage, `quotas.jobs.*expected 0 to`,
	)
	admin.apply("[{scope: shop, run_as: any, quotas: {jobs: 2, bookings: 1, tokens: 1}}, {scope: data, run_as: any}]")
	shop, data := admin.team("shop", "admin"), admin.team("data", "write")
	shop.pipe("{scope: shop, run_as: any}", "job apply -f -", exit.Denied, "role admin in the whole cluster")
	admin.pipe("", "token create more --scope shop --role read", exit.Conflict, "quota of tokens")

	jobs := func(n int, description string) (list string) {
		for i := range n {
			list += fmt.Sprintf("- {name: j%d, schedule: '@manually', command: 'true', description: %q}\n",
				i, description)
		}
		return list
	}
	for command, code := range map[string]int{"job plan -f -": exit.Usage, "job apply -f -": exit.Conflict} {
		shop.pipe(jobs(3, ""), command, code, "quota of jobs: scope shop would have 3, and may have 2")
		shop.pipe(jobs(300, strings.Repeat("x", 900)), command, code, "would have 300") // too long to be atomic
	}
	shop.apply(jobs(2, ""))
	shop.do("job run j0 --key a --at 2100-01-01T00:00:00Z")
	shop.pipe("", "job run j1 --key b --at 2100-01-01T00:00:00Z", exit.Conflict, "quota of bookings")

	shop.do("scope list", "2 of 2 jobs, 1 of 1 bookings, 1 of 1 tokens")
	shop.do("status", "WARNING +scope shop is at its quota, with 2 of 2 jobs")
	if other := data.do("status") + data.do("scope list"); strings.Contains(other, "shop") {
		t.Errorf("another team sees:\n%s", other)
	}
	admin.apply("[{scope: shop, run_as: any, quotas: {jobs: 3}}, {name: third, scope: shop, schedule: '@manually', command: 'true'}]")
	shop.do("scope get shop", `quotas:\s+jobs: 3`)
}

func TestRunsWaitForTheirQuota_long(t *testing.T) {
	admin := newGuarded(t)
	limit := func(quotas string) { admin.apply("{scope: shop, run_as: any, quotas: {" + quotas + "}}") }
	limit("")
	for _, name := range []string{"a", "b", "c", "d"} {
		admin.apply(fmt.Sprintf("{name: %s, scope: shop, schedule: '@manually', command: 'sleep 600'}", name))
	}
	admin.apply("{name: other, schedule: '@manually', command: 'true'}")
	admin.do("job run a")
	a := admin.latest("a", "running")
	limit("runs: 1")
	for _, name := range []string{"b", "c", "d"} {
		admin.do("job run " + name)
	}
	admin.do("job run other --wait")
	admin.do(
		"execution why c",
		"waiting for the execution quota of scope shop: 1 of 1 are in use, by a "+a+"; it is number 2 in line",
	)
	admin.do("status", `scope shop is at its quota, with 1 of 1 runs \(3 waiting\)`)

	admin.do("execution cancel " + a)
	admin.latest("b", "running")
	limit("runs: 2")
	admin.latest("c", "running")
	admin.do("scope list", `2 of 2 runs \(1 waiting\)`)
	limit("")
	admin.latest("d", "running")
}

func TestAResourceBelongsToAScope_long(t *testing.T) {
	admin := newGuarded(t)
	admin.apply("[{scope: shop, run_as: any}, {scope: data, run_as: any}]")
	shop, data := admin.team("shop", "write"), admin.team("data", "write")
	shop.do("resource set orders 1")
	admin.apply("{resource: orders, capacity: 2}")
	shop.do("resource list", "orders +0 of 2 used, 0 waiting, for scope shop")
	data.pipe("", "resource get orders", exit.NotFound)
	data.pipe("", "resource set orders 0", exit.Conflict, "the name is taken")
	const user = "{name: load, schedule: '@manually', command: 'true', uses: {orders: 1}}"
	data.pipe(user, "job plan -f -", exit.Usage, "belongs to another scope")
	admin.pipe("", "scope delete shop --yes", exit.Conflict, "resource orders")
	shop.pipe("", "resource set orders 2 --scope *", exit.Denied)
	admin.do("resource set orders 2 --scope *")
	data.apply(user)
	data.do("job run load --wait")
}

func TestATeamLeavesRoomInASharedTable_long(t *testing.T) {
	admin := newGuarded(t)
	admin.apply("[{scope: shop, run_as: any}, {scope: data, run_as: any}]")
	shop, data := admin.team("shop", "write"), admin.team("data", "write")
	for tenth := range 9 { // on a busy machine, the plan for all of them would exceed the time for one read
		var list strings.Builder
		for i := range placement.MaxResources / 10 {
			fmt.Fprintf(&list, "- {resource: r%d-%d, capacity: 1}\n", tenth, i)
		}
		shop.apply(list.String())
	}
	shop.pipe("", "resource set more 1", exit.Conflict, "scope shop has 900 of the 1000 resources")
	admin.pipe("", "status", exit.Failed, "scope shop has 900 of the cluster's 1000 resources")
	data.do("resource set first 1")
	data.do("status", "all is well")
}
