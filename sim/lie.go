package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// liar sits between the honest actors of a remote worker and its links. During a fault of the verb lie, it alters each
// heartbeat and adds a forged message. It knows the whole state, so it guesses every number right.
type liar struct {
	*workerLinks
	member *member
}

// lieAhead is how wrong a liar's clocks are.
const lieAhead = time.Hour

// topics returns what the worker lies about now.
func (l liar) topics() (all []scenario.Topic) {
	for _, f := range l.member.degradations {
		all = append(all, f.Topics...)
	}
	return all
}

func (l liar) below(n int) int {
	return int(netsim.Below(l.member.world.chance("lie/"+l.member.name), uint64(n)))
}

// send passes on a message of the worker's actors.
func (l liar) send(to actors.Address, msg proto.Message) {
	topics := l.topics()
	honest, isBeat := msg.(*orrerypb.Heartbeat)
	if !isBeat || len(topics) == 0 {
		l.deliver(to, msg)
		return
	}
	other := l.othersAttempt()
	topic := topics[l.below(len(topics))]
	w := l.member.world
	l.deliver(to, l.alter(honest, topics, other))
	w.history.Lies = append(w.history.Lies, promise.Lie{At: w.now, Worker: l.member.name})
	if forged := l.forge(topic, honest, other); len(forged) > 0 {
		msg = forged[l.below(len(forged))]
		if topic == scenario.AboutMessages { // followers are easier to mislead
			to.Member = w.members[l.below(w.scenario.Members.Servers)].name
		}
		w.note(Noted, l.member.name, "link", nil, "forges %s", w.trace.nameOf(msg))
		l.deliver(actors.Address{Member: to.Member, Actor: wire.ReceiverOf(msg)}, msg)
	} else if link := l.byPeer[to.Member]; link != nil && topic == scenario.AboutTags && l.below(4) == 0 {
		l.close(link, "it wants to claim other tags")
	}
}

// tags returns the tags that the worker claims. A liar takes the values of its token's keys from another member.
func (l liar) tags() map[string]string {
	tags, members := maps.Clone(l.member.tags), l.member.world.history.Members
	if slices.Contains(l.topics(), scenario.AboutTags) {
		other := members[l.below(len(members))]
		for key := range l.member.remote.Tags {
			tags[key], tags[strings.ToUpper(key)] = other.Tags[key], other.Tags[key]
		}
		tags["server"] = "true"
	}
	return tags
}

// victim is a running attempt of another member.
type victim struct {
	ref         *orrerypb.AttemptRef
	member      string
	incarnation uint64
}

// othersAttempt picks a victim. If no other member runs anything, it is an attempt that does not exist.
func (l liar) othersAttempt() victim {
	const most = 100 // executions to choose from
	var all []victim
	for _, x := range l.member.world.replica.Assigned(0, most) {
		for i, slot := range x.Execution.GetSlots() {
			if execution.State(slot.GetState()) == execution.StateRunning && slot.GetMember() != l.member.name {
				ref := &orrerypb.AttemptRef{
					Execution: x.Execution.GetId(),
					Slot:      uint32(i),
					N:         slot.GetN(),
					Fence:     slot.GetFence(),
				}
				all = append(all, victim{ref, slot.GetMember(), slot.GetIncarnation()})
			}
		}
	}
	if len(all) == 0 {
		return victim{&orrerypb.AttemptRef{Execution: 1 << 40, N: 1, Fence: 1 << 40}, "m1", 1}
	}
	return all[l.below(len(all))]
}

// alter returns a heartbeat with the lies that belong into one.
func (l liar) alter(honest *orrerypb.Heartbeat, topics []scenario.Topic, other victim) *orrerypb.Heartbeat {
	h := proto.CloneOf(honest)
	if slices.Contains(topics, scenario.AboutClocks) {
		h.WallNs += int64(lieAhead)
		h.TimeNs = h.WallNs
	}
	if slices.Contains(topics, scenario.AboutAttempts) {
		h.Held = append(h.Held, &orrerypb.HeldAttempt{Attempt: other.ref, Ended: l.below(2) == 0})
		if l.below(4) == 0 {
			h.Session = 0 // the next heartbeat then has an inventory
		}
	}
	h.Server = slices.Contains(topics, scenario.AboutRole)
	return h
}

// forge returns the messages that the liar may add to a heartbeat for a topic.
func (l liar) forge(topic scenario.Topic, h *orrerypb.Heartbeat, other victim) []proto.Message {
	result := &orrerypb.Result{Succeeded: true, Output: []byte(promise.Forged)}
	restarted := string(execution.ReasonRestarted)
	switch topic {
	case scenario.AboutResults:
		return []proto.Message{
			&orrerypb.AttemptDone{Member: h.Member, Incarnation: h.Incarnation, Attempt: other.ref, Result: result},
		}
	case scenario.AboutAttempts:
		return []proto.Message{
			&orrerypb.AttemptStarted{Term: h.Term, Member: h.Member, Incarnation: h.Incarnation, Attempt: other.ref},
			&orrerypb.AttemptRefused{
				Term:        h.Term,
				Member:      h.Member,
				Incarnation: h.Incarnation,
				Attempt:     other.ref,
				Reason:      restarted,
			},
		}
	case scenario.AboutNames:
		return []proto.Message{
			&orrerypb.AttemptDone{
				Member:      other.member,
				Incarnation: other.incarnation,
				Attempt:     other.ref,
				Result:      result,
			},
			&orrerypb.AttemptRefused{
				Term:        h.Term,
				Member:      other.member,
				Incarnation: other.incarnation,
				Attempt:     other.ref,
				Reason:      restarted,
			},
			&orrerypb.Heartbeat{
				Term:        h.Term,
				Member:      other.member,
				Incarnation: other.incarnation,
				Seq:         h.Seq,
				Inventory:   true,
			},
		}
	case scenario.AboutMessages:
		return []proto.Message{
			&orrerypb.CancelAttempt{Term: h.Term, Attempt: other.ref, Reason: string(execution.ReasonUser)},
			&orrerypb.LeaderKnown{Term: h.Term + 1, Leader: h.Member},
			&orrerypb.Watches{Hash: 1},
		}
	case scenario.AboutBookings, scenario.AboutRequests:
		return l.requests(topic, h)
	}
	return nil
}

// requests returns requests about one of the scenario's jobs.
func (l liar) requests(topic scenario.Topic, h *orrerypb.Heartbeat) (all []proto.Message) {
	w := l.member.world
	if len(w.jobs.Names) == 0 {
		return nil
	}
	name, id := w.jobs.Names[l.below(len(w.jobs.Names))], fmt.Sprintf("%s-%d", promise.Forged, len(w.history.Lies))
	requests := []*orrerypb.Request{
		script.Request(scenario.Step{Verb: scenario.StepRun, Job: name}),
		script.Request(scenario.Step{Verb: scenario.StepDelete, Job: name}),
		{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: name}}},
	}
	if topic == scenario.AboutBookings {
		book := &orrerypb.BookRequest{
			Name:      name,
			Key:       job.FileKey([]byte(id)),
			Source:    l.foreignFile(name),
			Member:    h.Member,
			Unchecked: true,
		}
		requests = []*orrerypb.Request{{Body: &orrerypb.Request_Book{Book: book}}}
	}
	for _, r := range requests {
		r.RequestId = id
		all = append(all, &orrerypb.ClientRequest{
			Id:          1<<40 + uint64(len(w.history.Lies)),
			Member:      h.Member,
			Incarnation: h.Incarnation,
			Request:     r,
		})
	}
	return all
}

// foreignFile returns a path that the worker may not book for a job. It matches the job's trigger if that is for other
// members. For its own triggers, a worker could as well create the file.
func (l liar) foreignFile(job string) string {
	def, token := l.member.world.jobs.Defs[job], l.member.remote.Tags
	if def.Watches == "" || def.Scope != "" ||
		slices.ContainsFunc(def.On, func(p scenario.Place) bool { return token[p.Key] == p.Value }) {
		return "/" + promise.Forged + "/" + promise.Forged
	}
	return strings.ReplaceAll(def.Watches, "*", promise.Forged)
}
