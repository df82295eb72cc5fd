package raftlog

import (
	"cmp"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/internal/health"
)

// A write that does not return blocks raft's main loop, which alone can step down or transfer the leadership. Other
// goroutines keep sending and answering heartbeats, so raft would keep such a leader until its disk recovers.
//
// Therefore the log acts in raft's place. The leader asks the followers to test their disks. If enough of them can
// write to elect a successor, the leader abandons its term: it sends no more heartbeats, and reports the loss to its
// actors. Otherwise an election would gain nothing, and the leader stays.

const (
	// retestAfter is how long a leader waits before it repeats a request that a follower could not write for.
	retestAfter = 500 * time.Millisecond

	// restorePatience is how many times longer a leader waits for a write during a restore, which keeps any disk busy,
	// and which a handover would end.
	restorePatience = 10
)

// probeKey is the key in raft's stable store that [Log.Probe] writes. Nothing reads it.
var probeKey = []byte("orrery-probe")

// hangsPhrase ends the reply of a server whose disk hangs. Leaders match it by its text, so it must not change.
const hangsPhrase = "a write does not return"

// ErrHangs means that a write to the log has been unfinished for [health.Stall].
var ErrHangs = errors.New(hangsPhrase)

var errAbandoned = errors.New("this server has abandoned its term, because its disk hangs")

func (l *Log) stall() time.Duration { return cmp.Or(l.cfg.stall, health.Stall) }

// hangs reports whether a write has been unfinished for [health.Stall]. Every heartbeat calls it, sent or received.
func (l *Log) hangs() bool { return l.writes.Age() >= l.stall() }

// Probe makes a small synced write, and waits for it. It lets a log without new entries notice that its disk hangs.
func (l *Log) Probe() (err error) {
	l.whileOpen(func() { err = l.disk.SetUint64(probeKey, 0) })
	return err
}

// leads reports whether raft leads in a term that this server has not abandoned.
func (l *Log) leads() bool {
	return l.raft.State() == raft.Leader && l.raft.CurrentTerm() != l.abandoned.Load()
}

// blocksCluster reports whether this server leads in term, and has waited too long for a write.
func (l *Log) blocksCluster(term uint64) bool {
	patience := l.stall()
	if l.replacing.Load() {
		patience *= restorePatience
	}
	return l.leads() && l.raft.CurrentTerm() == term && l.writes.Age() >= patience
}

// abandonIfReplaceable gives up the leadership of term if this server's disk hangs, and the others can do without it.
func (l *Log) abandonIfReplaceable(term uint64) {
	if !l.blocksCluster(term) {
		return
	}
	if !l.followersCanElect() {
		l.sleep(retestAfter)
		return
	}
	if !l.blocksCluster(term) { // storage that all servers share has recovered for all at once
		return
	}
	l.abandoned.Store(term)
	l.leadershipChanged(false)
	l.recheckLeader()
	l.callSuccessor(term)
	l.log.Warn("handing over leadership", "why", "this server's disk hangs")
}

// followersCanElect reports whether the followers that pass [Log.checkCanVote] are a majority of the voters.
func (l *Log) followersCanElect() bool {
	voters := l.voters()
	question := bootstrapRequest{Cluster: l.id().Cluster, Holds: true, CanVote: true}
	answers := make(chan error, len(voters))
	for _, s := range voters {
		if string(s.ID) == l.cfg.Self {
			answers <- errUnwritable
			continue
		}
		go func() { answers <- l.ask(s.ID, cmp.Or(l.gossipAddress(s.ID), s.Address), question) }()
	}
	able := 0
	for range voters {
		if err := <-answers; err == nil {
			able++
		}
		if 2*able > len(voters) {
			return true
		}
	}
	return false
}

// checkCanVote returns nil if this server may vote, and its disk could store a vote before the election times out.
func (l *Log) checkCanVote() error {
	if l.catchingUp() {
		return errCatchingUp
	}
	if err := l.Unwritable(); err != nil {
		return err
	}
	began := time.Now()
	if err := l.Probe(); err != nil {
		return err
	}
	if time.Since(began) >= min(raftConfig(l.cfg).ElectionTimeout, l.stall()/quicker) {
		return errors.New("its disk is slow")
	}
	return nil
}

// needsNoDisk reports whether raft answers an RPC without its main loop and without a write. That is true of a
// heartbeat, unless the heartbeat brings a new term, or ends this server's candidacy.
func (l *Log) needsNoDisk(rpc raft.RPC) bool {
	m, ok := rpc.Command.(*raft.AppendEntriesRequest)
	r := l.transport.raft.Load()
	return ok && isHeartbeat(m) && r != nil && m.Term <= r.CurrentTerm() && r.State() == raft.Follower
}

// LeftBehind reports whether another server leads while this server's disk hangs. Reads must then go to the leader.
func (l *Log) LeftBehind() bool {
	leader, _ := l.Leader()
	return leader != "" && leader != l.cfg.Self && l.hangs()
}
