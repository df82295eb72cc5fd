package actors

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch"
	"github.com/orrery-scheduler/orrery/store"
)

// Dispatcher runs on the leader, between the Scheduler and the Executors. It keeps a session with every member, chooses
// the members of executions, sends them their attempts and proposes the results. It reads the open attempts from the
// state when it takes over, and from then on follows the state's events.
//
//	following ──LeadershipGained──▶ taking over ──state read, sessions collected──▶ placing
//	    ▲                               │                                              │
//	    └────────LeadershipLost─────────┴──────────────────────────────────────────────┘
//
// While taking over, it opens sessions, accepts results and repeats earlier assignments, but chooses no members: new
// executions wait as ready. Package internal/dispatch has the implementation, and a guide to its parts.
type Dispatcher = dispatch.Dispatcher

// NewDispatcher returns the Dispatcher of a server.
func NewDispatcher(env Env, log store.Log) *Dispatcher { return dispatch.New(env, log) }

// SessionOpened is emitted by the leader when it gives a member a new session.
type SessionOpened = actor.SessionOpened

// SessionClosed is emitted by the leader when it ends a session, usually because the member was silent for lost_after.
type SessionClosed = actor.SessionClosed

// MemberReported is emitted by the leader for a member's first heartbeat, and when later ones report other resources,
// users, features or problems than before. The maps must not be modified.
type MemberReported = actor.MemberReported

// Unwatched is emitted by the leader when it distributes the triggers on files and brokers among the members. It names
// the jobs whose triggers no member can watch.
type Unwatched = actor.Unwatched

// HandingOver is emitted when the leader gives up the leadership because another server would probably do better.
type HandingOver = actor.HandingOver
