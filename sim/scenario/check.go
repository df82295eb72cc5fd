package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Check returns an error of type Errors if the parts of s do not fit together: for example members or jobs that do not
// exist, jobs that depend on themselves, or faults after the end. Parse calls it; callers that change a Scenario must
// call it again. It assumes that each word and number by itself is one that Parse accepts.
func (s *Scenario) Check() error {
	c := &checker{s: s, jobs: newJobIndex(s)}
	c.settings()
	c.remotes()
	c.tagsAndSlots()
	c.receivers()
	c.schedules()
	c.cycles()
	c.definitions()
	c.steps()
	c.faults()
	c.promises()
	if len(c.errs) == 0 {
		return nil
	}
	slices.SortStableFunc(c.errs, func(a, b Error) int { return cmp.Compare(a.Line, b.Line) })
	return c.errs
}

type checker struct {
	s    *Scenario
	jobs jobIndex
	errs Errors
}

// full reports whether the error list is full. Callers check it before they build expensive messages.
func (c *checker) full() bool { return len(c.errs) == maxErrors }

func (c *checker) failf(line int, format string, args ...any) {
	if c.full() {
		return
	}
	c.errs = append(c.errs, Error{File: c.s.Name, Line: line, Text: fmt.Sprintf(format, args...)})
}

// settings checks the required lines. If one is missing, the error is on line 1.
func (c *checker) settings() {
	if c.s.Members.Servers == 0 {
		c.failf(1, "the cluster has no members; add a line such as: members 3 servers, 2 workers")
	}
	if c.s.Lasts == 0 {
		c.failf(1, "the run has no length; add a line such as: lasts 10m")
	}
}

func (c *checker) tagsAndSlots() {
	tagged := map[[2]string]int{}
	for _, t := range c.s.Tags {
		c.member(t.Line, t.Member)
		key := [2]string{t.Member, t.Key}
		if before, found := tagged[key]; found {
			c.failf(t.Line, "%s already has a tag %s from line %d", t.Member, t.Key, before)
		}
		tagged[key] = t.Line
	}
	for _, u := range c.s.Users {
		c.member(u.Line, u.Member)
	}
	slotted := map[string]int{}
	for _, sl := range c.s.Slots {
		c.member(sl.Line, sl.Member)
		if before, found := slotted[sl.Member]; found {
			c.failf(sl.Line, "the slots of %s are already set on line %d", sl.Member, before)
		}
		slotted[sl.Member] = sl.Line
	}
}

// member fails unless the cluster has a member called name.
func (c *checker) member(line int, name string) {
	total := c.s.Members.Servers + c.s.Members.Agents
	if total > 0 && memberNumber(name) > total {
		c.failf(line, "there is no member %s; members are m1..m%d", name, total)
	}
}

// withinRun fails if a time is after the end.
func (c *checker) withinRun(line int, at time.Duration) {
	if c.s.Lasts > 0 && at > c.s.Lasts {
		c.failf(line, "%s is after the end: the run lasts %s", formatDuration(at), formatDuration(c.s.Lasts))
	}
}

func (c *checker) schedules() {
	for i, j := range c.s.Jobs {
		if other, found := c.jobs.duplicate(i); found {
			c.failf(j.Line, "job %s is already defined on line %d", j.Name, c.s.Jobs[other].Line)
		}
		c.schedule(j)
	}
}

func (c *checker) schedule(j Job) {
	if j.Schedule.Kind == AtOnce {
		c.withinRun(j.Line, j.Schedule.At)
	}
	seen := map[string]bool{}
	for _, n := range j.Upstream() {
		c.job(j.Line, n.Job)
		if seen[n.Job] {
			c.failf(j.Line, "job %s needs %s twice", j.Name, n.Job)
		}
		seen[n.Job] = true
	}
}

// job fails unless name is a single job that exists at some time.
func (c *checker) job(line int, name string) {
	if c.jobs.single(name) {
		return
	}
	if i, found := c.jobs.families[name]; found {
		c.failf(line, "%s is a family of jobs; name one of %s", name, c.s.Jobs[i].label())
		return
	}
	c.noJob(line, name)
}

// jobOrFamily fails unless name is a job or a family.
func (c *checker) jobOrFamily(line int, name string) {
	if _, found := c.jobs.families[name]; !found && !c.jobs.single(name) {
		c.noJob(line, name)
	}
}

// maxListed is how many jobs an error lists.
const maxListed = 8

func (c *checker) noJob(line int, name string) {
	if c.full() {
		return
	}
	var known []string
	for _, j := range c.s.Jobs {
		known = append(known, j.label())
	}
	listed := "jobs are " + join(known[:min(len(known), maxListed)])
	if len(known) > maxListed {
		listed += ", …"
	}
	if len(known) == 0 {
		listed = "the scenario defines none"
	}
	c.failf(line, "there is no job %s%s (%s)", quote(name), didYouMean(name, known), listed)
}

// label describes the jobs that a line defines.
func (j Job) label() string {
	if j.Times == 0 {
		return j.Name
	}
	return fmt.Sprintf("%s-1..%s-%d", j.Name, j.Name, j.Times)
}

// jobIndex finds jobs by name.
type jobIndex struct {
	s        *Scenario
	singles  map[string]int // first position in Jobs of each single job
	families map[string]int // first position in Jobs of each family
	put      map[string]bool
}

func newJobIndex(s *Scenario) jobIndex {
	x := jobIndex{s: s, singles: map[string]int{}, families: map[string]int{}, put: map[string]bool{}}
	for i, j := range s.Jobs {
		index := x.singles
		if j.Times > 0 {
			index = x.families
		}
		if _, taken := index[j.Name]; !taken {
			index[j.Name] = i
		}
	}
	for _, st := range s.Steps {
		for _, j := range st.Writes() {
			x.put[j.Name] = true
		}
		if st.Verb == StepRename {
			x.put[st.Name] = true
		}
	}
	return x
}

// find returns the position of the line that defines the job called name, alone or in a family.
func (x jobIndex) find(name string) (int, bool) {
	if i, found := x.singles[name]; found {
		return i, true
	}
	return x.familyOf(name)
}

// familyOf returns the position of the family to which the job called name belongs.
func (x jobIndex) familyOf(name string) (int, bool) {
	family, number, hasDash := strings.CutLast(name, "-")
	if !hasDash {
		return 0, false
	}
	i, found := x.families[family]
	n, err := strconv.Atoi(number)
	return i, found && err == nil && n >= 1 && n <= x.s.Jobs[i].Times && strconv.Itoa(n) == number
}

// single reports whether name is a single job, defined at the start or written by a step.
func (x jobIndex) single(name string) bool {
	_, found := x.find(name)
	return found || x.put[name]
}

// duplicate returns the position of another line that defines the same name as the ith job and takes precedence.
func (x jobIndex) duplicate(i int) (int, bool) {
	j := x.s.Jobs[i]
	if j.Times > 0 {
		first := x.families[j.Name]
		return first, first != i
	}
	if first := x.singles[j.Name]; first != i {
		return first, true
	}
	return x.familyOf(j.Name)
}

// cycles finds jobs that depend on themselves, by a depth-first search from each job to its parents.
func (c *checker) cycles() {
	w := &cycleSearch{c: c, onPath: make([]bool, len(c.s.Jobs)), done: make([]bool, len(c.s.Jobs))}
	for i := range c.s.Jobs {
		w.visit(i)
	}
}

type cycleSearch struct {
	c      *checker
	path   []int // positions in Jobs: each needs the next
	onPath []bool
	done   []bool
}

func (w *cycleSearch) visit(i int) {
	if w.done[i] {
		return
	}
	if w.onPath[i] {
		w.report(w.path[slices.Index(w.path, i):])
		return
	}
	w.path = append(w.path, i)
	w.onPath[i] = true
	for _, n := range w.c.s.Jobs[i].Upstream() {
		if parent, found := w.c.jobs.find(n.Job); found {
			w.visit(parent)
		}
	}
	w.path = w.path[:len(w.path)-1]
	w.onPath[i] = false
	w.done[i] = true
}

// report adds an error for a cycle, starting with the job that comes first in the file.
func (w *cycleSearch) report(cycle []int) {
	if w.c.full() {
		return
	}
	at := slices.Index(cycle, slices.Min(cycle))
	var names []string
	for _, i := range slices.Concat(cycle[at:], cycle[:at+1]) {
		names = append(names, w.c.s.Jobs[i].Name)
	}
	if hidden := len(names) - 1 - maxListed; hidden > 0 {
		names = slices.Replace(names, maxListed, maxListed+hidden, "…")
	}
	w.c.failf(w.c.s.Jobs[cycle[at]].Line, "job %s depends on itself: %s", names[0], strings.Join(names, " → "))
}

func (c *checker) steps() {
	for _, st := range c.s.Steps {
		c.when(st.Line, st.When)
		c.jobsOf(st.Line, st)
		for _, name := range st.On {
			c.member(st.Line, name)
		}
		switch {
		case st.Date != "" && (st.Key != "" || st.Due > 0):
			c.failf(st.Line, "a booking has the date on which it is due; leave out date, or key and due")
		case len(st.Items) > 0 && (st.Key != "" || st.Due > 0):
			c.failf(st.Line, "a booking runs all items; leave out item, or key and due")
		case st.Redo && (st.Done || len(st.Items) > 0):
			c.failf(st.Line, "a redo runs the whole execution; leave out done and item")
		case st.Skip && (!st.Done || len(st.Items) == 0):
			c.failf(st.Line, "skip needs done and an item, such as: repair %s done skip item acme", st.Job)
		case (st.Start && st.Log) || ((st.Start || st.Log) && st.Exit > 0):
			c.failf(st.Line, "a ping says only one of start, log and exit")
		case st.Verb == StepCancelBooking && st.Key == "":
			c.failf(st.Line, "the key is missing, such as: cancel booking %s key customer-42", st.Job)
		case (st.Verb == StepPutFile || st.Verb == StepDeleteFile) && len(st.On) == 0:
			c.failf(st.Line, "the members that have the file are missing, such as: %s on m1", st)
		}
	}
}

// jobsOf checks the jobs that a step writes or names.
func (c *checker) jobsOf(line int, st Step) {
	if st.Verb == StepPut {
		c.schedule(st.Put)
	} else if st.Verb.namesJob() {
		c.job(line, st.Job)
	}
	for _, name := range st.Backfill.Jobs {
		c.job(line, name)
	}
	for _, write := range st.Batch {
		c.jobsOf(line, write)
	}
}

// namesJob reports whether the steps of v are about one job that exists.
func (v StepVerb) namesJob() bool {
	return slices.Contains([]StepVerb{
		StepRun, StepToggle, StepDelete, StepClear, StepCancel, StepDismiss, StepApprove, StepReject,
		StepCancelBackfill, StepCancelBooking, StepRepair, StepPing, StepRelease, StepReleaseHeld, StepDiscardHeld,
		StepRename, StepDetach, StepRerunEarly, StepAcknowledge, StepUnacknowledge,
	}, v)
}

func (c *checker) when(line int, w When) {
	c.withinRun(line, max(w.Span.Lo, w.Span.Hi))
	if w.Job != "" {
		c.jobOrFamily(line, w.Job)
	}
}

func (c *checker) promises() {
	given := map[PromiseName]int{}
	for _, p := range c.s.Promises {
		if before, found := given[p.Name]; found && p.Name != OwnPromises {
			c.failf(p.Line, "promise %s is already on line %d", p.Name.Title(), before)
		}
		given[p.Name] = p.Line
		for _, name := range slices.Concat(p.Jobs, p.Claim.Others) {
			c.jobOrFamily(p.Line, name)
		}
	}
	waived := map[PromiseName]int{}
	for _, w := range c.s.Waivers {
		if before, found := given[w.Promise]; found {
			c.failf(w.Line, "promise %s is set on line %d and cannot be waived", w.Promise.Title(), before)
		}
		if before, found := waived[w.Promise]; found {
			c.failf(w.Line, "promise %s is already waived on line %d", w.Promise.Title(), before)
		}
		waived[w.Promise] = w.Line
	}
	for _, m := range c.s.MustBreaks {
		if before, found := waived[m.Promise]; found {
			c.failf(m.Line, "promise %s is waived on line %d, so it cannot be required to break",
				m.Promise.Title(), before)
		}
		if given[m.Promise] == 0 && m.Promise == OwnPromises {
			c.failf(
				m.Line, "%s must break, but the scenario makes none; add one, such as: promise etl starts within 3m",
				m.Promise,
			)
		}
	}
}

// faults checks the times and targets of faults.
func (c *checker) faults() {
	hasReferent := false // whether "it" can refer to a fault above
	for _, f := range c.s.Faults {
		c.when(f.Line, f.When)
		c.cut(f)
		c.remoteFault(f)
		c.restore(f)
		c.diverge(f)
		for _, t := range slices.Concat(f.Targets, f.Others) {
			c.target(f, t)
			if t == It && !hasReferent {
				c.failf(f.Line, `"it" refers to a fault above that hits members, and there is none`)
			}
		}
		hasReferent = hasReferent || HitsMembers(f.Verb)
		if f.Verb == TransferLeader && c.s.Members.Servers == 1 {
			c.failf(f.Line, "leadership cannot be transferred: the cluster has a single server")
		}
	}
	c.core()
}

// diverge fails if a fault makes a state differ where there is none, or no majority that could correct it.
func (c *checker) diverge(f Fault) {
	servers := c.s.Members.Servers
	isWorker := func(t Target) bool { return t == AnAgent || t == ARemote || t.Member() > servers }
	switch {
	case f.Verb != Diverge:
	case servers < 3:
		c.failf(f.Line, "%s needs 3 servers; the cluster has %s", f.Verb, plural(servers, "server"))
	case slices.ContainsFunc(f.Targets, isWorker):
		c.failf(f.Line, "%s hits only servers: a worker has no state", f.Verb)
	case c.s.takes(StepSaveSnapshot):
		c.failf(f.Line, "%s does not work with %s: a restore would give the wrong state to all", f.Verb, StepSaveSnapshot)
	}
}

// core checks a heal core: there is at most one, at a fixed time, and nothing comes later.
func (c *checker) core() {
	i := slices.IndexFunc(c.s.Faults, func(f Fault) bool { return f.Core })
	if i < 0 {
		return
	}
	core := c.s.Faults[i]
	if n := c.s.Members.Servers; n == 1 || n == 2 {
		c.failf(core.Line, "heal core needs 3 servers: a majority of %s is all of them", plural(n, "server"))
	}
	c.coreMajority(core)
	if core.When.Kind != At {
		c.failf(core.Line, "heal core must come once, last and at a fixed time, such as: at %s heal core",
			formatDuration(c.s.Lasts))
		return
	}
	for j, f := range c.s.Faults {
		switch {
		case j == i:
		case f.Core:
			c.failf(f.Line, "heal core is already on line %d", core.Line)
		default:
			c.beforeCore(f.Line, f.When, core)
		}
	}
	for _, st := range c.s.Steps {
		c.beforeCore(st.Line, st.When, core)
	}
}

// coreMajority fails if the members named by a heal core do not include a majority of the servers.
func (c *checker) coreMajority(core Fault) {
	servers := c.s.Members.Servers
	healed := 0
	for _, t := range core.Targets {
		if t.Member() <= servers {
			healed++
		}
	}
	if len(core.Targets) > 0 && healed <= servers/2 {
		c.failf(core.Line, "the core has %s of %d; it needs a majority", plural(healed, "server"), servers)
	}
}

// beforeCore fails if something is timed after the heal core. A window without an end ends with it.
func (c *checker) beforeCore(line int, w When, core Fault) {
	if last := max(w.Span.Lo, w.Span.Hi); last > core.When.Span.Lo {
		c.failf(line, "%s is after heal core, which comes last (line %d, at %s)",
			formatDuration(last), core.Line, core.When.Span)
	}
}

// target fails if the cluster has no member that t could mean.
func (c *checker) target(f Fault, t Target) {
	servers, agents := c.s.Members.Servers, c.s.Members.Agents
	c.member(f.Line, string(t))
	if job, _ := t.Runs(); job != "" {
		c.jobOrFamily(f.Line, job)
	}
	switch {
	case t == ThatMember && f.When.Kind != Upon:
		c.failf(f.Line, "%s needs an event, such as: at starting %s", t, f.what())
	case t == ThatMember && f.When.Event == Firing:
		c.failf(f.Line, "%s is about no member; aim at the leader, or wait for %s", Firing, Assigning)
	case servers == 0: // already reported
	case t == Follower && servers < 2:
		c.failf(f.Line, "there is no follower: the cluster has a single server")
	case t == Minority && servers < 3:
		c.failf(f.Line, "a minority needs 3 servers; the cluster has %s", plural(servers, "server"))
	case t == AnAgent && agents == 0:
		c.failf(f.Line, "there is no worker: the cluster has only servers")
	}
}

// cut checks that rest and any-link occur only in a cut, and that no member is on both sides.
func (c *checker) cut(f Fault) {
	c.alone(f, AnyLink, f.Targets, kindOf(f.Verb).has(aCut) && f.Cut == "")
	c.alone(f, AnyLink, f.Others, false)
	c.alone(f, Rest, f.Targets, f.Cut != "" && !slices.Contains(f.Others, Rest))
	c.alone(f, Rest, f.Others, true)
	first := map[Target]bool{}
	for _, t := range f.Targets {
		first[t] = true
	}
	for _, t := range f.Others {
		if first[t] && t.Member() > 0 {
			c.failf(f.Line, "%s is on both sides", t)
		}
	}
}

// alone fails if side contains word although that is not allowed, or together with others.
func (c *checker) alone(f Fault, word Target, side []Target, allowed bool) {
	if !slices.Contains(side, word) || (allowed && len(side) == 1) {
		return
	}
	if word == Rest {
		c.failf(f.Line, `"rest" must be one whole side, such as: partition leader | rest`)
		return
	}
	c.failf(f.Line, `"any-link" must stand alone after partition, clog or narrow, such as: clog any-link`)
}
