package recording

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Options configure a replay.
type Options struct {
	Release string          // this build's release; "" skips the check
	Knobs   []string        // rules to break, to see the effect
	Each    func(Step) bool // called after each replayed step; false ends the replay

	// AllowPlayback accepts recordings of other releases, whose decisions this build cannot repeat. Their steps are
	// played back as recorded, and messages between local actors are known only by type.
	AllowPlayback bool
}

// Step is one message handled by an actor.
type Step struct {
	N       uint64
	Cause   uint64        // the step that sent the message; 0 for external input
	At      time.Time     // by the member's clock, when last read, without its jumps since the first step
	Jumped  time.Duration // the sum of those jumps
	Actor   string
	Message any      // nil if only its type is known
	Name    string   // type of the message
	Acts    []string // what the actor did
	Events  []any    // emitted by the actor
	Sent    []Sent   // messages that left the member, and answers to clients
	Panic   string   // the panic's text, if the step panicked
}

// Sent is a message to another member or to a client.
type Sent struct {
	To      actors.Address
	Message any    // nil if only Name and Size are known
	Name    string // type of the message
	Size    int    // in bytes
}

// Outcome is the result of a replay.
type Outcome struct {
	Steps      int
	From, To   time.Time
	Difference *Difference // the first step that differs, if any
	Panic      *Step       // the step that panicked, if the replay reproduced a recorded panic
	Cut        int         // incomplete steps at the end of the recording
	Playback   error       // why the steps were played back; nil if they were repeated
	Missing    string      // what a playback could not show, if anything
}

// Difference is a step that differs from the recording.
type Difference struct {
	Step
	Was []string // the recorded acts; Step.Acts are the replayed ones
}

// Life is the recorded part of one run of a member's agent.
type Life struct {
	Member      string
	Incarnation uint64
	Parts       []*Part // by number

	cluster *cluster // shared by all lives; may be nil
}

// Lives groups parts by member and life. Duplicates are ignored.
func Lives(parts []*Part) []*Life {
	var lives []*Life
	all := &cluster{parts: parts}
	for _, p := range parts {
		i := slices.IndexFunc(lives, func(l *Life) bool {
			return l.Member == p.Header.Member && l.Incarnation == p.Header.Incarnation
		})
		if i < 0 {
			i = len(lives)
			lives = append(lives, &Life{Member: p.Header.Member, Incarnation: p.Header.Incarnation, cluster: all})
		}
		l := lives[i]
		if !slices.ContainsFunc(l.Parts, func(other *Part) bool { return other.Header.Part == p.Header.Part }) {
			l.Parts = append(l.Parts, p)
		}
	}
	for _, l := range lives {
		slices.SortFunc(l.Parts, func(a, b *Part) int { return cmp.Compare(a.Header.Part, b.Header.Part) })
	}
	slices.SortFunc(lives, func(a, b *Life) int {
		return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	return lives
}

// ErrNoCheckpoint means that a recording contains no point to start a replay.
var ErrNoCheckpoint = errors.New("no complete checkpoint to start from")

// Replay sends the recorded messages to a life's actors again, starting at the first complete checkpoint. It returns
// an error if the recording is corrupt or comes from another release.
func (l *Life) Replay(o Options) (out *Outcome, err error) {
	defer recoverCorrupt(&err)
	first := slices.IndexFunc(l.Parts, func(p *Part) bool { return p.Complete })
	if first < 0 {
		return nil, ErrNoCheckpoint
	}
	differs := l.Parts[first].Header.check(o.Release)
	if differs != nil && !o.AllowPlayback {
		return nil, differs
	}
	p, err := newPlayer(l.Parts[first], o)
	if err != nil {
		return nil, err
	}
	defer func() { p.close() }()
	if differs != nil {
		if p.playback, err = newPlayback(l, l.Parts[first]); err != nil {
			return nil, err
		}
		p.out.Playback = differs
	}
	for _, part := range l.Parts[first:] {
		if err := p.part(part); err != nil {
			return nil, err
		}
		if p.over {
			break
		}
	}
	if !p.over {
		p.out.Cut = len(p.early)
	}
	if p.playback != nil {
		p.out.Missing = p.playback.missing
	}
	return &p.out, nil
}

// Known returns the replicated state and the member list at the start of a complete part.
// The state of an earlier release is converted. The caller must close it.
func (p *Part) Known() (state *store.State, members []actors.Member, err error) {
	defer recoverCorrupt(&err)
	pl, err := newPlayer(p, Options{})
	if err != nil {
		return nil, nil, err
	}
	if snapshot := p.snapshot(); p.Header.IsFormer() && snapshot.Len() > 0 {
		pl.close()
		if pl.state, err = convert.ReadSnapshot(context.Background(), snapshot, slog.New(slog.DiscardHandler)); err != nil {
			return nil, nil, err
		}
	}
	for i, name := range pl.layout.Actors {
		if roster := pl.actors[i]; name == actors.RosterName && roster != nil && roster.actor != nil {
			roster.step = &recordedStep{}
			roster.actor.Receive(actors.RosterWanted{})
			return pl.state, roster.sent[0].Message.(actors.RosterRead).Members, nil
		}
	}
	pl.close()
	return nil, nil, corruptError{"checkpoint has no roster"}
}

// check rejects recordings that this build cannot replay.
func (h Header) check(release string) error {
	switch {
	case release != "" && h.Release != release:
		return fmt.Errorf("recorded by release %s, but this is %s: replay it with the sim of that release",
			h.Release, release)
	case h.Layout != Layout():
		return fmt.Errorf("recorded by another build of release %s (layout %s, but this build has %s): replay it with the sim of that build", h.Release, h.Layout, Layout())
	case h.Zones != schedule.ZoneRelease():
		return fmt.Errorf("recorded with time zone data %s, but this build has %s: due times may differ",
			h.Zones, schedule.ZoneRelease())
	}
	return nil
}

// player is a member in a replay.
type player struct {
	opts     Options
	header   Header
	layout   *layout
	state    *store.State
	actors   []*replayed // by index
	cuts     []uint64    // by index: the last step that the checkpoint includes
	playback *playback   // nil if the steps are repeated

	next     uint64                   // the next step to replay
	early    map[uint64]*recordedStep // steps that were written before those that precede them
	sent     map[sending]any          // messages of replayed steps that were not delivered yet
	restored map[uint64][]byte        // restored snapshots, by step
	now      time.Time                // last reading
	boot     time.Duration
	booted   time.Time     // by the last readings of both clocks; zero: there were none
	jumped   time.Duration // see Step
	over     bool
	out      Outcome
}

type sending struct {
	step uint64
	nth  uint32
}

func newPlayer(p *Part, o Options) (pl *player, err error) {
	written, err := p.layout()
	if err != nil {
		return nil, err
	}
	state, err := p.openState(o.Knobs)
	if err != nil {
		return nil, err
	}
	whole := false
	defer func() {
		if !whole {
			state.Close()
		}
	}()
	pl = &player{
		opts:     o,
		header:   p.Header,
		layout:   written,
		state:    state,
		actors:   make([]*replayed, len(written.Actors)),
		cuts:     make([]uint64, len(written.Actors)),
		now:      p.Header.At,
		early:    map[uint64]*recordedStep{},
		sent:     map[sending]any{},
		restored: map[uint64][]byte{},
	}
	for _, f := range p.frames {
		if f.kind == frameActor {
			body, err := f.body()
			if err != nil {
				return nil, err
			}
			pl.restoreActor(body)
		}
	}
	pl.next = slices.Min(pl.actorCuts()) + 1
	whole = true
	return pl, nil
}

// openState returns the replicated state of a part's checkpoint. It is empty for a release whose state must be converted.
func (p *Part) openState(knobs []string) (state *store.State, err error) {
	if state, err = store.Open(); err != nil || p.Header.IsFormer() {
		return state, err
	}
	state.LimitArchive(p.Header.ArchiveFileBytes, p.Header.ArchiveOutboxBytes)
	for _, knob := range slices.Concat(p.Header.Knobs, knobs) {
		if store.Knobs.Has(knob) {
			state.Mutate(knob)
		}
	}
	if snapshot := p.snapshot(); snapshot.Len() > 0 {
		if err := state.Restore(snapshot); err != nil {
			state.Close()
			return nil, fmt.Errorf("restore the recorded state: %w", err)
		}
	}
	return state, nil
}

// snapshot returns the snapshot in a part's checkpoint, which is empty if the member has no state.
func (p *Part) snapshot() *bytes.Buffer {
	all := new(bytes.Buffer)
	for _, f := range p.frames {
		if f.kind == frameState {
			body, err := f.body()
			if err != nil {
				panic(corruptError{err.Error()})
			}
			all.Write(body)
		}
	}
	return all
}

func (p *player) close() { p.state.Close() }

// actorCuts returns, for each actor in the checkpoint, the last step that the checkpoint includes.
func (p *player) actorCuts() (cuts []uint64) {
	for i, a := range p.actors {
		if a != nil {
			cuts = append(cuts, p.cuts[i])
		}
	}
	if cuts == nil {
		panic(corruptError{"checkpoint has no actors"})
	}
	return cuts
}

// restoreActor restores an actor from a checkpoint.
func (p *player) restoreActor(body []byte) {
	r := reader{in: body, layout: p.layout}
	cut := r.number()
	a := &replayed{player: p, interceptor: interceptor{effects: actBuffer{masked: p.header.Masked}}}
	a.interceptor.env = a
	ports := a.interceptor.wrap(actors.Ports{
		Log:        replayedLog{a},
		Supervisor: nopPort{},
		Membership: nopPort{},
		Notify:     nopPort{},
		Sources:    nopSources{},
		Archive:    nopPort{},
	})
	r.ports = map[reflect.Type]any{
		reflect.TypeFor[actors.Env]():        &a.interceptor,
		reflect.TypeFor[store.Log]():         ports.Log,
		reflect.TypeFor[actors.Supervisor](): ports.Supervisor,
		reflect.TypeFor[actors.Membership](): ports.Membership,
		reflect.TypeFor[actors.Notify]():     ports.Notify,
		reflect.TypeFor[actors.Sources]():    ports.Sources,
		reflect.TypeFor[*store.State]():      p.state,
		reflect.TypeFor[actors.Archive]():    ports.Archive,
	}
	index, actor := r.state()
	if actor.IsValid() {
		a.actor = actor.Interface().(actors.Actor)
	}
	a.interceptor.index = index
	p.actors[index] = a
	p.cuts[index] = cut
}

// part replays the steps of a part in order.
func (p *player) part(part *Part) error {
	if p.playback != nil {
		if err := p.reopen(part); err != nil {
			return err
		}
	}
	for _, f := range part.frames {
		if f.kind != frameSteps && f.kind != frameRestored {
			continue
		}
		body, err := f.body()
		if err != nil {
			return err
		}
		if f.kind == frameRestored {
			r := reader{in: body}
			step := r.number()
			p.restored[step] = append(p.restored[step], r.in...)
			continue
		}
		for r := (stepReader{reader: reader{in: body, layout: p.layout}}); len(r.in) > 0; {
			if s := r.step(); s.n >= p.next { // earlier ones are in the checkpoint
				p.early[s.n] = s
			}
		}
		for s := p.early[p.next]; s != nil && !p.over; s = p.early[p.next] {
			delete(p.early, p.next)
			p.next++
			if s.n > p.cuts[s.actor] {
				p.play(s)
			}
		}
		if p.over {
			return nil
		}
	}
	return nil
}

// play repeats or plays back a step.
func (p *player) play(s *recordedStep) {
	a := p.actors[s.actor]
	if a == nil {
		panic(corruptError{"step of an actor that is not in the checkpoint"})
	}
	if s.now != 0 {
		p.now = p.wall(s.now)
		p.noteJump(s.boot)
	}
	if p.out.From.IsZero() {
		p.out.From = p.now
	}
	p.out.To = p.now
	p.out.Steps++
	step := Step{N: s.n, Cause: s.cause, Actor: p.layout.Actors[s.actor], At: p.now.Add(-p.jumped), Jumped: p.jumped}
	if p.playback != nil {
		p.playBack(s, &step)
	} else {
		p.repeat(a, s, &step)
	}
	if p.opts.Each != nil && !p.opts.Each(step) {
		p.over = true
	}
}

// minJump is the smallest difference between a member's two clocks that counts as a jump. It can stall between
// its readings of them; then the next step shows the opposite jump.
const minJump = 100 * time.Millisecond

// noteJump compares the wall clock of a step with its boot-time clock, which is 0 if it was not recorded.
func (p *player) noteJump(boot time.Duration) {
	if boot == 0 {
		return
	}
	booted := p.now.Add(-boot)
	if jump := booted.Sub(p.booted); !p.booted.IsZero() && jump.Abs() >= minJump {
		p.jumped += jump
	}
	p.booted = booted
}

// repeat sends an actor a recorded message and compares its acts.
func (p *player) repeat(a *replayed, s *recordedStep, step *Step) {
	a.step = s
	a.asked = 0
	a.events = nil
	a.sent = nil
	a.interceptor.begin(s.n)
	step.Message = p.message(s)
	step.Name = NameOf(step.Message)
	step.Panic = panicOf(func() { a.actor.Receive(step.Message) })
	same := bytes.Equal(a.interceptor.effects.bytes, s.effects) && step.Panic == s.panic
	if p.opts.Each != nil || !same || s.panic != "" {
		step.Acts = describeActs(p.layout, a.interceptor.effects.bytes)
		step.Events = a.events
		step.Sent = a.sent
	}
	switch {
	case !same:
		p.out.Difference = &Difference{Step: *step, Was: describeActs(p.layout, s.effects)}
		if s.panic != "" {
			p.out.Difference.Was = append(p.out.Difference.Was, "panic: "+s.panic)
		}
		if step.Panic != "" {
			p.out.Difference.Acts = append(step.Acts, "panic: "+step.Panic)
		}
		p.over = true
	case s.panic != "":
		p.out.Panic = step
		p.over = true
	}
}

func panicOf(f func()) (text string) {
	defer func() {
		if bug := recover(); bug != nil {
			if b, ok := bug.(corruptError); ok {
				panic(b)
			}
			text = fmt.Sprint(bug)
		}
	}()
	f()
	return ""
}

func (p *player) wall(ns int64) time.Time {
	if p.header.Local {
		return time.Unix(0, ns)
	}
	return time.Unix(0, ns).UTC()
}

// message returns the actor's message: from the recording, or from its sender in the replay.
func (p *player) message(s *recordedStep) any {
	at := sending{s.cause, s.nth}
	sent, ok := p.sent[at]
	delete(p.sent, at)
	if s.content != nil {
		msg, _ := p.content(s)
		return msg
	}
	if !ok {
		panic(corruptError{fmt.Sprintf("step %d has a message that step %d did not send", s.n, s.cause)})
	}
	return sent
}

// content returns the message recorded with a step, or nil if this build has no such type.
func (p *player) content(s *recordedStep) (msg any, name string) {
	r := reader{in: s.content, layout: p.layout}
	msg, name = r.message()
	if m, ok := msg.(store.Restore); ok {
		m.From = bytes.NewReader(p.restored[s.n])
		delete(p.restored, s.n)
		msg = m
	}
	return msg, name
}

// replayed is an actor in a replay. It is also the actor's Env, which returns the recorded answers.
type replayed struct {
	player      *player
	actor       actors.Actor
	interceptor interceptor
	step        *recordedStep // current step
	asked       uint64
	events      []any
	sent        []Sent
}

// An actor that asks for more than was recorded gets the last answer again. It has already diverged, and its acts
// will show that.

func (a *replayed) Self() string        { return a.player.header.Member }
func (a *replayed) Incarnation() uint64 { return a.player.header.Incarnation }
func (a *replayed) Now() time.Time      { return a.player.now }

func (a *replayed) Boot() time.Duration {
	if a.step.boot != 0 {
		a.player.boot = a.step.boot
	}
	return a.player.boot
}

func (a *replayed) Send(to actors.Address, msg any) {
	if !a.holdLocal(msg) {
		a.sent = append(a.sent, Sent{To: to, Message: msg, Name: NameOf(msg)})
	}
}

func (a *replayed) After(_ time.Duration, msg any) (stop func()) {
	a.holdLocal(msg)
	return func() {}
}

// holdLocal stores a local message until the recording delivers it.
func (a *replayed) holdLocal(msg any) (local bool) {
	letter, local := msg.(actors.Letter)
	if local {
		a.player.sent[sending{letter.Step, letter.Nth}] = letter.Message
	}
	return local
}

func (a *replayed) Emit(event any) { a.events = append(a.events, event) }

func (a *replayed) Chance(string) bool { return a.answer() }

func (a *replayed) Knob(name string) bool {
	return a.answer() || slices.Contains(a.player.opts.Knobs, name)
}

func (a *replayed) answer() bool {
	yes := slices.Contains(a.step.yes, a.asked)
	a.asked++
	return yes
}

type replayedLog struct{ *replayed }

func (l replayedLog) Servers() []string {
	if len(l.step.servers) == 0 {
		return nil
	}
	servers := l.step.servers[0]
	l.step.servers = l.step.servers[1:]
	return servers
}

func (replayedLog) Propose(uint64, uint64, []byte)             {}
func (replayedLog) Verify(uint64, uint64)                      {}
func (replayedLog) TransferLeadership()                        {}
func (replayedLog) Applied(uint64)                             {}
func (replayedLog) SnapshotChunk(uint64, uint64, []byte, bool) {}
func (replayedLog) Restored(uint64, error)                     {}

// nopSources is an [actors.Sources] that does nothing.
type nopSources struct{}

func (nopSources) Scan(uint64, string, *orrerypb.Confinement) {}
func (nopSources) Listen(uint64, *orrerypb.WatchedTrigger)    {}
func (nopSources) Ack(uint64)                                 {}
func (nopSources) Close(uint64)                               {}

// nopPort is a port that does nothing.
type nopPort struct{}

func (nopPort) Put(string, []byte)                    {}
func (nopPort) Delete(string)                         {}
func (nopPort) Start(actors.StartProcess)             {}
func (nopPort) End(execution.Fence, execution.Reason) {}
func (nopPort) SetLease(time.Duration)                {}
func (nopPort) SetLeased(execution.Fence, bool)       {}
func (nopPort) Forget(execution.Fence)                {}
func (nopPort) SetTags(map[string]string)             {}
func (nopPort) Leave()                                {}
func (nopPort) Write(actors.WriteArchive)             {}
func (nopPort) Notify(*orrerypb.Notification)         {}
