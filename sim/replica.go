package sim

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/disk"
)

// divergedKey is the disk key for what the Comparer records.
const divergedKey = "agent/diverged"

const (
	// fetchWithin is how long a rebuild waits for the other server's state.
	fetchWithin = 5 * time.Second

	// catchUpTakes is how long it then lets its own log reach that state: a few heartbeats.
	catchUpTakes = 300 * time.Millisecond
)

// replicaPort is the model of [actors.Replica]. A request is a frame with the number of the rebuild; the
// answer adds the index, the term and the snapshot. The model does not keep the replaced state.
type replicaPort struct {
	agent    *modelAgent
	diverged bool
	rebuilds uint64 // begun by this agent
	from     string // whose answer is awaited; "": none is
	stopWait func()
}

func (l *modelAgent) openReplica(ports *actors.Ports) {
	for _, r := range l.disk.Records(divergedKey) {
		ports.Diverged, _ = binary.Uvarint(r.Value)
	}
	l.replica = &replicaPort{agent: l, diverged: ports.Diverged != 0}
	l.raft.Withhold(l.replica.diverged)
	ports.Replica = l.replica
}

func (p *replicaPort) SetDiverged(index uint64) {
	p.diverged = index != 0
	p.agent.raft.Withhold(p.diverged)
	p.agent.disk.Write([]disk.Record{{Key: divergedKey, Value: binary.AppendUvarint(nil, index)}}, func(string) {})
}

func (p *replicaPort) Copied() uint64       { return p.agent.raft.Copied() }
func (p *replicaPort) Confirm(index uint64) { p.agent.raft.Confirm(index) }

func (p *replicaPort) Rebuild(from string) {
	p.rebuilds = p.rebuilds + 1
	p.from = from
	p.send(from, "state request", binary.BigEndian.AppendUint64(nil, p.rebuilds))
	p.stopWait = p.agent.lane.after(fetchWithin, func() {
		p.from = ""
		p.done(from, "no answer")
	})
}

func (p *replicaPort) send(to, what string, frame []byte) {
	m := p.agent.member
	m.world.transmit(m.name, to, frameState, what, frame, netsim.Frame{Bulk: true})
}

func (p *replicaPort) done(from, err string) {
	p.agent.host.post(actors.ComparerName, actors.Rebuilt{From: from, Err: err})
}

func (p *replicaPort) receive(from string, frame []byte) {
	const number = 8 // bytes
	switch {
	case len(frame) == number && !p.diverged:
		state := p.agent.state
		answer := bytes.NewBuffer(binary.BigEndian.AppendUint64(
			binary.BigEndian.AppendUint64(bytes.Clone(frame), state.Index()), state.Term(),
		))
		snapshot := state.Snapshot()
		defer snapshot.Close()
		_, _ = snapshot.WriteTo(answer) // writes to a buffer cannot fail
		p.send(from, "state", answer.Bytes())
	case len(frame) > 3*number && from == p.from && binary.BigEndian.Uint64(frame) == p.rebuilds:
		p.stopWait()
		p.from = ""
		index, term := binary.BigEndian.Uint64(frame[number:]), binary.BigEndian.Uint64(frame[2*number:])
		p.agent.lane.after(catchUpTakes, func() {
			p.agent.raft.Rebuild(index, term, frame[3*number:], func(err string) { p.done(from, err) })
		})
	}
}
