package sandbox

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/kernel"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/tap"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/store"
)

// The devices of an agent's machine.
const (
	deviceControl    = "control"    // commands for the agent
	deviceDisk       = "disk"       // ends as soon as the disk does not hang
	deviceSupervisor = "supervisor" // the processes of its jobs
	deviceTap        = "tap"        // records for the promise checkers
)

// device is a channel between an agent and the world.
type device struct {
	opened  func() // called when the agent has opened it; may be nil
	receive func(msg []byte)
	send    func(msg []byte) // nil until the agent has opened it
	port    *supervisor.Port // for deviceSupervisor, once it is open
}

// Device implements [kernel.Host].
func (a *agent) Device(name string) (kernel.Device, error) {
	d := &device{}
	switch name {
	case deviceControl:
		d.opened = a.flushOrders
		d.receive = func([]byte) {}
	case deviceDisk:
		d.opened = func() { a.endWhenDiskResponds(d) }
		d.receive = func([]byte) {}
	case deviceTap:
		d.receive = a.tapped
	case deviceSupervisor:
		d.opened = func() { d.port = supervisor.New(a.machine.at.Supervisor(), d.send) }
		d.receive = func(msg []byte) {
			if err := d.port.Receive(msg); err != nil {
				a.machine.cluster.site.Bug(fmt.Sprintf("%s: %v", a.machine.at.Name(), err))
			}
		}
	default:
		return nil, fmt.Errorf("unknown device %q", name)
	}
	a.devices[name] = d
	return d, nil
}

func (a *agent) endWhenDiskResponds(d *device) {
	switch {
	case d.send == nil: // closed by the agent
	case a.machine.hangs:
		a.process.After(100*time.Millisecond, func() { a.endWhenDiskResponds(d) })
	default:
		d.send(nil)
	}
}

// Attach implements [kernel.Device].
func (d *device) Attach(send func(msg []byte)) {
	d.send = send
	if d.opened != nil {
		d.opened()
	}
}

// Receive implements [kernel.Device].
func (d *device) Receive(msg []byte) { d.receive(msg) }

// Close implements [kernel.Device].
func (d *device) Close() { d.send = nil }

// order sends a command to the agent, as soon as it listens.
func (a *agent) order(command string) {
	a.process.Run(func() {
		a.orders = append(a.orders, command)
		a.flushOrders()
	})
}

// flushOrders sends the pending commands.
func (a *agent) flushOrders() {
	if d := a.devices[deviceControl]; d != nil && d.send != nil {
		for _, command := range a.orders {
			d.send([]byte(command))
		}
		a.orders = nil
	}
}

// raftEvents maps events of the real raft to those of the model.
var raftEvents = map[raftlog.RaftEvent]raft.EventKind{
	raftlog.BecameCandidate:   raft.BecameCandidate,
	raftlog.BecameLeader:      raft.BecameLeader,
	raftlog.SnapshotBegun:     raft.SnapshotBegun,
	raftlog.SnapshotTaken:     raft.SnapshotTaken,
	raftlog.SnapshotInstalled: raft.SnapshotInstalled,
	raftlog.TailDropped:       raft.TailDropped,
}

// tapped handles a tap record from the agent.
func (a *agent) tapped(msg []byte) {
	record, err := tap.Decode(msg)
	if err != nil {
		a.machine.cluster.site.Bug(fmt.Sprintf("%s: %v", a.machine.at.Name(), err))
		return
	}
	at := a.machine.at
	switch r := record.(type) {
	case *tap.Probe:
		at.Emitted("", actors.Probe(r.Name))
	case *tap.StateHash:
		a.applied = r.Index
		at.Emitted(actors.StoreName, actors.StateHash{Index: r.Index, Hash: r.Hash, Restored: r.Restored})
	case *tap.Emitted:
		at.Emitted(r.Actor, agentEvent{r.Kind, r.Text})
	case *tap.Committed:
		at.Committed(store.Committed{Index: r.Index, Term: r.Term, Entry: r.Entry})
		at.Raft(raft.Event{Kind: raft.CommitMoved, Term: r.Term, Index: r.Index})
	case *tap.Logged:
		at.Logged(r.Index, r.Term, r.PrevTerm, r.Data)
	case *tap.Raft:
		a.raft(r)
	}
}

// raft records an event of the agent's raft. For followers, only the end of a leadership matters.
func (a *agent) raft(r *tap.Raft) {
	led, kind := a.leads, raftlog.RaftEvent(r.Kind)
	switch kind {
	case raftlog.BecameLeader:
		a.leads = true
		a.term = r.Term
	case raftlog.BecameFollower, raftlog.BecameCandidate:
		a.leads = false
	}
	if led && !a.leads {
		a.machine.at.Raft(raft.Event{Kind: raft.SteppedDown, Term: a.term, Text: "it is a " + r.Kind})
	}
	if known, ok := raftEvents[kind]; ok {
		a.machine.at.Raft(raft.Event{Kind: known, Term: r.Term, Text: r.Text})
	}
}

// agentEvent is an event that is only shown in the trace.
type agentEvent struct{ kind, text string }

func (t agentEvent) String() string { return t.kind + " " + t.text }
