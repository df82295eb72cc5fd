package gossip_test

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// A server that accepts its tags can also set every mark later, and can restart with its cluster id.
func TestLongestTagsLeaveSpaceForMarks(t *testing.T) {
	t.Parallel()
	const cluster = "ABCDEFGH-IJKL" // of a recovered cluster
	w := &world{t, networktest.NewMemory()}
	server := func(c *gossip.Config) { c.Server = true }
	a := w.start("a", 1, server)
	b := w.start("b", 1, joining(a))
	most := 0
	for a.CheckTags(map[string]string{"role": strings.Repeat("x", most+1)}) == nil {
		most++
	}
	tags := map[string]string{"role": strings.Repeat("x", most)}
	a.SetTags(tags)
	a.SetCluster(cluster)
	for _, mark := range gossip.Marks(true) {
		a.SetInternal(mark, "1")
	}
	if err := a.CheckTags(tags); err != nil {
		t.Fatal(err)
	}
	until(t, "b sees the tags and all marks", func() bool {
		info, _ := b.Member("a")
		return len(info.Tags["role"]) == most && info.Cluster == cluster && info.Internal["drain"] == "1"
	})
	a.Leave()
	b.sees("a", 1, placement.MemberLeft)
	w.start("c", 2, func(c *gossip.Config) {
		c.Server = true
		c.Tags = tags
		c.Cluster = cluster
	})
}
