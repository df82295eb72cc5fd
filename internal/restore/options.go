package restore

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Access says whose roles, tokens, remote workers and secrets a cluster has after a restore.
type Access string

// The values of Access.
const (
	// AccessByID is the default. A cluster that restores its own snapshot keeps its current access. With another
	// cluster's snapshot, it takes the snapshot's access, and the admin who restores stays an admin.
	AccessByID       Access = ""
	AccessOfCluster  Access = "cluster"
	AccessOfSnapshot Access = "snapshot"
)

// ParseAccess parses "cluster", "snapshot", or "" for the default. Any other text is an error with the code Invalid.
func ParseAccess(text string) (Access, error) {
	switch a := Access(text); a {
	case AccessByID, AccessOfCluster, AccessOfSnapshot:
		return a, nil
	}
	return "", check.Invalidf("access %.40q: expected cluster or snapshot", text)
}

// Options are the inputs of a restore besides the snapshot and the state that the snapshot replaces. The zero value is
// valid.
type Options struct {
	Cluster string // the id of the cluster that is restored; "": unknown
	Access  Access

	// Drill restores for practice. The cluster then starts no job, sends nothing and writes to no archive, until its
	// next restore.
	Drill bool

	// Caller identifies the admin who requests the restore, or is nil if there is none. The token ids in Caller refer
	// to the cluster's state before the restore, not to the snapshot.
	Caller *orrerypb.Author

	// Archived is what the archive has recorded since the snapshot was taken, or nil if nothing is known. The restore
	// adds its own findings to this value.
	Archived *Evidence

	// Unread is for a snapshot that was taken while the archive of an earlier restore was unread: it is what that archive
	// knows, by [SnapshotOf]. If it is nil, the leader reads that later.
	Unread *Evidence

	// Opens reports whether the cluster can decrypt a secret. If Opens is nil, every secret counts as decryptable.
	Opens func(name string, sealed []byte) bool
}

// These actions appear in the audit log when a user starts a job, retries an execution, or releases or discards a
// booking (a run requested for a later time) that a restore has put on hold.
const (
	ActionRunJob  = "run_job"
	ActionRetry   = "retry_execution"
	ActionRelease = "release_booking"
	ActionDiscard = "discard_booking"
)

// ActionLearn appears in the audit log once the leader has read an archive that a restore could not read.
const ActionLearn = "read_archive"
