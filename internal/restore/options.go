package restore

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Access says whose roles, tokens, remote workers and secrets a cluster has after a restore.
type Access string

// The choices.
const (
	AccessByID       Access = "" // the cluster's if the snapshot is its own, and otherwise the snapshot's and the caller's
	AccessOfCluster  Access = "cluster"
	AccessOfSnapshot Access = "snapshot"

	// AccessByUse is the rule of the releases up to 1.1.0, for their clients. A cluster that has a scope, or ever had
	// a job or a token, keeps its roles, tokens and remote workers. The secrets are the snapshot's.
	AccessByUse Access = "by use"
)

// ParseAccess reads a choice. The error has the code Invalid.
func ParseAccess(text string) (Access, error) {
	switch a := Access(text); a {
	case AccessByID, AccessOfCluster, AccessOfSnapshot:
		return a, nil
	}
	return "", check.Invalidf("access %.40q: expected cluster or snapshot", text)
}

// Options are what a restore gets besides the two states. The zero value knows nothing more.
type Options struct {
	Cluster string // the id of the cluster that is restored; "": unknown
	Access  Access

	// Caller is the admin who asks for the restore, as the replaced state knows that author; nil: nobody.
	Caller *orrerypb.Author

	// Archived is what the archive knows of the time since the snapshot; nil: nothing. The restore adds to it.
	Archived *Evidence

	// Opens reports whether the cluster can decrypt a secret; nil: it can.
	Opens func(name string, sealed []byte) bool
}

// The actions of the audit log for a run by hand, a retry, and the bookings that a restore holds.
const (
	ActionRunJob  = "run_job"
	ActionRetry   = "retry_execution"
	ActionRelease = "release_booking"
	ActionDiscard = "discard_booking"
)
