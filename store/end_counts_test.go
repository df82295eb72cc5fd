package store

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestFailuresAreCountedByMinute(t *testing.T) {
	s := play(t, append([]string{"put a"}, runsAt(
		"0s a fail", "60s a fail", "3480s a fail", "3480s a ok", "3480s a fail", "3600s a fail", "3660s a fail",
	)...)...)
	count := &orrerypb.CountRequest{NowNs: epoch.UnixNano() + 3600e9}
	want := make([]uint64, 60)
	// The last one is stamped by a clock that is ahead.
	want[0] = 2
	want[2] = 2
	want[59] = 1
	got := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Count{Count: count}}).GetCount().GetFailures()
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
