package merge

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// trace numbers the steps of all members as one sequence, and links each received message to its send.
type trace struct {
	run   *Run
	watch func(sim.Record) // nil disables the trace
	step  uint64
	lives map[*Life]*numbers
	sent  map[frame]sending // the latest send of each frame
	at    time.Duration     // of the last record
}

// sending is the trace record of a message that left a member.
type sending struct {
	step uint64
	from string
}

// maxSent limits the remembered sends to a few seconds of a busy cluster.
const maxSent = 1 << 17

// numbers maps a life's steps to their numbers in the trace.
type numbers struct {
	first uint64
	steps []uint64
}

// frame identifies a message between members by a hash of its content, or by its type and size if the sender's
// recording lacks the content.
type frame struct {
	to, actor, name string
	id              uint64
}

func newTrace(r *Run, watch func(sim.Record)) *trace {
	return &trace{run: r, watch: watch, lives: map[*Life]*numbers{}, sent: map[frame]sending{}}
}

func (t *trace) add(l *Life, s *recording.Step, isNew bool) {
	if t.watch == nil {
		return
	}
	n := t.lives[l]
	if n == nil {
		n = &numbers{first: s.N}
		t.lives[l] = n
		t.record(l, sim.Record{Kind: sim.Noted, What: "started recording"})
	}
	cause := n.of(s.Cause)
	if m, ok := s.Message.(proto.Message); ok && isFrame(s) {
		from, known := t.sent[frameOf(l.Member, s.Actor, m)]
		if !known {
			like := frame{l.Member, s.Actor, s.Name, uint64(proto.Size(m))}
			from = t.sent[like]
			delete(t.sent, like) // the next one of this size is another message
		}
		cause = t.record(l, sim.Record{Cause: from.step, Kind: sim.Arrived, Actor: from.from, What: s.Name})
	}
	cause = t.record(l, sim.Record{Cause: cause, Kind: sim.Delivered, Actor: s.Actor, What: s.Name, Data: s.Message})
	n.steps = append(n.steps, make([]uint64, s.N-n.first+1-uint64(len(n.steps)))...)
	n.steps[s.N-n.first] = cause
	for _, event := range s.Events {
		t.addEvent(l, s, cause, event, isNew)
	}
	for _, sent := range s.Sent {
		m, known := sent.Message.(proto.Message)
		if (!known && sent.Size == 0) || sent.To.Member == "" {
			continue
		}
		if len(t.sent) == maxSent {
			clear(t.sent)
		}
		id := frame{sent.To.Member, strings.Clone(sent.To.Actor), sent.Name, uint64(sent.Size)}
		if known {
			id = frameOf(sent.To.Member, sent.To.Actor, m)
		}
		t.sent[id] = sending{
			t.record(l, sim.Record{Cause: cause, Kind: sim.Sent, Actor: sent.To.Member, What: sent.Name}), l.Member,
		}
	}
}

// addEvent records an event. State events are shown only for the first server that applies them.
func (t *trace) addEvent(l *Life, s *recording.Step, cause uint64, event any, isNew bool) {
	switch e := event.(type) {
	case actors.StateHash:
		return
	case *orrerypb.Event:
		if isNew {
			t.record(l, sim.Record{Cause: cause, Kind: sim.Noted, Actor: "state", What: e.GetKind(), Data: e})
		}
		return
	}
	r := sim.Record{Cause: cause, Kind: sim.Emitted, Actor: s.Actor, What: recording.NameOf(event), Data: event}
	if _, ok := event.(recording.Named); ok {
		r.Data = nil
	}
	t.record(l, r)
}

func (t *trace) record(l *Life, r sim.Record) uint64 {
	t.step++
	t.at = max(t.at, l.to)
	r.Step = t.step
	r.At = t.at
	r.Member = l.Member
	t.watch(r)
	return r.Step
}

// of returns the number of a step in the trace, or 0.
func (n *numbers) of(step uint64) uint64 {
	if step < n.first || step-n.first >= uint64(len(n.steps)) {
		return 0
	}
	return n.steps[step-n.first]
}

func frameOf(to, actor string, m proto.Message) frame {
	content, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		panic("merge: " + err.Error()) // unreachable: it was unmarshalled
	}
	return frame{to: to, actor: strings.Clone(actor), id: promise.EntryHash(content)}
}
