// Package health says whether a member's machine makes progress. A sick machine still sends heartbeats, but cannot
// finish its writes or start its jobs, as when a cloud volume hangs.
//
// Each member has one [State], which its Executor keeps. Placement, the handover of the leadership, readiness and the
// cluster's status all read it. A job's own mistake, such as a missing program, never makes a member sick.
package health

import "time"

// Stall is how long a write or a start may stay unfinished before its member is sick.
const Stall = 3 * time.Second

// MaxRefusals is how often an attempt goes back to the queue because a machine could not start it. The next refusal
// fails the attempt. That is enough to get past several sick members, and a job that no member can start still fails
// within seconds. The leader exempts refusals that a healthy member makes avoidable. Apply uses the number, so
// changing it needs a new feature.
const MaxRefusals = 5

// NoEnginePhrase begins the cause of a start that was refused because Docker or Podman is down. Such a refusal makes no
// member sick: the member can still run all other jobs, and serve the API. Supervisors of other releases send these
// words, so they must not change.
const NoEnginePhrase = "the container engine is unreachable"

// UnstartedPhrase begins the text of a refusal whose pod was evicted before it ran, or whose member has restarted before that.
// Such a refusal makes no member sick either.
const UnstartedPhrase = "the pod has never run"

// Trouble is the way in which a member is sick.
type Trouble string

// The troubles. Heartbeats carry these words, so they must not change.
const (
	DiskHangs  Trouble = "disk_hangs"  // a write to the data directory has not returned within Stall
	DiskFails  Trouble = "disk_fails"  // writes to the data directory fail, as on a full disk
	StartsHang Trouble = "starts_hang" // the supervisor has not answered within Stall
	StartsFail Trouble = "starts_fail" // the machine cannot start attempts, as when it is out of file descriptors

	// TempFails concerns the temporary directory, in which jobs write their results. The cause is "is full" or "does
	// not respond".
	TempFails Trouble = "temp_fails"

	// EarlierHangs means that a supervisor from before the agent's restart or reload still has jobs, and has not
	// answered within Stall. The cause names that supervisor's process.
	EarlierHangs Trouble = "earlier_supervisor_hangs"
)

// State is the health of a member. The zero value is that of a healthy member.
type State struct {
	Trouble Trouble
	Cause   string // the operating system's error, without a path or a job's text; "" if there is none
}

// IsSick reports whether the member has a trouble.
func (s State) IsSick() bool { return s.Trouble != "" }

// Source is a part of the machine whose progress the agent observes.
type Source uint8

// The sources.
const (
	Disk       Source = iota // the data directory, including the raft log
	Supervisor               // the process that runs the jobs
	Temp                     // the temporary directory
	Kubernetes               // its API; a trouble there concerns only pods, and makes no member sick
)
