package catalog

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job keeps its latest versions, to look up or restore them. Their numbers grow, and jump after a restore.
const (
	VersionsKept     = 20      // including the current one
	VersionBytesKept = 1 << 18 // in total; the current and the previous one are always kept
)

// NextVersion returns the number that follows the version of a definition. If a restore has brought the definition, it
// is one that it cannot have had, so that a write for a lost version fails.
func NextVersion(tx *txn.Tx, version uint64, restored bool) uint64 {
	if restored && version != 0 {
		return max(version, tx.Meta.Restored.GetVersionFloor()) + 1
	}
	return version + 1
}

// KeptVersions returns the stored versions of a job from oldest to current, in that order. An oldest of 0 is current.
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

// KeepFormer keeps the previous version of a job, and drops old versions beyond the limits.
func KeepFormer(tx *txn.Tx, j *txn.Job, former uint64) {
	if !tx.Has(feature.FormerVersions) {
		history.DropVersionIfUnused(tx, j, former)
		return
	}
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
