package task

import "time"

// Keeper is the supervisor, as a task on another machine sees it. It is safe for concurrent use, but not during
// [Plan.Start].
type Keeper interface {
	// Save returns when the attempt and its checkpoint are on disk. It fails if the disk hangs.
	Save(Checkpoint) error
	// Saved returns the latest checkpoint, which may be an earlier supervisor's.
	Saved() Checkpoint
	// Report tells the agent how far the task is.
	Report(Progress)
	// Secrets returns the secrets of an attempt that was taken over. It waits for an agent to decrypt them.
	Secrets() (map[string]string, error)
}

// Checkpoint is what a task on another machine leaves for the next supervisor.
type Checkpoint struct {
	MayRun   bool      // otherwise it has certainly not started
	LogStart time.Time // of the first line of its log; zero: none was read
}

// Progress is the state of a running task on another machine.
type Progress struct {
	Independent bool   // it continues without this member
	Wait        string // what keeps it from starting or ending, in one line without secrets; "": nothing
}
