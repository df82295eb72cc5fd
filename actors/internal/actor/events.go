package actor

// SessionOpened is emitted by the leader when it gives a member a new session.
type SessionOpened struct {
	Member               string
	Incarnation, Session uint64
}

// SessionClosed is emitted by the leader when it ends a session, usually because the member was silent for lost_after.
type SessionClosed struct {
	Member               string
	Incarnation, Session uint64
}

// HandingOver is emitted when the leader gives up the leadership because another server would probably do better.
type HandingOver struct{ Why string }

// MemberReported is emitted by the leader for a member's first heartbeat, and when later ones report other resources,
// users or problems than before. The maps must not be modified.
type MemberReported struct {
	Member        string
	Resources     map[string]int64
	WatchProblems map[string]string // why the member cannot watch a trigger, by the name of the job
	RunAs         string
	OnlySu        string // see [placement.Candidate]
	Outdated      bool   // the member's release is older than the state, so it gets no attempts
	Sick          bool   // the member's machine cannot finish its writes or start its jobs
}

// Unwatched is emitted by the leader when it distributes the triggers on files and brokers among the members. It names
// the jobs whose triggers no member can watch.
type Unwatched struct{ Jobs []string }
