package search

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// workload draws the text of a scenario: a few jobs that have the options of several topics at once, steps that use and
// edit them, and the topics' faults.
type workload struct {
	*mutator
	topics   selection
	faulty   bool
	members  scenario.Members
	lasts    time.Duration
	occasion occasion
	options  []template
	jobs     []*job
	lines    []string

	during   scenario.Range  // to which the times of steps are confined; zero: the whole run
	faultsAt []time.Duration // the times of further faults
}

// job is a job as its line is written.
type job struct {
	kind, name    string
	first, second string // jobs above it, if there are any
	root          string // the job that starts its chain, which may be itself
	schedule      string
	hangs         bool     // then every version has a time limit
	topic         *topic   // that brought it, or nil
	role          []string // the templates of its role
	own           []string // the options drawn from those
	options       []string // one for each of the workload's, or ""
}

func (j *job) String() string {
	words := slices.Concat([]string{j.name, j.schedule}, j.own, j.options)
	if j.hangs {
		words = append(words, "hangs 30%")
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

func (j *job) clone() *job {
	c := *j
	c.own = slices.Clone(j.own)
	c.options = slices.Clone(j.options)
	return &c
}

// repeats reports whether an option has a keyword with which one of the job's own begins.
func (j *job) repeats(option string) bool {
	words := strings.Fields(option)
	return slices.ContainsFunc(j.own, func(own string) bool {
		keyword, _, _ := strings.Cut(own, " ")
		return slices.Contains(words, keyword)
	})
}

// drawWorkload draws the lines of a scenario. They may be invalid, since some options exclude each other.
func (m *mutator) drawWorkload(topics selection, faulty bool) *workload {
	w := &workload{mutator: m, topics: topics, faulty: faulty, occasion: m.drawOccasion()}
	w.lasts = one(m, []time.Duration{2, 2, 2, 3, 3, 5}) * time.Minute
	w.drawMembers()
	w.addCluster()
	w.addJobs()
	for _, t := range topics.all {
		for _, line := range t.lines {
			w.add(line, nil)
		}
	}
	if slices.Contains(topics.subjects, pairs) {
		w.addPair()
		for _, t := range topics.subjects { // more might keep its run from getting into that state
			w.addActions(t)
		}
		return w
	}
	for _, t := range topics.all {
		w.addActions(t)
	}
	w.addEdits(m.below(5))
	return w
}

// drawMembers draws the size of the cluster. Most are small, because the cost of a run grows with it.
func (w *workload) drawMembers() {
	switch {
	case w.faulty:
		w.members.Servers = one(w.mutator, []int{1, 1, 1, 3, 3, 3, 3, 3, 3, 5})
	case w.rarely():
		w.members.Servers = 3
	default:
		w.members.Servers = 1
	}
	w.members.Agents = one(w.mutator, []int{0, 0, 1, 1, 2})
	if w.members.Servers == 1 || slices.ContainsFunc(w.topics.all, func(t *topic) bool { return t.worker }) {
		w.members.Agents++
	}
}

// addJobs adds the roles of what the scenario is about, and random jobs: three to seven in all.
func (w *workload) addJobs() {
	for _, t := range w.topics.all {
		w.options = append(w.options, t.options...)
	}
	for _, t := range w.topics.subjects {
		for _, r := range t.roles {
			w.addJob(w.cast(t, r))
		}
	}
	want := 3 + w.below(5)
	if slices.Contains(w.topics.subjects, pairs) {
		want = 1 + w.below(2)
	}
	for len(w.jobs) < want {
		w.addJob(w.drawJob())
	}
}

// cast returns the next job for a role.
func (w *workload) cast(t *topic, r role) *job {
	j := &job{kind: r.kind, topic: t, role: r.options}
	if n := len(w.jobs); n > 0 {
		j.first, j.second = w.jobs[n-1].name, w.jobs[max(n-2, 0)].name
	}
	if childJob.MatchString(j.kind) {
		j.root = w.jobs[len(w.jobs)-1].root
	}
	return j
}

func (w *workload) addCluster() {
	w.lines = append(
		w.lines,
		fmt.Sprintf("members %d servers, %d agents", w.members.Servers, w.members.Agents),
		fmt.Sprint("lasts ", w.lasts),
		"starts "+w.occasion.starts().Format(time.RFC3339),
		"zone "+w.occasion.at.Location().String(),
	)
	var settings []string
	for _, t := range w.topics.all {
		settings = append(settings, t.settings...)
	}
	if drawn := strings.TrimSpace(w.expand(strings.Join(settings, " "), nil)); drawn != "" {
		w.lines = append(w.lines, "cluster "+drawn)
	}
	scarce := w.percent(35)
	for _, name := range w.members.Names() {
		w.add("{|tag "+name+" role={web|web|db}|tag "+name+" role={web|web|db}}", nil)
		if scarce {
			w.add("slots "+name+" {1|2|2|3} {|gpu={1|2}}", nil)
		} else {
			w.add("{|slots "+name+" 16 gpu={1|2}}", nil)
		}
	}
}

// kinds are the kinds of jobs. The first job is of one of the first five.
var kinds = []string{
	"often", "daily", "often", "daily", "daily", "often", "once", "manual",
	"remote", "child", "child", "child", "join", "join", "join",
}

// drawJob draws the kind of the next job, and the jobs that it may refer to.
func (w *workload) drawJob() *job {
	if len(w.jobs) == 0 {
		return &job{kind: one(w.mutator, kinds[:5])}
	}
	first := one(w.mutator, w.jobs)
	j := &job{kind: one(w.mutator, kinds), first: first.name, second: one(w.mutator, w.jobs).name}
	if j.kind == "join" { // its parents must run from one root
		j.kind = "child"
		related := slices.DeleteFunc(slices.Clone(w.jobs), func(o *job) bool {
			return o == first || o.root != first.root
		})
		if len(related) > 0 {
			j.kind, j.second = "join", one(w.mutator, related).name
		}
	}
	if childJob.MatchString(j.kind) {
		j.root = first.root
	}
	return j
}

func (w *workload) addJob(j *job) {
	j.name = w.nextName(j) // its templates may use it
	j.hangs = j.kind != "remote" && j.topic == nil && w.percent(6)
	schedule := w.expand(schedules[j.kind], j)
	var own []string
	for _, option := range j.role {
		own = append(own, w.expand(option, j))
	}
	w.addJobAs(j, schedule, own)
}

// addJobAs names a job, and adds it with a schedule, its own options, and some more.
func (w *workload) addJobAs(j *job, schedule string, own []string) {
	j.name = w.nextName(j)
	j.root = cmp.Or(j.root, j.name)
	j.schedule = schedule
	j.own = own
	density := 100
	if j.topic != nil { // each further option may keep it from running at all
		density = one(w.mutator, []int{0, 15, 40, 80})
	}
	if j.topic == pairs {
		density /= 3
	}
	j.options = make([]string, len(w.options))
	for i, option := range w.options {
		w.setOption(j, i, w.percent(option.percent) && w.percent(density))
	}
	w.jobs, w.lines = append(w.jobs, j), append(w.lines, "job "+j.String())
}

func (w *workload) nextName(j *job) string { return fmt.Sprint(j.kind, len(w.jobs)+1) }

// setOption draws the ith option of j anew, or removes it.
func (w *workload) setOption(j *job, i int, given bool) {
	option := w.options[i]
	j.options[i] = ""
	if (given || (j.hangs && option.text == limits)) && option.fits.MatchString(j.String()) {
		j.options[i] = w.expand(option.text, j)
	}
	if j.repeats(j.options[i]) {
		j.options[i] = ""
	}
	waits, ok := strings.CutPrefix(j.options[i], "waits for ")
	if ok && strings.Contains(j.schedule, strings.Fields(waits)[0]) {
		j.options[i] = "" // it needs that job
	}
}

// addActions adds some of a topic's steps and faults. If the scenario is about it, each has a second chance.
func (w *workload) addActions(t *topic) {
	if len(t.plots) > 0 {
		w.addAction(t, weighted(w.mutator, t.plots, func(plot template) int { return plot.percent }))
	}
	subject := slices.Contains(w.topics.subjects, t)
	for _, action := range w.actions(t) {
		if w.percent(action.percent) || (subject && w.percent(action.percent)) {
			w.addAction(t, action)
		}
	}
}

func (w *workload) actions(t *topic) []template {
	if w.faulty {
		return slices.Concat(t.steps, t.faults)
	}
	return t.steps
}

// addAction adds a step or fault for one of the jobs that it fits, if there is any. It prefers those of its topic.
func (w *workload) addAction(t *topic, action template) {
	fitting := slices.DeleteFunc(slices.Clone(w.jobs), func(j *job) bool { return !action.fits.MatchString(j.String()) })
	own := slices.DeleteFunc(slices.Clone(fitting), func(j *job) bool { return j.topic != t })
	if len(own) > 0 && w.percent(70) {
		fitting = own
	}
	if len(fitting) > 0 {
		w.add(action.text, one(w.mutator, fitting))
	}
}

// addEdits adds n steps that write a job again, each with one or two changes to its previous version.
func (w *workload) addEdits(n int) {
	times := make([]time.Duration, n)
	for i := range times {
		times[i] = w.drawTime()
	}
	slices.Sort(times)
	for _, at := range times {
		j := one(w.mutator, w.jobs)
		for range 1 + w.below(2) {
			w.edit(j)
		}
		w.lines = append(w.lines, fmt.Sprintf("at %s put %s", at, j))
	}
}

// edit changes the schedule of j or one option, common options most often.
func (w *workload) edit(j *job) {
	for before := j.String(); j.String() == before; {
		i := w.below(len(w.options))
		switch {
		case w.percent(3):
			j.schedule = w.expand(schedules[j.kind], j)
		case len(j.role) > 0 && w.percent(20):
			i = w.below(len(j.role))
			j.own[i] = w.expand(j.role[i], j)
		case j.options[i] != "" || w.percent(w.options[i].percent):
			w.setOption(j, i, j.options[i] == "" || w.half())
		}
	}
}

// drawTime draws the time of a step, half of them near the occasion. It is between whole seconds, when nothing is due.
func (w *workload) drawTime() time.Duration {
	at := w.duration(5*time.Second, w.lasts-10*time.Second)
	if w.during != (scenario.Range{}) {
		at = w.duration(w.during.Lo, w.during.Hi)
	} else if w.half() {
		at = w.occasion.after + w.duration(0, 40*time.Second) - 25*time.Second
	}
	return at.Truncate(time.Second) + time.Duration(3+w.below(5))*100*time.Millisecond
}

// add adds the lines of a template.
func (w *workload) add(text string, j *job) {
	w.lines = append(w.lines, strings.ReplaceAll(w.expand(text, j), " // ", "\n"))
}
