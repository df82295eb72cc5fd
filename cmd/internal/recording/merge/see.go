package merge

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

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
