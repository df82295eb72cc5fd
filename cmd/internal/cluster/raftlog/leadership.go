package raftlog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/store"
)

// watchLeadership follows raft's leadership notifications.
func (l *Log) watchLeadership() {
	for {
		l.reportLeader()
		select {
		case leads := <-l.raft.LeaderCh():
			l.leadershipChanged(leads)
		case <-l.observed:
		case <-l.ctx.Done():
			return
		}
	}
}

// recheckLeader makes watchLeadership report the leader again, after a change that raft does not know.
func (l *Log) recheckLeader() {
	select {
	case l.observed <- raft.Observation{}:
	default:
	}
}

// leadershipChanged handles a notification. Raft keeps only the latest: two gains in a row mean a loss
// in between.
func (l *Log) leadershipChanged(yes bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.barrier = nil
	l.unanswered = make(map[raft.ServerID]time.Time)
	clear(l.appendTook)
	if !yes || l.term != l.raft.CurrentTerm() {
		l.loseLeadership()
	}
	if yes && l.term == 0 {
		barrier := make([]byte, barrierBytes)                  // a length of 8 would be taken for a term
		_, _ = rand.Read(barrier[copy(barrier, barrierMark):]) // never fails
		barrier = append(barrier, cmp.Or(l.id().Cluster, l.cfg.Cluster, newID())...)
		l.barrier, l.barrierTerm = barrier, l.raft.CurrentTerm()
		l.leadWithoutState()
		l.all.Go(func() { l.proposeBarrier(barrier) })
	}
}

// proposeBarrier sends a barrier through the log. A transfer from an earlier leadership may
// still block it.
func (l *Log) proposeBarrier(barrier []byte) {
	l.finishRecovery(barrier)
	for l.barrierPending(barrier) && l.ctx.Err() == nil {
		err := l.do(l.ctx, func() error { return l.raft.ApplyLog(raft.Log{Extensions: barrier}, 0).Error() })
		if err == nil {
			err = l.proposeChangeover()
		}
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) || !l.sleep(20*time.Millisecond) {
			return
		}
	}
}

func (l *Log) barrierPending(barrier []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Equal(l.barrier, barrier)
}

// loseLeadership ends the announced leadership, if there is one. l.mu must be held.
func (l *Log) loseLeadership() {
	if l.term == 0 {
		return
	}
	l.deliver(actors.StoreName, store.LeadershipLost{Term: l.term})
	l.term = 0
	for _, c := range l.checks {
		l.verified(c.seq, false)
	}
	l.checks = nil
}

// observeLeader records the leader of a term: only the leader sends entries and snapshots.
func (l *Log) observeLeader(rpc raft.RPC) {
	var heard store.LeaderChanged
	switch m := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		heard = store.LeaderChanged{Term: m.Term, Leader: string(m.ID)}
	case *raft.InstallSnapshotRequest:
		heard = store.LeaderChanged{Term: m.Term, Leader: string(m.ID)}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if heard.Term > l.observedLeader.Term {
		l.observedLeader = heard
	}
	if m, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && m.LeaderCommitIndex > 0 {
		// Heartbeats do not contain it.
		l.catchUp.leaderCommitted(m.Term, m.LeaderCommitIndex)
		l.checkCaughtUp()
	}
}

// reportLeader reports the leader. Another server only counts once it has acted in the term: raft
// handles heartbeats in a separate goroutine, so during a handover a late one can make it name
// the old leader for the new term.
func (l *Log) reportLeader() {
	var now store.LeaderChanged
	for {
		now.Term = l.raft.CurrentTerm()
		_, id := l.raft.LeaderWithID()
		now.Leader = string(id)
		if l.raft.CurrentTerm() == now.Term {
			break
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Term == l.abandoned.Load() {
		now.Leader = ""
	}
	if l.observedLeader.Term > now.Term && l.hangs() { // raft cannot store the new term
		now = l.observedLeader
	}
	if now.Term < l.reportedLeader.Term {
		return // a heartbeat received while raft increases its term can briefly reset that
	}
	if now.Leader != l.cfg.Self && now != l.observedLeader {
		now.Leader = ""
	}
	if now.Leader != l.reportedLeader.Leader || (now.Leader != "" && now.Term != l.reportedLeader.Term) {
		l.reportedLeader = now
		l.deliver(actors.StoreName, now)
	}
}

// Leader returns the current leader, or "" if none is known, and its term.
func (l *Log) Leader() (name string, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reportedLeader.Leader, l.reportedLeader.Term
}

// answer is a follower's latest reply to the leader.
type answer struct {
	term uint64    // the follower's term
	sent time.Time // when the RPC was sent
	last uint64    // the follower's last log index
}

// recordAnswer records a follower's reply and completes the quorum checks that it decides.
func (l *Log) recordAnswer(id raft.ServerID, a answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.answers[id].sent.Before(a.sent) {
		l.answers[id] = a
	}
	l.confirm()
}

// stuckAfter is how long a majority may answer heartbeats without accepting entries, as on a
// network that drops large packets. Raft alone would keep such a leader, which commits nothing.
const stuckAfter = 10 * time.Second

// entriesSent records that entries are on their way to a server, or wait for it.
func (l *Log) entriesSent(id raft.ServerID, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, waits := l.unanswered[id]; !waits {
		l.unanswered[id] = at
	}
}

// entriesAcked records a reply to an RPC with entries.
func (l *Log) entriesAcked(id raft.ServerID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if since, waits := l.unanswered[id]; waits {
		l.appendTook[id] = time.Since(since)
		delete(l.unanswered, id)
	}
}

// stuck reports whether a majority has accepted no entries for stuckAfter. If so, this server does
// not stand in the next elections, which it would win with the longest log.
func (l *Log) stuck() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.unanswered) == 0 {
		return false // at most heartbeats: no need to copy the list of servers
	}
	voters, taking := l.voters(), 0
	for _, s := range voters {
		if !l.stalled(s.ID) {
			taking++
		}
	}
	if 2*taking > len(voters) {
		return false
	}
	l.sitOutUntil = time.Now().Add(25 * raftConfig(l.cfg).ElectionTimeout)
	return true
}

// wasStuck reports whether this server was recently stuck as the leader.
func (l *Log) wasStuck() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Now().Before(l.sitOutUntil)
}

// quorumCheck is a pending quorum check.
type quorumCheck struct {
	seq   uint64
	began time.Time
}

// Verify implements [store.Log].
func (l *Log) Verify(seq, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term == 0 || term != l.term || len(l.checks) == maxChecks {
		l.verified(seq, false)
		return
	}
	l.checks = append(l.checks, quorumCheck{seq, time.Now()})
	l.confirm()
	wake(l.heartbeat)
}

// sendHeartbeats makes raft send heartbeats immediately when quorum checks are pending.
func (l *Log) sendHeartbeats() {
	for {
		select {
		case <-l.heartbeat:
			l.raft.VerifyLeader() // this result is not used
		case <-l.ctx.Done():
			return
		}
	}
}

// confirm completes the checks that began before RPCs which a majority has answered: none of
// these servers had voted for another leader by then. l.mu must be held.
func (l *Log) confirm() {
	if len(l.checks) == 0 {
		return
	}
	var calls []time.Time
	for _, s := range l.voters() {
		switch a := l.answers[s.ID]; {
		case string(s.ID) == l.cfg.Self:
			calls = append(calls, time.Now())
		case a.term == l.term:
			calls = append(calls, a.sent)
		default:
			calls = append(calls, time.Time{})
		}
	}
	if len(calls) == 0 {
		return
	}
	slices.SortFunc(calls, func(a, b time.Time) int { return b.Compare(a) })
	since := calls[len(calls)/2]
	for len(l.checks) > 0 && !l.checks[0].began.After(since) {
		l.verified(l.checks[0].seq, true)
		l.checks = l.checks[1:]
	}
}

func (l *Log) verified(seq uint64, ok bool) {
	l.deliver(verifier(seq), store.Verified{Seq: seq, OK: ok})
}

// verifier returns the actor that started the quorum check seq.
func verifier(seq uint64) string {
	switch store.VerifierOf(seq) {
	case store.VerifierDispatcher:
		return actors.DispatcherName
	case store.VerifierGateway:
		return actors.GatewayName
	}
	panic(fmt.Sprintf("raftlog: quorum check %#x belongs to no actor: want a number from store.VerifySeq", seq))
}

// TransferLeadership implements [store.Log]. It has no effect during a restore, whose work makes any server look
// overloaded, and which a handover would end.
func (l *Log) TransferLeadership() {
	if !l.replacing.Load() {
		l.transfer()
	}
}

var _ store.TargetedLog = (*Log)(nil)

// TransferLeadershipTo implements [store.TargetedLog]. It has no effect during a restore either.
func (l *Log) TransferLeadershipTo(server string) {
	if l.replacing.Load() || server == l.cfg.Self {
		return
	}
	for _, s := range l.voters() {
		if string(s.ID) == server {
			l.transferTo(s)
		}
	}
}

// transfer hands over to the server that replied last: raft might choose a dead one with a long log.
func (l *Log) transfer() {
	l.mu.Lock()
	term := l.term
	var successor raft.Server
	var best answer
	for _, s := range l.voters() {
		if since, waits := l.unanswered[s.ID]; waits && time.Since(since) >= l.stall() {
			continue // a follower whose disk hangs still replies to heartbeats
		}
		if a := l.answers[s.ID]; string(s.ID) != l.cfg.Self && a.term == term && a.sent.After(best.sent) {
			successor, best = s, a
		}
	}
	l.mu.Unlock()
	if term != 0 && successor.ID != "" {
		l.transferTo(successor)
	}
}

// transferTo asks raft to hand over, which may have no effect. While a write hangs, raft would keep the request, and
// act on it when the disk has recovered. So the request is dropped then, and [Log.abandonIfReplaceable] decides. Half
// of the stall is enough for that, since the agent may notice a hang before the log does.
func (l *Log) transferTo(s raft.Server) {
	if l.writes.Age() < l.stall()/2 {
		l.startTransfer(s)
	}
}

// handOverElections is how many election timeouts [Log.HandOver] waits: 10 s by default.
const handOverElections = 25

// HandOver transfers the leadership, and waits until another server leads. It does nothing on the only voter. The
// error is Unavailable if this server still leads, and Unknown if no server does yet.
func (l *Log) HandOver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, handOverElections*raftConfig(l.cfg).ElectionTimeout)
	defer cancel()
	for len(l.Servers()) > 1 {
		err := l.Leave(ctx)
		leader, _ := l.Leader()
		switch {
		case leader != "" && leader != l.cfg.Self:
			return nil
		case err != nil && l.hangs():
			return check.Errorf(check.Unavailable,
				"%s still leads: its disk hangs, and too few other servers can write to elect a successor", l.cfg.Self)
		case err != nil:
			return check.Errorf(check.Unavailable, "%s still leads: no other server has taken over", l.cfg.Self)
		}
		open := l.sleep(returnPoll)
		if !open || ctx.Err() != nil {
			return check.Errorf(check.Unknown, "%s has stepped down, but knows no new leader yet", l.cfg.Self)
		}
	}
	return nil
}

// Leave transfers leadership if this server has it and there is another voter. The new leader
// removes this server from the configuration when gossip reports that it has left.
func (l *Log) Leave(ctx context.Context) error {
	for l.leads() && len(l.Servers()) > 1 {
		l.transfer()
		again := time.After(time.Second)
	waiting:
		for l.leads() {
			select {
			case <-time.After(5 * time.Millisecond):
			case <-again:
				break waiting
			case <-ctx.Done():
				return fmt.Errorf("transfer leadership: %w", ctx.Err())
			case <-l.ctx.Done():
				return raft.ErrRaftShutdown
			}
		}
	}
	return nil
}

// AwaitRemoval waits until this server, which has left gossip, is no voter or the only one. It may still win an
// election, and no leader removes itself, so it keeps handing over. It fails if ctx ends or the log is closed.
// ctx needs a deadline: raft does not always tell a server that it was removed.
func (l *Log) AwaitRemoval(ctx context.Context) error {
	poll := time.Tick(20 * time.Millisecond)
	handOver := time.Tick(2 * reconcileEvery) // as the leader, it first removes others that have left
	for {
		voters := l.Servers()
		if len(voters) < 2 || !slices.Contains(voters, l.cfg.Self) {
			return nil
		}
		select {
		case <-poll:
		case <-handOver:
			l.transfer()
		case <-ctx.Done():
			return ctx.Err()
		case <-l.ctx.Done():
			return raft.ErrRaftShutdown
		}
	}
}

// electIfAlone makes the only voter elect itself without waiting for a timeout.
func (l *Log) electIfAlone() {
	if voters := l.voters(); len(voters) == 1 && string(voters[0].ID) == l.cfg.Self {
		l.skipElectionTimeout()
	}
}

// skipElectionTimeout starts an election, unless raft's timer has done so: that runs from Open on. A timer that fires
// at this very moment costs a second election.
func (l *Log) skipElectionTimeout() {
	if l.raft.State() == raft.Follower {
		l.campaign()
	}
}

// campaign starts an election now. If this server leads, that ends its leadership.
func (l *Log) campaign() { l.transport.inject(&raft.TimeoutNowRequest{RPCHeader: l.header()}) }

// stepDown ends this server's leadership with a later term. The fictitious candidate has no
// log, so it gets no votes.
func (l *Log) stepDown() {
	l.transport.inject(&raft.RequestVoteRequest{
		RPCHeader: l.header(), Term: l.raft.CurrentTerm() + 1, LeadershipTransfer: true,
	})
}

func (l *Log) header() raft.RPCHeader {
	return raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax,
		ID:              []byte(l.cfg.Self),
		Addr:            []byte(l.transport.LocalAddr()),
	}
}

// lag returns how many entries a server lacks, or math.MaxUint64 unless it replied recently in
// this term. l.mu must be held.
func (l *Log) lag(id raft.ServerID) uint64 {
	a := l.answers[id]
	if a.term != l.term || time.Since(a.sent) > 2*rpcTimeout {
		return math.MaxUint64
	}
	last := l.raft.LastIndex()
	return last - min(last, a.last)
}
