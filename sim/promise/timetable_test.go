package promise

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// TestOracleOnKnownTimes compares the oracle with known due times, in local time.
func TestOracleOnKnownTimes(t *testing.T) {
	berlin := "Europe/Berlin"
	newYork := "America/New_York"
	lordHowe := "Australia/Lord_Howe"
	skip := schedule.DST{Gap: schedule.GapSkip}
	last := schedule.DST{Repeat: schedule.RepeatLast}
	both := schedule.DST{Repeat: schedule.RepeatBoth}
	cases := map[string]struct {
		zone, schedule string
		dst            schedule.DST
		after          string // RFC 3339
		want           string
	}{
		"a gap is passed at its end": {
			berlin, "0 30 2 * * *", schedule.DST{}, "2026-03-28T12:00:00Z", "03-29T03:00:00+02:00 03-30T02:30:00+02:00",
		},
		"several in a gap become one": {
			berlin,
			"0 0,15,30 2 * * *",
			schedule.DST{},
			"2026-03-28T12:00:00Z",
			"03-29T03:00:00+02:00 03-30T02:00:00+02:00",
		},
		"a gap is skipped": {
			berlin, "0 30 2 * * *", skip, "2026-03-28T12:00:00Z", "03-30T02:30:00+02:00",
		},
		"an interval has no time in a gap": {
			berlin,
			"0 */30 * * * *",
			schedule.DST{},
			"2026-03-29T00:29:59Z",
			"03-29T01:30:00+01:00 03-29T03:00:00+02:00 03-29T03:30:00+02:00",
		},
		"a repeated hour, the first time": {
			berlin, "0 30 2 * * *", schedule.DST{}, "2026-10-24T12:00:00Z", "10-25T02:30:00+02:00 10-26T02:30:00+01:00",
		},
		"a repeated hour, the last time": {
			berlin, "0 30 2 * * *", last, "2026-10-24T12:00:00Z", "10-25T02:30:00+01:00 10-26T02:30:00+01:00",
		},
		"a repeated hour, both times": {
			berlin,
			"0 30 2 * * *",
			both,
			"2026-10-24T12:00:00Z",
			"10-25T02:30:00+02:00 10-25T02:30:00+01:00 10-26T02:30:00+01:00",
		},
		"an interval runs through both": {
			berlin, "0 0 * * * *", schedule.DST{}, "2026-10-25T00:00:00Z", "10-25T02:00:00+01:00 10-25T03:00:00+01:00",
		},
		"New York, a gap": {
			newYork,
			"0 30 2 * * *", schedule.DST{}, "2026-03-07T20:00:00Z",
			"03-08T03:00:00-04:00 03-09T02:30:00-04:00",
		},
		"New York, a repeated hour": {
			newYork, "30 1 * * *", last, "2026-10-31T20:00:00Z", "11-01T01:30:00-05:00 11-02T01:30:00-05:00",
		},
		"Lord Howe shifts by half an hour": {
			lordHowe,
			"0 15 2 * * *", schedule.DST{}, "2026-10-03T00:00:00Z",
			"10-04T02:30:00+11:00 10-05T02:15:00+11:00",
		},
		"Lord Howe shifts back by half an hour": {
			lordHowe,
			"0 45 1 * * *",
			both,
			"2026-04-03T20:00:00Z",
			"04-05T01:45:00+11:00 04-05T01:45:00+10:30 04-06T01:45:00+10:30",
		},
		"Kathmandu lost a quarter in 1986": {
			"Asia/Kathmandu",
			"0 10 0 * * *",
			schedule.DST{},
			"1985-12-30T20:00:00Z",
			"01-01T00:15:00+05:45 01-02T00:10:00+05:45",
		},
		"New York had its own time till 1883": {
			newYork,
			"0 0 12 18 11 *",
			schedule.DST{},
			"1883-01-01T00:00:00Z",
			"11-18T12:00:00-04:56 11-18T12:00:00-05:00",
		},
		"Apia had no 30 December 2011": {
			"Pacific/Apia",
			"0 0 12 30 12 *",
			schedule.DST{},
			"2011-12-01T00:00:00Z",
			"12-31T00:00:00+14:00 12-30T12:00:00+14:00",
		},
		"Cairo has no midnight in April": {
			"Africa/Cairo",
			"0 0 * * *",
			schedule.DST{},
			"2026-04-23T12:00:00Z",
			"04-24T01:00:00+03:00 04-25T00:00:00+03:00",
		},
		"29 February": {
			"UTC", "0 0 29 2 *", schedule.DST{}, "2026-01-01T00:00:00Z", "02-29T00:00:00Z 02-29T00:00:00Z",
		},
		"the last day of a month": {
			"UTC",
			"0 0 L * *", schedule.DST{}, "2026-01-15T00:00:00Z",
			"01-31T00:00:00Z 02-28T00:00:00Z 03-31T00:00:00Z",
		},
		"31st, or Fridays": {
			"UTC",
			"0 0 31 * FRI",
			schedule.DST{},
			"2026-01-23T00:00:00Z",
			"01-30T00:00:00Z 01-31T00:00:00Z 02-06T00:00:00Z",
		},
		"the second Monday": {
			"UTC", "0 0 * * MON#2", schedule.DST{}, "2026-01-01T00:00:00Z", "01-12T00:00:00Z 02-09T00:00:00Z",
		},
		"the workday next to the 15th": {
			"UTC",
			"0 0 15W * *",
			schedule.DST{},
			"2026-02-01T00:00:00Z",
			"02-16T00:00:00Z 03-16T00:00:00Z 04-15T00:00:00Z",
		},
		"a zone in the schedule": {
			"", "CRON_TZ=Europe/Berlin 0 30 2 * * *", schedule.DST{}, "2026-03-28T12:00:00Z", "03-29T01:00:00Z",
		},
		"every hour and a half": {
			"UTC", "@every 90m", schedule.DST{}, "2026-01-05T00:00:10Z", "01-05T01:30:00Z 01-05T03:00:00Z",
		},
		"once": {
			berlin, "@at 2026-02-03T04:05:06+02:00", schedule.DST{}, "2026-01-05T00:00:10Z", "02-03T03:05:06+01:00",
		},
		"a step that begins with a star, as cron": {
			"UTC",
			"0 0 */2 * 3",
			schedule.DST{},
			"2026-01-01T00:00:00Z",
			"01-07T00:00:00Z 01-21T00:00:00Z 02-11T00:00:00Z",
		},
		"a step that begins with a star, as Dkron": {
			"UTC",
			"0 0 0 */2 * 3",
			schedule.DST{},
			"2026-01-05T00:00:00Z",
			"01-07T00:00:00Z 01-09T00:00:00Z 01-11T00:00:00Z 01-13T00:00:00Z 01-14T00:00:00Z",
		},
		"every second Friday": {
			berlin,
			"@every 2w from 2026-03-13T17:00",
			schedule.DST{},
			"2026-03-01T00:00:00Z",
			"03-13T17:00:00+01:00 03-27T17:00:00+01:00 04-10T17:00:00+02:00",
		},
		"every third night, in a gap": {
			berlin,
			"@every 3d from 2026-03-26T02:30",
			schedule.DST{},
			"2026-03-26T02:00:00Z",
			"03-29T03:00:00+02:00 04-01T02:30:00+02:00",
		},
		"a list": {
			berlin,
			"0 17 * * FRI; @every 2h\n@at 2026-01-09T17:30:00Z;0 16 * * *",
			schedule.DST{},
			"2026-01-09T14:00:00Z",
			"01-09T16:00:00+01:00 01-09T17:00:00+01:00 01-09T18:30:00+01:00 01-09T19:00:00+01:00 01-09T21:00:00+01:00",
		},
		"once, and past": {
			"UTC", "@at 2026-01-01T00:00:00Z", schedule.DST{}, "2026-01-05T00:00:10Z", "",
		},
		"never by itself": {"UTC", "@manually", schedule.DST{}, "2026-01-05T00:00:10Z", ""},
		"by no clock":     {"UTC", "@reboot", schedule.DST{}, "2026-01-05T00:00:10Z", ""},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			o, err := newTimetable(
				job.Job{Schedule: c.schedule, Timezone: c.zone, DST: c.dst}, job.ClusterConfig{}, nil, epoch, 0,
			)
			if err != nil {
				t.Fatal(err)
			}
			after, err := time.Parse(time.RFC3339, c.after)
			if err != nil {
				t.Fatal(err)
			}
			zone, err := schedule.LoadZone(c.zone)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for due := o.next(after.UnixNano()); due != 0 && len(got) < len(strings.Fields(c.want)); due = o.next(due) {
				got = append(got, time.Unix(0, due).In(zone).Format("01-02T15:04:05Z07:00"))
			}
			if text := strings.Join(got, " "); text != c.want {
				t.Errorf("got  %s\nwant %s", text, c.want)
			}
		})
	}
}

func TestOracleRefuses(t *testing.T) {
	for schedule, want := range map[string]string{
		"61 * * * * *":                   "second",
		"* * *":                          "3 fields",
		"@every soon":                    "period",
		"@at noon":                       "parse",
		"0 0 0 1 FOO *":                  "month",
		"*/0 * * * *":                    "step",
		"CRON_TZ=Nowhere/Land 0 0 * * *": "zone",
		"20~10 * * * *":                  "backwards",
		"@sometimes":                     "1 fields",
		"0 0 L-x * *":                    "days before the last",
		"0 0 * * MON#6":                  "count of weeks",
	} {
		_, err := newTimetable(job.Job{Schedule: schedule}, job.ClusterConfig{}, nil, epoch, 0)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", schedule, err, want)
		}
	}
}

// zones cover all kinds of clock changes.
var zones = []string{
	"UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe",
	"Asia/Kathmandu", "Pacific/Apia", "Africa/Cairo", "America/Sao_Paulo",
	"Europe/Dublin", "Africa/Casablanca", "Antarctica/Troll", "Asia/Kolkata",
	"America/St_Johns", "Pacific/Kwajalein", "Africa/Monrovia", "Asia/Tehran",
	"Europe/London", "America/Caracas", "Pacific/Chatham",
}

func drawField(t *rapid.T, low, high int, more ...string) string {
	n := func() int { return rapid.IntRange(low, high).Draw(t, "value") }
	item := func() string {
		a, b := n(), n()
		switch rapid.IntRange(0, 9).Draw(t, "form") {
		case 0:
			return "*"
		case 1:
			return "?"
		case 2:
			return fmt.Sprintf("%d-%d", min(a, b), max(a, b))
		case 3:
			return fmt.Sprintf("*/%d", rapid.IntRange(1, high+5).Draw(t, "step"))
		case 4:
			return fmt.Sprintf("%d/%d", a, rapid.IntRange(1, high).Draw(t, "step"))
		case 5:
			return fmt.Sprintf("%d-%d/%d", min(a, b), max(a, b), rapid.IntRange(1, high).Draw(t, "step"))
		case 6:
			return rapid.SampledFrom([]string{
				"~",
				fmt.Sprintf("%d~%d", min(a, b), max(a, b)),
				fmt.Sprintf("~/%d", rapid.IntRange(1, high).Draw(t, "step")),
			}).Draw(t, "lot")
		case 7:
			if len(more) > 0 {
				return rapid.SampledFrom(more).Draw(t, "special")
			}
		}
		return fmt.Sprint(a)
	}
	if rapid.IntRange(0, 3).Draw(t, "list") > 0 {
		return item()
	}
	return item() + "," + item()
}

func drawSchedule(t *rapid.T) string {
	kind := rapid.IntRange(0, 12).Draw(t, "kind")
	if kind > 10 {
		return drawSchedule(t) + rapid.SampledFrom([]string{";", "\n", " ; "}).Draw(t, "between") + drawSchedule(t)
	}
	if kind == 10 {
		return fmt.Sprintf("@every %d%s%s",
			rapid.IntRange(1, 40).Draw(t, "many"),
			rapid.SampledFrom([]string{"d", "w", " days", " weeks"}).Draw(t, "unit"),
			rapid.SampledFrom([]string{"", "", " from 1987-03-29T02:30", " from 1999-12-31"}).Draw(t, "from"))
	}
	if kind == 0 {
		return rapid.SampledFrom([]string{
			"@every 90s",
			"@every 90s from 2001-01-01T00:00:01Z",
			"@every 5 minutes",
			"@every PT1H30M",
			"@every 7h13m",
			"@hourly",
			"@daily",
			"@weekly",
			"@monthly",
			"@yearly",
			"@minutely",
			"@at 1999-12-31T23:59:59+05:00",
		}).Draw(t, "said")
	}
	texts := []string{
		drawField(t, 0, 59),
		drawField(t, 0, 59),
		drawField(t, 0, 23),
		drawField(t, 1, 31, "L", "L-3", "15W", "LW", "1W", "31W"),
		drawField(t, 1, 12, "JAN", "feb-MARCH", "2,10"),
		drawField(t, 0, 7, "MON", "friday-SUN", "5L", "MON#2", "SUN#5", "7"),
	}
	switch rapid.IntRange(0, 5).Draw(t, "fields") {
	case 0:
		texts = texts[1:]
	case 1:
		texts = append(texts, rapid.SampledFrom([]string{"*", "1990-2030", "2011", "*/2"}).Draw(t, "years"))
	}
	return strings.Join(texts, " ")
}

// nightly draws a schedule of fixed times around a reading of the clock.
func nightly(t *rapid.T, near time.Time) string {
	minutes := rapid.SampledFrom([]string{"0", "15", "30", "45", "59", "0,20,40"}).Draw(t, "minutes")
	hour := near.Add(time.Duration(rapid.IntRange(-2, 2).Draw(t, "hours")) * time.Hour).Hour()
	return fmt.Sprintf("%d %s %d * * *", rapid.SampledFrom([]int{0, 1, 59}).Draw(t, "second"), minutes, hour)
}

// TestOracleAgainstTheScheduler compares the due times of both over zones and years, mostly around clock
// changes.
func TestOracleAgainstTheScheduler(t *testing.T) {
	compared := 0
	rapid.Check(t, func(t *rapid.T) {
		zone := rapid.SampledFrom(zones).Draw(t, "zone")
		location, err := schedule.LoadZone(zone)
		if err != nil {
			t.Fatal(err)
		}
		begin := rapid.Int64Range(
			time.Date(1880, 1, 1, 0, 0, 0, 0, time.UTC).Unix(),
			time.Date(2060, 1, 1, 0, 0, 0, 0, time.UTC).Unix(),
		).Draw(t, "after")
		_, turned := time.Unix(begin, 0).In(location).ZoneBounds()
		for range 10 {
			job := job.Job{
				Name: rapid.StringMatching("[a-z]{1,8}").Draw(t, "name"), Timezone: zone,
				DST: schedule.DST{
					Gap:    schedule.GapRule(rapid.IntRange(0, 1).Draw(t, "gap")),
					Repeat: schedule.RepeatRule(rapid.IntRange(0, 2).Draw(t, "repeat")),
				},
			}
			after := begin
			if turned.IsZero() || rapid.IntRange(0, 3).Draw(t, "near") == 0 {
				job.Schedule = drawSchedule(t)
			} else {
				job.Schedule = nightly(t, turned)
				after = turned.Unix() - rapid.Int64Range(0, 2*daySeconds).Draw(t, "before")
			}
			if rapid.IntRange(0, 5).Draw(t, "bounded") == 0 {
				job.StartsAt = time.Unix(after+rapid.Int64Range(0, daySeconds).Draw(t, "starts"), 0)
				job.ExpiresAt = job.StartsAt.Add(
					time.Duration(rapid.Int64Range(1, int64(30*24*time.Hour)).Draw(t, "lasts")),
				)
			}
			compared += sameDues(t, job, time.Unix(after, 0).In(location))
		}
	})
	if compared < 1000 {
		t.Errorf("only %d due times were compared", compared)
	}
}

// sameDues compares some due times of a job after a moment, and counts them.
func sameDues(t *rapid.T, j job.Job, at time.Time) (compared int) {
	created := at.Add(-time.Hour - 123456789)
	s, err := schedule.Parse(j.ScheduleSpec(job.ClusterConfig{}, created))
	if err != nil {
		return 0 // never due
	}
	o, err := newTimetable(j, job.ClusterConfig{}, nil, created, 0)
	if err != nil {
		t.Fatalf("%q: %v", j.Schedule, err)
	}
	for ; compared < 8; compared++ {
		want := s.Next(at)
		if want.Equal(time.Unix(0, 0)) { // the oracle uses this value for never
			at = want.In(at.Location())
			continue
		}
		if got := o.next(at.UnixNano()); got != unixNanos(want) {
			t.Fatalf("%q in %s %v after %v:\noracle    %v\nscheduler %v", j.Schedule, j.Timezone, j.DST,
				at, time.Unix(0, got).In(at.Location()), want.In(at.Location()))
		}
		if want.IsZero() {
			break
		}
		at = want.In(at.Location())
	}
	return compared
}

func drawEntry(t *rapid.T) string {
	day := func(layout string) string {
		return epoch.AddDate(0, 0, rapid.IntRange(-20, 120).Draw(t, "day")).Format(layout)
	}
	a, b := day(time.DateOnly), day(time.DateOnly)
	switch rapid.IntRange(0, 5).Draw(t, "form") {
	case 0:
		return a + " Some feast"
	case 1:
		return min(a, b) + ".." + max(a, b)
	case 2:
		return day("01-02")
	case 3:
		return day("01-02") + ".." + day("01-02")
	}
	return rapid.SampledFrom([]string{
		"SAT,SUN", "MON-FRI", "fri-sun", "MON#2", "FRIL", "TUE,THU#1", "02-THU#4 Thanks", "03-MONL",
	}).Draw(t, "weekdays")
}

// TestDaysAgainstTheScheduler compares due times and their dates under calendars, instead, for_date and W.
func TestDaysAgainstTheScheduler(t *testing.T) {
	compared := 0
	rapid.Check(t, func(t *rapid.T) {
		entries := rapid.SliceOfN(rapid.Custom(drawEntry), 1, 4).Draw(t, "calendar")
		names := rapid.SliceOfNDistinct(
			rapid.SampledFrom([]string{"holidays", "SAT,SUN", "WED", "01-20..02-10"}), 0, 2, rapid.ID,
		)
		j := job.Job{
			Name: "a",
			Timezone: rapid.SampledFrom([]string{"UTC", "Africa/Cairo", "Pacific/Chatham", "America/Nuuk"}).
				Draw(t, "zone"),
			Schedule: rapid.SampledFrom([]string{
				"30 23 * * *",
				"0 0 * * MON",
				"0 8 6 * *",
				"0 8 L * *",
				"0 8 LW * *",
				"0 8 LW-2 * *",
				"0 8 W#3 * *",
				"0 8 15W * *",
				"0 8 1W,31W * *",
				"0 8 1 * FRI",
				"0 8 * * SUN; 0 9 W#1 * *",
				"@every 3d from 2026-01-10T08:00",
				"@every 2w",
			}).Draw(t, "schedule"),
			Days:    schedule.Days{Only: names.Draw(t, "only"), Except: names.Draw(t, "except")},
			ForDate: schedule.ForDate(rapid.IntRange(0, 2).Draw(t, "for")),
		}
		if !j.Days.IsZero() {
			j.Days.Instead = schedule.Instead(rapid.IntRange(0, 2).Draw(t, "instead"))
		}
		cfg := job.ClusterConfig{Calendars: schedule.NewCalendars(schedule.Calendar{Name: "holidays", Dates: entries})}
		s, err := schedule.Parse(j.ScheduleSpec(cfg, epoch))
		if err != nil {
			t.Fatal(err)
		}
		j.ExpiresAt = epoch.AddDate(2, 0, 0)
		o, err := newTimetable(j, cfg, &calendars{dates: map[string][]string{"holidays": entries}}, epoch, 0)
		if err != nil {
			t.Fatal(err)
		}
		for at := epoch; at.Before(epoch.AddDate(0, 4, 0)); compared++ {
			want := s.Next(at)
			if !want.Before(j.ExpiresAt) {
				want = time.Time{}
			}
			got := o.next(at.UnixNano())
			if got != unixNanos(want) || (got != 0 && o.dateFor(got) != s.DateOf(want)) {
				t.Fatalf("after %v:\noracle    %v for %s\nscheduler %v for %s",
					at, time.Unix(0, got).UTC(), o.dateFor(got), want.UTC(), s.DateOf(want))
			}
			at = want
			if got == 0 {
				break
			}
		}
	})
	if compared < 300 {
		t.Errorf("only %d due times were compared", compared)
	}
}
