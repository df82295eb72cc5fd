package actors

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// ArchiveEvery is how long a row waits for others to share its file. It makes 24 files a day, so a month is read
	// with few requests.
	ArchiveEvery = time.Hour

	// promptEvery is the shortest time between two files for accepted work. The first booking is written at once, and a
	// steady stream of them makes at most 8,640 files a day.
	promptEvery = 10 * time.Second

	// ArchiveTimeout is how long the Archiver waits for a write before it tries again: a file is below 1 MB.
	ArchiveTimeout = time.Minute

	// archivePause is the delay after a failure, doubled for each further one up to archivePauseMax.
	archivePause    = time.Second
	archivePauseMax = time.Minute
)

// Archive is the interface for writing rows to a bucket or a folder. It answers with ArchiveWritten to the Archiver.
//
// It may take any time, never answer, report a failure although the file was written, and write it long after it has
// answered or the leadership has ended. It never reports a success before the whole file is stored, and never leaves a
// part of one under its name.
type Archive interface {
	// Write stores a file, and replaces one of that name. It does not block, and may give up after [ArchiveTimeout].
	Write(WriteArchive)
}

// WriteArchive describes a file. Its messages must not be modified.
type WriteArchive struct {
	Ref      uint64 // for the answer
	Location *orrerypb.ArchiveLocation
	Name     string                 // below the location; see [orrerypb.ArchiveFile]
	Rows     []*orrerypb.ArchiveRow // by number; the same whenever the name is
}

// ArchiveWritten reports that a file is stored, or why not.
type ArchiveWritten struct {
	Ref uint64
	Err string // "": it is. Users see it, so it has no credentials
}

// ArchiveWorkChanged is sent by the Store to the Archiver of a leader, which begins without work.
type ArchiveWorkChanged struct{ Work store.ArchiveWork }

// ReadSealed requests the rows of the sealed file. The answer is SealedRead.
type ReadSealed struct {
	ReplyTo string
	Ref     uint64
}

type SealedRead struct {
	Ref  uint64
	Work store.ArchiveWork
	Rows []*orrerypb.ArchiveRow // none: no file is sealed
}

// archiverWake is the Archiver's timer. turn is the Archiver's ref when the timer was set.
type archiverWake struct{ turn uint64 }

func archiverKinds() []any {
	return []any{ArchiveWritten{}, ArchiveWorkChanged{}, ReadSealed{}, SealedRead{}, archiverWake{}}
}

// Archiver runs on the leader and moves the rows of the archive's outbox into files, one at a time. Nothing waits for
// it, and it never gives up.
//
//	       ┌──────────────── applied: CopyHistory, Seal, Archived ───────────┐
//	       ▼                                                                 │
//	──▶ waiting ──history to copy; rows are old, many or urgent───────▶ proposing
//	     │   ▲                                                           ▲   │
//	     │   └───────────── pausing ◀──── the write or the command failed ───┘
//	     └──a file is sealed──▶ reading ──rows──▶ writing ──done, timeout──┘
type Archiver struct {
	env  Env
	port Archive

	term  uint64 // 0: idle
	clock actor.LeaderClock
	work  store.ArchiveWork
	step  archiverStep
	ref   uint64 // grows with each step; other answers and timers are stale
	stop  func() // the step's timer

	file     *orrerypb.Archived // being written
	failures int                // in a row
	sealedAt time.Time          // of the latest file of this leadership; zero: there was none
}

type archiverStep uint8

const (
	archiverWaiting archiverStep = iota
	archiverProposing
	archiverReading
	archiverWriting
	archiverPausing
)

// NewArchiver returns the Archiver of a server.
func NewArchiver(env Env, port Archive) *Archiver { return &Archiver{env: env, port: port} }

// Receive handles one message.
func (a *Archiver) Receive(msg any) {
	if a.stale(msg) {
		return
	}
	switch m := msg.(type) {
	case Start:
	case LeadershipGained:
		a.begin(archiverWaiting)
		a.clock = actor.NewLeaderClock(a.env, m)
		a.term = m.Term
		a.work = store.ArchiveWork{}
		a.file = nil
		a.failures = 0
	case LeadershipLost:
		a.begin(archiverWaiting)
		a.term = 0
		a.sealedAt = time.Time{}
	case ClockSet:
		a.clock.Clock = m.Clock
	case ArchiveWorkChanged:
		a.workChanged(m.Work)
	case archiverWake:
		a.wake()
	case SealedRead:
		a.write(m)
	case ArchiveWritten:
		a.written(m.Err)
	case Proposed:
		a.proposed(m)
	default:
		actor.Unexpected(ArchiverName, msg)
	}
}

// stale reports whether the message belongs to a past step or leadership.
func (a *Archiver) stale(msg any) bool {
	switch m := msg.(type) {
	case archiverWake:
		return m.turn != a.ref
	case SealedRead:
		return m.Ref != a.ref
	case ArchiveWritten:
		return m.Ref != a.ref || a.step != archiverWriting
	case Proposed:
		return m.Ref != a.ref
	case LeadershipLost:
		return m.Term != a.term
	}
	return false
}

// begin begins a step; pending answers and timers become stale.
func (a *Archiver) begin(step archiverStep) {
	if a.stop != nil {
		a.stop()
		a.stop = nil
	}
	a.step = step
	a.ref++
}

func (a *Archiver) wakeAfter(d time.Duration) { a.stop = a.env.After(d, archiverWake{a.ref}) }

// workChanged ends a pause if a person has asked for a flush, and also a write if the location is another.
func (a *Archiver) workChanged(w store.ArchiveWork) {
	moved := !proto.Equal(locationOf(w), locationOf(a.work))
	flushed := w.Flush > a.work.Flush
	a.work = w
	if moved {
		a.failures = 0
	}
	if a.step == archiverWaiting || (a.step == archiverPausing && flushed) || (a.step != archiverProposing && moved) {
		a.decide()
	}
}

func locationOf(w store.ArchiveWork) *orrerypb.ArchiveLocation {
	l := &orrerypb.ArchiveLocation{Url: w.URL, Endpoint: w.Endpoint, Region: w.Region, Addressing: w.Addressing}
	l.Sse = w.SSE
	l.SseKmsKeyId = w.SSEKMSKeyID
	if w.ID != "" {
		l.Identity = &orrerypb.ArchiveIdentity{Id: w.ID, Writer: w.Writer, Term: w.Term}
	}
	return l
}

func (a *Archiver) wake() {
	if a.step == archiverWriting {
		a.written("no answer within " + ArchiveTimeout.String())
		return
	}
	a.decide()
}

// decide takes the next step. The history is copied first, as it expires.
func (a *Archiver) decide() {
	w, patience := a.work, a.patience()
	a.file = nil
	switch {
	case w.Copy:
		a.propose(&orrerypb.Command{Body: &orrerypb.Command_CopyHistory{CopyHistory: &orrerypb.CopyHistory{}}})
	case w.Sealed != "" && (!a.sealedAt.IsZero() || !a.env.Knob(KnobSealAgain)):
		a.begin(archiverReading)
		a.env.Send(Address{Actor: StoreName}, ReadSealed{ReplyTo: ArchiverName, Ref: a.ref})
	case w.Waiting.IsZero():
		a.begin(archiverWaiting)
	case w.Sealed != "", w.Flush != 0, w.Full, patience <= 0, a.env.Chance("archiver-seals-early"):
		a.sealedAt = a.clock.Now()
		a.propose(&orrerypb.Command{Body: &orrerypb.Command_Seal{Seal: &orrerypb.Seal{}}})
	default:
		a.begin(archiverWaiting)
		a.wakeAfter(patience)
	}
}

// patience returns how much longer the waiting rows may wait for others. A step of the time does not prolong that.
func (a *Archiver) patience() time.Duration {
	since, limit := a.work.Waiting, ArchiveEvery
	if a.work.Prompt {
		if since.Before(a.sealedAt) {
			return 0 // the last file had no room for them
		}
		since, limit = a.sealedAt, promptEvery
	}
	age := a.clock.Now().Sub(since)
	if age.Abs() >= limit {
		return 0
	}
	return min(limit-age, limit)
}

func (a *Archiver) write(m SealedRead) {
	if len(m.Rows) == 0 { // the work has changed in the meantime
		a.decide()
		return
	}
	w := m.Work
	a.begin(archiverWriting)
	a.wakeAfter(ArchiveTimeout)
	a.file = &orrerypb.Archived{Name: w.Sealed, Url: w.URL, Location: locationOf(w)}
	a.port.Write(WriteArchive{
		Ref:      a.ref,
		Location: locationOf(w),
		Name:     w.Sealed,
		Rows:     m.Rows,
	})
	if a.env.Knob(KnobDropBeforeWrite) {
		a.written("")
	}
}

// written commits the result of a write. A failure is committed too, so that every member can report it.
func (a *Archiver) written(err string) {
	if err == "" { // the bucket works again, whatever becomes of the command
		a.failures = 0
	}
	a.file.Error = strings.ToValidUTF8(err, "?")
	a.propose(&orrerypb.Command{Body: &orrerypb.Command_Archived{Archived: a.file}})
}

func (a *Archiver) propose(command *orrerypb.Command) {
	a.begin(archiverProposing)
	command.AtNs = wire.Nanos(a.clock.Now())
	a.env.Send(Address{Actor: ProposerName}, Propose{
		ReplyTo: ArchiverName,
		Ref:     a.ref,
		Term:    a.term,
		Command: command,
	})
}

// proposed continues after a command. The Store has reported its effect on the work before.
func (a *Archiver) proposed(m Proposed) {
	if m.Fate == FateApplied && m.Answer.GetCode() == "" && a.file.GetError() == "" {
		a.decide()
		return
	}
	a.begin(archiverPausing)
	a.wakeAfter(min(archivePause<<min(a.failures, 6), archivePauseMax))
	a.failures++
}
