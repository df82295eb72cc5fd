// Package sim simulates a cluster in one goroutine, with a virtual clock, network, disks
// and processes. The same seed gives the same run. The actors are those of production;
// only what is behind their ports is simulated.
//
// In a loop, the world fires timers that are due, then delivers one message from a random
// mailbox, and moves the clock to the next timer when nothing else is left. Each source
// of randomness has its own stream, so that a new fault does not change the workload.
// Everything that happens goes into a trace. Two runs with the same trace hash are
// identical.
//
// The package opens no file, prints nothing and starts no goroutine; cmd/sim does.
package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// World is a run of a scenario under a seed.
type World struct {
	scenario *scenario.Scenario
	seed     uint64
	knobs    map[string]bool
	dropping bool // a knob drops messages
	ignoring bool // a knob ignores a key
	jobs     *script.Jobs

	usesRestores bool // see [scenario.Scenario.UsesRestores]
	isModel      bool // the engine is Model, or Watched

	now            time.Duration
	queue          queue
	runs           runQueue
	pick           *rand.Rand
	urgent         []func() // calls to make before the next step
	current        uint64   // the step being processed, which is the cause of what follows
	steps          uint64
	messages       uint64
	longestMailbox int // length of the longest mailbox so far

	net       *netsim.Net
	netChance *rand.Rand
	frames    uint64
	tooLarge  map[netsim.Link]time.Duration // when a narrow link last lost a frame
	arrivals  []netsim.Delivery             // reused

	members []*member
	named   map[string]*member // members and namesakes by network name
	clients []*client
	nemesis *nemesis

	secret    int          // number of the cluster secret for new agents, from 0
	namesakes []*member    // machines whose agents use a member's name
	abandoned []*abandoned // machines that have lost theirs

	gossiping   []string      // the members that are no remote workers
	connections uint64        // numbers the dials of remote workers, and the requests for them
	jobsFrom    time.Duration // when those workers are expected to be there

	operator   operator         // saves and restores snapshots
	divergence *divergence      // the latest; nil: there was none
	receipts   map[receipt]bool // of the broker: true once the message is acknowledged

	trace   *trace
	history *promise.History
	replica *store.State // applies each committed entry once, unaffected by faults
	probes  map[string]uint64
	streams map[string]*rand.Rand

	sources       []namedSource         // all random streams, for branching
	retriesOfLost []execution.AttemptID // that would follow the attempts of silent members

	swarming bool              // the seed decides the probability of each rare choice
	rarePPM  map[string]uint32 // those probabilities, in parts per million
	branch   *Branch           // where the run departs from its seed; nil: never, or already done
	cover    *cover            // nil: not recorded
	cluster  Cluster
	overAPI  bool // clients use HTTP, which does not expose everything members know
	entries  map[loggedKey]loggedAs
}

// Options control how a run is done and observed. Only Engine and Branch change what happens.
type Options struct {
	Keep  bool         // keep all trace records in the result
	Watch func(Record) // called with each record as it happens
	Stop  func() bool  // polled regularly; true ends the run early

	Engine Engine // nil: Model()

	Cover  bool    // record the reactions of actors
	Branch *Branch // nil: follow the seed to the end
}

func (o Options) engine() Engine {
	if o.Engine == nil {
		return Model()
	}
	return o.Engine
}

// Branch selects another future of a run. Up to and including Step, the run follows its seed;
// after that, random numbers depend on Salt. Equal salts give equal futures.
type Branch struct {
	Step uint64 // of the trace
	Salt uint64
}

// newWorld creates the world of s under seed, before its first step.
func newWorld(s *scenario.Scenario, seed uint64, opts Options) (*World, error) {
	replica, err := store.Open()
	if err != nil {
		return nil, fmt.Errorf("open the replica: %w", err)
	}
	w := &World{
		scenario:  s,
		seed:      seed,
		knobs:     map[string]bool{},
		named:     map[string]*member{},
		gossiping: s.Gossiping(),
		trace:     newTrace(opts.Keep, opts.Watch),
		replica:   replica,
		probes:    map[string]uint64{},
		streams:   map[string]*rand.Rand{},
		rarePPM:   map[string]uint32{},
		branch:    opts.Branch,
		entries:   map[loggedKey]loggedAs{},
		receipts:  map[receipt]bool{},
		tooLarge:  map[netsim.Link]time.Duration{},
	}
	if opts.Cover {
		w.cover = &cover{seen: map[string]uint64{}}
	}
	w.swarming = slices.ContainsFunc(s.Faults, func(f scenario.Fault) bool { return f.Verb == scenario.Swarm })
	for _, k := range s.Knobs {
		w.knobs[k.Name] = true
		w.dropping = w.dropping || dropKnobs.Has(k.Name)
		w.ignoring = w.ignoring || ignoredKnobs.Has(k.Name) || k.Name == knobHideLeftOut
	}
	_, w.isModel = opts.engine().(model)
	w.usesRestores = s.UsesRestores()
	w.applyKnobs(replica)
	w.pick = w.stream("pick")
	w.netChance = w.stream("net")
	w.net = netsim.New(netConfig(s.Network))
	w.history = &promise.History{Start: s.Starts, Config: slowestConfig(s), MayBreak: s.UsesRestores()}
	w.history.CompareWith(script.Reference(s))
	w.jobs = script.JobsOf(s)
	w.cluster, err = opts.engine().Open(&Site{w})
	if err != nil {
		replica.Close()
		return nil, err
	}
	for i, name := range s.Members.Names() {
		if err := w.addMember(name, i < s.Members.Servers); err != nil {
			w.close()
			return nil, err
		}
	}
	w.addClients()
	w.nemesis = newNemesis(w)
	return w, nil
}

// slowestConfig returns the settings of s, each with the longest time that a step gives it. The promises derive their
// time limits from them.
func slowestConfig(s *scenario.Scenario) job.ClusterConfig {
	c := script.Config(s)
	for _, step := range s.Steps {
		c.LostAfter = max(c.LostAfter, step.Cluster.LostAfter)
		c.MisfireAfter = max(c.MisfireAfter, step.Cluster.MisfireAfter)
	}
	return c
}

// applyKnobs applies the scenario's knobs and limits to a state machine.
func (w *World) applyKnobs(state *store.State) {
	state.LimitArchive(int64(w.scenario.Cluster.ArchiveFileBytes), int64(w.scenario.Cluster.ArchiveOutboxBytes))
	for _, k := range w.scenario.Knobs {
		if store.Knobs.Has(k.Name) {
			state.Mutate(k.Name)
		}
	}
}

// netConfig returns a LAN with the scenario's latency.
func netConfig(n scenario.Network) netsim.Config {
	c := netsim.LAN()
	c.Latency = netsim.Range{Lo: n.Latency.Lo, Hi: n.Latency.Hi}
	// One frame in a thousand takes ten times as long because of a retransmission. A factor of a hundred,
	// as on a LAN with latencies in microseconds, would be an outage here.
	c.TailTimes = 10
	return c
}

// wall returns the correct wall clock time.
func (w *World) wall() time.Time { return w.scenario.Starts.Add(w.now) }

// after calls f after d, whatever happens to the members.
func (w *World) after(d time.Duration, f func()) (stop func()) {
	t := w.queue.add(w.now+max(d, 0), nil, f)
	t.cause = w.current
	return t.stop
}

// runUntil runs until the given virtual time. It returns false if stop, which it polls every few thousand
// steps, returned true.
func (w *World) runUntil(end time.Duration, stop func() bool) bool {
	for {
		w.steps++
		if w.branch != nil && w.trace.step >= w.branch.Step {
			w.branchOff(w.branch.Salt)
			w.branch = nil
		}
		if w.steps%4096 == 0 && stop != nil && stop() {
			return false
		}
		if !w.step(end) {
			return true
		}
	}
}

// step runs the next action that is due by end. It returns false if there is none.
func (w *World) step(end time.Duration) bool {
	w.current = 0
	head := w.queue.head()
	switch {
	case len(w.urgent) > 0:
		f := w.urgent[0]
		w.urgent = slices.Delete(w.urgent, 0, 1)
		f()
	case head != nil && head.at <= w.now:
		w.fireTimer(w.queue.pop())
	case len(w.runs.ready) > 0:
		w.runs.take(int(netsim.Below(w.pick, uint64(len(w.runs.ready))))).step()
	case head != nil && head.at <= end:
		w.now = head.at
	default:
		w.now = end
		return false
	}
	return true
}

func (w *World) fireTimer(t *timer) {
	fire := t.fire
	t.fire = nil
	w.current = t.cause
	if t.lane == nil {
		fire()
		return
	}
	t.lane.run(fire)
}

// note adds a remark to the trace.
func (w *World) note(kind Kind, member, actor string, data any, format string, args ...any) {
	what := format
	if len(args) > 0 {
		what = fmt.Sprintf(format, args...)
	}
	w.trace.add(Record{
		Cause:  w.current,
		At:     w.now,
		Kind:   kind,
		Member: member,
		Actor:  actor,
		What:   what,
		Data:   data,
	}, nil)
}

// probe counts that the run reached a probe.
func (w *World) probe(name string) { w.probes[name]++ }

// close releases the resources of the members.
func (w *World) close() {
	w.cluster.Close()
	w.replica.Close()
}

// namedSource is a named stream of random numbers.
type namedSource struct {
	name   string
	source *rand.PCG
}

// stream returns a new stream of random numbers. It depends only on the seed and the name.
func (w *World) stream(name string) *rand.Rand {
	c := namedSource{name, netsim.Source(w.seed, name)}
	w.sources = append(w.sources, c)
	return rand.New(c.source)
}

// chance returns the named stream at its current position, for callers that do not store it.
func (w *World) chance(name string) *rand.Rand {
	r, ok := w.streams[name]
	if !ok {
		r = w.stream(name)
		w.streams[name] = r
	}
	return r
}

// buggify is rarely true, but often enough to occur in a run of minutes. In a swarm, the seed
// decides how often for each choice: some never happen, and some are frequent until the heal.
func (w *World) buggify(what string) bool {
	return netsim.PPM(w.chance("buggify/"+what), w.probabilityOf(what))
}

func (w *World) probabilityOf(what string) uint32 {
	const usual = 50_000
	if what == "raft/brief-leadership" && w.nemesis.Stopped() { // the loss of a leader is a fault
		return 0
	}
	if !w.swarming {
		return usual
	}
	ppm, known := w.rarePPM[what]
	if !known {
		among := [...]uint32{0, 0, 10_000, usual, 300_000}
		ppm = among[netsim.Below(w.stream("often/"+what), uint64(len(among)))]
		w.rarePPM[what] = ppm
	}
	if w.nemesis.Stopped() { // a frequent choice is a fault: ten in a row would keep the cluster from calming down
		return min(ppm, usual)
	}
	return ppm
}

// branchOff replaces all random streams, so that the run continues differently from here.
func (w *World) branchOff(salt uint64) {
	w.seed = netsim.Source(w.seed, "branch").Uint64() + salt
	for _, c := range w.sources {
		*c.source = *netsim.Source(w.seed, c.name)
	}
}

// timer is a scheduled call. It belongs to a lane or to the world itself.
type timer struct {
	at    time.Duration
	seq   uint64 // orders timers with the same time
	lane  *lane
	fire  func()
	cause uint64 // the step that set it
}

// stop cancels the timer. It stays in the queue until its time comes.
func (t *timer) stop() { t.fire = nil }

// queue is a binary heap of timers, ordered by (at, seq). Unlike container/heap, it needs
// no interface call for each of the two dozen comparisons per timer.
type queue struct {
	timers []*timer
	seq    uint64
}

func (q *queue) add(at time.Duration, lane *lane, fire func()) *timer {
	q.seq++
	t := &timer{at: at, seq: q.seq, lane: lane, fire: fire}
	q.timers = append(q.timers, t)
	q.up(len(q.timers) - 1)
	return t
}

// retime reschedules the timers of a clock whose speed has changed.
func (q *queue) retime(clock *machineClock, now time.Duration, pace func(left time.Duration) time.Duration) {
	for _, t := range q.timers {
		if t.lane != nil && t.lane.clock == clock && t.at > now {
			t.at = now + pace(t.at-now)
		}
	}
	for i := len(q.timers)/2 - 1; i >= 0; i-- {
		q.down(i)
	}
}

// head returns the earliest timer that was not stopped, or nil.
func (q *queue) head() *timer {
	for len(q.timers) > 0 {
		if t := q.timers[0]; t.fire != nil {
			return t
		}
		q.pop()
	}
	return nil
}

func (q *queue) pop() *timer {
	t, last := q.timers[0], len(q.timers)-1
	q.timers[0] = q.timers[last]
	q.timers[last] = nil
	q.timers = q.timers[:last]
	q.down(0)
	return t
}

func (q *queue) less(i, j int) bool {
	a, b := q.timers[i], q.timers[j]
	return a.at < b.at || (a.at == b.at && a.seq < b.seq)
}

func (q *queue) up(i int) {
	for i > 0 {
		parent := (i - 1) / 2
		if !q.less(i, parent) {
			return
		}
		q.timers[i], q.timers[parent] = q.timers[parent], q.timers[i]
		i = parent
	}
}

func (q *queue) down(i int) {
	for {
		child := 2*i + 1
		if child >= len(q.timers) {
			return
		}
		if child+1 < len(q.timers) && q.less(child+1, child) {
			child++
		}
		if !q.less(child, i) {
			return
		}
		q.timers[i], q.timers[child] = q.timers[child], q.timers[i]
		i = child
	}
}
