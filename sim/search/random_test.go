package search

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// shares counts in how many scenarios each thing occurs.
type shares struct {
	of     int
	counts map[string]int
}

func sharesOf(
	salts int,
	draw func(uint64, func(*scenario.Scenario) error) *scenario.Scenario,
	things func(s *scenario.Scenario, has func(string, bool)),
) shares {
	all := shares{salts, map[string]int{}}
	for salt := range uint64(salts) {
		found := map[string]bool{}
		things(draw(salt, script.CheckJobs), func(thing string, ok bool) { found[thing] = found[thing] || ok })
		for thing, ok := range found {
			n := all.counts[thing]
			if ok {
				n++
			}
			all.counts[thing] = n
		}
	}
	return all
}

func (s shares) wantAtLeast(t *testing.T, percent int) {
	t.Helper()
	for thing, n := range s.counts {
		if 100*n < percent*s.of {
			t.Errorf("%s is in %d of %d scenarios, want %d%%", thing, n, s.of, percent)
		}
	}
}

// undrawn are the fields and verbs that only written scenarios have, such as scenarios/swarm-pipelines. To draw them
// would change the scenario of every salt.
var undrawn = []string{
	"Times", "Runs", "Canary", "StopAfterPercent", "MemberOf", "Approval", "Items", "Skip", "By", "approve", "reject",
}

// fields reports each field of a struct, and whether it is set.
func fields(of any, has func(string, bool)) {
	v := reflect.ValueOf(of)
	for i := range v.NumField() {
		if name := v.Type().Field(i).Name; !slices.Contains(undrawn, name) {
			has(v.Type().Name()+"."+name, !v.Field(i).IsZero())
		}
	}
}

func TestFaultlessDrawsEveryOptionAndStep(t *testing.T) {
	sharesOf(400, Faultless, func(s *scenario.Scenario, has func(string, bool)) {
		if len(s.Faults)+len(s.Clients) > 0 || len(s.Jobs) < 3 || len(s.Jobs) > 7 {
			t.Errorf("too much or too little:\n%s", scenario.Print(s))
		}
		for _, j := range s.Jobs {
			fields(j, has)
			fields(j.Schedule, has)
			fields(j.Backoff, has)
			fields(j.Days, has)
			has(
				"a back-off that grows",
				j.Retries >= 2 && j.Backoff.Factor != 1000 && (j.FailsFirst >= 2 || j.Fails == scenario.Always),
			)
			has("a join of any", j.Schedule.Join == scenario.JoinAny)
			has("several resources", len(j.Uses) > 1)
			has("waiting with resources", len(j.WaitsFor) > 0 && len(j.Uses) > 0)
		}
		for _, d := range s.Definitions {
			fields(d, has)
		}
		for _, step := range s.Steps {
			fields(step, has)
			fields(step.Backfill, has)
			for _, verb := range scenario.StepVerbs() {
				restores := (&scenario.Scenario{Steps: []scenario.Step{{Verb: verb}}}).UsesRestores()
				if !restores && !slices.Contains(undrawn, string(verb)) { // scenarios/swarm-restore has the former
					has(string(verb), step.Verb == verb)
				}
			}
		}
	}).wantAtLeast(t, 3)
}

func TestRandomStartsAtAnyDateInAnyZone(t *testing.T) {
	sharesOf(400, Random, func(s *scenario.Scenario, has func(string, bool)) {
		zone, err := orrery.LoadZone(s.Zone)
		if err != nil {
			t.Fatal(err)
		}
		from, to := s.Starts.In(zone), s.Starts.Add(s.Lasts).In(zone)
		_, before := from.Zone()
		_, after := to.Zone()
		has("the start of DST", after > before)
		has("the end of DST", after < before)
		has("a new year", from.Year() != to.Year())
		has("a new month", from.Month() != to.Month() && from.Year() == to.Year())
		has("29 February", from.Format("01-02") == "02-29" || to.Format("01-02") == "02-29")
		has("no midnight", from.Day() == to.Day())
		for _, name := range zones {
			has(name, s.Zone == name)
		}
		for month := range time.December {
			has(fmt.Sprint(month+1), from.Month() == month+1)
		}
		for _, syntax := range []string{" L-", " LW", " W#", "W * *", "L\"", " ? ", "; "} {
			has(syntax, strings.Contains(string(scenario.Print(s)), syntax))
		}
	}).wantAtLeast(t, 2)
}

func TestAnOccasionIsWrittenAsCronReadsIt(t *testing.T) {
	zone, err := orrery.LoadZone("America/Havana")
	if err != nil {
		t.Fatal(err)
	}
	o := occasion{at: nextChange(startOfDay(2024, time.January, 1, zone)), after: time.Minute} // DST skips midnight
	for variable, want := range map[string]string{
		"date 0d": "2024-03-10", "date -1s": "2024-03-09", "minute 0s": "0 01",
		"old-minute 20m": "20 00", "time -10s": "50s", "nth-weekday 0d": "SUN#2",
		"last-weekday 1d": "1L", "from-last 0d": "L-21", "from-last 21d": "L",
		"nth-workday 1d": "W#7", "from-last-workday 18d": "LW-1",
	} {
		form, offset, _ := strings.Cut(variable, " ")
		if got := o.write(form, offset); got != want {
			t.Errorf("<%s> is %s, want %s", variable, got, want)
		}
	}
	if start := startOfDay(2024, time.March, 10, zone); !start.Equal(o.at) {
		t.Errorf("the day starts at %s, want %s", start, o.at)
	}
}

func TestRandomIsRepeatableAndPassesTheCheck(t *testing.T) {
	check := func(s *scenario.Scenario) error {
		if s.UsesCompat() || s.UsesPings() || s.UsesScopes() || s.UsesTriggers() {
			return errors.New("only the model has that")
		}
		return script.CheckJobs(s)
	}
	for salt := range uint64(12) {
		s := Random(salt, check)
		err := check(s)
		if err != nil || !bytes.Equal(scenario.Print(s), scenario.Print(Random(salt, check))) ||
			(len(s.Faults) == 0) != (salt%3 == 0) {
			t.Errorf("salt %d: %v\n%s", salt, err, scenario.Print(s))
		}
	}
}
