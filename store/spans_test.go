package store

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/store/internal/spans"
)

// The record of a job carries its spans, and is written at each end.
func TestSpansAreSmall(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	s.run("put a")
	_, before := s.state.InForce("a")
	ran := []string{"8s", "9s", "10s", "11s", "12s", "14s", "20s", "40s"}
	for i := range 1000 {
		s.run("run a")
		s.run(fmt.Sprintf("assign %d on=m1", i+1))
		s.run(fmt.Sprintf("done %d ok took=%s", i+1, ran[i%len(ran)]))
	}
	_, after := s.state.InForce("a")
	if succeeded, failed := Ran(after); succeeded < spans.MaxDurations/2 || succeeded >= spans.MaxDurations || failed != 0 {
		t.Errorf("%d and %d are counted of 1000 successes", succeeded, failed)
	}
	if size := proto.Size(after.Succeeded); proto.Size(before.Succeeded) != 0 || size > 20 {
		t.Errorf("they take %d bytes", size)
	}
}
