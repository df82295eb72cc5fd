package search

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// workload draws the text of a scenario without faults: a few jobs that have the options of several [topics] at once,
// and steps that use and edit them.
type workload struct {
	*mutator
	members  scenario.Members
	lasts    time.Duration
	occasion occasion
	options  []template
	steps    []template
	jobs     []*job
	lines    []string
}

// job is a job as its line is written.
type job struct {
	kind, name    string
	first, second string // jobs above it, if there are any
	root          string // the job that starts its chain, which may be itself
	schedule      string
	hangs         bool     // then every version has a time limit
	options       []string // one for each of the workload's, or ""
}

func (j *job) String() string {
	words := slices.Concat([]string{j.name, j.schedule}, j.options)
	if j.hangs {
		words = append(words, "hangs 30%")
	}
	return strings.Join(words, " ")
}

// drawWorkload returns the text of a scenario. density is the percentage of the topics' usual shares. Rarely, options
// exclude each other.
func (m *mutator) drawWorkload(members scenario.Members, lasts time.Duration, density int) string {
	w := &workload{mutator: m, members: members, lasts: lasts, occasion: m.drawOccasion()}
	w.addCluster()
	used := []topic{basics}
	for _, t := range topics {
		if t.percent == 100 || m.percent(t.percent*density/100) {
			used = append(used, t)
		}
	}
	used = append(used, m.own...)
	for _, t := range used {
		w.options = append(w.options, t.options...)
		w.steps = append(w.steps, t.steps...)
	}
	for range 3 + m.below(5) {
		w.addJob()
	}
	for _, t := range used {
		for _, line := range t.lines {
			w.add(line, nil)
		}
	}
	for _, step := range w.steps {
		w.addSteps(step)
	}
	w.addEdits(m.below(5))
	return strings.Join(w.lines, "\n") + "\n"
}

func (w *workload) addCluster() {
	w.lines = append(
		w.lines,
		fmt.Sprintf("members %d servers, %d agents", w.members.Servers, w.members.Agents),
		fmt.Sprint("lasts ", w.lasts),
		"starts "+w.occasion.starts().Format(time.RFC3339),
		"zone "+w.occasion.at.Location().String(),
	)
	scarce := w.half()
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

func (w *workload) addJob() {
	j := w.drawJob()
	j.name, j.hangs = fmt.Sprint(j.kind, len(w.jobs)+1), j.kind != "remote" && w.percent(6)
	j.root = cmp.Or(j.root, j.name)
	j.schedule = w.expand(schedules[j.kind], j)
	j.options = make([]string, len(w.options))
	for i, option := range w.options {
		w.setOption(j, i, w.percent(option.percent))
	}
	w.jobs, w.lines = append(w.jobs, j), append(w.lines, "job "+j.String())
}

// setOption draws the ith option of j anew, or removes it.
func (w *workload) setOption(j *job, i int, given bool) {
	option := w.options[i]
	j.options[i] = ""
	if (given || (j.hangs && option.text == limits)) && option.fits.MatchString(j.String()) {
		j.options[i] = w.expand(option.text, j)
	}
	waits, ok := strings.CutPrefix(j.options[i], "waits for ")
	if ok && strings.Contains(j.schedule, strings.Fields(waits)[0]) {
		j.options[i] = "" // it needs that job
	}
}

// addSteps may add the steps of a template, for one of the jobs that it fits.
func (w *workload) addSteps(t template) {
	fitting := slices.DeleteFunc(slices.Clone(w.jobs), func(j *job) bool { return !t.fits.MatchString(j.String()) })
	if len(fitting) > 0 && w.percent(t.percent) {
		w.add(t.text, one(w.mutator, fitting))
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
		if i := w.below(len(w.options) + 1); i == len(w.options) {
			j.schedule = w.expand(schedules[j.kind], j)
		} else if j.options[i] != "" || w.percent(w.options[i].percent) {
			w.setOption(j, i, j.options[i] == "" || w.half())
		}
	}
}

// drawTime draws the time of a step, half of them near the occasion. It is between whole seconds, when nothing is due.
func (w *workload) drawTime() time.Duration {
	at := w.duration(5*time.Second, w.lasts-10*time.Second)
	if w.half() {
		at = w.occasion.after + w.duration(0, 40*time.Second) - 25*time.Second
	}
	return at.Truncate(time.Second) + time.Duration(3+w.below(5))*100*time.Millisecond
}

// add adds the lines of a template.
func (w *workload) add(text string, j *job) {
	w.lines = append(w.lines, strings.ReplaceAll(w.expand(text, j), "; at ", "\nat "))
}

var (
	alternatives = regexp.MustCompile(`\{[^{}]*\}`)
	variables    = regexp.MustCompile(`<[^<>]*>`)
)

// choose replaces each {a|b} in text by one of its alternatives, the innermost first.
func (m *mutator) choose(text string) string {
	for alternatives.MatchString(text) {
		text = alternatives.ReplaceAllStringFunc(text, func(group string) string {
			return one(m, strings.Split(group[1:len(group)-1], "|"))
		})
	}
	return text
}

// expand fills in a template for j, which is nil if it names no job.
func (w *workload) expand(text string, j *job) string {
	now := w.drawTime()
	later := min(now+time.Duration(2+w.below(44))*time.Second, w.lasts)
	return variables.ReplaceAllStringFunc(w.choose(text), func(variable string) string {
		switch name, offset, _ := strings.Cut(variable[1:len(variable)-1], " "); name {
		case "now":
			return now.String()
		case "later":
			return later.String()
		case "end":
			return w.lasts.String()
		case "member":
			return one(w.mutator, w.members.Names())
		case "any":
			return one(w.mutator, w.jobs).name
		case "job":
			return j.name
		case "line":
			return j.String()
		case "first":
			return j.first
		case "second":
			return j.second
		case "from":
			if !childJob.MatchString(j.name) {
				return ""
			}
			return w.choose("{|, sum{=0|=0|} from " + j.first + ".{rows|rows|exit_code}}")
		default:
			return w.occasion.write(name, offset)
		}
	})
}
