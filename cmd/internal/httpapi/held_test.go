package httpapi_test

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// What the end of a pause is said to run must be what runs, whatever the other pauses are.
func TestHeldCountsTheOtherPauses(t *testing.T) {
	w := newWorld(t)
	day := inDays(2)
	window := func(name, from, until, more string) {
		w.a.ask("PUT", "/v1/pauses/"+name, fmt.Sprintf("from: %s %s\nuntil: %[1]s %[3]s\n%s", day, from, until, more)).
			want(200, "")
	}
	for _, name := range []string{"alone", "held", "overlapped", "touched"} {
		w.a.ask("POST", "/v1/jobs", scheduled(name, "0 0 * * * *")).want(201, "")
	}
	window("p", "01:00", "04:00", "missed: all")
	window("longer", "03:30", "09:00", "jobs: held")
	window("next", "04:00", "05:00", "jobs: touched")
	window("within", "01:30", "02:30", "jobs: overlapped\nmissed: skip")
	window("later", "05:00", "06:00", "missed: skip")
	describe := func() (all []string) {
		held := as[api.Held](w.a.ask("GET", "/v1/pauses/p/held", "").want(200, ""))
		for _, j := range held.Jobs {
			all = append(all, fmt.Sprintf("%s: %d of %d %q", j.Job, j.Runs, j.Due, j.PausedBy))
		}
		return append(all, fmt.Sprintf("%d run, %d held, %t", held.Runs, held.StillHeld, held.SchedulePaused))
	}
	wantList(
		t, "named pauses", describe(), `alone: 3 of 3 ""`, `held: 0 of 3 "longer"`,
		`overlapped: 2 of 3 ""`, `touched: 0 of 3 "next"`, "5 run, 6 held, false",
	)

	w.a.ask("POST", "/v1/schedule/pause", "").want(200, "")
	wantList(t, "a paused schedule", describe()[4:], "0 run, 12 held, true")
}

func TestAResumedScheduleRunsNothingOfAPausedJob(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.a.ask("POST", "/v1/schedule/pause", "").want(200, "")
	w.a.ask("PUT", "/v1/pauses/p", "jobs: a").want(200, "")
	w.a.ask("POST", "/v1/jobs", scheduled("a", "@every 1s")).want(201, "")
	var held api.Held
	eventually(t, "two due times are held", func() bool {
		held = as[api.Held](w.a.ask("GET", "/v1/schedule/held?missed=all", "").want(200, ""))
		return held.Due >= 2
	})
	if held.Runs != 0 || held.StillHeld != held.Due || held.Jobs[0].PausedBy != "p" || held.SchedulePaused {
		t.Errorf("held: %+v", held)
	}
}
