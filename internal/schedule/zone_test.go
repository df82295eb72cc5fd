package schedule

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// allZones returns every zone of the database by name.
func allZones(t *testing.T) map[string]*zone {
	t.Helper()
	all := map[string]*zone{}
	for _, file := range zonesInUse().files {
		z, err := loadZone(file.Name)
		if err != nil {
			t.Fatal(err)
		}
		all[file.Name] = z
	}
	return all
}

func TestLoadZone(t *testing.T) {
	for _, name := range []string{"", "UTC"} {
		if got, err := LoadZone(name); err != nil || got != time.UTC {
			t.Errorf("LoadZone(%q) = %v, %v, want UTC", name, got, err)
		}
	}
	berlin, err := LoadZone("Europe/Berlin")
	if err != nil || berlin.String() != "Europe/Berlin" {
		t.Fatalf("LoadZone(Europe/Berlin) = %v, %v", berlin, err)
	}
	if again, _ := LoadZone("Europe/Berlin"); again != berlin {
		t.Error("the same name yields two pointers")
	}
	for _, name := range []string{
		"Local", "europe/berlin", "Europe", "Europe/", "/etc/localtime", strings.Repeat("Europe/", 100),
	} {
		if got, err := LoadZone(name); check.CodeOf(err) != check.Invalid {
			t.Errorf("LoadZone(%q) = %v, %v, want an invalid name", name, got, err)
		}
	}
}

// cron.window relies on this.
func TestSpansOutlastTheirTransitions(t *testing.T) {
	zones := allZones(t)
	if len(zones) < 400 {
		t.Fatalf("the database has %d zones only", len(zones))
	}
	for name, z := range zones {
		if z.spans[0].from != horizonFrom {
			t.Errorf("%s begins at %d, not with the horizon", name, z.spans[0].from)
		}
		for i := 1; i < len(z.spans); i++ {
			turned := z.spans[i].offset - z.spans[i-1].offset
			before, after := z.spans[i].from-z.spans[i-1].from, z.until(i)-z.spans[i].from
			if turned == 0 || max(turned, -turned) >= min(before, after) {
				t.Errorf("%s: at %d the clock is turned by %d s between spans of %d and %d s",
					name, z.spans[i].from, turned, before, after)
			}
		}
	}
}

// The spans agree with package time: on both sides of every transition and once a month in every
// zone, and in some zones every three hours through decades of past, present and rule-based
// transitions.
func TestSpansAgreeWithPackageTime(t *testing.T) {
	const month = 30*secondsPerDay + 4321
	agree := func(name string, z *zone, unix int64) {
		_, want := time.Unix(unix, 0).In(z.location).Zone()
		if got := z.spans[z.spanAt(unix)].offset; got != int64(want) {
			t.Fatalf("%s at %s: offset %d, want %d", name, time.Unix(unix, 0).UTC(), got, want)
		}
	}
	for name, z := range allZones(t) {
		for _, s := range z.spans[1:] {
			agree(name, z, s.from-1)
			agree(name, z, s.from)
		}
		for unix := int64(horizonFrom); unix < horizonUntil; unix += month {
			agree(name, z, unix)
		}
	}
	for _, name := range []string{
		"America/New_York", "Africa/Casablanca", "Africa/Cairo", "Australia/Lord_Howe",
		"Europe/Dublin", "America/Sao_Paulo", "Asia/Gaza",
	} {
		z, err := loadZone(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, decades := range [][2]int{{1940, 1950}, {2005, 2050}, {2190, 2200}} {
			for day := dayNumber(decades[0], 1, 1); day < dayNumber(decades[1], 1, 1); day++ {
				for hour := range int64(8) {
					agree(name, z, day*secondsPerDay+hour*3*3600)
				}
			}
		}
	}
}

func TestNearestZones(t *testing.T) {
	for wrong, want := range map[string][]string{
		"berlin":                  {"Europe/Berlin"},
		"Europe/Berln":            {"Europe/Berlin"},
		"America/Louisvile":       {"America/Louisville", "America/Kentucky/Louisville"},
		"Qqqq":                    wellKnownZones,
		"GMT+8":                   {"Asia/Singapore", "Asia/Shanghai"}, // Etc/GMT+8 is 16 hours off
		"utc-3:30":                {"America/St_Johns"},
		"+0530":                   {"Asia/Kolkata"},
		"GMT-0":                   {"UTC", "Europe/London"},
		"PST":                     {"America/Los_Angeles", "Asia/Manila"},
		"cest":                    {"Europe/Berlin"},
		"Asia/Beijing":            {"Asia/Shanghai"},
		"America/San Francisco":   {"America/Los_Angeles"},
		"W. Europe Standard Time": {"Europe/Berlin"},
		strings.Repeat("a", 99):   wellKnownZones,
	} {
		if got := nearestZones(wrong); !slices.Equal(got, want) {
			t.Errorf("nearest to %q: %v, want %v", wrong, got, want)
		}
	}
}

// TestZoneNames holds the table of other names against the database.
func TestZoneNames(t *testing.T) {
	winter, summer := time.Date(2026, 1, 15, 0, 0, 0, 0, time.UTC), time.Date(2026, 7, 15, 0, 0, 0, 0, time.UTC)
	for line := range strings.SplitSeq(strings.TrimSpace(zoneNames), "\n") {
		name, zones, ok := strings.Cut(line, " = ")
		if !ok && line != "" {
			t.Errorf("%q has no zone", line)
		}
		for zone := range strings.FieldsSeq(zones) {
			location, err := LoadZone(zone)
			if err != nil {
				t.Errorf("%s: %v", name, err)
				continue
			}
			_, a := winter.In(location).Zone()
			_, b := summer.In(location).Zone()
			offset := time.Unix(0, 0).In(time.FixedZone("", min(a, b))).Format("-07:00")
			if offsetKey(name) != "" && offset != name {
				t.Errorf("%s is not the standard time of %s, which is %s", name, zone, offset)
			}
		}
	}
	for name, z := range allZones(t) {
		for _, at := range []time.Time{winter, summer} {
			short, _ := at.In(z.location).Zone()
			_, err := LoadZone(short)
			if err != nil && zonesByAlias(short) == nil && strings.Trim(short, "+-0123456789") != "" {
				t.Errorf("%s, the time of %s, is not in the table", short, name)
			}
		}
	}
}
