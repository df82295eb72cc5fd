package offload

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

const (
	// maxWaiting bounds the attempts whose output waits. A full spool of the default size has about as many files.
	maxWaiting = 250_000

	// parallel is the number of requests at a time, which hides the latency of a bucket.
	parallel = 4

	// After a failure the sender pauses, each time twice as long. The longest pause is well below a minute, so that
	// little output is at risk once the archive is back.
	firstPause, longestPause = 250 * time.Millisecond, 15 * time.Second
)

// SenderConfig configures a [Sender].
type SenderConfig struct {
	Member  string
	Dir     string // for its notes; created when needed
	Spool   *spool.Spool
	Archive archive.Bucket // may fail with [archive.ErrNoArchive]
	Every   time.Duration  // how often the output of a running attempt is sent; positive
	Log     *slog.Logger
}

// Sender sends the output of a member's attempts until the archive has it. Only Run waits for the archive. It is safe
// for concurrent use.
type Sender struct {
	cfg  SenderConfig
	wake chan struct{}

	mu        sync.Mutex
	attempts  map[orrery.AttemptID]*attempt
	dropped   int
	droppedAt time.Time
}

// attempt is one whose output is not completely in the archive.
type attempt struct {
	note
	file     string    // that has the note; "": none yet
	due      time.Time // of the next range, while it runs; zero: it has ended
	gone     bool      // the spool has dropped the rest
	failures int
}

func (a *attempt) runs() bool { return !a.due.IsZero() }

// NewSender returns a sender that continues where an earlier one has stopped. The attempts of that one count as ended,
// except those that are passed to Started before Run. An error says that its notes cannot be read; the
// sender works anyway.
func NewSender(cfg SenderConfig) (*Sender, error) {
	notes, err := readNotes(cfg.Dir)
	s := &Sender{cfg: cfg, wake: make(chan struct{}, 1), attempts: map[orrery.AttemptID]*attempt{}}
	for _, n := range notes {
		if twice := s.attempts[n.id]; twice != nil { // after a power loss
			s.forget(twice)
		}
		s.attempts[n.id] = &attempt{note: n, file: n.name()}
	}
	return s, err
}

// Started announces an attempt that runs, since a time that is zero if it is unknown.
func (s *Sender) Started(id orrery.AttemptID, since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.attempts) == 0 {
		s.notify() // otherwise Run looks again before this one is due
	}
	if s.attempts[id] == nil {
		s.attempts[id] = &attempt{note: note{id: id}}
	}
	s.attempts[id].due = since.Add(s.cfg.Every)
}

// Ended announces the end of an attempt. Call it before the result is passed on: from then on, nothing else
// remembers the attempt.
func (s *Sender) Ended(id orrery.AttemptID, r orrery.Result) {
	cut := r.Truncated || len(r.Output) > orrery.MaxOutputTail || (MayLackOutput(r.Reason) && s.cfg.Spool.Has(id))
	s.mu.Lock()
	defer s.mu.Unlock()
	a := cmp.Or(s.attempts[id], &attempt{note: note{id: id}})
	switch {
	case !cut && a.sending.to == 0:
		s.forget(a)
	case len(s.attempts) > maxWaiting && a.sending.to == 0:
		s.drop(a, errors.New("too many attempts wait"))
		s.forget(a)
	default:
		s.attempts[id] = a
		a.due = time.Time{}
		a.waitFrom(time.Now())
		s.save(a)
		s.notify()
	}
}

// MayLackOutput reports whether a result with that reason may lack output without saying so, as its supervisor is gone.
func MayLackOutput(reason orrery.Reason) bool { return reason == orrery.ReasonRestarted }

// Backlog describes the output that is not in the archive.
type Backlog struct {
	Open      int       // attempts that run, or whose output waits
	Waiting   int       // attempts whose output waits
	Since     time.Time // when the oldest began to wait; zero: none does
	Dropped   int       // attempts whose output was dropped unsent, since the sender was created
	DroppedAt time.Time // the latest
}

// Backlog returns what is not in the archive.
func (s *Sender) Backlog() Backlog {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := Backlog{Open: len(s.attempts), Dropped: s.dropped, DroppedAt: s.droppedAt}
	for _, a := range s.attempts {
		if a.since == 0 {
			continue
		}
		b.Waiting++
		if b.Since.IsZero() || a.since < b.Since.Unix() {
			b.Since = time.Unix(a.since, 0)
		}
	}
	return b
}

// Discard gives up all output that was not sent, and returns the number of its attempts.
func (s *Sender) Discard() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.attempts)
	for _, a := range s.attempts {
		s.forget(a)
	}
	return n
}

// Run sends output until ctx ends.
func (s *Sender) Run(ctx context.Context) {
	var pause time.Duration
	var checked time.Time
	for {
		due, next := s.due(time.Now())
		err := s.sendAll(ctx, due)
		wake, timer := s.wake, (<-chan time.Time)(nil)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			if pause == 0 {
				s.cfg.Log.Warn("cannot send output to the archive: it waits on this member", "error", err)
			}
			if time.Since(checked) > s.cfg.Every {
				s.countDropped(due)
				checked = time.Now()
			}
			pause = min(max(2*pause, firstPause), longestPause)
			wake, timer = nil, time.After(pause)
		case len(due) > 0:
			if pause > 0 {
				s.cfg.Log.Info("output is sent to the archive again")
			}
			pause = 0
			continue
		case !next.IsZero():
			timer = time.After(time.Until(next))
		}
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-timer:
		}
	}
}

func (s *Sender) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// due returns the attempts to send now, and when the next is due. Those that have failed come last, so that none
// blocks the others.
func (s *Sender) due(now time.Time) (due []*attempt, next time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.attempts {
		switch {
		case !a.due.After(now):
			due = append(due, a)
		case next.IsZero() || a.due.Before(next):
			next = a.due
		}
	}
	slices.SortFunc(due, func(a, b *attempt) int {
		return cmp.Or(a.failures-b.failures, cmp.Compare(a.since, b.since))
	})
	return due, next
}

// sendAll sends one range of each attempt, and stops at the first failure.
func (s *Sender) sendAll(ctx context.Context, due []*attempt) error {
	var taken atomic.Int64
	var failed atomic.Pointer[error]
	var all sync.WaitGroup
	for range min(parallel, len(due)) {
		all.Go(func() {
			for i := int(taken.Add(1)); i <= len(due) && failed.Load() == nil; i = int(taken.Add(1)) {
				if err := s.send(ctx, due[i-1]); err != nil {
					failed.Store(&err)
				}
			}
		})
	}
	all.Wait()
	if err := failed.Load(); err != nil {
		return *err
	}
	return nil
}

// send sends the next range of an attempt, if there is one.
func (s *Sender) send(ctx context.Context, a *attempt) error {
	began := time.Now()
	var was attempt
	if !s.update(a, func() { was = *a }) {
		return nil
	}
	o, err := s.collect(was)
	name, data := droppedName, []byte(nil)
	switch code := orrery.CodeOf(err); {
	case was.runs() && o.to == o.from && (err == nil || code == orrery.NotFound || code == orrery.Invalid):
		s.update(a, func() { s.advance(a, o, began) })
		return nil
	case o.to > o.from:
		name = o.name()
		if !s.update(a, func() { a.sending = o.span; a.waitFrom(began); s.save(a) }) {
			return nil // it has ended, and its record has all output
		}
		data, err = o.encode()
	case code == orrery.NotFound || code == orrery.Invalid:
		s.update(a, func() { s.drop(a, err) })
		err = nil
		o.ends = true
	}
	if err == nil {
		err = s.cfg.Archive.Put(ctx, Origin{Member: s.cfg.Member}.folderOf(was.id)+name, bytes.NewReader(data))
	}
	s.update(a, func() {
		switch {
		case errors.Is(err, archive.ErrNoArchive), err == nil && o.ends:
			s.forget(a)
		case err != nil:
			a.failures++
			a.waitFrom(began)
		default:
			o.more = o.full() || was.sending.to > was.sending.from
			s.advance(a, o, began)
		}
	})
	if errors.Is(err, archive.ErrNoArchive) {
		return nil
	}
	return err
}

// batch is the next range of an attempt.
type batch struct {
	object
	more bool // there may be output after it
}

// collect reads the next range. It includes the end of the file only once the attempt has ended, as a supervisor that
// takes it over writes that again. A file that has no end gets one.
func (s *Sender) collect(a attempt) (b batch, err error) {
	b.span = span{a.sending.from, a.sending.from}
	complete := func() bool { return b.full() || (b.to > b.from && b.to == a.sending.to) }
	err = s.cfg.Spool.Stored(a.id, b.from, func(r spool.Record) bool {
		if !r.Ends() || !a.runs() {
			b.add(r)
		}
		return !complete()
	})
	if err == nil && !a.runs() && !b.ends && !complete() {
		b.add(spool.EndRecord(time.Unix(0, b.at)).From(b.to))
	}
	return b, err
}

// update calls change with the lock held, unless the attempt was forgotten.
func (s *Sender) update(a *attempt, change func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.attempts[a.id] != a {
		return false
	}
	change()
	return true
}

// countDropped finds output that the spool has dropped, without waiting for its turn.
func (s *Sender) countDropped(due []*attempt) {
	for _, a := range due {
		if !s.cfg.Spool.Has(a.id) {
			s.update(a, func() {
				if !a.runs() {
					s.drop(a, errors.New("spool-max-bytes or spool-max-age was reached"))
				}
			})
		}
	}
}

// The following methods need the lock.

// advance notes that the archive has everything up to the end of a range that was read at a time.
func (s *Sender) advance(a *attempt, b batch, read time.Time) {
	a.sending = span{b.to, b.to}
	a.failures = 0
	if a.runs() && !b.more {
		a.due = read.Add(s.cfg.Every)
		a.since = 0
	}
	if b.to > 0 {
		s.save(a)
	}
}

func (s *Sender) drop(a *attempt, why error) {
	if a.gone {
		return
	}
	if time.Since(s.droppedAt) > time.Minute { // there may be thousands
		s.cfg.Log.Warn("output was dropped before it reached the archive", "attempt", a.id, "why", why)
	}
	a.gone = true
	s.dropped = s.dropped + 1
	s.droppedAt = time.Now()
}

func (s *Sender) save(a *attempt) {
	if a.file == a.name() {
		return
	}
	if err := a.write(s.cfg.Dir, a.file); err != nil {
		s.cfg.Log.Warn(
			"cannot note unsent output: after a restart it will not reach the archive", "attempt", a.id, "error", err,
		)
		return
	}
	a.file = a.name()
}

func (s *Sender) forget(a *attempt) {
	delete(s.attempts, a.id)
	if a.file != "" {
		_ = os.Remove(filepath.Join(s.cfg.Dir, a.file)) // at worst, the next sender repeats the last range
	}
}
