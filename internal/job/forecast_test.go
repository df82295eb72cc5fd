package job

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestFinishAfter(t *testing.T) {
	for name, test := range map[string]struct{ by, due, want string }{
		"the same day":            {"07:00", "2027-03-01T02:00:00+01:00", "2027-03-01T07:00:00+01:00"},
		"the next day":            {"07:00", "2027-03-01T22:00:00+01:00", "2027-03-02T07:00:00+01:00"},
		"not the due time itself": {"07:00", "2027-03-01T07:00:00+01:00", "2027-03-02T07:00:00+01:00"},
		"across DST":              {"07:00", "2027-03-27T22:00:00+01:00", "2027-03-28T07:00:00+02:00"},
		"in the gap":              {"02:30", "2027-03-28T01:00:00+01:00", "2027-03-28T03:30:00+02:00"},
	} {
		due, _ := time.Parse(time.RFC3339, test.due)
		got := (Job{FinishBy: test.by, Timezone: "Europe/Berlin"}).FinishAfter(due, ClusterConfig{})
		if got.Format(time.RFC3339) != test.want {
			t.Errorf("%s: got %v, want %s", name, got, test.want)
		}
	}
}

// The job last takes an hour and is promised by 07:00. It comes after short (one hour) and long (three).
func TestForecast(t *testing.T) {
	at := func(hour float64) time.Time {
		return time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(hour * float64(time.Hour)))
	}
	both := []Need{{Job: "short"}, {Job: "long"}}
	done, failed := Progress{Ended: execution.OutcomeSucceeded}, Progress{Ended: execution.OutcomeFailed}
	running := func(since float64) Progress { return Progress{Open: true, Runs: true, Start: at(since)} }
	const never = -1
	for name, test := range map[string]struct {
		last, short, long Progress
		now               float64
		lateFrom          float64 // never: it is late
		expected          float64
		path              []string
	}{
		"nothing has started": {
			Progress{Needs: both}, Progress{}, Progress{Due: at(2)}, 1, 3, 6, []string{"long", "last"},
		},
		"a latest start is missed": {
			Progress{Needs: both}, Progress{}, Progress{}, 3.5, never, 7.5, []string{"long", "last"},
		},
		"a late due time is not enough": {
			Progress{Needs: both}, Progress{}, Progress{Due: at(5)}, 1, 3, 9, []string{"long", "last"},
		},
		"the other one is next": {
			Progress{Needs: both}, Progress{}, running(1), 3.5, 5, 5.5, []string{"short", "last"},
		},
		"it runs past its median": {Progress{Needs: both}, done, running(1), 5, 6, 6, []string{"long", "last"}},
		"and past the latest start": {
			Progress{Needs: both}, done, running(1), 6.5, never, 7.5, []string{"long", "last"},
		},
		"it started too late": {
			Progress{Needs: both}, done, running(3.5), 3.5, never, 7.5, []string{"long", "last"},
		},
		"a retry comes in time": {
			Progress{WaitFor: both}, done, Progress{Open: true, Start: at(2)}, 1, 3, 6, []string{"long", "last"},
		},
		"a retry comes too late": {
			Progress{WaitFor: both}, done, Progress{Open: true, Start: at(4)}, 1, never, 8, []string{"long", "last"},
		},
		"a failure for good": {
			Progress{WaitFor: both}, failed, running(1), 1, never, never, []string{"short", "last"},
		},
		"it is due again in time": {
			Progress{WaitFor: both},
			Progress{Ended: execution.OutcomeFailed, Due: at(4)},
			done,
			3,
			5,
			6,
			[]string{"short", "last"},
		},
		"any end will do": {
			Progress{Needs: []Need{{Job: "short", On: NeedAlways}}}, failed, Progress{}, 1, 6, 2, []string{"last"},
		},
		"any parent will do": {
			Progress{Needs: both, Join: JoinAny}, Progress{}, Progress{}, 1, 5, 3, []string{"short", "last"},
		},
		"the one that has not failed": {
			Progress{Needs: both, Join: JoinAny}, failed, Progress{}, 1, 3, 5, []string{"long", "last"},
		},
		"it was started by hand": {
			Progress{Needs: both, Open: true, Runs: true, Start: at(5)}, failed, Progress{}, 5, 7, 6, []string{"last"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			test.last.Median = time.Hour
			test.short.Median = time.Hour
			test.long.Median = 3 * time.Hour
			jobs := map[string]Progress{"last": test.last, "short": test.short, "long": test.long}
			o := Forecast("last", at(7), at(test.now), func(job string) Progress { return jobs[job] })
			if o.Late != (test.lateFrom == never) || (!o.Late && !o.LateFrom.Equal(at(test.lateFrom).Add(1))) {
				t.Errorf("late: %t, from %v; want from hour %v", o.Late, o.LateFrom, test.lateFrom)
			}
			if o.Expected.IsZero() != (test.expected == never) ||
				(!o.Expected.IsZero() && !o.Expected.Equal(at(test.expected))) {
				t.Errorf("expected at %v, want hour %v", o.Expected, test.expected)
			}
			if !slices.Equal(o.Path, test.path) {
				t.Errorf("path %v, want %v", o.Path, test.path)
			}
			if !slices.Contains(o.Steps, Step{"short", at(5)}) || o.Steps[len(o.Steps)-1] != (Step{"last", at(6)}) {
				t.Errorf("steps %v", o.Steps)
			}
		})
	}
}
