package sim

import (
	"slices"
	"testing"
	"time"
)

// m1 leads and stays outside the core. Only the members that the stated limit covers need not work.
func TestAMemberThatIsCutOffFromTheLeaderLeavesTheCore(t *testing.T) {
	for fault, want := range map[string][]string{
		"partition m1 | m4":     {"m2", "m3", "m4", "m5"}, // it hands over
		"partition m4 > m1":     {"m2", "m3", "m4", "m5"}, // it hands over
		"clog m1 | m3":          {"m2", "m4", "m5"},
		"partition m1 | m4, m5": {"m2", "m3", "m4", "m5"}, // it hands over
		"partition m1 | rest":   {"m2", "m3", "m4", "m5"}, // it is deposed
		"narrow m4 > m1":        {"m2", "m3", "m4", "m5"}, // a result is too large, and it hands over
		"narrow m1 > m4":        {"m2", "m3", "m4", "m5"}, // nothing is too large
		"slow m1 1ms":           {"m2", "m3", "m4", "m5"},
	} {
		t.Run(fault, func(t *testing.T) {
			s := load(t, "members 3 servers, 2 agents\nlasts 10s\njob a every 5s takes 4s output 5000 everywhere\n"+
				"at 8s "+fault+"\nat 10s heal core m2, m3, m4, m5\n")
			for seed := range uint64(40) {
				r, err := Run(s, seed, Options{})
				if err != nil {
					t.Fatal(err)
				}
				if first := r.History.Leaders[0]; first.Member != "m1" || (first.To >= 0 && first.To < 8*time.Second) {
					continue
				}
				if !slices.Equal(r.History.Core, want) {
					t.Errorf("seed %d: the core is %v, want %v", seed, r.History.Core, want)
				}
				return
			}
			t.Error("m1 leads under no seed")
		})
	}
}
