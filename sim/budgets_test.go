package sim

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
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

// budgetText is the form of all budgets, so that their numbers mean the same and none can waive a promise. The counts
// are there because "within" accepts a later run in place of a skipped one.
const budgetText = `# %s

# Generated from table.txt. Do not edit.
members  3 servers, 2 workers
seeds    1..50
lasts    90s

job first  every 1s  starts-at 10s  expires 45s
job later  every 1s  starts-at 45s  expires 60s
job long   every 1s  starts-at 5s   expires 20s  takes 5s  output 5000  retries 1
%s
promise  first starts within %v
promise  later starts within %v
promise  long ends within %v
promise  first runs at least %d times
promise  later runs at least 15 times
promise  long succeeds at least 15 times
promise  cluster-settles within 20s of heal
`

const budgetFolder = "../scenarios/budgets/"

// budgetRow is a row of the table in budgetFolder.
type budgetRow struct {
	name, about string
	fault       string // "-": none
	faultBudget
}

// text returns the scenario that holds the fault to its budget.
func (b budgetRow) text() string {
	fault := ""
	if b.fault != "-" {
		fault = "\nat 10s..15s  " + b.fault + "\n"
	}
	return fmt.Sprintf(budgetText, b.about, fault, b.first, b.later, b.long+longTakes, firstDue-b.lost)
}

var budgetLine = regexp.MustCompile(`^(\S+)  +(.+?)  +(\d+)  +(\d+)  +(\d+)  +(\d+)  +(.+)$`)

// budgets reads the table.
func budgets(t *testing.T) (rows []budgetRow) {
	t.Helper()
	table, err := os.ReadFile(budgetFolder + "table.txt")
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(table), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		cells := budgetLine.FindStringSubmatch(line)
		if cells == nil {
			t.Fatalf("table.txt:%d: want a name, a fault, four numbers and a description", i+1)
		}
		number := func(column int) int {
			n, _ := strconv.Atoi(cells[column]) // it has only digits
			return n
		}
		seconds := func(column int) time.Duration { return time.Duration(number(column)) * time.Second }
		budget := faultBudget{first: seconds(3), later: seconds(4), long: seconds(5), lost: number(6)}
		rows = append(rows, budgetRow{name: cells[1], fault: cells[2], about: cells[7], faultBudget: budget})
	}
	return rows
}

// TestBudgetsHold_heavy runs the first seed of each budget. `make sim-budgets` runs all.
func TestBudgetsHold_heavy(t *testing.T) {
	heavytest.Only(t)
	for _, b := range budgets(t) {
		t.Run(b.name, func(t *testing.T) {
			s := load(t, b.text())
			r := run(t, s, s.Seeds.First, Options{})
			if len(s.Faults) > 0 && r.Faults == 0 {
				t.Error("the fault never struck")
			}
			if !r.Kept {
				t.Errorf("a promise is broken: go run ./cmd/sim run scenarios/budgets/%s --seed %d", b.name, r.Seed)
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
			r := run(t, load(t, budgetRow{fault: c.fault, faultBudget: c.budget}.text()), 1, Options{})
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

// TestFilesOfBudgets_golden compares the scenarios of the folder with its table; -update rewrites them.
func TestFilesOfBudgets_golden(t *testing.T) {
	rows := budgets(t)
	for _, b := range rows {
		followTable(t, budgetFolder+b.name+".scenario", b.text())
	}
	if files, _ := filepath.Glob(budgetFolder + "*.scenario"); len(files) != len(rows) {
		t.Errorf("%s has %d scenarios, but its table has %d rows", budgetFolder, len(files), len(rows))
	}
}

// followTable checks a file that is generated from the table, or with -update writes it.
func followTable(t *testing.T, path, want string) {
	t.Helper()
	got, _ := os.ReadFile(path) // a missing file differs
	switch {
	case string(got) == want:
	case *update:
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s differs from the table of budgets: go test ./sim -run OfBudgets -update", path)
	}
}

func TestEveryFaultHasABudget_golden(t *testing.T) {
	covered := map[scenario.Verb]bool{
		scenario.DiskRot:  true, // harms only an agent that starts, so it takes a second fault
		scenario.Namesake: true, // the model's needs a worker that has failed before
	}
	for _, b := range budgets(t) {
		for _, f := range load(t, b.text()).Faults {
			covered[f.Verb] = true
		}
	}
	for _, verb := range append(scenario.FaultVerbs(), scenario.DiskHang, scenario.StartsHang, scenario.StartsFail) {
		if !covered[verb] {
			t.Errorf("no scenario in scenarios/budgets has the fault %s", verb)
		}
	}
}

// TestBudgetsThatTheDocSumsUp checks the two sentences that docs/reference/faults.md has in place of a column and a table.
func TestBudgetsThatTheDocSumsUp(t *testing.T) {
	byName := map[string]faultBudget{}
	for _, b := range budgets(t) {
		byName[b.name] = b.faultBudget
	}
	for name, b := range byName {
		if b.later > time.Second {
			t.Errorf("%s: a start after 30 s may be %v late, but the page says 1 s", name, b.later)
		}
		fault, isOfWorker := strings.CutPrefix(name, "worker-")
		follower := byName["follower-"+fault]
		if isOfWorker && (b.first > follower.first || b.long > follower.long+time.Second || b.lost > follower.lost) {
			t.Errorf("%s: the page derives its budget %+v from a follower's, which is %+v", name, b, follower)
		}
	}
}

// TestDocOfBudgets_golden compares the tables of docs/reference/faults.md with the budgets; -update rewrites them. The table of a
// role follows its marker, and has the scenarios whose names begin with that role. Workers have no table.
func TestDocOfBudgets_golden(t *testing.T) {
	const path = "../docs/reference/faults.md"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string][]string{}
	for _, b := range budgets(t) {
		role, _, _ := strings.Cut(b.name, "-")
		rows[role] = append(rows[role],
			fmt.Sprintf("| [%s](../../scenarios/budgets/%s.scenario) | %g s | %g s | %d |\n",
				strings.TrimSuffix(b.about, "."), b.name, b.first.Seconds(), b.long.Seconds(), b.lost))
	}
	delete(rows, "worker")
	page := string(text)
	for role, lines := range rows {
		marker := "<!-- budgets " + role + " -->\n"
		before, table, ok := strings.Cut(page, marker)
		if !ok {
			t.Fatalf("%s lacks the line %s", path, marker)
		}
		_, after, _ := strings.Cut(table, "\n\n")
		page = before + marker + "| fault | start | running job | lost |\n|---|--:|--:|--:|\n" +
			strings.Join(lines, "") + "\n" + after
	}
	followTable(t, path, page)
}
