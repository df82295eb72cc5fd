package search

import (
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// The lines that withDates draws from. Each {a|b} stands for one of its alternatives. Runs last at least two minutes, so all cross midnight.
var (
	startLine    = "starts 2026-01-05T23:{59:00|59:30|58:30}Z"
	calendarLine = `calendar closed {01-05|01-06|2026-01-03..2026-01-05|"SAT,SUN", 01-07}`
	datedJobs    = []string{
		`job evening cron "{45|40,50,59} 59 23 * * *"`,
		`job night cron "{0|0,20,40|*/10} 0 0 * * *"`,
		`job often cron "{*/5|*/20|0} * * * * *"`,
	}
	dateOptions = []string{
		"days {except closed|only closed|except closed instead next|except closed instead previous|only MON-FRI except closed}",
		"for-date {previous|next}", "waits for {job1|evening|night on always|evening and job1 on failure}", "finish-by 00:0{0:20|0:45|1|2}", "scope shop",
	}
	pauseLine = `pause hold {from 20s until 50s|from 45s until 100s|from 1m|cron "*/30 * * * * *" for 12s|cron "0 * * * * *" for 20s days except closed} ` +
		"{members role={web|db}|{|jobs job*|jobs night, often|scope shop} {|missed skip|missed once|missed all}}"
	dateSteps = []string{
		"{put " + calendarLine + "|put calendar closed 12-25|delete calendar closed}",
		"{resume pause hold|resume pause hold missed skip|resume pause hold missed all|delete pause hold|put " + pauseLine + "}",
		"put " + strings.Replace(pauseLine, "hold", "extra", 1),
		"run {job1|evening|night} date 2026-01-0{4|5|6}",
		"backfill {evening|night|night, evening} dates 2026-01-0{1|3}..2026-01-0{4|5} {||latest-first|parallel 2}",
		"cancel backfill {evening|night} {|running}",
	}
)

// withDates returns s with calendars, pauses, dates and backfills, or nil if the drawn lines do not fit together.
func (m *mutator) withDates(s *scenario.Scenario) *scenario.Scenario {
	lines := []string{string(scenario.Print(s)), m.expand(startLine), m.expand(calendarLine), m.expand(pauseLine)}
	for _, job := range datedJobs {
		job += m.options(2, jobOptions)
		for _, option := range dateOptions {
			if m.below(3) == 0 {
				job += " " + option
			}
		}
		lines = append(lines, m.expand(job))
	}
	for _, step := range dateSteps {
		if m.half() {
			lines = append(lines, m.expand("at {5s..2m|55s..65s|firing night|3rd finishing|2nd electing} "+step))
		}
	}
	dated, err := scenario.Parse(s.Name, []byte(strings.Join(lines, "\n")))
	if err != nil {
		return nil
	}
	return dated
}

var alternatives = regexp.MustCompile(`\{[^{}]*\}`)

// expand replaces each {a|b} in text by one of its alternatives, the innermost first.
func (m *mutator) expand(text string) string {
	for alternatives.MatchString(text) {
		text = alternatives.ReplaceAllStringFunc(text, func(group string) string { return one(m, strings.Split(group[1:len(group)-1], "|")) })
	}
	return text
}
