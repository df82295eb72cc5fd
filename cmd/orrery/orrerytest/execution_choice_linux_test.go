package orrerytest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestCancelTakesAJobWithOneOpenExecution(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`{name: nap, schedule: "@manually", overlap: allow, command: hang}`)
	s.pipe("", "execution cancel nap", exit.NotFound, "has no execution waiting or running")
	first := s.id("job run nap")
	second := s.id("job run nap")
	s.pipe("", "execution cancel nap", exit.Usage, "executions "+first+".* "+second+" are")
	s.do("execution cancel " + second)
	s.latest("nap", "cancelled")
	s.do("execution cancel nap", "execution "+first+" is being cancelled")
}

func TestDoneTakesAJobWithOneUndoneExecution(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`{name: load, schedule: "@manually", params: {shop: {}}, command: "false"}`)
	s.pipe("", "job run load -p shop=a --wait", exit.Failed)
	first := s.latest("load", "failed")
	s.pipe("", "job run load -p shop=b --wait", exit.Failed)
	s.pipe("", "execution done load", exit.Usage, "expected one of these IDs")
	s.do("execution done " + s.latest("load", "failed"))
	s.do("execution get "+first, `repaired_by: "`+s.id("execution done load"))
	s.pipe("", "execution done load", exit.NotFound, "has no execution in need of repair")
}

func TestReleaseTakesAJobWithOneHeldExecution_long(t *testing.T) {
	s := newSession(t)
	s.waitingReport()
	s.do("execution release report --wait", `released execution \d+ of report`)
	s.untilFile("report", "old")
	s.pipe("", "execution release report", exit.NotFound, "has no execution waiting")
}
