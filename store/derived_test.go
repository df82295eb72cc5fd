package store

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// runsAt returns the script for runs such as "10s a fail", numbered from 1.
func runsAt(runs ...string) (script []string) {
	for i, run := range runs {
		f := strings.Fields(run)
		script = append(script, "at "+f[0], "run "+f[1], fmt.Sprintf("assign %d on=m1", i+1), fmt.Sprintf("done %d %s", i+1, f[2]))
	}
	return script
}

// failingJobs describes the streaks, the one that began last first.
func failingJobs(s *State) string {
	list := &orrerypb.ListJobsRequest{Status: statusFailed, Sort: "failing_since", Descending: true}
	var all []string
	for _, v := range s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: list}}).GetJobs() {
		runs := s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListRuns{ListRuns: &orrerypb.ListRunsRequest{Uids: []uint64{v.State.Uid}}}})
		streak := runs.GetRuns()[0].GetStreak()
		all = append(all, fmt.Sprintf("%s: %d since %ds, cut %t", v.State.Name, streak.Failures, (streak.SinceNs-epoch.UnixNano())/1e9, streak.Cut))
	}
	return strings.Join(all, "; ")
}

func TestStreaks(t *testing.T) {
	for name, test := range map[string]struct {
		runs           []string
		want, restored string // restored: after a snapshot, if that differs
	}{
		"a success ends it":        {runs: []string{"10s a fail", "20s a ok"}},
		"a success resets it":      {runs: []string{"10s a fail", "20s a ok", "30s a fail", "40s a fail"}, want: "a: 2 since 30s, cut false"},
		"a further failure counts": {runs: []string{"10s a fail", "20s b fail", "30s a fail"}, want: "b: 1 since 20s, cut false; a: 2 since 10s, cut false"},
		"it outlasts the history": {
			runs: []string{"10s b fail", "20s b fail", "30s b fail", "40s b fail"},
			want: "b: 4 since 10s, cut false", restored: "b: 2 since 30s, cut true",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, append([]string{"raise-version 3", "put a", "put b history=2"}, runsAt(test.runs...)...)...)
			if got := failingJobs(s.state); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
			if got, want := len(s.state.jobIndex.streaks.of), strings.Count(test.want, "since"); got != want {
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

func TestFailuresAreCountedByMinute(t *testing.T) {
	s := play(t, append([]string{"put a"}, runsAt("0s a fail", "60s a fail", "3480s a fail", "3480s a ok", "3480s a fail", "3600s a fail", "3660s a fail")...)...)
	count := &orrerypb.CountRequest{NowNs: epoch.UnixNano() + 3600e9}
	want := make([]uint64, 60)
	want[0], want[2], want[59] = 2, 2, 1 // the last one is stamped by a clock that is ahead
	if got := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Count{Count: count}}).GetCount().GetFailures(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// Quantiles are accurate to 25 %.
func TestQuantilesAreExactToAQuarter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ran := time.Duration(rapid.Int64Range(0, int64(10000*time.Hour)).Draw(t, "ran"))
		var s *orrerypb.Spans
		for range rapid.IntRange(1, 99).Draw(t, "times") {
			s = count(s, ran)
		}
		for _, percent := range []int{0, 50, 99, 100} {
			if got := Quantile(s, percent); got < ran*3/4-2*time.Millisecond || got > ran*5/4+2*time.Millisecond {
				t.Fatalf("quantile %d %% of %v is %v", percent, ran, got)
			}
		}
	})
}

func TestQuantilesGrow(t *testing.T) {
	var s *orrerypb.Spans
	for i := range 100 {
		s = count(s, time.Duration(i+1)*time.Second)
	}
	for _, test := range []struct {
		percent int
		want    time.Duration
	}{{0, 0}, {50, 50 * time.Second}, {95, 95 * time.Second}, {100, 100 * time.Second}} {
		if got := Quantile(s, test.percent); got < test.want*9/10 || got > test.want*5/4+2*time.Second {
			t.Errorf("quantile %d %% is %v, want about %v", test.percent, got, test.want)
		}
	}
}

// Halving keeps quantiles, and the share of failures, but forgets what happened only once.
func TestHalvingKeepsTheShape(t *testing.T) {
	var succeeded, failed *orrerypb.Spans
	for i := range 180 {
		succeeded = count(succeeded, time.Duration(i+1)*time.Second)
	}
	for range 20 {
		failed = count(failed, time.Second)
	}
	before := Quantile(succeeded, 50)
	halve(succeeded, failed)
	if total(succeeded) != 90 || total(failed) != 10 {
		t.Errorf("180 and 20 became %d and %d", total(succeeded), total(failed))
	}
	if after := Quantile(succeeded, 50); after < before*9/10 || after > before*11/10 {
		t.Errorf("the median was %v and is %v", before, after)
	}
	for range 109 {
		succeeded = count(succeeded, time.Second)
	}
	once := count(nil, 24*time.Hour)
	halve(succeeded, once)
	if trimmed(once) != nil {
		t.Errorf("a single failure is still counted: %v", once)
	}
}

// The record of a job carries its spans, and is written at each end.
func TestSpansAreSmall(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	s.run("raise-version 5")
	s.run("put a")
	_, before := s.state.InForce("a")
	ran := []string{"8s", "9s", "10s", "11s", "12s", "14s", "20s", "40s"}
	for i := range 1000 {
		s.run("run a")
		s.run(fmt.Sprintf("assign %d on=m1", i+1))
		s.run(fmt.Sprintf("done %d ok took=%s", i+1, ran[i%len(ran)]))
	}
	_, after := s.state.InForce("a")
	if succeeded, failed := Ran(after); succeeded < spansKept/2 || succeeded >= spansKept || failed != 0 {
		t.Errorf("%d and %d are counted of 1000 successes", succeeded, failed)
	}
	if size := proto.Size(after.Succeeded); proto.Size(before.Succeeded) != 0 || size > 20 {
		t.Errorf("they take %d bytes", size)
	}
}

// One run that hung all night must not hide the next one that does.
func TestOneLongRunIsNotUsual(t *testing.T) {
	j := &orrerypb.JobState{}
	for range 39 {
		j.Succeeded = count(j.Succeeded, 20*time.Minute)
	}
	j.Succeeded = count(j.Succeeded, 10*time.Hour)
	if got := longest(j); got < 20*time.Minute || got > 25*time.Minute {
		t.Errorf("95 %% of the runs took 20 minutes, and usual is up to %v", got)
	}
}

// The result is the histogram before the attempt, and the argument is not modified.
func TestSpansWithout(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s *orrerypb.Spans
		for _, ms := range rapid.SliceOfN(rapid.Int64Range(0, 1e9), 0, 99).Draw(t, "ran") {
			s = count(s, time.Duration(ms)*time.Millisecond)
		}
		last := time.Duration(rapid.Int64Range(0, 1e9).Draw(t, "last")) * time.Millisecond
		with := count(proto.CloneOf(s), last)
		kept := proto.CloneOf(with)
		if got := SpansWithout(with, last); !proto.Equal(got, s) || !proto.Equal(with, kept) {
			t.Fatalf("%v without %v is %v, want %v", kept, last, got, s)
		}
	})
	one := count(nil, time.Minute)
	if got := SpansWithout(one, time.Hour); got != one {
		t.Errorf("without what was not counted: %v", got)
	}
}
