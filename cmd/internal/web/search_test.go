//go:build linux

package web_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestTheOutputOfManyRunsIsSearched_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	m.ask("POST", "v1/jobs", `{"name":"billing","schedule":"@manually","command":"sh -c 'seq 2000; echo \"ERROR (db): <b>timeout</b> after 30 s\"; seq 2000'"}`)
	m.ask("POST", "v1/jobs", `{"name":"quiet","schedule":"@manually","command":"echo all is well"}`)
	m.run("billing", 2)
	m.run("quiet", 1)
	b := browsertest.Open(t, browsertest.Start(t), m.page("executions?grep=error+(db)"), m.url)
	b.Says("Found in 2 of 3 executions")
	b.Check("the match is marked, and the line stays text", `document.querySelector(".output-search mark").innerText === "ERROR (db)" && !document.querySelector(".output-search b")`)
	b.Check("a line links to its place", `document.querySelector(".output-search .mono").href.endsWith("/jobs/billing/executions/2?attempt=1&line=2001")`)
	b.Picture(*pictures, "output-search")
	browsertest.JS[string](b, `location.hash = "#/executions?grep=error&job=quiet"`)
	b.Says("Found in 0 of 1 execution")
	browsertest.JS[string](b, `location.hash = "#/executions"`)
	b.Wait(`document.querySelector(".all-runs") && !document.querySelector(".output-search")`)
}
