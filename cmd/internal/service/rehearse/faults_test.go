package rehearse

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// The effects on an hour of runs of a fault of their member or of the leader.
func TestEffectsOfFaults(t *testing.T) {
	for fault, want := range map[string]string{
		"12:10 power-loss m4 for 5m":    "0 late, 5 missed, 0 skipped, 0 lost, map[unplaced:5]",
		"12:10 partition m4 for 5m":     "0 late, 5 missed, 0 skipped, 0 lost, map[unplaced:5]",
		"12:10 pause m4 for 5m":         "0 late, 5 missed, 0 skipped, 0 lost, map[unplaced:5]",
		"12:10 crash m4 for 10s":        "0 late, 0 missed, 0 skipped, 0 lost, map[]",
		"12:10 leave m4 for 5m":         "0 late, 5 missed, 0 skipped, 0 lost, map[unplaced:5]",
		"12:10 leave m1,m2":             "0 late, 0 missed, 0 skipped, 0 lost, map[]",
		"12:10 join m4":                 "0 late, 10 missed, 0 skipped, 0 lost, map[unplaced:10]",
		"12:10 join m4; 12:20 join m4":  "0 late, 10 missed, 0 skipped, 0 lost, map[unplaced:10]",
		"12:10 crash leader for 1m":     "0 late, 0 missed, 0 skipped, 0 lost, map[]",
		"12:10 partition leader for 5m": "0 late, 0 missed, 0 skipped, 0 lost, map[]",
		"12:10 rolling-restart all":     "0 late, 0 missed, 0 skipped, 0 lost, map[]",
		"12:10 slow-runs m4 x3 for 10m": "3 late, 0 missed, 3 skipped, 0 lost, map[queue_full:3]",
	} {
		t.Run(fault, func(t *testing.T) {
			r := hours(1, 4, 1, shellJob("each", "0 * * * * *", 30*time.Second, func(j *job.Job) {
				j.Tags = map[string]string{"disk": "fast"}
				j.Overlap = job.OverlapQueue
			}))
			r.Members[3].Tags = map[string]string{"disk": "fast"}
			var err error
			r.Faults, err = r.ReadFaults(strings.Split(fault, "; "))
			if err != nil {
				t.Fatal(err)
			}
			report, _ := rehearsed(t, r, 1)
			got := fmt.Sprintf("%d late, %d missed, %d skipped, %d lost, %v",
				report.Late, report.Missed, report.Skipped, report.Lost, report.Jobs[0].Reasons)
			if got != want || report.Runs != 60 {
				t.Errorf("of %d runs: %s; want %s", report.Runs, got, want)
			}
		})
	}
}

// A fault that hits a running attempt loses it.
func TestAFaultDuringARunLosesIt(t *testing.T) {
	for _, verb := range []string{"power-loss", "partition", "pause"} {
		r := hours(1, 4, 1, shellJob("each", "50 * * * * *", 55*time.Second, func(j *job.Job) {
			j.Tags = map[string]string{"disk": "fast"}
		}))
		r.Members[3].Tags = map[string]string{"disk": "fast"}
		var err error
		r.Faults, err = r.ReadFaults([]string{"12:10 " + verb + " m4 for 5m"})
		if err != nil {
			t.Fatal(err)
		}
		if report, _ := rehearsed(t, r, 1); report.Lost != 1 {
			t.Errorf("%s: %d runs were lost, want one: %v", verb, report.Lost, report.Jobs[0].Reasons)
		}
	}
}

// watched runs an hour with faults, in which a job runs on m4 for ten seconds each minute, and
// inspects the world each second.
func watched(t *testing.T, look func(w *world, at time.Duration), faults ...string) {
	t.Helper()
	r := hours(1, 4, 1, shellJob("each", "0 * * * * *", 10*time.Second, func(j *job.Job) {
		j.Tags = map[string]string{"disk": "fast"}
	}))
	r.Members[3].Tags = map[string]string{"disk": "fast"}
	var err error
	r.Faults, err = r.ReadFaults(faults)
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld(&r, 1, noon.Add(-minLead))
	defer w.state.Close()
	if err := w.define(w.start); err != nil {
		t.Fatal(err)
	}
	for at := time.Duration(0); at < time.Hour; at += time.Second {
		w.at(noon.Add(at+time.Second/2), func() { look(w, at) })
	}
	w.run(nil)
}

// A member is unknown until it joins, and then works immediately.
func TestMemberJoins(t *testing.T) {
	const joins = 10*time.Minute + 30*time.Second
	known, works := time.Duration(0), time.Duration(0)
	watched(t, func(w *world, at time.Duration) {
		m := w.byName["m4"]
		if known == 0 && m.presence == present {
			known = at
		}
		if works == 0 && m.busy > 0 {
			works = at
		}
	}, "12:10 join m4")
	if known != joins.Truncate(time.Minute) || works < known || works > joins {
		t.Errorf("joined after %v, and ran a job after %v", known, works)
	}
}

// A member that leaves is there until its last job is done.
func TestMemberLeavesWhenIdle(t *testing.T) {
	done, left := time.Duration(0), time.Duration(0)
	watched(t, func(w *world, at time.Duration) {
		m := w.byName["m4"]
		if m.busy > 0 {
			done = at
		}
		if left == 0 && m.presence == gone {
			left = at
		}
	}, "12:09 slow-runs m4 x9", "12:10 leave m4") // its last job takes until 12:10:30
	if done < 10*time.Minute+25*time.Second || left < done || left > done+2*drainDelay {
		t.Errorf("its last job was done after %v, and it left after %v", done, left)
	}
}

// Only jobs that start while their member is slow take longer.
func TestSlowRunsTakeLonger(t *testing.T) {
	took := map[time.Duration]int{} // seconds, by the minute in which a run began
	started := time.Duration(0)
	watched(t, func(w *world, at time.Duration) {
		if at%time.Minute == 0 {
			started = at
		}
		if w.byName["m4"].busy > 0 {
			took[started]++
		}
	}, "12:10 slow-runs m4 x3 for 5m")
	for at := time.Duration(0); at < time.Hour; at += time.Minute {
		want := 10
		if at >= 10*time.Minute && at < 15*time.Minute {
			want = 30
		}
		if took[at] != want {
			t.Errorf("the run of minute %v took %d s, want %d", at.Minutes(), took[at], want)
		}
	}
}

// A rolling restart stops each agent once, for the given time, and never two together.
func TestRollingRestart(t *testing.T) {
	ended, last := map[string]int{}, ""
	var order []string
	watched(t, func(w *world, at time.Duration) {
		away := ""
		for _, m := range w.members {
			if m.presence != present {
				away += m.Name
				ended[m.Name]++
			}
		}
		if away != last && away != "" {
			order = append(order, away)
		}
		last = away
	}, "12:10 rolling-restart all for 15s")
	if got := fmt.Sprint(order, ended); got != "[m1 m2 m3 m4] map[m1:15 m2:15 m3:15 m4:15]" {
		t.Errorf("members that were down, with seconds: %s", got)
	}
}

// Every part of a fault is parsed, and a time before the rehearsal's start means the next day.
func TestReadFaults(t *testing.T) {
	r := hours(24, 2, 1)
	at := func(clock string) time.Time {
		at, err := time.Parse(time.DateTime, "2026-03-"+clock+":00")
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	for text, want := range map[string][]Fault{
		"12:00 pause m1,leader": {
			{at("03 12:00"), Pause, "m1", 0, 0}, {at("03 12:00"), Pause, "leader", 0, 0},
		},
		"11:59 join m2": {{at("04 11:59"), Join, "m2", 0, 0}},
		"13:10 slow-runs all x1000 for 90s": {
			{at("03 13:10"), SlowRuns, "m1", 90 * time.Second, 1000},
			{at("03 13:10"), SlowRuns, "m2", 90 * time.Second, 1000},
		},
		"13:10 slow-runs m1 2": {{at("03 13:10"), SlowRuns, "m1", 0, 2}},
		"13:10 rolling-restart m2,m1": {
			{at("03 13:10"), Crash, "m2", restartDowntime, 0},
			{at("03 13:10").Add(restartDowntime + restartPause), Crash, "m1", restartDowntime, 0},
		},
		"13:10 rolling-restart m2,m1 for 40s": {
			{at("03 13:10"), Crash, "m2", 40 * time.Second, 0}, {at("03 13:11"), Crash, "m1", 40 * time.Second, 0},
		},
	} {
		if got, err := r.ReadFaults([]string{text}); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v, want %v", text, got, err, want)
		}
	}
}

func TestInvalidFaults(t *testing.T) {
	r := hours(1, 2, 1)
	for text, want := range map[string]string{
		"12:10 fire m1":            "fire: expected power-loss, partition, pause, crash, leave, join, slow-runs or rolling-restart",
		"12:10 pause":              faultExpected,
		"noon pause m1":            "noon: " + faultExpected,
		"12:10 pause m9":           `there is no member "m9"`,
		"12:10 pause m1 for ever":  "for ever: expected a duration such as 30m",
		"12:10 slow-runs m1":       "slow-runs: expected a factor after the members, such as x3",
		"12:10 pause m1 for 0s":    "for 0s: expected a duration such as 30m",
		"12:10 pause m1 5m":        faultExpected,
		"12:10 slow-runs m1 x1001": "slow-runs: expected a factor after the members, such as x3",
		"12:10 slow-runs m1 x1":    "slow-runs: expected a factor after the members, such as x3",
		"12:10 join m2 for 5m":     "join: expected nothing after the members",
		"12:10 join leader":        `there is no member "leader"`,
		"13:00 pause m1":           "this time is after the end of the rehearsal",
	} {
		_, err := r.ReadFaults([]string{text})
		if err == nil || !strings.HasSuffix(err.Error(), want) || check.CodeOf(err) != check.Invalid {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
