package starts

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Resumed returns a copy of a pause that is marked as resumed at a time. Other kinds of definitions
// are returned unchanged.
func Resumed(named *orrerypb.Named, at int64, missed uint32) *orrerypb.Named {
	if named.Pause != nil {
		named = proto.CloneOf(named)
		named.Pause.ResumedNs = at
		named.Pause.ResumedMissed = missed
	}
	return named
}

// redateNamed moves edits to the present if a step back of the clock has left them in the future.
func redateNamed(tx *txn.Tx, now int64) {
	for _, ref := range defs.Refs(tx.State.Catalog, "") {
		current := defs.Current(tx.State.Catalog, ref)
		if current.UpdatedNs <= now {
			continue
		}
		versions := slices.Clone(defs.VersionsOf(tx.State.Catalog, ref))
		for i, v := range versions {
			pause := v.Named.Pause
			if v.UpdatedNs > now {
				versions[i].NamedRecord = &orrerypb.NamedRecord{
					Named:         Resumed(v.Named, min(pause.GetResumedNs(), now), pause.GetResumedMissed()),
					Version:       v.Version,
					UpdatedNs:     now,
					Author:        v.Author,
					Revision:      catalog.NextRevision(tx),
					Addresses:     v.Addresses,
					ReservesUsers: v.ReservesUsers,
					Rules:         v.Rules,
				}
			}
		}
		catalog.ReplaceVersions(tx, current.Named, versions)
	}
}
