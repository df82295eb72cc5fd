package actors

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// dispatcherHarness is a Dispatcher with a real state. The test plays the members, and decides the outcomes of
// proposals and quorum checks.
type dispatcherHarness struct {
	*fakeEnv
	t       testing.TB
	d       *Dispatcher
	state   *store.State
	term    uint64
	roster  []Member
	led     string              // the previous leader
	fate    Fate                // of proposals; FateApplied applies them at once
	held    bool                // proposals wait for commit
	waiting []Propose           // held
	checks  []uint64            // begun and not answered
	slow    bool                // checks wait for verify
	unseen  []string            // servers that gossip has not reported
	clocks  []Clock             // that the Dispatcher has set
	said    []sentMessage       // to members, since the last asked
	toSched []any               // to the Scheduler, likewise
	decided []*orrerypb.Command // applied
	seqs    map[string]uint64   // of heartbeats
	session map[string]uint64
	has     map[string]map[string]int64 // resources, by member
	runAs   map[string]string           // by member
	machine map[string]string           // boot ids, by member
	lineage map[string][]uint64         // by member
	offers  bool                        // members say that they answer them

	lagging    []string // members that say so
	transfers  int      // of the leadership
	successors []string // that those have named
}

func (k *dispatcherHarness) Propose(uint64, uint64, []byte) {
	panic("the dispatcher proposes through the Proposer")
}
func (k *dispatcherHarness) Applied(uint64) { panic("not the dispatcher's matter") }
func (k *dispatcherHarness) SnapshotChunk(uint64, uint64, []byte, bool) {
	panic("not the dispatcher's matter")
}
func (k *dispatcherHarness) Restored(uint64, error) { panic("not the dispatcher's matter") }
func (k *dispatcherHarness) TransferLeadership()    { k.transfers++ }
func (k *dispatcherHarness) TransferLeadershipTo(server string) {
	k.transfers++
	k.successors = append(k.successors, server)
}
func (k *dispatcherHarness) Servers() []string {
	var names []string
	for _, m := range k.roster {
		if m.Server {
			names = append(names, m.Name)
		}
	}
	return append(names, k.unseen...)
}
func (k *dispatcherHarness) Verify(seq, term uint64) {
	if term != k.term {
		k.t.Errorf("a quorum check for term %d was begun in %d", term, k.term)
	}
	k.checks = append(k.checks, seq)
}

func newDispatcherHarness(t testing.TB, members ...string) *dispatcherHarness {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	k := &dispatcherHarness{
		fakeEnv: newFakeEnv("s1"),
		t:       t,
		state:   state,
		term:    1,
		seqs:    make(map[string]uint64),
		session: make(map[string]uint64),
	}
	for _, name := range members {
		k.roster = append(k.roster, Member{Name: name, Incarnation: 1})
	}
	k.d = NewDispatcher(k.fakeEnv, k)
	k.actor = k.d
	k.onSend = k.route
	k.give(Start{})
	return k
}

// route carries what the Dispatcher sends. Answers of local actors come after the
// Receive in which they were asked for.
func (k *dispatcherHarness) route(s sentMessage) {
	switch {
	case s.To.Member != "":
		k.said = append(k.said, s)
	case s.To.Actor == ExecutorName || (s.To.Actor == RosterName && s.Msg != (RosterWanted{DispatcherName})):
		s.To.Member = k.self
		k.said = append(k.said, s)
	case s.To.Actor == SchedulerName:
		k.toSched = append(k.toSched, s.Msg)
	default:
		k.sent = append(k.sent, s)
	}
}

// settle answers the local questions until there are none.
func (k *dispatcherHarness) settle() {
	for len(k.sent) > 0 || (!k.slow && len(k.checks) > 0) {
		for _, s := range k.taken() {
			k.answer(s)
		}
		if !k.slow {
			k.verify(true)
		}
	}
}

func (k *dispatcherHarness) answer(s sentMessage) {
	switch m := s.Msg.(type) {
	case RosterWanted:
		k.give(RosterRead{Members: slices.Clone(k.roster), Led: k.led})
	case SetClock:
		k.clocks = append(k.clocks, m.Clock)
		k.give(ClockSet{m.Clock, k.state.Meta().GetClockSet()})
	case Propose:
		if k.held {
			k.waiting = append(k.waiting, m)
		} else {
			k.commit(m, k.fate)
		}
	default:
		_, answer := (&Store{state: k.state}).read(s.Msg)
		k.give(answer)
	}
}

// commit gives a proposal its fate.
func (k *dispatcherHarness) commit(m Propose, fate Fate) {
	p := Proposed{Ref: m.Ref, Fate: fate}
	if fate == FateApplied {
		p.Answer = k.apply(m.Command)
	}
	k.give(p)
}

// verify answers the quorum checks that were begun.
func (k *dispatcherHarness) verify(ok bool) {
	for _, seq := range k.checks {
		k.checks = k.checks[1:]
		k.give(store.Verified{Seq: seq, OK: ok})
	}
}

// apply applies a command to the state, and delivers its events.
func (k *dispatcherHarness) apply(c *orrerypb.Command) *orrerypb.Answer {
	k.t.Helper()
	k.decided = append(k.decided, c)
	if c.AtNs == 0 {
		c.AtNs = wire.Nanos(k.wall)
	}
	answers, events := k.state.Apply(k.state.Index()+1, k.term, &orrerypb.Entry{
		Term:     k.term,
		Commands: []*orrerypb.Command{c},
	})
	for _, e := range events {
		if e.GetKind() == store.EventClockSet {
			k.give(ClockSet{k.d.clock.stepped(time.Duration(e.GetForNs())), k.state.Meta().GetClockSet()})
		}
	}
	concerned := slices.DeleteFunc(events, func(e *orrerypb.Event) bool {
		return !slices.Contains(interested(e), DispatcherName)
	})
	if len(concerned) > 0 {
		k.give(Happened{Index: k.state.Index(), Events: concerned})
	}
	return answers[0]
}

// put writes a job.
func (k *dispatcherHarness) put(job orrery.Job) {
	k.t.Helper()
	job.Name = cmp.Or(job.Name, "job")
	job.Executor = cmp.Or(job.Executor, orrery.ExecutorShell)
	former, _ := k.state.InForce(job.Name)
	a := k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: wire.FromJob(job), Base: former.Base()}},
	})
	if a.GetCode() != "" {
		k.t.Fatal(a)
	}
	k.settle()
}

// trigger asks for an execution of the job.
func (k *dispatcherHarness) trigger() orrery.ExecutionID { return k.triggerJob("job") }

func (k *dispatcherHarness) triggerJob(name string) orrery.ExecutionID {
	k.t.Helper()
	a := k.apply(&orrerypb.Command{Body: &orrerypb.Command_Trigger{Trigger: &orrerypb.Trigger{
		Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: name}},
	}}})
	if a.GetCode() != "" {
		k.t.Fatal(a)
	}
	k.settle()
	return orrery.ExecutionID(a.GetExecution())
}

// lead gives the leadership, and the time of one heartbeat when wait is set.
func (k *dispatcherHarness) lead() {
	gained := LeadershipGained{
		Term:    k.term,
		Wall:    k.wall,
		Boot:    k.boot,
		Config:  k.state.Config(),
		Version: k.state.Meta().GetVersion(),
		Silence: k.state.Silence(k.wall),
	}
	gained.Lined, gained.Watches = k.state.Pending()
	gained.Tests = &orrerypb.StateMeta{TestHolds: k.state.Meta().GetTestHolds()}
	k.give(gained, CatalogChanged{k.state.Catalog()})
	k.settle()
}

// depose takes the leadership and gives it again, under the next term.
func (k *dispatcherHarness) depose() {
	k.give(LeadershipLost{k.term})
	k.term++
	k.session = make(map[string]uint64)
	k.said = nil
	k.waiting = nil
	k.checks = nil
	k.lead()
}

func (k *dispatcherHarness) incarnationOf(name string) uint64 { return k.listed(name).Incarnation }

func (k *dispatcherHarness) listed(name string) *Member {
	return &k.roster[slices.IndexFunc(k.roster, func(m Member) bool { return m.Name == name })]
}

// heartbeat is the next one of a member, in the session that it was granted.
func (k *dispatcherHarness) heartbeat(name string) *orrerypb.Heartbeat {
	k.seqs[name]++
	h := &orrerypb.Heartbeat{
		Member:      name,
		Incarnation: k.incarnationOf(name),
		Term:        k.term,
		Session:     k.session[name],
		Seq:         k.seqs[name],
		SentNs:      int64(k.boot) - 5,
		WallNs:      wire.Nanos(k.wall),
		Slots:       2,
		Boot:        k.machine[name],
		KnowsParams: true,
		KnowsItems:  true,
		Features:    uint64(placement.FeaturesOf(placement.ThisRelease)),
		Resources:   k.has[name],
		RunAs:       k.runAs[name],
	}
	h.Inventory = h.GetSession() == 0
	h.Lineage = k.lineage[name]
	h.AcceptsOffers = k.offers
	h.Lags, h.Admission = slices.Contains(k.lagging, name), k.listed(name).Remote.Admission
	return h
}

// open opens and confirms a member's session, with the given inventory.
func (k *dispatcherHarness) open(name string, held ...*orrerypb.HeldAttempt) {
	k.t.Helper()
	k.session[name] = 0
	h := k.heartbeat(name)
	h.Held = held
	k.give(h)
	k.settle()
	k.beat(name)
}

// beat is one heartbeat, and takes up the session that was granted before.
func (k *dispatcherHarness) beat(name string) {
	for _, g := range heardBy[*orrerypb.HeartbeatGranted](k, name) {
		k.session[name] = g.GetSession()
	}
	k.give(k.heartbeat(name))
	k.settle()
}

// passing lets time pass, with a heartbeat of the given members every second.
func (k *dispatcherHarness) passing(d time.Duration, alive ...string) {
	for ; d > 0; d -= time.Second {
		for _, name := range alive {
			k.beat(name)
		}
		k.pass(min(d, time.Second))
		k.settle()
	}
}

// heardBy picks the messages of a type that were sent to a member.
func heardBy[M any](k *dispatcherHarness, name string) []M {
	var to []sentMessage
	for _, s := range k.said {
		if s.To.Member == name {
			to = append(to, s)
		}
	}
	return ofType[M](to)
}

// forget drops what was said so far.
func (k *dispatcherHarness) forget() {
	k.said = nil
	k.toSched = nil
	k.decided = nil
}

// runs returns the distinct attempts that were sent to a member.
func (k *dispatcherHarness) runs(name string) []*orrerypb.RunAttempt {
	var runs []*orrerypb.RunAttempt
	for _, r := range heardBy[*orrerypb.RunAttempt](k, name) {
		if !slices.ContainsFunc(runs, func(o *orrerypb.RunAttempt) bool { return proto.Equal(o, r) }) {
			runs = append(runs, r)
		}
	}
	return runs
}

// theRun returns the only attempt that was sent to a member.
func (k *dispatcherHarness) theRun(name string) *orrerypb.RunAttempt {
	k.t.Helper()
	runs := k.runs(name)
	if len(runs) != 1 {
		k.t.Fatalf("%s was sent %v, want one attempt", name, runs)
	}
	return runs[0]
}

func (k *dispatcherHarness) starts(name string, r *orrerypb.RunAttempt) {
	k.give(&orrerypb.AttemptStarted{
		Term:        k.term,
		Attempt:     r.GetAttempt(),
		Member:      name,
		Incarnation: k.incarnationOf(name),
		Admission:   k.listed(name).Remote.Admission,
	})
	k.settle()
}

func (k *dispatcherHarness) finishes(name string, r *orrerypb.RunAttempt, result orrery.Result) {
	k.give(&orrerypb.AttemptDone{
		Member:      name,
		Incarnation: k.incarnationOf(name),
		Attempt:     r.GetAttempt(),
		Result:      wire.FromResult(result),
		Admission:   k.listed(name).Remote.Admission,
	})
	k.settle()
	k.pass(finishEvery)
	k.settle()
}

func (k *dispatcherHarness) execution(id orrery.ExecutionID) *orrerypb.ExecutionRecord {
	k.t.Helper()
	read := k.state.Executions([]orrery.ExecutionID{id})
	if len(read) != 1 {
		k.t.Fatalf("no execution %d", id)
	}
	return read[0].Execution
}

func (k *dispatcherHarness) wantSlot(id orrery.ExecutionID, slot int, state orrery.State, n int, member string) {
	k.t.Helper()
	slots := k.execution(id).GetSlots()
	if slot >= len(slots) {
		k.t.Fatalf("execution %d has %d slots, want slot %d", id, len(slots), slot)
	}
	if s := slots[slot]; orrery.State(s.GetState()) != state || int(s.GetN()) != n || s.GetMember() != member {
		k.t.Errorf("slot %d is %v, want attempt %d on %s in state %d", slot, s, n, member, state)
	}
}

// wantLost checks the reason of a slot's newest lost attempt; "" means none.
func (k *dispatcherHarness) wantLost(id orrery.ExecutionID, reason orrery.Reason) {
	k.t.Helper()
	got := ""
	for _, a := range k.execution(id).GetSlots()[0].GetAttempts() {
		if orrery.Outcome(a.GetOutcome()) == orrery.OutcomeLost {
			got = a.GetReason()
		}
	}
	if got != string(reason) {
		k.t.Errorf("the attempt is lost for %q, want %q", got, reason)
	}
}

// harnessWithSessions is a harness with members in session, all collected.
func harnessWithSessions(t *testing.T, job orrery.Job, members ...string) *dispatcherHarness {
	k := newDispatcherHarness(t, members...)
	k.put(job)
	k.lead()
	for _, name := range members {
		k.open(name)
	}
	return k
}
