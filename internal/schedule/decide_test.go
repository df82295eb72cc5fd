package schedule

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// noon is the reference time of the tests.
var noon = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

// fromNoon returns a schedule that is due from noon on, for a hundred years.
func fromNoon(t rapid.TB, text string) *Schedule {
	s, err := Parse(Spec{Text: text, Anchor: noon.UnixNano(), ExpiresAt: noon.AddDate(100, 0, 0).UnixNano()})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// shown formats a decision with times relative to noon, and a star for a catch-up.
func shown(d Decision) string {
	since := func(t time.Time) string {
		if t.IsZero() {
			return "never"
		}
		return t.Sub(noon).String()
	}
	var parts []string
	if d.Skipped != (Span{}) {
		parts = append(parts, fmt.Sprintf("skip %s-%s %s",
			since(d.Skipped.From), since(d.Skipped.To), d.Skipped.Reason))
	}
	for _, f := range d.Fires {
		star := ""
		if f.CatchUp {
			star = "*"
		}
		parts = append(parts, "fire "+since(f.Due)+star)
	}
	return strings.Join(append(parts, "next "+since(d.Next)), ", ")
}

// decideSlowly is a reference implementation of Decide that visits every due time.
func decideSlowly(s *Schedule, p MisfirePolicy, head, now time.Time) Decision {
	var missed, young []time.Time
	due := head
	for ; !due.IsZero() && !due.After(now); due = s.Next(due) {
		if now.Sub(due) < p.After {
			young = append(young, due)
		} else {
			missed = append(missed, due)
		}
	}
	keep := map[Misfire]int{MisfireOnce: 1, MisfireAll: p.Max}[p.Policy]
	d := Decision{Due: head, Next: due}
	for i, due := range missed {
		switch {
		case len(missed)-i <= keep && now.Sub(due) <= p.Window:
			d.Fires = append(d.Fires, FireTime{due, true, DateOf(due, s.Zone())})
		default:
			d.Skipped = Span{From: head, To: due, Reason: execution.ReasonMisfire}
		}
	}
	for _, due := range young {
		d.Fires = append(d.Fires, FireTime{due, false, DateOf(due, s.Zone())})
	}
	if len(d.Fires) > MaxFires {
		d.Next = d.Fires[MaxFires].Due
		d.Fires = d.Fires[:MaxFires]
	}
	return d
}

// changedZones are zones whose rules around the given time differ between release 2025c, in
// testdata/zones-2025c.zip, and the embedded one.
var changedZones = map[string]time.Time{
	"America/Vancouver": time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC),
	"America/Winnipeg":  time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC),
	"America/Havana":    time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC),
	"Europe/Chisinau":   time.Date(2026, 3, 29, 0, 0, 0, 0, time.UTC),
	"Africa/Casablanca": time.Date(2026, 9, 20, 0, 0, 0, 0, time.UTC),
}

// inRelease returns the result of do with the zone data of another release.
func inRelease(t rapid.TB, archive string, do func()) {
	text, err := os.ReadFile(archive)
	if err != nil {
		t.Fatal(err)
	}
	now := zonesInUse
	defer func() { zonesInUse = now }()
	if err := UseZones(string(text)); err != nil {
		t.Fatal(err)
	}
	do()
}

func TestDecide(t *testing.T) {
	once := MisfirePolicy{Policy: MisfireOnce, After: 10 * time.Second, Window: time.Hour, Max: 3}
	skip, all := once, once
	skip.Policy = MisfireSkip
	all.Policy = MisfireAll
	tests := map[string]struct {
		schedule  string
		policy    MisfirePolicy
		head, now time.Duration
		want      string
	}{
		"on time":                           {"@every 1m", once, 60e9, 60e9, "fire 1m0s, next 2m0s"},
		"too early, nothing is decided":     {"@every 1m", once, 60e9, 60e9 - 1, "next 1m0s"},
		"late by less than after, it fires": {"@every 1m", once, 60e9, 70e9 - 1, "fire 1m0s, next 2m0s"},
		"late by after, it is missed":       {"@every 1m", once, 60e9, 70e9, "fire 1m0s*, next 2m0s"},
		"missed and the policy is skip":     {"@every 1m", skip, 60e9, 70e9, "skip 1m0s-1m0s misfire, next 2m0s"},
		"a failover loses nothing": {
			"@every 4s", once, 40e9, 49e9, "fire 40s, fire 44s, fire 48s, next 52s",
		},
		"once is the latest missed": {
			"@every 1m", once, 60e9, 190e9, "skip 1m0s-2m0s misfire, fire 3m0s*, next 4m0s",
		},
		"once, then what is merely late": {
			"@every 4s", once, 40e9, 60e9, "skip 40s-44s misfire, fire 48s*, fire 52s, fire 56s, fire 1m0s, next 1m4s",
		},
		"skip, then what is merely late": {
			"@every 4s", skip, 40e9, 60e9, "skip 40s-48s misfire, fire 52s, fire 56s, fire 1m0s, next 1m4s",
		},
		"once, and the one that is due now": {
			"@every 10m",
			once,
			600e9,
			600e9 + 3600e9,
			"skip 10m0s-50m0s misfire, fire 1h0m0s*, fire 1h10m0s, next 1h20m0s",
		},
		"once, as old as the window": {
			"0 0 13 1 3 *", once, 3600e9, 7200e9, "fire 1h0m0s*, next 8785h0m0s",
		},
		"once, older than the window": {
			"0 0 13 1 3 *", once, 3600e9, 7200e9 + 1, "skip 1h0m0s-1h0m0s misfire, next 8785h0m0s",
		},
		"all is as many as max": {
			"@every 1m", all, 60e9, 310e9, "skip 1m0s-2m0s misfire, fire 3m0s*, fire 4m0s*, fire 5m0s*, next 6m0s",
		},
		"all, where max is enough": {
			"@every 1m", all, 60e9, 190e9, "fire 1m0s*, fire 2m0s*, fire 3m0s*, next 4m0s",
		},
		"all, within the window": {
			"@every 30m",
			all,
			1800e9,
			5400e9 + 11e9,
			"skip 30m0s-30m0s misfire, fire 1h0m0s*, fire 1h30m0s*, next 2h0m0s",
		},
		"an instant that has passed is caught up": {
			"@at 2027-03-01T12:00:05Z", once, 5e9, 60e9, "fire 5s*, next never",
		},
		"an instant that comes": {"@at 2027-03-01T12:00:05Z", once, 5e9, 5e9, "fire 5s, next never"},
		"a head that the schedule does not know": {
			"@every 1m", once, 61e9, 130e9, "skip 1m1s-1m1s misfire, fire 2m0s*, next 3m0s",
		},
		"such a head alone": {"@every 1m", once, 61e9, 100e9, "fire 1m1s*, next 2m0s"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := Decide(fromNoon(t, test.schedule), test.policy, noon.Add(test.head), noon.Add(test.now))
			if shown(got) != test.want {
				t.Errorf("got  %s\nwant %s", shown(got), test.want)
			}
		})
	}
}

func TestDecideNothing(t *testing.T) {
	s, policy := fromNoon(t, "@every 1m"), MisfirePolicy{After: time.Second}
	if d := Decide(s, policy, time.Time{}, noon); fmt.Sprint(d) != fmt.Sprint(Decision{}) {
		t.Errorf("without a head: %+v; want nothing", d)
	}
	if d := Settle(s, time.Time{}, noon, execution.ReasonPaused); fmt.Sprint(d) != fmt.Sprint(Decision{}) {
		t.Errorf("settled without a head: %+v; want nothing", d)
	}
	if d := Decide(s, policy, noon, noon.Add(-1)); !d.Due.IsZero() || d.Next != noon {
		t.Errorf("before the head: %+v; want nothing but the head to come", d)
	}
}

func TestSettle(t *testing.T) {
	tests := map[string]struct {
		head, now time.Duration
		want      string
	}{
		"before the head":               {60e9, 59e9, "next 1m0s"},
		"the head":                      {60e9, 60e9, "skip 1m0s-1m0s paused, next 2m0s"},
		"and what is late":              {60e9, 181e9, "skip 1m0s-3m0s paused, next 4m0s"},
		"a head that is not a due time": {61e9, 62e9, "skip 1m1s-1m1s paused, next 2m0s"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := Settle(fromNoon(t, "@every 1m"), noon.Add(test.head), noon.Add(test.now), execution.ReasonPaused)
			if shown(got) != test.want {
				t.Errorf("got  %s\nwant %s", shown(got), test.want)
			}
		})
	}
}

// A long backlog is decided in several parts, each due time in exactly one.
func TestDecideIsPaced(t *testing.T) {
	s := fromNoon(t, "@every 1s")
	tests := map[string]struct {
		policy  MisfirePolicy
		catchUp int // of 2000 due times
	}{
		"late ones": {MisfirePolicy{Policy: MisfireOnce, After: time.Hour, Window: time.Hour}, 0},
		"catch-ups": {
			MisfirePolicy{Policy: MisfireAll, After: time.Second, Window: time.Hour, Max: 10_000}, 1999,
		},
		"catch-ups, then late ones": {
			MisfirePolicy{Policy: MisfireAll, After: 1000 * time.Second, Window: time.Hour, Max: 10_000}, 1000,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			head, now := noon.Add(time.Second), noon.Add(2000*time.Second)
			decisions, catchUps := 0, 0
			for due := head; !head.After(now); decisions++ {
				d := Decide(s, test.policy, head, now)
				left := int(now.Sub(head)/time.Second) + 1
				if d.Skipped != (Span{}) || !d.Due.Equal(head) || len(d.Fires) != min(left, MaxFires) {
					t.Fatalf("from %s: %d fires, skipped %v; want none skipped of %d",
						head.Sub(noon), len(d.Fires), d.Skipped, left)
				}
				for _, f := range d.Fires {
					if !f.Due.Equal(due) {
						t.Fatalf("fires %s; want %s", f.Due.Sub(noon), due.Sub(noon))
					}
					if f.CatchUp {
						catchUps++
					}
					due = due.Add(time.Second)
				}
				head = d.Next
			}
			if want := (2000 + MaxFires - 1) / MaxFires; decisions != want || catchUps != test.catchUp {
				t.Errorf("%d decisions with %d catch-ups; want %d with %d", decisions, catchUps, want, test.catchUp)
			}
		})
	}
}

// Iterating over fifty years of seconds would time out.
func TestDecideAfterALongGap(t *testing.T) {
	now := noon.Add(50 * 365 * 24 * time.Hour)
	for _, text := range []string{"@every 1s", "* * * * * *"} {
		s := fromNoon(t, text)
		for policy, fires := range map[Misfire]int{MisfireSkip: 10, MisfireOnce: 11, MisfireAll: 110} {
			p := MisfirePolicy{Policy: policy, After: 10 * time.Second, Window: time.Hour, Max: 100}
			d := Decide(s, p, noon, now)
			if len(d.Fires) != fires || !d.Skipped.From.Equal(noon) || !d.Next.Equal(now.Add(time.Second)) {
				t.Errorf("%s, %s: %d fires, skipped from %s, next %s",
					text, policy, len(d.Fires), d.Skipped.From, d.Next)
			}
		}
		d := Settle(s, noon, now, execution.ReasonPaused)
		if !d.Skipped.To.Equal(now) || !d.Next.Equal(now.Add(time.Second)) {
			t.Errorf("%s settled: %s", text, shown(d))
		}
	}
}

// Every due time from the head to the next is decided once, as the reference decides it.
func TestDecideAgainstWalk(t *testing.T) {
	schedules := rapid.SampledFrom([]string{
		"@every 1s", "@every 7s", "@every 1h", "*/13 * * * * *", "5,6,40 */2 * * * *", "0 30 1 * * *", "0 0 4 L * *",
		"CRON_TZ=Europe/Berlin 0 */20 1-3 * * *", "CRON_TZ=Europe/Berlin 0 30 2 28 3 *", "@at 2027-03-01T12:10:00Z",
	})
	spans := rapid.OneOf(rapid.IntRange(0, 30), rapid.IntRange(0, 2000), rapid.IntRange(0, 90*24*3600))
	rapid.Check(t, func(t *rapid.T) {
		s := fromNoon(t, schedules.Draw(t, "schedule"))
		p := MisfirePolicy{
			Policy: Misfire(rapid.IntRange(0, 2).Draw(t, "policy")),
			After:  time.Duration(spans.Draw(t, "after")) * time.Second,
			Window: time.Duration(spans.Draw(t, "window")) * time.Second,
			Max:    rapid.IntRange(1, 1000).Draw(t, "max"),
		}
		head := s.Next(noon.Add(time.Duration(spans.Draw(t, "head"))*time.Second - 1))
		if head.IsZero() {
			return
		}
		late := rapid.OneOf(rapid.IntRange(0, 30), rapid.IntRange(0, 2000)).Draw(t, "late")
		if period := s.Next(head).Sub(head); period > time.Minute {
			late *= int(period / time.Minute)
		}
		now := head.Add(time.Duration(late)*time.Second + time.Duration(rapid.IntRange(0, 1).Draw(t, "nanosecond")))
		got, want := Decide(s, p, head, now), decideSlowly(s, p, head, now)
		if shown(got) != shown(want) || !got.Due.Equal(want.Due) {
			t.Fatalf("%+v, head %s, now %s\ngot  %s\nwant %s",
				p, head.Sub(noon), now.Sub(noon), shown(got), shown(want))
		}
	})
}

// A job runs for some days in a zone whose rules changed, and switches to the new zone data at some
// point. By the wall clock, each due time occurs once.
func TestNewZoneDataMoveDueTimes(t *testing.T) {
	const dayAndTime = "2006-01-02 15:04"
	rapid.Check(t, func(t *rapid.T) {
		names := []string{
			"Africa/Casablanca", "America/Havana", "America/Vancouver", "America/Winnipeg", "Europe/Chisinau",
		}
		zone := rapid.SampledFrom(names).Draw(t, "zone")
		// Never during a clock change.
		hours := rapid.SliceOfNDistinct(rapid.IntRange(2, 11), 1, 4, rapid.ID).Draw(t, "half the hours")
		slices.Sort(hours)
		for i := range hours {
			hours[i] *= 2
		}
		text := fmt.Sprintf("%d %s * * *",
			rapid.IntRange(0, 59).Draw(t, "minute"),
			strings.Trim(strings.Join(strings.Fields(fmt.Sprint(hours)), ","), "[]"))
		begins := changedZones[zone].Add(-72 * time.Hour)
		known := begins.Add(
			time.Duration(rapid.IntRange(24, 9*24*60).Draw(t, "minutes until the newer data")) * time.Minute,
		)

		var former *Schedule
		spec := Spec{Text: text, Zone: zone, Anchor: begins.UnixNano()}
		inRelease(t, "testdata/zones-2025c.zip", func() { former = mustParse(t, spec) })
		newer := mustParse(t, spec)

		var ran []string
		last, next := former.Prev(begins), former.Next(begins)
		for ; !next.After(known); last, next = next, former.Next(next) {
			ran = append(ran, next.In(former.Zone()).Format(dayAndTime))
		}
		for next = newer.Follow(next, last, begins, false); len(ran) < 20*len(hours); next = newer.Next(next) {
			ran = append(ran, next.In(newer.Zone()).Format(dayAndTime))
		}
		wall := mustParse(t, Spec{Text: text, Zone: "UTC"}) // a zone without DST
		begun, err := time.Parse(dayAndTime, ran[0])
		if err != nil {
			t.Fatal(err)
		}
		for i, at := 0, begun; i < len(ran); i, at = i+1, wall.Next(at) {
			if want := at.Format(dayAndTime); ran[i] != want {
				t.Fatalf("%s in %s, newer data from %s on: ran at %s, want %s; all: %v",
					text, zone, known, ran[i], want, ran)
			}
		}
	})
}

// Follow with unchanged zone data moves nothing, so servers can call it when in doubt.
func TestTheSameZoneDataMoveNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zone, from, until := drawStretch(t, 96*time.Hour)
		s, err := Parse(Spec{
			Stored: true,
			Text:   drawModel(t, zeroField, fixedField, anyField).text,
			Zone:   zone.String(),
			DST:    drawDST(t),
		})
		if err != nil {
			t.SkipNow() // never due
		}
		last, written := time.Time{}, from
		for next := s.Next(from); !next.IsZero() && next.Before(until); last, next = next, s.Next(next) {
			if rapid.IntRange(0, 9).Draw(t, "again") == 0 {
				written = next.Add(-1)
			}
			if got := s.Follow(next, last, written, false); !got.Equal(next) {
				t.Fatalf("%s became %s; %s was decided last, the job written at %s", next, got, last, written)
			}
		}
	})
}

func TestFollow(t *testing.T) {
	at := func(text string) time.Time {
		if text == "" {
			return time.Time{}
		}
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	for name, c := range map[string]struct {
		spec                      Spec
		next, last, written, want string
	}{
		"nothing changed": {
			Spec{Text: "0 9 * * *", Zone: "Europe/Berlin"},
			"2026-12-02T08:00:00Z", "2026-12-01T08:00:00Z", "2026-11-01T10:00:00Z", "2026-12-02T08:00:00Z"},
		"no zone could change it": {
			Spec{Text: "@every 7m", Anchor: at("2026-12-01T00:00:00Z").UnixNano()},
			"2026-12-01T07:07:00Z", "2026-12-01T07:00:00Z", "2026-12-01T00:00:00Z", "2026-12-01T07:07:00Z"},
		"an hour earlier": {
			Spec{Text: "0 9 * * *", Zone: "America/Vancouver"},
			"2026-12-02T17:00:00Z", "2026-12-01T17:00:00Z", "2026-11-01T10:00:00Z", "2026-12-02T16:00:00Z"},
		"an hour earlier, where another run has just been at that moment": {
			Spec{Text: "0 9,10 * * *", Zone: "America/Vancouver"},
			"2026-12-02T18:00:00Z", "2026-12-02T17:00:00Z", "2026-11-01T10:00:00Z", "2026-12-03T16:00:00Z"},
		"a job that never ran owes nothing of before it was there": {
			Spec{Text: "0 9 * * *", Zone: "America/Vancouver"},
			"2026-12-02T17:00:00Z", "", "2026-12-02T16:30:00Z", "2026-12-03T16:00:00Z"},
		"another zone altogether": {
			Spec{Text: "0 9 * * *", Zone: "Asia/Tokyo"},
			"2026-12-02T09:00:00Z", "2026-12-01T09:00:00Z", "2026-11-01T10:00:00Z", "2026-12-02T00:00:00Z"},
		"it is over": {
			Spec{Text: "0 9 * * *", ExpiresAt: at("2026-12-01T08:00:00Z").UnixNano()},
			"2026-12-02T07:00:00Z", "2026-12-01T07:00:00Z", "2026-11-01T10:00:00Z", ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := mustParse(t, c.spec).Follow(at(c.next), at(c.last), at(c.written), false)
			if !got.Equal(at(c.want)) {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
}

// A leader that takes over halfway calls Follow for jobs that were already moved, even to a
// different zone.
func TestFollowIsIdempotent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		hours := rapid.SliceOfNDistinct(rapid.IntRange(0, 23), 1, 4, rapid.ID).Draw(t, "hours")
		zones := rapid.SampledFrom([]string{
			"Europe/Berlin", "Europe/Helsinki", "Europe/Moscow", "Asia/Tokyo",
			"Asia/Kolkata", "America/New_York", "UTC",
		})
		spec := Spec{Text: "0 " + strings.Trim(strings.Join(strings.Fields(fmt.Sprint(hours)), ","), "[]") + " * * *"}
		in := func(zone string) *Schedule { spec.Zone = zone; return mustParse(t, spec) }
		former, newer := in(zones.Draw(t, "from")), in(zones.Draw(t, "to"))
		written := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		last := former.Next(written.AddDate(0, 0, rapid.IntRange(1, 360).Draw(t, "day")))
		moved := newer.Follow(former.Next(last), last, written, false)
		if again := newer.Follow(moved, last, written, true); !again.Equal(moved) {
			t.Fatalf("%v: %s was decided, then %s was next, which became %s and then %s",
				spec.Text, last, former.Next(last), moved, again)
		}
	})
}
