package raftlog

import (
	"cmp"
	"time"

	"github.com/hashicorp/raft"
)

// Raft keeps a leader whose disk is slow, and every commit waits for that disk. If the disk fails, the leader
// steps down silently, and the others wait for their timeouts. In both cases the log names a successor.
// hang.go has the third case, a write that does not return.

const (
	// slowWrite is far more than a working disk needs for a sync, also a rotating one.
	slowWrite = 100 * time.Millisecond

	// slowWrites in a row show that a disk is slow. One stall does not.
	slowWrites = 2

	// quicker is how many times faster the followers must store entries, their round trip included. If all disks are
	// slow or busy, nothing is gained.
	quicker = 4
)

// badWrite is a write of the leader that failed, hangs, or was one of several slow ones.
type badWrite struct {
	term   uint64
	took   time.Duration
	failed bool
	hangs  bool
}

// wrote records a write of entries of a term. It does not block.
func (l *Log) wrote(term uint64, took time.Duration, err error) {
	// A restore keeps any disk busy, and a handover would end it.
	slow := took >= cmp.Or(l.cfg.slowWrite, slowWrite) && !l.replacing.Load()
	if err == nil && !slow {
		l.slowWrites.Store(0)
		return
	}
	r := l.transport.raft.Load()
	if r == nil || r.State() != raft.Leader || (err == nil && l.slowWrites.Add(1) < slowWrites) {
		return
	}
	l.reportBadWrite(badWrite{term: term, took: took, failed: err != nil})
}

// reportBadWrite passes a write to watchWrites, unless another already waits there.
func (l *Log) reportBadWrite(w badWrite) {
	select {
	case l.badWrites <- w:
	default:
	}
}

// watchWrites hands over after bad writes.
func (l *Log) watchWrites() {
	for {
		select {
		case w := <-l.badWrites:
			if w.hangs {
				l.abandonIfReplaceable(w.term)
			} else if w.failed {
				l.callSuccessor(w.term)
			} else if s, ok := l.quickest(w.took / quicker); ok {
				l.log.Warn("handing over leadership", "why", "this server's disk is slow", "write", w.took, "to", s.ID)
				l.startTransfer(s)
			}
		case <-l.ctx.Done():
			return
		}
	}
}

// transferStart is where the leader stood when it last began a transfer to a server.
type transferStart struct {
	term uint64
	at   time.Time
	last uint64 // the index of its last entry
}

// startTransfer asks raft to hand over to a server, which may have no effect. It does nothing until that server has
// caught up with an earlier transfer to it.
//
// A transfer that has timed out leaves its request with the goroutine that replicates to the server. In raft 1.7, a
// second one waits for that request to be taken, without a timeout. The leader takes no entry meanwhile, and if the
// term ends first, none in any later term either.
func (l *Log) startTransfer(s raft.Server) {
	start := transferStart{l.raft.CurrentTerm(), time.Now(), l.raft.LastIndex()}
	l.mu.Lock()
	former, latest := l.transfers[s.ID], l.answers[s.ID]
	isBehind := former.term == start.term && (latest.sent.Before(former.at) || latest.last < former.last)
	if !isBehind {
		l.transfers[s.ID] = start
	}
	l.mu.Unlock()
	if !isBehind {
		l.raft.LeadershipTransferToServer(s.ID, s.Address)
	}
}

// quickest returns the follower that stores entries fastest. ok is false unless the followers that need less than limit
// are a majority of the voters.
func (l *Log) quickest(limit time.Duration) (best raft.Server, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	voters, quick := l.voters(), 0
	for _, s := range voters {
		took, known := l.appendTook[s.ID]
		if since, waits := l.unanswered[s.ID]; !known || took >= limit || (waits && time.Since(since) >= limit) {
			continue
		}
		quick++
		if quick == 1 || took < l.appendTook[best.ID] {
			best = s
		}
	}
	return best, 2*quick > len(voters)
}

// callSuccessor asks the follower with the longest log to start an election now, as this server has stopped leading in
// term. If that one does not win, the timeouts decide.
func (l *Log) callSuccessor(term uint64) {
	l.mu.Lock()
	var successor raft.Server
	var best answer
	for _, s := range l.voters() {
		a := l.answers[s.ID]
		if a.term == term && (a.last > best.last || (a.last == best.last && a.sent.After(best.sent))) {
			successor, best = s, a
		}
	}
	l.mu.Unlock()
	if successor.ID == "" || l.raft.CurrentTerm() != term {
		return
	}
	header := l.header()
	header.Addr = l.transport.EncodePeer(raft.ServerID(l.cfg.Self), l.transport.LocalAddr())
	_ = l.transport.TimeoutNow(
		successor.ID, successor.Address, &raft.TimeoutNowRequest{RPCHeader: header}, &raft.TimeoutNowResponse{},
	)
}
