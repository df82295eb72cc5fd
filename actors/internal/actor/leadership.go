package actor

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Start is the first message to every actor of a member. The host sends it once.
type Start struct{}

// LeadershipGained activates the actors of a leader. The Store sends it after it has applied all entries of earlier
// terms, and once the cluster's time is known. Only the Proposer and the Dispatcher get it while the time is still
// unknown, because the Dispatcher must then find the time.
type LeadershipGained struct {
	Term      uint64
	Wall      time.Time     // the cluster's time; zero if it is unknown
	Boot      time.Duration // the boot-time clock at the moment of Wall
	LastAt    time.Time     // the latest stamp that earlier leaders have put on a command
	ClockSet  uint64        // see ClockSet.Index
	Config    job.ClusterConfig
	Newest    execution.ID    // the latest execution that was created; 0: none
	LastFence execution.Fence // of the latest attempt, or the gap that a restore has left after that

	// Silence is how long after the start of this leadership the lease of a silent member has certainly run out. That
	// is lost_after, or an earlier and larger value of that setting under which a lease may have been granted.
	Silence time.Duration

	// Lined says that executions wait for resources, and Watches that jobs have triggers on files or brokers. See
	// [store.State.Pending].
	Lined, Watches bool
	Holds          bool // see [store.State.HasHolds]
	Archives       bool // the cluster has an archive

	// Tests lists the resources that test runs hold, and has no other field set. It is nil if they hold none.
	Tests *orrerypb.StateMeta

	// Converting says that the state is not there yet; see [store.LeadershipGained]. Only the Proposer and the Dispatcher
	// get such a message.
	Converting bool

	// Converted is how long ago a conversion began that has just ended, or else 0. Due times have had to wait for it.
	Converted time.Duration
}

// LeadershipLost makes the actors of a leader discard everything they know. From the Store.
type LeadershipLost struct{ Term uint64 }

// SetClock asks the Store to give a clock to all actors of the leader. From the Dispatcher.
type SetClock struct {
	Term  uint64
	Clock Clock
}

// StampedAhead tells the Dispatcher that the state's latest stamp, At, lies in the future. The Dispatcher corrects the
// stamp by proposing to step the time by zero.
type StampedAhead struct{ At time.Time }

// ClockSet gives the cluster's time to an actor of the leader. From the Store.
type ClockSet struct {
	Clock Clock
	Index uint64 // the log index of the last entry that stepped the time; 0 if no entry did
}

// Happened carries the events of one applied entry from the Store to the leader's actors on the same server.
type Happened struct {
	Index  uint64
	Events []*orrerypb.Event

	Archives bool // the cluster has an archive after the entry
}

// CatalogChanged gives the calendars and pauses to the leader's Scheduler and Dispatcher. The Store sends it after
// LeadershipGained, unless the catalog was always empty, and after each change, ahead of the events of that change.
type CatalogChanged struct{ Catalog *store.Catalog }
