package schedule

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
)

func TestCivilIsTheGregorianCalendar(t *testing.T) {
	at := time.Unix(horizonFrom, 0).UTC()
	for day := int64(horizonFrom / secondsPerDay); day < horizonUntil/secondsPerDay; day++ {
		year, month, date := civil(day)
		if year != at.Year() || month != int(at.Month()) || date != at.Day() {
			t.Fatalf("day %d is %d-%d-%d, want %s", day, year, month, date, at.Format(time.DateOnly))
		}
		if back := dayNumber(year, month, date); back != day {
			t.Fatalf("%d-%d-%d is day %d, want %d", year, month, date, back, day)
		}
		at = at.AddDate(0, 0, 1)
		if last := at.Day() == 1; last != (date == monthLength(year, month)) {
			t.Fatalf("%d-%d has %d days, want %d", year, month, monthLength(year, month), date)
		}
	}
	if at.Unix() != horizonUntil {
		t.Errorf("the horizon ends at %s", at)
	}
}

func TestDSTRuleNames(t *testing.T) {
	for _, rule := range []GapRule{GapShift, GapSkip} {
		if got, err := ParseGapRule(rule.String()); err != nil || got != rule {
			t.Errorf("gap %s is read as %s, %v", rule, got, err)
		}
	}
	for _, rule := range []RepeatRule{RepeatFirst, RepeatLast, RepeatBoth} {
		if got, err := ParseRepeatRule(rule.String()); err != nil || got != rule {
			t.Errorf("repeat %s is read as %s, %v", rule, got, err)
		}
	}
	gap, gapErr := ParseGapRule("")
	repeat, repeatErr := ParseRepeatRule("")
	if (DST{gap, repeat}) != (DST{}) || gapErr != nil || repeatErr != nil {
		t.Errorf("nothing is read as %s, %v, %s, %v", gap, gapErr, repeat, repeatErr)
	}
	_, err := ParseGapRule("first")
	if check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), "shift or skip") {
		t.Errorf("gap first: %v", err)
	}
	if _, err := ParseRepeatRule("Both"); check.CodeOf(err) != check.Invalid ||
		!strings.Contains(err.Error(), "first, last or both") {
		t.Errorf("repeat Both: %v", err)
	}
}

func TestScheduleTextIsBounded(t *testing.T) {
	longest := "0 0 * * *" + strings.Repeat(" ", maxScheduleText-len("0 0 * * *"))
	mustParse(t, Spec{Text: longest})
	_, err := Parse(Spec{Text: longest + " "})
	if check.CodeOf(err) != check.Invalid || err.Error() != "schedule of 1025 bytes: expected at most 1024" {
		t.Errorf("one byte more: %v", err)
	}
}

func TestErrorsAreOneLine(t *testing.T) {
	for _, text := range []string{
		"0 3 * * *\n0 61 * * *", "0 3 * * * /bin/x\x1b[2J\n", "'0 3 * * *'\r", "\n\n*\n*",
		"0 0 \x00 * *", "0 0 * * \xff", "@\u2028", "CRON_TZ=\x1b[2J * * * * *",
	} {
		_, err := Parse(Spec{Text: text})
		if check.CodeOf(err) != check.Invalid {
			t.Fatalf("%q: %v", text, err)
		}
		if strings.ContainsFunc(err.Error(), func(r rune) bool { return r < ' ' || r == '\u2028' }) {
			t.Errorf("%q is printed raw: %q", text, err)
		}
	}
}

func TestManual(t *testing.T) {
	for text, want := range map[string]bool{
		"":                         true,
		" ":                        true,
		"@manually":                true,
		"TZ=Asia/Tokyo @manually":  true,
		"@daily":                   false,
		"@at 2001-01-01T00:00:00Z": false,
	} {
		s := mustParse(t, Spec{Text: text})
		if s.Manual() != want {
			t.Errorf("%q: Manual() = %v", text, !want)
		}
		at := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
		if s.Next(at).IsZero() != want || (len(s.Preview(at, 3)) == 0) != want {
			t.Errorf("%q: next %s", text, s.Next(at))
		}
	}
}

func TestScheduleZone(t *testing.T) {
	for name, c := range map[string]struct {
		spec Spec
		want string
	}{
		"none is UTC":                    {Spec{Text: "@daily"}, "UTC"},
		"the job's":                      {Spec{Text: "@daily", Zone: "Asia/Tokyo"}, "Asia/Tokyo"},
		"the prefix":                     {Spec{Text: "CRON_TZ=Asia/Tokyo @daily"}, "Asia/Tokyo"},
		"both, equal":                    {Spec{Text: "TZ=Asia/Tokyo 0 0 * * *", Zone: "Asia/Tokyo"}, "Asia/Tokyo"},
		"of a schedule without due time": {Spec{Zone: "Asia/Tokyo"}, "Asia/Tokyo"},
	} {
		if got := mustParse(t, c.spec).Zone().String(); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// Results are the same instants, in UTC, whatever the zone and monotonic reading of the argument.
func TestAnswersAreUTC(t *testing.T) {
	s := mustParse(t, Spec{Text: "30 2 * * *", Zone: "Europe/Berlin"})
	at := time.Date(2026, 1, 1, 12, 0, 0, 1, time.UTC)
	want := time.Date(2026, 1, 2, 1, 30, 0, 0, time.UTC)
	for _, zone := range []*time.Location{time.UTC, s.Zone(), time.FixedZone("", -3600)} {
		if got := s.Next(at.In(zone)); got != want {
			t.Errorf("asked in %s: %v, want %v", zone, got, want)
		}
		if got := s.Prev(want.In(zone)); got != want {
			t.Errorf("asked in %s: %v, want %v", zone, got, want)
		}
	}
	if got := s.Prev(want.Add(-1)); got != want.AddDate(0, 0, -1) {
		t.Errorf("a nanosecond before %v: %v", want, got)
	}
}

func TestOnBoot(t *testing.T) {
	for text, want := range map[string]bool{
		"@reboot":               true,
		" @reboot\n":            true,
		"TZ=Asia/Tokyo @reboot": true,
		"":                      false,
		"@manually":             false,
		"@daily":                false,
	} {
		s := mustParse(t, Spec{Text: text})
		if s.OnBoot() != want {
			t.Errorf("%q: OnBoot() = %v", text, !want)
		}
		if want && (s.Manual() || !s.Next(time.Time{}).IsZero() || !s.Prev(time.Now()).IsZero()) {
			t.Errorf("%q: manual %v, next %s", text, s.Manual(), s.Next(time.Time{}))
		}
	}
}

// @after fires once, up to its grace late, whatever the job's policy.
func TestGrace(t *testing.T) {
	due := time.Date(2027, 1, 31, 8, 0, 0, 0, time.UTC)
	s := mustParse(t, Spec{Text: "@after 2027-01-31T08:00:00Z <PT2H"})
	if s.Grace() != 2*time.Hour || !s.Next(time.Time{}).Equal(due) || !s.Next(due).IsZero() {
		t.Fatalf("grace %s, due %s, then %s", s.Grace(), s.Next(time.Time{}), s.Next(due))
	}
	for _, policy := range []MisfirePolicy{
		{Policy: MisfireOnce, After: time.Second, Window: 24 * time.Hour},
		{Policy: MisfireSkip},
	} {
		for late, fires := range map[time.Duration]int{0: 1, time.Hour: 1, 2 * time.Hour: 1, 2*time.Hour + 1: 0} {
			d := Decide(s, policy, due, due.Add(late))
			if len(d.Fires) != fires || !d.Next.IsZero() ||
				(fires == 0) != (d.Skipped.Reason == execution.ReasonMisfire) {
				t.Errorf("%+v, %s late: %+v", policy, late, d)
			}
		}
		if daily := mustParse(t, Spec{Text: "@daily"}); daily.Grace() != 0 || daily.Misfire(policy) != policy {
			t.Errorf("@daily has the grace %s and the policy %+v", daily.Grace(), daily.Misfire(policy))
		}
	}
}

// Preview marks shifted and repeated times, and is empty for a count below 1.
func TestPreview(t *testing.T) {
	s := mustParse(t, Spec{Text: "30 2 * * *", Zone: "Europe/Berlin"})
	at := time.Date(2026, 3, 28, 0, 0, 0, 0, time.UTC)
	want := []Occurrence{
		{time.Date(2026, 3, 28, 1, 30, 0, 0, time.UTC), Untouched},
		{time.Date(2026, 3, 29, 1, 0, 0, 0, time.UTC), Shifted},
		{time.Date(2026, 3, 30, 0, 30, 0, 0, time.UTC), Untouched},
	}
	if got := s.Preview(at, 3); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, count := range []int{0, -1} {
		if got := s.Preview(at, count); len(got) != 0 {
			t.Errorf("count %d: %v", count, got)
		}
	}
}

// AppendMinutes agrees with Next, especially around clock changes.
func TestAppendMinutesAgreesWithNext(t *testing.T) {
	texts := []string{
		"* * * * *",
		"*/7 * * * *",
		"30 2 * * *",
		"30 0-3 * * *",
		"15,45 1,2,3 * * *",
		"*/20 30 2 * * *",
		"0-10/5 59 23 * * *",
		"* 30 2 * * *",
		"0 30 2 * * 0",
		"0 0 L * *",
		"@hourly",
		"@every 90s",
		"@every 1500ms",
		"@every 37s",
		"@every 5h",
		"@every 1d",
		"@every 2w",
		"30 2 * * *; */30 * * * *",
		"@every 40s; * 2 * * *; 30 2 * * *",
		"@at 2026-03-29T01:00:00Z",
		"@manually",
		"@reboot",
		"~ ~ * * *",
	}
	zones := []string{
		"UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe",
		"Africa/Cairo", "Asia/Kathmandu", "Africa/Monrovia", "Pacific/Apia",
	}
	shifts := []time.Time{
		time.Date(2026, 3, 29, 1, 0, 0, 0, time.UTC),
		time.Date(2026, 10, 25, 1, 0, 0, 0, time.UTC),
		time.Date(2026, 3, 8, 7, 0, 0, 0, time.UTC),
		time.Date(2026, 11, 1, 6, 0, 0, 0, time.UTC),
		time.Date(2026, 4, 4, 15, 0, 0, 0, time.UTC),
		time.Date(2026, 10, 3, 15, 30, 0, 0, time.UTC),
		time.Date(1972, 1, 7, 0, 44, 30, 0, time.UTC),
		time.Date(2011, 12, 30, 10, 0, 0, 0, time.UTC),
		time.Date(2026, 4, 23, 22, 0, 0, 0, time.UTC),
	}
	rapid.Check(t, func(t *rapid.T) {
		near := rapid.SampledFrom(shifts).Draw(t, "shift").
			Add(time.Duration(rapid.Int64Range(-30*3600, 6*3600).Draw(t, "seconds")) * time.Second)
		if rapid.Bool().Draw(t, "between seconds") {
			near = near.Add(300 * time.Millisecond)
		}
		until := near.Add(time.Duration(rapid.Int64Range(-10, 40*3600).Draw(t, "length")) * time.Second)
		spec := Spec{
			Text: rapid.SampledFrom(texts).Draw(t, "text"), Zone: rapid.SampledFrom(zones).Draw(t, "zone"), Name: "a",
			DST: DST{
				GapRule(rapid.IntRange(0, 1).Draw(t, "gap")), RepeatRule(rapid.IntRange(0, 2).Draw(t, "repeat")),
			},
			Anchor: near.Add(-time.Duration(rapid.Int64Range(-3600, 1e6).Draw(t, "anchor")) * time.Second).UnixNano(),
		}
		if strings.Contains(spec.Text, ";") { // due times of a list within one second count once
			spec.Anchor = time.Unix(0, spec.Anchor).Truncate(time.Second).UnixNano()
		}
		if rapid.Bool().Draw(t, "bounded") {
			spec.StartsAt, spec.ExpiresAt = near.Add(time.Hour+time.Second).UnixNano(),
				near.Add(20*time.Hour+time.Second).UnixNano()
		}
		s, err := Parse(spec)
		if err != nil {
			t.Fatal(err)
		}
		var got, want []string
		// The caller's element is not extended.
		for _, m := range s.AppendMinutes([]DueMinute{{near.Unix() / 60, 1}}, near, until)[1:] {
			got = append(got, fmt.Sprint(time.Unix(m.Minute*60, 0).UTC(), m.Times()))
		}
		for due := s.Next(near.Add(-1)); !due.IsZero() && due.Before(until); {
			minute, times := due.Truncate(time.Minute), 0
			for ; !due.IsZero() && due.Before(until) && due.Truncate(time.Minute).Equal(minute); due = s.Next(due) {
				times++
			}
			want = append(want, fmt.Sprint(minute, times))
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("%+v from %s until %s:\ngot  %v\nwant %v", spec, near, until, got, want)
		}
	})
}

// BenchmarkMinutes is a week of each schedule.
func BenchmarkMinutes(b *testing.B) {
	for _, bench := range benchmarkSpecs {
		b.Run(bench.name, func(b *testing.B) {
			s := mustParse(b, bench.spec)
			b.ReportAllocs()
			var all []DueMinute
			for b.Loop() {
				all = s.AppendMinutes(all[:0], benchmarkNow, benchmarkNow.Add(7*24*time.Hour))
			}
		})
	}
}

// The ^ marks the offset of the error; without it, the error has no position.
func TestMistakeAt(t *testing.T) {
	for _, marked := range []string{
		"0 ^99 * * *",
		"0 9 * * MON,^FUN",
		"0 9,10,^11x,x * * *",
		"  0  9 \t^32 * *",
		"0 0 9 1 1 * ^1900",
		"0 0 9 1 1 * 2027,^1900",
		"TZ=Asia/Tokyo 0 9 ^0 * *",
		"TZ=Asia/Tokyo 0 9 1 * *; 0 9 ^0 * *",
		"0 0 9 1 1 *; 0 0 ^99 1 1 *; 0 0 99 1 1 *",
		"0 9 * * *; ^@evry 5m",
		"^@every 5 parsecs",
		"\n0 9 * * *\n5 ^H * * *\n",
		"0 9 * *",         // a field is missing
		"0 9 31 2 *",      // no date has it
		"TZ=No/Where * *", // no zone
		"",
		"0 9 * * *",
	} {
		want := strings.Index(marked, "^")
		spec := Spec{Text: strings.Replace(marked, "^", "", 1)}
		at, known := MistakeAt(spec)
		if known != (want >= 0) || (known && at != want) {
			t.Errorf("%q: %d, %t; want %d", marked, at, known, want)
		}
		if _, err := Parse(spec); known && err == nil {
			t.Errorf("%q can be read", marked)
		}
	}
}

// FuzzParseSchedule: no text panics; what is accepted is due sometime, and Next and Prev agree about when.
func FuzzParseSchedule(f *testing.F) {
	for _, text := range []string{
		"* * * * *",
		"0 */5 * * * *",
		"30 2 * * *",
		"0 0 L-3,15W,LW * 5L,MON#2",
		"0 0 0 29 2 ? 2096-2199/4",
		"~ ~/7 1~5 * * FRI-SUN",
		"@every 1h30m",
		"@at 2027-01-31T08:00:00+01:00",
		"@manually",
		"@reboot",
		"@monthly",
		"CRON_TZ=Africa/Cairo 0 0 * * *",
		"TZ=Nowhere * * * * *",
		"0 0 30 2 *",
		"59 59 23 31 12 ? 2199",
		"0 3 * * *; @every 2w\n@reboot",
		"@every 3d from 1999-12-31T23:59",
		"@after 2027-01-31T08:00:00Z <P1DT2H",
		"0 10 ? * 2-6 *",
		"H(0-29)/10 H * * *",
		"Mon..Fri *-*-* 09:00:00",
		"R/2027-01-31T08:00:00Z/PT1H",
		"“0 3 * * 1–5”",
	} {
		f.Add(text, uint(0), uint8(0), uint8(0), int64(1774746000), int64(0), int64(0))
		f.Add(text, uint(1), uint8(1), uint8(2), int64(1793000000), int64(1e18), int64(2e18))
	}
	zones := []string{
		"", "Europe/Berlin", "Africa/Cairo", "Pacific/Apia",
		"Australia/Lord_Howe", "America/New_York", "Africa/Monrovia",
	}
	f.Fuzz(func(t *testing.T, text string, zone uint, gap, repeat uint8, second, starts, expires int64) {
		spec := Spec{
			Text: text, Zone: zones[zone%uint(len(zones))], Name: text,
			DST:      DST{Gap: GapRule(gap % 2), Repeat: RepeatRule(repeat % 3)},
			Anchor:   starts / 2,
			StartsAt: starts, ExpiresAt: expires,
		}
		s, err := Parse(spec)
		if err != nil {
			if check.CodeOf(err) != check.Invalid {
				t.Fatalf("%v has the code %s", err, check.CodeOf(err))
			}
			if at, known := MistakeAt(spec); at < 0 || (known && at >= len(text)) {
				t.Fatalf("%v is at %d of %d bytes", err, at, len(text))
			}
			return
		}
		if starts == 0 && expires == 0 && !s.Manual() && !s.OnBoot() && s.Next(time.Unix(horizonFrom-1, 0)).IsZero() {
			t.Fatalf("%q is accepted and never due", text)
		}
		s.Warnings()
		if words := s.Describe(); words == "" || len(words) > 20*maxScheduleText {
			t.Fatalf("%q in words: %q", text, words)
		}
		at := time.Unix(second, 0)
		if next := s.Next(at); !next.IsZero() {
			if !next.After(at) || !s.Prev(next).Equal(next) || !s.Next(next.Add(-1)).Equal(next) {
				t.Fatalf("%q after %s: next %s, prev of that %s", text, at, next, s.Prev(next))
			}
			if between := s.Prev(next.Add(-1)); between.After(at) {
				t.Fatalf("%q after %s: next %s, but due at %s", text, at, next, between)
			}
		}
		if prev := s.Prev(at); !prev.IsZero() {
			if prev.After(at) || !s.Next(prev.Add(-1)).Equal(prev) {
				t.Fatalf("%q at %s: prev %s, next before that %s", text, at, prev, s.Next(prev.Add(-1)))
			}
			if between := s.Next(prev); !between.IsZero() && !between.After(at) {
				t.Fatalf("%q at %s: prev %s, but due at %s", text, at, prev, between)
			}
		}
	})
}

func TestEveryReachesBackInItsPhase(t *testing.T) {
	anchor := time.Date(2026, 3, 1, 12, 0, 3, 0, time.UTC)
	now := anchor.Add(-2 * time.Hour).Truncate(time.Minute)
	for text, want := range map[string]time.Time{
		"@every 10s":                       now.Add(3 * time.Second),
		"@every 30d":                       anchor,
		"@every 10s from 2026-03-01T12:00": anchor.Truncate(time.Minute),
	} {
		s, err := Parse(Spec{Text: text, Anchor: anchor.UnixNano()})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Reaching(now).Next(now); !got.Equal(want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
		if s.Reaching(anchor) != s {
			t.Errorf("%s: changed although the time is not before its anchor", text)
		}
	}
}

func TestIsNeverDue(t *testing.T) {
	for text, want := range map[string]bool{
		"0 0 30 2 *":         true,
		"@daily; 0 0 31 4 *": true,
		"0 0 29 2 *":         false,
		"@manually":          false,
		"0 99 * * *":         false,
		"never due":          false,
	} {
		if got := IsNeverDue(Spec{Text: text}); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}
