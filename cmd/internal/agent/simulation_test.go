package agent_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/store"
)

// observer is a Simulation that records what it observes.
type observer struct {
	knobs []string
	every uint64 // SnapshotEvery

	mu        sync.Mutex
	asked     map[string]bool // chances and knobs
	emitted   map[string]bool // actors
	committed []store.Committed
	logged    map[uint64]string // by index
	raft      []string
}

func newObserver() *observer {
	return &observer{asked: map[string]bool{}, emitted: map[string]bool{}, logged: map[uint64]string{}}
}

func (j *observer) note(f func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	f()
}

func (j *observer) Chance(what string) bool {
	j.note(func() { j.asked[what] = true })
	return false
}

func (j *observer) Knob(name string) bool {
	j.note(func() { j.asked[name] = true })
	return slices.Contains(j.knobs, name)
}

func (j *observer) Knobs() []string       { return j.knobs }
func (j *observer) SnapshotEvery() uint64 { return j.every }

func (j *observer) Emitted(actor string, _ any) { j.note(func() { j.emitted[actor] = true }) }

func (j *observer) Committed(c store.Committed) {
	j.note(func() { j.committed = append(j.committed, c) })
}

func (j *observer) Logged(index, _, _ uint64, data []byte) {
	j.note(func() { j.logged[index] = string(data) })
}

func (j *observer) Raft(kind raftlog.RaftEvent, _ uint64, _ string) {
	j.note(func() { j.raft = append(j.raft, string(kind)) })
}

func TestSimulationObservesAndBreaksRules(t *testing.T) {
	t.Parallel()
	j := newObserver()
	j.knobs = []string{"no-overlap-check"} // a rule of the state
	r := startWith(t, agent.Options{Config: devConfig(t), Simulation: j})
	job := shell("tick", "@every 1s", "sleep 30")
	job["concurrency"] = "forbid"
	r.must("POST", "/v1/jobs", job)
	r.until("two that overlap", func() bool {
		running := 0
		for _, x := range r.executions("tick") {
			if x.State == "running" {
				running++
			}
		}
		return running >= 2 // a poll may be too late to see exactly two
	})
	r.stopCleanly()
	if !j.asked[actors.KnobForgetDue] {
		t.Errorf("no actor asked for its knob: %v", j.asked)
	}
	if !j.emitted[actors.StoreName] || !j.emitted[actors.ExecutorName] {
		t.Errorf("not all actors were heard: %v", j.emitted)
	}
	for i, c := range j.committed {
		if c.Index != uint64(i+1) || j.logged[c.Index] != string(c.Entry) {
			t.Fatalf("entry %d was given as %d: %q, logged %q", i+1, c.Index, c.Entry, j.logged[c.Index])
		}
	}
	if len(j.committed) < 3 || !strings.HasPrefix(strings.Join(j.raft, " "), "candidate leader") {
		t.Errorf("%d entries, raft: %v", len(j.committed), j.raft)
	}
}

func TestSimulationSnapshotsEarly(t *testing.T) {
	t.Parallel()
	j := newObserver()
	j.every = 8
	r := startWith(t, agent.Options{Config: devConfig(t), Simulation: j})
	r.must("POST", "/v1/jobs", shell("tick", "@every 1s", "true"))
	r.until("a snapshot", func() (taken bool) {
		j.note(func() { taken = slices.Contains(j.raft, string(raftlog.SnapshotTaken)) })
		return taken
	})
	r.stopCleanly()
}

func TestOrders(t *testing.T) {
	t.Parallel()
	orders := make(chan agent.Order)
	r := startWith(t, agent.Options{Config: devConfig(t), Orders: orders})
	orders <- agent.HandOver // no effect: it is the only server
	orders <- agent.Leave
	if err := r.awaitExit(); err != nil {
		t.Error(err)
	}
}
