package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// withTwoUsers returns a member that is not started yet and runs jobs as daemon or nobody, and an admin's
// session with it.
func withTwoUsers(t *testing.T) (m *live.Member, agent string, admin session) {
	longtest.NeedRoot(t)
	t.Parallel()
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	settings := map[string]any{
		"api-token": []string{auth.TokenLine("admin", "admin", "admin")},
		"run-as":    "daemon,nobody",
	}
	cluster, err := live.New(live.Options{Programs: programs, Servers: 1, Direct: true, Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	m = cluster.Members()[0]
	return m, programs.Agent, session{t, strings.Replace(m.URL(), "://", "://x:admin@", 1), t.TempDir()}
}

func (s session) start(m *live.Member) {
	s.Helper()
	if err := m.Start(); err != nil {
		s.Fatal(err)
	}
	s.until("health")
}

// This follows "Jobs without a scope" in docs/access/teams.md.
func TestJobsWithoutAScopeKeepOffItsUsers_long(t *testing.T) {
	longtest.Only(t)
	m, _, admin := withTwoUsers(t)
	admin.start(m)
	admin.apply("{scope: shop, run_as: [daemon]}")
	admin.apply("{name: own, scope: shop, schedule: '@manually', command: 'id -un'}")
	admin.apply("{name: typo, scope: shpo, schedule: '@manually', command: 'id -un'}", "did you mean shop")
	admin.do("job run own --wait", "daemon")
	admin.do("job run typo --wait", "nobody")

	admin.apply(
		"{name: sly, schedule: '@manually', executor: shell, executor_config: {command: 'id -un', su: daemon}}",
		"only for the jobs of scope shop",
	)
	admin.until(
		"execution why "+admin.id("job run sly"),
		"would run it as daemon, which is only for the jobs of scope shop",
	)

	admin.apply("{scope: ops, run_as: [root]}", "could take over the cluster")
	admin.untilStatus("scope ops has root in run_as")
}

func TestATeamReachesOnlyItsScope_long(t *testing.T) {
	admin := newGuarded(t)
	admin.apply("[{scope: shop, run_as: any}, {scope: billing, run_as: any}]")
	shop := admin.session
	shop.addr = strings.Replace(
		admin.url, "://", "://x:"+strings.TrimSpace(admin.do("token create ci --scope shop --role write"))+"@", 1,
	)

	admin.pipe(
		"[{pause: release, from: 2100-01-01T00:00:00Z}, {name: export, schedule: '@daily', command: 'true'}]",
		"job apply -f - --scope shop",
		0,
	)
	admin.do("pause get release", "scope: shop")

	admin.apply("{name: load, scope: billing, needs: [{job: export}], command: 'sleep 600'}")
	shop.do("job backfill export --from 2020-01-01 --to 2020-01-01")
	running := admin.latest("load", "running")
	shop.do("job backfill export --cancel --running", "the backfill's executions in scope billing continue")
	admin.do("execution get "+running, "running")
	admin.do("execution cancel " + running)

	shop.apply("{pause: skip-ledger, from: 2100-01-01T00:00:00Z}")
	admin.apply("{name: ledger, scope: billing, schedule: '@yearly', command: 'false'}")
	admin.do("job skip ledger")
	admin.do("pause list", "skip-ledger-2")

	admin.do("job run ledger --key k")
	failed := admin.latest("ledger", "failed")
	admin.apply("{name: ledger, scope: shop, schedule: '@yearly', command: 'false'}")
	shop.pipe("", "booking retry ledger k", exit.Denied, `run in scope "billing"`)
	admin.do("execution get "+failed, "failed")

	admin.apply("{calendar: closed, scope: billing, dates: [01-01]}")
	shop.pipe("{calendar: closed, dates: [01-02]}", "rehearse --remote --with -", exit.Conflict, "the name is taken")
}
