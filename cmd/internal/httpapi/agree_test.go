package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// A list is planned, then applied. Both must end alike, and a refusal must leave nothing behind.
func TestPlanAndApplyAgree(t *testing.T) {
	t.Parallel()
	w := newTeams(t)
	const uuid = `executor: elsewhere, schedule: "@daily", executor_config: {uuid: 5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278}`
	w.apply(
		`[{name: zebra-pinged, scope: billing, ` + uuid +
			`}, {name: zebra-leaf, scope: billing, parent_job: shop-waits, command: x}]`,
	)
	callers := map[string]string{
		"ci":    w.token("ci", "shop", "write").Token,
		"admin": w.login("ada", time.Hour, "shop-admins"),
		"boss":  secret + "admin",
	}
	daily := func(name, more string) string {
		return fmt.Sprintf(`{name: %s, schedule: "@daily", executor: shell, executor_config: {command: x}, %s}`,
			name, more)
	}
	with := func(env ...string) string {
		return `{name: new, scope: shop, schedule: "@daily", executor: shell, executor_config: {command: x, env: "` +
			strings.Join(env, ",") + `"}}`
	}
	var secrets, long []string
	for i := range 17 {
		secrets = append(secrets, fmt.Sprintf("K%d=secret://k%[1]d", i))
	}
	for i := range 1200 {
		long = append(long, fmt.Sprintf(`{"name":"long-%d","schedule":"@daily","command":"x %s"}`,
			i, strings.Repeat("y", 2000)))
	}
	for _, c := range []struct {
		name, caller, query, list string
		status                    int
		text                      string
	}{
		{"a taken name", "ci", "", daily("zebra-b-job", ""), 409, "the name is taken"},
		{
			"a taken name in a long list",
			"ci",
			"",
			strings.Join(long, ",") + `,{"name":"zebra-b-job","schedule":"@daily","command":"x"}`,
			409,
			"the name is taken",
		},
		{"a foreign scope", "ci", "", daily("new", "scope: billing"), 403, `write in scope "billing"`},
		{"a foreign scope of the list", "ci", "?scope=billing", daily("new", ""), 403, `write in scope "billing"`},
		{"a foreign secret", "ci", "", with("K=secret://zebra-b-key"), 400, "is not for this job"},
		{"a foreign secret, by an admin", "boss", "", with("K=secret://zebra-b-key"), 400, "is not for this job"},
		{"too many secrets", "ci", "", with(secrets...), 400, "expected at most 16"},
		{
			"a foreign calendar",
			"boss",
			"",
			daily("new", "scope: shop, days: {only: zebra-b-days}"),
			400,
			"is only for scope billing",
		},
		{"more than a resource has", "ci", "", daily("new", "uses: {database: 101}"), 400, "capacity of 100"},
		{
			"more than the list's resource has",
			"boss",
			"",
			"{resource: small, capacity: 1}," + daily("new", "uses: {small: 2}"),
			400,
			"capacity of 1",
		},
		{"a taken uuid", "ci", "", "{name: new, " + uuid + "}", 409, "the same uuid"},
		{"absurd counters", "ci", "", daily("new", "success_count: 9000000000000000000"), 400, "success_count"},
		{
			"pruning what another scope needs",
			"ci",
			"?scope=shop&prune_scope=true",
			daily("new", ""),
			409,
			"has dependents: a job without a scope",
		},
		{"a taken calendar", "ci", "", "{calendar: zebra-b-days, dates: SAT}", 409, "the name is taken"},
		{"a taken pause", "ci", "", "{pause: zebra-b-pause, jobs: [x]}", 409, "the name is taken"},
		{"a pause of members", "ci", "", `{pause: rack, members: {rack: "1"}}`, 403, "the whole cluster"},
		{"a resource of the cluster", "ci", "", "{resource: database, capacity: 1}", 403, "the whole cluster"},
		{"the roles of a scope", "ci", "", "{scope: shop, run_as: any, write: [me]}", 403, "the role admin"},
		{
			"the users of a scope",
			"admin",
			"",
			"{scope: shop, run_as: root, admin: [shop-admins]}",
			403,
			"the whole cluster",
		},
		{
			"giving up the role that the list needs",
			"admin",
			"",
			"{scope: shop, run_as: any}," + daily("new", "scope: shop"),
			403,
			`write in scope "shop"`,
		},
		{
			"a scope that its jobs do not fit",
			"boss",
			"",
			"{scope: shop, run_as: any, members: {rack: other}}",
			409,
			"does not fit these jobs",
		},
		{
			"a calendar that others use",
			"boss",
			"",
			"{calendar: weekends, scope: shop, dates: SAT}",
			409,
			"is used outside scope shop",
		},
		{
			"a good calendar before a bad job",
			"ci",
			"",
			"{calendar: fine, dates: SAT}," + daily("zebra-b-job", ""),
			409,
			"the name is taken",
		},
		{
			"a job with the list's scope and calendar",
			"boss",
			"",
			"{scope: lab, run_as: any}, {calendar: lab-days, scope: lab, dates: SAT}," +
				daily("lab-job", "scope: lab, days: {only: lab-days}"),
			200,
			`"create"`,
		},
		{"an own secret", "ci", "", with("K=secret://shop-key"), 200, `"create"`},
	} {
		body, kind := "["+c.list+"]", inYAML
		if len(body) > 1<<20 {
			kind = "Content-Type: application/json"
		}
		before := w.changes()
		for _, route := range []string{"plan", "apply"} {
			got := w.b.ask("POST", "/v1/jobs:"+route+c.query, body, bearer(callers[c.caller]), kind)
			if got.status != c.status || !strings.Contains(got.body, c.text) {
				t.Errorf("%s: %s: %d %.300s; want %d %s", c.name, route, got.status, got.body, c.status, c.text)
			}
			if changed := w.changes() != before; changed != (route == "apply" && c.status == 200) {
				t.Errorf("%s: %s: changed is %t", c.name, route, changed)
			}
		}
	}
}

func TestAPlanNamesEveryRefusedJobWithItsLine(t *testing.T) {
	w := newTeams(t)
	list := "- {name: fine, schedule: '@daily', command: x}\n- {name: zebra-b-job, schedule: '@daily', command: x}\n- {name: other, scope: billing, schedule: '@daily', command: x}"
	for _, role := range []string{"write", "read"} { // a reader plans for a writer
		token := bearer(w.token(role, "shop", role).Token)
		got := as[api.Problem](
			w.a.ask("POST", "/v1/jobs:plan", list, token, inYAML, "Accept: application/problem+json").want(409, ""),
		).Errors
		if len(got) != 2 || got[0].Line != 2 || got[1].Line != 3 {
			t.Errorf("%s: %+v", role, got)
		}
		w.a.ask("POST", "/v1/jobs:plan", "{name: fine, schedule: '@daily', command: x}", token, inYAML).
			want(200, `"create"`)
	}
	w.a.ask(
		"PUT",
		"/v1/calendars/zebra-b-days?dry_run=true",
		"{dates: SAT}",
		bearer(w.token("ci", "shop", "write").Token),
	).want(409, "the name is taken")
}

func TestAJobKeepsItsParentsInOtherScopes(t *testing.T) {
	w := newTeams(t)
	const list = `
- {name: zebra-child, scope: billing, parent_job: shop-job, command: say zebra}
- {name: zebra-join, scope: billing, needs: [{job: zebra-child}, {job: shop-job}], command: say zebra}
- {name: zebra-late, scope: billing, schedule: "@daily", wait_for: [{job: shop-job}], command: say zebra}
`
	w.apply(list)
	ci := bearer(w.token("ci", "billing", "write").Token)
	send := func(route, list string) reply { return w.b.ask("POST", "/v1/jobs:"+route, list, ci, inYAML) }
	for _, route := range []string{"plan", "apply"} {
		got := send(route, list).want(200, "").body
		if strings.Contains(got, "update") || strings.Contains(got, "warnings") {
			t.Errorf("%s: %s", route, got)
		}
		send(route, strings.ReplaceAll(list, "say zebra", "say more")).want(200, `"update"`)
		send(route, strings.Replace(list, "parent_job: shop-job", "parent_job: shop-held", 1)).
			want(400, "need the role read in that scope")
		// It would get the results.
		send(route, strings.Replace(list, `schedule: "@daily", wait_for`, "needs", 1)).want(404, "parent job not found")
	}
	w.a.ask("PUT", "/v1/jobs/zebra-child", `{"parent_job":"shop-job","command":"say alone"}`, ci).want(201, "")
}
