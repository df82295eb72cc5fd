package store

import (
	"testing"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestOnlyOneOfTwoChangesReplacesTheSameSettings(t *testing.T) {
	c := some(t)
	c.do(&orrerypb.Command{Body: &orrerypb.Command_RaiseVersion{
		RaiseVersion: &orrerypb.RaiseVersion{Version: c.s.Offers()},
	}})
	read := wire.FromConfig(c.s.Config())
	set := func(zone string) orrery.Code {
		change := &orrerypb.SetClusterConfig{Config: &orrerypb.ClusterConfig{Zone: zone}, Replaces: read}
		answer := c.do(&orrerypb.Command{Body: &orrerypb.Command_SetClusterConfig{SetClusterConfig: change}})
		return orrery.Code(answer.Code)
	}
	first := set("Europe/Berlin")
	second := set("Asia/Tokyo")
	if zone := c.s.Config().Zone; first != "" || second != orrery.Conflict || zone != "Europe/Berlin" {
		t.Errorf("the answers are %q and %q, and the zone is %s", first, second, zone)
	}
}
