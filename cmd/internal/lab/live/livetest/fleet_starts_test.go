//go:build linux

package livetest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// countedSites each have a job of their name, whose processes note their start and their end in the file starts on lb.
var countedSites = []string{"pool", "slow"}

// label lets jobs learn the machine's name without asking the agent. Each machine has its own /dev/shm.
func (m *machine) label() { m.do("echo " + m.name + " >/dev/shm/name") }

// schedule defines the jobs of countedSites. Due every second, they keep about a third of the fleet busy.
func (f *fleet) schedule(schedule string) {
	for _, site := range countedSites {
		f.apply(fmt.Sprintf(`{name: %[1]s, scope: shop, tags: {site: %[1]s}, schedule: %[2]q, retries: 10,
			history: 10000, command: 'note() { echo $ORRERY_ATTEMPT $(cat /dev/shm/name) $1 >>%[3]s/starts; };
			note began; sleep 7; note ended'}`, site, schedule, f.lb.dir))
	}
}

// start is what a process has noted about itself.
type start struct {
	on    *instance
	ended bool
}

// readStarts returns the starts by the id of their attempt, which must be unique.
func (f *fleet) readStarts() map[string]*start {
	machines := map[string]*instance{"slow": {member: "slow"}}
	for _, m := range f.instances {
		machines[m.name] = m
	}
	starts := map[string]*start{}
	for line := range strings.Lines(f.lb.read("starts")) {
		var attempt, name, event string
		_, err := fmt.Sscan(line, &attempt, &name, &event)
		f.lb.must(err)
		switch {
		case event == "ended":
			starts[attempt].ended = true
		case starts[attempt] != nil:
			f.lb.t.Errorf("attempt %s started on %s, and again on %s", attempt, starts[attempt].on.member, name)
		default:
			starts[attempt] = &start{on: machines[name]}
		}
	}
	return starts
}

// endedRuns waits until all executions of a job have ended, and returns those that were not skipped, by due time.
func (f *fleet) endedRuns(job string) (runs []api.Execution) {
	f.lb.eventually(func() error {
		listed, err := f.lb.try("orrery execution list --limit 0 -o json " + job)
		if err != nil {
			return err
		}
		runs = nil
		f.lb.must(json.Unmarshal([]byte(listed), &runs))
		if i := slices.IndexFunc(runs, func(x api.Execution) bool { return !x.Closed() }); i >= 0 {
			return fmt.Errorf("still open: %+v", runs[i])
		}
		return nil
	})
	slices.SortFunc(runs, func(a, b api.Execution) int { return a.Due.Compare(b.Due) })
	return runs
}

// compareStarts checks that the cluster's history is what the processes have noted, and that all work was done.
func (f *fleet) compareStarts() {
	t := f.lb.t
	histories := map[string][]api.Execution{}
	for _, job := range countedSites {
		histories[job] = f.endedRuns(job)
	}
	starts := f.readStarts()
	t.Logf("%d starts were counted outside", len(starts))
	for _, job := range countedSites {
		f.checkDueTimes(histories[job])
		attempts := map[string]int{}
		for _, x := range histories[job] {
			for _, a := range x.Attempts {
				id := fmt.Sprintf("%d.0.%d", x.Group, a.N)
				f.checkAttempt(id, a, starts[id])
				if starts[id] == nil {
					a.State += " before their start"
				}
				attempts[a.State]++
				delete(starts, id)
			}
		}
		t.Logf("job %s has %d executions, with the attempts %v", job, len(histories[job]), attempts)
	}
	for id, s := range starts {
		t.Errorf("attempt %s started on %s, and is not in the history", id, s.on.member)
	}
}

func (f *fleet) checkDueTimes(runs []api.Execution) {
	for i, x := range runs {
		switch {
		case !x.Success:
			f.lb.t.Errorf("not successful: %+v", x)
		case i == 0:
		case x.Due.Equal(runs[i-1].Due):
			f.lb.t.Errorf("%s ran twice for %v", x.JobName, x.Due)
		case x.Due.Sub(runs[i-1].Due) > time.Second:
			f.errorIfIdle("%s missed the due times between %v and %v", x.JobName, runs[i-1].Due, x.Due)
		}
	}
}

// checkAttempt compares an attempt with its start, which is nil if there was none.
func (f *fleet) checkAttempt(id string, a api.Attempt, s *start) {
	killed := slices.ContainsFunc(f.instances, func(m *instance) bool {
		return m.killed && m.member == a.NodeName && (s == nil || s.on == m)
	})
	switch {
	case s != nil && s.on.member != a.NodeName:
		f.lb.t.Errorf("attempt %s started on %s: %+v", id, s.on.member, a)
	case a.State == "succeeded" && (s == nil || !s.ended):
		f.lb.t.Errorf("attempt %s did not run to its end: %+v", id, a)
	case a.State != "succeeded" && !killed:
		f.errorIfIdle("attempt %s did not succeed, though its machine was not killed: %+v", id, a)
	}
}

// errorIfIdle reports what a starved machine can cause too. It fails the test only with -fleet-for.
func (f *fleet) errorIfIdle(format string, args ...any) {
	f.lb.t.Helper()
	f.lb.t.Logf(format, args...)
	if *fleetFor > 0 {
		f.lb.t.Fail()
	}
}
