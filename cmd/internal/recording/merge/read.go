// Package merge combines the recordings of several members into one run of a cluster: commits, processes, leaders and
// faults. The run can be checked against the promises, or turned into a scenario for the model.
//
// Times come from the members' clocks, without their jumps. Facts that the recordings lack are reported as missing,
// never guessed.
package merge

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

// Run is the merged view of a cluster's recordings. Times count from the UTC midnight before the first recorded step.
type Run struct {
	Start time.Time
	Lives []*Life // by member and time
	Steps int

	history  *promise.History // built on first use
	missing  string           // the part of the log that is not known
	isFormer bool             // the log is of a release up to 1.3.0

	members   map[string]*member
	entries   map[uint64]*entry // of the log, by index
	newest    uint64
	leaders   []promise.Leadership
	hashes    []promise.StateHash
	logged    []promise.Logged
	orders    map[uint64]*orrerypb.RunAttempt // by fence
	processes map[processKey]*process
	started   []*process // the processes in start order
}

// Life is one recorded run of an agent.
type Life struct {
	*recording.Life
	Outcome *recording.Outcome // nil if the replay failed
	Err     error              // why it failed

	from, to time.Duration
	heard    time.Duration // last message from another member
	gaps     []gap
	leads    int  // 1-based index of its current leadership; 0 if it does not lead
	hasLed   bool // it led at some time during the recording
}

// member is what the recordings show about a member.
type member struct {
	promise.Member
	retagged bool // its tags changed during the recording
}

// entry is an entry of the log, as the first server applied it.
type entry struct {
	promise.Logged
	content []byte
}

// process is a process as its member reported it.
type process struct {
	promise.Process
	life   *Life         // the life that last reported on it
	jumped time.Duration // its member's clock, when it began
}

// Read replays lives in parallel, interleaved by their clocks. watch, if not nil, receives a trace like that of a
// simulated run. Read stops early if more returns false.
func Read(lives []*recording.Life, o recording.Options, watch func(sim.Record), more func() bool) *Run {
	r := &Run{
		Start: midnight(lives), members: map[string]*member{}, entries: map[uint64]*entry{},
		orders: map[uint64]*orrerypb.RunAttempt{}, processes: map[processKey]*process{},
	}
	var sources []*source
	for _, l := range lives {
		life := &Life{Life: l}
		r.Lives = append(r.Lives, life)
		next, stop := iter.Pull(steps(life, o))
		defer stop()
		s := &source{life: life, next: next}
		if s.advance() {
			life.from = r.since(s.head.At)
			life.to = life.from
			life.heard = life.from
			sources = append(sources, s)
		}
	}
	trace := newTrace(r, watch)
	for len(sources) > 0 && more() {
		first := 0
		for i, s := range sources {
			if s.head.At.Before(sources[first].head.At) {
				first = i
			}
		}
		s := sources[first]
		r.Steps++
		isNew := r.addStep(s.life, &s.head)
		trace.add(s.life, &s.head, isNew)
		if !s.advance() {
			sources = append(sources[:first], sources[first+1:]...)
		}
	}
	return r
}

// midnight returns the midnight before the first recorded step.
func midnight(lives []*recording.Life) (day time.Time) {
	for _, l := range lives {
		if at := l.Parts[0].Header.At; day.IsZero() || at.Before(day) {
			day = at
		}
	}
	return day.UTC().Truncate(24 * time.Hour)
}

func (r *Run) since(at time.Time) time.Duration { return at.Sub(r.Start) }

// source is a life with its next step.
type source struct {
	life *Life
	next func() (recording.Step, bool)
	head recording.Step
}

func (s *source) advance() (ok bool) {
	s.head, ok = s.next()
	return ok
}

// steps replays a life.
func steps(l *Life, o recording.Options) iter.Seq[recording.Step] {
	return func(yield func(recording.Step) bool) {
		o.Each = yield
		l.Outcome, l.Err = l.Replay(o)
	}
}

// addStep extracts the facts from a step. isNew is true if the step is the first to apply an entry.
func (r *Run) addStep(l *Life, s *recording.Step) (isNew bool) {
	at := r.since(s.At)
	l.alive(at)
	switch m := s.Message.(type) {
	case store.Committed:
		isNew = r.committed(l, at, m)
	case store.LeadershipGained:
		r.gained(l, at, m.Term)
	case store.LeadershipLost:
		if !l.hasLed {
			r.gained(l, l.from, m.Term)
		}
		if l.leads > 0 {
			r.leaders[l.leads-1].To = at
			l.leads = 0
		}
	case *orrerypb.RunAttempt:
		r.orders[m.GetAttempt().GetFence()] = m
	case *orrerypb.Heartbeat:
		r.member(m.GetMember()).Slots = int(m.GetSlots())
		r.member(m.GetMember()).HasSpare = m.GetDenseCalls()
		if !l.hasLed && slices.ContainsFunc(s.Acts, grants) {
			r.gained(l, l.from, m.GetTerm())
		}
	case actors.MemberChanged:
		r.changed(m.Member)
	}
	if isFrame(s) {
		l.received(at)
	}
	for _, sent := range s.Sent {
		if m, ok := sent.Message.(*orrerypb.RunAttempt); ok {
			r.orders[m.GetAttempt().GetFence()] = m
		}
	}
	for _, event := range s.Events {
		switch e := event.(type) {
		case actors.StateHash:
			r.hashes = append(r.hashes, promise.StateHash{
				At:       at,
				Member:   l.Member,
				Index:    e.Index,
				Hash:     e.Hash,
				Restored: e.Restored,
			})
		case actors.AttemptBegun:
			r.attemptBegun(l, at, s.Jumped, e)
		case actors.AttemptEnded:
			r.attemptEnded(l, at, e)
		}
	}
	return isNew
}

// grants reports whether an act grants a lease, which only a leader does.
func grants(act string) bool { return strings.HasPrefix(act, "HeartbeatGranted") }

// gained starts a leadership, which may predate the recording.
func (r *Run) gained(l *Life, from time.Duration, term uint64) {
	r.leaders = append(r.leaders, promise.Leadership{Member: l.Member, Term: term, From: from, To: -1})
	l.leads = len(r.leaders)
	l.hasLed = true
}

// isFrame reports whether a step handles a message of another member.
func isFrame(s *recording.Step) bool {
	_, ok := s.Message.(interface{ ProtoMessage() })
	return ok && s.Cause == 0
}

// member returns a member's record, creating it if needed.
func (r *Run) member(name string) *member {
	m := r.members[name]
	if m == nil {
		// Assume a limit until a heartbeat reports the real one.
		m = &member{Member: promise.Member{Name: name, Slots: 1}}
		r.members[name] = m
	}
	return m
}

func (r *Run) changed(update actors.Member) {
	m := r.member(update.Name)
	if update.Tags == nil || m.awaitsLink(update) {
		return
	}
	m.retagged = m.retagged || (m.Tags != nil && !maps.Equal(m.Tags, update.Tags))
	m.Tags = update.Tags
	m.Server = update.Server
}

// awaitsLink notes what a remote worker was admitted for. It reports whether the Roster knows no more than that, and so
// lacks the worker's own tags.
func (m *member) awaitsLink(as actors.Member) bool {
	if as.Remote.IsZero() {
		return false
	}
	m.Remote = &promise.Remote{Scope: strings.TrimPrefix(as.Remote.Scope, access.AllScopes), Tags: as.Remote.Tags}
	return as.Incarnation == 0
}

// addInitial records a member as it was when the history started. Later changes take precedence.
func (r *Run) addInitial(known actors.Member) {
	m := r.member(known.Name)
	if m.awaitsLink(known) {
		return
	}
	if m.Tags == nil {
		m.Tags = known.Tags
		m.Server = known.Server
	}
	m.retagged = m.retagged || !maps.Equal(m.Tags, known.Tags)
}

// committed records an entry that a server applies.
func (r *Run) committed(l *Life, at time.Duration, c store.Committed) (isNew bool) {
	one := promise.Logged{
		At:        at,
		Member:    l.Member,
		Index:     c.Index,
		Term:      c.Term,
		PrevTerm:  c.Term,
		EntryHash: promise.EntryHash(c.Entry),
	}
	if before := r.entries[c.Index-1]; before != nil {
		one.PrevTerm = before.Term
	}
	e := r.entries[c.Index]
	if e != nil && e.Term == one.Term && e.EntryHash == one.EntryHash {
		return false
	}
	r.logged = append(r.logged, one)
	if e == nil {
		isNew = c.Index > r.newest
		r.newest = max(r.newest, c.Index)
		r.entries[c.Index] = &entry{one, c.Entry}
	}
	return isNew
}

// processKey identifies a process: its supervisor starts a fence only once.
type processKey struct {
	member string
	fence  execution.Fence
}

func (r *Run) attemptBegun(l *Life, at, jumped time.Duration, e actors.AttemptBegun) {
	if r.processes[processKey{l.Member, e.Fence}] != nil {
		return
	}
	order := r.orders[uint64(e.Fence)]
	p := &process{life: l, jumped: jumped, Process: promise.Process{
		Member: l.Member, Incarnation: l.Incarnation, Attempt: e.Attempt, Fence: e.Fence, Job: e.Job,
		UID: job.UID(order.GetUid()), Started: at, Ended: -1,
	}}
	p.ordered(order)
	r.processes[processKey{l.Member, e.Fence}] = p
	r.started = append(r.started, p)
}

// ordered adds the details of a process from its RunAttempt, which is nil if no recording has it.
func (p *process) ordered(order *orrerypb.RunAttempt) {
	p.Exclusive, p.Date = order.GetExclusive(), schedule.Date(order.GetDate())
	p.Cause = execution.CauseKind(order.GetCause())
	p.Params = order.GetParams().GetPlain()
}

func (r *Run) attemptEnded(l *Life, at time.Duration, e actors.AttemptEnded) {
	p := r.processes[processKey{l.Member, e.Fence}]
	if p == nil || p.Ended >= 0 {
		return // it started before the recording
	}
	begun, sameLife := p.Started, p.life == l
	p.life = l
	p.end(r, e.Result)
	if sameLife {
		p.within(begun, at)
	}
}

// within moves the times of a process to lie between its RunAttempt and its report, if its member's
// clock jumped in between.
func (p *process) within(from, to time.Duration) {
	if p.Started < from-usualSkew || p.Ended > to+usualSkew {
		p.Started, p.Ended = from, max(from, min(from+p.Ended-p.Started, to))
	}
}

// end sets a process's result and takes its times from the result.
func (p *process) end(r *Run, result execution.Result) {
	p.Result = result
	if !result.Started.IsZero() {
		p.Started = r.since(result.Started) - p.jumped
	}
	p.Ended = max(p.Started, r.since(result.Finished)-p.jumped)
}
