package sim

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/process"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// This file records the history, which the promises check, and reports the events that trigger
// faults.

// committed handles an entry that the log delivers to a server. The first server to get an
// index adds it to the history, and the replica applies it immediately.
func (w *World) committed(m *member, c store.Committed) {
	if c.Index <= w.replica.Index() {
		return
	}
	events, err := w.history.Commit(w.replica, w.now, c.Index, c.Term, w.withoutIgnoredKeys(c.Entry))
	if err != nil {
		panic(fmt.Sprintf("sim: entry %d does not decode: %v", c.Index, err))
	}
	last := &w.history.Commits[len(w.history.Commits)-1]
	if w.ignoring && len(c.Entry) > 0 { // the promises check against the original entry
		last.EntryHash = promise.EntryHash(c.Entry)
		last.Entry, _ = wire.DecodeEntry(c.Entry)
	}
	w.followWorkers(last)
	w.followRenames(last)
	w.checkCommandProbes(last)
	for _, e := range events {
		w.note(Noted, m.name, "state", e, "%s", e.GetKind())
		if event, ok := script.StateEvents[e.GetKind()]; ok {
			w.nemesis.trigger(event, e.GetJob(), e.GetMember())
		}
		if e.GetKind() == store.EventAttemptLost && execution.Reason(e.GetReason()) == execution.ReasonSilent {
			w.lostInSilence(e)
		}
	}
}

// lostInSilence handles an attempt that was declared lost because its member was silent.
func (w *World) lostInSilence(e *orrerypb.Event) {
	if w.jobs.Defs[e.GetJob()].OnLost == scenario.LostFails {
		w.probe(probeLostFailed)
	}
	retry, _ := wire.ToAttempt(e.GetAttempt())
	retry.N++
	w.retriesOfLost = append(w.retriesOfLost, retry)
}

// emitted handles an event emitted by an actor.
func (w *World) emitted(m *member, actor string, event any) {
	var content []byte
	switch e := event.(type) {
	case *orrerypb.Event:
		return // the replica reports it once; hashes show whether the servers agree
	case actors.Probe:
		w.probe(string(e))
	case actors.Compared:
		w.resolveSplit(m, e)
	case actors.StateHash:
		content = binary.LittleEndian.AppendUint64(nil, e.Hash)
		w.followDivergence(m)
		if w.mayDiffer(m) {
			break
		}
		w.history.Hashes = append(w.history.Hashes, promise.StateHash{
			At:       w.now,
			Member:   m.name,
			Index:    e.Index,
			Hash:     e.Hash,
			Restored: e.Restored,
		})
	}
	w.trace.add(Record{Cause: w.current, At: w.now, Kind: Emitted, Member: m.name, Actor: actor, Data: event}, content)
	if w.cover != nil {
		w.cover.addEvent(w.trace.nameOf(event), event)
	}
}

// loggedKey identifies an entry of a log, loggedAs is its first version.
type (
	loggedKey struct{ index, term uint64 }
	loggedAs  struct{ prevTerm, hash uint64 }
)

// logged handles an entry that a server writes to its log.
func (w *World) logged(m *member, index, term, prevTerm uint64, data []byte) {
	key, label := loggedKey{index, term}, loggedAs{prevTerm, promise.EntryHash(data)}
	first, known := w.entries[key]
	if known && first == label {
		return
	}
	if !known {
		w.entries[key] = label
	}
	w.history.Logged = append(w.history.Logged, promise.Logged{
		At: w.now, Member: m.name, Index: index, Term: term, PrevTerm: prevTerm, EntryHash: label.hash,
	})
}

// raftNoted handles an event of a server's raft.
func (w *World) raftNoted(m *member, e raft.Event) {
	w.note(Noted, m.name, "raft", e, "%v", e)
	switch e.Kind {
	case raft.BecameLeader:
		w.history.Leaders = append(w.history.Leaders, promise.Leadership{
			Member: m.name,
			Term:   e.Term,
			From:   w.now,
			To:     -1,
		})
		w.nemesis.trigger(scenario.Leading, "", m.name)
	case raft.SteppedDown:
		w.endLeadership(m)
	case raft.BecameCandidate:
		w.nemesis.trigger(scenario.Electing, "", m.name)
	case raft.SnapshotBegun:
		w.nemesis.trigger(scenario.Snapshotting, "", m.name)
	case raft.CommitMoved:
		w.nemesis.trigger(scenario.Committing, "", m.name)
	}
}

// endLeadership closes the open leadership of m, if it has one.
func (w *World) endLeadership(m *member) {
	for i := len(w.history.Leaders) - 1; i >= 0; i-- {
		if l := &w.history.Leaders[i]; l.Member == m.name && l.To < 0 {
			l.To = w.now
			return
		}
	}
}

func (w *World) processStarted(m *member, p *process.Process) {
	w.note(Noted, m.name, "process", nil, "%s %s started", p.Run.GetJob(), attemptText(p.Run.GetAttempt()))
	id, fence := wire.ToAttempt(p.Run.GetAttempt())
	if slices.Contains(w.retriesOfLost, id) {
		w.probe(probeLostRetried)
	}
	m.processIndex[fence] = len(w.history.Processes)
	note := promise.Process{
		Member:      m.identity(),
		Incarnation: p.Run.GetIncarnation(),
		Attempt:     id,
		Fence:       fence,
		Job:         p.Run.GetJob(),
		UID:         job.UID(p.Run.GetUid()),
		Exclusive:   p.Run.GetExclusive(),
		Date:        schedule.Date(p.Run.GetDate()),
		Cause:       execution.CauseKind(p.Run.GetCause()),
		Params:      p.Run.GetParams().GetPlain(),
		Index:       int(p.Run.GetIndex()),
		Total:       int(p.Run.GetTotal()),
		Stray:       m.cluster != w.operator.cluster,
		Started:     w.now,
		Ended:       -1,
	}
	users, _ := wire.ToConfinement(p.Run.GetConfinement()).RunAs(m.runAs)
	note.User, _, _ = strings.Cut(cmp.Or(p.Run.GetExecutorConfig()["su"], users), ",")
	if due := p.Run.GetDueNs(); due != 0 {
		note.Due = wire.Time(due).Sub(w.scenario.Starts)
	}
	for _, parent := range p.Run.GetParents() {
		note.Parents = append(note.Parents, execution.ID(parent.GetExecution()))
	}
	w.history.Processes = append(w.history.Processes, note)
	w.nemesis.trigger(scenario.Starting, p.Run.GetJob(), m.identity())
}

// processEnded records the end of a process. It is called a second time if the power failed
// before the exit status was on disk, so that it can never be reported.
func (w *World) processEnded(m *member, p *process.Process) {
	_, fence := wire.ToAttempt(p.Run.GetAttempt())
	i, ok := m.processIndex[fence]
	if !ok {
		return // it never started
	}
	h := &w.history.Processes[i]
	h.PowerLost = p.PowerLost
	if h.Ended >= 0 {
		return
	}
	h.Ended = w.now
	h.Result = p.Result
	if !m.up() {
		w.probe(probeEndedUnwatched)
	}
	w.note(
		Noted, m.name, "process", nil, "%s %s ended: %s", p.Run.GetJob(),
		attemptText(p.Run.GetAttempt()), resultText(p),
	)
	w.nemesis.trigger(scenario.Finishing, p.Run.GetJob(), m.identity())
}

func resultText(p *process.Process) string {
	switch {
	case p.PowerLost:
		return "with its machine"
	case p.Result.Succeeded:
		return "succeeded"
	case p.Result.Reason == execution.ReasonExit:
		return fmt.Sprintf("exit %d", p.Result.ExitCode)
	}
	return string(p.Result.Reason)
}

// panicked records a panic and ends the member.
func (w *World) panicked(m *member, actor string, p panicked) {
	w.note(Noted, m.name, actor, nil, "panicked: %s", stableText(p.reason))
	w.history.Panics = append(w.history.Panics, promise.Panic{
		At:     w.now,
		Member: m.name,
		Actor:  actor,
		Reason: fmt.Sprintf("%v\n%s", p.reason, p.stack),
	})
	m.crash()
}
