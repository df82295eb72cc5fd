package edits

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MigrateRules records the rules of the calendars and pauses of a state that had a former version. A pause of release
// 1.0.0 held no executions.
func MigrateRules(tx *txn.Tx, former uint32) {
	tx.Meta.SkippedSeven = !feature.Has(former, feature.Legacy)
	migrated := false
	for _, ref := range defs.Refs(tx.State.Catalog, "") {
		for _, v := range defs.VersionsOf(tx.State.Catalog, ref) {
			if v.Rules != 0 || !catalog.HasRules(v.Named) {
				continue
			}
			record := proto.CloneOf(v.NamedRecord)
			record.Rules = former
			p := record.Named.Pause
			if !feature.Has(former, feature.Holds) && p != nil && len(p.Members) == 0 && p.Holds == 0 {
				p.Holds = uint32(orrery.HoldsDue)
			}
			tx.KV.Put(records.Named.Key(ref, v.Version), records.Encode(record))
			migrated = true
		}
	}
	if migrated {
		reviseAll(tx)
	}
}

// asWritten returns a stored definition without what MigrateRules has added to it.
func asWritten(record *orrerypb.NamedRecord) *orrerypb.Named {
	if record.GetRules() != uint32(schedule.Rules6) || record.Named.Pause == nil {
		return record.GetNamed()
	}
	named := proto.CloneOf(record.Named)
	named.Pause.Holds = 0
	return named
}
