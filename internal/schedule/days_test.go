package schedule_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

var german = schedule.NewCalendars(schedule.Calendar{Name: "de-holidays", Dates: []string{
	"2027-03-26 Good Friday", "2027-03-29 Easter Monday", "2027-05-06 Ascension",
	"2027-05-17 Whit Monday", "12-25..12-26 Christmas", "01-01 New Year",
}})

var workingDays = []string{"SAT,SUN", "de-holidays"}

func date(text string) schedule.Date { return must(schedule.ParseDate(text)) }

// onDays returns a valid job in Berlin.
func onDays(text string, days schedule.Days) job.Job {
	j := validJob()
	j.Schedule = text
	j.Timezone = "Europe/Berlin"
	j.Days = days
	return j
}

// stored parses the schedule of a job as the state does.
func stored(t rapid.TB, j job.Job, calendars *schedule.Calendars) *schedule.Schedule {
	t.Helper()
	s, err := schedule.Parse(j.ScheduleSpec(job.ClusterConfig{Calendars: calendars}, noon))
	if err != nil {
		t.Fatalf("%v", err)
	}
	return s
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

// modelEntry is an entry of Days with its meaning, written without bits.
type modelEntry struct {
	text string
	has  func(time.Time) bool
}

var modelStart = time.Date(2027, 11, 1, 0, 0, 0, 0, time.UTC) // New Year and a leap day follow

var modelEntries = rapid.Custom(func(t *rapid.T) modelEntry {
	from := modelStart.AddDate(0, 0, rapid.IntRange(-40, 200).Draw(t, "from"))
	to := from.AddDate(0, 0, rapid.SampledFrom([]int{0, 0, 1, 3, 9, 45, 100}).Draw(t, "length"))
	name := from.Weekday().String()[:3]
	return rapid.SampledFrom([]modelEntry{
		{
			from.Format("2006-01-02..") + to.Format("2006-01-02 label"),
			func(d time.Time) bool { return !d.Before(from) && !d.After(to) },
		},
		{from.Format("01-02..") + to.Format("01-02"), func(d time.Time) bool {
			a := from.Format("0102")
			x := d.Format("0102")
			b := to.Format("0102")
			return (a <= x && x <= b) || (a > b && (a <= x || x <= b))
		}},
		{"SAT,SUN", func(d time.Time) bool { return d.Weekday()%6 == 0 }},
		{name, func(d time.Time) bool { return d.Weekday() == from.Weekday() }},
		{name + "#2", func(d time.Time) bool { return d.Weekday() == from.Weekday() && (d.Day()-1)/7 == 1 }},
		{from.Format("01-") + name + "L", func(d time.Time) bool {
			return d.Weekday() == from.Weekday() && d.Month() == from.Month() && d.AddDate(0, 0, 7).Month() != d.Month()
		}},
	}).Draw(t, "entry")
})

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

var benchmarkNow = time.Date(2026, 3, 28, 13, 14, 15, 16, time.UTC)

func mustParse(t rapid.TB, spec schedule.Spec) *schedule.Schedule {
	t.Helper()
	s, err := schedule.Parse(spec)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func validJob() job.Job {
	return job.Job{Name: "backup", Schedule: "0 30 2 * * *", Executor: option.ExecutorShell}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestDays(t *testing.T) {
	tests := map[string]struct {
		schedule   string
		days       schedule.Days
		forDate    schedule.ForDate
		from, want string
	}{
		"the next working day instead": {
			"0 8 6 * *",
			schedule.Days{Except: workingDays, Instead: schedule.InsteadNext},
			0,
			"2027-04-01",
			"04-06; 05-07 instead of Thu (Ascension); 06-07 instead of Sun",
		},
		"the previous one may be in the year before": {
			"0 8 1 * *",
			schedule.Days{Except: workingDays, Instead: schedule.InsteadPrevious},
			0,
			"2027-11-15",
			"12-01; 12-31 instead of Sat (New Year); 02-01",
		},
		"a month that the schedule does not name": {
			"0 8 31 7 *",
			schedule.Days{Except: workingDays, Instead: schedule.InsteadNext},
			0,
			"2027-01-01",
			"08-02 instead of Sat; 07-31",
		},
		"a moved run merges with a regular one": {
			"0 8 * * *",
			schedule.Days{Except: workingDays, Instead: schedule.InsteadNext},
			0,
			"2027-03-25",
			"03-25; 03-30; 03-31",
		},
		"a long move names the date": {
			"0 8 1 8 *",
			schedule.Days{Except: []string{"08-01..08-20 Summer"}, Instead: schedule.InsteadNext},
			0,
			"2027-01-01",
			"08-21 instead of 2027-08-01 (Summer)",
		},
		"the third working day": {
			"0 8 W#3 * *", schedule.Days{Except: []string{"de-holidays"}}, 0, "2027-01-01", "01-06; 02-03",
		},
		"the last but one": {
			"0 8 LW-2 * *", schedule.Days{Except: []string{"de-holidays"}}, 0, "2027-03-01", "03-25; 04-28",
		},
		"W needs no days": {
			"0 8 W#1,LW-1 * *", schedule.Days{}, 0, "2027-05-01", "05-03; 05-28; 06-01",
		},
		"the earlier of two nearest": {
			"0 8 6W * *", schedule.Days{Except: workingDays}, 0, "2027-05-01", "05-05; 06-07",
		},
		"only makes Sunday a working day": {
			"0 8 W#1 * *", schedule.Days{Only: []string{"SUN-THU"}}, 0, "2027-05-01", "05-02",
		},
		"days judges the date of the run": {
			"0 2 * * *",
			schedule.Days{Except: workingDays},
			schedule.ForPrevious,
			"2027-05-06",
			"05-06 for 05-05; 05-08 for 05-07; 05-11 for 05-10",
		},
		"weekdays in one month": {
			"0 8 * * *", schedule.Days{Only: []string{"11-THU#4", "05-MONL"}}, 0, "2027-01-01", "05-31; 11-25; 05-29",
		},
		"a yearly range across New Year": {
			"0 8 * * *", schedule.Days{Except: []string{"12-24..03-01"}}, 0, "2027-12-23", "12-23; 03-02",
		},
		"every other week keeps its phase": {
			"@every 2w from 2027-05-06T08:00",
			schedule.Days{Except: workingDays, Instead: schedule.InsteadNext},
			0,
			"2027-01-01",
			"05-07 instead of Thu (Ascension); 05-20",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			j := onDays(test.schedule, test.days)
			j.ForDate = test.forDate
			s := stored(t, j, german)
			var got []string
			for _, o := range s.Preview(date(test.from).Start(s.Zone()), strings.Count(test.want, ";")+1) {
				text := o.Due.In(s.Zone()).Format("01-02 ") + s.Moved(o.Due)
				if test.forDate != schedule.ForSame {
					text += "for " + s.DateOf(o.Due).String()[5:]
				}
				got = append(got, strings.TrimSpace(text))
			}
			if got := strings.Join(got, "; "); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

func TestInvalidDaysAndDates(t *testing.T) {
	except := func(entries ...string) func(*job.Job) { return func(j *job.Job) { j.Days.Except = entries } }
	with := func(text string) func(*job.Job) { return func(j *job.Job) { j.Schedule = text } }
	for want, edit := range map[string]func(*job.Job){
		`days.except "2027-02-30": expected a date`:          except("2027-02-30"),
		`days.except "1-5": expected a date`:                 except("1-5"),
		`days.except "25.12.": expected a date`:              except("25.12."),
		`days.except "12-24..2027-12-31": expected`:          except("12-24..2027-12-31"),
		`reversed: write 2027-01-01..2027-02-01`:             except("2027-02-01..2027-01-01"),
		`days.except "SAT SUN": "SUN" would be a label`:      except("SAT SUN"),
		`days.except "SAT, SUN": "SUN" would be a label`:     except("SAT, SUN"),
		`"- 12-31" would be a label`:                         except("12-24 - 12-31"),
		`days.except "a/b": expected the name of a calendar`: except("a/b"),
		`days.except "": expected`:                           except(""),
		`contains a line break`:                              except("12-24\n12-25"),
		`days: 65 entries`:                                   except(slices.Repeat([]string{"SAT"}, 65)...),
		`days.instead next: requires`: func(j *job.Job) {
			j.Days = schedule.Days{Instead: schedule.InsteadNext}
		},
		`days: requires a schedule`: func(j *job.Job) {
			j.Schedule = ""
			j.Needs = []job.Need{{Job: "a"}}
		},
		`cannot be combined with the schedule "@every 1h"`:      with("@every 1h"),
		`cannot be combined with the schedule "@reboot"`:        with("@reboot"),
		`cannot be combined with the schedule "@daily; @at 202`: with("@daily; @at 2027-01-01T00:00:00Z"),
		`expected W#1 to W#31`:                                  with("0 8 W#0 * *"),
		`expected LW-0 to LW-30`:                                with("0 8 LW-99999999999999999999 * *"),
		`wait_for "a": listed twice`: func(j *job.Job) {
			j.WaitFor = []job.Need{{Job: "a"}, {Job: "a"}}
		},
		`a job cannot run after itself`: func(j *job.Job) {
			j.WaitFor = []job.Need{{Job: j.Name}}
		},
		`finish_by "24:00": expected a time of day`: func(j *job.Job) { j.FinishBy = "24:00" },
	} {
		j := onDays("0 8 * * *", schedule.Days{Except: workingDays})
		edit(&j)
		wantError(t, j.Validate(job.ClusterConfig{Calendars: german}), want)
	}
}

func TestAnUnknownCalendarOnlyFailsWhereTheClusterIsKnown(t *testing.T) {
	j := onDays("0 8 * * *", schedule.Days{Only: []string{"de-holiday"}, Except: []string{"other"}})
	if err := j.Validate(job.ClusterConfig{}); err != nil {
		t.Error(err)
	}
	const want = `days.only "de-holiday": no such calendar: did you mean de-holidays?`
	wantError(t, german.Check(j.Days), want)
	_, err := schedule.Parse(j.ScheduleSpec(job.ClusterConfig{Calendars: german}, noon))
	wantError(t, err, want)
}

func TestNoFreeDayEndsTheSearch(t *testing.T) {
	for _, instead := range []schedule.Instead{schedule.InsteadSkip, schedule.InsteadNext, schedule.InsteadPrevious} {
		j := onDays("* * * * * *", schedule.Days{Except: []string{"MON-FRI", "SAT,SUN"}, Instead: instead})
		wantError(t, j.Validate(job.ClusterConfig{}), "never due: days allows none of its dates")
		if s := stored(t, j, nil); !s.Next(noon).IsZero() || !s.Prev(noon).IsZero() {
			t.Errorf("%s: due at %s and %s", instead, s.Prev(noon), s.Next(noon))
		}
	}
}

func TestDaysAreNotJudgedBeforeTheAnchorIsKnown(t *testing.T) {
	if err := onDays("@every 1w", schedule.Days{Only: []string{"MON"}}).Validate(job.ClusterConfig{}); err != nil {
		t.Error(err)
	}
}

func TestARunMovesAtMostAYear(t *testing.T) {
	for closed, want := range map[string]schedule.Date{
		"2027-01-01..2028-01-01": date("2028-01-02"),
		"2027-01-01..2028-01-02": 0,
	} {
		s := stored(t, onDays("0 0 8 1 1 * 2027", schedule.Days{
			Except:  []string{closed},
			Instead: schedule.InsteadNext,
		}), nil)
		if e, _ := s.Excluded(date("2027-01-01")); e.MovedTo != want || s.Next(noon).IsZero() != (want == 0) {
			t.Errorf("closed %s: %s, due %s", closed, e, s.Next(noon))
		}
	}
}

func TestAListWarnsBeforeItRunsOut(t *testing.T) {
	cfg := job.ClusterConfig{
		Calendars: german.With(schedule.Calendar{Name: "forever", Dates: []string{"12-25", "SUN"}}),
	}
	j := onDays("0 8 * * *", schedule.Days{Except: []string{"de-holidays", "forever"}})
	for today, want := range map[string]string{
		"2026-06-01": "",
		"2027-11-01": "",
		"2027-11-02": "calendar de-holidays has no dates in 2028",
		"2028-12-01": "calendar de-holidays has no dates in 2028",
	} {
		if got := strings.Join(j.Warnings(cfg, date(today).Start(time.UTC)), "\n"); got != want {
			t.Errorf("on %s: got %q, want %q", today, got, want)
		}
	}
}

func TestAListThatEndsAtNewYearRunsOut(t *testing.T) {
	for dates, want := range map[string]string{
		"2026-12-24..2027-01-01":            "calendar c has no dates in 2027 after January 15",
		"2026-05-01 2027-01-01 2027-01-06":  "calendar c has no dates in 2027 after January 15",
		"2026-12-24..2027-01-01 2027-05-01": "",
		"2026-01-01 2027-01-01":             "",
	} {
		got := strings.Join(schedule.Calendar{Name: "c", Dates: strings.Fields(dates)}.Warnings(date("2026-12-01")), "")
		if got != want {
			t.Errorf("%s: got %q, want %q", dates, got, want)
		}
	}
}

func TestDatesAreNotTakenForALabel(t *testing.T) {
	const shutdown = `write "2027-12-24..2027-12-31 Shutdown"`
	for entry, want := range map[string]string{
		"2027-12-24 - 2027-12-31 Shutdown":  shutdown,
		"2027-12-24 to 2027-12-31 Shutdown": shutdown,
		"2027-12-24 –2027-12-31 Shutdown":   shutdown,
		"12-24 until 12-31":                 `write "12-24..12-31"`,
		"SAT and SUN":                       `write "SAT,SUN"`,
		"MON through FRI Week":              `write "MON-FRI Week"`,
		"MON #2":                            `write "MON#2"`,
		"12-24 and 12-31 Eves":              "one entry for each date",
		"SUN Sunday rest":                   "",
		"12-24 - Eve":                       "",
		"12-31 Today only":                  "",
		"MON #blue":                         "",
	} {
		c := schedule.Calendar{Name: "c", Dates: []string{entry}}
		warnings := onDays("0 8 * * *", schedule.Days{Except: c.Dates}).
			Warnings(job.ClusterConfig{}, date("2027-01-01").Start(time.UTC))
		if err := c.Validate(); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
		for _, got := range [][]string{warnings, c.Warnings(date("2027-01-01"))} {
			if (got == nil) != (want == "") || !strings.Contains(strings.Join(got, ""), want) {
				t.Errorf("%s: the warnings are %q, want %q", entry, got, want)
			}
		}
	}
	_, has := schedule.NewCalendars(schedule.Calendar{Name: "c", Dates: []string{"12-24 until 12-31"}}).
		On("c", date("2027-12-24"))
	if !has {
		t.Error("a stored entry has lost its date")
	}
}

func TestAnEditFiresNothingThatWasExcluded(t *testing.T) {
	j := onDays("0 8 * * *", schedule.Days{Except: []string{"closed"}})
	closed := func(dates string) *schedule.Schedule {
		return stored(t, j, schedule.NewCalendars(schedule.Calendar{Name: "closed", Dates: []string{dates}}))
	}
	at := func(day int) time.Time { return time.Date(2027, 1, day, 7, 0, 0, 0, time.UTC) }
	s := closed("01-02").Then(at(3), closed("01-03..01-04"))
	var days []int
	for _, fire := range schedule.Decide(
		s, schedule.MisfirePolicy{Policy: schedule.MisfireAll, Window: 1000 * time.Hour, Max: 9}, at(1), at(5),
	).Fires {
		days = append(days, fire.Due.Day())
	}
	if !slices.Equal(days, []int{1, 3, 5}) || !s.Prev(at(4)).Equal(at(3)) || !s.Prev(at(2)).Equal(at(1)) {
		t.Errorf("fired on the days %v; before the 4th %s, before the 2nd %s", days, s.Prev(at(4)), s.Prev(at(2)))
	}
}

func TestExplanationsOfDays(t *testing.T) {
	moving := stored(t, onDays("0 8 6 * *", schedule.Days{Except: workingDays, Instead: schedule.InsteadNext}), german)
	only := stored(t, onDays("0 8 * * *", schedule.Days{Only: []string{"de-holidays", "SUN"}}), german)
	last := stored(t, onDays("0 8 LW * *", schedule.Days{Except: []string{"12-31"}}), nil)
	excluded := func(s *schedule.Schedule, day string) string {
		if e, ok := s.Excluded(date(day)); ok {
			return e.String()
		}
		return ""
	}
	for _, test := range [][2]string{
		{excluded(moving, "2027-05-06"), "2027-05-06 (Ascension) is excluded by de-holidays; moved to 2027-05-07"},
		{excluded(moving, "2027-05-08"), ""},
		{excluded(only, "2027-05-07"), "2027-05-07 is not in de-holidays or SUN"},
		{excluded(last, "2027-12-31"), "2027-12-31 is excluded by 12-31"},
		{moving.Describe(), "at 08:00 on the 6th of the month, except on SAT,SUN and de-holidays, or else on the next allowed day, Europe/Berlin"},
		{last.Describe(), "at 08:00 on the last working day of the month, except on 12-31, Europe/Berlin"},
		{
			fromNoon(t, "0 8 W#3,LW-1 * *").Describe(),
			"at 08:00 on the 3rd weekday and the 2nd to last weekday of the month, UTC",
		},
		{german.Describe("de-holidays", date("2027-04-01")), "5 dates within a year; next: Thu 2027-05-06 (Ascension)"},
	} {
		if test[0] != test[1] {
			t.Errorf("got  %q\nwant %q", test[0], test[1])
		}
	}
}

func TestDatesSurviveClockChanges(t *testing.T) {
	for _, test := range []struct{ zone, schedule, from string }{
		{"Europe/Berlin", "30 2 * * *", "2027-03-27"},
		{"Europe/Berlin", "30 23 * * *", "2027-10-30"},
		{"America/Nuuk", "30 23 * * *", "2027-03-26"},  // the gap moves it past midnight
		{"America/Havana", "0 0 * * *", "2027-03-13"},  // no midnight
		{"America/Havana", "30 0 * * *", "2027-11-06"}, // two
		{"Asia/Beirut", "0 0 * * *", "2027-03-27"},
	} {
		s, from := mustParse(t, schedule.Spec{Text: test.schedule, Zone: test.zone}), date(test.from)
		for day := from; day < from+3; day++ {
			due, err := s.Backfill(day, day, noon.AddDate(9, 0, 0))
			if err != nil || len(due) != 1 || s.DateOf(due[0]) != day {
				t.Errorf("%v: for %s: %v, %v", test, day, due, err)
			}
			start := day.Start(s.Zone())
			if schedule.DateOf(start, s.Zone()) != day || schedule.DateOf(start.Add(-1), s.Zone()) != day-1 {
				t.Errorf("%v: %s starts at %s", test, day, start)
			}
		}
	}
}

func TestAManualRunHasTheDateOfTheScheduledOne(t *testing.T) {
	j := onDays("30 0 * * *", schedule.Days{})
	j.ForDate = schedule.ForPrevious
	s := stored(t, j, nil)
	due := s.Next(date("2027-05-06").Start(time.UTC))
	manual := j.DateAt(job.ClusterConfig{}, due.Add(time.Hour))
	if manual != date("2027-05-06") || s.DateOf(due) != manual {
		t.Errorf("manual run for %s, scheduled one for %s", manual, s.DateOf(due))
	}
}

func TestBackfillIsBounded(t *testing.T) {
	from := date("2027-03-01")
	to := date("2027-03-31")
	now := date("2027-03-25").Start(time.UTC)
	if due, err := fromNoon(t, "0 8 * * *").Backfill(from, to, now); err != nil || len(due) != 24 {
		t.Errorf("%d past due times, %v; want 24", len(due), err)
	}
	for text, want := range map[string]string{
		"@hourly":   "from 2027-03-01 to 2027-03-21 fits",
		"@minutely": "2027-03-01 alone has more than 512",
		"@yearly":   "no past due time",
	} {
		_, err := fromNoon(t, text).Backfill(from, to, now)
		wantError(t, err, want)
	}
}

func TestCalendarsAreImmutableAndSurviveJSON(t *testing.T) {
	more := german.With(schedule.Calendar{Name: "a", Dates: []string{"SUN"}})
	var back schedule.Calendars
	if err := back.UnmarshalJSON(must(more.MarshalJSON())); err != nil || !back.Equal(more) || back.Equal(german) {
		t.Errorf("read back %v, %v", back.All(), err)
	}
	if len(german.All()) != 1 || !more.Without("a").Equal(german) ||
		len(more.All()) != 2 || german.Without("de-holidays") != nil {
		t.Errorf("%v became %v", german.All(), more.All())
	}
	for _, name := range []string{"sat", "12-25", "mon-fri", "2027"} {
		wantError(t, schedule.Calendar{Name: name}.Validate(), "would be read as dates")
	}
}

func TestDaysAgreeWithADayByDayModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		only := rapid.SliceOfN(modelEntries, 0, 2).Draw(t, "only")
		except := rapid.SliceOfN(modelEntries, 1, 4).Draw(t, "except")
		instead := schedule.Instead(rapid.IntRange(0, 2).Draw(t, "instead"))
		forDate := schedule.ForDate(rapid.IntRange(0, 2).Draw(t, "for"))
		const margin, days = 400, 200
		day := func(i int) time.Time { return modelStart.AddDate(0, 0, i-margin) }
		var open [margin + days + margin]bool
		work := map[string][]int{} // by month
		for i := range open {
			date := day(i + []int{0, -1, 1}[forDate])
			in := func(e modelEntry) bool { return e.has(date) }
			open[i] = (len(only) == 0 || slices.ContainsFunc(only, in)) && !slices.ContainsFunc(except, in)
			month := date.Format("2006-01")
			if open[i] && (len(only) > 0 || date.Weekday()%6 != 0) {
				work[month] = append(work[month], date.Day())
			}
		}
		n := rapid.IntRange(1, 31).Draw(t, "n")
		fields := []struct {
			text  string
			names func(d time.Time, work []int) bool
		}{
			{"0 8 * * *", func(time.Time, []int) bool { return true }},
			{"0 8 * * SUN", func(d time.Time, _ []int) bool { return d.Weekday() == 0 }},
			{fmt.Sprintf("0 8 %d * *", n), func(d time.Time, _ []int) bool { return d.Day() == n }},
			{fmt.Sprintf("0 8 %d 12 *", n), func(d time.Time, _ []int) bool { return d.Day() == n && d.Month() == 12 }},
			{
				fmt.Sprintf("0 8 W#%d * *", n),
				func(d time.Time, work []int) bool { return len(work) >= n && work[n-1] == d.Day() },
			},
			{
				fmt.Sprintf("0 8 LW-%d * *", n-1),
				func(d time.Time, work []int) bool { return len(work) >= n && work[len(work)-n] == d.Day() },
			},
			{fmt.Sprintf("0 8 %dW * *", n), func(d time.Time, work []int) bool {
				return len(work) > 0 && d.AddDate(0, 0, n-d.Day()).Month() == d.Month() &&
					d.Day() == slices.MinFunc(work, func(a, b int) int { return max(a-n, n-a) - max(b-n, n-b) })
			}},
			{fmt.Sprintf("@every %dd from 2020-01-01T08:00", n), func(d time.Time, _ []int) bool {
				return int(d.Sub(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)).Hours())/24%n == 0
			}},
		}
		field := rapid.SampledFrom(fields).Draw(t, "schedule")
		j := onDays(field.text, schedule.Days{Except: []string{"closed"}, Instead: instead})
		c := schedule.Calendar{Name: "closed"}
		for _, e := range only {
			j.Days.Only = append(j.Days.Only, e.text)
		}
		for _, e := range except {
			c.Dates = append(c.Dates, e.text)
		}
		j.ForDate = forDate
		s := stored(t, j, schedule.NewCalendars(c))

		named, due := map[int]bool{}, map[int]bool{}
		for i := range open {
			subject := day(i)
			if strings.Contains(field.text, "W") { // it selects the date that the run is for
				subject = day(i + []int{0, -1, 1}[forDate])
			}
			named[i] = field.names(subject, work[subject.Format("2006-01")])
			to, step := i, []int{0, 1, -1}[instead]
			for moved := 0; named[i] && moved <= 366 && 0 <= to && to < len(open); moved, to = moved+1, to+step {
				if open[to] {
					due[to] = true
					break
				}
			}
		}
		var last time.Time
		for i := margin; i < margin+days; i++ {
			at := time.Date(day(i).Year(), day(i).Month(), day(i).Day(), 8, 0, 0, 0, s.Zone())
			if s.Next(at.Add(-1)).Equal(at) != due[i] || s.Prev(at).Equal(at) != due[i] {
				t.Fatalf("%s: due at %s: %t, but between %s and %s",
					s.Describe(), at, due[i], s.Prev(at), s.Next(at.Add(-1)))
			}
			if _, excluded := s.Excluded(schedule.DateOf(at, s.Zone())); named[i] && excluded == open[i] {
				t.Fatalf("%s: %s is excluded: %t", s.Describe(), at, excluded)
			}
			if !due[i] {
				continue
			}
			if (s.Moved(at) == "") != named[i] ||
				(!last.IsZero() && (!s.Next(last).Equal(at) || !s.Prev(at.Add(-1)).Equal(last))) {
				t.Fatalf("%s: %s, %q, does not follow %s", s.Describe(), at, s.Moved(at), last)
			}
			last = at
		}
	})
}

// BenchmarkDays compares a due time with and without a calendar.
func BenchmarkDays(b *testing.B) {
	for _, j := range []job.Job{
		onDays("0 8 * * *", schedule.Days{}),
		onDays("0 8 * * *", schedule.Days{Except: workingDays}),
		onDays("0 8 6 * *", schedule.Days{}),
		onDays("0 8 6 * *", schedule.Days{Except: workingDays, Instead: schedule.InsteadNext}),
		onDays("0 8 W#3 * *", schedule.Days{Except: workingDays}),
		onDays("0 8 * * *", schedule.Days{Except: []string{"MON-SUN"}, Instead: schedule.InsteadNext}),
	} {
		name, s := fmt.Sprint(j.Schedule, j.Days), stored(b, j, german)
		b.Run("next "+name, func(b *testing.B) {
			for b.Loop() {
				s.Next(benchmarkNow)
			}
		})
		b.Run("parse "+name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				stored(b, j, german)
			}
		})
	}
}

func TestAManualRunHasTheDateOfAScheduledOne(t *testing.T) {
	due := time.Date(2027, 5, 6, 2, 0, 0, 0, time.UTC)
	for _, compat := range []schedule.Compat{schedule.CompatNone, schedule.CompatDkron} {
		for _, text := range []string{"@hourly", "0 0 * * * *", "CRON_TZ=America/New_York @hourly"} {
			j := job.Job{Name: "beat", Schedule: text, Timezone: "America/New_York", Compat: compat}
			s, err := schedule.Parse(j.ScheduleSpec(job.ClusterConfig{}, due))
			if err != nil {
				t.Fatal(err)
			}
			if got, want := j.DateAt(job.ClusterConfig{}, due), s.DateOf(due); got != want {
				t.Errorf("%s, compat %s: got %s, want %s", text, compat, got, want)
			}
		}
	}
}
