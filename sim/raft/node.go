package raft

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/disk"
	"github.com/orrery-scheduler/orrery/store"
)

// Node is the raft of one run of a server. It implements [store.Log].
//
//	        timeout               majority would           majority did
//	follower ─────→ preCandidate ─────────────→ candidate ─────────────→ leader
//	   ↑                 │                          │                      │
//	   └─────────────────┴── a leader is heard, or a later term ───────────┘
//	                                                  (or no majority answers)
type Node struct {
	host   Host
	chance *rand.Rand
	cfg    Config
	peers  []*peer // the other servers, sorted by name

	// The durable state and its writer.
	term uint64
	vote string
	log  log
	snap *snapshot // the newest, or nil
	disk writer

	role       role
	leader     string        // of term; "" while unknown
	heardAt    time.Duration // when a leader was last heard from, or a vote was given
	electionAt time.Duration // next check whether to ask for votes
	stopTimer  func()
	onTimer    func()
	forced     bool // candidate at the leader's request

	// What the Store knows.
	commit    uint64
	delivered uint64
	applied   uint64
	reported  store.LeaderChanged
	lost      uint64 // term whose loss is not reported yet, or 0
	restoring uint64 // snapshot that the Store is reading, or 0

	lead     leadership // while role is leader
	lastID   uint64     // of snapshots
	taking   *snapshot  // being taken from the Store, or nil
	askedAt  uint64     // value of applied when Chance was last asked for an early snapshot
	incoming *snapshot  // being received from a leader, or nil
	adopting *snapshot  // being written by Rebuild, or nil
	withheld bool       // no snapshots are sent
	copied   uint64     // see Copied

	// Reused, because servers exchange heartbeats constantly.
	scratch  message // what Receive decodes into
	outgoing message
	matches  []uint64
}

type role uint8

const (
	follower role = iota
	preCandidate
	candidate
	leader
)

// New returns the raft of a server with the records recovered from its disk, sorted by key.
// It does nothing before Start. It panics if cfg is invalid.
func New(host Host, chance *rand.Rand, cfg Config, recovered []disk.Record) *Node {
	cfg.check()
	n := &Node{host: host, chance: chance, cfg: cfg}
	n.disk.batch = 1
	n.onTimer = n.timeout
	for _, name := range slices.Sorted(slices.Values(cfg.Servers)) {
		if name != cfg.Self {
			n.peers = append(n.peers, &peer{name: name})
		}
	}
	n.matches = make([]uint64, 0, len(cfg.Servers))
	n.recover(recovered)
	return n
}

// Start passes the snapshot on the disk to the Store, if there is one. Entries follow when a
// leader says how far they are committed.
func (n *Node) Start() {
	if n.snap != nil {
		n.restore()
	}
	n.heardAt = n.host.Now()
	n.resetElectionTimer()
	n.arm(n.electionAt - n.host.Now())
	n.settle()
}

// Receive handles a frame from another server's raft.
func (n *Node) Receive(from string, frame []byte) {
	p := n.peer(from)
	if p == nil {
		n.note(Event{Kind: BadFrame, Peer: from, Text: "it is from no server of this cluster"})
		return
	}
	if err := decode(&n.scratch, frame); err != nil {
		n.note(Event{Kind: BadFrame, Peer: from, Text: err.Error()})
		return
	}
	n.handle(p, &n.scratch)
	n.settle()
}

func (n *Node) handle(p *peer, m *message) {
	switch m.kind {
	case preVote, vote:
		n.onVote(p, m)
		return
	case preVoteAnswer:
		n.onPreVoteAnswer(p, m)
		return
	}
	if m.term > n.term {
		n.becomeFollower(m.term, "", "it met a later term")
	}
	switch m.kind {
	case voteAnswer:
		n.onVoteAnswer(p, m)
	case appendEntries:
		n.onAppend(p, m)
	case appendAnswer:
		n.onAppendAnswer(p, m)
	case piece:
		n.onPiece(p, m)
	case pieceAnswer:
		n.onPieceAnswer(p, m)
	case timeoutNow:
		n.onTimeoutNow(m)
	}
}

// settle does everything that the last input made possible. Every entry point ends with it.
func (n *Node) settle() {
	n.flush()
	if n.role == leader {
		n.advance()
		for _, p := range n.peers {
			n.replicate(p)
		}
	}
	n.deliverReady()
	n.flush() // the delivery may have led to writes, such as abandoning a snapshot
}

// timeout handles the only timer: the leader's heartbeat or the others' election timeout. A follower does not reset
// it with each heartbeat. When it fires, the follower asks for votes if it has received nothing for at least the
// shortest timeout. hashicorp/raft does the same, so silence is noticed up to half a timeout later than the longest
// one.
func (n *Node) timeout() {
	now := n.host.Now()
	switch {
	case n.role == leader:
		n.beat(now)
		n.arm(n.cfg.HeartbeatEvery)
	case now < n.electionAt:
		n.arm(n.electionAt - now)
	default:
		n.resetElectionTimer()
		n.arm(n.electionAt - now)
		if now-n.heardAt >= n.cfg.ElectionTimeout.Lo {
			n.startPreVote()
		}
	}
	n.settle()
}

func (n *Node) arm(d time.Duration) {
	if n.stopTimer != nil {
		n.stopTimer()
	}
	n.stopTimer = n.host.After(d, n.onTimer)
}

// resetElectionTimer draws the time of the next check whether to ask for votes.
func (n *Node) resetElectionTimer() {
	n.electionAt = n.host.Now() + netsim.Between(n.chance, n.cfg.ElectionTimeout.Lo, n.cfg.ElectionTimeout.Hi)
}

func (n *Node) peer(name string) *peer {
	for _, p := range n.peers {
		if p.name == name {
			return p
		}
	}
	return nil
}

// send copies m before encoding, because encode moves its argument to the heap. Callers' messages
// can stay on the stack.
func (n *Node) send(p *peer, m *message) {
	n.outgoing = *m
	n.host.Send(p.name, encode(&n.outgoing), m.kind == piece)
}

func (n *Node) note(e Event) {
	e.Term = n.term
	n.host.Note(e)
}

// must panics if a Raft invariant is violated, unless a knob is set: then the promises have to notice.
func (n *Node) must(ok bool, format string, args ...any) {
	if !ok && n.cfg.broken == (knobs{}) {
		panic("raft: " + n.cfg.Self + " " + fmt.Sprintf(format, args...))
	}
}

func (n *Node) quorum() int { return len(n.cfg.Servers)/2 + 1 }

// Leading returns the term in which this server believes it leads.
func (n *Node) Leading() (term uint64, ok bool) { return n.term, n.role == leader }

// Term returns the latest known term.
func (n *Node) Term() uint64 { return n.term }

// Committed returns the last index known to be committed.
func (n *Node) Committed() uint64 { return n.commit }

// Bounds returns the indexes of the first and the last entry in the log. If it is empty,
// last < first.
func (n *Node) Bounds() (first, last uint64) { return n.log.base + 1, n.log.last() }

// Entry returns the entry at index and its term, for comparing the logs of servers. ok is
// false if the log does not have it. The data must not be changed.
func (n *Node) Entry(index uint64) (term uint64, data []byte, ok bool) {
	if index <= n.log.base || index > n.log.last() {
		return 0, nil, false
	}
	e := n.log.at(index)
	return e.term, e.data, true
}

// deliverReady delivers everything that is ready to the Store.
func (n *Node) deliverReady() {
	if n.restoring == 0 {
		end := min(n.commit, n.disk.stable, n.applied+n.cfg.Window)
		for n.delivered < end {
			n.delivered++
			e := n.log.at(n.delivered)
			if state, replaces := bytes.CutPrefix(e.data, []byte(replacementMark)); replaces {
				n.deliverReplacement(e.term, state)
				break
			}
			n.deliver(store.Committed{Index: n.delivered, Term: e.term, Entry: e.data})
		}
	}
	if n.role == leader && !n.lead.gained && (n.applied >= n.lead.first || n.cfg.broken.gainedBeforeApplied) {
		n.lead.gained = true
		n.reportLost()
		n.deliver(store.LeadershipGained{Term: n.term})
	}
	n.wantSnapshot()
}

func (n *Node) deliver(msg any) { n.host.Deliver(actors.StoreName, msg) }

// reportLeader notifies the Store of a new leader.
func (n *Node) reportLeader() {
	now := store.LeaderChanged{Term: n.term, Leader: n.leader}
	if (n.leader == "" && n.reported.Leader == "") || now == n.reported {
		return
	}
	n.reported = now
	n.deliver(now)
}

// reportLost notifies the Store of a lost leadership.
func (n *Node) reportLost() {
	if n.lost != 0 {
		n.deliver(store.LeadershipLost{Term: n.lost})
		n.lost = 0
	}
}

// Applied implements [store.Log].
func (n *Node) Applied(index uint64) {
	if index > n.delivered && n.restoring != 0 {
		return // from before a rebuild
	}
	if index > n.delivered {
		panic(fmt.Sprintf("raft: %s has applied %d, but only %d was delivered", n.cfg.Self, index, n.delivered))
	}
	n.applied = max(n.applied, index)
	n.settle()
}

// entry is one entry of the log. Internal entries have no data.
type entry struct {
	term uint64
	data []byte
}

// log holds a server's entries after base; earlier ones are covered by a snapshot.
type log struct {
	base, baseTerm uint64
	entries        []entry // the first has index base+1
}

func (l *log) last() uint64 { return l.base + uint64(len(l.entries)) }

func (l *log) lastTerm() uint64 {
	term, _ := l.term(l.last())
	return term
}

// term returns the term of the entry at index, or false if the log does not have it.
func (l *log) term(index uint64) (uint64, bool) {
	switch {
	case index == l.base:
		return l.baseTerm, true
	case index < l.base || index > l.last():
		return 0, false
	}
	return l.entries[index-l.base-1].term, true
}

// at returns the entry at index, which the log must have.
func (l *log) at(index uint64) entry {
	if index <= l.base || index > l.last() {
		panic(fmt.Sprintf("raft: entry %d is outside the log, %d to %d", index, l.base+1, l.last()))
	}
	return l.entries[index-l.base-1]
}

// from returns the entries from index on, as many as fit.
func (l *log) from(index uint64, maxEntries, maxBytes int) []entry {
	rest := l.entries[index-l.base-1:]
	size := 0
	for i := range rest[:min(len(rest), maxEntries)] {
		if size += len(rest[i].data); i > 0 && size > maxBytes {
			return rest[:i]
		}
	}
	return rest[:min(len(rest), maxEntries)]
}

// truncate removes index and everything after it.
func (l *log) truncate(index uint64) {
	keep := index - l.base - 1
	clear(l.entries[keep:])
	l.entries = l.entries[:keep]
}

// compact removes everything up to index. It copies the rest to free the memory.
func (l *log) compact(index uint64) {
	term, _ := l.term(index)
	l.entries = slices.Clone(l.entries[index-l.base:])
	l.base = index
	l.baseTerm = term
}

// reset empties the log, which then starts after (index, term).
func (l *log) reset(index, term uint64) { *l = log{base: index, baseTerm: term} }

// findConflict returns the greatest index up to index whose term is at most term. A log with (index, term) may match
// this one there. The result is below base if there is no such entry.
func (l *log) findConflict(index, term uint64) uint64 {
	for index = min(index, l.last()); index > 0; index-- {
		if own, known := l.term(index); !known || own <= term {
			break
		}
	}
	return index
}

// isUpToDate reports whether a log that ends with (index, term) is at least as up to date as this one.
func (l *log) isUpToDate(index, term uint64) bool {
	own := l.lastTerm()
	return term > own || (term == own && index >= l.last())
}

// LogRecord parses an entry that a Node wrote to its disk, for comparing what servers
// write. ok is false for other records. The data must not be changed.
func LogRecord(r disk.Record) (index, term, prevTerm uint64, data []byte, ok bool) {
	if r.Delete || !strings.HasPrefix(r.Key, logPrefix) {
		return 0, 0, 0, nil, false
	}
	for _, digit := range []byte(r.Key[len(logPrefix):]) {
		index = index<<4 | uint64(strings.IndexByte("0123456789abcdef", digit))
	}
	e := decodeEntry(r.Value)
	if e == nil {
		return 0, 0, 0, nil, false
	}
	return index, e.term, e.before, e.data, true
}
