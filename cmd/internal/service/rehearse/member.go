package rehearse

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// member is a machine and its agent.
type member struct {
	Member
	world       *world
	incarnation uint64
	actors      map[string]*mailbox          // nil: it has no power
	processes   map[execution.Fence]*process // until the agent forgets them

	presence  presence
	held      []envelope // for a paused agent
	slowdown  int        // how many times longer its jobs take; 0: as usual
	stopLease func()     // stops the timer that ends leased processes

	// For the statistics; slots are counted in parts.
	groups     []*groupStats
	busy, peak int
	starts     int       // started attempts
	used       float64   // nanoseconds times parts
	since      time.Time // of the last update
}

// process is the process of an attempt.
type process struct {
	run     *orrerypb.RunAttempt
	started time.Time
	ended   *execution.Result // nil: it runs
	leased  bool
	stop    func()
	parts   int
}

// boot starts the agent, with the processes that an earlier one left.
func (m *member) boot() {
	m.incarnation++
	m.actors = make(map[string]*mailbox)
	m.presence = present
	if m.processes == nil {
		m.processes = make(map[execution.Fence]*process)
	}
	boot := actors.ExecutorBoot{
		Slots:     m.Slots,
		Executors: m.Executors,
		Server:    m.Server,
		Tags:      m.Tags,
		RunAs:     m.world.day.runAs(m.Member),
		Resources: m.resources(),
	}
	for _, p := range m.processes {
		boot.Processes = append(boot.Processes, actors.ProcessFound{Run: p.run, Ended: p.ended})
	}
	m.spawn(actors.ExecutorName, func(env actors.Env) actors.Actor { return actors.NewExecutor(env, m, boot) })
}

// resources returns what a member has besides slots.
func (m Member) resources() map[string]int64 {
	all := map[string]int64{placement.ResourceCPU: unlimited, placement.ResourceMemory: unlimited}
	maps.Copy(all, m.Resources)
	return all
}

func (m *member) spawn(name string, actor func(actors.Env) actors.Actor) {
	b := &mailbox{member: m}
	b.actor = actor(&env{m, b})
	m.actors[name] = b
	m.world.post(m, name, actors.Start{})
}

// crash stops the agent. Its processes keep running.
func (m *member) crash() {
	for _, b := range m.actors {
		b.stopped = true
	}
	m.actors = nil
	m.held = nil
	m.presence = down
}

// powerOff ends the agent and all processes. The disk keeps the results.
func (m *member) powerOff() {
	m.crash()
	for fence, p := range m.processes {
		if p.ended == nil {
			p.stop()
			m.world.stats.busy(m, -p.parts)
			delete(m.processes, fence)
		}
	}
}

// Start and the following methods implement the supervisor.
func (m *member) Start(order actors.StartProcess) {
	w, fence := m.world, execution.Fence(order.Run.GetAttempt().GetFence())
	result := w.draw(m, order)
	if w.isRecorded() {
		result = w.script(order.Run, result)
	}
	took := result.Finished.Sub(result.Started)
	p := &process{run: order.Run, started: w.clock(), leased: order.Leased}
	job := w.jobs[job.UID(order.Run.GetUid())]
	p.parts = cmp.Or(int(job.Uses[placement.ResourceSlots])*slotParts, partsOf(order.Run.GetExecutor()))
	p.stop = w.after(took, func() { m.end(fence, result) })
	m.processes[fence] = p
	m.world.stats.busy(m, p.parts)
}

func (m *member) end(fence execution.Fence, result execution.Result) {
	p := m.processes[fence]
	p.ended = &result
	m.world.stats.busy(m, -p.parts)
	m.world.post(m, actors.ExecutorName, actors.ProcessEnded{Fence: fence, Result: result})
}

// End takes effect immediately.
func (m *member) End(fence execution.Fence, reason execution.Reason) {
	if p := m.processes[fence]; p != nil && p.ended == nil {
		p.stop()
		m.end(fence, execution.Result{Reason: reason, Started: p.started, Finished: m.world.clock()})
	}
}

// SetLease only matters if there are faults; otherwise every lease is renewed in time.
func (m *member) SetLease(until time.Duration) {
	if len(m.world.day.Faults) == 0 {
		return
	}
	if m.stopLease != nil {
		m.stopLease()
	}
	m.stopLease = m.world.after(until-m.world.now, func() {
		for _, fence := range slices.Sorted(maps.Keys(m.processes)) {
			if m.processes[fence].leased {
				m.End(fence, execution.ReasonCutOff)
			}
		}
	})
}

func (m *member) SetLeased(fence execution.Fence, leased bool) {
	if p := m.processes[fence]; p != nil {
		p.leased = leased
	}
}

func (m *member) Forget(fence execution.Fence) { delete(m.processes, fence) }

// Slots as the Dispatcher counts them: a process takes a whole one, an HTTP call or a pod a small part.
const slotParts = job.ProcessCost

func partsOf(executor string) int {
	switch executor {
	case option.ExecutorHTTP:
		return job.CallCost
	case option.ExecutorKubernetes:
		return job.PodCost
	case option.ExecutorElsewhere:
		return 0
	}
	return slotParts
}

// env implements actors.Env for one actor.
type env struct {
	member *member
	box    *mailbox
}

func (e *env) Self() string        { return e.member.Name }
func (e *env) Incarnation() uint64 { return e.member.incarnation }
func (e *env) Now() time.Time      { return e.member.world.clock() }
func (e *env) Boot() time.Duration { return e.member.world.now }
func (e *env) Chance(string) bool  { return false }
func (e *env) Knob(string) bool    { return false }
func (e *env) Emit(event any)      { e.member.world.stats.handle(event) }

func (e *env) Send(to actors.Address, msg any) {
	w, m := e.member.world, e.member
	if to.Member != "" && to.Member != m.Name {
		if m = w.byName[to.Member]; m.presence == partitioned || e.member.presence == partitioned {
			return
		}
		msg = e.member.overLink(msg)
	}
	if to.Actor == actors.RosterName {
		w.roster(m, msg)
		return
	}
	w.post(m, to.Actor, msg)
}

// overLink returns a message of the member as it reaches a server: from a remote worker, stamped by the filter.
func (m *member) overLink(msg any) any {
	if m.Remote.IsZero() {
		return msg
	}
	link := actors.Link{Worker: m.Name, Admission: m.Remote.Admission, Incarnation: m.incarnation}
	if _, screened, err := link.Inbound(msg.(proto.Message), nil); err == nil {
		return screened
	}
	return msg // the leader ignores it without the stamp
}

func (e *env) After(d time.Duration, msg any) (stop func()) {
	w := e.member.world
	switch e.box.actor.(type) {
	case *actors.Dispatcher:
		if d == rareHeartbeat {
			w.ticks = append(w.ticks, envelope{e.box, msg})
			return func() {}
		}
	case *actors.Janitor: // it works as often in a year as in a day
		d *= max(1, w.day.To.Sub(w.day.From)/(24*time.Hour))
	}
	return w.after(d, func() { w.queue.push(envelope{e.box, msg}) })
}

// roster replaces the Roster of a member, as membership is never outdated here.
func (w *world) roster(m *member, msg any) {
	switch msg := msg.(type) {
	case actors.RosterWanted:
		read := actors.RosterRead{}
		for _, other := range w.members {
			if other.incarnation > 0 { // it has joined
				read.Members = append(read.Members, other.info())
			}
		}
		w.post(m, msg.ReplyTo, read)
	case *orrerypb.LeaderKnown:
		w.post(m, actors.ExecutorName, actors.LeaderHeard{Term: msg.GetTerm(), Leader: msg.GetLeader()})
	}
}

// info returns what other members know about a member.
func (m *member) info() actors.Member {
	status := placement.MemberAlive
	switch m.presence {
	case present:
	case gone:
		status = placement.MemberLeft
	default:
		status = placement.MemberFailed
	}
	return actors.Member{
		Name:        m.Name,
		Incarnation: m.incarnation,
		Status:      status,
		Server:      m.Server,
		Tags:        m.Tags,
		Remote:      m.Remote,
	}
}

// coarse is the duration from which processes end on a whole second. Durations are only known
// to 25 %, so this costs no accuracy, but saves much work, as simultaneous ends are decided
// together.
const coarse = 4 * time.Second

// draw determines the result of a process from the job's recent attempts, or from assumptions.
func (w *world) draw(m *member, order actors.StartProcess) execution.Result {
	j := w.jobs[job.UID(order.Run.GetUid())]
	at := order.Run.GetAttempt()
	when := order.Run.GetDueNs()
	if when == 0 {
		when = w.now.Nanoseconds() / int64(time.Minute)
	}
	chance := mix(w.seed ^ j.key ^ mix(uint64(when)) ^ uint64(at.GetN())<<32 ^ uint64(at.GetSlot())<<40)
	result := execution.Result{Started: w.clock(), Succeeded: true}
	took := j.Takes + time.Duration(chance%uint64(max(j.TakesMost-j.Takes, 0)+1))
	if j.known() {
		succeeded, failed := store.Ran(&orrerypb.JobState{Succeeded: j.Succeeded, Failed: j.Failed})
		spans := j.Succeeded
		ofItems := j.Items != nil && j.FansOut() // then one item fails as often as the runs did
		if int(chance>>32%uint64(succeeded+failed)) < failed && (!ofItems || at.GetSlot() == 0) {
			spans = j.Failed
			result.Succeeded = false
			result.Reason = execution.ReasonExit
			result.ExitCode = 1
		}
		took = store.Quantile(spans, int(chance%100)+1)
		if ofItems {
			took = time.Duration(j.Items.GetMeanNs())
		}
	}
	if m.slowdown > 0 {
		took *= time.Duration(m.slowdown)
	}
	took = max(took, time.Second/10)
	if took > coarse {
		took = w.clock().Add(took).Round(time.Second).Sub(w.clock())
	}
	if order.Timeout > 0 && took > order.Timeout {
		took = order.Timeout
		result.Succeeded = false
		result.Reason = execution.ReasonTimeout
	}
	result.Finished = result.Started.Add(took)
	return result
}

// mix distributes the bits of x evenly.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// electionDelay is roughly how long a cluster has no leader after a power loss.
const electionDelay = 2 * time.Second

// gossipDelay is how long gossip considers a dead member alive.
const gossipDelay = 5 * time.Second

// elect makes a live server the leader, if a majority is alive. All servers apply the same entries,
// so there is only one state.
func (w *world) elect() {
	alive, servers := []*member{}, 0
	for _, m := range w.members {
		if m.Server && m.presence != gone {
			servers++
			if m.presence == present {
				alive = append(alive, m)
			}
		}
	}
	if w.leader != nil || 2*len(alive) <= servers {
		return
	}
	m := alive[int(w.term)%len(alive)]
	w.leader, w.index = m, w.state.Index()
	w.term++
	log := &log{w, m}
	for _, a := range []actors.Named{
		{Name: actors.ProposerName, New: func(env actors.Env) actors.Actor { return actors.NewProposer(env, log) }},
		{Name: actors.DispatcherName, New: func(env actors.Env) actors.Actor { return actors.NewDispatcher(env, log) }},
		{Name: actors.SchedulerName, New: func(env actors.Env) actors.Actor { return actors.NewScheduler(env) }},
		{Name: actors.ChainName, New: func(env actors.Env) actors.Actor { return actors.NewChain(env) }},
		{Name: actors.JanitorName, New: func(env actors.Env) actors.Actor { return actors.NewJanitor(env) }},
		{Name: actors.StoreName, New: func(env actors.Env) actors.Actor { return actors.NewStore(env, log, w.state) }},
	} {
		m.spawn(a.Name, a.New)
	}
	w.post(m, actors.StoreName, store.LeadershipGained{Term: w.term})
}

// log is the leader's log: proposals are committed immediately.
type log struct {
	world  *world
	member *member
}

func (l *log) ProposeLocal(_, term uint64, entry *orrerypb.Entry) {
	l.world.index++
	l.world.post(l.member, actors.StoreName, store.Committed{Index: l.world.index, Term: term, Local: entry})
}

func (*log) Propose(uint64, uint64, []byte) { panic("rehearse: the Proposer encodes for a local log") }

func (l *log) Verify(seq, _ uint64) {
	l.world.post(l.member, actors.DispatcherName, store.Verified{Seq: seq, OK: true})
}

func (l *log) Servers() (names []string) {
	for _, m := range l.world.members {
		if m.Server {
			names = append(names, m.Name)
		}
	}
	return names
}

func (*log) TransferLeadership()                         {}
func (*log) Applied(uint64)                              {}
func (*log) SnapshotChunk(_, _ uint64, _ []byte, _ bool) {}
func (*log) Restored(uint64, error)                      {}

// announce informs the leader of a member's status.
func (w *world) announce(m *member) {
	if w.leader != nil {
		w.post(w.leader, actors.DispatcherName, actors.MemberChanged{Member: m.info()})
	}
}
