package store

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/reads"
)

// runsAt returns the script for runs such as "10s a fail", numbered from 1.
func runsAt(runs ...string) (script []string) {
	for i, run := range runs {
		f := strings.Fields(run)
		script = append(script,
			"at "+f[0],
			"run "+f[1],
			fmt.Sprintf("assign %d on=m1", i+1),
			fmt.Sprintf("done %d %s", i+1, f[2]),
		)
	}
	return script
}

// failingJobs describes the streaks, the one that began last first.
func failingJobs(s *State) string {
	list := &orrerypb.ListJobsRequest{Status: reads.StatusFailed, Sort: "failing_since", Descending: true}
	var all []string
	for _, v := range s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: list}}).GetJobs() {
		runs := s.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_ListRuns{ListRuns: &orrerypb.ListRunsRequest{Uids: []uint64{v.State.Uid}}},
		})
		streak := runs.GetRuns()[0].GetStreak()
		all = append(all, fmt.Sprintf("%s: %d since %ds, cut %t",
			v.State.Name, streak.Failures, (streak.SinceNs-epoch.UnixNano())/1e9, streak.Cut))
	}
	return strings.Join(all, "; ")
}

func TestStreaks(t *testing.T) {
	for name, test := range map[string]struct {
		runs           []string
		want, restored string // restored: after a snapshot, if that differs
	}{
		"a success ends it": {runs: []string{"10s a fail", "20s a ok"}},
		"a success resets it": {
			runs: []string{"10s a fail", "20s a ok", "30s a fail", "40s a fail"},
			want: "a: 2 since 30s, cut false",
		},
		"a further failure counts": {
			runs: []string{"10s a fail", "20s b fail", "30s a fail"},
			want: "b: 1 since 20s, cut false; a: 2 since 10s, cut false",
		},
		"it outlasts the history": {
			runs: []string{"10s b fail", "20s b fail", "30s b fail", "40s b fail"},
			want: "b: 4 since 10s, cut false", restored: "b: 2 since 30s, cut true",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, append([]string{"put a", "put b history=2"}, runsAt(test.runs...)...)...)
			if got := failingJobs(s.state); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
			if got, want := len(s.state.data.JobIndex.Streaks.ByJob), strings.Count(test.want, "since"); got != want {
				t.Errorf("%d streaks are kept, want %d", got, want)
			}
			if err := s.state.Restore(bytes.NewReader(written(s.state, 1<<20))); err != nil {
				t.Fatal(err)
			}
			if test.restored == "" {
				test.restored = test.want
			}
			if got := failingJobs(s.state); got != test.restored {
				t.Errorf("after a snapshot: got %q, want %q", got, test.restored)
			}
		})
	}
}
