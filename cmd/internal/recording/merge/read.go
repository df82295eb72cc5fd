package merge

import (
	"iter"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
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
