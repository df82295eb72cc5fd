package pause

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

var german = schedule.NewCalendars(schedule.Calendar{Name: "de-holidays", Dates: []string{
	"2027-03-26 Good Friday", "2027-03-29 Easter Monday", "2027-05-06 Ascension",
	"2027-05-17 Whit Monday", "12-25..12-26 Christmas", "01-01 New Year",
}})

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

// noon is the reference time of the tests.
var noon = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

// fromNoon returns a schedule that is due from noon on, for a hundred years.
func fromNoon(t rapid.TB, text string) *schedule.Schedule {
	s, err := schedule.Parse(schedule.Spec{
		Text:      text,
		Anchor:    noon.UnixNano(),
		ExpiresAt: noon.AddDate(100, 0, 0).UnixNano(),
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func pauses(all ...Pause) (ps Pauses) {
	for _, p := range all {
		ps = append(ps, must(Parse(p, job.ClusterConfig{Calendars: german})))
	}
	return ps
}

func utc(text string) time.Time { return must(time.Parse("2006-01-02 15:04", text)) }

var maintenance = Pause{Name: "db", Schedule: "0 1 * * SUN", For: 4 * time.Hour, Timezone: "Europe/Berlin"}

func validJob() job.Job {
	return job.Job{Name: "backup", Schedule: "0 30 2 * * *", Executor: option.ExecutorShell}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestWindowsOfAPause(t *testing.T) {
	tests := map[string]struct {
		edit     func(*Pause)
		at, want string
	}{
		"the next one":        {func(*Pause) {}, "2027-03-21 04:00", "03-28 00:00 to 03-28 04:00"},
		"for is elapsed time": {func(*Pause) {}, "2027-03-28 03:59", "03-28 00:00 to 03-28 04:00"},
		"days": {
			func(p *Pause) { p.Days.Except = []string{"03-28"} }, "2027-03-22 00:00", "04-03 23:00 to 04-04 03:00",
		},
		"from clips": {
			func(p *Pause) { p.From = utc("2027-03-28 02:00") }, "2027-01-01 00:00", "03-28 02:00 to 03-28 04:00",
		},
		"until clips": {
			func(p *Pause) { p.Until = utc("2027-03-28 02:00") }, "2027-03-28 01:00", "03-28 00:00 to 03-28 02:00",
		},
		"and ends it": {func(p *Pause) { p.Until = utc("2027-03-28 02:00") }, "2027-03-28 02:00", "none"},
		"resuming ends one window": {
			func(p *Pause) { p.Resumed = utc("2027-03-28 02:00") }, "2027-03-28 01:00", "03-28 00:00 to 03-28 02:00",
		},
		"and leaves the next alone": {
			func(p *Pause) { p.Resumed = utc("2027-03-28 02:00") }, "2027-03-28 02:00", "04-03 23:00 to 04-04 03:00",
		},
		"a single one ends even before it begins": {func(p *Pause) {
			*p = Pause{From: utc("2027-03-28 02:00"), Resumed: utc("2027-03-27 02:00")}
		}, "2027-03-01 00:00", "none"},
	}
	for name, test := range tests {
		p, got := maintenance, "none"
		test.edit(&p)
		if w, ok := pauses(p)[0].Window(utc(test.at)); ok {
			got = w.From.Format("01-02 15:04 to ") + w.Until.Format("01-02 15:04")
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestOverlappingPausesEndWithTheLast(t *testing.T) {
	ps := pauses(Pause{Name: "after", From: utc("2027-03-28 04:00"), Until: utc("2027-03-28 06:00")}, maintenance)
	w, _ := ps.At(utc("2027-03-28 01:00"))
	if w != (Window{"after", utc("2027-03-28 00:00"), utc("2027-03-28 06:00")}) {
		t.Errorf("got %v", w)
	}
	if w, _ := append(ps, pauses(Pause{
		Name: "open",
		From: utc("2027-03-28 05:00"),
	})...).At(utc("2027-03-28 01:00")); w.Pause != "open" || !w.Until.IsZero() {
		t.Errorf("with one that has no end: %v", w)
	}
	if w, paused := pauses(Pause{Name: "always", Schedule: "@hourly", For: time.Hour}).At(noon); !paused ||
		!w.Until.After(noon.AddDate(0, 0, 2)) {
		t.Errorf("with repetitions that touch: %v", w)
	}
}

func TestWhomAPauseCovers(t *testing.T) {
	for want, p := range map[string]Pause{
		"all jobs: a-1 a-2 b":            {},
		"a-? and c: a-1 a-2":             {Jobs: []string{"a-?", "c"}},
		"all jobs in the scope s: a-1 b": {Scope: "s"},
		"a* in the scope s: a-1":         {Jobs: []string{"a*"}, Scope: "s"},
		"members with rack=1: member":    {Members: map[string]string{"rack": "1"}},
	} {
		got := p.DescribeCovered() + ":"
		for _, job := range [][2]string{{"a-1", "s"}, {"a-2", ""}, {"b", "s"}} {
			if pauses(p).OfJob(job[0], job[1]) != nil {
				got += " " + job[0]
			}
		}
		if pauses(p).OfMember(map[string]string{"rack": "1", "os": "linux"}) != nil {
			got += " member"
		}
		if got != want || p.CoversMember(nil) || p.CoversAllJobs() != strings.HasPrefix(want, "all jobs:") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestInvalidPauses(t *testing.T) {
	if err := maintenance.Validate(job.ClusterConfig{}); err != nil {
		t.Fatal(err)
	}
	for want, edit := range map[string]func(*Pause){
		"pause: missing":                  func(p *Pause) { p.Name = "" },
		"for: missing":                    func(p *Pause) { p.For = 0 },
		"for -1s: expected 1s":            func(p *Pause) { p.For = -time.Second },
		"requires a schedule; for a":      func(p *Pause) { p.Schedule = "" },
		"times at which the pause begins": func(p *Pause) { p.Schedule = "@reboot" },
		"needs a first time":              func(p *Pause) { p.Schedule = "@every 2w" },
		"timezone":                        func(p *Pause) { p.Timezone = "Berlin" },
		"must be after from": func(p *Pause) {
			p.From = noon
			p.Until = noon
		},
		`jobs "a[": expected the name`: func(p *Pause) { p.Jobs = []string{"a["} },
		"members: conflicts": func(p *Pause) {
			p.Scope = "s"
			p.Members = map[string]string{"a": "b"}
		},
		"without a count": func(p *Pause) { p.Members = map[string]string{"a": "b:2"} },
		"missed all: has no effect": func(p *Pause) {
			p.Missed = MissedAll
			p.Members = map[string]string{"a": "b"}
		},
	} {
		p := maintenance
		edit(&p)
		wantError(t, p.Validate(job.ClusterConfig{}), want)
	}
}

func TestWarningsAndDescriptionsOfPauses(t *testing.T) {
	for want, p := range map[string]Pause{
		"for 4 hours at 01:00 on Sunday, Europe/Berlin | ":                                                                     maintenance,
		"until it is resumed | until: missing: the pause lasts until it is resumed":                                            {},
		"until 2020-01-01 00:00 UTC | pause: has no window after 2027-01-01T00:00:00Z":                                         {Until: utc("2020-01-01 00:00")},
		"for 1 hour every hour | for: each window lasts until the pause begins again after 1 hour, so nothing runs in between": {Schedule: "@hourly", For: time.Hour},
	} {
		got := pauses(p)[0].Describe() + " | " +
			strings.Join(p.Warnings(job.ClusterConfig{}, utc("2027-01-01 00:00")), "\n")
		if got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
}

func TestALiftedPauseDoesNotRunEverything(t *testing.T) {
	s, end := fromNoon(t, "* * * * * *"), noon.Add(time.Hour)
	policy := validJob().MisfirePolicy(job.ClusterConfig{})
	ps := pauses(Pause{Name: "p", From: noon, Until: end})
	d, _ := ps.Decide(s, policy, noon, end)
	if d.Skipped != (schedule.Span{
		From:   noon,
		To:     end.Add(-2 * time.Second),
		Reason: execution.ReasonPaused,
		Pause:  "p",
	}) ||
		len(d.Fires) != 1 ||
		!d.Fires[0].CatchUp ||
		!d.Next.Equal(end) {
		t.Errorf("got %+v; want one catch-up, and the due time at the end still to come", d)
	}
}

func TestUnpaused(t *testing.T) {
	due := fromNoon(t, "*/20 * * * * *").AppendMinutes(nil, noon, noon.Add(4*time.Minute))
	ps := pauses(
		Pause{Schedule: "*/2 * * * *", For: 41 * time.Second},
		Pause{From: noon.Add(80 * time.Second), Until: noon.Add(81 * time.Second)},
	)
	want := fromNoon(t, "0,40 1 * * * *; 0,20,40 3 * * * *").AppendMinutes(nil, noon, noon.Add(4*time.Minute))
	if got := ps.Unpaused(due); len(got) != 2 || !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOwed(t *testing.T) {
	s, end := fromNoon(t, "@hourly"), noon.Add(30*time.Hour)
	for missed, want := range map[Missed]string{MissedDefault: "1 29 0", MissedSkip: "0 30 0", MissedAll: "24 0 6"} {
		run, skipped, lost := pauses(Pause{Name: "p", From: noon, Until: end, Missed: missed}).
			Owed(s, validJob().MisfirePolicy(job.ClusterConfig{}), noon, end)
		if got := fmt.Sprint(len(run), skipped, lost); got != want {
			t.Errorf("missed %s: run, skipped, lost: %s; want %s", missed, got, want)
		}
	}
}

func TestResumingChoosesForOneWindow(t *testing.T) {
	p := maintenance
	p.Missed = MissedAll
	p.Resumed = utc("2027-03-21 02:00")
	p.ResumedMissed = MissedSkip
	resumed, next := pauses(p).stretchAt(utc("2027-03-21 01:00")), pauses(p).stretchAt(utc("2027-03-28 01:00"))
	if resumed.missed != MissedSkip || next.missed != MissedAll {
		t.Errorf("missed is %s, and %s a week later", resumed.missed, next.missed)
	}
}

// The model judges each minute by itself.
func TestPausesAgreeWithAModel(t *testing.T) {
	minute := func(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }
	rapid.Check(t, func(t *rapid.T) {
		var ps Pauses
		rule := map[int]Missed{} // of the paused minutes
		for i := range rapid.IntRange(1, 3).Draw(t, "pauses") {
			from := rapid.IntRange(-5, 60).Draw(t, "from")
			length := rapid.IntRange(1, 30).Draw(t, "length")
			every := rapid.SampledFrom([]int{0, 0, 7, 20}).Draw(t, "every")
			p := Pause{
				Name:   fmt.Sprint("p", i),
				From:   minute(from),
				Until:  minute(from + length),
				Missed: Missed(rapid.IntRange(0, 3).Draw(t, "missed")),
			}
			if every > 0 {
				p.Schedule = fmt.Sprintf("@every %dm", every)
				p.For = time.Duration(length) * time.Minute
				p.Until = minute(100)
			}
			for n := from; n < 100; n++ {
				if n < from+length || (every > 0 && (n-from)%every < length) {
					rule[n] = max(rule[n], p.Missed)
				}
			}
			ps = append(ps, pauses(p)...)
		}
		step, now := rapid.SampledFrom([]int{1, 5, 15}).Draw(t, "step"), rapid.IntRange(0, 110).Draw(t, "now")
		policy := schedule.MisfirePolicy{
			Policy: schedule.Misfire(rapid.IntRange(0, 2).Draw(t, "misfire")),
			After:  150 * time.Second,
			Window: 50 * time.Minute,
			Max:    rapid.SampledFrom([]int{1, 3, 100}).Draw(t, "max"),
		}
		_, inForce := rule[now]
		var want []string
		var all []int
		once := -1
		for n := 0; n <= now; n += step {
			missed, paused := rule[n]
			if inForce && (paused || now-n > 2) {
				break
			}
			fate := "skipped"
			how := []schedule.Misfire{
				policy.Policy, schedule.MisfireAll, schedule.MisfireOnce, schedule.MisfireSkip,
			}[missed]
			switch {
			case !paused && now-n <= 2:
				fate = "fired"
			case how == schedule.MisfireAll && now-n <= 50:
				all = append(all, len(want))
			case how == schedule.MisfireOnce && now-n <= 50:
				once = len(want)
			}
			want = append(want, fmt.Sprint(n, " ", fate, " ", paused && fate == "skipped"))
		}
		for _, i := range all[max(0, len(all)-policy.Max):] {
			want[i] = fmt.Sprint(i*step, " caught up false")
		}
		if once >= 0 {
			want[once] = fmt.Sprint(once*step, " caught up false")
		}

		var got []string
		s := fromNoon(t, fmt.Sprintf("*/%d * * * *", step))
		for head := noon; !head.After(minute(now)); {
			d, held := ps.Decide(s, policy, head, minute(now))
			if held.Pause != "" {
				if _, paused := rule[int(held.Until.Sub(noon).Minutes())]; paused || !inForce || !d.Next.Equal(head) {
					t.Fatalf("held by %v, with %+v", held, d)
				}
				break
			}
			for due := d.Skipped.From; !due.IsZero() && !due.After(d.Skipped.To); due = s.Next(due) {
				got = append(got,
					fmt.Sprint(due.Sub(noon).Minutes(), " skipped ", d.Skipped.Reason == execution.ReasonPaused))
			}
			for _, fire := range d.Fires {
				got = append(got, fmt.Sprint(
					fire.Due.Sub(noon).Minutes(),
					map[bool]string{true: " caught up", false: " fired"}[fire.CatchUp],
					" false",
				))
			}
			if !d.Next.After(head) {
				t.Fatalf("no progress from %s: %+v", head, d)
			}
			head = d.Next
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got  %q\nwant %q", got, want)
		}
	})
}
