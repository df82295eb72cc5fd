package status

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestAcknowledgedFindingsMakeRoomForOthers(t *testing.T) {
	var s api.Status
	for i := range 9 {
		endlessPause.report(&s, subject{name: fmt.Sprint(i)}, "p%d", i)
	}
	for _, name := range []string{"a", "b", "c"} {
		absentWorker.report(&s, subject{name: name}, "%s is off", name)
	}
	for _, i := range []int{0, 1, 10} {
		s.Findings[i].Acknowledged = &api.Acknowledgement{}
	}
	word(&s)
	want := []string{"p2", "p3", "p4", "p5", "p6", "2 more pauses have no end", describeAbsent([]string{"a", "c"})}
	if !slices.Equal(s.Problems, want) || len(s.ProblemKinds) != len(want) || len(s.Findings) != 12 {
		t.Errorf("%d findings, and the problems %q", len(s.Findings), s.Problems)
	}
}

func TestProblemsAreCountedAndNotTheirSentences(t *testing.T) {
	s := api.Status{AllAttention: 3}
	s.AttentionProblem(api.KindJob, "job a failed; also stranded: b, c")
	for i := range 2 * maxFindings {
		absentWorker.report(&s, subject{name: fmt.Sprint(i)}, "it is off")
	}
	s.Findings[0].Acknowledged = &api.Acknowledgement{}
	word(&s)
	if want := 3 + 2*maxFindings - 1; s.CountProblems() != want || len(s.Problems) != 2 {
		t.Errorf("%d problems in %d sentences, want %d in 2", s.CountProblems(), len(s.Problems), want)
	}
}

func TestAProblemKeepsItsStartUntilItEnds(t *testing.T) {
	var s starts
	first, later := time.Unix(100, 0), time.Unix(200, 0)
	s.see("a", time.Time{}, first)
	s.forget(time.Now().Add(-time.Hour))
	if got := s.see("a", time.Time{}, later); !got.Equal(first) {
		t.Errorf("while it lasts: %v", got)
	}
	s.forget(time.Now().Add(time.Hour))
	if got := s.see("a", time.Time{}, later); !got.Equal(later) {
		t.Errorf("when it comes back: %v", got)
	}
}
