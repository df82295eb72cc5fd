package sim

import "testing"

const diverging = "members 3 servers\nlasts 1m\njob beat every 2s\n"

func TestAStrayRecordIsRemoved(t *testing.T) {
	for name, lines := range map[string]string{
		"from a follower":              "at 10s diverge follower",
		"from the leader":              "at 10s diverge leader",
		"by the operator's choice":     "at 5s crash m3\nat 10s diverge m1\nat 1m heal core m1, m2",
		"and the chosen one is spared": "at 5s crash m3\nat 10s diverge m1\nat 45s diverge m2",
	} {
		t.Run(name, func(t *testing.T) {
			c := compared(t, diverging+lines, 1, nil)
			if !c.Kept || len(c.rebuilt) != 1 || c.Probes[probeConverged] != 1 {
				t.Errorf("kept: %v, rebuilt: %v, ended %d times", c.Kept, c.rebuilt, c.Probes[probeConverged])
			}
		})
	}
}

func TestAStrayRecordThatStaysBreaksAPromise(t *testing.T) {
	s := load(t, diverging+"at 10s diverge m1\nknob ignore-divergence\nmust-break states-agree")
	if !run(t, s, 1, Options{}).Kept {
		t.Error("states-agree holds")
	}
}
