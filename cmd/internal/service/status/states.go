package status

import (
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// checkStates reports what the servers have found by comparing their states.
func checkStates(s *api.Status, members []api.Member, health []api.Health) {
	var split *api.Comparison // the view with the most answers
	jobs := map[string]int{}
	for i, m := range members {
		c := health[i].Comparison
		if c == nil {
			continue
		}
		jobs[m.Name] = c.Jobs
		if c.States != nil && (split == nil || len(c.Silent) < len(split.Silent)) {
			split = c
		}
		switch {
		case c.Diverged != 0:
			diverged.report(s, subject{name: m.Name},
				"the state of server %s has diverged (detected at log index %d): "+
					"the server does not answer from this state or act as leader, and %s", m.Name, c.Diverged,
				describeRebuild(c))
		case len(c.Kept) > 0:
			rebuilt.report(s, subject{name: m.Name},
				"the state of server %s had diverged and was rebuilt: please report it; "+
					"inspect the old state, %s in its data-dir, and then delete it", m.Name, strings.Join(c.Kept, ", "))
		}
	}
	if split != nil {
		splitStates.report(s, subject{}, "%s", describeSplit(split, jobs))
	}
}

func describeRebuild(c *api.Comparison) string {
	switch {
	case c.States != nil:
		return "waits until a majority agrees on a state, or you choose one"
	case c.RebuildError != "":
		return "cannot be rebuilt yet: " + c.RebuildError
	}
	return "is being rebuilt"
}

// describeSplit says which servers have which state, and how to choose. jobs has the counts that are known, by server.
func describeSplit(c *api.Comparison, jobs map[string]int) string {
	states := make([]string, len(c.States))
	for i, servers := range c.States {
		states[i] = strings.Join(servers, " and ")
		if n, known := jobs[servers[0]]; known {
			states[i] += fmt.Sprintf(" (jobs: %d)", n)
		}
	}
	text := fmt.Sprintf("the servers have %d different states, and none has a majority: %s; ",
		len(states), strings.Join(states, ", "))
	if len(c.Copies) > 0 {
		text += "a copied state has no vote, and " + strings.Join(c.Copies, " and ") + " started from a copy; "
	}
	if len(c.Silent) > 0 {
		text += "bring back " + strings.Join(c.Silent, " and ") + ", or "
	}
	return text +
		"compare orrery job list on each, and run orrery raft choose-state SERVER to rebuild the others from it"
}
