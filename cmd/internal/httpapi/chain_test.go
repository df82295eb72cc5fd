package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// A chain shows which outcome triggers each job, and whether one dependency suffices.
func TestChainGraph(t *testing.T) {
	w := newWorld(t)
	put := func(name, more string) {
		t.Helper()
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "true", more)).want(201, "")
	}
	put("root", `"schedule":"0 30 4 * * *"`)
	put("alone", `"disabled":false`)
	put("left", `"parent_job":"root"`)
	put("right", `"schedule":"","needs":[{"job":"root","on":"failure"}]`)
	put("join", `"schedule":"","join":"any","needs":[{"job":"left","on":"always"},{"job":"right"}]`)
	w.a.ask("POST", "/v1/jobs/root?wait=30s", "").want(200, "")
	for _, m := range []*member{w.a, w.b} {
		c := as[api.Chain](m.ask("GET", "/v1/jobs/left/chain", "").want(200, ""))
		var names []string
		for _, node := range c.Nodes {
			names = append(names, node.Name)
		}
		if !slices.Equal(names, []string{"left", "root", "join", "right"}) ||
			c.Cut || len(c.Join) != 1 || c.Join["join"] != "any" {
			t.Errorf("the chain is %v, join %v", names, c.Join)
		}
		want := []api.ChainEdge{
			{From: "root", To: "left", On: "success"},
			{From: "left", To: "join", On: "always"},
			{From: "right", To: "join", On: "success"},
			{From: "root", To: "right", On: "failure"},
		}
		if !slices.Equal(c.Edges, want) {
			t.Errorf("the edges are %v, want %v", c.Edges, want)
		}
		root := c.Nodes[1]
		if root.Status != "success" || root.State != "succeeded" ||
			root.Execution != "1" || root.At.IsZero() || root.ScheduleText == "" {
			t.Errorf("the root is %+v", root)
		}
		alone := as[api.Chain](m.ask("GET", "/v1/jobs/alone/chain", "").want(200, ""))
		if len(alone.Nodes) != 1 || len(alone.Edges) != 0 {
			t.Errorf("alone is %+v", alone)
		}
		m.ask("GET", "/v1/jobs/nobody/chain", "").want(404, "")
	}
}

// A large chain is truncated, nearest jobs first, without dangling edges.
func TestLargeChainIsTruncated(t *testing.T) {
	w := newWorld(t)
	list := jobJSON("root", "true")
	for n := range 600 {
		list += "," + jobJSON(fmt.Sprintf("j%03d", n), "true", `"schedule":""`, `"parent_job":"root"`)
	}
	w.a.ask("POST", "/v1/jobs:apply", "["+list+"]").want(200, "")
	c := as[api.Chain](w.a.ask("GET", "/v1/jobs/j599/chain", "").want(200, ""))
	if len(c.Nodes) != 500 || len(c.Edges) != 499 || !c.Cut || c.Nodes[1].Name != "root" {
		t.Errorf("%d jobs, %d edges, cut %t", len(c.Nodes), len(c.Edges), c.Cut)
	}
}

// gridOf draws the runs of a chain, the oldest at the left: the first letter of a state, - for a job that
// did not run, and ? where that is not known.
func gridOf(w *world, path string) string {
	grid := as[api.ChainRuns](w.b.ask("GET", path, "").want(200, ""))
	var rows []string
	for _, job := range grid.Jobs {
		row := ""
		for _, run := range grid.Runs {
			switch cell, ran := run.Executions[job.Name]; {
			case ran:
				row = cell.State[:1] + row
			case run.At.Before(job.Since):
				row = "?" + row
			default:
				row = "-" + row
			}
		}
		rows = append(rows, fmt.Sprint(job.Name, job.Depth, " ", row))
	}
	return strings.Join(rows, ", ")
}

func TestTheRunsOfAChainFormAGrid(t *testing.T) {
	w := newWorld(t)
	child := func(name, parent, more string) {
		w.a.ask("POST", "/v1/jobs", fmt.Sprintf(`{"name":%q,"parent_job":%q,"executor":"shell","command":"true"%s}`,
			name, parent, more)).want(201, "")
	}
	run := func(name, command, want string) {
		t.Helper()
		if command != "" {
			w.a.ask("POST", "/v1/jobs", jobJSON(name, command)).want(201, "")
		}
		w.a.ask("POST", "/v1/jobs/"+name+"/run?wait=1m", "")
		eventually(t, want, func() bool { return gridOf(w, "/v1/jobs/clean/chain/runs") == want })
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("fetch", "true")).want(201, "")
	child("load", "fetch", "")
	child("clean", "load", `,"history":2`)
	run("fetch", "", "fetch0 s, load1 s, clean2 s")
	run("fetch", "false", "fetch0 sf, load1 s-, clean2 s-")
	run("load", "", "fetch0 sf-, load1 s-s, clean2 s-s")
	child("late", "fetch", "")
	run("fetch", "true", "fetch0 sf-s, late1 ???s, load1 s-ss, clean2 ??ss")

	got, want := gridOf(w, "/v1/jobs/late/chain/runs?limit=2"), "fetch0 fs, late1 ?s, load1 -s, clean2 ?s"
	if got != want {
		// Without the run that started at load.
		t.Errorf("got %s, want %s", got, want)
	}
	w.a.ask("GET", "/v1/jobs/nobody/chain/runs", "").want(404, "")
	w.a.ask("GET", "/v1/jobs/load/chain/runs?limit=51", "").want(400, "limit")
}

// Jobs that wait_for links share a date, not a root. The latest outcome for a date counts, as it does for wait_for.
func TestJobsThatWaitFormAGridOfDates(t *testing.T) {
	w := newWorld(t)
	run := func(name, date, want string) {
		t.Helper()
		w.a.ask("POST", "/v1/jobs/"+name+"/run?wait=1m&date="+date, "")
		eventually(t, want, func() bool { return gridOf(w, "/v1/jobs/report/chain/runs") == want })
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("rates", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("report", "true", `"schedule":"0 0 0 1 1 * 2100"`, `"wait_for":[{"job":"rates"}]`)).
		want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("mail", "true", `"schedule":""`, `"parent_job":"report"`)).want(201, "")
	run("rates", "2024-03-02", "rates0 s, report1 -, mail2 -")
	run("report", "2024-03-02", "rates0 s, report1 s, mail2 s")
	w.a.ask("POST", "/v1/jobs", jobJSON("rates", "false")).want(201, "")
	run("rates", "2024-03-01", "rates0 fs, report1 -s, mail2 -s") // by date, not by when it ran
	w.a.ask("POST", "/v1/jobs", jobJSON("rates", "true")).want(201, "")
	run("rates", "2024-03-01", "rates0 ss, report1 -s, mail2 -s")

	grid := as[api.ChainRuns](w.b.ask("GET", "/v1/jobs/report/chain/runs", "").want(200, `"by_date":true`))
	first := grid.Runs[1]
	if grid.Runs[0].Date != "2024-03-02" || first.Date != "2024-03-01" || first.Executions["rates"].Earlier != 1 {
		t.Errorf("the runs are %+v", grid.Runs)
	}
}

func TestTheGridShowsTheRepairOfAFailure(t *testing.T) {
	w := newWorld(t)
	child := func(command string) {
		w.a.ask("POST", "/v1/jobs", jobJSON("load", command, `"schedule":""`, `"parent_job":"fetch"`)).want(201, "")
	}
	is := func(want string) {
		eventually(t, want, func() bool { return gridOf(w, "/v1/jobs/load/chain/runs") == want })
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("fetch", "true")).want(201, "")
	child("false")
	w.a.ask("POST", "/v1/jobs/fetch/run", "")
	is("fetch0 s, load1 f")
	child("true")
	w.a.ask("POST", "/v1/executions/2/retry", "").want(200, "")
	is("fetch0 s, load1 s")
}
