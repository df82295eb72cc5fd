// Package raft is the simulated replicated log: a small Raft over a network that loses,
// delays and duplicates frames, so that faults affect elections and replication as in a
// real one.
//
// It implements the paper and the thesis (persistent term, vote and log; pre-vote; commitment by counting in the
// current term; snapshots) and common extensions (check quorum, fast backtracking, pipelining, quorum rounds for
// reads, leadership transfer). It is also adversarial: whatever the contract of [store.Log] allows a log to do to its
// user, the model does occasionally, when [Host].Chance returns true.
//
// It does not interpret the entries that are proposed, change its servers, read a clock or start goroutines. A
// Node is one run of a server and must be called from a single thread. To crash it, stop
// calling it; the next run starts from what is on the disk.
package raft

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/disk"
)

// Host is the part of the member and the world that a Node uses. Its methods must not call
// back into the Node.
type Host interface {
	// Now returns the member's boot-time clock, which never goes back.
	Now() time.Duration

	// After calls f after d or later, unless stop is called first or the member crashes.
	After(d time.Duration, f func()) (stop func())

	// Send sends frame to the raft of another server. It may be lost, late or duplicated, but not corrupted. frame
	// must not be changed afterwards. Other frames may overtake bulk frames.
	Send(to string, frame []byte, bulk bool)

	// Deliver sends a message of the Log port to an actor of the same member, reliably and in order.
	Deliver(actor string, msg any)

	// Write makes records durable, in order, and then calls done(""). If it fails, done gets the error, and each
	// record may have the old or the new value. The Node calls Write again only after done.
	Write(records []disk.Record, done func(err string))

	// Records returns what a boot at this time would find on the disk under raft/.
	Records() []disk.Record

	// Note reports an event for the trace and the history.
	Note(e Event)

	// Probe reports that the Node reached one of Probes.
	Probe(name string)

	// Chance occasionally returns true, to make rare choices more common.
	Chance(what string) bool
}

// Event is an event of a Node. Its text is part of the trace hash.
type Event struct {
	Kind  EventKind
	Term  uint64 // the server's term
	Index uint64 // of the entry or snapshot concerned, or 0
	Peer  string // the other server, or ""
	Text  string // further details
}

// EventKind is the kind of an event.
type EventKind uint8

// The kinds of events.
const (
	BecameCandidate   EventKind = iota + 1 // it asks for votes in Term
	Voted                                  // for Peer, durably
	BecameLeader                           // in Term; Index is its first entry
	SteppedDown                            // it stopped leading in Term; Text says why
	CommitMoved                            // on the leader, to Index
	SnapshotBegun                          // it asked the Store for a snapshot
	SnapshotTaken                          // at Index, durably
	SnapshotAbandoned                      // unfinished, on purpose
	SnapshotInstalled                      // at Index, from Peer, durably
	TailDropped                            // at boot: entries after Index on the disk did not belong to the log
	DiskFailed                             // Text is the error; the write is retried
	BadFrame                               // from Peer; Text is the error
)

var kindTexts = [...]string{
	BecameCandidate: "became candidate", Voted: "voted", BecameLeader: "became leader", SteppedDown: "stepped down",
	CommitMoved: "commit moved", SnapshotBegun: "snapshot begun", SnapshotTaken: "snapshot taken",
	SnapshotAbandoned: "snapshot abandoned", SnapshotInstalled: "snapshot installed", TailDropped: "tail dropped",
	DiskFailed: "disk failed", BadFrame: "bad frame",
}

func (k EventKind) String() string { return kindTexts[k] }

// String formats the event for a trace.
func (e Event) String() string {
	s := fmt.Sprintf("%v term=%d", e.Kind, e.Term)
	if e.Index > 0 {
		s += fmt.Sprintf(" index=%d", e.Index)
	}
	if e.Peer != "" {
		s += " peer=" + e.Peer
	}
	if e.Text != "" {
		s += ": " + e.Text
	}
	return s
}

// Config is the configuration of a server's raft. Start from [DefaultConfig].
type Config struct {
	Self    string
	Servers []string // all voters, including Self

	HeartbeatEvery  time.Duration
	ElectionTimeout netsim.Range  // drawn for each wait; a leader must have been silent for at least Lo
	LeaseTimeout    time.Duration // a leader steps down after this time without answers from a majority
	RetryWriteAfter time.Duration // after a failure of the disk

	MaxAppendEntries int    // in one frame
	MaxAppendBytes   int    // in one frame, except that a single entry may be larger
	MaxFlights       int    // unanswered frames with entries to one follower
	Window           uint64 // delivered entries that the Store has not applied

	SnapshotEvery    uint64        // entries applied since the last one
	TrailingEntries  uint64        // kept in the log below a snapshot
	PieceBytes       int           // of a snapshot, in one frame or record
	ResendPieceAfter time.Duration // to an unresponsive follower

	broken knobs
}

// DefaultConfig returns a Config without names. The death of a leader is noticed after 400 to 1200 ms, and its
// successor commits a first entry within about the same time, so a job due every second is late but never missed. A
// heartbeat that is lost, or delayed by the 200 ms of a TCP retransmission, causes no election.
func DefaultConfig() Config {
	return Config{
		// Three of four heartbeats may be lost before a server asks for votes. Ten per second and follower is also
		// what a simulation of hours can afford.
		HeartbeatEvery:  100 * time.Millisecond,
		ElectionTimeout: netsim.Range{Lo: 400 * time.Millisecond, Hi: 800 * time.Millisecond},
		// Checked at each heartbeat, so a leader that was cut off keeps leading for 500 ms. The
		// others may have elected a new one by then.
		LeaseTimeout: 450 * time.Millisecond,
		// A failing disk may just be full, so more frequent retries would not help.
		RetryWriteAfter: 50 * time.Millisecond,

		MaxAppendEntries: 256,
		MaxAppendBytes:   1 << 20, // the most that one entry can hold
		MaxFlights:       4,       // covers a round trip on a LAN without flooding a slow follower
		Window:           64,

		// Low enough that a run of ten minutes has several snapshots, and that a server that was
		// down for a minute needs one.
		SnapshotEvery:    512,
		TrailingEntries:  128,
		PieceBytes:       64 << 10,
		ResendPieceAfter: 300 * time.Millisecond,
	}
}

// check panics if the configuration is invalid.
func (c *Config) check() {
	switch {
	case !slices.Contains(c.Servers, c.Self):
		panic(fmt.Sprintf("raft: %q is not one of the servers %q", c.Self, c.Servers))
	case c.HeartbeatEvery <= 0 || c.ElectionTimeout.Lo <= c.HeartbeatEvery ||
		c.ElectionTimeout.Hi < c.ElectionTimeout.Lo:
		panic(fmt.Sprintf("raft: heartbeat every %v, election timeout %v: want 0 < heartbeat < lo <= hi",
			c.HeartbeatEvery, c.ElectionTimeout))
	case c.LeaseTimeout <= c.HeartbeatEvery:
		panic(fmt.Sprintf("raft: lease of %v with a heartbeat every %v: want more", c.LeaseTimeout, c.HeartbeatEvery))
	case min(c.MaxAppendEntries, c.MaxAppendBytes, c.MaxFlights, c.PieceBytes) < 1 ||
		min(c.Window, c.SnapshotEvery) < 1:
		panic(fmt.Sprintf("raft: a limit below 1 in %+v", *c))
	}
}

// Knobs lists the rules that [Config.Break] can break.
var Knobs = instrument.Knobs{
	{Name: voteTwice, Component: "raft", Breaks: "a server forgets its vote, so a term may have two leaders"},
	{
		Name:      commitWithoutQuorum,
		Component: "raft",
		Breaks:    "a leader commits entries that only it has written, so acknowledged entries may be lost with it",
	},
	{
		Name:      deliverUnpersisted,
		Component: "raft",
		Breaks:    "servers answer and deliver before entries are on disk, so a power loss reverts acknowledged entries",
	},
	{
		Name:      staleVerify,
		Component: "raft",
		Breaks:    "a leader confirms itself without asking a majority, so a deposed one grants leases",
	},
	{
		Name:      wantAll,
		Component: "raft",
		Breaks:    "a leader waits for all servers instead of a majority, so one server that is cut off ends its term",
	},
	{
		Name:      gainedBeforeApplied,
		Component: "raft",
		Breaks:    "leadership is announced before entries of earlier terms are applied, so decisions use an old state",
	},
}

const (
	voteTwice           = "vote-twice"
	commitWithoutQuorum = "commit-without-quorum"
	deliverUnpersisted  = "deliver-unpersisted"
	staleVerify         = "stale-verify"
	gainedBeforeApplied = "gained-before-applied"
	wantAll             = "want-all-for-quorum"
)

// knobs are the rules that are broken.
type knobs struct {
	voteTwice, commitWithoutQuorum, deliverUnpersisted, staleVerify, gainedBeforeApplied, wantAll bool
}

// Break breaks the rule called knob. It ignores knobs of other packages.
func (c *Config) Break(knob string) {
	switch knob {
	case voteTwice:
		c.broken.voteTwice = true
	case commitWithoutQuorum:
		c.broken.commitWithoutQuorum = true
	case deliverUnpersisted:
		c.broken.deliverUnpersisted = true
	case staleVerify:
		c.broken.staleVerify = true
	case gainedBeforeApplied:
		c.broken.gainedBeforeApplied = true
	case wantAll:
		c.broken.wantAll = true
	}
}

// The probes of this package. A Node reports them to its Host.
const (
	probePreVoteSheltered   = "raft-pre-vote-sheltered"
	probePreVoteBehind      = "raft-pre-vote-behind"
	probeVoteTaken          = "raft-vote-taken"
	probeVoteBehind         = "raft-vote-behind"
	probeVoteSplit          = "raft-vote-split"
	probeElectionLost       = "raft-election-lost"
	probeCandidateDiskFails = "raft-candidate-disk-fails"
	probeLeaseOver          = "raft-lease-over"
	probeStuck              = "raft-stuck"
	probeDiskSlow           = "raft-disk-slow"
	probeDiskHangs          = "raft-disk-hangs"
	probeCheckFailed        = "raft-check-failed"
	probeProposalsOpen      = "raft-proposals-open"
	probeOldTermUncounted   = "raft-old-term-uncounted"
	probeTransferBegun      = "raft-transfer-begun"
	probeTransferTimedOut   = "raft-transfer-timed-out"
	probeTransferDropped    = "raft-transfer-dropped"
	probeProposalInTransfer = "raft-proposal-in-transfer"
	probeTimeoutNow         = "raft-heir-called"
	probeLeaderRecalled     = "raft-leader-recalled"
	probeStaleLeader        = "raft-deposed-speaks"
	probeLogConflict        = "raft-log-conflict"
	probeLogGap             = "raft-log-gap"
	probeSearchedBack       = "raft-probed-back"
	probeSnapshotSent       = "raft-snapshot-sent"
	probePieceResent        = "raft-piece-resent"
	probeSnapshotRestarted  = "raft-snapshot-begun-anew"
	probeSnapshotOvertaken  = "raft-snapshot-overtaken"
	probeSnapshotEndsTaking = "raft-snapshot-ends-taking"
	probeSnapshotEndsLog    = "raft-snapshot-ends-log"
	probeAnswerLate         = "raft-answer-late"
	probeWriteRetried       = "raft-write-retried"
	probeTailDropped        = "raft-tail-dropped"
	probeSnapshotUnreadable = "raft-snapshot-unreadable"
	probeVoteOlder          = "raft-vote-older"
)

// Probes lists all probes of a Node.
var Probes = instrument.Probes{
	{
		Name:      probePreVoteSheltered,
		Component: "raft",
		Marks:     "a pre-vote is refused because there was a leader a moment ago",
	},
	{Name: probePreVoteBehind, Component: "raft", Marks: "a pre-vote is refused because the server's log is behind"},
	{Name: probeVoteTaken, Component: "raft", Marks: "a vote is refused because another candidate of the term has it"},
	{Name: probeVoteBehind, Component: "raft", Marks: "a vote is refused because the log of the candidate is behind"},
	{Name: probeVoteSplit, Component: "raft", Marks: "a candidate got no majority in time"},
	{Name: probeElectionLost, Component: "raft", Marks: "a candidate receives a message from the leader of its term"},
	{Name: probeCandidateDiskFails, Component: "raft", Marks: "a server does not ask for votes because its disk fails"},
	{Name: probeLeaseOver, Component: "raft", Marks: "a leader steps down because no majority answers"},
	{
		Name:      probeStuck,
		Component: "raft",
		Marks:     "a leader steps down because a majority answers but accepts no entries",
	},
	{
		Name:      probeDiskSlow,
		Component: "raft",
		Marks:     "a leader hands over because its disk is slower than those of a majority",
	},
	{Name: probeDiskHangs, Component: "raft", Marks: "a leader steps down because a write does not return"},
	{Name: probeCheckFailed, Component: "raft", Marks: "a leader steps down while quorum checks are in progress"},
	{Name: probeProposalsOpen, Component: "raft", Marks: "a leader steps down with entries that may yet be committed"},
	{
		Name:      probeOldTermUncounted,
		Component: "raft",
		Marks:     "a majority has an entry of an earlier term, which is not committed by counting",
	},
	{Name: probeTransferBegun, Component: "raft", Marks: "a leader starts a transfer of leadership"},
	{
		Name:      probeTransferTimedOut,
		Component: "raft",
		Marks:     "the target of a leadership transfer did not take over in time",
	},
	{
		Name:      probeTransferDropped,
		Component: "raft",
		Marks:     "a server is not asked to lead again, because it has not caught up since it was last asked",
	},
	{Name: probeProposalInTransfer, Component: "raft", Marks: "a proposal is refused during a transfer of leadership"},
	{Name: probeTimeoutNow, Component: "raft", Marks: "a follower becomes a candidate at its leader's request"},
	{
		Name:      probeLeaderRecalled,
		Component: "raft",
		Marks:     "during a transfer, a server reports the old leader for the new term until the new one makes contact",
	},
	{Name: probeStaleLeader, Component: "raft", Marks: "a message arrives from a leader of an earlier term"},
	{Name: probeLogConflict, Component: "raft", Marks: "entries that were not committed are replaced"},
	{Name: probeLogGap, Component: "raft", Marks: "a follower lacks the entry before those it receives"},
	{Name: probeSearchedBack, Component: "raft", Marks: "a leader goes back to where the logs may match"},
	{Name: probeSnapshotSent, Component: "raft", Marks: "a follower is so far behind that it gets the snapshot"},
	{Name: probePieceResent, Component: "raft", Marks: "a piece of a snapshot was not answered and is sent again"},
	{
		Name:      probeSnapshotRestarted,
		Component: "raft",
		Marks:     "a new snapshot arrives before the previous one was complete",
	},
	{
		Name:      probeSnapshotOvertaken,
		Component: "raft",
		Marks:     "entries arrived before the snapshot that would replace them was on disk",
	},
	{Name: probeSnapshotEndsTaking, Component: "raft", Marks: "a snapshot is installed while the server takes its own"},
	{Name: probeSnapshotEndsLog, Component: "raft", Marks: "a snapshot replaces a log that does not reach it"},
	{Name: probeAnswerLate, Component: "raft", Marks: "an answer is dropped because its term ended during the write"},
	{Name: probeWriteRetried, Component: "raft", Marks: "a write that failed is tried again"},
	{Name: probeTailDropped, Component: "raft", Marks: "entries at the end of the log are inconsistent at boot"},
	{Name: probeSnapshotUnreadable, Component: "raft", Marks: "a snapshot on the disk is incomplete at boot"},
	{Name: probeVoteOlder, Component: "raft", Marks: "the vote on the disk is older than the log at boot"},
}
