package store

import (
	"strconv"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

func TestOnlyOneOfTwoChangesReplacesTheSameSettings(t *testing.T) {
	c := some(t)
	read := wire.FromConfig(c.s.Config())
	set := func(zone string) check.Code {
		change := &orrerypb.SetClusterConfig{Config: &orrerypb.ClusterConfig{Zone: zone}, Replaces: read}
		answer := c.do(&orrerypb.Command{Body: &orrerypb.Command_SetClusterConfig{SetClusterConfig: change}})
		return check.Code(answer.Code)
	}
	first := set("Europe/Berlin")
	second := set("Asia/Tokyo")
	if zone := c.s.Config().Zone; first != "" || second != check.Conflict || zone != "Europe/Berlin" {
		t.Errorf("the answers are %q and %q, and the zone is %s", first, second, zone)
	}
}

func TestTheStateKeepsTheLatestReportsOfServers(t *testing.T) {
	c := some(t)
	zoneSet := c.s.data.Meta.ZoneSet
	for i := range 80 {
		server := pick.If(i%2 == 0, "stays", strconv.Itoa(i))
		report := &orrerypb.SetClusterConfig{
			Config:     wire.FromConfig(c.s.Config()),
			Configured: []*orrerypb.ConfiguredSettings{{Server: server, Config: &orrerypb.ClusterConfig{Zone: strconv.Itoa(i)}}},
		}
		c.do(&orrerypb.Command{Body: &orrerypb.Command_SetClusterConfig{SetClusterConfig: report}})
	}
	all := c.s.data.Meta.Configured
	if len(all) != 32 || all[0].Server != "19" || all[30].Server != "stays" || all[30].Config.Zone != "78" {
		t.Errorf("the records are %v", all)
	}
	if c.s.data.Meta.ZoneSet != zoneSet {
		t.Error("a report has made the leader examine all due times")
	}
}
