package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/store"
)

// monday is the wall clock of the stories' world at its start.
var monday = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

func leads(at time.Duration, member string, term uint64) Record {
	return Record{At: at, Kind: Noted, Member: member, Data: raft.Event{Kind: raft.BecameLeader, Term: term}}
}

func gaveUp(at time.Duration, member, why string) Record {
	return Record{At: at, Kind: Noted, Member: member, Data: raft.Event{Kind: raft.SteppedDown, Text: why}}
}

func fault(at time.Duration, what string) Record { return Record{At: at, Kind: Faulted, What: what} }

func noted(at time.Duration, member, what string) Record {
	return Record{At: at, Kind: Noted, Member: member, What: what}
}

func event(at time.Duration, e *orrerypb.Event) Record {
	return Record{At: at, Kind: Noted, Member: "m1", Data: e}
}

// misfire is a skipped span of a job's due times, counted from the start of the world.
func misfire(at time.Duration, job string, from, to time.Duration) Record {
	return event(at, &orrerypb.Event{
		Kind: store.EventSkipped, Job: job, Reason: string(execution.ReasonMisfire),
		DueNs: monday.Add(from).UnixNano(), SkippedToNs: monday.Add(to).UnixNano(),
	})
}

func lost(at time.Duration, job, member string, reason execution.Reason, execution uint64) Record {
	return event(at, &orrerypb.Event{
		Kind:    store.EventAttemptLost,
		Job:     job,
		Member:  member,
		Reason:  string(reason),
		Attempt: &orrerypb.AttemptRef{Execution: execution, N: 1},
	})
}

func skip(at time.Duration, reason execution.Reason) Record {
	return event(at, &orrerypb.Event{Kind: store.EventSkipped, Job: "a", Reason: string(reason)})
}

func times(n int, r Record) []Record {
	var all []Record
	for range n {
		all = append(all, r)
	}
	return all
}

// storyOf is the story of records, without the line that ends it.
func storyOf(records ...Record) []string {
	var lines []string
	s := NewStory(monday, func(line string) { lines = append(lines, line) })
	for _, r := range records {
		s.Add(r)
	}
	s.End(time.Hour)
	return lines[:len(lines)-1]
}

func TestStory(t *testing.T) {
	fired := event(time.Second, &orrerypb.Event{Kind: store.EventExecutionCreated})
	closed := func(o execution.Outcome) Record {
		return event(time.Second, &orrerypb.Event{Kind: store.EventExecutionClosed, Outcome: uint32(o)})
	}
	cases := map[string]struct {
		records []Record
		want    []string
	}{
		"an election reports the time without a leader": {
			[]Record{
				leads(437*time.Millisecond, "m3", 1),
				noted(time.Minute, "m3", "crashed"),
				leads(time.Minute+419*time.Millisecond, "m2", 2),
			},
			[]string{
				"  00:00:00.437  ★ m3 leads in term 1, after 437ms without a leader",
				"  00:01:00.419  ★ m2 leads in term 2, after 419ms without a leader",
			},
		},
		"definitions, backfills and late chains": {
			[]Record{
				event(time.Second, &orrerypb.Event{Kind: store.EventCalendarPut, Name: "holidays"}),
				event(time.Second, &orrerypb.Event{Kind: store.EventPausePut, Name: "move"}),
				event(3*time.Second, &orrerypb.Event{Kind: store.EventPauseDeleted, Name: "move"}),
				event(4*time.Second, &orrerypb.Event{Kind: store.EventBackfillStarted, Backfill: 7, Job: "a"}),
				event(5*time.Second, &orrerypb.Event{
					Kind:   store.EventLate,
					Job:    "payroll",
					Reason: "extract",
					DueNs:  monday.Add(7 * time.Hour).UnixNano(),
				}),
			},
			[]string{
				"  00:00:01.000    calendar holidays, pause move written",
				"  00:00:03.000    pause move deleted",
				"  00:00:04.000    backfill 7 of a started",
				"  00:00:05.000  ! payroll will not finish by 07:00:00, because of extract",
			},
		},
		"or the leader that has not stepped down": {
			[]Record{
				leads(time.Second, "m3", 1),
				leads(2*time.Second, "m2", 2),
				gaveUp(3*time.Second, "m3", "no majority answers"),
			},
			[]string{
				"  00:00:01.000  ★ m3 leads in term 1, after 1s without a leader",
				"  00:00:02.000  ★ m2 leads in term 2, while m3 has not stepped down yet",
			},
		},
		"a leader steps down": {
			[]Record{
				leads(0, "m3", 1),
				gaveUp(3*time.Second, "m3", "no majority answers"),
				leads(5*time.Second, "m3", 2),
			},
			[]string{
				"  00:00:00.000  ★ m3 leads in term 1, after 0s without a leader",
				"  00:00:03.000  ★ m3 no longer leads (no majority answers)",
				"  00:00:05.000  ★ m3 leads in term 2, after 2s without a leader",
			},
		},
		"a power loss ends a leadership; another member's crash does not": {
			[]Record{
				leads(0, "m3", 1),
				noted(time.Second, "m1", "crashed"),
				noted(2*time.Second, "m3", "lost power"),
				leads(5*time.Second, "m1", 2),
			},
			[]string{
				"  00:00:00.000  ★ m3 leads in term 1, after 0s without a leader",
				"  00:00:05.000  ★ m1 leads in term 2, after 3s without a leader",
			},
		},
		"simultaneous faults share a line, and repairs another": {
			[]Record{
				fault(0, "drop 2%"),
				fault(0, "delay 1ms..40ms"),
				fault(time.Second, "crash m3"),
				fault(time.Second, "end of clog m1 | m2 (12)"),
				fault(2*time.Second, "restart m3"),
				fault(2*time.Second, "heal"),
			},
			[]string{
				"  00:00:00.000  ✗ drop 2%; delay 1ms..40ms", "  00:00:01.000  ✗ crash m3",
				"  00:00:01.000    end of clog m1 | m2", "  00:00:02.000    restart m3; heal",
			},
		},
		"a panic is always printed": {
			[]Record{{At: time.Second, Kind: Noted, Member: "m1", Actor: "store", What: "panicked: no such index"}},
			[]string{"  00:00:01.000  ✗ m1: store panicked: no such index"},
		},
		"a gap of due times": {
			[]Record{misfire(90*time.Second, "backup", 62*time.Second, 85*time.Second)},
			[]string{"  00:01:30.000  ! backup: due times 00:01:02–00:01:25 skipped (misfire)"},
		},
		"of one due time, on the day after": {
			[]Record{misfire(25*time.Hour, "backup", 24*time.Hour, 24*time.Hour)},
			[]string{"  25:00:00.000  ! backup: due times 2026-01-06 00:00:00 skipped (misfire)"},
		},
		"over midnight": {
			[]Record{misfire(25*time.Hour, "backup", 23*time.Hour, 24*time.Hour)},
			[]string{"  25:00:00.000  ! backup: due times 23:00:00–2026-01-06 00:00:00 skipped (misfire)"},
		},
		"the gaps of one outage are one line": {
			[]Record{
				misfire(time.Minute, "a", 1*time.Second, 2*time.Second),
				misfire(time.Minute, "b", 3*time.Second, 3*time.Second),
				fired,
				misfire(time.Minute+mergeWindow, "c", 4*time.Second, 5*time.Second),
				misfire(time.Minute+mergeWindow+1, "d", 6*time.Second, 6*time.Second),
			},
			[]string{
				"                · 1 fired",
				"  00:01:00.000  ! due times skipped (misfire): a 00:00:01–00:00:02, b 00:00:03, c 00:00:04–00:00:05",
				"  00:01:01.000  ! d: due times 00:00:06 skipped (misfire)",
			},
		},
		"many gaps are cut short": {
			times(7, misfire(time.Minute, "a", 0, 0)),
			[]string{"  00:01:00.000  ! due times skipped (misfire): a 00:00:00, a 00:00:00, a 00:00:00, a 00:00:00, and 3 more"},
		},
		"losses of one member for one reason": {
			[]Record{
				lost(time.Second, "a", "m4", execution.ReasonSilent, 12),
				lost(time.Second, "b", "m4", execution.ReasonSilent, 13),
				lost(time.Second, "c", "m5", execution.ReasonRestarted, 14),
			},
			[]string{
				"  00:00:01.000  ! lost on m4 (silent): a (attempt 12.0.1), b (attempt 13.0.1)",
				"  00:00:01.000  ! lost on m5 (restarted): c (attempt 14.0.1)",
			},
		},
		"a pause of the scheduler": {
			[]Record{
				event(time.Second, &orrerypb.Event{Kind: store.EventPaused}),
				event(2*time.Second, &orrerypb.Event{Kind: store.EventUnpaused}),
			},
			[]string{"  00:00:01.000    the scheduler is paused", "  00:00:02.000    the scheduler is resumed"},
		},
		"normal events are counted": {
			[]Record{
				fired,
				fired,
				closed(execution.OutcomeSucceeded),
				closed(execution.OutcomeFailed),
				closed(execution.OutcomeLost),
				closed(execution.OutcomeCancelled),
				event(time.Second, &orrerypb.Event{Kind: store.EventBackoffSet}),
				skip(time.Second, execution.ReasonOverlap),
				skip(time.Second, execution.ReasonOverlap),
				skip(time.Second, execution.ReasonQueueFull),
				event(time.Second, &orrerypb.Event{Kind: store.EventJobPut}),
				event(time.Second, &orrerypb.Event{Kind: store.EventAttemptAssigned}),
			},
			[]string{"                · 2 fired, 1 succeeded, 1 failed, 1 cancelled, 1 lost, 1 retry, 1 job written, 2 skipped (overlap), 1 skipped (queue full)"},
		},
		"counts do not interrupt close lines": {
			[]Record{
				fired,
				fault(countsEvery-1, "crash m1"),
				fired,
				fault(countsEvery, "crash m2"),
				fault(2*countsEvery-1, "crash m3"),
			},
			[]string{
				"  00:00:14.999  ✗ crash m1",
				"                · 2 fired",
				"  00:00:15.000  ✗ crash m2",
				"  00:00:29.999  ✗ crash m3",
			},
		},
		"an event of the state is printed once": {
			[]Record{{Kind: Emitted, Member: "m1", Data: &orrerypb.Event{Kind: store.EventExecutionCreated}}},
			nil,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			got, want := strings.Join(storyOf(c.records...), "\n"), strings.Join(c.want, "\n")
			if got != want {
				t.Errorf("got:\n%s\nwant:\n%s", got, want)
			}
		})
	}
}

// TestFrequentEventsAreSampled checks that one kind of event does not drown out the others.
func TestFrequentEventsAreSampled(t *testing.T) {
	var records []Record
	for at := time.Duration(0); at < 10*time.Minute; at += time.Second {
		records = append(records, fault(at, fmt.Sprintf("clog m1 | m%d", at%3)))
	}
	records = append(records, fault(10*time.Minute, "crash m1"))
	lines := storyOf(records...)
	clogs, more := 0, 0
	for _, line := range lines {
		var n int
		if _, numbers, ok := strings.Cut(line, "· "); ok {
			if _, err := fmt.Sscanf(numbers, "%d× clog", &n); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			more += n
		} else if strings.Contains(line, "✗ clog") {
			clogs++
		}
	}
	if clogs != 10 || clogs+more != 600 {
		t.Errorf("%d of 600 printed and %d counted, want 10 printed and all accounted for", clogs, more)
	}
	if last := lines[len(lines)-1]; last != "  00:10:00.000  ✗ crash m1" {
		t.Errorf("a rare event is not printed: %s", last)
	}
}

// TestStoryOfTenMinutesIsShort uses a real run with many faults.
func TestStoryOfTenMinutesIsShort(t *testing.T) {
	s := load(t, small)
	s.Lasts = 10 * time.Minute
	lines := 0
	story := NewStory(s.Starts, func(string) { lines++ })
	story.End(run(t, s, 1, Options{Watch: story.Add}).Virtual)
	if lines < 8 || lines > 60 {
		t.Errorf("%d lines", lines)
	}
}

func TestTheStoryShowsRefusedSteps(t *testing.T) {
	s := load(t, `members 1 server
		lasts 60s
		job daily cron "0 0 3 * * *"
		at 10s backfill daily dates 2027-01-01..2027-01-05
		at 20s..24s run daily with nosuch=1 every 2s
		at 30s repair daily
		at 40s run daily`)
	var lines []string
	story := NewStory(s.Starts, func(line string) { lines = append(lines, line) })
	r := run(t, s, 1, Options{Watch: story.Add})
	story.End(r.History.End)
	got := strings.Join(lines, "\n")
	for text, want := range map[string]int{
		"! ":                          3,
		"no past due time":            1,
		"! run daily with nosuch=1: ": 1,
		"2× step refused again":       1,
		"! repair daily: there is nothing that it applies to": 1,
	} {
		if n := strings.Count(got, text); n != want {
			t.Errorf("the story has %q %d times, want %d:\n%s", text, n, want, got)
		}
	}
}

func TestTheStorySaysWhenALeaseKillsAProcess(t *testing.T) {
	s := load(t, `members 3 servers, 1 agent
		lasts 90s
		tag m4 far=yes
		job backup at 5s takes 5m overlap skip on far=yes
		at 10s partition m4 | m1, m2, m3 for 70s`)
	var lines []string
	story := NewStory(s.Starts, func(line string) { lines = append(lines, line) })
	story.End(run(t, s, 1, Options{Watch: story.Add}).Virtual)
	got := strings.Join(lines, "\n")
	killed := strings.Index(got, "! killed on m4, whose lease has run out: backup (attempt 1.0.1)")
	if lost := strings.Index(got, "! lost on m4"); killed < 0 || lost < killed {
		t.Errorf("the story does not tell of the kill, and then of the loss:\n%s", got)
	}
}

func TestTheStorySaysWhenALossIsTakenBack(t *testing.T) {
	s := load(t, `members 3 servers, 1 agent
		lasts 90s
		tag m4 far=yes
		job backup at 5s takes 100s on far=yes
		at 10s partition m4 | m1, m2, m3 for 70s`)
	var lines []string
	story := NewStory(s.Starts, func(line string) { lines = append(lines, line) })
	story.End(run(t, s, 1, Options{Watch: story.Add}).Virtual)
	if got := strings.Join(lines, "\n"); !strings.Contains(got, "no longer lost, as m4 has come back with it: backup") {
		t.Errorf("the story leaves the attempt lost:\n%s", got)
	}
}
