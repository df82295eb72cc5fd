package agent

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
)

func TestInternalTagsFitIntoGossip(t *testing.T) {
	for mark, server := range map[string]bool{drainTag: false, bootstrappedTag: true, removedTag: true} {
		if !slices.Contains(gossip.Marks(server), mark) {
			t.Errorf("the limit of tags does not count %q", mark)
		}
	}
}
