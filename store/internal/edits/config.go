package edits

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var setClusterConfigCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SetClusterConfig]{
	Since: feature.Basics,
	Fields: func(command *orrerypb.SetClusterConfig) feature.Feature {
		if command.GetReplaces() != nil {
			return feature.SettingsMatch
		}
		if command.GetConfig().GetCompat() != 0 {
			return feature.Compat
		}
		return 0
	},
	AdminOnly: true,
	Apply:     setClusterConfig,
	Audit: func(*txn.Tx, *orrerypb.SetClusterConfig, *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: action.SetConfig}
	},
})

func setClusterConfig(tx *txn.Tx, command *orrerypb.SetClusterConfig) *orrerypb.Answer {
	current := wire.ToConfig(tx.Meta.Config).WithDefaults()
	if command.Replaces != nil && wire.ToConfig(command.Replaces).WithDefaults() != current {
		return apply.Refuse(orrery.Conflict, "the settings have changed meanwhile: read them again")
	}
	former, until := int64(tx.State.Config().LostAfter), tx.Meta.FormerUntilNs
	if tx.At < until {
		former = max(former, tx.Meta.FormerLostAfterNs)
	}
	tx.Meta.FormerLostAfterNs = former
	tx.Meta.FormerUntilNs = max(until, tx.At+former)
	otherRules := tx.Meta.Config.GetCompat() != command.Config.GetCompat()
	if otherRules {
		tx.State.Versions.Clear()
	}
	otherTimes := otherRules || tx.Meta.Config.GetZone() != command.Config.GetZone()
	tx.Meta.Config = command.Config
	if otherTimes {
		tx.Meta.Zones = "" // affects jobs that use the cluster's setting
		if tx.Has(feature.MoveDue) {
			tx.Meta.ZoneSet = tx.Index
		}
		reviseAll(tx)
	}
	tx.Emit(&orrerypb.Event{Kind: event.ConfigSet})
	return apply.Changed()
}
