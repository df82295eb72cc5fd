package recording

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Options are the options of a replay.
type Options struct {
	Release string          // of this build; "": whatever the recording says
	Knobs   []string        // rules to break, to see the effect
	Each    func(Step) bool // called after each replayed step; false ends the replay

	// Tell accepts recordings whose decisions this build cannot repeat, because another release
	// made them. Their steps are told as they were recorded: of messages between the actors of a
	// member only the names are known.
	Tell bool
}

// Step is one message handled by an actor.
type Step struct {
	N       uint64
	Cause   uint64    // the step that sent the message; 0: from outside
	At      time.Time // by the member's clock, when last read
	Actor   string
	Message any      // nil: only its name is known
	Name    string   // type of the message
	Acts    []string // what the actor did
	Told    []any    // emitted events
	Sent    []Sent   // messages that left the member, and answers to clients
	Panic   string   // the bug that it met; "": none
}

// Sent is a message to another member or to a client.
type Sent struct {
	To      actors.Address
	Message any    // nil: only the following is known
	Name    string // type of the message
	Size    int    // in bytes
}

// Outcome is the result of a replay.
type Outcome struct {
	Steps      int
	From, To   time.Time
	Difference *Difference // the first different step; nil: none
	Panic      *Step       // the recording ends with a bug, which the replay reproduced
	Cut        int         // incomplete steps at the end of the recording
	Told       error       // why the steps were told and not repeated; nil: they were repeated
	Missing    string      // what could not be told; "": nothing
}

// Difference is a step that differs from the recording.
type Difference struct {
	Step
	Was []string // the recorded acts; Step.Acts are the replayed ones
}

// Life is one life of a member's agent, as far as it was recorded.
type Life struct {
	Member      string
	Incarnation uint64
	Parts       []*Part // by number

	cluster *cluster // what all lives together know; nil: this one alone
}

// Lives groups parts by member and life. Duplicates are ignored.
func Lives(parts []*Part) []*Life {
	var lives []*Life
	all := &cluster{parts: parts}
	for _, p := range parts {
		i := slices.IndexFunc(lives, func(l *Life) bool { return l.Member == p.Header.Member && l.Incarnation == p.Header.Incarnation })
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
var ErrNoCheckpoint = errors.New("it has no complete checkpoint to start from")

// Replay sends the recorded messages to the actors of a life again, starting at the first
// complete checkpoint. The error means that it could not, because of another release or damage.
func (l *Life) Replay(o Options) (out *Outcome, err error) {
	defer caught(&err)
	first := slices.IndexFunc(l.Parts, func(p *Part) bool { return p.Complete })
	if first < 0 {
		return nil, ErrNoCheckpoint
	}
	differs := l.Parts[first].Header.check(o.Release)
	if differs != nil && !o.Tell {
		return nil, differs
	}
	p, err := newPlayer(l.Parts[first], o)
	if err != nil {
		return nil, err
	}
	defer func() { p.close() }()
	if differs != nil {
		p.teller = newTeller(l)
		p.out.Told = differs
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
	if p.teller != nil {
		p.out.Missing = p.teller.missing
	}
	return &p.out, nil
}

// Known returns what the member knew when the part began: the replicated state, which the
// caller must close, and the members. The part must be complete.
func (p *Part) Known() (state *store.State, members []actors.Member, err error) {
	defer caught(&err)
	pl, err := newPlayer(p, Options{})
	if err != nil {
		return nil, nil, err
	}
	for i, name := range pl.layout.Actors {
		if roster := pl.actors[i]; name == actors.RosterName && roster != nil && roster.actor != nil {
			roster.step = &taken{}
			roster.actor.Receive(actors.RosterWanted{})
			return pl.state, roster.sent[0].Message.(actors.RosterRead).Members, nil
		}
	}
	pl.close()
	return nil, nil, broken{"a checkpoint without a roster"}
}

// check rejects recordings that this build cannot replay.
func (h Header) check(release string) error {
	switch {
	case release != "" && h.Release != release:
		return fmt.Errorf("it was recorded by release %s, and this is %s: replay it with the sim of that release", h.Release, release)
	case h.Layout != Layout():
		return fmt.Errorf("it was recorded by another build of release %s (layout %s, and this one has %s): replay it with the sim of that build", h.Release, h.Layout, Layout())
	case h.Zones != orrery.ZoneRelease():
		return fmt.Errorf("it was recorded with time zones %s, and these are %s: due times may differ", h.Zones, orrery.ZoneRelease())
	}
	return nil
}

// player is a member in a replay.
type player struct {
	opts   Options
	header Header
	layout *layout
	state  *store.State
	actors []*played // by index
	cuts   []uint64  // likewise: the step after which the checkpoint saved it
	teller *teller   // nil: the steps are repeated

	next     uint64            // the next step to replay
	early    map[uint64]*taken // steps that were written before it
	sent     map[sending]any   // messages of replayed steps that were not delivered yet
	restored map[uint64][]byte // states from the log, by step
	now      time.Time         // last reading
	boot     time.Duration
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
		opts: o, header: p.Header, layout: written, state: state, actors: make([]*played, len(written.Actors)), cuts: make([]uint64, len(written.Actors)),
		now: p.Header.At, early: map[uint64]*taken{}, sent: map[sending]any{}, restored: map[uint64][]byte{},
	}
	for _, f := range p.frames {
		if f.kind == frameActor {
			body, err := f.body()
			if err != nil {
				return nil, err
			}
			pl.seat(body)
		}
	}
	pl.next, whole = slices.Min(pl.present())+1, true
	return pl, nil
}

// openState returns the replicated state of a part's checkpoint.
func (p *Part) openState(knobs []string) (state *store.State, err error) {
	if state, err = store.OpenAs(max(p.Header.Offers, 1)); err != nil {
		return nil, err
	}
	for _, knob := range slices.Concat(p.Header.Knobs, knobs) {
		if store.Knobs.Has(knob) {
			state.Mutate(knob)
		}
	}
	var pieces []io.Reader
	for _, f := range p.frames {
		if f.kind == frameState {
			body, err := f.body()
			if err != nil {
				state.Close()
				return nil, err
			}
			pieces = append(pieces, bytes.NewReader(body))
		}
	}
	if len(pieces) > 0 {
		if err := state.Restore(io.MultiReader(pieces...)); err != nil {
			state.Close()
			return nil, fmt.Errorf("the state in the recording: %w", err)
		}
	}
	return state, nil
}

func (p *player) close() { p.state.Close() }

// present returns, for each actor, the step after which the checkpoint saved it.
func (p *player) present() (cuts []uint64) {
	for i, a := range p.actors {
		if a != nil {
			cuts = append(cuts, p.cuts[i])
		}
	}
	if cuts == nil {
		panic(broken{"a checkpoint without actors"})
	}
	return cuts
}

// seat restores an actor from a checkpoint.
func (p *player) seat(body []byte) {
	r := reader{in: body, layout: p.layout}
	cut := r.number()
	a := &played{player: p, witness: witness{said: said{masked: p.header.Masked}}}
	a.witness.env = a
	ports := a.witness.witnessed(actors.Ports{Log: playedLog{a}, Disk: nothing{}, Supervisor: nothing{}, Membership: nothing{}, Notify: nothing{}})
	r.ports = map[reflect.Type]any{
		reflect.TypeFor[actors.Env](): &a.witness, reflect.TypeFor[store.Log](): ports.Log, reflect.TypeFor[store.Disk](): ports.Disk,
		reflect.TypeFor[actors.Supervisor](): ports.Supervisor, reflect.TypeFor[actors.Membership](): ports.Membership,
		reflect.TypeFor[actors.Notify](): ports.Notify, reflect.TypeFor[*store.State](): p.state,
	}
	index, actor := r.state()
	if actor.IsValid() {
		a.actor = actor.Interface().(actors.Actor)
	}
	a.witness.index = index
	p.actors[index], p.cuts[index] = a, cut
}

// part replays the steps of a part in order.
func (p *player) part(part *Part) error {
	if p.teller != nil {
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

// play repeats or tells a step.
func (p *player) play(s *taken) {
	a := p.actors[s.actor]
	if a == nil {
		panic(broken{"a step of an actor that is not there"})
	}
	if s.now != 0 {
		p.now = p.wall(s.now)
	}
	if p.out.From.IsZero() {
		p.out.From = p.now
	}
	p.out.To = p.now
	p.out.Steps++
	step := Step{N: s.n, Cause: s.cause, Actor: p.layout.Actors[s.actor], At: p.now}
	if p.teller != nil {
		p.tell(s, &step)
	} else {
		p.repeat(a, s, &step)
	}
	if p.opts.Each != nil && !p.opts.Each(step) {
		p.over = true
	}
}

// repeat sends an actor a recorded message and compares its acts.
func (p *player) repeat(a *played, s *taken, step *Step) {
	a.step, a.asked, a.told, a.sent = s, 0, nil, nil
	a.witness.begin(s.n)
	step.Message = p.message(s)
	step.Name = NameOf(step.Message)
	step.Panic = panicOf(func() { a.actor.Receive(step.Message) })
	same := bytes.Equal(a.witness.said.bytes, s.said) && step.Panic == s.panic
	if p.opts.Each != nil || !same || s.panic != "" {
		step.Acts, step.Told, step.Sent = told(p.layout, a.witness.said.bytes), a.told, a.sent
	}
	switch {
	case !same:
		p.out.Difference = &Difference{Step: *step, Was: told(p.layout, s.said)}
		if s.panic != "" {
			p.out.Difference.Was = append(p.out.Difference.Was, "panic: "+s.panic)
		}
		if step.Panic != "" {
			p.out.Difference.Acts = append(step.Acts, "panic: "+step.Panic)
		}
		p.over = true
	case s.panic != "":
		p.out.Panic, p.over = step, true
	}
}

func panicOf(f func()) (text string) {
	defer func() {
		if bug := recover(); bug != nil {
			if b, ok := bug.(broken); ok {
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
func (p *player) message(s *taken) any {
	at := sending{s.cause, s.nth}
	sent, ok := p.sent[at]
	delete(p.sent, at)
	if s.content != nil {
		msg, _ := p.content(s)
		return msg
	}
	if !ok {
		panic(broken{fmt.Sprintf("step %d has a message that step %d did not send", s.n, s.cause)})
	}
	return sent
}

// content returns the message that a step was recorded with. It is nil if this build has no such
// type.
func (p *player) content(s *taken) (msg any, name string) {
	r := reader{in: s.content, layout: p.layout}
	msg, name = r.message()
	if m, ok := msg.(store.Restore); ok {
		m.From = bytes.NewReader(p.restored[s.n])
		delete(p.restored, s.n)
		msg = m
	}
	return msg, name
}

// played is an actor in a replay, and its Env, which returns recorded answers.
type played struct {
	player  *player
	actor   actors.Actor
	witness witness
	step    *taken // current step
	asked   uint64
	told    []any
	sent    []Sent
}

// The Env of a replayed actor. If it asks for more than was recorded, it gets the last answer:
// it already behaves differently, which its acts will show.

func (a *played) Self() string        { return a.player.header.Member }
func (a *played) Incarnation() uint64 { return a.player.header.Incarnation }
func (a *played) Now() time.Time      { return a.player.now }

func (a *played) Boot() time.Duration {
	if a.step.boot != 0 {
		a.player.boot = a.step.boot
	}
	return a.player.boot
}

func (a *played) Send(to actors.Address, msg any) {
	if !a.keep(msg) {
		a.sent = append(a.sent, Sent{To: to, Message: msg, Name: NameOf(msg)})
	}
}

func (a *played) After(_ time.Duration, msg any) (stop func()) {
	a.keep(msg)
	return func() {}
}

// keep stores a message within the member until the recording delivers it.
func (a *played) keep(msg any) (inside bool) {
	letter, inside := msg.(actors.Letter)
	if inside {
		a.player.sent[sending{letter.Step, letter.Nth}] = letter.Message
	}
	return inside
}

func (a *played) Emit(event any) { a.told = append(a.told, event) }

func (a *played) Chance(string) bool { return a.answer() }

func (a *played) Knob(name string) bool {
	return a.answer() || slices.Contains(a.player.opts.Knobs, name)
}

func (a *played) answer() bool {
	yes := slices.Contains(a.step.yes, a.asked)
	a.asked++
	return yes
}

type playedLog struct{ *played }

func (l playedLog) Servers() []string {
	if len(l.step.servers) == 0 {
		return nil
	}
	servers := l.step.servers[0]
	l.step.servers = l.step.servers[1:]
	return servers
}

func (playedLog) Propose(uint64, uint64, []byte)             {}
func (playedLog) Verify(uint64, uint64)                      {}
func (playedLog) TransferLeadership()                        {}
func (playedLog) Applied(uint64)                             {}
func (playedLog) SnapshotChunk(uint64, uint64, []byte, bool) {}
func (playedLog) Restored(uint64, error)                     {}

// nothing is a port without any effect.
type nothing struct{}

func (nothing) Put(string, []byte)              {}
func (nothing) Delete(string)                   {}
func (nothing) Start(actors.StartProcess)       {}
func (nothing) End(orrery.Fence, orrery.Reason) {}
func (nothing) SetLease(time.Duration)          {}
func (nothing) SetLeased(orrery.Fence, bool)    {}
func (nothing) Forget(orrery.Fence)             {}
func (nothing) SetTags(map[string]string)       {}
func (nothing) Leave()                          {}
func (nothing) Notify(*orrerypb.Notification)   {}
