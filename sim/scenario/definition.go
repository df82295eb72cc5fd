package scenario

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Definition is a calendar, a named pause, a resource or a scope. Its dates, patterns, zone and cron expression are not
// validated here.
type Definition struct {
	Kind DefinitionKind
	Name string

	Dates    []string // of a calendar; at least one
	Capacity int      // of a resource
	RunAs    []string // of a scope, which also has Members
	Runs     int      // of a scope: its quota of runs; 0: none

	MaxJobs, MaxBookings, MaxTokens int // its other quotas

	// When a pause is in force: from From to Until, or for For from each time of Cron.

	From  time.Duration // after the start of the run
	Until time.Duration // after the start of the run; 0: it does not end
	Cron  string
	For   time.Duration
	Zone  string
	Days  Days

	// What a pause holds; with none of the three, all jobs.

	Jobs    []string // patterns
	Scope   string
	Members []Place // tags, without numbers

	Missed Misfire // "": the policy of each job
	Holds  Holds   // "": all

	Line int
}

// DefinitionKind is the kind of a definition.
type DefinitionKind string

// The kinds of definitions.
const (
	KindCalendar DefinitionKind = "calendar"
	KindPause    DefinitionKind = "pause"
	KindResource DefinitionKind = "resource"
	KindScope    DefinitionKind = "scope"
)

// Days restricts a schedule to some days. Each entry is the name of a calendar, or dates as in a calendar.
type Days struct {
	Only, Except []string
	Instead      Shift // "": an excluded due time is skipped
}

// Shift is the direction in which a date moves.
type Shift string

// The shifts.
const (
	Previous Shift = "previous"
	Next     Shift = "next"
)

var shifts = vocabulary[Shift]{kind: "direction", words: []Shift{Previous, Next}}

// Backfill asks for the past due times of some jobs.
type Backfill struct {
	Jobs        []string
	From, To    string // dates such as 2026-01-05, both included
	Parallel    int
	LatestFirst bool

	StopOnFailure bool
}

// define returns the reader of a line that begins with a kind of definition.
func define(kind DefinitionKind) func(*parser, *line) {
	return func(p *parser, l *line) { p.s.Definitions = append(p.s.Definitions, readDefinition(l, kind)) }
}

// readDefinition reads a definition from its name on.
func readDefinition(l *line, kind DefinitionKind) Definition {
	d := Definition{Kind: kind, Name: l.definitionName(kind), Line: l.no}
	if kind == KindCalendar {
		d.Dates = l.entries("a date (such as 2026-01-06)")
		return d
	}
	if kind == KindResource {
		l.expect("capacity")
		d.Capacity = l.count("a capacity", 0)
		return d
	}
	if kind == KindScope {
		readKnownOptions(l, scopeOptions, &d)
		if hasArgument(l) {
			l.fail(unknownOption(l.ahead(0), "scope "+d.Name, scopeOptions))
		}
		return d
	}
	if d.Name == scheduler || isReservedTarget(Target(d.Name)) {
		l.fail(needsTime(string(Pause)))
	}
	readAtLeastOne(l, "pause "+d.Name, pauseOptions, &d)
	return d
}

// isReservedTarget reports whether no pause can be named like t. Released scenarios can use the newer words.
func isReservedTarget(t Target) bool {
	newer := t == aWorker || t.Aimed()
	return t == AnAgent || t.Member() > 0 || (targets.has(string(t)) && !newer)
}

func (l *line) definitionName(kind DefinitionKind) string {
	name := l.name("the name of " + article(string(kind)))
	if followsJob(name) {
		l.failf("%s cannot be called %q: lines would be ambiguous", article(string(kind)), name)
	}
	return name
}

// followsJob reports whether word can follow the name of a job in a step. It distinguishes "put calendar every 5s",
// which writes a job called calendar, from "put calendar holidays 12-25".
func followsJob(word string) bool {
	return scheduleWords.has(word) || slices.Contains(clauseWords, word)
}

// entries reads a list of words or strings.
func (l *line) entries(what string) []string {
	return list(l, func() string {
		if l.ahead(0) == "" {
			return l.text(what)
		}
		return l.word(what)
	})
}

func showEntries(entries []string) string {
	texts := slices.Clone(entries)
	for i, text := range texts {
		if strings.ContainsFunc(text, endsWord) {
			texts[i] = quoteString(text)
		}
	}
	return join(texts)
}

// entryList is an option whose value is a list of words or strings.
func entryList[T any](word, what string, at func(*T) *[]string) option[T] {
	return several(word, at, func(l *line) []string { return l.entries(what) }, showEntries)
}

var dayOptions = []option[Days]{
	entryList("only", "a calendar or a date", func(d *Days) *[]string { return &d.Only }),
	entryList("except", "a calendar or a date", func(d *Days) *[]string { return &d.Except }),
	choice("instead", shifts, func(d *Days) *Shift { return &d.Instead }),
}

// days is the option of jobs and pauses that restricts their days.
func days[T any](at func(*T) *Days) option[T] {
	return option[T]{
		word: "days",
		read: func(l *line, t *T) {
			readKnownOptions(l, dayOptions, at(t))
			if at(t).Only == nil && at(t).Except == nil {
				l.fail(`days needs "only" or "except", such as: days except "SAT,SUN", holidays instead next`)
			}
		},
		format: func(t *T) (string, bool) {
			return showOptions(dayOptions, at(t)), len(at(t).Only)+len(at(t).Except) > 0
		},
	}
}

// Holds is what a pause holds back.
type Holds string

// The values of Holds.
const (
	HoldsAll Holds = "all"
	HoldsDue Holds = "due" // due times and bookings, but no runs
)

var holdsWords = vocabulary[Holds]{kind: "kind of hold", words: []Holds{HoldsAll, HoldsDue}}

var pauseOptions = []option[Definition]{
	scalar("from", func(d *Definition) *time.Duration { return &d.From }, (*line).moment, formatDuration),
	duration("until", func(d *Definition) *time.Duration { return &d.Until }),
	scalar("cron", func(d *Definition) *string { return &d.Cron }, (*line).cron, quoteString),
	duration("for", func(d *Definition) *time.Duration { return &d.For }),
	zone(func(d *Definition) *string { return &d.Zone }),
	days(func(d *Definition) *Days { return &d.Days }),
	entryList("jobs", "a job or a pattern (such as tick-*)", func(d *Definition) *[]string { return &d.Jobs }),
	plain("scope", "a scope", func(d *Definition) *string { return &d.Scope }),
	places("members", (*line).tagPair, func(d *Definition) *[]Place { return &d.Members }),
	choice("missed", misfires, func(d *Definition) *Misfire { return &d.Missed }),
	choice("holds", holdsWords, func(d *Definition) *Holds { return &d.Holds }),
}

var scopeOptions = []option[Definition]{
	places("members", (*line).tagPair, func(d *Definition) *[]Place { return &d.Members }),
	entryList("run-as", "a user", func(d *Definition) *[]string { return &d.RunAs }),
	number("runs", "a number of runs", func(d *Definition) *int { return &d.Runs }),
	number("jobs", "a number of jobs", func(d *Definition) *int { return &d.MaxJobs }),
	number("bookings", "a number of bookings", func(d *Definition) *int { return &d.MaxBookings }),
	number("tokens", "a number of tokens", func(d *Definition) *int { return &d.MaxTokens }),
}

// String writes d as a scenario does: calendar holidays 12-25, 12-26.
func (d Definition) String() string { return strings.Join(d.row(), " ") }

func (d Definition) row() row {
	rest := showEntries(d.Dates) + showOptions(pauseOptions, &d)
	if d.Kind == KindResource {
		rest = fmt.Sprint("capacity ", d.Capacity)
	} else if d.Kind == KindScope {
		rest = showOptions(scopeOptions, &d)
	} else if rest == "" {
		rest = "from 0s"
	}
	return row{string(d.Kind) + " " + d.Name, rest}
}

var backfillOptions = []option[Backfill]{
	number("parallel", "a number of executions", func(b *Backfill) *int { return &b.Parallel }),
	bare("latest-first", func(b *Backfill) *bool { return &b.LatestFirst }),
	bare("stop-on-failure", func(b *Backfill) *bool { return &b.StopOnFailure }),
}

func readBackfill(l *line) Backfill {
	b := Backfill{Jobs: l.jobNames()}
	l.expect("dates")
	dates := l.word("a range of dates (such as 2026-01-01..2026-01-03)")
	from, to, found := strings.Cut(dates, "..")
	if !found {
		to = from
	}
	b.From, b.To = l.checkDate(from), l.checkDate(to)
	if to < from {
		l.failf("range %s runs backwards; write %s..%s", quote(dates), to, from)
	}
	readKnownOptions(l, backfillOptions, &b)
	return b
}

func (b Backfill) what() string {
	return strings.TrimSpace(fmt.Sprintf("%s dates %s..%s %s",
		join(b.Jobs), b.From, b.To, showOptions(backfillOptions, &b)))
}

// checkDate returns text, and fails unless it is a date.
func (l *line) checkDate(text string) string {
	if _, err := time.Parse(time.DateOnly, text); err != nil {
		l.failf("%s is not a date (such as 2026-01-05)", quote(text))
	}
	return text
}

// Defines reports whether s writes its Definition.
func (s Step) Defines() bool { return s.Verb == StepPut+" "+StepVerb(s.Definition.Kind) }

// definitions checks that no definition is on two lines, and that steps refer only to definitions that exist
// at some time.
func (c *checker) definitions() {
	lines := map[string]int{}
	for _, d := range c.s.Definitions {
		if before, found := lines[d.row()[0]]; found {
			c.failf(d.Line, "%s %s is already defined on line %d", d.Kind, d.Name, before)
		}
		lines[d.row()[0]] = d.Line
	}
	for _, st := range c.s.Steps {
		if st.Defines() {
			lines[st.Definition.row()[0]] = st.Line
		}
	}
	for _, st := range c.s.Steps {
		d := st.Definition
		if _, found := lines[d.row()[0]]; !found && d.Kind != "" {
			c.failf(st.Line, "there is no %s %s; define it on a line that begins with %[1]s", d.Kind, quote(d.Name))
		}
	}
}
