//go:build linux

package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// Options control how a run is done and observed.
type Options struct {
	Programs live.Programs
	Upgrade  live.Programs     // the programs after an upgrade: another build of the same release
	Limit    time.Duration     // scales the scenario to this duration; 0: unchanged
	Dir      string            // a folder for the cluster, which is kept; "": a temporary one
	Say      func(line string) // called with each line of the story; may be nil

	// Called with the path of the members' recordings if a promise was broken; nil: they are not kept.
	Recorded func(path string)
}

// world is one run.
type world struct {
	scenario *scenario.Scenario
	seed     uint64
	opts     Options
	ctx      context.Context // until the end
	cancel   context.CancelFunc
	cluster  *live.Cluster
	machines map[string]*machine
	jobs     *script.Jobs
	start    time.Time
	running  sync.WaitGroup // background functions
	nemesis  *nemesis
	over     atomic.Bool // the last fault has ended; clients stop

	mu      sync.Mutex
	history *promise.History
	open    map[processKey]int  // known processes, by their index in the history
	counts  map[string]int      // events since counts were last reported
	errs    []error             // errors that invalidate the run
	hashes  []promise.StateHash // of the servers' states at the end
}

// calmMargin is how long a run continues beyond the limit of the promise cluster-settles, so that there is a calm
// period to check.
const calmMargin = 30 * time.Second

// Run runs s with a seed and checks the promises. It returns an error if s cannot be run or the
// engine failed; broken promises are in the Result. If ctx ends, the run stops early and is checked
// up to that point.
func Run(ctx context.Context, s *scenario.Scenario, seed uint64, opts Options) (*sim.Result, error) {
	if err := Check(s); err != nil {
		return nil, err
	}
	w, err := newWorld(s, seed, opts)
	if err != nil {
		return nil, err
	}
	defer w.cluster.Close()
	r, err := w.run(ctx)
	if err == nil && !r.Kept && opts.Recorded != nil {
		var path string
		if path, err = w.cluster.KeepRecordings(opts.Dir); err == nil {
			opts.Recorded(path)
		}
	}
	return r, err
}

func newWorld(s *scenario.Scenario, seed uint64, opts Options) (*world, error) {
	w := &world{
		scenario: limited(s, opts.Limit), seed: seed, opts: opts, machines: map[string]*machine{},
		open: map[processKey]int{}, counts: map[string]int{},
	}
	if w.opts.Say == nil {
		w.opts.Say = func(string) {}
	}
	cluster, err := live.New(w.clusterOptions())
	if err != nil {
		return nil, err
	}
	w.cluster = cluster
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.jobs = script.JobsOf(w.scenario)
	w.history = &promise.History{Config: script.Config(w.scenario), RealTime: true}
	for _, m := range cluster.Members() {
		w.machines[m.Name] = &machine{Member: m, world: w}
		w.history.Members = append(w.history.Members, promise.Member{
			Name:      m.Name,
			Server:    m.Server,
			Tags:      m.Tags,
			Slots:     w.slots(m.Name).N,
			Resources: script.Amounts(w.slots(m.Name).Resources),
		})
	}
	w.nemesis = newNemesis(w)
	return w, nil
}

func (w *world) clusterOptions() live.Options {
	s := w.scenario
	o := live.Options{
		Programs: w.opts.Programs, Servers: s.Members.Servers, Agents: s.Members.Agents, Dir: w.opts.Dir, Seed: w.seed,
		Tags: map[string]map[string]string{}, Own: map[string]map[string]any{},
		Settings: map[string]any{"http-rate": 0},
	}
	for _, t := range s.Tags {
		if o.Tags[t.Member] == nil {
			o.Tags[t.Member] = map[string]string{}
		}
		o.Tags[t.Member][t.Key] = t.Value
	}
	for _, name := range s.Members.Names() {
		o.Own[name] = map[string]any{"slots": cmp.Or(w.slots(name).N, manySlots)}
		if has := w.slots(name).Resources; has != nil { // previous releases do not know the key
			o.Own[name]["resources"] = script.Values(has)
		}
	}
	if slices.ContainsFunc(s.Faults, func(f scenario.Fault) bool {
		return slices.Contains(verbsOf(f), scenario.DiskFull)
	}) {
		o.Disk = 256 << 20
	}
	return o
}

// slots returns the slots and resources of a member; the zero value has no limit.
func (w *world) slots(member string) scenario.Slots {
	for _, sl := range w.scenario.Slots {
		if sl.Member == member {
			return sl
		}
	}
	return scenario.Slots{}
}

// manySlots is the number of slots for members without a limit. It is more than the jobs of most
// scenarios need, but not too much for this machine. The agent's default, four per core, would be
// too few, because all members share the cores.
const manySlots = 100

// run runs the scenario and checks the result.
func (w *world) run(ctx context.Context) (*sim.Result, error) {
	defer w.cancel()
	w.start = time.Now().Round(0)
	w.scenario.Starts = w.start.UTC()
	w.history.Start = w.scenario.Starts
	if err := w.cluster.Start(); err != nil {
		return nil, err
	}
	w.nemesis.begin()
	w.background(w.watchProcessLog)
	w.background(w.watchLeader)
	w.background(w.followEvents)
	w.background(w.reportCounts)
	w.background(w.setUp)
	for _, v := range w.randomClients() {
		w.background(v.run)
	}
	stopped := !w.until(ctx, func() bool { return w.now() >= w.scenario.Lasts || w.isOver() })
	if !stopped {
		w.nemesis.finish()
		stopped = !w.settle(ctx)
	}
	w.end(stopped)
	w.cancel() // ends clients, faults and watchers
	w.running.Wait()
	if err := w.failed(); err != nil {
		return nil, err
	}
	return w.check()
}

// end collects the state of the members and kills them. Nothing is committed after that.
func (w *world) end(stopped bool) {
	w.say("  the run ends")
	for _, m := range w.cluster.Members() {
		m.Resume() // after a heal core, some may be paused
		if err := m.Died(); err != nil {
			w.panicked(m.Name, err.Error())
		}
	}
	w.hashes = w.takeSnapshots()
	for _, m := range w.cluster.Members() {
		m.Kill()
	}
	for name, bug := range w.cluster.Bugs() {
		w.panicked(name, bug)
	}
	w.edit(func(h *promise.History) {
		h.End = w.now()
		h.Stopped = stopped
	})
}

// until waits for a condition. It returns false if ctx ends or the engine fails first.
func (w *world) until(ctx context.Context, done func() bool) bool {
	for !done() {
		if ctx.Err() != nil || w.failed() != nil {
			return false
		}
		time.Sleep(20 * time.Millisecond)
	}
	return true
}

// settle samples the cluster while it settles. It returns false if it was stopped.
func (w *world) settle(ctx context.Context) bool {
	params := w.jobs.Params(w.scenario, string(scenario.Calm))
	end := w.now() + promise.CalmBound(w.history.Config, params) + calmMargin
	for w.now() < end {
		w.sample()
		next := min(w.now()+time.Second, end)
		if !w.until(ctx, func() bool { return w.now() >= next }) {
			return false
		}
	}
	w.sample()
	return true
}

// markHealed records that the last fault has ended.
func (w *world) markHealed() {
	w.over.Store(true)
	w.edit(func(h *promise.History) { h.Healed = w.now() })
}

func (w *world) isOver() bool { return w.over.Load() }

// now returns the time since the start.
func (w *world) now() time.Duration { return w.at(time.Now()) }

// at converts a time to one since the start, as in the history.
func (w *world) at(t time.Time) time.Duration { return t.Round(0).Sub(w.start) }

// sleep waits for d. It returns false if the run ends first.
func (w *world) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return w.ctx.Err() == nil
	case <-w.ctx.Done():
		return false
	}
}

// background starts f. The run waits for it at the end.
func (w *world) background(f func()) { w.running.Go(f) }

// edit calls f with the history under the lock.
func (w *world) edit(f func(h *promise.History)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(w.history)
}

// fail records an error that invalidates the run. It ignores nil, as [errors.Join] does.
func (w *world) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.errs = append(w.errs, err)
}

func (w *world) failed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.Join(w.errs...)
}

// randomMember returns a random member.
func (w *world) randomMember(chance *rand.Rand) *live.Member {
	all := w.cluster.Members()
	return all[netsim.Below(chance, uint64(len(all)))]
}

// definition returns the definition of a job for the cluster.
func (w *world) definition(name string, j scenario.Job) job.Job {
	def := script.Definition(name, j, w.scenario.Starts)
	def.ExecutorConfig = map[string]string{"command": w.command(j)}
	// There are no receivers.
	def.Notify.Before = job.Webhook{}
	def.Notify.After = job.Webhook{}
	return def
}

// command returns the command line for the processes of a job.
func (w *world) command(j scenario.Job) string {
	words := []string{
		w.opts.Programs.Job,
		w.cluster.ProcessLog,
		strconv.FormatUint(w.seed, 10),
		"takes=" + j.Takes.Lo.String() + ".." + j.Takes.Hi.String(),
	}
	add := func(name string, n int) {
		if n > 0 {
			words = append(words, name+"="+strconv.Itoa(n))
		}
	}
	add("fails", int(j.Fails))
	add("fails-first", j.FailsFirst)
	add("hangs", int(j.Hangs))
	add("output", j.Output)
	for _, p := range j.Params {
		words = append(words, "param="+p.Name)
	}
	for _, name := range j.Results {
		words = append(words, "result="+name)
	}
	if l := j.Lists; l.Name != "" {
		words = append(words, fmt.Sprintf("list=%s,%d,%d,%d", l.Name, l.Least, l.Most, l.Malformed))
	}
	if j.Each.Name != "" {
		words = append(words, "param="+j.Each.Name)
	}
	for _, item := range j.FailsFor {
		words = append(words, "fails-for="+j.Each.Name+"="+url.QueryEscape(item))
	}
	if j.IgnoresTerm {
		words = append(words, "ignores-term")
	}
	return strings.Join(words, " ")
}

func (w *world) crashed(member string, power bool) {
	w.edit(func(h *promise.History) {
		h.Crashes = append(h.Crashes, promise.Crash{Member: member, At: w.now(), PowerLost: power})
	})
}

// panicked records that a member failed in a way it must not.
func (w *world) panicked(member, reason string) {
	w.say("✗ %s: %s", member, reason)
	w.edit(func(h *promise.History) {
		h.Panics = append(h.Panics, promise.Panic{At: w.now(), Member: member, Actor: "agent", Reason: reason})
	})
}

// leaderName returns the name of the current leader, or "".
func (w *world) leaderName() string {
	ctx, cancel := context.WithTimeout(w.ctx, 2*time.Second)
	defer cancel()
	if m := w.cluster.Leader(ctx); m != nil {
		return m.Name
	}
	return ""
}

// transferLeader asks the leader to transfer leadership.
func (w *world) transferLeader() {
	if name := w.leaderName(); name != "" {
		ctx, cancel := context.WithTimeout(w.ctx, 10*time.Second)
		defer cancel()
		if err := w.machines[name].Call(ctx, "POST", "/v1/raft/transfer-leader", nil, nil); err != nil {
			w.say("  leadership transfer failed: %v", err)
		}
	}
}

// say adds a line to the story.
func (w *world) say(format string, args ...any) {
	w.opts.Say(fmt.Sprintf("  %s  %s", sim.Clock(w.now()), fmt.Sprintf(format, args...)))
}
