package recording

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file plays back recordings of other releases, whose decisions this build cannot repeat: it reports the steps
// as they were recorded. Most facts come from the log, which the store applies as that release did, or the
// converter if the release is older than the store's first version.

// Named stands for an event whose type is known but whose content is not.
type Named string

// cluster combines the recordings of all members.
type cluster struct {
	parts   []*Part
	entries map[entryID][]byte              // built on first use
	runs    map[uint64]*orrerypb.RunAttempt // the known attempts, by fence
	effects map[entryID]convert.Effect      // see formerLog
}

// entryID identifies a log entry.
type entryID struct{ index, term uint64 }

// playback is the state of playing back one life.
type playback struct {
	*cluster
	names   map[sending]string // types of the local messages that are not delivered yet
	stale   bool               // an entry is missing, so the state is unusable until the next checkpoint
	missing string
	former  *formerLog // nil: the player's state follows the log
}

func newPlayback(l *Life, first *Part) (*playback, error) {
	all := l.cluster
	if all == nil {
		all = &cluster{parts: l.Parts}
	}
	if all.runs == nil {
		all.runs, all.effects = map[uint64]*orrerypb.RunAttempt{}, map[entryID]convert.Effect{}
	}
	p := &playback{cluster: all, names: map[sending]string{}}
	if !first.Header.IsFormer() {
		return p, nil
	}
	p.former = &formerLog{cluster: all}
	return p, p.former.restore(first.snapshot())
}

// entry looks up an entry that its leader did not record in the followers' recordings.
func (c *cluster) entry(index, term uint64) (entry []byte, ok bool) {
	if c.entries == nil {
		c.entries = map[entryID][]byte{}
		for _, p := range c.parts {
			c.collect(p)
		}
	}
	entry, ok = c.entries[entryID{index, term}]
	return entry, ok
}

// collect indexes the log entries in a part.
func (c *cluster) collect(p *Part) {
	written, err := p.layout()
	if err != nil {
		return // replaying that life reports the error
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
					c.entries[entryID{m.Index, m.Term}] = m.Entry
				}
			}
		}
	}
}

// reopen loads a later part's state if an entry was missing before it.
func (p *player) reopen(part *Part) error {
	if !p.playback.stale || !part.Complete {
		return nil
	}
	if p.playback.former != nil {
		p.playback.stale = false
		return p.playback.former.restore(part.snapshot())
	}
	state, err := part.openState(nil)
	if err != nil {
		return err
	}
	p.state.Close()
	p.state = state
	p.playback.stale = false
	return nil
}

// playBack fills in a step from the recording alone.
func (p *player) playBack(s *recordedStep, step *Step) {
	at := sending{s.cause, s.nth}
	step.Name = p.playback.names[at]
	step.Panic = s.panic
	delete(p.playback.names, at)
	switch {
	case s.content != nil:
		step.Message, step.Name = p.content(s)
	case s.own:
		step.Name = NameOf(store.Committed{})
		if entry, ok := p.playback.entry(s.index, s.term); ok {
			step.Message = store.Committed{Index: s.index, Term: s.term, Entry: entry}
		} else if p.playback.missing == "" {
			p.playback.missing = fmt.Sprintf("job events from log entry %d on: release %s recorded the entries on the other servers only. Pass their recordings too, or use the sim of that release",
				s.index, p.header.Release)
		}
	}
	if step.Name == "" {
		step.Name = "unknown" // a message that its release did not record
	}
	happened := p.follow(step)
	nth, fence := uint32(0), uint64(0)
	for _, d := range decodeActs(p.layout, s.effects) {
		step.Acts = append(step.Acts, d.text)
		switch d.act {
		case actSend, actDecide, actTimer:
			nth++
			p.playback.names[sending{s.n, nth}] = d.kind
		case actTransmit:
			step.Sent = append(step.Sent, Sent{
				To:   actors.Address{Actor: d.texts[0], Member: d.texts[1]},
				Name: d.kind,
				Size: int(d.numbers[0]),
			})
		case actStart:
			fence = d.numbers[0]
			if step.Message == nil && p.playback.runs[fence] != nil {
				step.Message = p.playback.runs[fence]
			}
		case actProbe:
			step.Events = append(step.Events, actors.Probe(d.texts[0]))
		case actHash:
			if hash, ok := p.hashOf(d); ok {
				step.Events = append(step.Events, actors.StateHash{
					Index:    d.numbers[0],
					Hash:     hash,
					Restored: step.Name == NameOf(store.Restore{}),
				})
			}
		case actEmit:
			event := p.emitted(step, d.kind, fence)
			if _, ok := event.(*orrerypb.Event); !ok {
				step.Events = append(step.Events, event)
			} else if len(happened) > 0 {
				step.Events = append(step.Events, happened[0])
				happened = happened[1:]
			}
		}
	}
	if s.panic != "" {
		p.out.Panic = step
		p.over = true
	}
}

// follow applies a step to the state and returns the resulting events.
func (p *player) follow(step *Step) (events []any) {
	former := p.playback.former
	switch m := step.Message.(type) {
	case store.Restore:
		restore := p.state.Restore
		if former != nil {
			restore = former.restore
		}
		p.playback.stale = restore(m.From) != nil
	case *orrerypb.RunAttempt:
		p.playback.runs[m.GetAttempt().GetFence()] = m
	case store.Committed:
		index, _ := p.position()
		if m.Index <= index {
			return nil
		}
		p.playback.stale = p.playback.stale || m.Index != index+1
		if p.playback.stale {
			return nil
		}
		apply := p.apply
		if former != nil {
			apply = former.apply
		}
		effect := apply(m)
		for i, e := range effect.Events {
			events = append(events, e)
			if e.GetKind() == store.EventAttemptAssigned {
				p.assigned(e, effect.Runs[i])
			}
		}
	}
	return events
}

// position returns the index of the latest entry that was followed, and the hash of the state after it.
func (p *player) position() (index, hash uint64) {
	if former := p.playback.former; former != nil {
		return former.index, former.hash
	}
	return p.state.Index(), p.state.Hash()
}

// apply applies an entry to the state, and returns its effect in the converter's form.
func (p *player) apply(m store.Committed) (effect convert.Effect) {
	entry := &orrerypb.Entry{Term: m.Term}
	if len(m.Entry) > 0 {
		var err error
		if entry, err = wire.DecodeEntry(m.Entry); err != nil {
			panic(corruptError{fmt.Sprintf("entry %d: %v", m.Index, err)})
		}
	}
	effect.Answers, effect.Events = p.state.Apply(m.Index, m.Term, entry)
	effect.Runs = make([]*orrerypb.RunAttempt, len(effect.Events))
	for i, e := range effect.Events {
		if e.GetKind() != store.EventAttemptAssigned {
			continue
		}
		for _, x := range p.state.Executions([]execution.ID{execution.ID(e.GetExecution())}) {
			run := &orrerypb.RunAttempt{Exclusive: x.Definition.Job.Delivery == job.DeliveryExclusive, Date: x.Execution.GetDate()}
			if values, err := store.ValuesOf(&x.Definition.Job, x.Execution); err == nil {
				run.Params = wire.FromGiven(values.Given())
			}
			effect.Runs[i] = run
		}
	}
	return effect
}

// assigned notes what an attempt runs, from its event and what the state has said about it. Its RunAttempt is recorded
// only if it was sent to another member.
func (p *player) assigned(e *orrerypb.Event, known *orrerypb.RunAttempt) {
	fence := e.GetAttempt().GetFence()
	if p.playback.runs[fence] != nil {
		return
	}
	p.playback.runs[fence] = &orrerypb.RunAttempt{
		Attempt:   e.GetAttempt(),
		Job:       e.GetJob(),
		Uid:       e.GetUid(),
		DueNs:     e.GetDueNs(),
		Cause:     e.GetCause(),
		Exclusive: known.GetExclusive(),
		Date:      known.GetDate(),
		Params:    known.GetParams(),
	}
}

// hashOf returns the state hash that an act reports. A masked recording omits it, so it is computed from
// the masked state.
func (p *player) hashOf(d decodedAct) (hash uint64, ok bool) {
	if !p.header.Masked {
		return d.numbers[1], true
	}
	index, hash := p.position()
	return hash, !p.playback.stale && index == d.numbers[0] && (hash != 0 || p.playback.former == nil)
}

// emitted reconstructs as much of an event as the message and earlier steps allow.
func (p *player) emitted(step *Step, kind string, started uint64) any {
	switch kind {
	case NameOf(&orrerypb.Event{}):
		return (*orrerypb.Event)(nil)
	case NameOf(actors.AttemptBegun{}):
		if run := p.playback.runs[started]; run != nil {
			id, fence := wire.ToAttempt(run.GetAttempt())
			return actors.AttemptBegun{Attempt: id, Fence: fence, Job: run.GetJob()}
		}
	case NameOf(actors.AttemptEnded{}):
		m, _ := step.Message.(actors.ProcessEnded)
		if run := p.playback.runs[uint64(m.Fence)]; run != nil {
			id, fence := wire.ToAttempt(run.GetAttempt())
			return actors.AttemptEnded{Attempt: id, Fence: fence, Job: run.GetJob(), Result: m.Result}
		}
	}
	return Named(kind)
}
