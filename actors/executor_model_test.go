package actors

import (
	"maps"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// post is a member's Executor with random leaders, network and machine, each doing anything that
// its contract allows. It judges by what the processes did and what was on the wire, not by the
// Executor's state.
type post struct {
	draw func(n int) int // 0 to n-1
	env  *actortest.Env
	sup  *fakeSupervisor
	x    *Executor

	bag    []any                 // on their way to the Executor
	beats  []*orrerypb.Heartbeat // of this leader, the newest last
	term   uint64
	serial uint64 // session of the newest leader
	fence  uint64 // newest assigned

	assigned    map[uint64]*orrerypb.RunAttempt
	heard       map[uint64]bool             // leader knows that the member holds, held or never will hold it
	leases      map[[2]uint64]time.Duration // by term and session: end of the longest lease that was delivered
	begun       map[uint64]int
	barred      map[uint64]bool
	truth       map[uint64]execution.Result // of processes that ended by themselves or were ended
	lostResults map[uint64]bool             // fences whose result was lost with the whole machine
	acked       map[uint64]bool             // acknowledged on the wire
	pending     map[uint64]bool             // acknowledgements delivered

	verdict
}

func newPost(draw func(int) int, knobs ...string) *post {
	env := newFakeEnv("m1")
	for _, k := range knobs {
		env.Knobs[k] = true
	}
	p := &post{
		draw: draw, env: env, sup: newFakeSupervisor(env.Boot),
		assigned: make(map[uint64]*orrerypb.RunAttempt), heard: make(map[uint64]bool),
		leases: make(map[[2]uint64]time.Duration), begun: make(map[uint64]int), barred: make(map[uint64]bool),
		truth: make(map[uint64]execution.Result), lostResults: make(map[uint64]bool),
		acked: make(map[uint64]bool), pending: make(map[uint64]bool),
	}
	env.OnSend = func(s actortest.Message) { p.wire(s.Msg) }
	p.sup.onBegin = p.began
	p.sup.onEnd = func(f *fakeProcess) {
		if !f.killed {
			p.truth[uint64(f.fence)] = f.result
		}
	}
	p.birth()
	return p
}

func (p *post) birth() {
	p.x = NewExecutor(p.env, p.sup, ExecutorBoot{Processes: p.sup.found(), Slots: 3})
	p.env.Actor = p.x
	p.env.Give(Start{})
}

// began judges each start.
func (p *post) began(f *fakeProcess) {
	fence, run := uint64(f.fence), f.start.Run
	p.begun[fence]++
	if p.begun[fence] > 1 {
		p.breach("fence %d was started twice", fence)
	}
	if p.barred[fence] {
		p.breach("fence %d was started after it was refused", fence)
	}
	if run.GetIncarnation() != p.env.Starts {
		p.breach("fence %d of incarnation %d was started by %d", fence, run.GetIncarnation(), p.env.Starts)
	}
	if until := p.leases[[2]uint64{run.GetTerm(), run.GetSession()}]; p.env.Uptime >= until ||
		run.GetTerm() != p.x.term {
		p.breach("fence %d was started at %v under a lease until %v", fence, p.env.Uptime, until)
	}
}

// wire checks a message of the Executor, and delivers or drops it.
func (p *post) wire(msg any) {
	switch m := msg.(type) {
	case *orrerypb.Heartbeat:
		if m.GetTerm() == p.term {
			p.beats = append(p.beats, m)
		}
	case *orrerypb.AttemptStarted:
		fence := m.GetAttempt().GetFence()
		if p.draw(3) > 0 {
			p.heard[fence] = true
		}
	case *orrerypb.AttemptRefused:
		fence := m.GetAttempt().GetFence()
		if p.begun[fence] > 0 && p.sup.processes[execution.Fence(fence)] != nil {
			p.breach("fence %d was refused while its process is known", fence)
		}
		p.barred[fence] = true
	case *orrerypb.AttemptDone:
		p.checkResult(m)
	}
}

// checkResult checks that a result matches what the process did, or that no process ever ran.
func (p *post) checkResult(m *orrerypb.AttemptDone) {
	fence := m.GetAttempt().GetFence()
	truth, ended := p.truth[fence]
	if p.pending[fence] {
		return // the state has it: repeating it is harmless
	}
	if !ended {
		if m.GetResult().GetReason() != string(execution.ReasonRestarted) {
			p.breach("fence %d has no result and was reported as %v", fence, m.GetResult())
		}
		if f := p.sup.processes[execution.Fence(fence)]; f != nil && !f.ended {
			p.breach("fence %d runs and was reported as never started", fence)
		}
	} else if !proto.Equal(m.GetResult(), wire.FromResult(truth)) {
		p.breach("fence %d ended as %v and was reported as %v", fence, truth, m.GetResult())
	}
	p.heard[fence] = true
	if p.draw(3) > 0 {
		p.acked[fence] = true
		p.bag = append(p.bag, &orrerypb.AttemptDoneAck{Fence: fence})
	}
}

// step takes one random step.
func (p *post) step() {
	switch p.draw(14) {
	case 0:
		if p.term == 0 || p.draw(8) == 0 {
			p.term++
			p.serial = p.serial + 1
			p.beats = nil
			p.bag = append(p.bag, LeaderHeard{p.term, "s1"})
		}
	case 1, 2:
		p.grant()
	case 3, 4:
		p.assign()
	case 5:
		p.command()
	case 6, 7, 8, 9:
		p.deliver()
	case 10:
		p.time()
	case 11:
		p.processes()
	case 12:
		p.answer()
	case 13:
		if p.draw(8) == 0 {
			p.die()
		}
	}
}

// grant answers one of the newest heartbeats as the Dispatcher would, now or later.
func (p *post) grant() {
	if len(p.beats) == 0 {
		return
	}
	h := p.beats[len(p.beats)-1-p.draw(min(3, len(p.beats)))]
	if h.GetSession() != 0 && h.GetSession() != p.serial {
		return
	}
	g := grantFor(h, p.serial)
	g.FenceFloor = p.floor(h)
	p.bag = append(p.bag, g)
}

// floor is the fence below which the leader knows where everything stands.
func (p *post) floor(h *orrerypb.Heartbeat) uint64 {
	for _, held := range h.GetHeld() {
		p.heard[held.GetAttempt().GetFence()] = true
	}
	floor := uint64(1)
	for floor <= p.fence && (p.heard[floor] || p.barred[floor]) {
		floor++
	}
	return floor
}

func (p *post) assign() {
	p.fence++
	m := runOf(p.fence)
	m.Term = p.term
	m.Session = p.serial
	m.Executor = ""
	m.Incarnation, m.Restartable = p.env.Starts, p.draw(2) == 0
	if p.draw(8) == 0 {
		m.Incarnation = max(1, m.Incarnation-1)
	}
	p.assigned[p.fence] = m
	p.bag = append(p.bag, m)
}

// command repeats an assignment under the newest session, or takes it back.
func (p *post) command() {
	if p.fence == 0 {
		return
	}
	fence := p.fence - uint64(p.draw(int(min(4, p.fence))))
	ref := actortest.AttemptRef(fence)
	switch p.draw(12) {
	case 0:
		p.bag = append(p.bag, &orrerypb.CancelAttempt{Term: p.term, Attempt: ref, Reason: "user"})
	case 1:
		p.bag = append(p.bag, &orrerypb.UpdateAttempt{Term: p.term, Attempt: ref, Restartable: p.draw(2) == 0})
	default:
		again := proto.CloneOf(p.assigned[fence])
		again.Term = p.term
		again.Session = p.serial
		p.bag = append(p.bag, again)
	}
}

// deliver brings a message, and keeps a copy now and then, or loses it.
func (p *post) deliver() {
	if len(p.bag) == 0 {
		return
	}
	i := p.draw(len(p.bag))
	msg := p.bag[i]
	_, local := msg.(LeaderHeard)
	if local || p.draw(4) > 0 {
		p.bag = slices.Delete(p.bag, i, i+1)
	}
	if !local && p.draw(8) == 0 {
		return
	}
	p.bring(msg)
}

func (p *post) bring(msg any) {
	if g, ok := msg.(*orrerypb.HeartbeatGranted); ok && g.GetIncarnation() == p.env.Starts {
		key := [2]uint64{g.GetTerm(), g.GetSession()}
		p.leases[key] = max(p.leases[key], time.Duration(g.GetSentNs()+g.GetLostAfterNs())-job.LeaseMargin)
	}
	if a, ok := msg.(*orrerypb.AttemptDoneAck); ok {
		p.pending[a.GetFence()] = true
	}
	p.env.Give(msg)
}

// time passes, with the agent awake, or asleep with its timers late.
func (p *post) time() {
	d := time.Duration(p.draw(3000)) * time.Millisecond
	switch p.draw(12) {
	case 0:
		p.env.Sleep(10 * d)
	case 1:
		if len(p.env.Spent) > 0 {
			p.env.Fire(p.env.Spent[p.draw(len(p.env.Spent))])
		}
	default:
		p.env.Pass(d)
	}
	p.sup.keepLease()
	for _, f := range p.sup.running() {
		if f.leased && p.env.Uptime >= p.sup.until {
			p.breach("fence %d outlived its lease", f.fence)
		}
	}
}

// processes end by themselves.
func (p *post) processes() {
	if running := p.sup.running(); len(running) > 0 {
		f := running[p.draw(len(running))]
		p.sup.end(
			f, execution.Result{Succeeded: p.draw(2) == 0, ExitCode: p.draw(3), Output: []byte{byte(p.draw(256))}},
		)
	}
}

func (p *post) answer() {
	if len(p.sup.answers) > 0 {
		msg := p.sup.answers[0]
		p.sup.answers = p.sup.answers[1:]
		p.env.Give(msg)
	}
}

// die ends the agent, the machine, or also its disk, and starts the agent again.
func (p *post) die() {
	switch p.draw(5) {
	case 0:
		p.sup.powerLoss()
	case 1:
		p.sup.powerLoss()
		for fence := range uint64(p.fence) {
			p.lostResults[fence+1] = true
		}
		clear(p.sup.processes)
	default:
		p.sup.crash()
	}
	p.env.Starts++
	p.env.Armed = nil
	p.env.Spent = nil
	clear(p.leases)
	p.birth()
}

// calm checks the state after everything is delivered: each ended process has its result sent with
// every heartbeat until it is acknowledged, and never afterwards.
func (p *post) calm() {
	p.bag = nil
	p.term++
	p.serial++
	p.bring(LeaderHeard{p.term, "s1"})
	for len(p.sup.answers) > 0 {
		p.answer()
	}
	reported := make(map[uint64]bool)
	p.env.OnSend = func(s actortest.Message) {
		if m, ok := s.Msg.(*orrerypb.AttemptDone); ok {
			p.checkResult(m)
			reported[m.GetAttempt().GetFence()] = true
		}
	}
	p.env.Pass(p.x.every)
	for _, fence := range slices.Sorted(maps.Keys(p.truth)) {
		if !reported[fence] && !p.pending[fence] && !p.lostResults[fence] {
			p.breach("fence %d ended and its result is no longer sent", fence)
		}
	}
	for fence := range reported {
		if p.pending[fence] && p.acked[fence] && p.x.attempts[execution.Fence(fence)] == nil {
			p.breach("fence %d was acknowledged and is sent again", fence)
		}
	}
	for fence := range p.x.over {
		if fence < p.x.floor {
			p.breach("fence %d is remembered below the floor %d", fence, p.x.floor)
		}
	}
}

func (p *post) play(steps int) error {
	for range steps {
		p.step()
		if p.broken != nil {
			return p.broken
		}
	}
	p.calm()
	return p.broken
}

func TestNoNetworkMakesAnExecutorStartTwiceOrLoseAResult(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "draw") }
		if err := newPost(draw).play(rapid.IntRange(50, 300).Draw(t, "steps")); err != nil {
			t.Fatal(err)
		}
	})
}

// The draws are uniform, unlike rapid's, which are biased toward small values.
func TestNoMachineMakesAnExecutorStartTwiceOrLoseAResult(t *testing.T) {
	for seed := range uint64(500) {
		if err := newPost(seeded(seed)).play(600); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestEveryRuleOfTheExecutorThatIsBrokenIsNoticed(t *testing.T) {
	for _, knob := range []string{KnobIgnoreFence, KnobIgnoreLease, KnobIgnoreIncarnation, KnobDropResult} {
		t.Run(knob, func(t *testing.T) {
			for seed := range uint64(500) {
				if newPost(seeded(seed), knob).play(400) != nil {
					return
				}
			}
			t.Error("no seed of 500 broke a promise")
		})
	}
}
