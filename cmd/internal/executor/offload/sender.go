package offload

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// maxWaiting bounds the attempts whose ranges wait. A full spool of the default size has about as many files.
const maxWaiting = 250_000

// maxWholeTries is how often a range that the archive may already have fails before it may be cut into shorter ones.
// Those would overlap it, which only our own readers hide.
const maxWholeTries = 5

// SenderConfig configures a [Sender].
type SenderConfig struct {
	Member  string
	Dir     string // for its notes and packs; created when needed
	Spool   *spool.Spool
	Archive archive.Bucket // may fail with [archive.ErrNoArchive]
	Every   time.Duration  // how often the output of a running attempt is sent; positive
	Log     *slog.Logger

	// PackEvery is how often short outputs are sent at most, on average. Full packs do not wait.
	PackEvery time.Duration
}

// Sender sends the output of a member's attempts until the archive has it. Only Run waits for the archive. It is safe
// for concurrent use.
type Sender struct {
	cfg           SenderConfig
	ranges, packs lane
	packer        *packer
	line          line
	checked       time.Time // when the lane of ranges last looked for dropped output

	// writing is taken before mu by all who may write a note. They release mu during the write, so that Started and
	// Backlog do not wait for a disk that hangs.
	writing sync.Mutex

	mu        sync.Mutex
	attempts  map[execution.AttemptID]*attempt
	nextRound time.Time // of the lane of ranges, at the latest; zero: only after a signal
	dropped   int
	droppedAt time.Time
}

// attempt is one whose output is not completely in the archive.
type attempt struct {
	note
	file     string    // that has the note; "": none yet
	due      time.Time // of the next range, while it runs; zero: it has ended
	gone     bool      // some of it was dropped
	failures int

	createdNs   int64 // as given to Started
	mayBeStored bool  // the archive may have the range that is being sent
}

func (a *attempt) runs() bool { return !a.due.IsZero() }

// fail notes that a range was not written. If the line broke under it, the next try chooses its end again.
func (a *attempt) fail(t transfer) {
	a.failures++
	a.mayBeStored = a.mayBeStored || t.mayBeStored
	if t.interrupted && (!a.mayBeStored || a.failures >= maxWholeTries) {
		a.sending.to = a.sending.from
	}
}

// NewSender returns a sender that continues where an earlier one has stopped. The attempts of that one count as ended,
// except those that are passed to Started before Run. An error says that its notes cannot be read; the
// sender works anyway.
func NewSender(cfg SenderConfig) (*Sender, error) {
	notes, err := readNotes(cfg.Dir)
	packer, packErr := newPacker(cfg.Dir, cfg.PackEvery)
	s := &Sender{
		cfg: cfg, ranges: newLane(), packs: newLane(), packer: packer, attempts: map[execution.AttemptID]*attempt{},
		line: line{archive: cfg.Archive, load: firstLoad},
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range notes {
		if twice := s.attempts[n.id]; twice != nil { // after a power loss
			s.forget(twice)
		}
		s.attempts[n.id] = &attempt{note: n, file: n.name(), mayBeStored: n.sending.to > n.sending.from}
	}
	return s, cmp.Or(err, packErr)
}

// Started announces an attempt that runs, since a time that is zero unless it starts only now. createdNs is the first
// stamp of its execution, or 0.
func (s *Sender) Started(id execution.AttemptID, createdNs int64, since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := since.Add(s.cfg.Every)
	if s.nextRound.IsZero() || due.Before(s.nextRound) {
		s.nextRound = due
		signal(s.ranges.wake)
	}
	switch former := s.attempts[id]; {
	case former == nil:
		s.attempts[id] = &attempt{note: note{id: id}}
	case !former.runs() && !since.IsZero(): // its offsets are in a file that this start replaces
		s.drop(former, errors.New("another attempt has its id"))
		s.attempts[id] = &attempt{note: note{id: id}, file: former.file}
	}
	s.attempts[id].createdNs = createdNs
	s.attempts[id].due = due
}

// Knows reports whether ranges of an attempt are to be sent, also by the notes of an earlier sender.
func (s *Sender) Knows(id execution.AttemptID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempts[id] != nil
}

// Ended announces the end of an attempt. Call it before the result is passed on: from then on, nothing else
// remembers the attempt.
func (s *Sender) Ended(id execution.AttemptID, r execution.Result) {
	cut := r.Truncated || len(r.Output) > execution.MaxOutputTail || (MayLackOutput(r.Reason) && s.cfg.Spool.Has(id))
	if !cut && len(r.Output) > 0 {
		s.addShort(id, r)
	}
	s.writing.Lock()
	defer s.writing.Unlock()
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
		signal(s.ranges.wake)
	}
}

// MayLackOutput reports whether a result with that reason may lack output without saying so, as its supervisor is gone.
func MayLackOutput(reason execution.Reason) bool { return reason == execution.ReasonRestarted }

// Backlog describes the output that is not in the archive.
type Backlog struct {
	Open      int       // attempts that run, or whose output waits
	Waiting   int       // attempts whose output waits
	Since     time.Time // when the oldest began to wait; zero: none does
	Dropped   int       // attempts whose output was dropped unsent, since the sender was created
	DroppedAt time.Time // the latest
	Moving    bool      // output is being sent, and no write has failed lately
}

// Backlog returns what is not in the archive.
func (s *Sender) Backlog() Backlog {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := Backlog{Open: len(s.attempts), Dropped: s.dropped, DroppedAt: s.droppedAt, Moving: s.line.isMoving()}
	for _, a := range s.attempts {
		if a.since != 0 {
			b.addWaiting(1, a.since)
		}
	}
	s.packer.addTo(&b)
	return b
}

func (b *Backlog) addWaiting(attempts int, since int64) {
	b.Waiting += attempts
	if b.Since.IsZero() || since < b.Since.Unix() {
		b.Since = time.Unix(since, 0)
	}
}

// Flush has all output sent now, also that of running attempts and after a failure. It does not wait for that.
func (s *Sender) Flush() {
	s.packer.sealAll()
	signal(s.packs.hurry)
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, a := range s.attempts {
		if a.runs() {
			a.due = now
			a.waitFrom(now)
		}
	}
	signal(s.ranges.hurry)
}

// Discard gives up all output that was not sent, and returns the number of its attempts.
func (s *Sender) Discard() int {
	packed := s.packer.discard()
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.attempts)
	for _, a := range s.attempts {
		s.forget(a)
	}
	return n + packed
}

// Run sends output until ctx ends.
func (s *Sender) Run(ctx context.Context) {
	s.packer.keepFileOpen(true)
	defer s.packer.keepFileOpen(false)
	var packs sync.WaitGroup
	packs.Go(func() { s.packs.run(ctx, s.cfg.Log, s.sendPacks) })
	s.ranges.run(ctx, s.cfg.Log, s.sendRanges)
	packs.Wait()
}

// sendRanges is a [round] that sends one range of each attempt.
func (s *Sender) sendRanges(ctx context.Context) (sent bool, next time.Time, err error) {
	due, next := s.due(time.Now())
	err = inParallelUpTo(ctx, s.line.current().ranges(), due, s.send)
	if err != nil && ctx.Err() == nil && time.Since(s.checked) > s.cfg.Every {
		s.findDropped(due)
		s.checked = time.Now()
	}
	return len(due) > 0, next, err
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
	s.nextRound = next
	slices.SortFunc(due, func(a, b *attempt) int {
		return cmp.Or(a.failures-b.failures, cmp.Compare(a.since, b.since))
	})
	return due, next
}

// send sends the next range of an attempt, if there is one.
func (s *Sender) send(ctx context.Context, a *attempt) error {
	began := time.Now()
	var was attempt
	if !s.update(a, func() { was = *a }) {
		return nil
	}
	under := s.line.current()
	o, err := s.collect(was, under.textOfRange())
	name, data := droppedName, []byte(nil)
	switch code := check.CodeOf(err); {
	case was.runs() && o.to == o.from && (err == nil || code == check.NotFound || code == check.Invalid):
		s.update(a, func() { s.advance(a, o, began) })
		return nil
	case o.to > o.from:
		name = o.name()
		if !s.update(a, func() { a.sending = o.span; a.waitFrom(began); s.save(a) }) {
			return nil // it has ended, and a pack has all output
		}
		data, err = o.encode()
	case code == check.NotFound || code == check.Invalid:
		s.update(a, func() { s.drop(a, err) })
		err = nil
		o.ends = true
	}
	var sent transfer
	if err == nil {
		sent, err = s.line.put(ctx, Origin{Member: s.cfg.Member}.folderOf(was.id)+name, data)
		s.line.adapt(under, len(o.text), sent, err)
	}
	if check.CodeOf(err) == check.Conflict { // the name has other content for good, so no retry helps
		s.update(a, func() { s.drop(a, err) })
		err = nil
	}
	s.update(a, func() {
		switch {
		case errors.Is(err, archive.ErrNoArchive), err == nil && o.ends:
			s.forget(a)
		case err != nil:
			a.fail(sent)
			a.waitFrom(began)
		default:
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

// collect reads the next range: up to its end if that is chosen, or else about text bytes of output. It includes the
// end of the file only once the attempt has ended, as a supervisor that takes it over writes that again. A file that
// has no end gets one.
func (s *Sender) collect(a attempt, text int) (b batch, err error) {
	if a.sending.to > a.sending.from {
		text = maxText
	}
	b.span = span{a.sending.from, a.sending.from}
	b.createdNs = s.cfg.Spool.CreatedNs(a.id)
	complete := func() bool { return b.full(text) || (b.to > b.from && b.to == a.sending.to) }
	err = s.cfg.Spool.Stored(a.id, b.from, func(r spool.Record) bool {
		if !r.Ends() || !a.runs() {
			b.add(r)
		}
		return !complete()
	})
	if err == nil && !a.runs() && !b.ends && !complete() {
		b.add(spool.MissingEnd(time.Unix(0, b.at), b.to))
	}
	b.more = complete()
	return b, err
}

// update calls change with both locks held, unless the attempt was forgotten.
func (s *Sender) update(a *attempt, change func()) bool {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.attempts[a.id] != a {
		return false
	}
	change()
	return true
}

// findDropped finds output that the spool has dropped, without waiting for its turn.
func (s *Sender) findDropped(due []*attempt) {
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

// The following methods need mu. Those that save or forget an attempt also need writing.

// advance notes that the archive has everything up to the end of a range that was read at a time.
func (s *Sender) advance(a *attempt, b batch, read time.Time) {
	a.sending = span{b.to, b.to}
	a.failures = 0
	a.mayBeStored = false
	if a.runs() && !b.more {
		a.due = read.Add(s.cfg.Every)
		a.since = 0
	}
	if b.to > 0 {
		s.save(a)
	}
}

func (s *Sender) drop(a *attempt, why error) {
	if !a.gone {
		a.gone = true
		s.countDrop(1, "attempt", a.id, "why", why)
	}
}

// countDrop counts attempts whose output will not reach the archive. details are for the log.
func (s *Sender) countDrop(attempts int, details ...any) {
	if time.Since(s.droppedAt) > time.Minute { // there may be thousands
		s.cfg.Log.Warn("output was dropped before it reached the archive", details...)
	}
	s.dropped += attempts
	s.droppedAt = time.Now()
}

func (s *Sender) save(a *attempt) {
	if a.file == a.name() {
		return
	}
	saved := *a
	s.mu.Unlock()
	err := saved.write(s.cfg.Dir, saved.file)
	s.mu.Lock()
	if err != nil {
		s.cfg.Log.Warn(
			"cannot note unsent output: after a restart it will not reach the archive", "attempt", a.id, "error", err,
		)
		return
	}
	a.file = saved.name()
}

func (s *Sender) forget(a *attempt) {
	delete(s.attempts, a.id)
	if a.file != "" {
		s.mu.Unlock()
		defer s.mu.Lock()
		_ = os.Remove(filepath.Join(s.cfg.Dir, a.file)) // at worst, the next sender repeats the last range
	}
}
