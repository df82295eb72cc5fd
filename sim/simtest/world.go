package simtest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Run checks a property with as many worlds as rapid is configured to try. t is a
// *testing.T, or a *rapid.T of a surrounding check.
func Run(t rapid.TB, property func(w *World)) {
	t.Helper()
	rapid.Check(t, Property(property))
}

// Property converts a property for [rapid.MakeCheck] and [rapid.MakeFuzz].
func Property(property func(w *World)) func(*rapid.T) {
	return func(t *rapid.T) {
		w := &World{T: t}
		defer w.close()
		property(w)
		if w.run != nil {
			w.Finish()
		}
		w.returned = true
	}
}

// World is a simulated cluster together with the random choices of rapid. Time passes only
// in Pass, Step, Ask and Finish. Invalid calls, such as an unknown word or member, fail the
// property with a message that lists what is accepted.
//
// Call Cluster first. Before that, only the methods of [rapid.T] work.
type World struct {
	*rapid.T
	run         *sim.Live
	seed        uint64
	text        string   // of Cluster
	puts        []string // jobs that steps have written, which later lines may name
	checks      []invariant
	lastHeld    time.Duration // the last time at which all checks held
	checkFailed bool          // a check failed
	result      *sim.Result   // once it is finished
	returned    bool          // the property returned normally
}

type invariant struct {
	name  string
	holds func() error
}

// checkEvery is the virtual time between two runs of the checks. It is shorter than anything worth
// checking, and long enough to be cheap.
const checkEvery = 100 * time.Millisecond

// defaultLasts is the default limit for the length of a world, longer than any property needs.
const defaultLasts = "lasts 24h"

// Cluster starts the cluster described by lines of the scenario language. They must include
// the members (members 3 servers, 2 agents), and can include jobs, clients, tags, knobs,
// waivers, and faults at fixed times or events. A line with lasts limits the length of the
// world, which is 24h by default. Call it once, before any other method.
func (w *World) Cluster(lines ...string) {
	w.Helper()
	if w.run != nil {
		w.Fatalf("simtest: Cluster was called twice; a world has one cluster")
	}
	w.text = strings.Join(lines, "\n")
	if !slices.ContainsFunc(strings.Split(w.text, "\n"), func(line string) bool {
		return strings.HasPrefix(strings.TrimSpace(line), "lasts ")
	}) {
		w.text += "\n" + defaultLasts
	}
	s, err := scenario.Parse("cluster", []byte(w.text))
	if err != nil {
		w.Fatalf("simtest: %v", err)
	}
	w.seed = drawSeed(w.T)
	w.run, err = sim.Open(s, w.seed, sim.Options{})
	if err != nil {
		w.Fatalf("simtest: %v", err)
	}
}

// Check adds a condition that must hold from now on. holds is called every 100ms of virtual
// time, after each action, and once the world has settled. Its first error fails the
// property. It must not change the world or let time pass.
func (w *World) Check(name string, holds func() error) {
	w.Helper()
	w.requireCluster("Check")
	w.checks = append(w.checks, invariant{name, holds})
	w.runChecks()
}

func (w *World) runChecks() {
	w.Helper()
	for _, c := range w.checks {
		if err := c.holds(); err != nil {
			w.checkFailed = true
			w.Fatalf("%s: violated at %s: %v", c.name, w.run.Now(), err)
		}
	}
	w.lastHeld = w.run.Now()
}

// Pass advances virtual time, in whole milliseconds, and stops before any event of the new instant.
func (w *World) Pass(d time.Duration) {
	w.Helper()
	w.requireRunning("Pass")
	for end := w.run.Now() + d; w.run.Now() < end; {
		piece := checkEvery - w.run.Now()%checkEvery
		w.pass(min(piece, end-w.run.Now()))
	}
}

func (w *World) pass(d time.Duration) {
	w.Helper()
	if !w.run.Pass(d) {
		w.Fatalf("simtest: no time is left at %s: the run has reached its length (set another with a line such as lasts 48h), or the core was healed, which ends it", w.run.Now())
	}
	w.runChecks()
}

// Fault injects a fault now, written in the language: crash leader for 5s. It returns false
// if no member matches, for example if there is no leader. The fault may take a while; a
// restarted agent is up some milliseconds later.
func (w *World) Fault(line string) bool {
	w.Helper()
	w.requireRunning("Fault")
	some := false
	for _, f := range w.parseLine("Fault", line).Faults {
		hit, err := w.run.Strike(f)
		if err != nil {
			w.Fatalf("simtest: Fault: %v", err)
		}
		some = some || hit
	}
	w.runChecks()
	return some
}

// Step sends a user's request, written in the language: run report, toggle report, cancel report,
// delete report, pause scheduler, put report every 5s takes 1s. It lets time pass until there is an
// answer. The error is nil if the request succeeded, and an [check.Error] with code Unknown if its
// result is unknown.
func (w *World) Step(line string) error {
	w.Helper()
	w.requireRunning("Step")
	st := w.parseLine("Step", line).Steps[0]
	r := w.await(func(done func(*orrerypb.Response)) error { return w.run.Take(st, done) })
	if st.Verb == scenario.StepPut {
		w.puts = append(w.puts, line)
	}
	if r == nil {
		return check.Errorf(check.Unknown, "%s: no answer", line)
	}
	if a := r.GetAnswer(); a.GetCode() != "" {
		return check.Errorf(check.Code(a.GetCode()), "%s: %s", line, a.GetText())
	}
	return nil
}

// Ask sends any request of the API and lets time pass until there is an answer. The client
// retries at other members while it does not know the result. It returns nil if the client
// gave up without an answer, after several tries of two seconds. r must not be changed
// afterwards. Requests of Ask are not part of the scenario that a failure prints, so use
// Step where possible.
func (w *World) Ask(r *orrerypb.Request) *orrerypb.Response {
	w.Helper()
	w.requireRunning("Ask")
	return w.await(func(done func(*orrerypb.Response)) error { return w.run.Ask(r, done) })
}

// pollEvery is the virtual time between two checks for an answer, about a round trip.
const pollEvery = 10 * time.Millisecond

func (w *World) await(ask func(done func(*orrerypb.Response)) error) (answer *orrerypb.Response) {
	w.Helper()
	answered := false
	if err := ask(func(r *orrerypb.Response) { answered, answer = true, r }); err != nil {
		w.Fatalf("simtest: %v", err)
	}
	for !answered {
		w.pass(pollEvery)
	}
	return answer
}

// parseLine parses a line without a time, in the context of the current world.
func (w *World) parseLine(what, line string) *scenario.Scenario {
	w.Helper()
	if strings.Contains(line, "\n") {
		w.Fatalf("simtest: %s takes a single line, not %q", what, line)
	}
	text := w.text + "\nat 0s crash all" // gives "it" something to refer to
	for _, put := range w.puts {
		text += "\nat 0s " + put
	}
	before, err := scenario.Parse(what, []byte(text))
	if err != nil {
		w.Fatalf("simtest: %s: %v", what, err)
	}
	s, err := scenario.Parse(what, []byte(text+"\nat 0s "+line))
	if err != nil {
		w.Fatalf("simtest: %s %q: %s", what, line, firstText(err))
	}
	s.Faults = s.Faults[len(before.Faults):]
	s.Steps = s.Steps[len(before.Steps):]
	if what == "Fault" && len(s.Faults) == 0 {
		w.Fatalf("simtest: %q is a user's step, not a fault; use Step", line)
	}
	if what == "Step" && len(s.Steps) == 0 {
		w.Fatalf("simtest: %q is a fault, not a user's step; use Fault", line)
	}
	return s
}

// firstText returns the first error without its position, because there is no file.
func firstText(err error) string {
	if all, ok := err.(scenario.Errors); ok {
		return all[0].Text
	}
	return err.Error()
}

// requireCluster fails the property if there is no cluster yet.
func (w *World) requireCluster(what string) {
	w.Helper()
	if w.run == nil {
		w.Fatalf("simtest: %s before Cluster: there is no cluster yet", what)
	}
}

// requireRunning fails the property if there is no cluster yet, or the world has ended.
func (w *World) requireRunning(what string) {
	w.Helper()
	w.requireCluster(what)
	if w.result != nil {
		w.Fatalf("simtest: %s after Finish: the world has ended", what)
	}
}

// Finish heals the world, lets it settle, runs the checks once more and checks all promises;
// a broken one fails the property. Run calls it at the end unless the property did. The
// result, with the history, is for properties of the whole run.
func (w *World) Finish() *sim.Result {
	w.Helper()
	w.requireCluster("Finish")
	if w.result != nil {
		return w.result
	}
	w.result = w.run.Finish()
	w.runChecks()
	requireKept(w.T, w.result)
	return w.result
}

// requireKept fails t unless the run kept its promises, or broke those that must break.
func requireKept(t *rapid.T, r *sim.Result) {
	t.Helper()
	if r.Kept {
		return
	}
	for _, v := range r.Verdicts {
		for _, e := range v.Evidence {
			t.Logf("%s: %s", promise.Title(v.Promise), e.Text)
		}
	}
	if r.MustFail {
		t.Fatalf("a promise that must break was kept")
	}
	t.Fatalf("%s", firstBroken(r))
}

func firstBroken(r *sim.Result) string {
	for _, v := range r.Verdicts {
		if !v.Kept() {
			return fmt.Sprintf("promise %s is broken: %s", promise.Title(v.Promise), v.Evidence[0].Text)
		}
	}
	return ""
}

// close releases the world. If the property failed or did not return normally, it first logs how to
// reproduce the run.
func (w *World) close() {
	if w.run == nil {
		return
	}
	if !w.returned || w.Failed() {
		w.logFailure()
	}
	w.run.Close()
}

func (w *World) logFailure() {
	note := ""
	if n := w.run.Omitted(); n > 0 {
		note = fmt.Sprintf("\nIt lacks %d requests made with Ask, so its run diverges at the first of them.", n)
	}
	s := w.run.Scenario()
	if w.checkFailed {
		if p, ok := w.run.Broken(w.lastHeld); ok {
			s.Promises = append(s.Promises, p)
			note += "\nIts last promise expresses what the check found, so it fails by itself: sim shrink and sim cause explain it."
		} else {
			note += "\nThe check is not part of the scenario, and no promise of the language expresses it, so the scenario may pass."
		}
	}
	logScenario(w.T, s, w.seed, note)
}

// logScenario logs how to reproduce a run without rapid.
func logScenario(t *rapid.T, s *scenario.Scenario, seed uint64, note string) {
	t.Logf("The run as a scenario. Save it as failed.scenario and repeat it with\n"+
		"  sim run failed.scenario --seed %d\n  sim report failed.scenario --seed %d -o failed.html%s\n\n%s",
		seed, seed, note, scenario.Print(s))
}

// The methods below inspect a world. They change nothing, take no virtual time, and send no
// requests to the cluster.

// Now returns the virtual time since the start.
func (w *World) Now() time.Duration {
	w.requireCluster("Now")
	return w.run.Now()
}

// Wall returns the correct wall clock time.
func (w *World) Wall() time.Time { return w.History().Start.Add(w.Now()) }

// Leader returns the name of the leader in the highest term, or "" if there is none.
func (w *World) Leader() string {
	w.requireCluster("Leader")
	return w.run.Leader()
}

// Up reports whether the agent of a member such as m1 runs, even if paused.
func (w *World) Up(member string) bool {
	w.requireCluster("Up")
	return w.run.Up(member)
}

// History returns what has happened so far: real starts and ends of processes, requests and answers
// of clients, committed entries and leaderships. It grows as time passes and must not be changed.
func (w *World) History() *promise.History {
	w.requireCluster("History")
	return w.run.History()
}

// Processes returns all processes of a job, by start. Ended is negative for one that still runs.
func (w *World) Processes(job string) []promise.Process {
	var all []promise.Process
	for _, p := range w.History().Processes {
		if p.Job == job {
			all = append(all, p)
		}
	}
	return all
}

// Running returns the processes of a job that run now, whatever the cluster knows about them.
func (w *World) Running(job string) []promise.Process {
	return slices.DeleteFunc(w.Processes(job), func(p promise.Process) bool { return p.Ended >= 0 })
}

// Jobs returns the jobs in the committed state, by name.
func (w *World) Jobs() []job.Job {
	w.requireCluster("Jobs")
	var jobs []job.Job
	list := &orrerypb.ListJobsRequest{}
	for _, view := range w.run.Read(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: list}}).GetJobs() {
		jobs = append(jobs, wire.ToJob(view.GetRecord().GetJob()))
	}
	return jobs
}

// Executions returns the executions of a job in the committed state, oldest first: the open ones and
// as many ended ones as the job keeps. It returns none for an unknown job. They are shared and must
// not be changed.
func (w *World) Executions(job string) []*orrerypb.ExecutionRecord {
	w.requireCluster("Executions")
	list := &orrerypb.ListExecutionsRequest{Job: job, Ascending: true}
	return w.run.Read(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: list}}).GetExecutions()
}
