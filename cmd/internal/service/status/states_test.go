package status

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestStatusNamesStatesThatDiffer(t *testing.T) {
	pair := [][]string{{"s1"}, {"s2"}}
	for name, test := range map[string]struct {
		s1, s2 *api.Comparison
		want   []string // a part of each problem
	}{
		"equal": {},
		"diverged": {
			nil,
			&api.Comparison{Diverged: 7},
			[]string{"server s2 has diverged (detected at log index 7): the server does not answer from this state or act as leader, " +
				"and is being rebuilt"},
		},
		"no rebuild": {
			nil,
			&api.Comparison{Diverged: 7, RebuildError: "disk full", Kept: []string{"old"}},
			[]string{"cannot be rebuilt yet: disk full"},
		},
		"rebuilt": {
			&api.Comparison{Kept: []string{"diverged/7.snapshot"}},
			nil,
			[]string{
				"s1 had diverged and was rebuilt: please report it; inspect the old state, diverged/7.snapshot in",
			},
		},
		"no majority": {
			&api.Comparison{States: pair, Jobs: 248}, &api.Comparison{States: pair, Jobs: 251},
			[]string{"s1 (jobs: 248), s2 (jobs: 251); compare orrery job list on each, " +
				"and run orrery raft choose-state SERVER"},
		},
		"a copy": {
			nil, &api.Comparison{States: [][]string{{"s1", "s3"}, {"s2"}}, Copies: []string{"s3"}},
			[]string{"s1 and s3, s2 (jobs: 0); a copied state has no vote, and s3 started from a copy; compare"},
		},
		"one is down": {
			&api.Comparison{States: pair, Silent: []string{"s3"}, Diverged: 7}, nil,
			[]string{"s1 (jobs: 0), s2; bring back s3, or compare", "waits until a majority agrees on a state, or you choose one"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var s api.Status
			checkStates(
				&s,
				[]api.Member{{Name: "s1"}, {Name: "s2"}},
				[]api.Health{{Comparison: test.s1}, {Comparison: test.s2}},
			)
			word(&s)
			if len(s.Problems) != len(test.want) {
				t.Fatalf("%q", s.Problems)
			}
			for i, want := range test.want {
				if !strings.Contains(s.Problems[i], want) {
					t.Errorf("%q, want %q", s.Problems[i], want)
				}
			}
		})
	}
}
