package search

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/sim/internal/cells"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// pairs is the topic that has no plot. It draws from the product of two tables: a state in which work can be, and what
// can happen to it. The states are the cells of package gate. The events are the edit of any option, any step of the
// scenario's topics, and any fault. So whatever is added to one of those tables meets all of the other.
var pairs = &topic{name: "pairs", weight: 18}

// The states that are no condition of package gate.
var underWay = []cells.Obstacle{
	{Title: "running", Options: "takes 45s"},
	{Title: "between its items", Options: "each 3 parallel 1 takes 15s"},
	{Title: "in its back-off", Options: "takes 2s fails first 1 retries 2 backoff 40s"},
	{Title: "in a queue", Options: "takes 45s overlap queue queue-limit 3", Lines: "at 45s run j"},
}

// kindsOfSchedules has the kind of job for the first word of a cell's schedule.
var kindsOfSchedules = map[string]string{"at": "once", "manually": "manual", "after": "child", "cron": "daily"}

var jobOfCell = regexp.MustCompile(`\bj\b`)

// addPair adds a job whose run is in some state, and one to three events meanwhile.
func (w *workload) addPair() {
	var sources []gate.Source
	for source := range gate.Sources {
		if cells.HasArrival(source) {
			sources = append(sources, source)
		}
	}
	source, state := one(w.mutator, sources), one(w.mutator, slices.Concat(cells.Conditions, underWay))
	cell := cells.Of(source, state)
	kind, _, _ := strings.Cut(cell.Schedule, " ")
	j := &job{kind: kindsOfSchedules[kind], first: "parent", second: "parent", topic: pairs}
	if j.kind != "child" {
		j.first, j.second = w.jobs[0].name, w.jobs[0].name
	}
	own := append(splitOptions(cell.Options), "params n=0")
	w.addJobAs(j, cell.Schedule, own)
	lines := jobOfCell.ReplaceAllString(cell.Lines, j.name)
	w.lines = append(w.lines, strings.NewReplacer("JOB", j.String(), "DATE", w.occasion.write("date", "-2d")).Replace(lines))

	w.during = scenario.Range{Lo: cells.From, Hi: cells.Until}
	for range 1 + w.below(3) {
		w.addEvent(j)
	}
	w.during = scenario.Range{}
}

// keywords begin the options that the cells give their job.
var keywords = regexp.MustCompile(`\b(listens|fails|retries|each|uses|waits|approval|scope|misfire-window|on|takes|parallel|overlap)\b`)

// splitOptions splits the options of a cell at their keywords.
func splitOptions(text string) []string {
	return slices.DeleteFunc(strings.Split(keywords.ReplaceAllString(text, "\n$0"), "\n"), func(o string) bool { return o == "" })
}

// addEvent adds an edit of any option of j, any step that fits it, or any fault, each as often.
func (w *workload) addEvent(j *job) {
	switch kind := w.below(3); {
	case kind == 0:
		edited := j.clone()
		for tries := 0; edited.String() == j.String() && tries < len(w.options); tries++ {
			i := w.below(len(w.options))
			w.setOption(edited, i, edited.options[i] == "")
		}
		w.lines = append(w.lines, fmt.Sprintf("at %s put %s", w.drawTime(), edited))
	case kind == 1 && w.faulty:
		w.faultsAt = append(w.faultsAt, w.drawTime())
	default:
		var fitting []template
		for _, t := range w.topics.all {
			for _, action := range w.actions(t) {
				if action.fits.MatchString(j.String()) && strings.Contains(action.text, "<now>") {
					fitting = append(fitting, action)
				}
			}
		}
		w.add(one(w.mutator, fitting).text, j)
	}
}

// drawFaultAt draws any fault for a given time.
func (m *mutator) drawFaultAt(at time.Duration) scenario.Fault {
	f := m.drawFault()
	f.When = scenario.When{Kind: scenario.At, Span: scenario.Exactly(at)}
	return f
}
