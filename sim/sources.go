package sim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// This file models folders and a broker. Both are outside the cluster and survive its faults; the history
// is their state.

// changeSource performs a step that writes or deletes a file, or publishes a message.
func (w *World) changeSource(s scenario.Step) {
	w.note(Noted, "", "outside", nil, "%s", s)
	h := w.history
	if s.Verb == scenario.StepPutMessage {
		h.Messages = append(h.Messages, promise.Message{
			Topic: s.Source, Key: fmt.Sprintf("%s/%d", s.Source, len(h.Messages)), Values: script.Values(s.Values),
			Published: w.now, Acked: map[string]time.Duration{},
		})
		return
	}
	for i, f := range h.Files {
		if f.Path == s.Source && f.Deleted < 0 &&
			slices.ContainsFunc(s.On, func(m string) bool { return slices.Contains(f.Members, m) }) {
			h.Files[i].Deleted = w.now
		}
	}
	if s.Verb == scenario.StepPutFile {
		h.Files = append(h.Files, promise.File{
			Members:  s.On,
			Path:     s.Source,
			Size:     sizeAfter(s.Takes),
			Begun:    w.now,
			Complete: w.now + s.Takes,
			Deleted:  -1,
		})
	}
}

// sizeAfter returns the size of a file that has been growing for d.
func sizeAfter(d time.Duration) int64 { return 1 + d.Milliseconds() }

// sourcesPort implements [actors.Sources] for one agent. Until the final heal, it does all that the port allows.
type sourcesPort struct {
	agent *modelAgent
	open  map[uint64]*subscription
}

type subscription struct {
	trigger *orrerypb.WatchedTrigger
	opened  time.Duration
	unacked int // the index of the message that waits for Ack; -1: none
}

// later calls f in the agent, after the time that a call takes.
func (p sourcesPort) later(f func()) {
	takes := netsim.Between(p.agent.member.world.chance("sources"), time.Millisecond, 200*time.Millisecond)
	if p.rarely("source-is-slow") {
		takes *= 20
	}
	p.agent.lane.after(takes, f)
}

// rarely reports whether the source misbehaves now, and notes it for the judge.
func (p sourcesPort) rarely(what string) bool {
	w := p.agent.member.world
	if w.nemesis.Stopped() || !w.buggify(what) {
		return false
	}
	w.history.SourceFaults = append(w.history.SourceFaults, w.now)
	return true
}

func (p sourcesPort) answer(msg any) { p.agent.host.post(actors.WatcherName, msg) }

func (p sourcesPort) Scan(ref uint64, pattern string, _ *orrerypb.Confinement) {
	m, w := p.agent.member, p.agent.member.world
	p.later(func() {
		scanned := actors.Scanned{Ref: ref}
		for _, f := range w.history.Files {
			matches, _ := path.Match(pattern, f.Path)
			if matches && f.Deleted < 0 && slices.Contains(f.Members, m.name) && !p.rarely("scan-misses") {
				written := min(w.now, f.Complete)
				at := w.scenario.Starts.Add(written)
				scanned.Files = append(scanned.Files, actors.File{
					Path:     f.Path,
					Size:     sizeAfter(written - f.Begun),
					Modified: at,
					Changed:  at,
				})
			}
		}
		if p.rarely("scan-fails") {
			scanned.Files = nil
			scanned.Err = "stale file handle"
		}
		p.answer(scanned)
	})
}

func (p sourcesPort) Listen(ref uint64, trigger *orrerypb.WatchedTrigger) {
	if trigger.GetTrigger().GetOptions()["brokerAddress"] != promise.Broker {
		p.later(func() { p.answer(actors.ListenEnded{Ref: ref, Err: "no such host"}) })
		return
	}
	p.open[ref] = &subscription{trigger: trigger, opened: p.agent.member.world.now, unacked: -1}
	p.later(func() {
		p.answer(actors.Listening{Ref: ref})
		p.poll(ref)
	})
}

// poll delivers the oldest message that the job has not acknowledged, even if another member has it too. Until its
// first acknowledgement the broker has no position for it, and begins at the start of the trigger, or where it
// subscribed if that is earlier.
func (p sourcesPort) poll(ref uint64) {
	w := p.agent.member.world
	s, messages := p.open[ref], w.history.Messages
	if s == nil {
		return
	}
	from := min(wire.Time(s.trigger.GetSinceNs()).Sub(w.scenario.Starts), s.opened)
	s.unacked = slices.IndexFunc(messages, func(m promise.Message) bool {
		acked := p.isAcked(s, m.Key)
		ours := m.Topic == s.trigger.GetTrigger().GetOptions()["topic"]
		if ours && acked {
			from = min(from, m.Published)
		}
		return ours && !acked && m.Published >= from
	})
	if s.unacked < 0 {
		p.later(func() { p.poll(ref) })
		return
	}
	m := messages[s.unacked]
	body, _ := json.Marshal(m.Values) // cannot fail for strings
	values, err := wire.ToParams(s.trigger.GetParams()).Extract(body)
	given := job.Given{Values: values}
	if err != nil {
		given = job.Unfit(err)
	}
	arrived := actors.MessageArrived{Ref: ref, Key: m.Key, Source: m.Topic, Given: given}
	if w.usesRestores { // they matter only then, and would change the traces of all other runs
		arrived.Stored = w.scenario.Starts.Add(m.Published)
		arrived.IsNew = len(s.trigger.GetFormerClusters()) > 0 && !p.isGivenElsewhere(p.receiptOf(s))
	}
	w.receipts[p.receiptOf(s)] = false
	p.answer(arrived)
	if p.rarely("broker-hangs-up") {
		p.Close(ref)
		p.later(func() { p.answer(actors.ListenEnded{Ref: ref, Err: "the broker closed the connection"}) })
	}
}

func (p sourcesPort) Ack(ref uint64) {
	s, w := p.open[ref], p.agent.member.world
	if s == nil || s.unacked < 0 {
		return
	}
	acked, r := w.history.Messages[s.unacked].Acked, p.receiptOf(s)
	s.unacked = -1
	if !w.receipts[r] && !p.rarely("ack-is-lost") {
		w.receipts[r] = true
		job := s.trigger.GetJob()
		acked[job] = cmp.Or(acked[job], w.now)
	}
	p.later(func() { p.poll(ref) })
}

func (p sourcesPort) Close(ref uint64) { delete(p.open, ref) }

// receipt is a message that the broker has given to the consumer of a job. Each cluster has its own consumers.
type receipt struct{ cluster, consumer, key string }

// consumer returns the name by which the broker knows a job. A rename keeps it, and a later job of that name has
// another.
func (s *subscription) consumer() string {
	return fmt.Sprintf("%s-%d", cmp.Or(s.trigger.GetFirstName(), s.trigger.GetJob()), s.trigger.GetUid())
}

// receiptOf returns the receipt for the message that waits for Ack.
func (p sourcesPort) receiptOf(s *subscription) receipt {
	m := p.agent.member
	return receipt{clusterID(m.cluster), s.consumer(), m.world.history.Messages[s.unacked].Key}
}

// isAcked reports whether the job's own consumer, or that of a former cluster, has acknowledged a message.
func (p sourcesPort) isAcked(s *subscription, key string) bool {
	m := p.agent.member
	hasAcked := func(cluster string) bool { return m.world.receipts[receipt{cluster, s.consumer(), key}] }
	return hasAcked(clusterID(m.cluster)) || slices.ContainsFunc(s.trigger.GetFormerClusters(), hasAcked)
}

// isGivenElsewhere reports whether the consumer of any other cluster has got a message, even if no snapshot knows it.
func (p sourcesPort) isGivenElsewhere(r receipt) bool {
	for other := range p.agent.member.world.receipts {
		if other.consumer == r.consumer && other.key == r.key && other.cluster != r.cluster {
			return true
		}
	}
	return false
}
