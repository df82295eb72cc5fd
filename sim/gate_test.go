package sim

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// In each cell of the table, a run of the job j arrives at 50s, and a condition holds until 90s.

// arrival makes a run come from a source. job has the schedule of j.
type arrival struct{ job, lines string }

// Test runs are outside the state: see TestATestRunFollowsTheTable in package httpapi.
var arrivals = [gate.Sources]arrival{
	{"at 50s", ""},
	{"at 30s", "pause early from 20s until 50s jobs j missed once"},
	{"manually", "at 50s run j with n=1"},
	{"after parent", "job parent at 50s params n=1"},
	{`cron "0 0 12 * * *"`, "at 50s backfill j dates 2026-01-01 with n=1"},
	{"manually", "at 50s run j key k with n=1"},
	{"manually listens orders", "at 50s put message orders with n=1"},
	{"manually fails first 1 retries 1 backoff 10s", "at 40s run j with n=1"},
	{"manually fails always", "at 40s run j with n=1\nat 50s repair j"},
	gate.FollowUp: {"after parent each t from parent", "job parent manually each 3 params n=1 fails always\n" +
		"at 30s run parent\nat 35s repair parent done item 0\nat 50s repair parent done item 1, 2"},
}

// obstacle is a column of the table. In its lines, JOB stands for the definition of j.
type obstacle struct {
	title      string
	effect     func(gate.Rules) gate.Effect
	job, lines string
}

// door keeps a run from starting until 60s, so that a condition or an edit meets it while it waits.
const door = "resource door capacity 1\nat 45s put resource door capacity 0\nat 60s put resource door capacity 1\n"

var conditions = []obstacle{
	{
		"pause",
		func(r gate.Rules) gate.Effect { return r.Pause },
		"uses door=1",
		door + "pause hold from 55s until 90s jobs j",
	},
	{
		"schedule paused",
		func(r gate.Rules) gate.Effect { return r.SchedulePaused },
		"uses door=1",
		door + "at 55s pause scheduler\nat 90s resume scheduler",
	},
	{
		"disabled",
		func(r gate.Rules) gate.Effect { return r.Disabled },
		"uses door=1",
		door + "at 55s toggle j\nat 90s toggle j",
	},
	{
		"`wait_for`",
		func(r gate.Rules) gate.Effect { return r.WaitFor },
		"waits for other",
		`job other cron "0 0 13 * * *" takes 40s` + "\nat 50s run other",
	},
	{"approval", func(r gate.Rules) gate.Effect { return r.Approval }, "approval", "at 41s approve j\nat 90s approve j"},
	{
		"overlap",
		func(r gate.Rules) gate.Effect { return r.Overlap },
		"",
		"at 4s put j manually takes 85s\nat 5s run j\nat 10s put JOB\nat 45s put JOB overlap skip",
	},
	{
		"resources",
		func(r gate.Rules) gate.Effect { return r.Resources },
		"uses door=1",
		strings.Replace(door, "60s", "90s", 1),
	},
	{"scope", func(r gate.Rules) gate.Effect { return r.Scope }, "scope shop misfire-window 32s",
		"scope shop run-as any\nat 45s put scope shop members role=none run-as any\nat 90s put scope shop run-as any"},
	{
		"member",
		func(r gate.Rules) gate.Effect { return r.Member },
		"misfire-window 32s",
		"tag m1 role=db\npause hold from 45s until 90s members role=db",
	},
}

var edits = []obstacle{
	{"edit", func(r gate.Rules) gate.Effect { return r.Edit }, "uses door=1", door + "at 55s put JOB timeout 1m"},
	{
		"edit that removes a parameter",
		func(r gate.Rules) gate.Effect { return r.Unfit },
		"uses door=1",
		door + "at 55s put PLAIN",
	},
	{"delete", func(r gate.Rules) gate.Effect { return r.Delete }, "uses door=1", door + "at 55s delete j"},
}

func cellScenario(source gate.Source, o obstacle) string {
	a := arrivals[source]
	plain := "j " + a.job + " " + o.job
	job := plain + " params n=0"
	if source == gate.Backfill && o.title == "`wait_for`" { // it holds only among the jobs of a backfill
		a.lines = strings.Replace(a.lines, "backfill j", "backfill j, other", 1)
	}
	if source == gate.FollowUp && o.title == "`wait_for`" { // the run that it follows up must not wait
		a.lines += "\nat 5s put j " + a.job + " params n=0\nat 45s put JOB"
	}
	return strings.NewReplacer("JOB", job, "PLAIN", plain).
		Replace("members 1 server\nlasts 2m\njob JOB\n" + a.lines + "\n" + o.lines + "\n")
}

// observe returns what happened to a slot of the run of j that arrived at 50s.
func observe(r *Result, isEdit bool, slot uint32) (seen gate.Effect) {
	var latest uint64
	for _, c := range r.History.Commits {
		for _, e := range c.Events {
			reason := orrery.Reason(e.GetReason())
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
			case reason == orrery.ReasonOverlap:
				return gate.Overlap
			case reason == orrery.ReasonUnplaced:
				return gate.Misfire
			case reason == orrery.ReasonParameters:
				return "fails"
			case reason == orrery.ReasonDeleted:
				return gate.Cancelled
			}
		}
	}
	return seen
}

func TestEachCellOfTheGate_golden(t *testing.T) {
	var tables []string
	for i, columns := range [][]obstacle{conditions, edits} {
		rows := []string{"| source |", "|---|"}
		for _, o := range columns {
			rows[0], rows[1] = rows[0]+" "+o.title+" |", rows[1]+"---|"
		}
		for source := range gate.Sources {
			rules := gate.Of(source)
			row := "| " + rules.Name + " |"
			for _, o := range columns {
				row += fmt.Sprintf(" %s |", o.effect(rules))
				if arrivals[source].job != "" {
					t.Run(rules.Name+"/"+o.title, func(t *testing.T) { testCell(t, source, o, i == 1, 0) })
				}
			}
			rows = append(rows, row)
		}
		tables = append(tables, strings.Join(rows, "\n")+"\n")
	}
	checkTables(t, "../docs/waiting-reference.md", tables)
}

func testCell(t *testing.T, source gate.Source, o obstacle, isEdit bool, slot uint32) {
	text := cellScenario(source, o)
	s, err := scenario.Parse("cell", []byte(text))
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	r, err := Run(s, 1, Options{})
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	if got, want := observe(r, isEdit, slot), o.effect(gate.Of(source)); got != want {
		t.Errorf("the run %q, but the table says %q, in\n%s", got, want, text)
	}
	for _, v := range r.Verdicts { // the reference scheduler among them
		if !v.Kept() {
			t.Errorf("%s: %s, in\n%s", v.Promise, v.Evidence[0].Text, text)
		}
	}
}

// The second item of a run has its turn at 54s.
var obstaclesOfItems = []obstacle{
	{"pause", func(r gate.Rules) gate.Effect { return r.Pause }, "", "pause hold from 52s until 90s jobs j"},
	{
		"schedule paused",
		func(r gate.Rules) gate.Effect { return r.SchedulePaused },
		"",
		"at 52s pause scheduler\nat 90s resume scheduler",
	},
	{"disabled", func(r gate.Rules) gate.Effect { return r.Disabled }, "", "at 52s toggle j\nat 90s toggle j"},
	{"approval", func(r gate.Rules) gate.Effect { return r.Approval }, "approval", "at 41s approve j\nat 53s approve j"},
	{"overlap", func(r gate.Rules) gate.Effect { return r.Overlap }, "", "at 52s put JOB overlap skip"},
	{
		"resources",
		func(r gate.Rules) gate.Effect { return r.Resources },
		"uses door=1",
		strings.NewReplacer("45s", "52s", "60s", "90s").Replace(door),
	},
	{"scope", func(r gate.Rules) gate.Effect { return r.Scope }, "scope shop",
		"scope shop run-as any\nat 52s put scope shop members role=none run-as any\nat 90s put scope shop run-as any"},
	{
		"member",
		func(r gate.Rules) gate.Effect { return r.Member },
		"",
		"tag m1 role=db\npause hold from 52s until 90s members role=db",
	},
	{"edit", func(r gate.Rules) gate.Effect { return r.Edit }, "", "at 52s put JOB timeout 1m"},
	{"edit that removes a parameter", func(r gate.Rules) gate.Effect { return r.Unfit }, "", "at 52s put PLAIN"},
	{"delete", func(r gate.Rules) gate.Effect { return r.Delete }, "", "at 52s delete j"},
}

func TestEachCellOfTheGateForAnItem(t *testing.T) {
	for source := range gate.Sources {
		for _, o := range obstaclesOfItems {
			if own := o.effect(gate.Of(gate.Item)); own != gate.Inherits {
				o.effect = func(gate.Rules) gate.Effect { return own }
			}
			o.job += " parallel 1 takes 4s"
			if source != gate.FollowUp { // which has two items of its parent
				o.job += " each 2"
			}
			if source != gate.Retry && arrivals[source].job != "" {
				t.Run(gate.Of(source).Name+"/"+o.title, func(t *testing.T) {
					testCell(t, source, o, strings.HasPrefix(o.title, "edit"), 1)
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
