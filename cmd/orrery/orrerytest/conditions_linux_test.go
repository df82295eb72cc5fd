package orrerytest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// untilOpen is a part of a command that waits for the file open.
const untilOpen = "until test -e DIR/open; do sleep 0.05; done"

// applyAtNoon is apply for definitions in which NOON stands for a zone whose date does not change soon.
func (s session) applyAtNoon(definitions string, patterns ...string) {
	s.Helper()
	zone, _ := noonZone()
	s.apply(strings.ReplaceAll(definitions, "NOON", zone), patterns...)
}

func TestOwedChainedRunsWaitForEachOther_long(t *testing.T) {
	s := newSession(t)
	jobs := `
- {name: intake, timezone: NOON, params: {file: {}}, command: "true"}
- {name: master, timezone: NOON, schedule: "@manually", command: "true"}`
	children := map[string]string{
		"load": "wait_for: [{job: master}], overlap: skip", "skip": "overlap: skip", "replace": "overlap: replace",
		"queue": "overlap: queue", "paused": "max_parallel: 1", "limited": "overlap: queue, queue_limit: 1",
	}
	for name, keys := range children {
		jobs += fmt.Sprintf(`
- {name: %s, needs: [{job: intake}], %s, params: {file: {}}, command: "%s; echo $file >> DIR/%[1]s"}`,
			name, keys, untilOpen)
	}
	s.applyAtNoon(jobs)
	s.do("pause set work --for 1h --jobs paused --missed once")
	for _, file := range []string{"a", "b", "c"} {
		s.do("job run intake --wait -p file=" + file)
	}
	s.until("execution list limited --skipped", "skipped")
	s.until("execution why "+s.latest("skip", "queued"), "the two have different dates or parameter values")
	s.do("job run master --wait")
	s.pipe(`{name: skip, needs: [{job: master}], overlap: skip, params: {file: {}}, command: "false"}`,
		"job plan -f -", exit.Failed,
		"needs: is changed, so any of . waiting executions? that was started by a chain keeps the former definition")
	s.do("resume work")
	s.write("open", "")
	s.untilFile("limited", "a", "b")
	s.untilStatus("limited")
	s.do("job retry limited")
	for name := range children {
		s.untilFile(name, "a", "b", "c")
	}
}

func TestWaitForIsAskedAgain_long(t *testing.T) {
	s := newSession(t)
	const jobs = `
- {name: first, timezone: NOON, schedule: "@manually", command: "true"}
- {name: import, timezone: NOON, schedule: "@manually", command: "test ! -s DIR/broken"}
- {name: held, needs: [{job: first}], wait_for: [{job: import}], command: "true"}
- {name: lined, needs: [{job: first}], wait_for: [{job: import}], uses: {door: 1}, command: "true"}
- {name: edited, needs: [{job: first}], command: "true"}`
	waiters := []string{"held", "lined", "edited"}
	s.do("resource set door 1")
	s.applyAtNoon(jobs)
	s.do("resource set door 0")
	s.do("pause set work --for 1h --jobs held,edited")
	s.do("job run import --wait")
	s.do("job run first --wait")
	for _, job := range waiters {
		s.latest(job, "queued")
	}
	s.write("broken", "yes")
	s.pipe("", "job run import --wait", exit.Failed)
	s.applyAtNoon(strings.Replace(jobs, "name: edited,", "name: edited, wait_for: [{job: import}],", 1))
	s.do("resume work")
	s.do("resource set door 1")
	for _, job := range waiters {
		s.until("execution why "+job, "It is waiting for import")
	}
	s.write("broken", "")
	s.do("job retry import")
	for _, job := range waiters {
		s.latest(job, "succeeded")
	}
}

func TestAReleaseWaivesOnlyWhatHeldTheRun(t *testing.T) {
	s := newMemorySession(t)
	s.applyAtNoon(`
- {resource: door, capacity: 1}
- {name: first, timezone: NOON, schedule: "@manually", command: "true"}
- {name: import, timezone: NOON, schedule: "@manually", command: "true"}
- {name: report, needs: [{job: first}], wait_for: [{job: import}], uses: {door: 1}, command: "true"}`)
	s.do("resource set door 0")
	s.do("job run first --wait")
	id := s.latest("report", "queued")
	s.do("execution release " + id)
	s.do("pause set work --for 1h --jobs report")
	s.until("execution why "+id, "The pause work holds it", "released it earlier, but that release does not apply to this wait")
	for range 2 { // a waiver ends with what it was for
		s.do("execution release " + id)
		s.do("job enable report")
		s.do("job disable report")
		s.do("execution why "+id, "It is held until its job is enabled")
	}
	s.do("job rename import prices")
	s.do("resource set door 1")
	s.do("execution release " + id + " --wait")
}

func TestAnEditSaysWhatItDoesToItems_long(t *testing.T) {
	s := newSession(t)
	const job = `{name: bill, schedule: "@manually", each: {who: [a, b, c, d]}, parallel: 1,
  command: "echo old-$who >> DIR/billed; test $who = a || ` + untilOpen + `"}`
	s.apply(job)
	s.do("job run bill")
	s.untilFile("billed", "old-a", "old-b")
	id := s.latest("bill", "running")
	s.apply(strings.Replace(job, "old", "new", 1), "2 waiting items will still run the former definition")
	s.do("execution cancel " + id)
	s.latest("bill", "cancelled")
	s.do("execution retry " + id)
	s.untilFile("billed", "old-a", "old-b", "new-b")
	s.pipe(`{name: other, schedule: "@manually", command: "true"}`, "job plan -f - --prune", exit.Failed,
		"deleting it cancels 2 waiting items")
	s.do("job delete bill --yes", "deleting it cancels 2 waiting items")
	s.write("open", "")
}

func TestARollKeepsItsLock_long(t *testing.T) {
	longtest.Only(t)
	s := newStaffed(t, nil)
	s.apply(`
- {resource: db, capacity: 1}
- {name: migrate, schedule: "@manually", uses: {db: 1}, priority: 5, command: "echo migrate >> DIR/order"}
- {name: patch, schedule: "@manually", targets: all, parallel: 1, uses: {db: 1},
   command: "echo patch >> DIR/order; ` + untilOpen + `"}
- {name: count, schedule: "@manually", targets: all, parallel: 1, command: "true"}`)
	s.until("job run count --wait", "2 members")
	s.do("job run patch")
	s.untilFile("order", "patch")
	s.do("job run migrate")
	s.write("open", "")
	s.untilFile("order", "patch", "patch", "migrate")
}

func TestAPauseStopsTheDeadlineOfItems_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: first, schedule: "@manually", command: "true"}
- {name: clock, schedule: "@manually", deadline: 10s, command: "sleep 100"}
- {name: bill, needs: [{job: first}], each: 2, parallel: 1, deadline: 10s, command: "` + untilOpen + `"}
- {name: hung, needs: [{job: first}], each: 2, parallel: 1, deadline: 10s, command: "sleep 100"}`)
	s.do("job run first --wait")
	s.latest("bill", "running")
	s.latest("hung", "running")
	s.do("pause set work --for 1h --jobs bill,hung")
	s.until("execution why bill", "pause work")
	s.write("open", "")
	s.pipe("", "job run clock --wait", exit.Failed)
	s.do("resume work")
	s.latest("bill", "succeeded")
	s.do("execution why "+s.latest("hung", "failed"), "deadline")
}
