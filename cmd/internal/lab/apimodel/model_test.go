package apimodel

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// model is the behavior that the API's documentation promises.
type model struct {
	jobs    map[string]*modelJob
	secrets map[string]bool
	named   map[string]int     // versions of calendars and pauses, by path
	texts   map[string]string  // their definitions
	paused  bool               // writes of jobs are refused
	stopped bool               // no due time is fired
	latest  time.Duration      // due time that was missed
	begun   map[*modelJob]bool // chained jobs that were to run in this step

	// A job was to run twice at once, which is a race, or to catch up twice: the sequence ends there.
	unsure bool

	last  int // execution
	start time.Time
	now   time.Duration
}

// definition is a test's description of a job.
type definition struct {
	Command   string // true, false or hang
	Needs     []need
	Any       bool // join
	Overlap   string
	History   int
	Ephemeral bool
	Disabled  bool
	Secret    string
	Param     bool          // n, a number with a default
	Every     time.Duration // between due times; 0 if there are none

	// A job with Calendar or WaitFor is due in the distant future, so they only affect what may be written and deleted.
	Calendar bool // days names the calendar
	WaitFor  []need
	Uses     bool // the resource, of which there is enough
}

type need struct{ Job, On string }

type modelJob struct {
	name     string
	created  time.Duration
	missed   []work // of the due times since the schedule was paused
	def      definition
	version  int
	over     bool // ephemeral and done, and needed by others
	deleted  bool
	runs     []*modelExecution // all, oldest first
	success  int
	failed   int
	skips    int
	status   string
	lastFail *modelExecution
	booked   map[string]bool // keys of bookings for the distant future

	ends   map[string]string // the latest outcome for each date
	done   string            // the latest date of a success without a value
	undone map[work]undone
	gaps   map[work]bool // of due times that were skipped together; whether they are owed depends on the kind of pause
}

type modelExecution struct {
	id      int
	job     *modelJob
	def     definition
	cause   string
	state   string // held, waiting, running, or the outcome
	tree    *tree
	owed    bool
	aside   bool // it is beyond the limit of the history
	dropped bool
}

// tree is an execution with all that ran after it.
type tree struct {
	work    work
	ownDate bool
	given   bool // its root was given a value
	open    int
	ended   []*modelExecution
	decided map[*modelJob]bool
}

func newModel() *model {
	return &model{
		jobs:    map[string]*modelJob{},
		secrets: map[string]bool{},
		named:   map[string]int{},
		texts:   map[string]string{},
	}
}

func (m *model) names() []string { return slices.Sorted(maps.Keys(m.jobs)) }

func (m *model) dependents(name string) (all []string) {
	for _, other := range m.names() {
		if slices.ContainsFunc(m.jobs[other].def.Needs, func(n need) bool { return n.Job == name }) {
			all = append(all, other)
		}
	}
	return all
}

// isNeeded reports whether another job needs a job or waits for it.
func (m *model) isNeeded(name string) bool {
	return slices.ContainsFunc(m.names(), func(other string) bool {
		return slices.ContainsFunc(m.jobs[other].def.edges(), func(n need) bool { return n.Job == name })
	})
}

func (d definition) edges() []need   { return slices.Concat(d.Needs, d.WaitFor) }
func (d definition) parents() []need { return d.Needs }

const calendarPath, resourcePath = "/v1/calendars/holidays", "/v1/resources/db"

// pausePath is the path of the pause of a job. It has no end.
func pausePath(job string) string { return "/v1/pauses/of-" + job }

// putNamed writes a calendar or pause, unless it is unchanged.
func (m *model) putNamed(path, text string) {
	if m.texts[path] != text {
		m.named[path] = m.named[path] + 1
		m.texts[path] = text
	}
}

// users returns the jobs that use the calendar or the resource.
func (m *model) users(path string) []string {
	return slices.DeleteFunc(m.names(), func(name string) bool {
		return !map[string]bool{calendarPath: m.jobs[name].def.Calendar, resourcePath: m.jobs[name].def.Uses}[path]
	})
}

// lacksCalendar reports whether a definition names a calendar that does not exist.
func (m *model) lacksCalendar(def definition) bool { return def.Calendar && m.named[calendarPath] == 0 }

// holds reports whether the due times of a job are paused.
func (m *model) holds(job string) bool { return m.stopped || m.named[pausePath(job)] > 0 }

// fits reports whether the definitions are valid together: parents exist, there is no cycle, and the parents of a
// join have a common root.
func fits(defs map[string]definition) bool {
	for name, def := range defs {
		for _, n := range def.edges() {
			if _, there := defs[n.Job]; !there || ancestors(defs, n.Job, definition.edges)[name] {
				return false
			}
		}
		var common map[string]bool
		for _, n := range def.Needs {
			above := ancestors(defs, n.Job, definition.parents)
			if common == nil {
				common = above
			}
			maps.DeleteFunc(common, func(job string, _ bool) bool { return !above[job] })
		}
		if len(def.Needs) > 0 && len(common) == 0 {
			return false
		}
	}
	return true
}

func ancestors(defs map[string]definition, name string, edges func(definition) []need) map[string]bool {
	all := map[string]bool{name: true}
	for grown := true; grown; {
		grown = false
		for job := range maps.Clone(all) {
			for _, n := range edges(defs[job]) {
				grown = grown || !all[n.Job]
				all[n.Job] = true
			}
		}
	}
	return all
}

func (m *model) defs() map[string]definition {
	defs := map[string]definition{}
	for name, j := range m.jobs {
		defs[name] = j.def
	}
	return defs
}

// put writes a job, or reports that it is refused.
func (m *model) put(name string, def definition) bool {
	defs := m.defs()
	defs[name] = def
	if !fits(defs) || m.lacksCalendar(def) {
		return false
	}
	m.write(name, def)
	m.sweep()
	return true
}

// write defines a job, and starts the executions that need no longer wait.
func (m *model) write(name string, def definition) { m.review(m.define(name, def)) }

func (m *model) define(name string, def definition) *modelJob {
	j := m.jobs[name]
	if j == nil {
		j = &modelJob{
			name: name, created: m.now, booked: map[string]bool{},
			ends: map[string]string{}, undone: map[work]undone{}, gaps: map[work]bool{},
		}
		m.jobs[name] = j
	}
	if keeps := m.holds(name) && def.Every == j.def.Every && !def.Disabled; j.missed != nil && !keeps {
		m.skip(j)
		j.missed = nil
		j.kept() // by the history that the job had
	}
	was := j.def
	j.def = def
	j.version++
	for _, x := range j.unstarted() {
		if def.Param || x.cause != "manual" || !x.tree.given { // else its value would not fit
			x.def = def
		}
	}
	j.over = j.over && def.Ephemeral && def.Command == was.Command && def.Secret == was.Secret &&
		slices.Equal(def.Needs, was.Needs) && def.Any == was.Any && def.Every == was.Every
	return j
}

// pass advances the clock to then, and fires the jobs that are due.
func (m *model) pass(until time.Duration) {
	for {
		var due []string
		next := until + 1
		for _, name := range m.names() {
			at := m.jobs[name].next(m.now)
			if at < next {
				due, next = nil, at
			}
			if at == next {
				due = append(due, name)
			}
		}
		if next > until {
			m.now = until
			return
		}
		m.now = next
		for _, name := range due {
			switch j := m.jobs[name]; {
			case j == nil:
			case m.holds(name):
				j.missed = append(j.missed, work{date: m.today(j)})
				m.latest = m.now
			default:
				m.run(j, "scheduled", newTree(work{date: m.today(j)}), false)
			}
		}
	}
}

// catchUp runs the latest missed due time of each job that is no longer paused.
func (m *model) catchUp() {
	m.reviewAll()
	for _, name := range slices.DeleteFunc(m.names(), m.holds) {
		j := m.jobs[name]
		if len(j.missed) > 1 {
			m.skip(j)
		}
		if j.missed != nil {
			latest := j.missed[len(j.missed)-1]
			j.missed = nil
			// They alternate.
			m.unsure = m.unsure ||
				slices.ContainsFunc(j.open("running"), func(x *modelExecution) bool { return x.cause == "catch_up" })
			m.run(j, "catch_up", newTree(latest), false)
		}
	}
}

// skip records that missed due times are skipped.
func (m *model) skip(j *modelJob) {
	for _, w := range j.missed {
		j.gaps[w] = true
	}
	m.last++
	j.runs = append(j.runs, &modelExecution{
		id:    m.last,
		job:   j,
		def:   j.def,
		cause: "scheduled",
		state: "skipped",
		tree:  &tree{},
	})
	j.skips++
}

// next returns the first due time after now. They are counted from the creation of the job.
func (j *modelJob) next(now time.Duration) time.Duration {
	if j.def.Every == 0 || j.def.Disabled || j.over {
		return math.MaxInt64
	}
	return now + j.def.Every - (now-j.created)%j.def.Every
}

// sweep deletes ephemeral jobs that are done and that no other job needs.
func (m *model) sweep() {
	for again := true; again; {
		again = false
		for _, name := range m.names() {
			if m.jobs[name].over && !m.isNeeded(name) {
				m.remove(name)
				again = true
			}
		}
	}
}

// remove deletes a job. Waiting executions are cancelled, running ones continue.
func (m *model) remove(name string) {
	j := m.jobs[name]
	j.deleted = true
	delete(m.jobs, name)
	for _, x := range j.unstarted() {
		m.end(x, "cancelled")
	}
}

func (x *modelExecution) unstarted() bool { return x.state == "held" || x.state == "waiting" }

func (j *modelJob) unstarted() []*modelExecution {
	return slices.DeleteFunc(slices.Clone(j.runs), func(x *modelExecution) bool { return !x.unstarted() })
}

// mustHold reports whether a pause or disabled holds an execution that has not started.
func (m *model) mustHold(x *modelExecution) bool {
	return x.cause != "manual" &&
		(x.job.def.Disabled || m.named[pausePath(x.job.name)] > 0 || (m.stopped && x.cause != "chain"))
}

// review holds and frees the executions of a job, and starts those that need no longer wait.
func (m *model) review(j *modelJob) {
	for _, x := range j.open("waiting") {
		if m.mustHold(x) {
			x.state = "held"
		}
	}
	m.release(j)
	for _, x := range j.open("held") {
		if x.state == "held" && !m.mustHold(x) {
			m.enter(x)
		}
	}
}

func (m *model) reviewAll() {
	for _, name := range m.names() {
		if j := m.jobs[name]; j != nil {
			m.review(j)
		}
	}
}

func (j *modelJob) open(state string) (all []*modelExecution) {
	for _, x := range j.runs {
		if x.state == state {
			all = append(all, x)
		}
	}
	return all
}

// run runs a job for a cause, as its overlap policy says. With owed, the run is that even if its job is not dated.
func (m *model) run(j *modelJob, cause string, t *tree, owed bool) *modelExecution {
	if cause == "chain" {
		m.unsure = m.unsure || (m.begun[j] && (j.def.Overlap != "allow" || j.def.Ephemeral))
		m.begun[j] = true
	}
	m.last++
	x := &modelExecution{id: m.last, job: j, def: j.def, cause: cause, tree: t, owed: owed || m.isDated(j.name)}
	j.runs = append(j.runs, x)
	t.open++
	switch {
	case cause == "chain" && j.def.Disabled && (t.work.value != "" || t.ownDate || m.isDated(j.name)):
		m.drop(x, "skipped")
	case cause == "chain" && (j.deleted || j.def.Disabled || j.over):
		m.end(x, "skipped")
	case m.mustHold(x):
		x.state = "held"
	default:
		m.enter(x)
	}
	return x
}

// enter applies the overlap policy to an execution.
func (m *model) enter(x *modelExecution) {
	j := x.job
	overlap := j.def.Overlap
	if j.def.Ephemeral && overlap == "allow" {
		overlap = "skip"
	}
	running, waiting := j.open("running"), j.open("waiting")
	switch {
	case overlap == "allow" || len(running) == 0:
		m.begin(x)
	case overlap == "skip" && x.keepsTurn() && !slices.ContainsFunc(slices.Concat(running, waiting), x.sameWork):
		x.state = "waiting"
	case overlap == "skip", overlap == "queue" && len(x.rivals(waiting)) > 0:
		m.drop(x, "skipped")
	case overlap == "replace":
		x.state = "waiting"
		for _, other := range x.rivals(waiting) {
			m.drop(other, "skipped")
		}
		for _, other := range x.rivals(running) {
			m.drop(other, "cancelled")
		}
	default:
		x.state = "waiting"
	}
}

func (m *model) begin(x *modelExecution) {
	x.state = "running"
	switch x.def.Command {
	case "true":
		m.end(x, "succeeded")
	case "false":
		m.end(x, "failed")
	}
}

// end ends an execution and applies the consequences.
func (m *model) end(x *modelExecution, outcome string) {
	j := x.job
	x.state = outcome
	switch outcome {
	case "succeeded":
		j.success = j.success + 1
		j.status = "success"
	case "failed":
		j.failed = j.failed + 1
		j.status = "failed"
		j.lastFail = x
	case "cancelled":
		j.status = "cancelled"
	case "skipped":
		j.skips++
	}
	j.trackWork(x)
	m.follow(x)
	if outcome == "succeeded" && j.def.Ephemeral && !j.deleted &&
		x.def.Command == j.def.Command && x.def.Secret == j.def.Secret {
		m.retire(j)
	}
	m.release(j)
}

func (m *model) retire(j *modelJob) {
	if !m.isNeeded(j.name) {
		m.remove(j.name)
		m.sweep()
		return
	}
	j.over = true
	for _, x := range j.unstarted() {
		m.end(x, "cancelled")
	}
}

// release starts the oldest waiting execution if none is running.
func (m *model) release(j *modelJob) {
	for !j.deleted {
		waiting := j.open("waiting")
		if len(waiting) == 0 || (len(j.open("running")) > 0 && (j.def.Overlap != "allow" || j.def.Ephemeral)) {
			return
		}
		m.begin(waiting[0])
	}
}

// follow runs the jobs that run after an execution.
func (m *model) follow(x *modelExecution) {
	t := x.tree
	var dependents []string
	if !x.job.deleted { // else they need the job that has the name now
		dependents = m.dependents(x.job.name)
		t.ended = append(t.ended, x)
	}
	for _, name := range dependents {
		child := m.jobs[name]
		if len(child.def.Needs) == 1 && matches(child.def.Needs[0], x) {
			t.decided[child] = true
			m.run(child, "chain", t, x.owed)
		}
	}
	t.open--
	if t.open > 0 {
		return
	}
	var joins []*modelJob
	for _, name := range m.names() {
		child := m.jobs[name]
		if len(child.def.Needs) > 1 && !t.decided[child] && joined(child.def, t.ended) {
			joins = append(joins, child)
		}
	}
	for _, child := range joins {
		t.decided[child] = true
		t.open++
	}
	for _, child := range joins {
		t.open--
		m.run(child, "chain", t, x.owed)
	}
}

func joined(def definition, ended []*modelExecution) bool {
	met := 0
	for _, n := range def.Needs {
		if slices.ContainsFunc(ended, func(x *modelExecution) bool { return x.job.name == n.Job && matches(n, x) }) {
			met++
		}
	}
	return met == len(def.Needs) || (def.Any && met > 0)
}

func matches(n need, x *modelExecution) bool {
	return n.On == "always" || (n.On == "success" && x.state == "succeeded") ||
		(n.On == "failure" && x.state == "failed")
}

// defaultHistory stands for a job that sets none. No sequence has that many runs, so none is kept by age.
const defaultHistory = 100

// kept returns the executions in a job's history, latest first: all open ones, the latest finished ones and the
// latest failure, plus as many skips, but at most twenty, and those whose owed work is undone.
func (j *modelJob) kept() (all []*modelExecution) {
	ended, skipped := 0, 0
	for _, x := range slices.Backward(j.runs) {
		switch {
		case x.dropped, x.aside, x.state == "running", x.unstarted():
		case x.state == "skipped":
			skipped++
			x.aside = skipped > min(j.def.History, 20)
			x.dropped = x.aside && !x.isUndone()
		default:
			ended++
			x.aside = ended > j.def.History && x != j.lastFail
		}
		x.dropped = x.dropped || (x.aside && !x.isUndone() && j.def.History != defaultHistory)
		if !x.dropped {
			all = append(all, x)
		}
	}
	return all
}

func (j *modelJob) clear() {
	for _, x := range j.runs {
		if x.state != "running" && !x.unstarted() {
			x.dropped = true
		}
	}
	j.success = 0
	j.failed = 0
	j.skips = 0
	j.status = ""
	j.lastFail = nil
	clear(j.undone)
	clear(j.gaps)
}

func (x *modelExecution) String() string {
	state := map[string]string{"held": "queued", "waiting": "queued"}[x.state]
	if state == "" {
		state = x.state
	}
	return x.cause + " " + state
}

func texts(all []*modelExecution) string {
	var text []string
	for _, x := range all {
		text = append(text, x.String())
	}
	return strings.Join(text, ", ")
}
