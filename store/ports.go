package store

import (
	"io"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Log is one server's view of the replicated log. Calls return immediately; results arrive as
// messages: those marked (Store) go to the Store actor, in log order; those marked (Proposer)
// and (Dispatcher) to these actors.
//
// A log may, and every implementation under test does:
//   - take any time to answer a Propose, or never do so (the member was paused or cut off);
//   - answer Unknown and commit the entry later, under the same term or none;
//   - commit entries of other members between two of ours, and ours after leadership was lost;
//   - gain and lose leadership at any moment, even twice during one proposal;
//   - report LeadershipGained on one server while a deposed leader still believes it leads;
//   - begin with a snapshot and later entries after a restart, or replace the whole state by
//     a snapshot while running;
//   - replace a state that has diverged by an earlier snapshot, and deliver the entries after it again;
//   - request a snapshot at any moment, and abandon it halfway.
//
// Apart from that, it never delivers an index twice or out of order to one incarnation of a server.
// It never delivers different entries to different servers, reports LeadershipGained before all
// entries of earlier terms were delivered, or has two leaders in one term.
type Log interface {
	// Propose proposes entry under term. The result is the delivery of the entry itself, which
	// contains the proposer's ticket, or ProposalFailed with the same seq. The proposal fails if
	// this server is not the leader in term.
	Propose(seq, term uint64, entry []byte)

	// Verify starts a new quorum check: Verified{seq, true} proves that this server led in term
	// at some moment after the call.
	Verify(seq, term uint64)

	// TransferLeadership asks the log to hand leadership to the best follower. It may have no
	// effect.
	TransferLeadership()

	// Servers returns the current voting members of the log, whether up or down. The slice must
	// not be modified.
	Servers() []string

	// Applied reports that the Store has applied all entries up to index: the log may send
	// more.
	Applied(index uint64)

	// SnapshotChunk answers SnapshotWanted and NextChunk with the next piece of the snapshot
	// id, taken at index. last means that there are no more.
	SnapshotChunk(id, index uint64, chunk []byte, last bool)

	// Restored answers Restore.
	Restored(id uint64, err error)
}

// TargetedLog is a Log whose leader can name its successor.
type TargetedLog interface {
	Log

	// TransferLeadershipTo is like TransferLeadership, but hands over to the given server. It has no effect unless
	// that server is a follower listed by Servers.
	TransferLeadershipTo(server string)
}

// LocalLog is a Log within one process, as a rehearsal uses. It takes entries without encoding them, and delivers them
// in Committed.Local. The entries must not be modified.
type LocalLog interface {
	Log
	ProposeLocal(seq, term uint64, entry *orrerypb.Entry)
}

// Committed delivers one committed entry of the log. (Store)
type Committed struct {
	Index, Term uint64
	Entry       []byte          // empty for the log's internal entries
	Local       *orrerypb.Entry // set instead of Entry by a LocalLog
}

// LeadershipGained reports that this server leads in Term, and that the Store has received all entries committed
// before. (Store)
type LeadershipGained struct {
	Term uint64

	// Converting is the exception to that: the log is converting the data of an earlier release, and the state is still
	// empty. The leader may only keep the members' leases alive. This leadership ends with the conversion.
	Converting bool

	// Converted is how long ago this server began a conversion that has just ended, or else 0.
	Converted time.Duration
}

// LeadershipLost reports that this server no longer leads in Term. (Store)
type LeadershipLost struct{ Term uint64 }

// LeaderChanged reports that, as far as this server knows, Leader leads in Term; "" means no leader. (Store)
type LeaderChanged struct {
	Term   uint64
	Leader string
}

// ProposalFailed reports that the proposal Seq was refused and will never be applied or, if Unknown is set, that it may
// or may not be committed. (Proposer)
type ProposalFailed struct {
	Seq     uint64
	Unknown bool
}

// Verified answers [Log.Verify]. It goes to the actor that [VerifierOf] returns for Seq. (Dispatcher or Gateway)
type Verified struct {
	Seq uint64
	OK  bool
}

// The actors that start quorum checks.
const (
	VerifierDispatcher uint8 = 1
	VerifierGateway    uint8 = 2
)

// VerifySeq returns the sequence number of an actor's n-th quorum check. The highest byte
// identifies the actor for the answer. n must be below 2^56.
func VerifySeq(actor uint8, n uint64) uint64 { return uint64(actor)<<56 | n&(1<<56-1) }

// VerifierOf returns the actor that started the quorum check seq.
func VerifierOf(seq uint64) uint8 { return uint8(seq >> 56) }

// SnapshotWanted requests the first piece of a snapshot of the current state. An earlier snapshot that is unfinished is
// abandoned. (Store)
type SnapshotWanted struct{ ID uint64 }

// NextChunk requests the next piece of the snapshot ID. (Store)
type NextChunk struct{ ID uint64 }

// Restore replaces the whole state with a snapshot taken at Index in Term. (Store)
type Restore struct {
	ID          uint64
	Index, Term uint64
	From        io.Reader
}
