package rehearse

import (
	"testing"
	"time"
)

func TestSentence(t *testing.T) {
	from := time.Date(2027, time.March, 9, 0, 0, 0, 0, time.UTC)
	full := func(minutes ...int) (all []Span) { // from, to, from, to
		for i := 0; i < len(minutes); i += 2 {
			all = append(all, Span{
				from.Add(time.Duration(minutes[i]) * time.Minute),
				from.Add(time.Duration(minutes[i+1]) * time.Minute),
				1,
			})
		}
		return all
	}
	group := func(name string, spans []Span, members ...string) GroupReport {
		return GroupReport{Name: name, Members: members, Full: spans}
	}
	gap := func(name string, late int, usual, gap time.Duration) JobReport {
		return JobReport{Name: name, Late: late, Usual: usual, Gap: gap}
	}
	for want, r := range map[string]Report{
		"Nothing is due.": {},
		"All 1000 runs start within 1m.": {
			Runs:   1000,
			Groups: []GroupReport{group("no member with a=b", nil), group("all members", nil, "a")},
		},
		"23 469 of 153 452 runs start more than 1m late, 1 never starts. All members are full all the time.": {
			Runs:   153452,
			Late:   23469,
			Missed: 1,
			Groups: []GroupReport{group("all members", full(0, 24*60), "a"), group("others", full(0, 60), "b")},
		},
		"All 9 runs start within 1m. Others are full from 00:00 to 01:00.":                                               {Runs: 9, Groups: []GroupReport{group("others", full(0, 60), "a")}},
		"All 9 runs start within 1m. Others are full from 12:00 to 00:00.":                                               {Runs: 9, Groups: []GroupReport{group("others", full(12*60, 24*60), "a")}},
		"1 of 1 run starts more than 1m late, 2 are skipped, 1 is lost with its member, 2 are still waiting at the end.": {Runs: 1, Late: 1, Skipped: 2, Lost: 1, Waiting: 2},
		"1 of 2 runs is skipped, 2 are lost with their member, 1 is still waiting at the end.":                           {Runs: 2, Skipped: 1, Lost: 2, Waiting: 1},
		// The two longest periods, in order, across a short break.
		"All 9 runs start within 1m. Some are full from 01:00 to 01:25 and from 04:00 to 04:21.": {
			Runs: 9, Groups: []GroupReport{group("some", full(60, 70, 75, 85, 180, 200, 206, 216, 240, 261), "a")}},
		// Many short periods, none of them significant.
		"All 9 runs start within 1m. Some are full 2 % of the time.": {
			Runs:   9,
			Groups: []GroupReport{group("some", full(0, 5, 200, 205, 360, 365, 720, 725, 1435, 1440), "a")},
		},
		"All 9 runs start within 1m. Some are full less than 1 % of the time from 00:00 to 18:21.": {
			Runs:   9,
			Groups: []GroupReport{group("some", full(0, 1, 300, 301, 600, 601, 900, 901, 1100, 1101), "a")},
		},
		"2 of 9 runs start more than 1m late. b, due every 1h, does not start for 3h; 1 more job has a similar gap.": {Runs: 9, Late: 2, Jobs: []JobReport{
			gap("a", 1, time.Minute, time.Hour),
			gap("b", 1, time.Hour, 3*time.Hour),
			gap("in time", 0, time.Hour, 9*time.Hour),
			gap("once", 1, 0, 9*time.Hour),
			gap("short", 1, 5*time.Hour, 10*time.Hour-1),
		}},
		"1 of 9 runs starts more than 1m late. a, due every 1m30s, does not start for 3m.": {
			Runs: 9,
			Late: 1,
			Jobs: []JobReport{gap("a", 1, 90*time.Second, 3*time.Minute)},
		},
	} {
		r.To = from.Add(24 * time.Hour)
		r.From = from
		r.LateAfter = time.Minute
		if sentence := r.Sentence(); sentence != want {
			t.Errorf("got %q, want %q", sentence, want)
		}
	}
	days := Report{From: from, To: from.Add(48 * time.Hour)}
	if got := days.Clock(from.Add(26 * time.Hour)); got != "Wed 02:00" {
		t.Errorf("a time of the second day is %s", got)
	}
}
