// Package merge reads the recordings of several members as one run of a cluster: what was
// committed, which processes ran, who led and what broke. The promises judge that run, and a
// scenario like it runs in the model.
//
// Times are by the clocks of the members. What a recording does not show is named, never
// guessed.
package merge

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

// Run is what recordings tell of a cluster. Times count from the midnight, in UTC, before the
// first recorded step.
type Run struct {
	Start time.Time
	Lives []*Life // by member and time
	Steps int

	history *promise.History // once somebody has asked for it
	missing string           // of its log

	members   map[string]*member
	entries   map[uint64]*entry // of the log, by index
	newest    uint64
	leaders   []promise.Leadership
	hashes    []promise.StateHash
	logged    []promise.Logged
	orders    map[uint64]*orrerypb.RunAttempt // by fence
	processes map[processKey]*process
	started   []*process // the same, in order
}

// Life is a recorded life of an agent.
type Life struct {
	*recording.Life
	Outcome *recording.Outcome // nil: it could not be replayed
	Err     error              // why

	from, to time.Duration
	heard    time.Duration // from another member, last
	gaps     []gap
	leads    int  // its current leadership, from 1; 0: none
	reigned  bool // it has led while it was recorded
}

// member is what all recordings together say of a member.
type member struct {
	promise.Member
	retagged bool // while it was recorded
}

// entry is an entry of the log, as the first server applied it.
type entry struct {
	promise.Logged
	content []byte
}

// process is a process, according to its member.
type process struct {
	promise.Process
	life *Life // that told of it last
}

// Read replays lives side by side, in the order of their clocks. watch receives a trace like that
// of a simulated run; it may be nil. If more returns false, Read ends early.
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
			life.to, life.heard = life.from, life.from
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
		isNew := r.see(s.life, &s.head)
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

// see takes the facts from a step. isNew means that it is the first application of an entry.
func (r *Run) see(l *Life, s *recording.Step) (isNew bool) {
	at := r.since(s.At)
	l.alive(at)
	switch m := s.Message.(type) {
	case store.Committed:
		isNew = r.committed(l, at, m)
	case store.LeadershipGained:
		r.gained(l, at, m.Term)
	case store.LeadershipLost:
		if !l.reigned {
			r.gained(l, l.from, m.Term)
		}
		if l.leads > 0 {
			r.leaders[l.leads-1].To, l.leads = at, 0
		}
	case *orrerypb.RunAttempt:
		r.orders[m.GetAttempt().GetFence()] = m
	case *orrerypb.Heartbeat:
		r.member(m.GetMember()).Slots = int(m.GetSlots())
		if !l.reigned && slices.ContainsFunc(s.Acts, grants) {
			r.gained(l, l.from, m.GetTerm())
		}
	case actors.MemberChanged:
		r.changed(m.Member)
	}
	if isFrame(s) {
		l.hears(at)
	}
	for _, sent := range s.Sent {
		if m, ok := sent.Message.(*orrerypb.RunAttempt); ok {
			r.orders[m.GetAttempt().GetFence()] = m
		}
	}
	for _, event := range s.Told {
		switch e := event.(type) {
		case actors.StateHash:
			r.hashes = append(r.hashes, promise.StateHash{At: at, Member: l.Member, Index: e.Index, Hash: e.Hash, Restored: e.Restored})
		case actors.AttemptBegun:
			r.attemptBegun(l, at, e)
		case actors.AttemptEnded:
			r.attemptEnded(l, e)
		}
	}
	return isNew
}

// grants reports whether an act is that of a leader.
func grants(act string) bool { return strings.HasPrefix(act, "HeartbeatGranted") }

// gained begins a leadership, which may be older than the recording.
func (r *Run) gained(l *Life, from time.Duration, term uint64) {
	r.leaders = append(r.leaders, promise.Leadership{Member: l.Member, Term: term, From: from, To: -1})
	l.leads, l.reigned = len(r.leaders), true
}

// isFrame reports whether a step handles a message of another member.
func isFrame(s *recording.Step) bool {
	_, ok := s.Message.(interface{ ProtoMessage() })
	return ok && s.Cause == 0
}

// member returns what is known of a member.
func (r *Run) member(name string) *member {
	m := r.members[name]
	if m == nil {
		m = &member{Member: promise.Member{Name: name, Slots: 1}} // limited, as long as it does not say
		r.members[name] = m
	}
	return m
}

func (r *Run) changed(news actors.Member) {
	m := r.member(news.Name)
	if news.Tags == nil {
		return
	}
	m.retagged = m.retagged || m.Tags != nil && !maps.Equal(m.Tags, news.Tags)
	m.Tags, m.Server = news.Tags, news.Server
}

// met takes what was known of a member when the history began, which is older than other news.
func (r *Run) met(known actors.Member) {
	m := r.member(known.Name)
	if m.Tags == nil {
		m.Tags, m.Server = known.Tags, known.Server
	}
	m.retagged = m.retagged || !maps.Equal(m.Tags, known.Tags)
}

// committed takes an entry that a server applies.
func (r *Run) committed(l *Life, at time.Duration, c store.Committed) (isNew bool) {
	one := promise.Logged{At: at, Member: l.Member, Index: c.Index, Term: c.Term, PrevTerm: c.Term, EntryHash: promise.EntryHash(c.Entry)}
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
	fence  orrery.Fence
}

func (r *Run) attemptBegun(l *Life, at time.Duration, e actors.AttemptBegun) {
	if r.processes[processKey{l.Member, e.Fence}] != nil {
		return
	}
	order := r.orders[uint64(e.Fence)]
	p := &process{life: l, Process: promise.Process{
		Member: l.Member, Incarnation: l.Incarnation, Attempt: e.Attempt, Fence: e.Fence, Job: e.Job,
		UID: orrery.UID(order.GetUid()), Exclusive: order.GetExclusive(), Started: at, Ended: -1,
	}}
	r.processes[processKey{l.Member, e.Fence}], r.started = p, append(r.started, p)
}

func (r *Run) attemptEnded(l *Life, e actors.AttemptEnded) {
	p := r.processes[processKey{l.Member, e.Fence}]
	if p == nil || p.Ended >= 0 {
		return // it began before the recording
	}
	p.life = l
	p.end(r, e.Result)
}

// end enters the result of a process, which has its times.
func (p *process) end(r *Run, result orrery.Result) {
	p.Result = result
	if !result.Started.IsZero() {
		p.Started = r.since(result.Started)
	}
	p.Ended = max(p.Started, r.since(result.Finished))
}
