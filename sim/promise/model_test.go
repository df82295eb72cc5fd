package promise

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A model is the smallest possible cluster: one state that applies immediately, a leader that
// acts as soon as it can, and members whose processes follow a plan. Its history must pass every
// promise; tests then make it misbehave, or falsify the history.
type model struct {
	*History
	t         testing.TB
	state     *store.State
	now       time.Duration
	term      uint64
	index     uint64
	logTerm   uint64 // of the newest entry
	todo      []todo
	asked     int
	runs      map[uint64]int // running processes, by fence
	delivered uint64         // the last delivered notification

	plan     func(job string, a *orrerypb.AttemptRef) plan
	choose   func(x store.JobExecution, slot int) []string // members for first attempts, or for the next one of a slot
	deafFire bool                                          // the leader does not fire
	deafRows bool                                          // nor does it take chain decisions
}

type todo struct {
	at time.Duration
	do func()
}

// plan is what a process does.
type plan struct {
	takes  time.Duration
	exit   int
	output string
	lost   time.Duration // its member falls silent after that long; 0: never
	silent bool          // it is lost for that silence; otherwise because the member returned without it
	kept   bool          // the member lets it finish anyway
}

// travels is the latency between two machines.
const travels = 10 * time.Millisecond

var epoch = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

func newModel(t testing.TB) *model {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { state.Close() })
	m := &model{
		History: &History{Start: epoch, Config: job.ClusterConfig{}.WithDefaults()},
		t:       t, state: state, term: 1, runs: map[uint64]int{},
		plan: func(job string, a *orrerypb.AttemptRef) plan {
			return plan{takes: time.Second, output: fmt.Sprint(job, " ", a.GetExecution(), ".", a.GetN())}
		},
	}
	for _, name := range []string{"m1", "m2", "m3", "m4", "m5"} {
		tags := map[string]string{"role": "web"}
		if name > "m3" {
			tags["role"] = "work"
		}
		m.Members = append(m.Members, Member{Name: name, Server: name <= "m3", Tags: tags})
	}
	m.choose = m.first
	m.Leaders = []Leadership{{Member: "m1", Term: 1, To: -1}}
	return m
}

// first chooses the members that match, in order.
func (m *model) first(x store.JobExecution, slot int) []string {
	if slots := x.Execution.GetSlots(); len(slots) > 0 {
		return []string{slots[slot].GetMember()}
	}
	p := wire.ToJob(x.Job.GetJob()).Placement(m.Config)
	var chosen []string
	for _, member := range m.Members {
		if p.Matches(member.Tags) && (p.Count() == 0 || len(chosen) < p.Count()) {
			chosen = append(chosen, member.Name)
		}
	}
	return chosen
}

// after schedules a call.
func (m *model) after(d time.Duration, do func()) {
	i, _ := slices.BinarySearchFunc(m.todo, m.now+d+1, func(t todo, at time.Duration) int {
		return cmp.Compare(t.at, at)
	})
	m.todo = slices.Insert(m.todo, i, todo{m.now + d, do})
}

// until runs up to a time.
func (m *model) until(end time.Duration) *model {
	for {
		m.lead()
		next := end
		if len(m.todo) > 0 {
			next = min(next, m.todo[0].at)
		}
		if _, due := m.state.Due(m.clock(), 0); !due.IsZero() && !m.deafFire && !m.state.Paused() {
			next = min(next, max(due.Sub(epoch), m.now+travels))
		}
		if _, timer := m.state.Timers(m.leaderTime(), 0); !timer.IsZero() {
			next = min(next, max(timer.Sub(epoch), m.now+travels))
		}
		m.now = next
		if m.now == end && (len(m.todo) == 0 || m.todo[0].at > end) {
			m.lead()
			m.End = end
			return m
		}
		for len(m.todo) > 0 && m.todo[0].at <= m.now {
			do := m.todo[0].do
			m.todo = m.todo[1:]
			do()
		}
	}
}

func (m *model) clock() time.Time { return epoch.Add(m.now) }

func (m *model) leaderTime() store.LeaderTime {
	return store.LeaderTime{Now: m.clock(), Gained: m.clock()}
}

// lead does the leader's pending work.
func (m *model) lead() {
	due, _ := m.state.Due(m.clock(), 100)
	for _, d := range due {
		if !m.deafFire && !m.state.Paused() {
			m.fire(d.Record, m.decide(d.Record, d.Head))
		}
	}
	for _, x := range m.state.Ready(0, 100) {
		m.assign(x.Execution.GetId(), 0, 1, m.choose(x, 0)...)
	}
	timers, _ := m.state.Timers(m.leaderTime(), 100)
	for _, t := range timers {
		switch t.Kind {
		case store.TimerBackoff:
			x := m.state.Executions([]execution.ID{t.Execution})[0]
			m.assign(uint64(t.Execution), t.Slot, t.N+1, m.choose(x, t.Slot)...)
		default:
			m.commit(&orrerypb.Command_Cancel{
				Cancel: &orrerypb.Cancel{Execution: uint64(t.Execution), Reason: string(execution.ReasonDeadline)},
			})
		}
	}
	for range 2 { // bounded, in case a knob keeps the row in the outbox
		for _, row := range m.state.Outbox(100) {
			if !m.deafRows {
				m.settle(row.GetKey())
			}
		}
	}
	for _, x := range m.state.Ready(0, 100) {
		m.assign(x.Execution.GetId(), 0, 1, m.choose(x, 0)...)
	}
}

func (m *model) settle(key *orrerypb.OutboxKey) {
	m.commit(&orrerypb.Command_Trigger{Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Chain{Chain: key}}})
}

func (m *model) schedule(r *orrerypb.JobRecord) *schedule.Schedule {
	s, err := schedule.Parse(wire.ToJob(r.GetJob()).ScheduleSpec(m.state.Config(), wire.Time(r.GetCreatedNs())))
	if err != nil {
		m.t.Fatal(err)
	}
	return s
}

func (m *model) decide(r *orrerypb.JobRecord, head time.Time) schedule.Decision {
	return schedule.Decide(m.schedule(r), wire.ToJob(r.GetJob()).MisfirePolicy(m.state.Config()), head, m.clock())
}

func (m *model) fire(r *orrerypb.JobRecord, d schedule.Decision) {
	m.commit(&orrerypb.Command_Fire{Fire: &orrerypb.Fire{Items: []*orrerypb.FireItem{{
		Uid: r.GetUid(), Version: r.GetVersion(), Decision: wire.FromDecision(d),
	}}}})
}

// assign gives slots to members: from the first one on for first attempts, else that
// one.
func (m *model) assign(execution uint64, slot, n int, members ...string) {
	item := &orrerypb.AssignItem{Execution: execution}
	for i, member := range members {
		item.Slots = append(item.Slots, &orrerypb.SlotAssignment{
			Slot: uint32(slot + i), N: uint32(n), Place: &orrerypb.Place{Member: member, Incarnation: 1},
		})
	}
	m.commit(&orrerypb.Command_Assign{Assign: &orrerypb.Assign{Items: []*orrerypb.AssignItem{item}}})
}

// command is a body of orrerypb.Command, whose type the compiler cannot name here.
func command(body any) *orrerypb.Command {
	c := &orrerypb.Command{}
	reflect.ValueOf(c).Elem().FieldByName("Body").Set(reflect.ValueOf(body))
	return c
}

func (m *model) commit(body any) *orrerypb.Answer { return m.propose(command(body)) }

// propose commits commands in one entry, and lets the members act on them.
func (m *model) propose(commands ...*orrerypb.Command) *orrerypb.Answer {
	m.index++
	for _, c := range commands {
		c.AtNs = wire.Nanos(m.clock())
	}
	entry := &orrerypb.Entry{Term: m.term, Commands: commands}
	answers, events := m.state.Apply(m.index, m.term, entry)
	hash := m.index<<16 | m.term
	m.Logged = append(m.Logged, Logged{
		At:        m.now,
		Member:    "m1",
		Index:     m.index,
		Term:      m.term,
		PrevTerm:  m.logTerm,
		EntryHash: hash,
	})
	m.logTerm = m.term
	m.Commits = append(m.Commits, Commit{
		At:        m.now,
		Index:     m.index,
		Term:      m.term,
		Entry:     entry,
		Answers:   answers,
		Events:    events,
		EntryHash: hash,
	})
	m.Commits[len(m.Commits)-1].askTakers(m.state)
	for _, member := range []string{replay, "m1", "m2", "m3"} {
		m.Hashes = append(m.Hashes, StateHash{At: m.now, Member: member, Index: m.index, Hash: m.state.Hash()})
	}
	for _, n := range m.state.Notifications(m.delivered, 100) {
		m.delivered = n.GetId()
		m.Effects = append(m.Effects, Effect{
			Had: true, At: m.now, ID: n.GetId(), Execution: execution.ID(n.GetExecution()),
			Kind: n.GetKind(), Own: n.GetWebhook() != nil,
			Corrects: n.GetKind() == store.NotificationAfter && n.GetRecord().GetFormerOutcome() != 0,
		})
	}
	for _, e := range events {
		switch e.GetKind() {
		case store.EventAttemptAssigned:
			m.after(travels, func() { m.begin(e) })
		case store.EventCancelling:
			m.after(travels, func() { m.kill(e.GetExecution(), execution.Reason(e.GetReason())) })
		}
	}
	return answers[0]
}

// begin starts the process of an attempt.
func (m *model) begin(e *orrerypb.Event) {
	id, fence := wire.ToAttempt(e.GetAttempt())
	x := m.state.Executions([]execution.ID{id.Execution})
	if len(x) == 0 || x[0].Execution.GetCancelling() != "" {
		m.finish(e.GetAttempt(), execution.Result{Reason: execution.ReasonUser})
		return // the cancel was faster
	}
	j := wire.ToJob(x[0].Job.GetJob()).WithDefaults(m.Config)
	p := m.plan(j.Name, e.GetAttempt())
	m.runs[uint64(fence)] = len(m.Processes)
	m.Processes = append(m.Processes, Process{
		Member: e.GetMember(), Incarnation: 1, Attempt: id, Fence: fence, Job: j.Name, UID: job.UID(e.GetUid()),
		Exclusive: j.Delivery == job.DeliveryExclusive, Started: m.now, Ended: -1,
		Date: schedule.Date(x[0].Execution.GetDate()), Result: execution.Result{Started: m.clock()},
	})
	m.after(p.takes, func() {
		result := execution.Result{Succeeded: p.exit == 0, ExitCode: p.exit, Output: []byte(p.output)}
		if p.exit != 0 {
			result.Reason = execution.ReasonExit
		}
		m.end(e.GetAttempt(), result, travels)
	})
	if p.lost > 0 {
		m.after(p.lost, func() {
			if !p.kept {
				m.end(e.GetAttempt(), execution.Result{Reason: execution.ReasonCutOff, ExitCode: 137}, 5*time.Second)
			}
			why := execution.ReasonRestarted
			if p.silent {
				why = execution.ReasonSilent
			}
			m.lose(e.GetAttempt(), why)
		})
	}
}

func (m *model) lose(ref *orrerypb.AttemptRef, why execution.Reason) {
	m.commit(&orrerypb.Command_Lost{
		Lost: &orrerypb.Lost{Items: []*orrerypb.LostItem{{Attempt: ref, Reason: string(why)}}},
	})
}

func (m *model) kill(id uint64, reason execution.Reason) {
	for _, p := range m.Processes {
		if _, runs := m.runs[uint64(p.Fence)]; runs && uint64(p.Attempt.Execution) == id {
			m.end(wire.FromAttempt(p.Attempt, p.Fence), execution.Result{Reason: reason, ExitCode: 143}, travels)
		}
	}
}

// end ends a running process, and reports its result a little later.
func (m *model) end(ref *orrerypb.AttemptRef, result execution.Result, reported time.Duration) {
	i, runs := m.runs[ref.GetFence()]
	if !runs {
		return
	}
	delete(m.runs, ref.GetFence())
	p := &m.Processes[i]
	result.Started, result.Finished = p.Result.Started, m.clock()
	p.Ended = m.now
	p.Result = result
	m.after(reported, func() { m.finish(ref, result) })
}

func (m *model) finish(ref *orrerypb.AttemptRef, result execution.Result) {
	m.commit(&orrerypb.Command_Finish{
		Finish: &orrerypb.Finish{Items: []*orrerypb.FinishItem{{Attempt: ref, Result: wire.FromResult(result)}}},
	})
}

// ask commits a client's request and records the answer.
func (m *model) ask(r *orrerypb.Request, body any) *orrerypb.Answer {
	m.asked++
	r.RequestId = fmt.Sprint("c1-", m.asked)
	c := command(body)
	c.RequestId, c.IssuedNs = r.RequestId, wire.Nanos(m.clock())
	answer := m.propose(c)
	m.Requests = append(m.Requests, Request{
		Client: "c1", Member: "m1", Request: r, Sent: m.now, Answered: m.now + travels, Tries: 1,
		Response: &orrerypb.Response{Answer: answer},
	})
	return answer
}

// edit is what a write is computed from.
type edit struct {
	record  *orrerypb.JobRecord
	state   *orrerypb.JobState
	settled schedule.Decision
}

func (m *model) edit(name string) edit {
	e := edit{}
	e.record, e.state = m.state.Job(name)
	head := wire.Time(e.state.GetNextNs())
	e.settled = schedule.Decision{Next: head}
	switch {
	case head.IsZero() || head.After(m.clock()):
	case m.state.Paused():
		e.settled = schedule.Settle(m.schedule(e.record), head, m.clock(), execution.ReasonPaused)
	default:
		e.settled = m.decide(e.record, head)
	}
	return e
}

func (e edit) base() *orrerypb.JobBase {
	return &orrerypb.JobBase{Uid: e.record.GetUid(), Version: e.record.GetVersion()}
}

// put writes a job. A past @at is due immediately.
func (m *model) put(j job.Job) *orrerypb.Answer {
	j = j.WithDefaults(m.Config)
	e := m.edit(j.Name)
	created := m.clock()
	if e.record != nil {
		created = wire.Time(e.record.GetCreatedNs())
	}
	s := m.schedule(&orrerypb.JobRecord{Job: wire.FromJob(j), CreatedNs: wire.Nanos(created)})
	next := s.Next(m.clock())
	only := s.Next(time.Time{})
	late := !only.IsZero() && s.Next(only).IsZero() && m.clock().Sub(only) < m.Config.WithDefaults().MisfireAfter
	if late && wire.Nanos(only) > e.state.GetLastDecidedNs() {
		next = only
	}
	held := false // the pause keeps its due times
	if e.record != nil && !e.state.GetDisabled() && !e.state.GetOver() &&
		wire.ToJob(e.record.GetJob()).SameSchedule(j) {
		held = m.state.Paused() && !j.Disabled && e.state.GetNextNs() != 0
		if held {
			e.settled = schedule.Decision{Next: wire.Time(e.state.GetNextNs())}
		}
		next = e.settled.Next
	}
	if j.Disabled {
		next = time.Time{}
	}
	request := &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: wire.FromJob(j)}}}
	return m.ask(request, &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
		Job: wire.FromJob(j), Base: e.base(), Settle: wire.FromDecision(e.settled), NextNs: wire.Nanos(next),
		KeepsDue: held, WhilePaused: held,
	}})
}

// notifyEnds has the members' webhook hear of every end.
func (m *model) notifyEnds() {
	m.Config.Notify.After = job.NotifyEndsAll
	settings := &orrerypb.SetClusterConfig{Config: wire.FromConfig(m.Config)}
	request := &orrerypb.Request{Body: &orrerypb.Request_Config{Config: settings}}
	m.ask(request, &orrerypb.Command_SetClusterConfig{SetClusterConfig: settings})
}

// with writes a job, and runs up to a time.
func (m *model) with(j job.Job, until time.Duration) {
	m.put(j)
	m.until(until)
}

// play writes a job, and runs until the cluster has settled.
func (m *model) play(j job.Job) {
	m.put(j)
	m.heal()
}

// idle runs up to a time with a leader that does not fire.
func (m *model) idle(until time.Duration) {
	m.deafFire = true
	m.until(until)
	m.deafFire = false
}

func (m *model) drop(name string) {
	e := m.edit(name)
	m.ask(&orrerypb.Request{Body: &orrerypb.Request_DeleteJob{DeleteJob: &orrerypb.JobRequest{Name: name}}},
		&orrerypb.Command_DeleteJob{
			DeleteJob: &orrerypb.DeleteJob{Name: name, Base: e.base(), Settle: wire.FromDecision(e.settled)},
		})
}

func (m *model) toggle(name string, enabled bool) {
	e := m.edit(name)
	c := &orrerypb.SetEnabled{Name: name, Enabled: enabled, Base: e.base(), Settle: wire.FromDecision(e.settled)}
	if enabled && e.record != nil {
		c.NextNs = wire.Nanos(m.schedule(e.record).Next(m.clock()))
	}
	m.ask(&orrerypb.Request{
		Body: &orrerypb.Request_Toggle{Toggle: &orrerypb.ToggleRequest{Name: name, Enabled: enabled}},
	},
		&orrerypb.Command_SetEnabled{SetEnabled: c})
}

func (m *model) pause(paused bool) {
	m.ask(&orrerypb.Request{Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Paused: paused}}},
		&orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{Paused: paused}})
}

func (m *model) run(name string) *orrerypb.Answer {
	manual := &orrerypb.Manual{Job: name, Date: int32(schedule.DateOf(m.clock(), time.UTC))}
	return m.ask(&orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: name}}},
		&orrerypb.Command_Trigger{
			Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Manual{Manual: manual}},
		})
}

func (m *model) cancel(id uint64) {
	m.ask(&orrerypb.Request{Body: &orrerypb.Request_Cancel{Cancel: &orrerypb.CancelRequest{Execution: id}}},
		&orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{Execution: id, Reason: string(execution.ReasonUser)}})
}

// elect gives the cluster another leader.
func (m *model) elect(member string) {
	m.Leaders[len(m.Leaders)-1].To = m.now
	m.term++
	m.Leaders = append(m.Leaders, Leadership{Member: member, Term: m.term, From: m.now, To: -1})
}

// heal records that the last fault ended now, and runs until the cluster has settled.
func (m *model) heal() *model {
	m.Healed = m.now
	end := m.now + CalmBound(m.Config, Params{}) + 15*time.Second
	for at := m.now; at <= end; at += time.Second {
		m.until(at)
		m.Samples = append(m.Samples, Sample{
			At:         at,
			Leaders:    []string{m.Leaders[len(m.Leaders)-1].Member},
			Term:       m.term,
			MinApplied: m.index,
			MaxApplied: m.index,
		})
	}
	return m
}

// events changes, drops or doubles the events of the log: f returns what to put in the
// place of one.
func (m *model) events(f func(c *Commit, e *orrerypb.Event) []*orrerypb.Event) {
	for i := range m.Commits {
		c := &m.Commits[i]
		var changed []*orrerypb.Event
		for _, e := range c.Events {
			changed = append(changed, f(c, e)...)
		}
		c.Events = changed
	}
}

// check checks one promise.
func (m *model) check(name string, p Params) Verdict {
	promise, ok := Find(name)
	if !ok {
		m.t.Fatalf("no promise %q", name)
	}
	m.History.log = nil
	return promise.Check(m.History, p)
}

// broken checks all promises and returns the broken ones.
func (m *model) broken() (names []string, said string) {
	m.History.log = nil
	var lines []string
	for _, p := range All {
		v := p.Check(m.History, Params{})
		if !v.Kept() {
			names = append(names, v.Promise)
			for _, e := range v.Evidence {
				lines = append(lines, v.Promise+": "+e.Text)
			}
		}
	}
	return names, strings.Join(lines, "\n")
}

// testCase is a history with the expected verdict of a promise.
type testCase struct {
	setup     func(m *model) // creates the history
	params    Params
	violation string // part of the evidence; "": the promise is kept
	checks    int    // the minimum number of checks; 0: at least one; -1: none
}

// runCases checks one promise against a table of histories.
func runCases(t *testing.T, promise string, stories map[string]testCase) {
	for name, s := range stories {
		t.Run(name, func(t *testing.T) {
			m := newModel(t)
			s.setup(m)
			v := m.check(promise, s.params)
			var said []string
			for _, e := range v.Evidence {
				said = append(said, e.Text)
			}
			text := strings.Join(said, "\n")
			switch {
			case v.Promise != promise:
				t.Errorf("the verdict is of %q", v.Promise)
			case s.violation == "" && !v.Kept():
				t.Errorf("broken:\n%s", text)
			case s.checks < 0 && v.Judged > 0:
				t.Errorf("%d judged", v.Judged)
			case s.violation == "" && s.checks >= 0 && v.Judged < max(1, s.checks):
				t.Errorf("only %d judged", v.Judged)
			case s.violation != "" && !strings.Contains(text, s.violation):
				t.Errorf("no evidence says %q:\n%s", s.violation, text)
			}
		})
	}
}
