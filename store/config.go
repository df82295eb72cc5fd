package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

var setClusterConfigCommand = apply.Declare(apply.Command[*transaction, *orrerypb.SetClusterConfig]{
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
	Apply:     (*transaction).setClusterConfig,
	Audit: func(*transaction, *orrerypb.SetClusterConfig, *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: ActionSetConfig}
	},
})

func (c *transaction) setClusterConfig(command *orrerypb.SetClusterConfig) *orrerypb.Answer {
	current := wire.ToConfig(c.Meta.Config).WithDefaults()
	if command.Replaces != nil && wire.ToConfig(command.Replaces).WithDefaults() != current {
		return apply.Refuse(orrery.Conflict, "the settings have changed meanwhile: read them again")
	}
	former, until := int64(c.s.Config().LostAfter), c.Meta.FormerUntilNs
	if c.At < until {
		former = max(former, c.Meta.FormerLostAfterNs)
	}
	c.Meta.FormerLostAfterNs = former
	c.Meta.FormerUntilNs = max(until, c.At+former)
	otherRules := c.Meta.Config.GetCompat() != command.Config.GetCompat()
	if otherRules {
		c.s.versions.clear()
	}
	otherTimes := otherRules || c.Meta.Config.GetZone() != command.Config.GetZone()
	c.Meta.Config = command.Config
	if otherTimes {
		c.Meta.Zones = "" // affects jobs that use the cluster's setting
		if c.Has(feature.MoveDue) {
			c.Meta.ZoneSet = c.Index
		}
		c.reviseAll()
	}
	c.Emit(&orrerypb.Event{Kind: EventConfigSet})
	return apply.Changed()
}
