//go:build linux

package web_test

import (
	"syscall"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// hang stops the agent, whose connections stay open, until resume is called or the test ends.
func (m *member) hang() (resume func()) {
	m.t.Helper()
	if err := m.process.Signal(syscall.SIGSTOP); err != nil {
		m.t.Fatal(err)
	}
	resume = func() { _ = m.process.Signal(syscall.SIGCONT) }
	m.t.Cleanup(resume)
	return resume
}

func TestPagesSaySinceWhenTheyKnowNothing_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	const unknown = `^No status update since .*\d\d:\d\d`
	m := start(t)
	m.ask("POST", "v1/jobs", `{"name":"backup","schedule":"@manually","command":"true"}`)
	b := open(t, m, "cluster")
	b.Expect("50") // answers while it wakes up
	matches(b, "h1", "One server")
	resume := m.hang()
	matches(b, "h1", unknown)
	b.Picture(*pictures, "stale-cluster")
	resume()
	matches(b, "h1", "One server")

	visit(b, "")
	b.Says("All is well.")
	b.Wait(drawn)
	resume = m.hang()
	matches(b, "h1", unknown)
	inspect(b, "stale-now")
	for _, path := range []string{"jobs", "jobs/backup", "executions", "calendar", "rehearse", "scopes", "new", ""} {
		visit(b, path)
		b.Settle()
		matches(b, ".banners", unknown)
		b.Check(path+" gives no verdict", `!document.body.innerText.includes("All is well")`)
	}
	resume()
	b.Says("All is well.")
	matches(b, ".banners", "^$")
}
