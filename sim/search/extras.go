package search

import (
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// extras are lines that are added to a random scenario. Each {a|b} in them stands for one of its alternatives.
type extras struct {
	stream  string // of random numbers, so that the rest of the scenario does not depend on these lines
	always  []string
	jobs    []string
	options []string // each is given to a third of the jobs
	steps   []string // each is taken in half of the scenarios
	times   string   // of a step, which replaces STEP
}

const (
	calendarLine = `calendar closed {01-05|01-06|2026-01-03..2026-01-05|"SAT,SUN", 01-07}`
	pauseLine    = `pause hold {from 20s until 50s|from 45s until 100s|from 1m|cron "*/30 * * * * *" for 12s|cron "0 * * * * *" for 20s days except closed} ` +
		"{members role={web|db}|{|jobs job*|jobs night, often|scope shop} {|missed skip|missed once|missed all}}"
)

// dateLines are calendars, pauses, dates and backfills. Runs last at least two minutes, so all of these cross midnight.
var dateLines = extras{
	stream: "random/dates",
	always: []string{"starts 2026-01-05T23:{59:00|59:30|58:30}Z", calendarLine, pauseLine},
	jobs: []string{
		`job evening cron "{45|40,50,59} 59 23 * * *"`,
		`job night cron "{0|0,20,40|*/10} 0 0 * * *"`,
		`job often cron "{*/5|*/20|0} * * * * *"`,
	},
	options: []string{
		"days {except closed|only closed|except closed instead next|except closed instead previous|only MON-FRI except closed}",
		"for-date {previous|next}", "waits for {job1|evening|night on always|evening and job1 on failure}", "finish-by 00:0{0:20|0:45|1|2}", "scope shop",
	},
	steps: []string{
		"{put " + calendarLine + "|put calendar closed 12-25|delete calendar closed}",
		"{resume pause hold|resume pause hold missed skip|resume pause hold missed all|delete pause hold|put " + pauseLine + "}",
		"put " + strings.Replace(pauseLine, "hold", "extra", 1),
		"run {job1|evening|night} date 2026-01-0{4|5|6}",
		"backfill {evening|night|night, evening} dates 2026-01-0{1|3}..2026-01-0{4|5} {||latest-first|parallel 2}",
		"cancel backfill {evening|night} {|running}",
	},
	times: "at {5s..2m|55s..65s|firing night|3rd finishing|2nd electing} STEP",
}

// runLines are parameters, results, bookings, repairs, resources, files and messages.
var runLines = extras{
	stream: "random/runs",
	always: []string{"resource db capacity {1|2|4}"},
	jobs: []string{
		"job source {every 10s|every 30s|manually} params n=0, path=none results rows",
		"job sink {after source|after source on always|needs source and job1 on always} params n=1, rows=0, sum{=0|=0|} from source.rows",
		"job booked manually params n",
	},
	options: []string{"uses {db=1|db=1|db=2|slots=2|db=1 slots=2}", "pause-after {1|3}", "{watches /in/*|listens topic}"},
	steps: []string{
		"run {booked|source} {key k|key k-*|key k-* due 90s|key k due 1m|} with n=*",
		"run booked key b-* {|due 100s} with n=*",
		"cancel booking booked key {k|k-1|b-1|b-2}",
		"repair {source|sink|job1} {||done|done with rows=0}",
		"put resource db capacity {0|1|4}",
		"put file /in/{a|a-*} on m1 {|takes 8s}",
		"put message topic with n=*",
	},
	times: "{at 5s..2m STEP|at 3rd finishing STEP|at 10s..100s STEP every {3s|20s}|about every 30s STEP}",
}

const scopeLine = "scope shop {|members role=web|members server=true} run-as {any|shop|shop, admin}"

// scopeLines are scopes and their users. The jobs of dateLines may be in the scope too.
var scopeLines = extras{
	stream: "random/scopes",
	always: []string{"users m1 as {shop|shop, admin}", "{|users m2 as shop, admin|users m2, m3 as shop|users m2, m4 as admin}", scopeLine},
	jobs:   []string{"job orders {every 5s|every 20s|after job1 on always} scope shop {||su admin}"},
	steps:  []string{"put " + scopeLine, "run orders"},
	times:  "at {5s..2m|firing orders|3rd assigning|2nd electing} STEP",
}

// pingLines are a job elsewhere and its pings, which come on time, at any time or never.
var pingLines = extras{
	stream: "random/pings",
	always: []string{
		`job remote cron "{*/20|0|7,37} * * * * *" elsewhere {|start-deadline 8s|start-deadline 1m} {|deadline 15s} {|slow-after 10s|notify-on failure} {||history 1}`,
	},
	jobs:  []string{"job local after remote on {success|failure|always}"},
	steps: []string{"ping remote start {|rid r-*}", "ping remote {|exit 3} {|rid r-*}", "ping remote {|log}", "{run|cancel|toggle} remote"},
	times: "{at 20s..2m STEP every {20s|30s|1m}|at {5s..2m|firing remote} STEP|about every 30s STEP}",
}

// maxDraws limits the tries for a check that accepts none of the lines. Others accept about one draw in five.
const maxDraws = 100

// addTo returns s with some of the lines, which pass check. For half of the salts it returns s.
func (e extras) addTo(s *scenario.Scenario, salt uint64, check func(*scenario.Scenario) error) *scenario.Scenario {
	m := &mutator{chance: netsim.Stream(salt, e.stream)}
	if m.half() {
		return s
	}
	for range maxDraws {
		if more, err := scenario.Parse(s.Name, append(scenario.Print(s), e.draw(m)...)); err == nil && check(more) == nil {
			return more
		}
	}
	return s
}

func (e extras) draw(m *mutator) (text string) {
	add := func(line string) { text += "\n" + m.expand(line) }
	for _, line := range e.always {
		add(line)
	}
	for _, job := range e.jobs {
		job += m.options(2, jobOptions)
		for _, option := range e.options {
			if m.below(3) == 0 {
				job += " " + option
			}
		}
		add(job)
	}
	for _, step := range e.steps {
		if m.half() {
			add(strings.ReplaceAll(e.times, "STEP", step))
		}
	}
	return text
}

var alternatives = regexp.MustCompile(`\{[^{}]*\}`)

// expand replaces each {a|b} in text by one of its alternatives, the innermost first.
func (m *mutator) expand(text string) string {
	for alternatives.MatchString(text) {
		text = alternatives.ReplaceAllStringFunc(text, func(group string) string { return one(m, strings.Split(group[1:len(group)-1], "|")) })
	}
	return text
}
