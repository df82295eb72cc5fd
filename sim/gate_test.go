package sim

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/sim/internal/cells"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

var edits = []cells.Obstacle{
	{
		Title:   "edit",
		Effect:  func(r gate.Rules) gate.Effect { return r.Edit },
		Options: "uses door=1",
		Lines:   cells.Door + "at 55s put JOB timeout 1m",
	},
	{
		Title:   "edit that removes a parameter",
		Effect:  func(r gate.Rules) gate.Effect { return r.Unfit },
		Options: "uses door=1",
		Lines:   cells.Door + "at 55s put PLAIN",
	},
	{
		Title:   "delete",
		Effect:  func(r gate.Rules) gate.Effect { return r.Delete },
		Options: "uses door=1",
		Lines:   cells.Door + "at 55s delete j",
	},
}

func cellScenario(source gate.Source, o cells.Obstacle) string {
	cell := cells.Of(source, o)
	plain := "j " + cell.Schedule + " " + cell.Options
	return strings.NewReplacer("JOB", plain+" params n=0", "PLAIN", plain, "DATE", "2026-01-01").
		Replace("members 1 server\nlasts 2m\njob JOB\n" + cell.Lines + "\n")
}

// observe returns what happened to a slot of the run of j that arrived at 50s.
func observe(r *Result, isEdit bool, slot uint32) (seen gate.Effect) {
	var latest uint64
	for _, c := range r.History.Commits {
		for _, e := range c.Events {
			reason := execution.Reason(e.GetReason())
			switch kind := e.GetKind(); {
			case e.GetJob() != "j":
			case kind == store.EventJobPut:
				latest = e.GetVersion()
			case c.At < 49*time.Second, kind == store.EventAttemptAssigned && e.GetAttempt().GetSlot() != slot:
			case kind == store.EventAttemptAssigned && isEdit:
				seen = map[bool]gate.Effect{true: gate.Follows, false: gate.Keeps}[e.GetVersion() == latest]
			case kind == store.EventAttemptAssigned:
				return map[bool]gate.Effect{true: gate.Passes, false: gate.Waits}[c.At < 89*time.Second]
			case kind != store.EventSkipped && kind != store.EventExecutionClosed:
			case reason == execution.ReasonOverlap:
				return gate.Overlap
			case reason == execution.ReasonUnplaced:
				return gate.Misfire
			case reason == execution.ReasonParameters:
				return "fails"
			case reason == execution.ReasonDeleted:
				return gate.Cancelled
			}
		}
	}
	return seen
}

func TestEachCellOfTheGate_golden(t *testing.T) {
	var tables []string
	for i, columns := range [][]cells.Obstacle{cells.Conditions, edits} {
		rows := []string{"| source |", "|---|"}
		for _, o := range columns {
			rows[0], rows[1] = rows[0]+" "+o.Title+" |", rows[1]+"---|"
		}
		for source := range gate.Sources {
			rules := gate.Of(source)
			row := "| " + rules.Name + " |"
			for _, o := range columns {
				row += fmt.Sprintf(" %s |", o.Effect(rules))
				if cells.HasArrival(source) {
					t.Run(rules.Name+"/"+o.Title, func(t *testing.T) { testCell(t, source, o, i == 1, 0) })
				}
			}
			rows = append(rows, row)
		}
		tables = append(tables, strings.Join(rows, "\n")+"\n")
	}
	checkTables(t, "../docs/reference/waiting-reference.md", tables)
}

func testCell(t *testing.T, source gate.Source, o cells.Obstacle, isEdit bool, slot uint32) {
	text := cellScenario(source, o)
	s, err := scenario.Parse("cell", []byte(text))
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	r, err := Run(s, 1, Options{})
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	if got, want := observe(r, isEdit, slot), o.Effect(gate.Of(source)); got != want {
		t.Errorf("the run %q, but the table says %q, in\n%s", got, want, text)
	}
	for _, v := range r.Verdicts { // the reference scheduler among them
		if !v.Kept() {
			t.Errorf("%s: %s, in\n%s", v.Promise, v.Evidence[0].Text, text)
		}
	}
}

// The second item of a run has its turn at 54s.
var obstaclesOfItems = []cells.Obstacle{
	{
		Title:  "pause",
		Effect: func(r gate.Rules) gate.Effect { return r.Pause },
		Lines:  "pause hold from 52s until 90s jobs j",
	},
	{
		Title:  "schedule paused",
		Effect: func(r gate.Rules) gate.Effect { return r.SchedulePaused },
		Lines:  "at 52s pause scheduler\nat 90s resume scheduler",
	},
	{
		Title:  "disabled",
		Effect: func(r gate.Rules) gate.Effect { return r.Disabled },
		Lines:  "at 52s toggle j\nat 90s toggle j",
	},
	{
		Title:   "approval",
		Effect:  func(r gate.Rules) gate.Effect { return r.Approval },
		Options: "approval",
		Lines:   "at 41s approve j\nat 53s approve j",
	},
	{
		Title:  "overlap",
		Effect: func(r gate.Rules) gate.Effect { return r.Overlap },
		Lines:  "at 52s put JOB overlap skip",
	},
	{
		Title:   "resources",
		Effect:  func(r gate.Rules) gate.Effect { return r.Resources },
		Options: "uses door=1",
		Lines:   strings.NewReplacer("45s", "52s", "60s", "90s").Replace(cells.Door),
	},
	{
		Title:   "scope",
		Effect:  func(r gate.Rules) gate.Effect { return r.Scope },
		Options: "scope shop",
		Lines:   "scope shop run-as any\nat 52s put scope shop members role=none run-as any\nat 90s put scope shop run-as any",
	},
	{
		Title:  "member",
		Effect: func(r gate.Rules) gate.Effect { return r.Member },
		Lines:  "tag m1 role=db\npause hold from 52s until 90s members role=db",
	},
	{
		Title:  "edit",
		Effect: func(r gate.Rules) gate.Effect { return r.Edit },
		Lines:  "at 52s put JOB timeout 1m",
	},
	{
		Title:  "edit that removes a parameter",
		Effect: func(r gate.Rules) gate.Effect { return r.Unfit },
		Lines:  "at 52s put PLAIN",
	},
	{
		Title:  "delete",
		Effect: func(r gate.Rules) gate.Effect { return r.Delete },
		Lines:  "at 52s delete j",
	},
}

func TestEachCellOfTheGateForAnItem(t *testing.T) {
	for source := range gate.Sources {
		for _, o := range obstaclesOfItems {
			if own := o.Effect(gate.Of(gate.Item)); own != gate.Inherits {
				o.Effect = func(gate.Rules) gate.Effect { return own }
			}
			o.Options += " parallel 1 takes 4s"
			if source != gate.FollowUp { // which has two items of its parent
				o.Options += " each 2"
			}
			if source != gate.Retry && cells.HasArrival(source) {
				t.Run(gate.Of(source).Name+"/"+o.Title, func(t *testing.T) {
					testCell(t, source, o, strings.HasPrefix(o.Title, "edit"), 1)
				})
			}
		}
	}
}

// checkTables compares the tables of a page that begin with the column source, or rewrites them under -update.
func checkTables(t *testing.T, page string, tables []string) {
	was, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	blocks := strings.SplitAfter(string(was), "\n\n")
	for i, block := range blocks {
		if strings.HasPrefix(block, "| source |") && len(tables) > 0 {
			blocks[i] = tables[0] + "\n"
			tables = tables[1:]
		}
	}
	switch now := strings.Join(blocks, ""); {
	case len(tables) > 0:
		t.Errorf("%s lacks %d tables", page, len(tables))
	case *update:
		if err := os.WriteFile(page, []byte(now), 0o644); err != nil {
			t.Fatal(err)
		}
	case now != string(was):
		t.Errorf("%s is out of date: run make golden", page)
	}
}
