package gossip

import "github.com/hashicorp/serf/serf"

// Removed returns the names that [Gossip.Remove] was called for on any member, unless they have returned. They are
// known for a day, or until this member restarts.
func (g *Gossip) Removed() (names []string) {
	for _, m := range g.serf.Members() {
		if m.Status == serf.StatusLeft && m.Tags[tagLeft] == "" {
			names = append(names, m.Name)
		}
	}
	return names
}
