package work_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestDecideAsksEachWayItsOwnQuestions(t *testing.T) {
	lostAndFollowed := &orrerypb.Standing{State: string(work.InDoubt), Execution: 7, Doubts: []*orrerypb.Doubt{
		{Kind: string(work.Unseen), Execution: 7}, {Kind: string(work.LaterJobRan), Execution: 9},
	}}
	undone := &orrerypb.Standing{State: string(work.Undone), Execution: 7}
	done := &orrerypb.Standing{State: string(work.Done), Execution: 7, By: 8}
	for name, c := range map[string]struct {
		standing *orrerypb.Standing
		request  work.Request
		want     []string // a part of each reason
	}{
		"a retry is asked about all doubts": {
			lostAndFollowed, work.Request{Way: work.Retry, Intent: work.Finish},
			[]string{"nobody saw its command end", "as execution 9"},
		},
		"a confirmation answers all doubts": {
			lostAndFollowed, work.Request{Way: work.Retry, Intent: work.Finish, Confirmed: true}, nil,
		},
		"a confirmation repeats no done work": {
			done, work.Request{Way: work.Retry, Intent: work.Finish, Confirmed: true}, []string{"8 has done the work"},
		},
		"a mark is only asked about later jobs": {
			lostAndFollowed, work.Request{Way: work.Mark}, []string{"as execution 9"},
		},
		"a mark of done work continues its chain": {done, work.Request{Way: work.Mark}, nil},
		"a mark is asked about unfinished results": {
			nil, work.Request{Way: work.Mark, Unfinished: []string{"rows"}}, []string{"has written for rows"},
		},
		"a redo is asked about skipped items": {
			nil, work.Request{Way: work.Redo, Reverted: []work.Reverted{{Job: "bill", Skipped: []string{"acme"}}}},
			[]string{"bill would also run the items that were skipped: acme"},
		},
		"a terminal is asked about a booking": {
			undone, work.Request{Way: work.Booking, Intent: work.Finish}, []string{"the retry of execution 7"},
		},
		"a script's booking is not refused": {undone, work.Request{Way: work.Booking, Intent: work.Again}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var reasons []string
			if refusal, isRefused := errors.AsType[*work.Refusal](work.Decide(c.standing, c.request)); isRefused {
				reasons = refusal.Reasons
			}
			if len(reasons) != len(c.want) {
				t.Fatalf("the reasons are %q, want %q", reasons, c.want)
			}
			for i, part := range c.want {
				if !strings.Contains(reasons[i], part) {
					t.Errorf("reason %d is %q, want %q in it", i, reasons[i], part)
				}
			}
		})
	}
}
