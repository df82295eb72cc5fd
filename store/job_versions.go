package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A job keeps its latest versions, to look up or restore them. Their numbers grow, and jump after a restore.
const (
	versionsKept     = 20      // including the current one
	versionBytesKept = 1 << 18 // in total; the current and the previous one are always kept
)

// nextVersion returns the number that follows the version of a definition. If a restore has brought the definition, it
// is one that it cannot have had, so that a write for a lost version fails.
func (c *transaction) nextVersion(version uint64, restored bool) uint64 {
	if restored && version != 0 {
		return max(version, c.Meta.Restored.GetVersionFloor()) + 1
	}
	return version + 1
}

// predatesRestore reports whether a job was created before the latest restore. Its stamps cannot tell: the time may
// have stepped back since.
func (c *transaction) predatesRestore(j *job) bool {
	return RestoresBefore(j.Uid) < RestoresBefore(c.Meta.LastUid)
}

// keptVersions returns the stored versions of a job from oldest to current, in that order. An oldest of 0 is current.
func keptVersions(t *tx, uid, oldest, current uint64) (versions []uint64) {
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

// keepFormer keeps the previous version of a job, and drops old versions beyond the limits.
func (c *transaction) keepFormer(j *job, former uint64) {
	if !c.Has(feature.FormerVersions) {
		c.releaseVersion(j, former)
		return
	}
	versions := keptVersions(c.Tx, j.Uid, cmp.Or(j.Oldest, former), j.Version)
	first, bytes := len(versions), 0
	for ; first > 0; first-- {
		record, _ := c.Tx.Get(records.Definitions.Key(j.Uid, versions[first-1]))
		bytes += len(record)
		if versions[first-1] < former && (bytes > versionBytesKept || len(versions)-first >= versionsKept) {
			break
		}
	}
	j.Oldest = versions[first]
	for _, version := range versions[:first] {
		c.releaseVersion(j, version)
	}
	c.saveJob(j)
}
