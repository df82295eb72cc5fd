package store

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func (c *transaction) setClusterConfig(command *orrerypb.SetClusterConfig) *orrerypb.Answer {
	former, until := int64(c.s.Config().LostAfter), c.meta.FormerUntilNs
	if c.at < until {
		former = max(former, c.meta.FormerLostAfterNs)
	}
	c.meta.FormerLostAfterNs, c.meta.FormerUntilNs = former, max(until, c.at+former)
	otherRules := c.meta.Config.GetCompat() != command.Config.GetCompat()
	if otherRules {
		c.s.versions.clear()
	}
	otherTimes := otherRules || c.meta.Config.GetZone() != command.Config.GetZone()
	c.meta.Config = command.Config
	if otherTimes {
		c.meta.Zones = "" // affects jobs that use the cluster's setting
		if c.Has(feature.MoveDue) {
			c.meta.ZoneSet = c.s.index
		}
		c.reviseAll()
	}
	c.emit(&orrerypb.Event{Kind: EventConfigSet})
	return &orrerypb.Answer{Changed: true}
}
