package raft

// startPreVote asks the others whether they would vote for this server. A server that cannot win does not raise the
// term, so one that returns from a partition causes no election.
func (n *Node) startPreVote() {
	if n.role == candidate {
		n.host.Probe(probeVoteSplit)
	}
	n.leader = ""
	n.reportLeader()
	n.role = follower
	n.forced = false
	if n.disk.failed {
		n.host.Probe(probeCandidateDiskFails)
		return // it could not write its own vote
	}
	n.role = preCandidate
	n.clearVotes()
	if n.won() {
		return
	}
	n.askForVotes(preVote, n.term+1)
}

// campaign asks for votes in the next term, once its own is on the disk.
func (n *Node) campaign(forced bool) {
	former := n.leader
	n.term++
	n.vote = n.cfg.Self
	n.writeVote()
	n.role = candidate
	n.forced = forced
	n.leader = ""
	n.reportLeader()
	if forced {
		n.recallLeader(former)
	}
	n.clearVotes()
	n.resetElectionTimer()
	n.note(Event{Kind: BecameCandidate})
	term := n.term
	n.whenDurable(func() {
		if n.term != term || n.role != candidate {
			return
		}
		if !n.won() {
			n.askForVotes(vote, n.term)
		}
	})
}

// recallLeader makes the server report the previous leader as that of its new term, until the new leader makes
// contact. hashicorp/raft sometimes does this during a transfer, because another goroutine handles the old leader's
// heartbeats while the new term is being written.
func (n *Node) recallLeader(former string) {
	if former != "" && former != n.cfg.Self && n.host.Chance("raft/recall-leader") {
		n.host.Probe(probeLeaderRecalled)
		n.leader = former
		n.reportLeader()
	}
}

func (n *Node) clearVotes() {
	for _, p := range n.peers {
		p.voted = false
	}
}

func (n *Node) askForVotes(k kind, term uint64) {
	m := message{kind: k, term: term, index: n.log.last(), logTerm: n.log.lastTerm(), force: n.forced}
	for _, p := range n.peers {
		n.send(p, &m)
	}
}

// won acts on a majority of votes, and reports whether there is one.
func (n *Node) won() bool {
	votes := 1 // its own
	for _, p := range n.peers {
		if p.voted {
			votes++
		}
	}
	if votes < n.quorum() {
		return false
	}
	if n.role == preCandidate {
		n.campaign(false)
	} else {
		n.becomeLeader()
	}
	return true
}

// hasOtherLeader reports whether this server still follows a leader other than from, or leads. As in hashicorp/raft,
// it waits for its own timeout; so of three servers without a leader, the second one to time out is elected.
func (n *Node) hasOtherLeader(from *peer) bool {
	return n.role == leader || (n.leader != "" && n.leader != from.name)
}

// onVote answers a candidate. If there is a leader, it ignores even a later term; otherwise a server that receives
// nothing could keep unseating leaders.
func (n *Node) onVote(p *peer, m *message) {
	if m.term > n.term {
		if !m.force && n.hasOtherLeader(p) {
			n.host.Probe(probePreVoteSheltered)
			return
		}
		if m.kind == vote {
			former := n.leader
			n.becomeFollower(m.term, "", "a candidate asks for votes in a later term")
			if m.force {
				n.recallLeader(former)
			}
		}
	}
	upToDate := n.log.isUpToDate(m.index, m.logTerm)
	if m.kind == preVote {
		granted := m.term > n.term && upToDate
		term := n.term
		if granted {
			term = m.term
		} else if !upToDate {
			n.host.Probe(probePreVoteBehind)
		}
		n.send(p, &message{kind: preVoteAnswer, term: term, yes: granted})
		return
	}
	n.probeRefusal(p, m, upToDate)
	granted := m.term == n.term && upToDate && (n.vote == "" || n.vote == p.name || n.cfg.broken.voteTwice)
	if granted && n.vote != p.name {
		n.vote = p.name
		n.writeVote()
		n.heardAt = n.host.Now()
	}
	n.answer(p, message{kind: voteAnswer, term: n.term, yes: granted})
	if granted {
		term := n.term
		n.whenDurable(func() { n.host.Note(Event{Kind: Voted, Term: term, Peer: p.name}) })
	}
}

// probeRefusal reports the reason for refusing a vote as a probe.
func (n *Node) probeRefusal(p *peer, m *message, upToDate bool) {
	switch {
	case m.term != n.term:
	case !upToDate:
		n.host.Probe(probeVoteBehind)
	case n.vote != "" && n.vote != p.name:
		n.host.Probe(probeVoteTaken)
	}
}

// answer sends m once everything written so far is durable, unless the term has ended by then: m
// would promise something that may no longer be true.
func (n *Node) answer(p *peer, m message) {
	if n.pending() {
		n.answerLater(p, m)
		return
	}
	n.send(p, &m)
}

// answerLater is a separate function because its closure moves m to the heap.
func (n *Node) answerLater(p *peer, m message) {
	n.whenDurable(func() {
		if n.term != m.term {
			n.host.Probe(probeAnswerLate)
			return
		}
		n.send(p, &m)
	})
}

// answerNow sends m once the term and the vote are durable, because it depends on nothing else.
func (n *Node) answerNow(p *peer, m message) {
	if n.disk.voteBatch > n.disk.durable {
		n.answer(p, m)
		return
	}
	n.send(p, &m)
}

func (n *Node) onPreVoteAnswer(p *peer, m *message) {
	if !m.yes {
		if m.term > n.term {
			n.becomeFollower(m.term, "", "it met a later term")
		}
		return
	}
	if n.role == preCandidate && m.term == n.term+1 {
		p.voted = true
		n.won()
	}
}

func (n *Node) onVoteAnswer(p *peer, m *message) {
	if n.role == candidate && m.term == n.term && m.yes {
		p.voted = true
		n.won()
	}
}

func (n *Node) onTimeoutNow(m *message) {
	if m.term == n.term && n.role == follower && !n.disk.failed {
		n.host.Probe(probeTimeoutNow)
		n.campaign(true)
	}
}

// becomeFollower makes the server a follower in term. newLeader is "" if unknown.
func (n *Node) becomeFollower(term uint64, newLeader, why string) {
	n.stepDown(why)
	if term > n.term {
		n.term = term
		n.vote = ""
		n.writeVote()
	}
	n.role = follower
	n.forced = false
	n.leader = newLeader
	n.reportLeader()
}

// acceptLeader handles a message from a leader. It reports false if the message is from an earlier term.
func (n *Node) acceptLeader(p *peer, m *message) bool {
	if m.term < n.term {
		n.host.Probe(probeStaleLeader)
		return false
	}
	if n.role == candidate {
		n.host.Probe(probeElectionLost)
	}
	if n.role == leader {
		n.must(false, "leads in term %d, and so does %s", n.term, p.name)
	}
	if n.role != follower || n.leader != p.name {
		n.becomeFollower(m.term, p.name, "another leads")
	}
	n.heardAt = n.host.Now()
	return true
}
