package actors

import (
	"fmt"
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
	"github.com/orrery-scheduler/orrery/store"
)

// A clusterHarness is two servers and three members on a network that loses, duplicates, delays and
// partitions. The servers lead in rotation, and a deposed one does not notice for a while. Everything
// is real except the log, gossip and the processes. Steps are random; the processes are judged.
//
//	s1, s2:      store proposer scheduler dispatcher
//	m1, m2, m3:  executor
type clusterHarness struct {
	draw func(n int) int // 0 to n-1

	now    time.Duration // passed since the beginning
	actors map[Address]*actortest.Env
	boxes  []*mailbox
	net    []netMessage
	cut    map[[2]string]time.Duration // from, to: until when

	log     *clusterLog
	servers []*clusterServer
	members []*clusterMember
	asked   uint64
	granted map[uint64]map[string]bool // by term: members that were granted a lease
	started map[execution.Fence]int
	running []*fakeProcess
	truth   map[execution.Fence]execution.Result
	cooled  bool // no more faults
	endless bool // processes do not end by themselves
	probes  map[Probe]int

	verdict
}

type netMessage struct {
	from string
	to   Address
	msg  any
}

type clusterServer struct {
	name      string
	state     *store.State
	log       *serverLog
	delivered int    // entries of the log
	term      uint64 // of the leadership that it believes in
}

type clusterMember struct {
	Member
	sup    *fakeSupervisor
	x      *Executor
	heard  uint64 // newest term
	paused time.Duration
}

const (
	clusterLostAfter = 12 * time.Second
	clusterGrace     = time.Second
)

func clusterJobs() []job.Job {
	retry := job.Retry{Max: 3, Backoff: job.Backoff{Initial: time.Second, Max: 2 * time.Second}}
	return []job.Job{
		{Name: "once", Retry: retry},
		{Name: "alone", Overlap: job.OverlapSkip, OnLost: job.OnLostFail},
		{Name: "web", Tags: map[string]string{"role": "web:2"}, Retry: retry, Overlap: job.OverlapQueue},
		{Name: "call", Delivery: job.DeliveryAtLeastOnce, Retry: retry},
		{Name: "tick", Schedule: "@every 3s", Retry: retry, Overlap: job.OverlapSkip},
	}
}

func newClusterHarness(draw func(int) int, knobs ...string) *clusterHarness {
	f := &clusterHarness{
		draw: draw, actors: make(map[Address]*actortest.Env), cut: make(map[[2]string]time.Duration),
		granted: make(map[uint64]map[string]bool), started: make(map[execution.Fence]int),
		truth: make(map[execution.Fence]execution.Result), probes: make(map[Probe]int),
	}
	f.log = &clusterLog{f: f, requests: make(map[uint64]bool)}
	for _, name := range []string{"m1", "m2", "m3"} {
		f.birth(name, knobs)
	}
	for _, name := range []string{"s1", "s2"} {
		state, err := store.Open()
		if err != nil {
			panic(err)
		}
		s := &clusterServer{name: name, state: state}
		s.log = &serverLog{f: f, s: s}
		f.servers = append(f.servers, s)
		f.spawn(name, ProposerName, 1, knobs, func(env Env) Actor { return NewProposer(env, s.log) })
		f.spawn(name, DispatcherName, 1, knobs, func(env Env) Actor { return NewDispatcher(env, s.log) })
		f.spawn(name, SchedulerName, 1, knobs, func(env Env) Actor { return NewScheduler(env) })
		f.spawn(name, StoreName, 1, knobs, func(env Env) Actor { return NewStore(env, s.log, state) })
		f.post(Address{Member: name, Actor: StoreName}, timeHeard(f.actors[Address{Member: name, Actor: StoreName}]))
	}
	f.log.setUp()
	f.elect(0)
	return f
}

func (f *clusterHarness) spawn(member, name string, incarnation uint64, knobs []string, build func(Env) Actor) {
	at := Address{Member: member, Actor: name}
	env := newFakeEnv(member)
	env.Wall = actortest.Epoch.Add(f.now)
	env.Starts = incarnation
	env.Uptime = time.Hour + f.now
	for _, k := range knobs {
		env.Knobs[k] = true
	}
	env.OnChance = func(string) bool { return f.draw(8) == 0 }
	env.OnSend = func(s actortest.Message) { f.route(member, s) }
	env.Actor = build(env)
	f.actors[at] = env
	f.boxes = slices.DeleteFunc(f.boxes, func(b *mailbox) bool { return b.to == at })
	f.boxes = append(f.boxes, &mailbox{to: at, msgs: []any{Start{}}})
}

// birth starts or restarts the agent of a member.
func (f *clusterHarness) birth(name string, knobs []string) {
	m := f.member(name)
	if m == nil {
		m = &clusterMember{Member: Member{Name: name}}
		if name != "m3" {
			m.Tags = map[string]string{"role": "web"}
		}
		m.sup = newFakeSupervisor(func() time.Duration { return time.Hour + f.now })
		m.sup.onBegin = func(p *fakeProcess) { f.begins(m, p) }
		m.sup.onEnd = f.ends
		f.members = append(f.members, m)
	}
	m.Incarnation++
	m.heard = 0
	f.spawn(name, ExecutorName, m.Incarnation, knobs, func(env Env) Actor {
		m.x = NewExecutor(env, m.sup, ExecutorBoot{Processes: m.sup.found(), Slots: 3})
		return m.x
	})
	for _, s := range f.servers {
		f.net = append(f.net, netMessage{
			from: "gossip",
			to:   Address{Member: s.name, Actor: DispatcherName},
			msg:  MemberChanged{Member: m.Member},
		})
	}
}

func (f *clusterHarness) member(name string) *clusterMember {
	for _, m := range f.members {
		if m.Name == name {
			return m
		}
	}
	return nil
}

func (f *clusterHarness) breach(format string, args ...any) {
	f.verdict.breach("after %v: %s", f.now, fmt.Sprintf(format, args...))
}

func (f *clusterHarness) post(to Address, msg any) {
	for _, b := range f.boxes {
		if b.to == to {
			b.msgs = append(b.msgs, msg)
			return
		}
	}
}

// route carries a message, and looks at it.
func (f *clusterHarness) route(from string, s actortest.Message) {
	to := s.To
	if to.Member == "" {
		to.Member = from
	}
	switch m := s.Msg.(type) {
	case RosterWanted:
		read := RosterRead{}
		for _, m := range f.members {
			read.Members = append(read.Members, m.Member)
		}
		f.post(Address{Member: from, Actor: m.ReplyTo}, read)
		return
	case *orrerypb.HeartbeatGranted:
		if f.granted[m.GetTerm()] == nil {
			f.granted[m.GetTerm()] = make(map[string]bool)
		}
		f.granted[m.GetTerm()][to.Member] = true
	case *orrerypb.AttemptDoneAck:
		f.acknowledges(execution.Fence(m.GetFence()))
	case *orrerypb.AttemptRefused:
		f.refuses(from, execution.Fence(m.GetAttempt().GetFence()))
	}
	if to.Member == from {
		f.post(to, s.Msg)
		return
	}
	f.net = append(f.net, netMessage{from, to, s.Msg})
}

// refuses judges that a member calls an attempt over.
func (f *clusterHarness) refuses(member string, fence execution.Fence) {
	a := attemptsOf(f.servers[f.log.leader])[fence]
	if a != nil && a.GetOutcome() == 0 && fence < f.member(member).x.floor && f.started[fence] == 0 {
		f.breach("%s calls fence %d over, which never started", member, fence)
	}
}

// begins judges the start of a process.
func (f *clusterHarness) begins(m *clusterMember, p *fakeProcess) {
	run := p.start.Run
	f.started[p.fence]++
	if f.started[p.fence] > 1 {
		f.breach("fence %d was started twice", p.fence)
	}
	def := clusterJobs()[slices.IndexFunc(clusterJobs(), func(j job.Job) bool { return j.Name == run.GetJob() })]
	if !def.Placement(job.ClusterConfig{}).Matches(m.Tags) {
		f.breach("%s was started on %s, which does not match", def.Name, m.Name)
	}
	for _, other := range f.running {
		o := other.start.Run
		twin := o.GetAttempt().GetExecution() == run.GetAttempt().GetExecution() &&
			o.GetAttempt().GetSlot() == run.GetAttempt().GetSlot()
		if twin && run.GetExclusive() {
			f.breach("attempts %v and %v of %s run at once", o.GetAttempt(), run.GetAttempt(), def.Name)
		}
		if def.Overlap == job.OverlapSkip && o.GetJob() == def.Name && !twin {
			f.breach("executions %v and %v of %s run at once", o.GetAttempt(), run.GetAttempt(), def.Name)
		}
	}
	f.running = append(f.running, p)
}

func (f *clusterHarness) ends(p *fakeProcess) {
	f.running = slices.DeleteFunc(f.running, func(o *fakeProcess) bool { return o == p })
	if !p.killed {
		f.truth[p.fence] = p.result
	}
}

// acknowledges checks an acknowledgement: some server must have applied the result.
func (f *clusterHarness) acknowledges(fence execution.Fence) {
	if a := f.record(fence); a == nil || a.GetResult() == nil {
		f.breach("the result of fence %d was acknowledged and is not in the state", fence)
	}
}

// record is an attempt as the server that is ahead knows it.
func (f *clusterHarness) record(fence execution.Fence) *orrerypb.AttemptRecord {
	ahead := slices.MaxFunc(f.servers, func(a, b *clusterServer) int {
		return int(a.state.Index()) - int(b.state.Index())
	})
	return attemptsOf(ahead)[fence]
}

func attemptsOf(s *clusterServer) map[execution.Fence]*orrerypb.AttemptRecord {
	attempts := make(map[execution.Fence]*orrerypb.AttemptRecord)
	for _, x := range executionsOf(s) {
		for _, slot := range x.GetSlots() {
			for _, a := range slot.GetAttempts() {
				attempts[execution.Fence(a.GetFence())] = a
			}
		}
	}
	return attempts
}

func executionsOf(s *clusterServer) []*orrerypb.ExecutionRecord {
	return s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{
		ListExecutions: &orrerypb.ListExecutionsRequest{Ascending: true},
	}}).GetExecutions()
}

// step takes one random step.
func (f *clusterHarness) step() {
	switch n := f.draw(37); {
	case n < 18:
		f.work()
	case n < 26:
		f.carry()
	case n < 29:
		f.commit()
	case n < 32:
		f.supervise()
	case n < 35:
		f.pass(time.Duration(f.draw(300)) * time.Millisecond)
	case n < 36:
		if !f.cooled && f.draw(3) == 0 {
			f.propose()
		}
	default:
		if !f.cooled && f.draw(4) == 0 {
			f.fault()
		}
	}
}

// work lets one actor process one message.
func (f *clusterHarness) work() {
	var ready []*mailbox
	for _, b := range f.boxes {
		if m := f.member(b.to.Member); len(b.msgs) > 0 && (m == nil || m.paused <= f.now) {
			ready = append(ready, b)
		}
	}
	if len(ready) == 0 {
		return
	}
	b := ready[f.draw(len(ready))]
	msg := b.msgs[0]
	b.msgs = b.msgs[1:]
	env := f.actors[b.to]
	env.Give(msg)
	env.TakenEvents()
	for p, n := range env.Probes {
		f.probes[p] += n
	}
	clear(env.Probes)
}

// carry brings one message to its receiver, in any order, or loses or doubles it.
func (f *clusterHarness) carry() {
	if len(f.net) == 0 {
		return
	}
	i := f.draw(min(len(f.net), 12))
	m := f.net[i]
	lost := m.from != "gossip" && !f.cooled && f.draw(16) == 0
	if m.from == "gossip" || f.cooled || f.draw(16) > 0 {
		f.net = slices.Delete(f.net, i, i+1)
	}
	if lost || f.cut[[2]string{m.from, m.to.Member}] > f.now {
		return
	}
	if known, ok := m.msg.(*orrerypb.LeaderKnown); ok {
		f.leaderKnown(m.to.Member, known.GetTerm(), known.GetLeader())
		return
	}
	f.post(m.to, m.msg)
}

// leaderKnown is what a Roster does with it.
func (f *clusterHarness) leaderKnown(member string, term uint64, leader string) {
	if m := f.member(member); m != nil && term > m.heard {
		m.heard = term
		f.post(Address{Member: member, Actor: ExecutorName}, LeaderHeard{term, leader})
	}
}

// supervise ends a process, or lets a supervisor speak.
func (f *clusterHarness) supervise() {
	m := f.members[f.draw(3)]
	if running := m.sup.running(); len(running) > 0 && !f.endless && f.draw(5) == 0 {
		p := running[f.draw(len(running))]
		m.sup.end(p, execution.Result{Succeeded: f.draw(3) > 0, ExitCode: int(p.fence), Reason: execution.ReasonExit})
	}
	if len(m.sup.answers) > 0 {
		f.post(Address{Member: m.Name, Actor: ExecutorName}, m.sup.answers[0])
		m.sup.answers = m.sup.answers[1:]
	}
}

// pass moves the time of all on, timer by timer.
func (f *clusterHarness) pass(d time.Duration) {
	f.now += d
	for _, b := range f.boxes {
		env := f.actors[b.to]
		env.Sleep(time.Hour + f.now - env.Uptime)
		for t := env.NextTimer(); t != nil && t.At <= env.Uptime; t = env.NextTimer() {
			env.Spend(t)
			b.msgs = append(b.msgs, t.Msg)
		}
	}
	for _, m := range f.members {
		m.sup.keepLease()
	}
}

// propose asks for an execution, through the current leader.
func (f *clusterHarness) propose() {
	jobs := clusterJobs()
	f.asked++
	f.post(Address{Member: f.servers[f.log.leader].name, Actor: ProposerName}, Propose{
		ReplyTo: "test", Ref: f.asked, Term: f.log.term,
		Command: &orrerypb.Command{
			AtNs: wire.Nanos(actortest.Epoch.Add(f.now)),
			Body: &orrerypb.Command_Trigger{Trigger: &orrerypb.Trigger{
				Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: jobs[f.draw(len(jobs))].Name}},
			}},
		},
	})
}

// fault does harm for a while.
func (f *clusterHarness) fault() {
	m, s := f.members[f.draw(3)], f.servers[f.draw(2)]
	until := f.now + time.Duration(f.draw(30))*time.Second
	switch f.draw(9) {
	case 0:
		f.elect(f.draw(2))
	case 1, 8: // a member stays with the leader that was deposed
		f.elect(1 - f.log.leader)
		s = f.servers[f.log.leader]
		f.cut[[2]string{m.Name, s.name}] = until
		f.cut[[2]string{s.name, m.Name}] = until
	case 2:
		f.cut[[2]string{m.Name, s.name}] = until
		f.cut[[2]string{s.name, m.Name}] = until
	case 3:
		f.cut[[2]string{m.Name, s.name}] = until
	case 4:
		f.cut[[2]string{s.name, m.Name}] = until
	case 5:
		m.paused = until
	case 6:
		m.sup.crash()
		f.birth(m.Name, f.knobs())
	case 7:
		m.sup.powerLoss()
		f.birth(m.Name, f.knobs())
	}
}

func (f *clusterHarness) knobs() []string {
	return slices.Sorted(maps.Keys(f.actors[Address{Member: "s1", Actor: StoreName}].Knobs))
}

// elect makes a server the leader. The previous one does not notice yet.
func (f *clusterHarness) elect(i int) {
	s := f.servers[i]
	for s.delivered < len(f.log.entries) {
		f.deliver(s)
	}
	f.depose(s)
	f.log.term++
	f.log.leader = i
	s.term = f.log.term
	f.post(Address{Member: s.name, Actor: StoreName}, store.LeadershipGained{Term: s.term})
}

// depose notifies a server that its leadership is over.
func (f *clusterHarness) depose(s *clusterServer) {
	if s.term != 0 {
		f.post(Address{Member: s.name, Actor: StoreName}, store.LeadershipLost{Term: s.term})
		s.term = 0
	}
}

// commit delivers the log's next message: an entry, a loss of leadership, or a pending answer.
func (f *clusterHarness) commit() {
	s := f.servers[f.draw(2)]
	switch n := f.draw(8); {
	case n == 0 && s.term != 0 && s.term != f.log.term && f.draw(20) == 0:
		f.depose(s)
	case n == 1 && len(s.log.late) > 0 && f.draw(40) == 0:
		s.log.late[0]()
		s.log.late = s.log.late[1:]
	case n < 4 && len(s.log.answers) > 0:
		s.log.answers[0]()
		s.log.answers = s.log.answers[1:]
	case s.delivered < len(f.log.entries):
		f.deliver(s)
	}
}

func (f *clusterHarness) deliver(s *clusterServer) {
	s.delivered++
	e := f.log.entries[s.delivered-1]
	f.post(Address{
		Member: s.name, Actor: StoreName,
	}, store.Committed{Index: uint64(s.delivered), Term: e.term, Entry: e.bytes})
}

// clusterLog is the one log of both servers.
type clusterLog struct {
	f        *clusterHarness
	term     uint64
	leader   int
	entries  []clusterEntry
	requests map[uint64]bool
}

type clusterEntry struct {
	term  uint64
	bytes []byte
}

// setUp writes the jobs, before anybody leads.
func (l *clusterLog) setUp() {
	entry := &orrerypb.Entry{Commands: []*orrerypb.Command{{Body: &orrerypb.Command_SetClusterConfig{
		SetClusterConfig: &orrerypb.SetClusterConfig{
			Config: wire.FromConfig(job.ClusterConfig{LostAfter: clusterLostAfter}),
		},
	}}}}
	for _, job := range clusterJobs() {
		job.Executor = "shell"
		job.KillGrace = clusterGrace
		job.History = 100_000
		put := &orrerypb.PutJob{Job: wire.FromJob(job), Base: &orrerypb.JobBase{}}
		if job.Schedule != "" {
			put.NextNs = wire.Nanos(actortest.Epoch.Add(3 * time.Second))
		}
		entry.Commands = append(entry.Commands, &orrerypb.Command{
			AtNs: wire.Nanos(actortest.Epoch), Body: &orrerypb.Command_PutJob{PutJob: put},
		})
	}
	l.append(0, entry)
}

func (l *clusterLog) append(term uint64, entry *orrerypb.Entry) {
	bytes, err := wire.EncodeEntry(entry)
	if err != nil {
		panic(err)
	}
	l.entries = append(l.entries, clusterEntry{term, bytes})
}

// serverLog is the log as one server sees it.
type serverLog struct {
	f       *clusterHarness
	s       *clusterServer
	answers []func() // to come
	late    []func() // appends that nobody waits for any more
}

func (l *serverLog) leads(term uint64) bool {
	return l.f.log.term == term && l.f.servers[l.f.log.leader] == l.s
}

// Propose appends when the server leads; and may say that it does not know, whether it
// did, will or does not. One that was deposed refuses, or does not know.
func (l *serverLog) Propose(seq, term uint64, entry []byte) {
	decoded, err := wire.DecodeEntry(entry)
	if err != nil {
		panic(err)
	}
	fail := func(unknown bool) {
		l.answers = append(l.answers, func() {
			l.f.post(Address{Member: l.s.name, Actor: ProposerName}, store.ProposalFailed{Seq: seq, Unknown: unknown})
		})
	}
	fate := 9
	if !l.f.cooled {
		fate = l.f.draw(30)
	}
	if !l.leads(term) || fate == 0 {
		fail(fate%2 == 1)
		return
	}
	l.checkEntry(term, decoded)
	appends := func() {
		if l.leads(term) {
			l.f.log.append(term, decoded)
		}
	}
	if fate > 3 {
		appends()
		return
	}
	fail(true)
	switch fate {
	case 1:
		appends()
	case 2:
		l.late = append(l.late, appends)
	}
}

// checkEntry checks that a leader places attempts only on members that it granted a lease.
func (l *serverLog) checkEntry(term uint64, entry *orrerypb.Entry) {
	var places []*orrerypb.Place
	for _, c := range entry.GetCommands() {
		for _, item := range c.GetFire().GetItems() {
			places = append(places, item.GetMembers()...)
		}
		for _, item := range c.GetAssign().GetItems() {
			for _, s := range item.GetSlots() {
				places = append(places, s.GetPlace())
			}
		}
	}
	for _, p := range places {
		if !l.f.granted[term][p.GetMember()] {
			l.f.breach("the leader of term %d placed an attempt on %s, which has no session with it",
				term, p.GetMember())
		}
	}
}

// Verify is true when the server leads at the moment of the answer, which may be long
// on its way.
func (l *serverLog) Verify(seq, term uint64) {
	l.answers = append(l.answers, func() {
		if !l.f.cooled && l.f.draw(16) == 0 {
			return // it never answers
		}
		l.f.post(Address{Member: l.s.name, Actor: DispatcherName}, store.Verified{Seq: seq, OK: l.leads(term)})
	})
}

func (l *serverLog) TransferLeadership()                        {}
func (l *serverLog) Servers() []string                          { return nil }
func (l *serverLog) Applied(uint64)                             {}
func (l *serverLog) SnapshotChunk(uint64, uint64, []byte, bool) {}
func (l *serverLog) Restored(uint64, error)                     {}

// calm checks the state some time after the last fault: every execution is closed, every result is
// in the state unchanged, and no member holds an attempt.
func (f *clusterHarness) calm() {
	f.cooled = true
	clear(f.cut)
	for _, m := range f.members {
		m.paused = 0
	}
	f.depose(f.servers[1-f.log.leader])
	f.log.append(f.log.term, &orrerypb.Entry{Term: f.log.term, Commands: []*orrerypb.Command{{
		AtNs: wire.Nanos(actortest.Epoch.Add(f.now)),
		Body: &orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{Paused: true}},
	}}})
	for end := f.now + 4*time.Minute; f.now < end && f.broken == nil; {
		for range 400 {
			f.step()
		}
		if f.quiet() {
			return
		}
	}
	f.breach("four minutes after the last fault it is not calm: %s", f.unrest())
}

func (f *clusterHarness) quiet() bool { return f.unrest() == "" }

// unrest describes what is still pending.
func (f *clusterHarness) unrest() string {
	s := f.servers[f.log.leader]
	for _, x := range executionsOf(s) {
		if x.GetOutcome() == uint32(execution.OutcomeNone) && x.GetHeld() == "" { // the pause holds what has not started
			return fmt.Sprintf("execution %v is open", x)
		}
	}
	attempts := attemptsOf(s)
	for _, fence := range slices.Sorted(maps.Keys(f.truth)) {
		a := attempts[fence]
		if want := wire.FromResult(f.truth[fence]); a == nil || !proto.Equal(a.GetResult(), want) {
			return fmt.Sprintf("fence %d ended as %v and the state has %v", fence, want, a)
		}
	}
	for _, m := range f.members {
		if len(m.x.attempts) > 0 {
			return fmt.Sprintf("%s holds %d attempts", m.Name, len(m.x.attempts))
		}
	}
	return ""
}

func (f *clusterHarness) play(steps int) error {
	for range steps {
		f.step()
		if f.broken != nil {
			break
		}
	}
	return f.broken
}

// playOut plays, and then waits for calm.
func (f *clusterHarness) playOut(steps int) error {
	if f.play(steps) == nil {
		f.calm()
	}
	return f.broken
}

// until plays for at most a while, until something is so.
func (f *clusterHarness) until(is func() bool, within time.Duration) bool {
	for end := f.now + within; !is() && f.now < end && f.broken == nil; {
		f.step()
	}
	return is()
}

func TestNoFaultMakesTwoLeadersRunAnAttemptTwiceOrLoseAResult(t *testing.T) {
	for seed := range uint64(8) {
		if err := newClusterHarness(seeded(seed)).playOut(5000); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestNoFaultMakesTwoLeadersBreakARule(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "draw") }
		if err := newClusterHarness(draw).play(500); err != nil {
			t.Fatal(err)
		}
	})
}

func TestEveryRuleOfTheDispatcherThatIsBrokenIsNoticed(t *testing.T) {
	for _, knob := range []string{
		KnobLostAtOnce, KnobAckBeforeCommit, KnobIgnoreTags, KnobNeverRedeliver,
		KnobAssignWithoutSession, KnobRaiseFloorEarly,
	} {
		t.Run(knob, func(t *testing.T) {
			for seed := range uint64(100) { // the rarest shows under one of twenty
				if newClusterHarness(seeded(seed), knob).playOut(5000) != nil {
					return
				}
			}
			t.Error("no seed of 100 broke a promise")
		})
	}
}

// A member that hears only the deposed leader must lose its lease. Otherwise it keeps running while
// the new leader declares its attempt lost and starts another.
func TestADeposedLeaderCannotKeepALeaseAlive(t *testing.T) {
	noticed := false
	for seed := range uint64(16) {
		if err := cutOffWithADeposedLeader(t, seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		// Not under each seed: the deposed leader may apply the loss, and stop the attempt before its retry starts.
		noticed = noticed || cutOffWithADeposedLeader(t, seed, KnobGrantWithoutQuorum) != nil
	}
	if !noticed {
		t.Error("a leader that grants leases without a quorum breaks nothing")
	}
}

// cutOffWithADeposedLeader lets a member with an exclusive attempt hear only the former leader, and returns the breach.
func cutOffWithADeposedLeader(t *testing.T, seed uint64, knobs ...string) error {
	f := newClusterHarness(seeded(seed), knobs...)
	f.cooled = true
	f.endless = true
	var held *fakeProcess
	started := f.until(func() bool {
		held = nil
		for _, p := range f.running {
			if p.leased && p.start.Run.GetJob() == "tick" {
				held = p
			}
		}
		return held != nil
	}, time.Minute)
	if !started {
		t.Fatal("no process was started")
	}
	where := f.members[slices.IndexFunc(f.members, func(m *clusterMember) bool {
		return m.sup.processes[held.fence] == held
	})]
	f.elect(1 - f.log.leader)
	leader := f.servers[f.log.leader].name
	f.cut[[2]string{leader, where.Name}] = f.now + time.Hour
	f.cut[[2]string{where.Name, leader}] = f.now + time.Hour
	again := f.until(func() bool {
		n := 0
		for _, p := range f.running {
			if p.start.Run.GetAttempt().GetExecution() == held.start.Run.GetAttempt().GetExecution() &&
				p != held {
				n++
			}
		}
		return n > 0
	}, 2*time.Minute)
	if !again && f.broken == nil {
		t.Error("no other member took the attempt up")
	}
	return f.broken
}
