package schedule

import (
	"slices"
	"testing"
	"time"
	_ "time/tzdata" // robfig asks package time for its zones

	robfig "github.com/robfig/cron/v3"
	"pgregory.net/rapid"
)

// These tests and TestAgreesWithRobfig hold what docs/dev/decisions/014-robfig-defines-the-dialect.md says.

// sixFields is robfig's parser for the dialect that it defines for us.
var sixFields = robfig.NewParser(
	robfig.Second | robfig.Minute | robfig.Hour | robfig.Dom | robfig.Month | robfig.Dow | robfig.Descriptor)

// dueAfter returns the first n due times after an instant, in RFC 3339 and UTC. "never" ends a shorter list.
func dueAfter(next func(time.Time) time.Time, at time.Time, n int) (all []string) {
	for range n {
		at = next(at)
		if at.IsZero() {
			return append(all, "never")
		}
		all = append(all, at.UTC().Format(time.RFC3339))
	}
	return all
}

// agreeWithRobfig compares the first due times of a text after an instant in UTC.
func agreeWithRobfig(t rapid.TB, text string, at time.Time) {
	t.Helper()
	theirs, err := sixFields.Parse(text)
	if err != nil {
		t.Fatalf("robfig refuses %s: %v", text, err)
	}
	const n = 40 // more than a month of days
	got, want := dueAfter(mustParse(t, Spec{Stored: true, Text: text}).Next, at, n), dueAfter(theirs.Next, at, n)
	if !slices.Equal(got, want) {
		t.Fatalf("%s after %s: due at %v, robfig says %v", text, at, got, want)
	}
}

// TestAgreesWithRobfig seldom draws two day fields, where the dialects differ most.
func TestTwoDayFieldsAgreeWithRobfig(t *testing.T) {
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, day := range []string{"*", "?", "*/1", "*/2", "?/2", "1-31", "1/1", "13", "13,*", "13,*/5"} {
		for _, weekday := range []string{"*", "?", "*/1", "*/2", "0-6", "FRI", "mon-wed", "5,?", "1/3"} {
			agreeWithRobfig(t, "0 0 0 "+day+" * "+weekday, at)
		}
	}
}

func TestDescriptorsAndZonesAgreeWithRobfig(t *testing.T) {
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, prefix := range []string{"", "TZ=Asia/Tokyo ", "CRON_TZ=Asia/Kolkata "} {
		for _, text := range []string{
			"@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly", "0 30 2 * * *",
		} {
			agreeWithRobfig(t, prefix+text, at)
		}
	}
}

func TestWhereRobfigIsWrongForUs(t *testing.T) {
	for name, c := range map[string]struct {
		text, after  string
		theirs, ours []string
	}{
		"a repeated time": {
			"TZ=America/New_York 0 30 1 * * *", "2026-11-01T00:00:00Z",
			[]string{"2026-11-01T05:30:00Z", "2026-11-01T06:30:00Z"},
			[]string{"2026-11-01T05:30:00Z", "2026-11-02T06:30:00Z"},
		},
		"a skipped time": {
			"TZ=America/New_York 0 30 2 * * *", "2026-03-08T00:00:00Z",
			[]string{"2026-03-09T06:30:00Z"},
			[]string{"2026-03-08T07:00:00Z"},
		},
		"a time that exists, after a shift of half an hour": {
			"TZ=Australia/Lord_Howe 0 0 12 * * *", "2026-10-03T02:00:00Z",
			[]string{"2026-10-05T01:00:00Z"},
			[]string{"2026-10-04T01:00:00Z"},
		},
		"more than five years": {
			"TZ=UTC 0 0 0 29 2 *", "2096-03-01T00:00:00Z",
			[]string{"never"},
			[]string{"2104-02-29T00:00:00Z"},
		},
		"@every, asked between two due times": {
			"@every 1h", "2026-01-01T00:20:00Z",
			[]string{"2026-01-01T01:20:00Z"},
			[]string{"2026-01-01T01:00:00Z"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			after, err := time.Parse(time.RFC3339, c.after)
			if err != nil {
				t.Fatal(err)
			}
			theirs, err := sixFields.Parse(c.text)
			if err != nil {
				t.Fatal(err)
			}
			if got := dueAfter(theirs.Next, after, len(c.theirs)); !slices.Equal(got, c.theirs) {
				t.Errorf("robfig says %v, want %v", got, c.theirs)
			}
			ours := mustParse(t, Spec{Text: c.text, Anchor: after.Truncate(time.Hour).UnixNano()})
			if got := dueAfter(ours.Next, after, len(c.ours)); !slices.Equal(got, c.ours) {
				t.Errorf("it is due at %v, want %v", got, c.ours)
			}
		})
	}
}

func TestWhatRobfigRefuses(t *testing.T) {
	for _, text := range []string{
		"0 0 0 L * *", "0 0 0 15W * *", "0 0 0 * * MON#2", "0 0 0 * * 7", "0 0 0 1 1 * 2030", "0 ~ * * * *",
		"0 0 1 * * *; 0 30 2 * * *", "@every 3d",
	} {
		if _, err := sixFields.Parse(text); err == nil {
			t.Errorf("robfig accepts %s", text)
		}
		mustParse(t, Spec{Text: text, Name: "job"})
	}
}
