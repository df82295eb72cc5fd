package schedule

import (
	"strings"
	"testing"
	"time"
)

var benchmarkSpecs = []struct {
	name string
	spec Spec
}{
	{"each second", Spec{Text: "* * * * * *", Zone: "Europe/Berlin"}},
	{"each 5 minutes", Spec{Text: "0 */5 * * * *", Zone: "Europe/Berlin"}},
	{"nightly in Berlin", Spec{Text: "30 2 * * *", Zone: "Europe/Berlin"}},
	{"first of the month", Spec{Text: "0 0 1 * *"}},
	{"every 90s", Spec{Text: "@every 90s"}},
	{"every second Friday", Spec{Text: "@every 2w from 2026-01-09T17:00", Zone: "Europe/Berlin"}},
	{"two in a list", Spec{Text: "30 2 * * 1-5; 0 4 * * 0", Zone: "Europe/Berlin"}},
	{"the longest list", Spec{Text: longestList, Zone: "Europe/Berlin"}},
	{"weekdays in New York", Spec{Text: "0 9 * * MON-FRI", Zone: "America/New_York"}},
	{"last Friday in Cairo", Spec{Text: "0 0 * * 5L", Zone: "Africa/Cairo"}},
	{"29 February over 2100", Spec{Text: "0 0 0 29 2 ? 2104", Zone: "Europe/Berlin"}},
	// The worst case: a time that its zone skips in most years.
	{"mostly in a gap", Spec{Text: "0 30 2 8-14 3 ?", Zone: "America/New_York", DST: DST{Gap: GapSkip}}},
}

// A list of the maximum length.
var longestList = strings.Repeat("0 3 1 * *;", maxScheduleText/10)

var benchmarkNow = time.Date(2026, 3, 28, 13, 14, 15, 16, time.UTC)

func BenchmarkNext(b *testing.B) {
	for _, bench := range benchmarkSpecs {
		b.Run(bench.name, func(b *testing.B) {
			s := mustParse(b, bench.spec)
			b.ReportAllocs()
			for b.Loop() {
				s.Next(benchmarkNow)
			}
		})
	}
}

func BenchmarkPrev(b *testing.B) {
	for _, bench := range benchmarkSpecs {
		b.Run(bench.name, func(b *testing.B) {
			s := mustParse(b, bench.spec)
			b.ReportAllocs()
			for b.Loop() {
				s.Prev(benchmarkNow)
			}
		})
	}
}

func BenchmarkParse(b *testing.B) {
	for _, bench := range benchmarkSpecs {
		b.Run(bench.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				mustParse(b, bench.spec)
			}
		})
	}
	for name, text := range map[string]string{
		"never due":        "0 0 30 2 *",
		"a crontab's line": "0 3 * * * root /usr/bin/backup --all",
		"nonsense":         strings.Repeat("a b ", maxScheduleText/4),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := Parse(Spec{Text: text}); err == nil {
					b.Fatal("accepted")
				}
			}
		})
	}
}

func BenchmarkDescribe(b *testing.B) {
	for _, bench := range benchmarkSpecs {
		b.Run(bench.name, func(b *testing.B) {
			s := mustParse(b, bench.spec)
			for b.Loop() {
				s.Describe()
			}
		})
	}
}

// BenchmarkWalk goes through a year, with both of its transitions.
func BenchmarkWalk(b *testing.B) {
	for name, text := range map[string]string{
		"year of hours":   "0 * * * *",
		"year of nights":  "30 2 * * *",
		"year of minutes": "* * * * *",
	} {
		b.Run(name, func(b *testing.B) {
			s := mustParse(b, Spec{Text: text, Zone: "America/New_York"})
			until := benchmarkNow.AddDate(1, 0, 0)
			for b.Loop() {
				for at := benchmarkNow; at.Before(until); at = s.Next(at) {
				}
			}
		})
	}
}

func BenchmarkLoadZone(b *testing.B) {
	b.Run("first", func(b *testing.B) {
		for b.Loop() {
			location, err := zonesInUse().read("America/New_York")
			if err != nil {
				b.Fatal(err)
			}
			spansOf(location)
		}
	})
	b.Run("again", func(b *testing.B) {
		for b.Loop() {
			if _, err := LoadZone("America/New_York"); err != nil {
				b.Fatal(err)
			}
		}
	})
}
