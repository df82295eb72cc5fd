package actor

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Member is what the Roster knows of a member.
type Member struct {
	Name        string
	Incarnation uint64
	Status      placement.MemberStatus
	Server      bool
	Tags        map[string]string // must not be modified
	Remote      placement.Remote

	life WorkerLife // set only for a remote worker, and only in the Roster of a server
}

// MemberChanged is sent by the membership port to the Roster, and by the Roster to the Dispatcher, Gateway and Executor
// of its member. Updates of an older incarnation are ignored.
type MemberChanged struct{ Member Member }

// RosterWanted asks the Roster for all members. The answer is RosterRead.
type RosterWanted struct{ ReplyTo string }

// RosterRead lists all members, sorted by name. Led is the last known leader other than this member, or "".
type RosterRead struct {
	Members []Member
	Led     string
}

// WorkerLife is what the Roster knows about a remote worker, besides what it knows of any member.
type WorkerLife struct {
	recorded    Presence
	linked      Presence
	forgetAfter time.Duration
	drained     bool
}

// LifeOf returns the part of m that only remote workers have.
func LifeOf(m *Member) *WorkerLife { return &m.life }

// Adopt copies what the worker's record in the state says.
func (l *WorkerLife) Adopt(record *orrerypb.WorkerRecord) {
	l.recorded = Presence{record.GetAwaySinceNs(), record.GetAddress(), record.GetTrustEndsNs()}
	l.drained = record.GetDrained()
	if record.GetForgetAfterNs() != 0 {
		l.forgetAfter = time.Duration(max(record.GetForgetAfterNs(), record.GetAwayUpToNs()))
	}
}

// SetLink records what the worker's latest link to this server has reported.
func (l *WorkerLife) SetLink(address string, trustEnds time.Time) {
	l.linked = Presence{address: address, trustEndsNs: wire.Nanos(trustEnds)}
}

// Recorded returns the worker's presence according to the state.
func (l *WorkerLife) Recorded() Presence { return l.recorded }

// Linked returns the worker's presence according to its latest link to this server.
func (l *WorkerLife) Linked() Presence { return l.linked }

// ForgetAfter returns how long the worker may be away before the leader removes it. 0 means no limit.
func (l *WorkerLife) ForgetAfter() time.Duration { return l.forgetAfter }

// Drained reports whether the worker's record bars it from new work.
func (l *WorkerLife) Drained() bool { return l.drained }

// IgnoreDrain plants the bug of [KnobIgnoreWorkerDrain].
func (l *WorkerLife) IgnoreDrain() { l.drained = false }

// Presence is the part of a remote worker's record that the leader keeps up to date. Values can be compared with ==.
type Presence struct {
	awaySinceNs int64
	address     string
	trustEndsNs int64
}

// AwaySinceNs returns the cluster's time at which the worker's absence began, or 0 if no absence is known.
func (p Presence) AwaySinceNs() int64 { return p.awaySinceNs }

// WithAwaySince returns a copy of p in which the worker's absence began at ns.
func (p Presence) WithAwaySince(ns int64) Presence {
	p.awaySinceNs = ns
	return p
}

// Item returns the item of a SeenWorkers command that stores p in the record of a worker.
func (p Presence) Item(worker string, admission uint64) *orrerypb.SeenWorker {
	return &orrerypb.SeenWorker{
		Name:        worker,
		Admission:   admission,
		AwaySinceNs: p.awaySinceNs,
		Address:     p.address,
		TrustEndsNs: p.trustEndsNs,
	}
}
