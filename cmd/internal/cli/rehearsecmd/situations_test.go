package rehearsecmd

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
)

// situations has, for each file in cmd/orrery/testdata/situations, the circumstances of its year and what its author
// asked for. The expectations use nothing of Orrery. They are computed from the dates of package time and, where a job
// depends on another, from when and how the other's processes happened to end.
var situations = map[string]situation{
	"first-of-month": {asked: func(y *year) {
		for d := range y.days("Europe/Berlin") {
			if d.Day() == 1 {
				for weekend(d) || on(d, "01-01 03-26 03-29 05-01 05-06 05-17 10-03 12-25 12-26") {
					d = d.AddDate(0, 0, 1)
				}
				y.runsAt("invoices", d, 8, 0)
			}
		}
	}},
	"last-working-day": {asked: func(y *year) {
		for d := range y.days("UTC") {
			if d.Equal(workingDays(d, time.Saturday, time.Sunday).last()) {
				y.runsAt("payroll", d, 18, 0)
			}
		}
		for d := range y.days("Asia/Riyadh") {
			if d.Equal(workingDays(d, time.Friday, time.Saturday).last()) {
				y.runsAt("payroll-riyadh", d, 18, 0)
			}
		}
	}},
	"market-days": {asked: func(y *year) {
		for d := range y.days("America/New_York") {
			if weekend(d) || on(d, "01-01 01-18 02-15 03-26 05-31 06-18 07-05 09-06 11-25 12-24") {
				continue
			}
			y.runsAt("equity-prices", d, 16, 30)
			if !on(d, "10-11 11-11") {
				y.runsAt("bond-prices", d, 17, 30)
			}
		}
	}},
	"days-of-month": {asked: func(y *year) {
		for d := range y.days("UTC") {
			working := workingDays(d, time.Saturday, time.Sunday)
			for job, runs := range map[string]bool{
				"second-weekday":    d.Equal(working[1]),
				"final-days":        d.AddDate(0, 0, 5).Month() != d.Month(),
				"last-business-day": d.Equal(working.last()),
			} {
				if runs {
					y.runsAt(job, d, 11, 0)
				}
			}
		}
	}},
	"alternate-weekends": {asked: func(y *year) {
		for d := range y.days("America/Chicago") {
			if weekend(d) && d.Year() == 2027 && (d.YearDay()-2)/7%2 == 0 && !on(d, "01-01 03-28 05-01 07-04 12-25") {
				y.runsAt(strings.ToLower(d.Weekday().String()), d, 6, 0)
			}
			if d.Weekday() == time.Saturday && !on(d, "12-25 01-01") {
				y.runsAt("weekly", d, 9, 0)
			}
		}
	}},
	"after-patch-tuesday": {asked: func(y *year) {
		for d := range y.days("UTC") {
			if d.Weekday() == time.Tuesday && 8 <= d.Day() && d.Day() <= 14 {
				y.runsAt("patch-saturday", d.AddDate(0, 0, 4), 22, 0)
				y.runsAt("patch-sunday", d.AddDate(0, 0, 5), 22, 0)
			}
		}
	}},

	"weekend-without-backup": {asked: func(y *year) {
		for d := range y.days("Europe/Berlin") {
			y.runsAt("rotate-logs", d, 5, 0)
			if on(d, "03-27 03-28 03-29") {
				continue
			}
			y.runsAt("backup-incremental", d, 4, 0)
			if d.Weekday() == time.Saturday {
				y.runsAt("backup-full", d, 20, 0)
			}
		}
	}},
	"morning-blackout": {asked: func(y *year) {
		for d := range y.days("America/Denver") {
			for _, hour := range []int{3, 6, 7} {
				y.runsAt("inventory", d, hour, 0)
			}
		}
		for d := range y.days("UTC") { // 12:30 is in the window in winter only
			if there := clock(d, 12, 30).In(zoneOf("America/Denver")); there.Hour() >= 6 {
				y.runsAt("compliance", d, 12, 30)
			}
		}
	}},
	"choose-what-is-missed": {asked: func(y *year) {
		for d := range y.days("UTC") {
			y.runsAt("evening", d, 18, 0)
			y.runsAt("other-team", d, 11, 0)
			if on(d, "06-12") {
				y.runsAt("last", d, 15, 0)
				for minute := range 3 {
					y.runsAt("all", d, 15, minute)
				}
				continue
			}
			for _, job := range []string{"none", "last", "all"} {
				for _, hour := range []int{8, 11, 14} {
					y.runsAt(job, d, hour, 0)
				}
			}
		}
	}},
	"machine-in-maintenance": {racks: []string{"a", "b"}, asked: func(y *year) {
		for d := range y.days("UTC") {
			if d.Weekday() != time.Sunday {
				y.runsAt("anywhere", d, 2, 0)
				y.runsAt("on-rack-a", d, 3, 0)
				continue
			}
			y.expect(started{job: "anywhere", date: dateOf(d), at: clock(d, 2, 0), member: "b"})
			y.expect(started{
				job:    "on-rack-a",
				date:   dateOf(d),
				at:     clock(d, 5, 0),
				member: "a",
				within: 5 * time.Second,
			})
		}
	}},

	"backfill-in-background": {
		slots: 1, flags: []string{"--takes=aggregate=25m", "--backfill=aggregate 2026-01-01..2026-12-31"},
		asked: func(y *year) {
			for d := range y.days("UTC") {
				var wait time.Duration
				if d.Before(newYear.AddDate(0, 0, 7)) { // 365 times 25 minutes fit into a week
					wait = 25 * time.Minute
				}
				y.expect(started{job: "aggregate", date: dateOf(d), at: clock(d, 2, 30), within: wait})
				for _, hour := range []int{6, 12, 18} {
					y.expect(started{job: "orders", date: dateOf(d), at: clock(d, hour, 0), within: wait})
				}
			}
			for d := newYear.AddDate(-1, 0, 0); d.Before(newYear); d = d.AddDate(0, 0, 1) {
				y.expect(started{job: "aggregate", date: dateOf(d), at: newYear, within: 7 * 24 * time.Hour})
			}
		},
	},
	"backfill-one-day": {flags: []string{"--backfill=extract 2026-12-26..2026-12-26"}, asked: func(y *year) {
		y.expect(started{job: "extract", date: "2026-12-26", at: newYear})
		y.expect(started{job: "load", date: "2026-12-26", at: newYear.Add(time.Minute)})
		for d := range y.days("UTC") {
			y.runsAt("extract", d, 6, 0)
			y.runsAt("load", d, 6, 1)
		}
	}},
	"backfill-order": {
		flags: []string{
			"--backfill=serial 2026-12-01..2026-12-20 latest-first",
			"--backfill=parallel 2026-12-01..2026-12-20 parallel 4",
		},
		asked: func(y *year) {
			first := time.Date(2026, time.December, 1, 0, 0, 0, 0, time.UTC)
			for i := range 20 {
				y.expect(started{job: "serial", date: dateOf(first.AddDate(0, 0, 19-i)), at: clock(newYear, 0, i)})
				y.expect(started{job: "parallel", date: dateOf(first.AddDate(0, 0, i)), at: clock(newYear, 0, i/4)})
			}
			for d := range y.days("UTC") {
				y.runsAt("serial", d, 12, 0)
				y.runsAt("parallel", d, 12, 0)
			}
		},
	},

	"both-succeeded": {
		chances: map[string]chance{
			"import-a": {usually: time.Hour, sometimes: 4 * time.Hour, fails: 10},
			"import-b": {usually: time.Hour, fails: 10},
		},
		asked: func(y *year) {
			for d := range y.days("Europe/Paris") {
				y.runsAt("import-a", d, 1, 0)
				y.runsAt("import-b", d, 3, 0)
				if a, b := y.success("import-a", d), y.success("import-b", d); y.either(!a.IsZero() && !b.IsZero()) {
					y.expect(started{job: "merge", date: dateOf(d), at: latest(a, b)})
				}
			}
		},
	},
	"hourly-after-daily": {
		chances: map[string]chance{"daily": {usually: time.Hour, sometimes: 5 * time.Hour, fails: 10}},
		asked: func(y *year) {
			for d := range y.days("Europe/Paris") {
				y.runsAt("daily", d, 7, 0)
				for _, daily := range y.ends["daily "+dateOf(d)] {
					if y.either(daily.at.After(clock(d, 9, 0))) { // one run makes up for those that were held off
						y.expect(started{job: "hourly", date: dateOf(d), at: daily.at})
					}
					for hour := 9; hour <= 22; hour++ {
						if clock(d, hour, 0).After(daily.at) {
							y.runsAt("hourly", d, hour, 0)
						}
					}
				}
			}
		},
	},
	"friday-on-saturday": {asked: func(y *year) {
		for d := range y.days("Etc/GMT-2") {
			if !weekend(d) {
				y.expect(started{job: "positions", date: dateOf(d), at: d.AddDate(0, 0, 1)})
			}
		}
	}},
	"same-day-any-hour": {
		chances: map[string]chance{"events": {usually: 20 * time.Minute, fails: 30}},
		asked: func(y *year) {
			for d := range y.days("UTC") {
				next := d.AddDate(0, 0, 1)
				y.expect(started{job: "events", date: dateOf(d), at: clock(next, 4, 0)})
				y.expect(started{job: "events", date: dateOf(d), at: clock(next, 23, 0)})
				if loaded := y.success("events", d); y.either(!loaded.IsZero()) {
					y.expect(started{job: "sessions", date: dateOf(d), at: loaded})
				}
			}
		},
	},

	"deadline-while-blocked": {
		chances: map[string]chance{
			"prices": {usually: 10 * time.Minute, fails: 10},
			"risk":   {usually: 30 * time.Minute, sometimes: 3 * time.Hour},
		},
		asked: func(y *year) {
			for d := range y.days("UTC") {
				y.runsAt("prices", d, 10, 0)
			}
			for d := range y.days("America/New_York") {
				if !y.success("prices", d).IsZero() {
					y.runsAt("risk", d, 7, 0)
				}
				y.warnsUnlessDone("risk", d, clock(d, 9, 0), 0, "")
			}
		},
	},
	"early-warning": {
		flags:   []string{"--takes=1h"},
		chances: map[string]chance{"extract": {usually: time.Hour, sometimes: 6 * time.Hour}},
		asked: func(y *year) {
			for d := range y.days("Asia/Shanghai") {
				y.runsAt("extract", d, 2, 0)
				if extracted := y.success("extract", d); !extracted.IsZero() {
					y.expect(started{job: "transform", date: dateOf(d), at: extracted})
					y.expect(started{job: "publish", date: dateOf(d), at: extracted.Add(time.Hour)})
				}
				if d.Before(newYear.AddDate(0, 0, 7)) { // the run times are not known yet
					y.warnsUnlessDone("publish", d, clock(d, 8, 0), 0, "")
				} else { // two jobs of an hour follow, and run times are known to 25 %
					y.warnsUnlessDone("publish", d, clock(d, 8, 0), 90*time.Minute, "extract")
				}
			}
		},
	},
	"page-only-if-late": {
		chances: map[string]chance{"pipeline": {usually: 30 * time.Minute, fails: 40}},
		asked: func(y *year) {
			for d := range y.days("UTC") {
				y.runsAt("pipeline", d, 1, 0)
				y.warnsUnlessDone("pipeline", d, clock(d, 6, 0), 0, "")
			}
		},
	},
}

// What users of other schedulers have asked for, written as definitions, does what they asked for a whole year.
func TestSituations_heavy(t *testing.T) {
	heavytest.Only(t)
	files, _ := filepath.Glob("../../../orrery/testdata/situations/*.yml")
	if len(files) != len(situations) {
		t.Errorf("%d files for %d situations", len(files), len(situations))
	}
	for name, s := range situations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			y := s.rehearse(t, "../../../orrery/testdata/situations/"+name+".yml")
			s.asked(y)
			y.compare()
		})
	}
}

func weekend(d time.Time) bool { return d.Weekday() == time.Saturday || d.Weekday() == time.Sunday }

// on reports whether d is one of some dates, such as "01-01 12-25".
func on(d time.Time, dates string) bool { return strings.Contains(dates, d.Format("01-02")) }

func dateOf(d time.Time) string { return d.Format(time.DateOnly) }

// clock returns a time of day on d.
func clock(d time.Time, hour, minute int) time.Time {
	return time.Date(d.Year(), d.Month(), d.Day(), hour, minute, 0, 0, d.Location())
}

func latest(all ...time.Time) time.Time { return slices.MaxFunc(all, time.Time.Compare) }

type dayList []time.Time

func (l dayList) last() time.Time { return l[len(l)-1] }

// workingDays returns the days in the month of d, except on some weekdays.
func workingDays(d time.Time, off ...time.Weekday) (all dayList) {
	for day := d.AddDate(0, 0, 1-d.Day()); day.Month() == d.Month(); day = day.AddDate(0, 0, 1) {
		if !slices.Contains(off, day.Weekday()) {
			all = append(all, day)
		}
	}
	return all
}
