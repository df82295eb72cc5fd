// Package cells has the lines of a scenario for each cell of the table in package gate: a run of the job j arrives from a
// source at 50s, and a condition keeps it waiting until 90s. A test checks the table with them, and searches let things
// happen to the run meanwhile.
//
// In the lines, JOB stands for the definition of j, which must have the parameter n, and DATE for a past date.
package cells

import (
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/gate"
)

// The run of a cell waits at least during this time.
const (
	From  = 56 * time.Second
	Until = 88 * time.Second
)

// Cell is the job j, and the other lines that it needs.
type Cell struct{ Schedule, Options, Lines string }

// arrivals makes a run come from each source. An item comes from any of them, and a test run is outside the state.
var arrivals = [gate.Sources]Cell{
	gate.DueTime:  {Schedule: "at 50s"},
	gate.CatchUp:  {Schedule: "at 30s", Lines: "pause early from 20s until 50s jobs j missed once"},
	gate.Person:   {Schedule: "manually", Lines: "at 50s run j with n=1"},
	gate.Chain:    {Schedule: "after parent", Lines: "job parent at 50s params n=1"},
	gate.Backfill: {Schedule: `cron "0 0 12 * * *"`, Lines: "at 50s backfill j dates DATE with n=1"},
	gate.Booking:  {Schedule: "manually", Lines: "at 50s run j key k with n=1"},
	gate.Trigger:  {"manually", "listens orders", "at 50s put message orders with n=1"},
	gate.Retry:    {"manually", "fails first 1 retries 1 backoff 10s", "at 40s run j with n=1"},
	gate.Repair:   {"manually", "fails always", "at 40s run j with n=1\nat 50s repair j"},
	gate.FollowUp: {"after parent", "each t from parent", "job parent manually each 3 params n=1 fails always\n" +
		"at 30s run parent\nat 35s repair parent done item 0\nat 50s repair parent done item 1, 2"},
}

// HasArrival reports whether [Of] can make a run come from a source.
func HasArrival(source gate.Source) bool { return arrivals[source].Schedule != "" }

// Obstacle is a column of the table.
type Obstacle struct {
	Title          string
	Effect         func(gate.Rules) gate.Effect
	Options, Lines string // as in a [Cell]
}

// Door keeps a run that uses the resource door from starting until 60s, so that a condition or an edit meets it while it
// waits.
const Door = "resource door capacity 1\nat 45s put resource door capacity 0\nat 60s put resource door capacity 1\n"

const waitFor = "`wait_for`"

// Conditions are the columns that keep a run from starting.
var Conditions = []Obstacle{
	{
		"pause",
		func(r gate.Rules) gate.Effect { return r.Pause },
		"uses door=1",
		Door + "pause shut from 55s until 90s jobs j",
	},
	{
		"schedule paused",
		func(r gate.Rules) gate.Effect { return r.SchedulePaused },
		"uses door=1",
		Door + "at 55s pause scheduler\nat 90s resume scheduler",
	},
	{
		"disabled",
		func(r gate.Rules) gate.Effect { return r.Disabled },
		"uses door=1",
		Door + "at 55s toggle j\nat 90s toggle j",
	},
	{
		waitFor,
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
		strings.Replace(Door, "60s", "90s", 1),
	},
	{
		"scope",
		func(r gate.Rules) gate.Effect { return r.Scope },
		"scope team misfire-window 32s",
		"scope team run-as any\nat 45s put scope team members role=none run-as any\nat 90s put scope team run-as any",
	},
	{
		"member",
		func(r gate.Rules) gate.Effect { return r.Member },
		"on server=true misfire-window 32s",
		"pause shut from 45s until 90s members server=true",
	},
}

// Of returns the cell for a source with an arrival.
func Of(source gate.Source, o Obstacle) Cell {
	c := arrivals[source]
	switch {
	case o.Title != waitFor:
	case source == gate.Backfill: // it holds only among the jobs of a backfill
		c.Lines = strings.Replace(c.Lines, "backfill j", "backfill j, other", 1)
	case source == gate.FollowUp: // the run that it follows up must not wait
		c.Lines += "\nat 5s put j " + c.Schedule + " " + c.Options + " params n=0\nat 45s put JOB"
	}
	return Cell{c.Schedule, strings.TrimSpace(c.Options + " " + o.Options), c.Lines + "\n" + o.Lines}
}
