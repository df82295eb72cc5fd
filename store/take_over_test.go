package store

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// skippedFor returns the executions that were skipped for a reason.
func (s *script) skippedFor(reason execution.Reason) (ids []uint64) {
	for id := uint64(1); id <= s.state.Meta().LastExecution; id++ {
		if x := s.wholeExecution(id); x.Outcome == uint32(execution.OutcomeSkipped) && x.Reason == string(reason) {
			ids = append(ids, id)
		}
	}
	return ids
}

// skipStory is a story for [script.tell], and the executions that it skips.
type skipStory struct {
	story   string
	skipped []uint64
}

func tellSkips(t *testing.T, reason execution.Reason, stories map[string]skipStory) {
	for name, c := range stories {
		t.Run(name, func(t *testing.T) {
			s := scripted(t)
			s.tell(t, c.story)
			if got := s.skippedFor(reason); !slices.Equal(got, c.skipped) {
				t.Errorf("skipped as %s: got %v, want %v", reason, got, c.skipped)
			}
		})
	}
}

func TestAManualRunReplacesADueTimeThatWaitsForAMember(t *testing.T) {
	due := func(options string) string {
		return "put a next=10s params=c:all " + options + "; at 10s; fire a fires=10s next=20s date=1;"
	}
	tellSkips(t, execution.ReasonReplaced, map[string]skipStory{
		"at once":                     {due("") + "run a date=1; work 2 ok; =", []uint64{1}},
		"in a queue":                  {due("overlap=queue") + "run a date=1; work 2 ok; =", []uint64{1}},
		"after its miss":              {due("") + "at 19s; assign 1; run a date=1; work 2 ok; =", []uint64{1}},
		"only the latest":             {due("") + "at 20s; fire a fires=20s next=30s date=1; run a date=1", []uint64{2}},
		"an owed date stays":          {due("for_date=previous") + "run a date=1; cancel 2; = a missed day=1 retry=2", []uint64{1}},
		"a cancel leaves it missed":   {due("") + "run a date=1; cancel 2; = a missed retry=2", []uint64{1}},
		"so it does with replace":     {due("overlap=replace") + "run a date=1; cancel 2; = a missed retry=2", nil},
		"not another date":            {due("") + "run a date=2 own", nil},
		"not other values":            {due("") + "run a date=1 p=c:acme", nil},
		"not with some items":         {due("each=x,y") + "run a date=1 items=x", nil},
		"not once it started":         {due("") + "assign 1 on=m1; run a date=1", nil},
		"not if it is itself skipped": {due("overlap=skip") + "run a date=1", nil},
	})
}

func TestALateSuccessWithdrawsAManualRun(t *testing.T) {
	lost := func(options string) string {
		return "put a params=c:all " + options + "; put b needs=a; run a date=1; assign 1 on=m1; lost 1;"
	}
	const items = "put a each=x,y; run a date=1; assign 1 on=m1; assign 1 slot=1 n=1 on=m2; done 1 ok slot=1; lost 1 slot=0;"
	tellSkips(t, execution.ReasonResumed, map[string]skipStory{
		"after the end":            {lost("") + "run a date=1; done 1 ok; chain 1 b; work 3 ok; =", []uint64{2}},
		"before a retry":           {lost("retries=1") + "run a date=1; done 1 ok; chain 1 b; work 3 ok; =", []uint64{2}},
		"only one":                 {lost("overlap=queue") + "run a date=1; run a date=1; done 1 ok; work 3 ok", []uint64{2}},
		"with its values":          {"put a params=c:all; run a date=1 p=c:x; assign 1 on=m1; lost 1; run a date=1 p=c:x; done 1 ok; =", []uint64{2}},
		"for an item":              {items + "run a date=1 items=x; done 1 ok slot=0; =", []uint64{2}},
		"not for a longer list":    {items + "put a each=x,y,z; run a date=1; done 1 ok slot=0", nil},
		"not after a failure":      {lost("") + "run a date=1; done 1 fail", nil},
		"not other values":         {lost("") + "run a date=1 p=c:acme; done 1 ok", nil},
		"not once it started":      {lost("") + "run a date=1; assign 2 on=m2; done 1 ok", nil},
		"not from before the loss": {"put a; run a date=1; assign 1 on=m1; run a date=1; lost 1; done 1 ok", nil},
	})
}
