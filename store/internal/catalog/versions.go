package catalog

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Jobs and named definitions keep their latest versions, so that users can look them up or roll back.
const (
	// VersionsKept is the most versions that one definition keeps, including the current version.
	VersionsKept = 20

	// VersionBytesKept bounds the total size of one definition's versions. The current and the previous version are
	// kept whatever their size.
	VersionBytesKept = 1 << 18
)

// NextVersion returns the number for the next version of a definition. version is the current number, or 0 for a new
// definition. restored says that the current version came from a snapshot.
//
// After a restore the numbers jump. If the snapshot has version 3 and the lost state had reached 4, reusing 4 would
// let a client's write "if the version is 4" overwrite a definition that the client has never seen.
func NextVersion(tx *txn.Tx, version uint64, restored bool) uint64 {
	if restored && version != 0 {
		return max(version, tx.Meta.Restored.GetVersionFloor()) + 1
	}
	return version + 1
}

// KeptVersions returns the numbers of a job's stored versions from oldest to current, inclusive and ascending. If
// oldest is 0, only current is considered.
func KeptVersions(t *kv.Tx, uid, oldest, current uint64) (versions []uint64) {
	first := records.Definitions.Key(uid, cmp.Or(oldest, current))
	t.Scan(records.Definitions.Of(uid), first, func(key, _ string) bool {
		version := records.LastNumber(key)
		if version <= current {
			versions = append(versions, version)
		}
		return version < current
	})
	return versions
}

// TrimJobVersions drops a job's oldest versions beyond [VersionsKept] and [VersionBytesKept], after an edit has
// replaced the version former. Versions that open executions use stay stored.
func TrimJobVersions(tx *txn.Tx, j *txn.Job, former uint64) {
	versions := KeptVersions(tx.KV, j.Uid, cmp.Or(j.Oldest, former), j.Version)
	first, bytes := len(versions), 0
	for ; first > 0; first-- {
		record, _ := tx.KV.Get(records.Definitions.Key(j.Uid, versions[first-1]))
		bytes += len(record)
		if versions[first-1] < former && (bytes > VersionBytesKept || len(versions)-first >= VersionsKept) {
			break
		}
	}
	j.Oldest = versions[first]
	for _, version := range versions[:first] {
		history.DropVersionIfUnused(tx, j, version)
	}
	tx.SaveJob(j)
}
