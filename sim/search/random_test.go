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

	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/netsim"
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

// undrawn are the fields of the language that no scenario without faults has: those are small.
var undrawn = []string{"Times"}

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
	sharesOf(1000, Faultless, func(s *scenario.Scenario, has func(string, bool)) {
		if len(s.Faults)+len(s.Clients) > 0 || len(s.Jobs) < 2 || len(s.Jobs) > 7 {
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
				if !restores { // those come with their faults
					has(string(verb), step.Verb == verb)
				}
			}
		}
	}).wantAtLeast(t, 1)
}

func TestRandomDrawsEveryFaultAndTopic(t *testing.T) {
	sharesOf(1500, Random, func(s *scenario.Scenario, has func(string, bool)) {
		for _, topic := range slices.Concat(features, troubles) {
			has("the topic "+topic.name, strings.Contains(s.About, topic.name))
		}
		fields(s.Cluster, has)
		verbs := append(scenario.FaultVerbs(),
			scenario.DropLinks, scenario.Remove, scenario.Lie, scenario.Restore, scenario.Rebuild, scenario.Swarm,
			scenario.Diverge, scenario.Clone, scenario.Drain)
		verbs = slices.DeleteFunc(verbs, func(v scenario.Verb) bool { return v == scenario.Upgrade }) // it is only a stop
		for _, f := range s.Faults {
			for _, verb := range verbs {
				has(string(verb), f.Verb == verb)
			}
			for _, event := range slices.Concat(jobEvents, serverEvents) {
				has(string(event), f.When.Event == event)
			}
			has("a member that was just granted a lease",
				f.When.Event == scenario.Leasing && slices.Contains(f.Targets, scenario.ThatMember))
			has("the member that runs a job", strings.Contains(f.String(), "runner of "))
		}
	}).wantAtLeast(t, 1)
}

// Invalid scenarios are drawn again without a word, so a mistake in a template would only make its topic rare.
func TestEachTemplateGivesValidScenarios(t *testing.T) {
	all := slices.Concat(features, troubles)
	for _, subject := range all {
		for _, name := range slices.Concat(subject.needs, subject.excludes) {
			if !slices.Contains(names(all), name) {
				t.Errorf("%s names the unknown topic %s", subject.name, name)
			}
		}
		for _, action := range slices.Concat(subject.steps, subject.faults, subject.plots) {
			if err := tryAction(subject, action); err != nil {
				t.Errorf("%s: %s: %v", subject.name, action.text, err)
			}
		}
	}
}

// tryAction adds a step or fault to scenarios of its topic until one is valid, and returns the last error otherwise.
func tryAction(subject *topic, action template) error {
	m := &mutator{chance: netsim.Stream(1, action.text)}
	err := errors.New("it fits no job")
	for tries := 0; tries < 200 && err != nil; {
		topics := m.selectTopics(true)
		if !slices.Contains(topics.all, subject) {
			continue
		}
		tries++
		w := m.drawWorkload(topics, true)
		before := len(w.lines)
		w.addAction(subject, action)
		if len(w.lines) > before {
			err = w.build("try")
		}
	}
	return err
}

func TestASearchVariesTheScenarioThatReachedANewDecision(t *testing.T) {
	run := func() (made []string) {
		s := NewRandom(40, script.CheckJobs)
		for _, c := range s.Next(4) {
			if c.Seed == 41 {
				s.Learn(c, Seen{Decisions: []string{"store/fire.go:7"}})
			} else if c.Seed > 41 && s.Learn(c, Seen{Decisions: []string{"store/fire.go:7"}}) > 0 {
				t.Errorf("a known decision is new with seed %d", c.Seed)
			}
		}
		for _, c := range s.Next(40) {
			if c.Made != "" && c.Scenario.Name != "random-41-guided" {
				t.Errorf("%s was varied", c.Scenario.Name)
			}
			made = append(made, string(scenario.Print(c.Scenario)))
		}
		return made
	}
	made := run()
	if !slices.Equal(made, run()) {
		t.Error("two equal searches differ")
	}
	if !strings.Contains(strings.Join(made, ""), "last: more of ") {
		t.Error("no variant has another step of its topics")
	}
}

func TestRandomStartsAtAnyDateInAnyZone(t *testing.T) {
	sharesOf(400, Random, func(s *scenario.Scenario, has func(string, bool)) {
		zone, err := schedule.LoadZone(s.Zone)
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
	zone, err := schedule.LoadZone("America/Havana")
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
