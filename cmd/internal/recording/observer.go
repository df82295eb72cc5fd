package recording

import (
	"fmt"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file tells steps as they were recorded, without deciding again, for recordings of other
// releases. The log says the most: every release applies the entries of former ones as they did, or
// servers could not be upgraded one by one.

// Named is an event of which only the type is known.
type Named string

// cluster is what the recordings of all members together tell.
type cluster struct {
	parts   []*Part
	entries map[logged][]byte               // nil: nobody has asked
	runs    map[uint64]*orrerypb.RunAttempt // attempts by fence, as far as known
}

// logged identifies an entry of the log.
type logged struct{ index, term uint64 }

// teller tells the steps of one life.
type teller struct {
	*cluster
	names   map[sending]string // of messages within the member that were not delivered yet
	behind  bool               // an entry is unknown, so the state is of no use until the next checkpoint
	missing string
}

func newTeller(l *Life) *teller {
	all := l.cluster
	if all == nil {
		all = &cluster{parts: l.Parts}
	}
	if all.runs == nil {
		all.runs = map[uint64]*orrerypb.RunAttempt{}
	}
	return &teller{cluster: all, names: map[sending]string{}}
}

// entry returns an entry that its leader did not record. Its followers did.
func (c *cluster) entry(index, term uint64) (entry []byte, ok bool) {
	if c.entries == nil {
		c.entries = map[logged][]byte{}
		for _, p := range c.parts {
			c.collect(p)
		}
	}
	entry, ok = c.entries[logged{index, term}]
	return entry, ok
}

// collect takes the entries that a part contains.
func (c *cluster) collect(p *Part) {
	written, err := p.layout()
	if err != nil {
		return // whoever shows its life says so
	}
	for _, f := range p.frames {
		if f.kind != frameSteps {
			continue
		}
		body, err := f.body()
		if err != nil {
			return
		}
		for r := (stepReader{reader: reader{in: body, layout: written}}); len(r.in) > 0; {
			s := r.step()
			if s.content == nil || written.Actors[s.actor] != actors.StoreName {
				continue
			}
			content := reader{in: s.content, layout: written}
			if msg, _ := content.message(); msg != nil {
				if m, ok := msg.(store.Committed); ok {
					c.entries[logged{m.Index, m.Term}] = m.Entry
				}
			}
		}
	}
}

// reopen takes the state of a later part if an entry was missing before it.
func (p *player) reopen(part *Part) error {
	if !p.teller.behind || !part.Complete {
		return nil
	}
	state, err := part.openState(nil)
	if err != nil {
		return err
	}
	p.state.Close()
	p.state, p.teller.behind = state, false
	return nil
}

// tell says of a step what the recording does.
func (p *player) tell(s *taken, step *Step) {
	at := sending{s.cause, s.nth}
	step.Name, step.Panic = p.teller.names[at], s.panic
	delete(p.teller.names, at)
	switch {
	case s.content != nil:
		step.Message, step.Name = p.content(s)
	case s.own:
		step.Name = NameOf(store.Committed{})
		if entry, ok := p.teller.entry(s.index, s.term); ok {
			step.Message = store.Committed{Index: s.index, Term: s.term, Entry: entry}
		} else if p.teller.missing == "" {
			p.teller.missing = fmt.Sprintf("what happened to its jobs from entry %d of the log on: release %s recorded it on the other servers only. Give their recordings, too, or use the sim of that release",
				s.index, p.header.Release)
		}
	}
	if step.Name == "" {
		step.Name = "unknown" // a message that its release did not record
	}
	happened := p.follow(step)
	nth, fence := uint32(0), uint64(0)
	for _, d := range acted(p.layout, s.said) {
		step.Acts = append(step.Acts, d.text)
		switch d.act {
		case actSend, actDecide, actTimer:
			nth++
			p.teller.names[sending{s.n, nth}] = d.kind
		case actTransmit:
			step.Sent = append(step.Sent, Sent{To: actors.Address{Actor: d.texts[0], Member: d.texts[1]}, Name: d.kind, Size: int(d.numbers[0])})
		case actStart:
			fence = d.numbers[0]
			if step.Message == nil && p.teller.runs[fence] != nil {
				step.Message = p.teller.runs[fence]
			}
		case actProbe:
			step.Told = append(step.Told, actors.Probe(d.texts[0]))
		case actHash:
			if hash, ok := p.hashOf(d); ok {
				step.Told = append(step.Told, actors.StateHash{Index: d.numbers[0], Hash: hash, Restored: step.Name == NameOf(store.Restore{})})
			}
		case actEmit:
			event := p.emitted(step, d.kind, fence)
			if _, ok := event.(*orrerypb.Event); !ok {
				step.Told = append(step.Told, event)
			} else if len(happened) > 0 {
				step.Told, happened = append(step.Told, happened[0]), happened[1:]
			}
		}
	}
	if s.panic != "" {
		p.out.Panic, p.over = step, true
	}
}

// follow applies what a step does to the state, and returns the events.
func (p *player) follow(step *Step) (events []any) {
	switch m := step.Message.(type) {
	case store.Restore:
		p.teller.behind = p.state.Restore(m.From) != nil
	case *orrerypb.RunAttempt:
		p.teller.runs[m.GetAttempt().GetFence()] = m
	case store.Committed:
		if m.Index <= p.state.Index() {
			return nil
		}
		if p.teller.behind = p.teller.behind || m.Index != p.state.Index()+1; p.teller.behind {
			return nil
		}
		entry := &orrerypb.Entry{Term: m.Term}
		if len(m.Entry) > 0 {
			var err error
			if entry, err = wire.DecodeEntry(m.Entry); err != nil {
				panic(broken{fmt.Sprintf("entry %d: %v", m.Index, err)})
			}
		}
		_, happened := p.state.Apply(m.Index, m.Term, entry)
		for _, e := range happened {
			events = append(events, e)
			if e.GetKind() == store.EventAttemptAssigned {
				p.assigned(e)
			}
		}
	}
	return events
}

// assigned notes what an attempt runs. The order to start it is only in the recording if it went to
// another member.
func (p *player) assigned(e *orrerypb.Event) {
	fence := e.GetAttempt().GetFence()
	if p.teller.runs[fence] != nil {
		return
	}
	run := &orrerypb.RunAttempt{Attempt: e.GetAttempt(), Job: e.GetJob(), Uid: e.GetUid(), DueNs: e.GetDueNs(), Cause: e.GetCause()}
	for _, x := range p.state.Executions([]orrery.ExecutionID{orrery.ExecutionID(e.GetExecution())}) {
		run.Exclusive = x.Definition.Job.Delivery == orrery.DeliveryExclusive
	}
	p.teller.runs[fence] = run
}

// hashOf returns the hash of the state in an act. A masked recording lacks it, as its texts have
// another one.
func (p *player) hashOf(d done) (hash uint64, ok bool) {
	if !p.header.Masked {
		return d.numbers[1], true
	}
	return p.state.Hash(), !p.teller.behind && p.state.Index() == d.numbers[0]
}

// emitted returns an event, as far as it follows from the message and from what was done before.
func (p *player) emitted(step *Step, kind string, started uint64) any {
	switch kind {
	case NameOf(&orrerypb.Event{}):
		return (*orrerypb.Event)(nil)
	case NameOf(actors.AttemptBegun{}):
		if run := p.teller.runs[started]; run != nil {
			id, fence := wire.ToAttempt(run.GetAttempt())
			return actors.AttemptBegun{Attempt: id, Fence: fence, Job: run.GetJob()}
		}
	case NameOf(actors.AttemptEnded{}):
		m, _ := step.Message.(actors.ProcessEnded)
		if run := p.teller.runs[uint64(m.Fence)]; run != nil {
			id, fence := wire.ToAttempt(run.GetAttempt())
			return actors.AttemptEnded{Attempt: id, Fence: fence, Job: run.GetJob(), Result: m.Result}
		}
	}
	return Named(kind)
}
