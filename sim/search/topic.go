package search

import (
	"regexp"
	"slices"
)

// topic is a group of features or faults that a scenario uses or leaves out together, so that each is also tested
// undisturbed by the others (Groce and others, Swarm Testing, 2012).
//
// Its texts are templates for lines of a scenario. In them,
//
//	{a|b}       is one of the alternatives
//	<date -1d>  is a time near the occasion; see [occasion.write]
//	<job>       is the job that the template is for, and <line> its definition
//	<edited>    is that definition with a change
//	<first>     and <second> are two jobs above it
//	<from>      may be another parameter, from the results of its parent
//	<any>       is any job, <member> any member, and <last> the last one
//	<now>       is a random time of the run, and <end> its end
//	<soon>      is up to 15 s after <now>, and <later> up to 45 s
//	" // "      begins another line
type topic struct {
	name     string
	percent  int      // of the scenarios that are about something else
	weight   int      // how often it is what a scenario is about, relative to the others
	excludes []string // topics that the model cannot combine it with
	needs    []string // topics that come with it if the scenario is about it
	worker   bool     // the cluster needs one

	settings []string // of the cluster
	lines    []string
	roles    []role // jobs that are sure to use it, if the scenario is about it
	options  []template
	steps    []template
	faults   []template // left out of scenarios without faults

	// Faults that would disturb each other. A scenario has one of them, and their percents are weights.
	plots []template
}

// role is a job that a topic brings. Its <first> is the role before it, and its <second> the one before that.
type role struct {
	kind    string
	options []string // in place of other options with the same keywords
}

// template is an option of a job, a step or a fault.
type template struct {
	percent int                                        // of the jobs or scenarios that it fits
	fits    interface{ MatchString(line string) bool } // the line of the job, from its name on
	text    string
}

// unless fits the lines that match its first expression and not its second.
type unless [2]*regexp.Regexp

func (u unless) MatchString(line string) bool {
	return u[0].MatchString(line) && !u[1].MatchString(line)
}

// having fits the jobs with an option that begins with these words.
func having(words string) *regexp.Regexp { return regexp.MustCompile(` ` + words + `\b`) }

// The jobs that a template can fit. A job is named after its kind of schedule.
var (
	anyJob     = regexp.MustCompile(``)
	localJob   = regexp.MustCompile(`^(often|long|daily|once|boot|manual|child|next|join)`)
	oftenJob   = regexp.MustCompile(`^(often|long)`)
	longJob    = regexp.MustCompile(`^long`)
	remoteJob  = regexp.MustCompile(`^remote`)
	dailyJob   = regexp.MustCompile(`^daily`)
	timedJob   = regexp.MustCompile(`^(often|daily|once|remote)`)
	cronJob    = regexp.MustCompile(`^\w+ cron "[^@]`)
	childJob   = regexp.MustCompile(`^(child|next|join)`)
	waitingJob = regexp.MustCompile(`^(daily|often|child)[2-9]`)
	datedJob   = regexp.MustCompile(`^(daily|child|next|join|remote)`)
	failingJob = having("fails")
	valuedJob  = having("params n")
	severalJob = regexp.MustCompile(` everywhere|web:2`)
	fanOutJob  = regexp.MustCompile(` everywhere|web:2| each `)
)

// selection is the topics of one scenario.
type selection struct {
	subjects []*topic // what it is about: they bring their jobs, and more of their steps
	all      []*topic // in the order of the tables
}

// selectTopics draws what a scenario is about, and which other topics it uses. Without faults it is about two
// features, or one. With faults it is about one feature and one kind of fault.
func (m *mutator) selectTopics(faulty bool) selection {
	known, second := features, features
	if faulty {
		known, second = slices.Concat(features, troubles), troubles
	}
	var used []*topic
	use := func(t *topic) {
		if !slices.ContainsFunc(used, t.conflicts) {
			used = append(used, t)
		}
	}
	weight := func(t *topic) int { return t.weight }
	use(weighted(m, second, weight))
	use(weighted(m, features, weight))
	s := selection{subjects: slices.Clone(used)}
	density := one(m, []int{20, 50, 100})
	for _, t := range known {
		needed := slices.ContainsFunc(s.subjects, func(by *topic) bool { return slices.Contains(by.needs, t.name) })
		if needed || t.percent == 100 || m.percent(t.percent*density/100) {
			use(t)
		}
		if slices.Contains(used, t) {
			s.all = append(s.all, t)
		}
	}
	return s
}

// conflicts reports whether t cannot be added to a scenario that has other.
func (t *topic) conflicts(other *topic) bool {
	return t == other || slices.Contains(t.excludes, other.name) || slices.Contains(other.excludes, t.name)
}

// weighted draws an element of a list by its weight, a small number.
func weighted[T any](m *mutator, among []T, weight func(T) int) T {
	var lots []T
	for _, element := range among {
		lots = append(lots, slices.Repeat([]T{element}, weight(element))...)
	}
	return one(m, lots)
}

func names(topics []*topic) (all []string) {
	for _, t := range topics {
		all = append(all, t.name)
	}
	return all
}
