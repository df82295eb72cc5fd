package raft

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/store"
)

// leadership is the state of a leader.
type leadership struct {
	first  uint64 // index of the term's first entry
	gained bool   // reported to the Store
	brief  bool   // randomly chosen to step down at its first proposal

	frozen bool // see Freeze

	slowWrites int // in a row

	// A round is a heartbeat to all servers. It is confirmed when a majority has answered it or a later one, which
	// proves that this server was still the leader after the round started.
	round     uint64
	confirmed uint64
	began     []roundBegin // those not confirmed, in order
	leaseFrom time.Duration

	proposals []proposal // not committed, by index
	checks    []check    // by round

	transferee *peer // target of a transfer of leadership, or nil
	until      time.Duration
}

type roundBegin struct {
	round uint64
	at    time.Duration
}

type proposal struct{ seq, index uint64 }

type check struct{ seq, round uint64 }

// becomeLeader makes the candidate the leader. It appends an entry of its own term, which commits all earlier entries
// in its log.
func (n *Node) becomeLeader() {
	n.role = leader
	n.leader = n.cfg.Self
	n.lead = leadership{first: n.log.last() + 1, leaseFrom: n.host.Now(), brief: n.host.Chance("raft/brief-leadership")}
	for _, p := range n.peers {
		p.begin(n.lead.first, n.host.Now())
	}
	n.append(n.term, nil)
	n.note(Event{Kind: BecameLeader, Index: n.lead.first})
	n.reportLeader()
	n.beginRound(n.host.Now())
	n.arm(n.cfg.HeartbeatEvery)
}

// stepDown ends the leadership, if there is one. The server becomes a follower without a leader. Proposals that are not
// committed may still be committed later.
func (n *Node) stepDown(why string) {
	if n.role != leader {
		return
	}
	n.role = follower
	n.leader = ""
	n.note(Event{Kind: SteppedDown, Text: why})
	n.heardAt = n.host.Now()
	n.resetElectionTimer()
	if len(n.lead.proposals) > 0 {
		n.host.Probe(probeProposalsOpen)
	}
	if len(n.lead.checks) > 0 {
		n.host.Probe(probeCheckFailed)
	}
	for _, p := range n.lead.proposals {
		if !n.host.Chance("raft/never-answer") {
			n.failed(p.seq, true)
		}
	}
	for _, c := range n.lead.checks {
		n.verified(c.seq, false)
	}
	if n.lead.gained {
		n.lost = n.term
		if n.host.Chance("raft/late-loss") {
			n.host.After(netsim.Between(n.chance, n.cfg.HeartbeatEvery, 2*time.Second), n.reportLost)
		} else {
			n.reportLost()
		}
	}
	n.reportLeader()
}

// beat sends the leader's heartbeat. The leader steps down if no majority has answered within its lease.
func (n *Node) beat(now time.Duration) {
	if n.quorum() > 1 && now-n.lead.leaseFrom >= n.cfg.LeaseTimeout {
		n.host.Probe(probeLeaseOver)
		n.stepDown("no majority answers")
		return
	}
	if n.diskHangs(now) {
		n.host.Probe(probeDiskHangs)
		n.send(n.successor(), &message{kind: timeoutNow, term: n.term})
		n.stepDown("its disk hangs")
		n.electionAt = now + 5*n.cfg.ElectionTimeout.Hi // it could not write its own vote
		return
	}
	if n.stuck(now) {
		n.host.Probe(probeStuck)
		n.stepDown("no majority takes its entries")
		n.electionAt = now + 5*n.cfg.ElectionTimeout.Hi // its log is the longest, so it would be elected again
		return
	}
	if n.lead.transferee != nil && now >= n.lead.until {
		n.host.Probe(probeTransferTimedOut)
		n.lead.transferee = nil
	}
	n.beginRound(now)
}

// stuckAfter is how long a leader tolerates a majority that answers heartbeats but accepts no entries, as on networks
// that carry only small frames.
const stuckAfter = 10 * time.Second

// stuck reports whether a majority has accepted no entries for stuckAfter. A snapshot transfer counts as progress.
func (n *Node) stuck(now time.Duration) bool {
	taking := 1
	for _, p := range n.peers {
		if p.mode == catchUp || p.match >= n.log.last() {
			p.progressAt = now
		}
		if now-p.progressAt < stuckAfter {
			taking++
		}
	}
	return taking < n.quorum()
}

// beginRound sends a heartbeat to all.
func (n *Node) beginRound(now time.Duration) {
	l := &n.lead
	l.round++
	l.began = append(l.began, roundBegin{l.round, now})
	for _, p := range n.peers {
		n.heartbeat(p, now)
	}
	n.confirm()
}

// confirm finds the rounds that a majority has answered, renews the lease, and answers the quorum checks that started
// before them.
func (n *Node) confirm() {
	l := &n.lead
	rounds := append(n.matches[:0], l.round)
	for _, p := range n.peers {
		rounds = append(rounds, p.round)
	}
	confirmed := n.majority(rounds)
	if confirmed <= l.confirmed {
		return
	}
	l.confirmed = confirmed
	done := 0
	for done < len(l.began) && l.began[done].round <= confirmed {
		l.leaseFrom = l.began[done].at
		done++
	}
	l.began = slices.Delete(l.began, 0, done)
	done = 0
	for done < len(l.checks) && l.checks[done].round <= confirmed {
		n.verified(l.checks[done].seq, true)
		done++
	}
	l.checks = slices.Delete(l.checks, 0, done)
	n.checkNext()
}

// checkNext starts a round for all waiting quorum checks, once no other round is in progress. If a round is lost, the
// next heartbeat takes its place.
func (n *Node) checkNext() {
	if l := &n.lead; l.confirmed == l.round && len(l.checks) > 0 {
		n.beginRound(n.host.Now())
	}
}

// majority returns the greatest value that a majority has reached. It sorts values.
func (n *Node) majority(values []uint64) uint64 {
	slices.Sort(values)
	if n.cfg.broken.wantAll {
		return values[0]
	}
	return values[len(values)-n.quorum()]
}

// advance commits entries that a majority has on disk. Entries of earlier terms are only committed through a later
// entry of the current term (Raft, figure 8).
func (n *Node) advance() {
	matches := append(n.matches[:0], n.disk.stable)
	for _, p := range n.peers {
		matches = append(matches, p.match)
	}
	commit := n.majority(matches)
	if n.cfg.broken.commitWithoutQuorum {
		commit = n.disk.stable
	}
	if commit <= n.commit {
		return
	}
	if term, _ := n.log.term(commit); term != n.term {
		n.host.Probe(probeOldTermUncounted)
		return
	}
	n.commit = commit
	n.note(Event{Kind: CommitMoved, Index: commit})
	l, done := &n.lead, 0
	for done < len(l.proposals) && l.proposals[done].index <= commit {
		done++
	}
	l.proposals = slices.Delete(l.proposals, 0, done)
}

// Propose implements [store.Log].
func (n *Node) Propose(seq, term uint64, data []byte) {
	if n.role != leader || n.term != term || n.lead.transferee != nil || n.lead.frozen {
		if n.lead.transferee != nil {
			n.host.Probe(probeProposalInTransfer)
		}
		n.failed(seq, false)
		return
	}
	n.append(term, data)
	if n.host.Chance("raft/unknown") {
		n.failed(seq, true) // reported as failed, but it will be committed
	} else {
		n.lead.proposals = append(n.lead.proposals, proposal{seq, n.log.last()})
	}
	n.settle()
	if n.lead.brief {
		n.stepDown("it gives up by chance")
	}
}

// Verify implements [store.Log].
func (n *Node) Verify(seq, term uint64) {
	if n.role != leader || n.term != term {
		n.verified(seq, false)
		return
	}
	if n.cfg.broken.staleVerify {
		n.verified(seq, true)
		return
	}
	n.lead.checks = append(n.lead.checks, check{seq, n.lead.round + 1})
	n.checkNext()
	n.settle()
}

// Servers implements [store.Log]. The servers never change.
func (n *Node) Servers() []string { return n.cfg.Servers }

// TransferLeadership implements [store.Log]. The target is the server with the longest log; among equals, the one
// that answered last. Proposals are refused until the transfer completes or an election timeout has passed.
func (n *Node) TransferLeadership() {
	if len(n.peers) > 0 {
		n.transferTo(n.successor())
	}
}

var _ store.TargetedLog = (*Node)(nil)

// TransferLeadershipTo implements [store.TargetedLog].
func (n *Node) TransferLeadershipTo(server string) {
	for _, p := range n.peers {
		if p.name == server {
			n.transferTo(p)
		}
	}
}

// transferTo begins a transfer of the leadership, during which proposals are refused. As in production, it does nothing
// until the successor has caught up with an earlier transfer to it.
func (n *Node) transferTo(successor *peer) {
	if n.role != leader || n.lead.transferee != nil || n.host.Chance("raft/no-transfer") {
		return
	}
	if successor.match < successor.offered {
		n.host.Probe(probeTransferDropped)
		return
	}
	n.host.Probe(probeTransferBegun)
	successor.offered = n.log.last()
	n.lead.transferee = successor
	n.lead.until = n.host.Now() + n.cfg.ElectionTimeout.Hi
	n.maybeTimeoutNow()
	n.settle()
}

// successor returns the best server to lead next. There must be another server.
func (n *Node) successor() *peer {
	best := n.peers[0]
	for _, p := range n.peers {
		if p.match > best.match || (p.match == best.match && p.round > best.round) {
			best = p
		}
	}
	return best
}

// As in production, a leader hands over after slowWrites writes in a row that each took slowWrite, if followers that
// are a majority of the servers stored the last one quicker times as fast.
const (
	slowWrite  = 100 * time.Millisecond
	slowWrites = 2
	quicker    = 4
)

// diskIsSlow records the write that has just ended, and reports whether the leader should hand over.
func (n *Node) diskIsSlow() bool {
	took := n.host.Now() - n.disk.began
	if took < slowWrite {
		n.lead.slowWrites = 0
		return false
	}
	n.lead.slowWrites++
	quick := 0
	for _, p := range n.peers {
		if p.match >= n.disk.stable && p.ackedAt >= n.disk.began && p.ackedAt-n.disk.began < took/quicker {
			quick++
		}
	}
	return n.lead.slowWrites >= slowWrites && quick >= n.quorum()
}

// diskHangs reports whether the leader should step down because its current write has been unfinished for
// [health.Stall]. Followers that are a majority of the servers must have stored the same entries long ago: if their
// disks are no better, an election gains nothing.
func (n *Node) diskHangs(now time.Duration) bool {
	if len(n.disk.writing) == 0 || now-n.disk.began < health.Stall {
		return false
	}
	ahead := 0
	for _, p := range n.peers {
		if p.match >= n.disk.writingTo && now-p.ackedAt >= health.Stall-health.Stall/quicker {
			ahead++
		}
	}
	return ahead >= n.quorum()
}

// maybeTimeoutNow asks the transferee to start an election once it has the whole log.
func (n *Node) maybeTimeoutNow() {
	if transferee := n.lead.transferee; transferee != nil && transferee.match == n.log.last() {
		n.send(transferee, &message{kind: timeoutNow, term: n.term})
	}
}

func (n *Node) failed(seq uint64, unknown bool) {
	n.host.Deliver(actors.ProposerName, store.ProposalFailed{Seq: seq, Unknown: unknown})
}

func (n *Node) verified(seq uint64, ok bool) {
	n.host.Deliver(verifier(seq), store.Verified{Seq: seq, OK: ok})
}

// verifier returns the actor that started the quorum check seq.
func verifier(seq uint64) string {
	switch store.VerifierOf(seq) {
	case store.VerifierDispatcher:
		return actors.DispatcherName
	case store.VerifierGateway:
		return actors.GatewayName
	}
	panic(fmt.Sprintf("raft: quorum check %#x belongs to no actor: want a number from store.VerifySeq", seq))
}

// peer is another server, as seen by a candidate or leader.
type peer struct {
	name  string
	voted bool

	mode     mode
	next     uint64   // entry to send next
	match    uint64   // its disk matches our log up to here
	inflight []uint64 // last entries of unanswered frames
	round    uint64   // latest round it answered
	offered  uint64   // our last entry when it was last asked to lead

	progressAt time.Duration // when it last accepted an entry, or was up to date
	ackedAt    time.Duration // when it last accepted an entry

	sending *snapshot // mode is catchUp
	has     uint64    // bytes of the snapshot that it has
	sentAt  time.Duration
}

// mode is how a leader replicates to a follower.
//
//	replicate ─refused→ search ─accepted→ replicate
//	                      └─its next entry is only in a snapshot→ catchUp ─installed→ replicate
type mode uint8

const (
	replicate mode = iota // send entries without waiting for answers
	search                // only heartbeats, to find where the logs match
	catchUp               // pieces of a snapshot, one at a time
)

// begin resets the peer for a new leadership. It assumes that the follower has all entries before next.
func (p *peer) begin(next uint64, now time.Duration) {
	*p = peer{name: p.name, next: next, progressAt: now}
}

// heartbeat sends an append without entries, which also detects lost frames.
func (n *Node) heartbeat(p *peer, now time.Duration) {
	m := message{kind: appendEntries, term: n.term, commit: n.commit, round: n.lead.round}
	if p.mode == catchUp {
		// All logs match at index 0, which needs no commit.
		m.commit = 0
		if now-p.sentAt >= n.cfg.ResendPieceAfter {
			n.host.Probe(probePieceResent)
			n.sendPiece(p)
		}
	} else {
		term, ok := n.log.term(p.next - 1)
		if !ok {
			n.beginCatchUp(p)
			return
		}
		m.index = p.next - 1
		m.logTerm = term
	}
	n.send(p, &m)
}

// replicate sends missing entries that were already passed to this server's disk. Entries proposed during a write are
// sent together.
func (n *Node) replicate(p *peer) {
	for p.mode == replicate && p.next <= n.disk.handed && len(p.inflight) < n.cfg.MaxFlights {
		term, ok := n.log.term(p.next - 1)
		if !ok {
			n.beginCatchUp(p)
			return
		}
		most := min(n.cfg.MaxAppendEntries, int(n.disk.handed-p.next+1))
		// The real log never splits a batch that does not get through, so no trickle hides that a leader is stuck.
		if n.host.Chance("raft/small-batch") && n.host.Now()-p.progressAt < stuckAfter/10 {
			most = 1
		}
		entries := n.log.from(p.next, most, n.cfg.MaxAppendBytes)
		n.send(p, &message{
			kind: appendEntries, term: n.term, index: p.next - 1, logTerm: term,
			commit: n.commit, round: n.lead.round, entries: entries,
		})
		p.next += uint64(len(entries))
		p.inflight = append(p.inflight, p.next-1)
	}
}

// onAppend is a follower's answer to its leader.
func (n *Node) onAppend(p *peer, m *message) {
	if !n.acceptLeader(p, m) {
		n.answer(p, message{kind: appendAnswer, term: n.term})
		return
	}
	answer := message{kind: appendAnswer, term: n.term, round: m.round, asked: m.index}
	term, known := n.log.term(m.index)
	switch {
	case m.index < n.log.base:
		// A snapshot covers only committed entries, which match any leader's log.
		covered := min(n.log.base-m.index, uint64(len(m.entries)))
		m.index = m.index + covered
		m.entries = m.entries[covered:]
	case !known || term != m.logTerm:
		n.host.Probe(probeLogGap)
		answer.index = n.log.findConflict(m.index, m.logTerm)
		answer.logTerm, _ = n.log.term(answer.index)
		n.answerNow(p, answer)
		return
	}
	n.adopt(m)
	end := m.index + uint64(len(m.entries))
	n.commit = max(n.commit, min(m.commit, end))
	answer.yes = true
	if len(m.entries) == 0 {
		// Heartbeats do not wait for the disk; otherwise a slow disk would look like a crash.
		answer.index = min(end, n.disk.stable)
		n.answerNow(p, answer)
		return
	}
	answer.index = end
	n.answer(p, answer)
}

// adopt appends new entries and replaces conflicting ones. Entries repeated by a late frame change nothing.
func (n *Node) adopt(m *message) {
	for i := range m.entries {
		e, index := &m.entries[i], m.index+1+uint64(i)
		if term, known := n.log.term(index); known {
			if term == e.term {
				continue
			}
			n.host.Probe(probeLogConflict)
			n.must(index > n.commit, "is asked to replace committed entry %d", index)
			n.truncate(index)
		}
		n.append(e.term, e.data)
	}
}

// onAppendAnswer handles a follower's answer. Any answer in the leader's term, even a refusal, proves that the follower
// knows no later term.
func (n *Node) onAppendAnswer(p *peer, m *message) {
	if n.role != leader || m.term != n.term {
		return
	}
	if m.round > p.round {
		p.round = m.round
		n.confirm()
	}
	if m.yes {
		n.accepted(p, m.index)
	} else {
		n.refused(p, m)
	}
}

func (n *Node) accepted(p *peer, index uint64) {
	if p.mode == catchUp {
		return // it matched at index 0, or did so before it fell behind
	}
	if index > p.match {
		p.match = index
		p.progressAt = n.host.Now()
		p.ackedAt = n.host.Now()
	}
	p.next = max(p.next, index+1)
	p.mode = replicate
	p.inflight = slices.DeleteFunc(p.inflight, func(last uint64) bool { return last <= p.match })
	n.maybeTimeoutNow()
}

// refused goes back to where the logs may match and tries again. Duplicated or late refusals are recognized
// by their index.
func (n *Node) refused(p *peer, m *message) {
	if p.mode == catchUp || m.asked <= p.match || m.asked >= p.next {
		return
	}
	n.host.Probe(probeSearchedBack)
	p.mode = search
	p.inflight = p.inflight[:0]
	p.next = max(p.match, n.log.findConflict(m.index, m.logTerm)) + 1
	n.heartbeat(p, n.host.Now())
}
