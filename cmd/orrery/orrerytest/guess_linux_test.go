package orrerytest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// twoTeams has a job of each team that fails, and one of the shop that does not.
const twoTeams = `
- {name: shop-feed, scope: shop, schedule: "0 3 * * *", command: "echo from shop-feed; false"}
- {name: shop-mail, scope: shop, schedule: "0 4 * * *", command: "echo from shop-mail", params: {to: {default: a}, copy: {type: boolean, default: false}, format: {choices: [pdf, xml], default: pdf}}}
- {name: payroll, scope: finance, schedule: "0 5 * * *", command: "echo from payroll; false"}`

func TestScopeNarrowsListsAndChoices_long(t *testing.T) {
	s := newSession(t)
	longtest.Avoid(t, "0 3-5 * * *", time.Minute) // when the jobs are due
	s.apply(twoTeams)
	s.do("job run shop-mail --wait")
	s.pipe("", "job run shop-feed --wait", exit.Failed)
	s.pipe("", "job run payroll --wait", exit.Failed)
	for _, command := range []string{
		"job list",
		"job export",
		"execution list",
		"logs",
		"upcoming --for 2d",
		"audit",
		"job skip",
		"job disable",
		"job enable",
		"job backfill --from 2026-01-01 --to 2026-01-01 --dry-run",
	} {
		if shown := s.do(command+" --scope shop", "shop-feed", "shop-mail"); strings.Contains(shown, "payroll") {
			t.Errorf("%s --scope shop:\n%s", command, shown)
		}
	}
	s.do("rehearse --scope finance", "^All 1 runs")
	if ids := strings.Fields(s.do("job retry --scope shop", `retrying execution \d+ of shop-feed`)); len(ids) != 1 {
		t.Errorf("retried %v, want only the failed job of the scope", ids)
	}
	s.pipe("", "job retry shop-mail --scope shop", exit.NotFound, "no failed execution")
	s.pipe("", "job disable payroll --scope shop", exit.NotFound, "no job of the scope shop matches payroll")
	s.pipe("", "job disable '*' --scope ''", exit.Usage, "cannot be empty")
	s.pipe("", "job disable --scope shpo", exit.NotFound, "did you mean shop")
	s.do("job list --scope shpo", "did you mean shop")
	s.do("job list --disabled true -o json", `^\[\]`)
	s.do("logs --ids shop-mail", `(?m)^shop-mail 1 \| from shop-mail$`)
}

func TestCompletionKnowsParametersScopesAndStates(t *testing.T) {
	s := newMemorySession(t)
	s.apply(twoTeams)
	id := s.id("job run shop-mail")
	for typed, want := range map[string]string{
		"job run shop-mail -p _":              "copy= format= to= :6",
		"run shop-mail -p to=b -p _":          "copy= format= :6",
		"job run shop-mail -p format=_":       "format=pdf format=xml :4",
		"job run shop-mail -p copy=_":         "copy=true copy=false :4",
		"execution retry " + id + " -p _":     "copy= format= to= :6",
		"logs --scope _":                      "finance shop :4",
		"job disable --scope finance _":       "payroll :4",
		"token create ci --role _":            "read run write admin ping proxy worker :4",
		"pause set p --jobs payroll,_":        "payroll,shop-feed payroll,shop-mail :4",
		"job history a --state queued,lost,_": "queued,lost,waiting queued,lost,running queued,lost,backoff queued,lost,cancelling queued,lost,succeeded queued,lost,failed queued,lost,cancelled queued,lost,skipped :4",
	} {
		words := strings.Split(strings.TrimSuffix(typed, "_"), " ")
		args := slices.Concat([]string{"__complete"}, words[:1], []string{"--addr=" + s.addr}, words[1:])
		got, _, _ := run(t, "", args...)
		if got = strings.Join(strings.Fields(got), " "); got != want {
			t.Errorf("%s: %q, want %q", typed, got, want)
		}
	}
}

func TestATypoInANameIsSaid(t *testing.T) {
	s := newMemorySession(t)
	s.apply(
		`[{resource: shop-db, capacity: 1}, {name: vacuum, schedule: "@daily", uses: {shop-db: 1}, command: "true"}]`,
	)
	s.do("resource set shop-bd 0", `it is new, and no job uses it, so its capacity has no effect: did you mean shop-db\?`)
	s.do("resource set shop-bd 0", `shop-bd: no job uses it`)
	s.do("resource set shop-db 0", `capacity 0[^\n]*\n$`)
	s.pipe("a long value", "secret set db-password", exit.OK, `is set\n$`)
	s.pipe("another value", "secret set db-pasword", exit.OK,
		`no secret had this name, so a new one was created: did you mean db-password\?`)
	s.pipe("another value", "secret set db-password", exit.OK, `is set\n$`)
}

func TestApplyCountsWhatStaysTheSame(t *testing.T) {
	s := newMemorySession(t)
	s.apply(twoTeams)
	s.apply(twoTeams, `^unchanged: 3 definitions\n$`)
	edited := strings.Replace(twoTeams, "0 5 *", "0 6 *", 1)
	s.pipe(edited, "job plan -f - -o json", exit.Failed, `(?s)("action": "none".*){2}`)
	s.apply(edited, `^ACTION.*\nupdate +payroll +schedule.*\nunchanged: 2 definitions\n$`)
}

// What a terminal shows of a job is what its author wrote, and means the same.
func TestJobGetShowsWhatWasWritten(t *testing.T) {
	s := newMemorySession(t)
	const written = "name: load\ndescription: Loads the orders\nneeds:\n- job: export\ncommand: echo loaded\noverlap: skip\n"
	s.apply(`{name: export, schedule: "@daily", executor: shell, executor_config: {command: "true", cwd: /tmp}}`)
	s.apply(written)
	get := func(flags ...string) string {
		return strings.ReplaceAll(onScreen(t, append([]string{"job", "get", "--addr", s.addr}, flags...)...), "\r", "")
	}
	if got := get("load"); got != "# no execution has ended yet; 0 succeeded, 0 failed; version 1\n"+written {
		t.Errorf("the terminal shows:\n%s", got)
	}
	s.apply(get("load")+"---\n"+get("export"), `^unchanged: 2 definitions\n`)
	s.do("job get load -o yaml", "tags: null", "parent_job: export", "success_count: 0")
	if piped := s.do("job get load"); piped != get("load") {
		t.Errorf("a pipe gets:\n%s", piped)
	}
}

func TestSkipNamesTheRunsThatItSkips(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`{name: leap, schedule: "0 7 29 2 *", command: "true"}`)
	s.do("job skip leap", `^leap skips its run of \d+-02-29 07:00:00Z: run orrery resume skip-leap to undo that`)
	s.do("job skip leap", `^leap skips its runs from \d+-02-29 07:00:00Z to \d+-02-29 07:00:00Z: `)
}

func TestResumeNamesThePauseThatStillHolds(t *testing.T) {
	s := newMemorySession(t)
	s.do("pause set deploy --for 1h --missed all")
	s.do("pause set freeze --for 2h --jobs tick")
	s.apply(`{name: tick, schedule: "* * * * * *", command: "true"}`)
	s.until(
		"resume deploy --dry-run",
		`tick .* 0 +freeze\n`,
		`; 0 will run when it ends\nanother pause still holds \d+ of them`,
	)
}

func TestJobListSearches(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`[{name: one, schedule: "@daily", command: pg_dump main}, {name: two, schedule: "@daily", command: x, owner: Anna}]`)
	for search, want := range map[string]string{"PG_Dump": "one", "anna": "two", "tw": "two"} {
		if got := s.do("job list -o json --search "+search, `"name": "`+want+`"`); strings.Count(got, `"name":`) != 1 {
			t.Errorf("%s finds:\n%s", search, got)
		}
	}
}
