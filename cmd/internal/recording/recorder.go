// Package recording records the messages that a member's actors receive, and replays them so that the same actors
// make the same decisions again. Recordings are small: a message between local actors can be reconstructed from the
// step that sent it, so only external input, clock readings and a summary of each effect are stored. A replay starts
// at a checkpoint, which contains the complete state of all actors.
//
// Nothing depends on a recording, and a failing recorder never blocks the member.
package recording

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/pace"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/store"
)

// Sink stores what a recorder writes.
type Sink interface {
	// Part starts a new part of the recording. A part can be replayed without the earlier ones, so those may be
	// deleted, oldest first.
	Part() error

	// Write receives complete frames. It may be slow, and is never called concurrently.
	io.Writer
}

// Config identifies the recorded life, which is one run of a member's agent.
type Config struct {
	Member      string
	Incarnation uint64
	Release     string
	Knobs       []string // rules of the state that a simulation breaks on purpose
	Sink        Sink
}

// Recorder records one life of a member's actors.
type Recorder struct {
	cfg   Config
	ports actors.Ports
	steps atomic.Uint64 // numbers the messages of all actors

	started chan struct{} // closed once all actors exist
	actors  []*recorded
	cuts    [16]atomic.Uint64 // by actor: the last step that the current checkpoint includes

	buffer       stepBuffer
	checkpointMu sync.Mutex // allows one checkpoint at a time

	// Actors may block on this mutex, so it must not be held while waiting for an actor.
	writeMu sync.Mutex
	spare   []byte
	packed  []byte // buffers reused for each frame
	framed  []byte
	part    uint64 // 0: none yet
	holding bool   // steps wait for the next part
	failed  error  // the sink's error; recording has stopped
}

// stepBuffer holds recorded steps until they are flushed.
type stepBuffer struct {
	mu      sync.Mutex
	out     []byte
	step    uint64
	now     int64
	boot    int64
	dropped bool // overflowed: steps are dropped until the next checkpoint
}

// maxBuffered limits the data buffered for a slow sink to a few seconds of a busy member.
const maxBuffered = 16 << 20

// New returns a recorder for one life. Recording starts with [Recorder.Actors].
func New(cfg Config) *Recorder { return &Recorder{cfg: cfg, started: make(chan struct{})} }

// Actors is like [actors.Ports.Actors], but the actors it returns are recorded.
func (r *Recorder) Actors(p actors.Ports) []actors.Named {
	r.ports = p
	all := p.Actors()
	for i, plain := range all {
		if plain.Name == actors.ComparerName {
			// The Comparer decides by hashes, which masking changes; its messages are recorded like those of a port.
			continue
		}
		index, ok := indexOf(plain.Name)
		if !ok {
			panic("recording: no number for actor " + plain.Name)
		}
		a := &recorded{recorder: r, interceptor: interceptor{index: index}}
		r.actors = append(r.actors, a)
		all[i].New = func(env actors.Env) actors.Actor {
			a.env = env
			a.mu.Lock()
			a.actor = a.wrap(p).Actors()[i].New(&a.interceptor)
			a.mu.Unlock()
			if i == len(all)-1 {
				r.begin()
			}
			return a
		}
	}
	return all
}

// recorded wraps an actor and records its steps.
type recorded struct {
	recorder *Recorder
	actor    actors.Actor
	interceptor

	mu      sync.Mutex // held while the actor handles a message or is saved
	content writer     // of the current message
	origin  origin
}

// origin says where the current message came from.
type origin struct {
	local  bool // from a local actor or a timer
	letter actors.Letter
}

// Receive handles and records one message.
func (a *recorded) Receive(msg any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.begin(a.recorder.steps.Add(1))
	msg = a.unwrap(msg)
	if !a.origin.local || a.origin.letter.From == a.index {
		a.Now() // timestamps the step, because time has passed since the last one
	}
	defer a.end()
	a.actor.Receive(msg)
}

// unwrap returns the bare message, and records its content if a replay cannot reconstruct it.
func (a *recorded) unwrap(msg any) any {
	a.origin = origin{}
	a.content.out = a.content.out[:0]
	if letter, ok := msg.(actors.Letter); ok {
		a.origin.local = true
		a.origin.letter = letter
		letter.Message, msg = nil, letter.Message
		if letter.Step > a.recorder.cuts[letter.From].Load() {
			return msg
		}
	}
	switch m := msg.(type) {
	case store.Committed:
		m.Local = nil // duplicates Entry
		a.write(m)
		return msg
	case store.Restore:
		from := m.From
		m.From = nil
		a.write(m)
		m.From = io.TeeReader(from, &restoring{recorder: a.recorder, step: a.step})
		return m
	}
	a.write(msg)
	return msg
}

func (a *recorded) write(msg any) {
	a.content.message(msg)
	if a.content.err != nil { // a type missing from actors.Kinds: the step cannot be replayed
		a.content = writer{out: a.content.out[:0]}
	}
	clear(a.content.seen)
}

// Bits for the optional fields of a step.
const (
	hasLetter = 1 << iota
	hasContent
	hasOwn // only in recordings of earlier releases, which omitted the entries that the member had proposed
	hasNow
	hasBoot
	hasYes
	hasServers
	hasPanic
)

// end writes the step to the buffer. If the actor panics, the step is saved to disk first.
func (a *recorded) end() {
	bug := recover()
	t := &a.recorder.buffer
	t.mu.Lock()
	t.add(a, bug)
	t.mu.Unlock()
	if bug != nil {
		a.recorder.Flush() // the panic matters more than a flush error
		panic(bug)
	}
}

func (b *stepBuffer) add(a *recorded, bug any) {
	if len(b.out) > maxBuffered {
		b.dropped = true
	}
	if b.dropped {
		return
	}
	has, o := 0, &a.origin
	for _, field := range [...]struct {
		has bool
		bit int
	}{
		{o.local, hasLetter}, {len(a.content.out) > 0, hasContent}, {!a.now.IsZero(), hasNow}, {a.hasBoot, hasBoot},
		{len(a.yes) > 0, hasYes}, {len(a.servers) > 0, hasServers}, {bug != nil, hasPanic},
	} {
		if field.has {
			has |= field.bit
		}
	}
	out := append(b.out, a.index, byte(has))
	out = binary.AppendVarint(out, int64(a.step-b.step))
	b.step = a.step
	if o.local {
		out = append(appendNumber(out, a.step-o.letter.Step), o.letter.From)
		out = appendNumber(out, uint64(o.letter.Nth))
	}
	if has&hasNow != 0 {
		now := a.now.UnixNano()
		out = binary.AppendVarint(out, now-b.now)
		b.now = now
	}
	if a.hasBoot {
		out = binary.AppendVarint(out, int64(a.boot)-b.boot)
		b.boot = int64(a.boot)
	}
	if has&hasYes != 0 {
		out = appendNumber(out, uint64(len(a.yes)))
		for _, n := range a.yes {
			out = appendNumber(out, n)
		}
	}
	if has&hasServers != 0 {
		out = appendNumber(out, uint64(len(a.servers)))
		for _, servers := range a.servers {
			out = appendNumber(out, uint64(len(servers)))
			for _, name := range servers {
				out = appendText(out, name)
			}
		}
	}
	if bug != nil {
		out = appendText(out, fmt.Sprint(bug))
	}
	out = append(appendNumber(out, uint64(len(a.effects.bytes))), a.effects.bytes...)
	if has&hasContent != 0 {
		out = append(appendNumber(out, uint64(len(a.content.out))), a.content.out...)
	}
	b.out = out
}

func appendNumber(b []byte, n uint64) []byte { return binary.AppendUvarint(b, n) }

func appendText(b []byte, s string) []byte { return append(appendNumber(b, uint64(len(s))), s...) }

// take empties the buffer.
func (b *stepBuffer) take(spare []byte) (out []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	out = b.out
	b.out = spare[:0]
	b.step = 0
	b.now = 0
	b.boot = 0
	return out
}

// discard drops the buffered data and all later steps.
func (b *stepBuffer) discard() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.out = nil
	b.dropped = true
}

// dropping reports whether steps are being dropped.
func (b *stepBuffer) dropping() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.dropped
}

// setDropping sets whether steps are dropped, and returns the previous value.
func (b *stepBuffer) setDropping(now bool) (before bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before = b.dropped
	b.dropped = now
	return before
}

// Pending returns the number of bytes to flush.
func (r *Recorder) Pending() int {
	r.buffer.mu.Lock()
	defer r.buffer.mu.Unlock()
	return len(r.buffer.out)
}

// Flush writes the recorded data to the sink.
func (r *Recorder) Flush() error {
	r.writeMu.Lock()
	defer r.writeMu.Unlock()
	return r.flush()
}

func (r *Recorder) flush() error {
	if r.part == 0 || r.holding || r.failed != nil {
		return r.failed
	}
	out := r.buffer.take(r.spare)
	r.spare = out
	if len(out) == 0 {
		return nil
	}
	return r.frame(frameSteps, out)
}

func (r *Recorder) frame(kind byte, body []byte) error {
	if r.failed == nil {
		if n := s2.MaxEncodedLen(len(body)); cap(r.packed) < n {
			r.packed = make([]byte, n)
		}
		r.framed = appendFrame(r.framed[:0], kind, body, r.packed[:cap(r.packed)])
		_, r.failed = r.cfg.Sink.Write(r.framed)
		if cap(r.packed) > maxSpare {
			r.packed = nil
			r.framed = nil
		}
	}
	return r.failed
}

// maxSpare limits the buffers kept for the next frame. It is more than a busy second needs.
const maxSpare = 1 << 20

// begin writes the first checkpoint.
func (r *Recorder) begin() {
	if err := r.Checkpoint(); err != nil {
		r.writeMu.Lock()
		r.failed = err
		r.writeMu.Unlock()
	}
	close(r.started)
}

// ErrBusy means that no checkpoint is possible now, because the log is reading a snapshot of
// the state, or a long read is in progress.
var ErrBusy = errors.New("cannot take a checkpoint while the state is being read")

// pieceSize is how much state is read between two messages to the Store: about a millisecond's work.
const pieceSize = 256 << 10

// Checkpoint starts a new part of the recording with the current state of all actors. The actors keep running; each
// one pauses only while it is saved.
func (r *Recorder) Checkpoint() error { return r.checkpoint(context.Background(), pace.Pace{}) }

// checkpoint pauses between the pieces of the state, until ctx ends.
func (r *Recorder) checkpoint(ctx context.Context, p pace.Pace) error {
	r.checkpointMu.Lock()
	defer r.checkpointMu.Unlock()
	if err := r.hold(); err != nil {
		return err
	}
	dropped := r.buffer.setDropping(false)
	known, state, err := r.saveActors()
	if err != nil {
		r.buffer.setDropping(dropped)
		r.writeMu.Lock()
		defer r.writeMu.Unlock()
		r.holding = false
		return err
	}
	if state != nil {
		defer state.Close()
	}
	if err := r.nextPart(known); err != nil {
		return err
	}
	if err := r.writeState(ctx, state, p); err != nil {
		return err
	}
	r.writeMu.Lock()
	defer r.writeMu.Unlock()
	r.frame(frameComplete, nil)
	return r.frame(frameLayout, kinds().encoded)
}

// hold flushes the buffer and holds later steps back for the next part.
func (r *Recorder) hold() error {
	r.writeMu.Lock()
	defer r.writeMu.Unlock()
	err := r.flush()
	r.holding = true
	return err
}

func (r *Recorder) nextPart(known [][]byte) error {
	r.writeMu.Lock()
	defer r.writeMu.Unlock()
	r.holding = false
	r.part++
	r.failed = r.cfg.Sink.Part()
	if r.failed == nil {
		_, r.failed = r.cfg.Sink.Write(r.header())
	}
	for _, k := range known {
		r.frame(frameActor, k)
	}
	return r.failed
}

func (r *Recorder) header() []byte {
	h := Header{
		Release: r.cfg.Release, Layout: Layout(), Zones: schedule.ZoneRelease(),
		Member: r.cfg.Member, Incarnation: r.cfg.Incarnation, Part: r.part, Server: r.ports.Server, Knobs: r.cfg.Knobs,
		At: r.actors[0].env.Now(),
	}
	h.Local = h.At.Location() == time.Local
	if r.ports.State != nil {
		h.Offers = store.Version
		h.ArchiveFileBytes, h.ArchiveOutboxBytes = r.ports.State.ArchiveLimits()
	}
	return h.encode()
}

// saveActors encodes each actor and opens a snapshot of the Store's state. On failure nothing changes.
func (r *Recorder) saveActors() (known [][]byte, state *store.Snapshot, err error) {
	var before [len(r.cuts)]uint64
	for i := range r.cuts {
		before[i] = r.cuts[i].Load()
		r.cuts[i].Store(math.MaxUint64) // steps in the meantime are recorded with their content
	}
	for _, a := range r.actors {
		a.mu.Lock()
		w := writer{out: append(appendNumber(nil, r.steps.Load()), a.index)}
		w.value(reflect.ValueOf(a.actor))
		if err = w.err; err == nil {
			r.cuts[a.index].Store(r.steps.Load())
			if actorNames[a.index] == actors.StoreName {
				state = r.ports.State.Snapshot()
			}
		}
		a.mu.Unlock()
		if err != nil {
			break
		}
		known = append(known, w.out)
	}
	if err == nil {
		return known, state, nil
	}
	if state != nil {
		state.Close()
	}
	for i := range r.cuts {
		r.cuts[i].Store(before[i])
	}
	if errors.Is(err, errSnapshot) {
		err = ErrBusy
	}
	return nil, nil, err
}

// writeState writes the pieces of a snapshot, each between two messages to the Store.
func (r *Recorder) writeState(ctx context.Context, state *store.Snapshot, p pace.Pace) error {
	if state == nil {
		return nil
	}
	storeActor := r.actorOf(actors.StoreName)
	for {
		storeActor.mu.Lock()
		piece, last := state.Next(pieceSize)
		storeActor.mu.Unlock()
		r.writeMu.Lock()
		err := r.frame(frameState, piece)
		r.writeMu.Unlock()
		if err != nil || last {
			return err
		}
		p.Pause(ctx)
	}
}

func (r *Recorder) actorOf(name string) *recorded {
	for _, a := range r.actors {
		if actorNames[a.index] == name {
			return a
		}
	}
	return nil
}

// restoring records a snapshot while the Store reads it from the log.
type restoring struct {
	recorder *Recorder
	step     uint64
}

func (s *restoring) Write(piece []byte) (int, error) {
	s.recorder.writeMu.Lock()
	defer s.recorder.writeMu.Unlock()
	if s.recorder.part > 0 {
		// A recording error must not fail the restore.
		s.recorder.frame(frameRestored, append(appendNumber(nil, s.step), piece...))
	}
	return len(piece), nil
}
