package sim

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// faultBudget is how late jobs may be under one fault.
type faultBudget struct {
	first time.Duration // a start, until 30 s after the latest time at which the fault begins
	later time.Duration // a start after that, while the fault lasts
	long  time.Duration // the end of a job that was running
	lost  int           // runs without retries that never start
}

// Facts about the jobs of budgetText.
const (
	longTakes = 5 * time.Second
	firstDue  = 35 // due times of the job first
)

// budgetText is a scenario of scenarios/budgets without its fault. All have this form, so that their numbers mean the
// same and none can waive a promise. The counts are there because "within" accepts a later run in place of
// a skipped one.
const budgetText = `
members  3 servers, 2 agents
seeds    1..50
lasts    90s

job first  every 1s  starts-at 10s  expires 45s
job later  every 1s  starts-at 45s  expires 60s
job long   every 1s  starts-at 5s   expires 20s  takes 5s  output 5000  retries 1

promise  first starts within %v
promise  later starts within %v
promise  long ends within %v
promise  first runs at least %d times
promise  later runs at least 15 times
promise  long succeeds at least 15 times
promise  cluster-settles within 20s of heal
`

// with returns the scenario that holds some faults to b.
func (b faultBudget) with(t *testing.T, faults []scenario.Fault) *scenario.Scenario {
	t.Helper()
	s := load(t, fmt.Sprintf(budgetText, b.first, b.later, b.long+longTakes, firstDue-b.lost))
	s.Faults = faults
	return s
}

func budgetOf(s *scenario.Scenario) faultBudget {
	limits, counts := map[string]time.Duration{}, map[string]int{}
	for _, p := range s.Promises {
		for _, job := range p.Jobs {
			limits[job] = max(limits[job], p.Claim.Limit)
			counts[job] = max(counts[job], p.Claim.Times)
		}
	}
	return faultBudget{
		first: limits["first"],
		later: limits["later"],
		long:  limits["long"] - longTakes,
		lost:  firstDue - counts["first"],
	}
}

// budgets returns the scenarios of scenarios/budgets, by their names in that folder.
func budgets(t *testing.T) map[string]*scenario.Scenario {
	t.Helper()
	all := map[string]*scenario.Scenario{}
	for path, s := range scenarios(t) {
		if name, ok := strings.CutPrefix(path, "budgets/"); ok {
			all[name] = s
		}
	}
	return all
}

// TestBudgetsHold runs the first seed of each budget. `make sim-budgets` runs all.
func TestBudgetsHold(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for name, s := range budgets(t) {
		t.Run(name, func(t *testing.T) {
			r := run(t, s, s.Seeds.First, Options{})
			if len(s.Faults) > 0 && r.Faults == 0 {
				t.Error("the fault never struck")
			}
			if !r.Kept {
				t.Errorf("a promise is broken: go run ./cmd/sim run scenarios/budgets/%s --seed %d", name, r.Seed)
			}
		})
	}
}

// TestBudgetsCanFail holds faults to less than they need, one number at a time.
func TestBudgetsCanFail(t *testing.T) {
	const ample = 55 * time.Second
	cases := map[string]struct {
		fault  string
		budget faultBudget
		broken string
	}{
		"a late start": {
			"pause majority for 4s", faultBudget{2 * time.Second, ample, ample, 0}, "first starts within 2s",
		},
		"a lasting delay": {
			"delay 300ms..400ms", faultBudget{ample, 500 * time.Millisecond, ample, 0}, "later starts within 500ms",
		},
		"a late retry": {
			"power-loss m4, m5", faultBudget{ample, ample, 20 * time.Second, 0}, "long ends within 25s",
		},
		"a skipped due time": {
			"pause majority for 20s", faultBudget{ample, ample, ample, 0}, "first runs at least 35 times",
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			faults := load(t, "members 3 servers, 2 agents\nlasts 70s\nat 10s..15s "+c.fault).Faults
			r := run(t, c.budget.with(t, faults), 1, Options{})
			var evidence []promise.Evidence
			for _, v := range r.Verdicts {
				evidence = append(evidence, v.Evidence...)
			}
			if r.Kept ||
				!slices.ContainsFunc(evidence, func(e promise.Evidence) bool {
					return strings.HasSuffix(e.Text, c.broken)
				}) {
				t.Errorf("%q is not broken: %v", c.broken, evidence)
			}
		})
	}
}

func TestBudgetsDifferOnlyInFaultAndNumbers(t *testing.T) {
	for name, s := range budgets(t) {
		want := budgetOf(s).with(t, s.Faults)
		want.About = s.About
		if got, want := string(scenario.Print(s)), string(scenario.Print(want)); got != want {
			t.Errorf("%s is\n%s\nwant\n%s", name, got, want)
		}
		if len(s.Faults) > 1 {
			t.Errorf("%s has %d faults, want one", name, len(s.Faults))
		}
	}
}

func TestEveryFaultHasABudget(t *testing.T) {
	covered := map[scenario.Verb]bool{
		scenario.DiskRot:  true, // harms only an agent that starts, so it takes a second fault
		scenario.Namesake: true, // the model's needs a worker that has failed before
	}
	for _, s := range budgets(t) {
		for _, f := range s.Faults {
			covered[f.Verb] = true
		}
	}
	for _, verb := range scenario.FaultVerbs() {
		if !covered[verb] {
			t.Errorf("no scenario in scenarios/budgets has the fault %s", verb)
		}
	}
}

// TestDocOfBudgets compares the tables of docs/faults.md with the scenarios; -update rewrites them. The table of a role
// follows its marker, and has the scenarios whose names begin with that role.
func TestDocOfBudgets(t *testing.T) {
	const path = "../docs/faults.md"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	all, rows := budgets(t), map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		role, _, _ := strings.Cut(name, "-")
		b := budgetOf(all[name])
		rows[role] = append(rows[role],
			fmt.Sprintf("| [%s](../scenarios/budgets/%s.scenario) | %g s | %g s | %g s | %d |\n",
				strings.TrimSuffix(all[name].About, "."), name, b.first.Seconds(),
				b.later.Seconds(), b.long.Seconds(), b.lost))
	}
	page := string(text)
	for role, lines := range rows {
		marker := "<!-- budgets " + role + " -->\n"
		before, table, ok := strings.Cut(page, marker)
		if !ok {
			t.Fatalf("%s lacks the line %s", path, marker)
		}
		_, after, _ := strings.Cut(table, "\n\n")
		page = before + marker + "| fault | start | start after 30 s | running job | lost |\n|---|--:|--:|--:|--:|\n" +
			strings.Join(lines, "") + "\n" + after
	}
	switch {
	case page == string(text):
	case *update:
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s differs from scenarios/budgets: go test ./sim -run DocOfBudgets -update", path)
	}
}
