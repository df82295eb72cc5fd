package sandbox

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
)

// One attempt outlives the worker's links, its leader and its agent. Then the worker is removed and replaced.
func TestRemoteWorker_long(t *testing.T) {
	r := run(t, engine(t), `
members 3 servers, 1 agent
lasts   70s
remote  m4 tags site=berlin
job beat  every 2s  on site=berlin  misfire skip
job long  at 18s    on site=berlin  takes 35s
at 20s  drop-links m4
at 38s  crash leader  for 3s
at 46s  crash m4      for 2s
at 60s  remove m4     for 8s
promise long succeeds at least 1 times
promise beat succeeds every 20s
`, 1, sim.Options{Keep: true})
	kept(t, r)
	for _, server := range []string{"m1", "m2", "m3"} {
		up := r.moments(server, sim.Said, "the link of a remote worker is up", 20*time.Second, 30*time.Second)
		if len(up) != 1 {
			t.Errorf("the dropped link to %s was replaced at %v, want once within 10 s", server, up)
		}
	}
	for _, p := range r.History.Processes {
		if 61*time.Second < p.Started && p.Started < 68*time.Second {
			t.Errorf("%s started on the removed worker at %v", p.Job, p.Started)
		}
	}
}
