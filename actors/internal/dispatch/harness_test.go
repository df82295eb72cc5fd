package dispatch_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// harness is a Dispatcher with a real state. The test plays the members, and decides the outcomes of
// proposals and quorum checks.
type harness struct {
	*actortest.Env
	t            testing.TB
	d            *actors.Dispatcher
	state        *store.State
	term         uint64
	roster       []actors.Member
	led          string              // the previous leader
	fate         actors.Fate         // of proposals; FateApplied applies them at once
	held         bool                // proposals wait for commit
	waiting      []actors.Propose    // held
	checks       []uint64            // begun and not answered
	slow         bool                // checks wait for verify
	unseen       []string            // servers that gossip has not reported
	clocks       []actors.Clock      // that the Dispatcher has set
	said         []actortest.Message // to members, since the last asked
	toSched      []any               // to the Scheduler, likewise
	decided      []*orrerypb.Command // applied
	seqs         map[string]uint64   // of heartbeats
	session      map[string]uint64
	has          map[string]map[string]int64 // resources, by member
	runAs        map[string]string           // by member
	machine      map[string]string           // boot ids, by member
	lineage      map[string][]uint64         // by member
	holdsOffers  bool                        // the test answers offers; otherwise the members do at once
	defaultSlots bool                        // the members have not been given a number of slots

	lagging    []string // members that say so
	noPods     []string // likewise
	transfers  int      // of the leadership
	successors []string // that those have named
}

func (k *harness) Propose(uint64, uint64, []byte) {
	panic("the dispatcher proposes through the Proposer")
}
func (k *harness) Applied(uint64) { panic("not the dispatcher's matter") }
func (k *harness) SnapshotChunk(uint64, uint64, []byte, bool) {
	panic("not the dispatcher's matter")
}
func (k *harness) Restored(uint64, error) { panic("not the dispatcher's matter") }
func (k *harness) TransferLeadership()    { k.transfers++ }
func (k *harness) TransferLeadershipTo(server string) {
	k.transfers++
	k.successors = append(k.successors, server)
}
func (k *harness) Servers() []string {
	var names []string
	for _, m := range k.roster {
		if m.Server {
			names = append(names, m.Name)
		}
	}
	return append(names, k.unseen...)
}
func (k *harness) Verify(seq, term uint64) {
	if term != k.term {
		k.t.Errorf("a quorum check for term %d was begun in %d", term, k.term)
	}
	k.checks = append(k.checks, seq)
}

func newHarness(t testing.TB, members ...string) *harness {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	k := &harness{
		Env:     actortest.NewEnv("s1", actors.Knobs),
		t:       t,
		state:   state,
		term:    1,
		seqs:    make(map[string]uint64),
		session: make(map[string]uint64),
	}
	for _, name := range members {
		k.roster = append(k.roster, actors.Member{Name: name, Incarnation: 1})
	}
	k.d = actors.NewDispatcher(k.Env, k)
	k.Actor = k.d
	k.OnSend = k.route
	k.Give(actors.Start{})
	return k
}

// route carries what the Dispatcher sends. Answers of local actors come after the
// Receive in which they were asked for.
func (k *harness) route(s actortest.Message) {
	_, isOffer := s.Msg.(*orrerypb.OfferAttempts)
	switch {
	case isOffer && !k.holdsOffers:
		k.Sent = append(k.Sent, s)
	case s.To.Member != "":
		k.said = append(k.said, s)
	case s.To.Actor == actors.ExecutorName ||
		(s.To.Actor == actors.RosterName && s.Msg != (actors.RosterWanted{ReplyTo: actors.DispatcherName})):
		s.To.Member = k.Name
		k.said = append(k.said, s)
	case s.To.Actor == actors.SchedulerName:
		k.toSched = append(k.toSched, s.Msg)
	default:
		k.Sent = append(k.Sent, s)
	}
}

// settle answers the local questions until there are none.
func (k *harness) settle() {
	for len(k.Sent) > 0 || (!k.slow && len(k.checks) > 0) {
		for _, s := range k.Taken() {
			k.answer(s)
		}
		if !k.slow {
			k.verify(true)
		}
	}
}

func (k *harness) answer(s actortest.Message) {
	switch m := s.Msg.(type) {
	case *orrerypb.OfferAttempts:
		k.Give(&orrerypb.OfferAccepted{Term: m.Term, Session: m.Session, Member: s.To.Member, SentNs: m.SentNs})
	case actors.RosterWanted:
		k.Give(actors.RosterRead{Members: slices.Clone(k.roster), Led: k.led})
	case actors.SetClock:
		k.clocks = append(k.clocks, m.Clock)
		k.Give(actors.ClockSet{Clock: m.Clock, Index: k.state.Meta().GetClockSet()})
	case actors.Propose:
		if k.held {
			k.waiting = append(k.waiting, m)
		} else {
			k.commit(m, k.fate)
		}
	default:
		k.Give(k.ask(s.Msg))
	}
}

// ask returns the answer of a Store to a query.
func (k *harness) ask(query any) any {
	env := actortest.NewEnv(k.Name, actors.Knobs)
	actors.NewStore(env, k, k.state).Receive(query)
	return env.Taken()[0].Msg
}

// commit gives a proposal its fate.
func (k *harness) commit(m actors.Propose, fate actors.Fate) {
	p := actors.Proposed{Ref: m.Ref, Fate: fate}
	if fate == actors.FateApplied {
		p.Answer = k.apply(m.Command)
	}
	k.Give(p)
}

// verify answers the quorum checks that were begun.
func (k *harness) verify(ok bool) {
	for _, seq := range k.checks {
		k.checks = k.checks[1:]
		k.Give(store.Verified{Seq: seq, OK: ok})
	}
}

// apply applies a command to the state, and delivers its events.
func (k *harness) apply(c *orrerypb.Command) *orrerypb.Answer {
	k.t.Helper()
	k.decided = append(k.decided, c)
	if c.AtNs == 0 {
		c.AtNs = wire.Nanos(k.Wall)
	}
	answers, events := k.state.Apply(k.state.Index()+1, k.term, &orrerypb.Entry{
		Term:     k.term,
		Commands: []*orrerypb.Command{c},
	})
	for _, e := range events {
		if e.GetKind() == store.EventClockSet {
			k.Give(actors.ClockSet{Clock: actor.StepClock(
				k.d.Lead().Clock, time.Duration(e.GetForNs()),
			), Index: k.state.Meta().GetClockSet()})
		}
	}
	concerned := slices.DeleteFunc(events, func(e *orrerypb.Event) bool {
		return !slices.Contains(actor.Interested(e), actors.DispatcherName)
	})
	if len(concerned) > 0 {
		k.Give(actors.Happened{Index: k.state.Index(), Events: concerned})
	}
	return answers[0]
}

// put writes a job.
func (k *harness) put(j job.Job) {
	k.t.Helper()
	j.Name = cmp.Or(j.Name, "job")
	j.Executor = cmp.Or(j.Executor, option.ExecutorShell)
	former, _ := k.state.InForce(j.Name)
	a := k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: wire.FromJob(j), Base: former.Base()}},
	})
	if a.GetCode() != "" {
		k.t.Fatal(a)
	}
	k.settle()
}

// trigger asks for an execution of the job.
func (k *harness) trigger() execution.ID { return k.triggerJob("job") }

func (k *harness) triggerJob(name string) execution.ID {
	k.t.Helper()
	a := k.apply(&orrerypb.Command{Body: &orrerypb.Command_Trigger{Trigger: &orrerypb.Trigger{
		Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: name}},
	}}})
	if a.GetCode() != "" {
		k.t.Fatal(a)
	}
	k.settle()
	return execution.ID(a.GetExecution())
}

// lead gives the leadership, and the time of one heartbeat when wait is set.
func (k *harness) lead() {
	gained := actors.LeadershipGained{
		Term:    k.term,
		Wall:    k.Wall,
		Boot:    k.Uptime,
		Config:  k.state.Config(),
		Silence: k.state.Silence(k.Wall),
	}
	gained.Lined, gained.Watches = k.state.Pending()
	gained.Tests = &orrerypb.StateMeta{TestHolds: k.state.Meta().GetTestHolds()}
	k.Give(gained, actors.CatalogChanged{Catalog: k.state.Catalog()})
	k.settle()
}

// depose takes the leadership and gives it again, under the next term.
func (k *harness) depose() {
	k.Give(actors.LeadershipLost{Term: k.term})
	k.term++
	k.session = make(map[string]uint64)
	k.said = nil
	k.waiting = nil
	k.checks = nil
	k.lead()
}

func (k *harness) incarnationOf(name string) uint64 { return k.listed(name).Incarnation }

func (k *harness) listed(name string) *actors.Member {
	return &k.roster[slices.IndexFunc(k.roster, func(m actors.Member) bool { return m.Name == name })]
}

// heartbeat is the next one of a member, in the session that it was granted.
func (k *harness) heartbeat(name string) *orrerypb.Heartbeat {
	k.seqs[name]++
	h := &orrerypb.Heartbeat{
		Member:       name,
		Incarnation:  k.incarnationOf(name),
		Term:         k.term,
		Session:      k.session[name],
		Seq:          k.seqs[name],
		SentNs:       int64(k.Uptime) - 5,
		WallNs:       wire.Nanos(k.Wall),
		Slots:        2,
		Boot:         k.machine[name],
		ApplyVersion: store.Version,
		Resources:    k.has[name],
		RunAs:        k.runAs[name],
	}
	h.Inventory = h.GetSession() == 0
	h.Lineage = k.lineage[name]
	h.NoPods = slices.Contains(k.noPods, name)
	h.DenseCalls = k.defaultSlots
	h.Lags, h.Admission = slices.Contains(k.lagging, name), k.listed(name).Remote.Admission
	return h
}

// open opens and confirms a member's session, with the given inventory.
func (k *harness) open(name string, held ...*orrerypb.HeldAttempt) {
	k.t.Helper()
	k.session[name] = 0
	h := k.heartbeat(name)
	h.Held = held
	k.Give(h)
	k.settle()
	k.beat(name)
}

// beat is one heartbeat, and takes up the session that was granted before.
func (k *harness) beat(name string) {
	for _, g := range heardBy[*orrerypb.HeartbeatGranted](k, name) {
		k.session[name] = g.GetSession()
	}
	k.Give(k.heartbeat(name))
	k.settle()
}

// passing lets time pass, with a heartbeat of the given members every second.
func (k *harness) passing(d time.Duration, alive ...string) {
	for ; d > 0; d -= time.Second {
		for _, name := range alive {
			k.beat(name)
		}
		k.Pass(min(d, time.Second))
		k.settle()
	}
}

// heardBy picks the messages of a type that were sent to a member.
func heardBy[M any](k *harness, name string) []M {
	var to []actortest.Message
	for _, s := range k.said {
		if s.To.Member == name {
			to = append(to, s)
		}
	}
	return actortest.OfType[M](to)
}

// forget drops what was said so far.
func (k *harness) forget() {
	k.said = nil
	k.toSched = nil
	k.decided = nil
}

// runs returns the distinct attempts that were sent to a member.
func (k *harness) runs(name string) []*orrerypb.RunAttempt {
	var runs []*orrerypb.RunAttempt
	for _, r := range heardBy[*orrerypb.RunAttempt](k, name) {
		if !slices.ContainsFunc(runs, func(o *orrerypb.RunAttempt) bool { return proto.Equal(o, r) }) {
			runs = append(runs, r)
		}
	}
	return runs
}

// theRun returns the only attempt that was sent to a member.
func (k *harness) theRun(name string) *orrerypb.RunAttempt {
	k.t.Helper()
	runs := k.runs(name)
	if len(runs) != 1 {
		k.t.Fatalf("%s was sent %v, want one attempt", name, runs)
	}
	return runs[0]
}

func (k *harness) starts(name string, r *orrerypb.RunAttempt) {
	k.Give(&orrerypb.AttemptStarted{
		Term:        k.term,
		Attempt:     r.GetAttempt(),
		Member:      name,
		Incarnation: k.incarnationOf(name),
		Admission:   k.listed(name).Remote.Admission,
	})
	k.settle()
}

func (k *harness) finishes(name string, r *orrerypb.RunAttempt, result execution.Result) {
	k.Give(&orrerypb.AttemptDone{
		Member:      name,
		Incarnation: k.incarnationOf(name),
		Attempt:     r.GetAttempt(),
		Result:      wire.FromResult(result),
		Admission:   k.listed(name).Remote.Admission,
	})
	k.settle()
	k.Pass(finishEvery)
	k.settle()
}

func (k *harness) execution(id execution.ID) *orrerypb.ExecutionRecord {
	k.t.Helper()
	read := k.state.Executions([]execution.ID{id})
	if len(read) != 1 {
		k.t.Fatalf("no execution %d", id)
	}
	return read[0].Execution
}

func (k *harness) wantSlot(id execution.ID, slot int, state execution.State, n int, member string) {
	k.t.Helper()
	slots := k.execution(id).GetSlots()
	if slot >= len(slots) {
		k.t.Fatalf("execution %d has %d slots, want slot %d", id, len(slots), slot)
	}
	if s := slots[slot]; execution.State(s.GetState()) != state || int(s.GetN()) != n || s.GetMember() != member {
		k.t.Errorf("slot %d is %v, want attempt %d on %s in state %d", slot, s, n, member, state)
	}
}

// wantLost checks the reason of a slot's newest lost attempt; "" means none.
func (k *harness) wantLost(id execution.ID, reason execution.Reason) {
	k.t.Helper()
	got := ""
	for _, a := range k.execution(id).GetSlots()[0].GetAttempts() {
		if execution.Outcome(a.GetOutcome()) == execution.OutcomeLost {
			got = a.GetReason()
		}
	}
	if got != string(reason) {
		k.t.Errorf("the attempt is lost for %q, want %q", got, reason)
	}
}

// harnessWithSessions is a harness with members in session, all collected.
func harnessWithSessions(t *testing.T, j job.Job, members ...string) *harness {
	k := newHarness(t, members...)
	k.put(j)
	k.lead()
	for _, name := range members {
		k.open(name)
	}
	return k
}

// schedulerAt returns the world of a Scheduler that has begun to lead at a time.
func (k *harness) schedulerAt(now time.Time) *actortest.Env {
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_MoveDue{MoveDue: &orrerypb.MoveDue{Zones: schedule.ZoneRelease()}}})
	env := actortest.NewEnv(k.Name, actors.Knobs)
	env.Wall = now
	env.Actor = actors.NewScheduler(env)
	env.Give(actors.Start{}, actors.LeadershipGained{Term: k.term, Wall: now, Boot: env.Uptime})
	return env
}

// asked returns the only message of a type that an actor has sent since the last call.
func asked[Q any](t testing.TB, env *actortest.Env) Q {
	t.Helper()
	sent := actortest.OfType[Q](env.Taken())
	if len(sent) != 1 {
		t.Fatalf("%d such messages were sent, want one", len(sent))
	}
	return sent[0]
}

// setPaused returns the body of a command that pauses or resumes scheduling.
func setPaused(paused bool) *orrerypb.Command_SetPaused {
	return &orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{Paused: paused}}
}
