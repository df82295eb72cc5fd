package promise

import (
	"maps"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A mutant changes one thing in a correct history, and names the promise that must notice. It
// returns false if the history has nothing to change.
type mutant struct {
	promise string
	change  func(t *rapid.T, m *model) bool
}

// process is a mutant that changes a process which ended and is like that.
func process(
	promise string, like func(m *model, p *Process, a *attempt) bool, change func(m *model, p *Process),
) mutant {
	return mutant{promise, func(t *rapid.T, m *model) bool {
		var found []int
		for i := range m.Processes {
			p := &m.Processes[i]
			if a := m.ledger().assignmentOf(p); p.Ended >= 0 && like(m, p, a) {
				found = append(found, i)
			}
		}
		if len(found) > 0 {
			change(m, &m.Processes[rapid.SampledFrom(found).Draw(t, "process")])
		}
		return len(found) > 0
	}}
}

// event is a mutant that changes a matching event of a kind. It avoids the end of the run, where nothing is
// required yet.
func event(promise, kind string, like func(*model, *orrerypb.Event) bool, change func(*model, *orrerypb.Event)) mutant {
	return mutant{promise, func(t *rapid.T, m *model) bool {
		var found []*orrerypb.Event
		for _, c := range m.Commits {
			for _, e := range c.Events {
				if e.GetKind() == kind && c.At <= m.requiredUntil() && like(m, e) {
					found = append(found, e)
				}
			}
		}
		if len(found) > 0 {
			change(m, rapid.SampledFrom(found).Draw(t, "event"))
		}
		return len(found) > 0
	}}
}

func every(*model, *orrerypb.Event) bool { return true }

// scheduled are decisions of the calendar.
func scheduled(_ *model, e *orrerypb.Event) bool { return e.GetCause() < 2 }

func without(m *model, e *orrerypb.Event) {
	m.events(dropped(e.GetKind(), func(o *orrerypb.Event) bool { return o == e }))
}

func doubled(m *model, e *orrerypb.Event) {
	m.events(func(_ *Commit, o *orrerypb.Event) []*orrerypb.Event {
		if o == e {
			return []*orrerypb.Event{o, o}
		}
		return []*orrerypb.Event{o}
	})
}

// ran reports whether the attempt of an event had a process.
func (m *model) ran(e *orrerypb.Event) bool {
	id, fence := wire.ToAttempt(e.GetAttempt())
	return m.ledger().processOf(id, fence) != nil
}

func whole(_ *model, _ *Process, a *attempt) bool { return a != nil && !a.firstLost.happened() }

var mutants = map[string]mutant{
	"a decision is dropped": event(
		"every-due-decided-once",
		store.EventExecutionCreated,
		scheduled,
		func(m *model, e *orrerypb.Event) {
			m.events(func(_ *Commit, o *orrerypb.Event) []*orrerypb.Event {
				if o.GetExecution() == e.GetExecution() {
					return nil
				}
				return []*orrerypb.Event{o}
			})
		},
	),
	"a decision is for another time": event(
		"every-due-decided-once",
		store.EventExecutionCreated,
		scheduled,
		func(_ *model, e *orrerypb.Event) {
			e.DueNs += int64(time.Millisecond)
		},
	),
	"a process runs twice": process("one-attempt-at-a-time", whole, func(m *model, p *Process) {
		again := *p
		again.Started = p.Ended + time.Second
		again.Ended = p.Ended + 2*time.Second
		m.Processes = append(m.Processes, again)
	}),
	"a process lasts into the next attempt": process("one-attempt-at-a-time",
		func(m *model, p *Process, a *attempt) bool {
			return whole(m, p, a) && slices.ContainsFunc(m.Processes, func(o Process) bool {
				return o.Attempt.Execution == p.Attempt.Execution &&
					o.Attempt.Slot == p.Attempt.Slot &&
					o.Attempt.N == p.Attempt.N+1
			})
		}, func(_ *model, p *Process) { p.Ended = -1 }),
	"a process starts before its time": process("one-attempt-at-a-time", whole, func(_ *model, p *Process) {
		p.Started -= time.Second
	}),
	"a process lasts into the next execution": process("no-overlap", func(m *model, p *Process, a *attempt) bool {
		return whole(m, p, a) && slices.ContainsFunc(m.Processes, func(o Process) bool {
			x := m.ledger().byID[o.Attempt.Execution]
			return o.UID == p.UID && o.Started > p.Ended && x.id > p.Attempt.Execution && limitOf(x.policy) == 1 &&
				a.x.permitted.before(x.permitted)
		})
	}, func(_ *model, p *Process) { p.Ended = -1 }),
	"an attempt is one too many": event(
		"retries-bounded", store.EventAttemptAssigned, every, func(_ *model, e *orrerypb.Event) { e.Attempt.N += 10 },
	),
	"a retry is early": event("retries-bounded", store.EventAttemptAssigned, func(m *model, e *orrerypb.Event) bool {
		a := m.ledger().attempt(wire.ToAttempt(e.GetAttempt()))
		before := a.slotBefore()
		return before != nil && before.over().term == a.assigned.term // stamps of two leaders are not comparable
	}, func(_ *model, e *orrerypb.Event) { e.AtNs -= int64(time.Minute) }),
	"a chain decision is dropped": event("chain-once", store.EventOutboxSettled, every, without),
	"a chain decision is doubled": event("chain-once", store.EventOutboxSettled, every, doubled),
	"a result differs": process("result-kept", func(_ *model, _ *Process, a *attempt) bool {
		return a != nil && a.ended.happened()
	}, func(_ *model, p *Process) { p.Result.Output = append(slices.Clone(p.Result.Output), '!') }),
	"a result is dropped": event("result-kept", store.EventAttemptEnded, func(m *model, e *orrerypb.Event) bool {
		return !e.GetLate() && e.GetReason() != "user" && m.ran(e)
	}, without),
	"a process runs elsewhere": process("targets-respected", func(_ *model, _ *Process, a *attempt) bool {
		return len(a.x.version.def.Tags) > 0
	}, func(_ *model, p *Process) {
		if p.Member > "m3" {
			p.Member = "m1"
		} else {
			p.Member = "m5"
		}
	}),
	"an acknowledged write is not in the log": {"acked-is-durable", func(t *rapid.T, m *model) bool {
		r := &m.Requests[rapid.IntRange(0, len(m.Requests)-1).Draw(t, "request")]
		for _, c := range m.Commits {
			for _, command := range c.Entry.GetCommands() {
				if command.GetRequestId() == r.Request.GetRequestId() {
					command.RequestId = "somebody-else"
				}
			}
		}
		return r.Response.GetAnswer().GetCode() == ""
	}},
	"an applied write is reported as rejected": {"acked-is-durable", func(t *rapid.T, m *model) bool {
		r := &m.Requests[rapid.IntRange(0, len(m.Requests)-1).Draw(t, "request")]
		happened := r.Response.GetAnswer().GetChanged()
		r.Response = &orrerypb.Response{Answer: &orrerypb.Answer{Code: "unavailable"}}
		return happened
	}},
	"a command has no request": {"nothing-forged", func(t *rapid.T, m *model) bool {
		r := &m.Requests[rapid.IntRange(0, len(m.Requests)-1).Draw(t, "request")]
		r.Request = proto.CloneOf(r.Request)
		r.Request.RequestId += "-0"
		return true
	}},
	"an entry differs in one log": {"log-matching", func(t *rapid.T, m *model) bool {
		e := rapid.SampledFrom(m.Logged).Draw(t, "entry")
		e.Member = "m2"
		e.EntryHash = e.EntryHash + 1
		m.Logged = append(m.Logged, e)
		return true
	}},
	"a mailbox overflows": {"bounded", func(t *rapid.T, m *model) bool {
		m.Peaks = append(m.Peaks, Peak{
			What:   "mailbox",
			Member: "m1",
			N:      rapid.IntRange(100_000, 1_000_000).Draw(t, "mail"),
		})
		return true
	}},
	"a head differs": event("calendar", store.EventDecided, func(_ *model, e *orrerypb.Event) bool {
		return e.GetNextNs() != 0
	}, func(_ *model, e *orrerypb.Event) { e.NextNs += int64(time.Second) / 2 }),
	"a due time is decided for another version": event(
		"revision-atomic", store.EventExecutionCreated, scheduled, func(_ *model, e *orrerypb.Event) { e.Version++ },
	),
	"a due time is decided again": event(
		"clocks-do-no-harm", store.EventExecutionCreated, scheduled, doubled,
	),
	"an answer has another version": {"jobs-linearizable", func(t *rapid.T, m *model) bool {
		r := &m.Requests[rapid.IntRange(0, len(m.Requests)-1).Draw(t, "request")]
		if r.Request.GetPutJob() == nil || !r.Response.GetAnswer().GetChanged() {
			return false
		}
		r.Response = proto.CloneOf(r.Response)
		r.Response.Answer.Version += 7
		return true
	}},
	"a state differs": {"states-agree", func(t *rapid.T, m *model) bool {
		m.Hashes[rapid.IntRange(0, len(m.Hashes)-1).Draw(t, "hash")].Hash ^= 1 << 40
		return true
	}},
	"a term has two leaders": {"one-leader-per-term", func(t *rapid.T, m *model) bool {
		l := rapid.SampledFrom(m.Leaders).Draw(t, "leader")
		l.Member = "m5"
		m.Leaders = append(m.Leaders, l)
		return true
	}},
	"a sample is not calm": {"calm", func(t *rapid.T, m *model) bool {
		m.Samples[len(m.Samples)-1-rapid.IntRange(0, 14).Draw(t, "sample")].Orphans = 1
		return true
	}},
}

// TestMutantsAreCaught changes one thing in a correct history, and expects the mutant's promise to break.
func TestMutantsAreCaught(t *testing.T) {
	names := slices.Sorted(maps.Keys(mutants))
	changed := map[string]int{}
	rapid.Check(t, func(rt *rapid.T) {
		m := newModel(t)
		drawHonest(rt, m)
		for _, name := range names { // try all: a randomly drawn one might never apply
			other, mutant := m.copied(), mutants[name]
			if !mutant.change(rt, other) {
				continue
			}
			changed[name]++
			if v := other.check(mutant.promise, Params{}); v.Kept() {
				rt.Fatalf("%s, and %s was kept", name, mutant.promise)
			}
		}
	})
	for _, name := range names {
		if changed[name] == 0 && !testing.Short() { // -short draws too few to cover them all
			t.Errorf("no history had anything to change: %s", name)
		}
	}
}

// copied returns a model with a copy of the history, to be changed.
func (m *model) copied() *model {
	other, h := *m, *m.History
	other.History = &h
	h.log = nil
	h.Processes = slices.Clone(h.Processes)
	h.Requests = slices.Clone(h.Requests)
	h.Leaders = slices.Clone(h.Leaders)
	h.Logged = slices.Clone(h.Logged)
	h.Peaks = slices.Clone(h.Peaks)
	h.Hashes = slices.Clone(h.Hashes)
	h.Samples = slices.Clone(h.Samples)
	h.Commits = slices.Clone(h.Commits)
	for i := range h.Commits {
		c := &h.Commits[i]
		c.Entry = proto.CloneOf(c.Entry)
		c.Events = slices.Clone(c.Events)
		for n, e := range c.Events {
			c.Events[n] = proto.CloneOf(e)
		}
	}
	return &other
}
