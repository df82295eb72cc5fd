package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file has the Store's reads of unbounded length. Each is a [store.Reading], and does one step for each message,
// so entries and the leader's queries are handled in between.

const (
	// maxReadings bounds the reads in progress, each of which keeps the records that change meanwhile. Most reads end
	// with their first step, and do not count.
	maxReadings = 256

	// busyStep is the first step of a read while others are in progress. First steps are taken at once, so those of a
	// hundred long reads that arrive together must add up to little. It is enough for a job or an execution.
	busyStep = store.StepWork / 10

	// smallStep is a few records: it makes a read last for many applies, as one of a large state does.
	smallStep = 40
)

// AbandonRead ends a Read without an answer, unless that is on its way.
type AbandonRead struct {
	ReplyTo string
	Ref     uint64
}

// readTurn is the Store's timer for the next step. Unlike a message to itself, it also lets the host run other actors.
type readTurn struct{}

// pendingRead is a read that needs more steps.
type pendingRead struct {
	replyTo string
	ref     uint64
	reading *store.Reading // its result is the answer
	work    int            // of a step
	steps   int
}

// readForClient answers a client's read from the state, unless that has diverged.
func (s *Store) readForClient(m Read) {
	refuse := func(format string, args ...any) {
		s.env.Send(Address{Actor: m.ReplyTo}, ReadDone{
			Ref:      m.Ref,
			Response: &orrerypb.Response{Answer: refusal(check.Unavailable, format, args...)},
		})
	}
	if s.diverged {
		refuse("the state of %s has diverged from that of the other servers", s.env.Self())
		return
	}
	s.beginRead(m.ReplyTo, m.Ref, func(state *store.State) any {
		return ReadDone{Ref: m.Ref, Response: state.Answer(m.Request)}
	})
	if len(s.reads) <= maxReadings {
		return
	}
	if s.abandonRead(AbandonRead{m.ReplyTo, m.Ref}) {
		refuse("%d long reads are in progress at %s; try again", maxReadings, s.env.Self())
	}
}

// readSealed reads the megabytes of a file for the archive.
func (s *Store) readSealed(m ReadSealed) {
	s.beginRead(m.ReplyTo, m.Ref, func(state *store.State) any {
		return SealedRead{Ref: m.Ref, Work: state.ArchiveWork(), Rows: state.SealedRows()}
	})
}

func (s *Store) beginRead(replyTo string, ref uint64, answer func(*store.State) any) {
	r := &pendingRead{replyTo: replyTo, ref: ref, reading: s.state.Read(answer), work: store.StepWork}
	if s.env.Chance("store-small-steps") {
		r.work = smallStep
	}
	first := r.work
	if len(s.reads) > 0 {
		first = min(first, busyStep)
	}
	if !s.stepRead(r, first) {
		s.reads = append(s.reads, r)
		s.setReadTimer()
	}
}

// stepRead does one step, and answers after the last.
func (s *Store) stepRead(r *pendingRead, work int) (done bool) {
	answer, done := r.reading.Step(work)
	r.steps++
	if done {
		s.env.Send(Address{Actor: r.replyTo}, answer)
	}
	return done
}

func (s *Store) setReadTimer() {
	if len(s.reads) > 0 && !s.readTimerSet {
		s.readTimerSet = true
		s.env.After(0, readTurn{})
	}
}

// stepNextRead alternates between the oldest read and the one that has had the fewest steps. So short reads do not wait
// for long ones, and long ones end one after another instead of all being late.
func (s *Store) stepNextRead() {
	s.readTimerSet = false
	if len(s.reads) == 0 {
		return
	}
	next := s.reads[0]
	s.favorsShort = !s.favorsShort
	if s.favorsShort {
		next = slices.MinFunc(s.reads, func(a, b *pendingRead) int { return a.steps - b.steps })
	}
	if s.stepRead(next, next.work) {
		s.reads = slices.DeleteFunc(s.reads, func(r *pendingRead) bool { return r == next })
	}
	s.setReadTimer()
}

// abandonRead ends a read, and reports whether it was in progress.
func (s *Store) abandonRead(m AbandonRead) bool {
	i := slices.IndexFunc(s.reads, func(r *pendingRead) bool { return r.replyTo == m.ReplyTo && r.ref == m.Ref })
	if i >= 0 {
		s.reads[i].reading.Close()
		s.reads = slices.Delete(s.reads, i, i+1)
	}
	return i >= 0
}
