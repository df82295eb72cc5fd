package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

type compareFlags struct {
	workFlags // whose engine does the second run of each pair
	set       string
	seeds     sweepFlag
}

func compareCommand() *cobra.Command {
	f := compareFlags{workFlags: workFlags{engine: engineFlags{
		name:    string(scenario.EngineSandbox),
		offered: []scenario.Engine{scenario.EngineSandbox},
		also:    []scenario.Engine{scenario.EngineModel},
	}}}
	cmd := &cobra.Command{
		Use:   "compare SCENARIO…",
		Short: "Compare the results of the model engine and the sandbox engine",
		Long: "Run scenarios with the same seeds on two engines: the model, " +
			"and the sandbox with the real raft, serf\n" +
			"and agent. Compare their elections, executions, skipped and lost work, responses to clients and their\n" +
			"latency, start delays, probes and broken promises.\n\n" +
			"If a difference is too large to be chance, the last column says whether the model is kinder (the\n" +
			"cluster does better than in the sandbox) or crueller (it does worse). One seed gives different runs\n" +
			"on the two engines, so use several seeds.\n\n" +
			"The command fails if a promise was broken on either engine. Scenarios that must break a promise\n" +
			"(must-break) are skipped.",
		Example: "  sim compare scenarios/leader-failover --seeds 1..10\n" +
			"  sim compare scenarios/ --set smoke --format json",
		Args: needScenarioOr(&f.set),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	addSetFlag(cmd, &f.set)
	cmd.Flags().Var(
		&f.seeds, "seeds", "number of seeds per scenario, or a range of seeds (default: each scenario's first seed)",
	)
	f.addJobs(cmd, "pairs of runs")
	f.addFormat(cmd, "text, or json (one line per scenario)", "text", "json")
	return cmd
}

func (f *compareFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.workFlags.check(); err != nil {
		return err
	}
	f.seeds.defaultToOne()
	w, scenarios, err := f.engine.preparePlain(cmd, args, f.set)
	if err != nil {
		return err
	}
	sum := newComparison("all " + printer.Plural(len(scenarios), "scenario"))
	done := 0
	all := sweep{scenarios: scenarios, seeds: f.seeds}.count()
	print := func(c *comparison) {
		if f.format == "json" {
			c.json(cmd.OutOrStdout())
			return
		}
		if sum.runs() > 0 { // not the first
			fmt.Fprintln(cmd.OutOrStdout())
		}
		c.text(cmd.OutOrStdout())
	}
	progress := printer.NewProgress(cmd.ErrOrStderr(), progressInterval)
	for _, s := range scenarios {
		c, err := f.compare(cmd.Context(), s, w, func() {
			done++
			progress.Printf("%d of %s of runs", done, printer.Plural(all, "pair"))
		})
		progress.Hide()
		if err != nil {
			return err
		}
		if c.runs() > 0 {
			print(c)
			sum.merge(c)
		}
	}
	if len(scenarios) > 1 && sum.runs() > 0 {
		print(sum)
	}
	return exitError(done, all, sum.broken())
}

// compare runs one scenario on both engines with all of its seeds, and calls done after each pair.
func (f *compareFlags) compare(
	ctx context.Context, s *scenario.Scenario, other runner, done func(),
) (*comparison, error) {
	c := newComparison(title(s))
	for p := range runParallel(ctx,
		f.jobs,
		sweep{scenarios: []*scenario.Scenario{s}, seeds: f.seeds}.jobs(),
		func(ctx context.Context, j job) pair { return runPair(ctx, j, other) },
	) {
		switch {
		case p.err != nil:
			return nil, fmt.Errorf("%s: seed %d: %w", title(s), p.seed, p.err)
		case p.stopped:
			continue
		}
		c.add(p)
		done()
	}
	return c, nil
}

// pair has the measures of one seed on the model and in the sandbox. The runs themselves
// are not kept.
type pair struct {
	seed    uint64
	sides   [2]*measures
	stopped bool // the pair is incomplete
	err     error
}

func runPair(ctx context.Context, j job, other runner) pair {
	p := pair{seed: j.seed}
	for i, w := range []runner{{}, other} {
		j.runner = w
		o := runJob(ctx, j)
		p.err = o.err
		if p.err != nil {
			return p
		}
		if o.result.Stopped {
			p.stopped = true
			return p
		}
		p.sides[i] = measure(o.result, o.real)
	}
	return p
}

// measures sums up runs on one engine. It is computed from the history, which has the same
// form for all engines.
type measures struct {
	runs       int
	leaders    int             // leaderships
	gone       int             // leaders whose agent or machine went down
	unfollowed int             // of those, the ones without a successor
	leaderless []time.Duration // time from the loss of a leader to the next one
	executions int
	outcomes   map[string]uint64 // of executions
	skips      map[string]uint64 // by reason
	lost       map[string]uint64 // attempts, by reason
	requests   int               // of clients
	done       int               // successful requests
	refused    map[string]uint64 // by code
	unknown    int               // may or may not have been done
	waits      []time.Duration   // from the first try to the final answer
	late       []time.Duration   // from the due time to the start of the process
	probes     map[string]uint64 // runs that reached each; without probes of the raft model, which only one engine has
	broken     map[string]uint64 // runs that broke a promise
	virtual    time.Duration
	real       time.Duration
}

func newMeasures() *measures {
	m := &measures{}
	for _, counts := range []*map[string]uint64{&m.outcomes, &m.skips, &m.lost, &m.refused, &m.probes, &m.broken} {
		*counts = map[string]uint64{}
	}
	return m
}

// measure returns the measures of one run; real is how long it took.
func measure(r *sim.Result, real time.Duration) *measures {
	m := newMeasures()
	m.runs = 1
	m.virtual = r.Virtual
	m.real = real
	for name := range r.Probes {
		if !raft.Probes.Has(name) {
			m.probes[name]++
		}
	}
	for _, v := range r.Verdicts {
		if !v.Kept() {
			m.broken[v.Promise]++
		}
	}
	m.countElections(r.History)
	m.countRequests(r.History)
	m.measureDelays(r.History, m.countOutcomes(r.History.Commits))
	return m
}

// countElections counts leaderships and measures how long there was no leader after one went
// down. A leader that had already been replaced without knowing it does not count.
func (m *measures) countElections(h *promise.History) {
	m.leaders += len(h.Leaders)
	for _, c := range h.Crashes {
		term, led := ledAt(h, c)
		if !led {
			continue
		}
		next := slices.DeleteFunc(slices.Clone(h.Leaders), func(l promise.Leadership) bool { return l.Term <= term })
		switch i := earliest(next); {
		case i < 0:
			m.gone++
			m.unfollowed++
		case next[i].From > c.At:
			m.gone++
			m.leaderless = append(m.leaderless, next[i].From-c.At)
		}
	}
}

// ledAt returns the term in which the crashed member was leading.
func ledAt(h *promise.History, c promise.Crash) (term uint64, led bool) {
	for _, l := range h.Leaders {
		if l.Member == c.Member && l.From <= c.At && (l.To < 0 || l.To >= c.At) {
			term, led = max(term, l.Term), true
		}
	}
	return term, led
}

// earliest returns the index of the leadership that started first, or -1 if there is none.
func earliest(all []promise.Leadership) int {
	first := -1
	for i, l := range all {
		if first < 0 || l.From < all[first].From {
			first = i
		}
	}
	return first
}

// countOutcomes counts the outcomes of executions and attempts. It returns the due times of
// executions that were fired on schedule.
func (m *measures) countOutcomes(commits []promise.Commit) map[execution.ID]int64 {
	due := map[execution.ID]int64{}
	for i := range commits {
		for _, e := range commits[i].Events {
			switch e.GetKind() {
			case store.EventExecutionCreated:
				m.executions++
				if execution.CauseKind(e.GetCause()) == execution.CauseScheduled {
					due[execution.ID(e.GetExecution())] = e.GetDueNs()
				}
			case store.EventExecutionClosed:
				m.outcomes[execution.Outcome(e.GetOutcome()).String()]++
			case store.EventSkipped:
				m.skips[e.GetReason()]++
			case store.EventAttemptLost:
				m.lost[e.GetReason()]++
			}
		}
	}
	return due
}

// measureDelays measures how late the first attempt of each execution started.
func (m *measures) measureDelays(h *promise.History, due map[execution.ID]int64) {
	for i := range h.Processes {
		p := &h.Processes[i]
		if at, ok := due[p.Attempt.Execution]; ok && p.Attempt.N == 1 {
			m.late = append(m.late, p.Started-time.Unix(0, at).Sub(h.Start))
		}
	}
}

// setup is the client that writes the scenario's jobs at the start. Its latency is that of
// the first election.
const setup = "setup"

// countRequests counts the answers to clients. Requests that members made themselves are excluded.
func (m *measures) countRequests(h *promise.History) {
	for i := range h.Requests {
		r := &h.Requests[i]
		if r.Client == setup ||
			slices.ContainsFunc(h.Members, func(member promise.Member) bool { return member.Name == r.Client }) {
			continue
		}
		m.requests++
		if r.Answered < 0 || r.Response == nil {
			m.unknown++
			continue
		}
		m.waits = append(m.waits, r.Answered-r.Sent)
		m.countAnswer(r.Response.GetAnswer())
	}
}

func (m *measures) countAnswer(a *orrerypb.Answer) {
	switch code := check.Code(a.GetCode()); code {
	case "":
		m.done++
	case check.Unknown:
		m.unknown++
	default:
		m.refused[string(code)]++
	}
}

// merge adds the measures of other runs.
func (m *measures) merge(o *measures) {
	m.runs += o.runs
	m.leaders += o.leaders
	m.gone += o.gone
	m.unfollowed += o.unfollowed
	m.leaderless = append(m.leaderless, o.leaderless...)
	m.executions += o.executions
	addCounts(m.outcomes, o.outcomes)
	addCounts(m.skips, o.skips)
	addCounts(m.lost, o.lost)
	m.requests += o.requests
	m.done += o.done
	addCounts(m.refused, o.refused)
	m.unknown += o.unknown
	m.waits = append(m.waits, o.waits...)
	m.late = append(m.late, o.late...)
	addCounts(m.probes, o.probes)
	addCounts(m.broken, o.broken)
	m.virtual += o.virtual
	m.real += o.real
}

// percentile returns the given percentile, or false if there are no values.
func percentile(all []time.Duration, percent int) (time.Duration, bool) {
	if len(all) == 0 {
		return 0, false
	}
	all = slices.Sorted(slices.Values(all))
	return all[max(0, (len(all)*percent+99)/100-1)], true
}

// comparison has the runs of both engines with the same seeds.
type comparison struct {
	title string
	seeds []uint64
	sides [2]*measures // the model and the other engine

	broke [2]map[string][]uint64 // for one scenario: the seeds with which each side broke a promise
}

func newComparison(title string) *comparison {
	return &comparison{
		title: title,
		sides: [2]*measures{newMeasures(), newMeasures()},
		broke: [2]map[string][]uint64{{}, {}},
	}
}

func (c *comparison) add(p pair) {
	c.seeds = append(c.seeds, p.seed)
	for i, side := range p.sides {
		c.sides[i].merge(side)
		for _, promise := range keys(side.broken, nil) {
			c.broke[i][promise] = append(c.broke[i][promise], p.seed)
		}
	}
}

// merge adds the measures of another scenario. Seeds are not merged, as they belong to one
// scenario.
func (c *comparison) merge(o *comparison) {
	for i, side := range o.sides {
		c.sides[i].merge(side)
	}
}

func (c *comparison) runs() int { return c.sides[0].runs }

// broken reports whether either engine broke a promise.
func (c *comparison) broken() bool { return len(c.sides[0].broken)+len(c.sides[1].broken) > 0 }

// unit is the unit of a figure.
type unit string

const (
	unitCount   unit = "count"
	unitSeconds unit = "seconds"
	unitFactor  unit = "times" // real time
)

// figure is one compared value.
type figure struct {
	name  string
	unit  unit
	value [2]float64
	none  [2]bool // nothing to measure
	worse int     // for the cluster, a higher value is 1: worse, -1: better, 0: neither
}

// figures returns all compared values except the probes. Skips, losses, refusals and broken
// promises have one figure for each reason, code or name that occurred.
func (c *comparison) figures() []figure {
	var all []figure
	number := func(name string, worse int, of func(*measures) int) {
		f := figure{name: name, unit: unitCount, worse: worse}
		for i, m := range c.sides {
			f.value[i] = float64(of(m))
		}
		all = append(all, f)
	}
	each := func(name string, of func(*measures) map[string]uint64) {
		for _, key := range keys(of(c.sides[0]), of(c.sides[1])) {
			number(name+strings.ReplaceAll(key, "_", " "), 1, func(m *measures) int { return int(of(m)[key]) })
		}
	}
	spans := func(name string, of func(*measures) []time.Duration, percents ...int) {
		for _, percent := range percents {
			f := figure{name: name + ", " + percentileName(percent), unit: unitSeconds, worse: 1}
			for i, m := range c.sides {
				at, ok := percentile(of(m), percent)
				f.value[i] = at.Seconds()
				f.none[i] = !ok
			}
			all = append(all, f)
		}
	}
	number("leaderships", 1, func(m *measures) int { return m.leaders })
	number("leaders whose agent ended", 0, func(m *measures) int { return m.gone })
	number("of them never followed by another", 1, func(m *measures) int { return m.unfollowed })
	spans("time to the next leader", func(m *measures) []time.Duration { return m.leaderless }, 50, 100)
	number("executions", 0, func(m *measures) int { return m.executions })
	for o := execution.OutcomeSucceeded; o < execution.OutcomeSkipped; o++ {
		worse := 1
		if o == execution.OutcomeSucceeded {
			worse = -1
		}
		number("executions "+o.String(), worse, func(m *measures) int { return int(m.outcomes[o.String()]) })
	}
	each("skips: ", func(m *measures) map[string]uint64 { return m.skips })
	each("attempts lost: ", func(m *measures) map[string]uint64 { return m.lost })
	spans("start after the due time", func(m *measures) []time.Duration { return m.late }, 50, 99, 100)
	number("requests", 0, func(m *measures) int { return m.requests })
	number("requests done", -1, func(m *measures) int { return m.done })
	each("requests refused: ", func(m *measures) map[string]uint64 { return m.refused })
	number("requests that may have been done", 1, func(m *measures) int { return m.unknown })
	spans("time to an answer", func(m *measures) []time.Duration { return m.waits }, 50, 99)
	each("runs that broke ", func(m *measures) map[string]uint64 { return m.broken })
	return append(all, c.speed())
}

func (c *comparison) speed() figure {
	f := figure{name: "virtual over real time", unit: unitFactor}
	for i, m := range c.sides {
		f.value[i] = m.virtual.Seconds() / max(m.real, time.Microsecond).Seconds()
	}
	return f
}

// keys returns the keys of both maps, sorted.
func keys(a, b map[string]uint64) []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(all)
	return slices.Compact(all)
}

func percentileName(percent int) string {
	if percent == 100 {
		return "max"
	}
	return fmt.Sprintf("p%d", percent)
}

// Differences below these thresholds are attributed to chance. Random counts vary by about their
// square root; one in twenty differs by more than twice that. Times are drawn from ranges in few
// runs, so they must differ by a quarter and by more than a few latencies.
const (
	scatter   = 2
	quarter   = 0.25
	latencies = 0.020 // seconds
)

// verdict says whether the model is "kinder" or "crueller" to the cluster than the other engine,
// or "" if they do not differ.
func (f figure) verdict() string {
	a, b := f.value[0], f.value[1]
	differ := math.Abs(a-b) > scatter*math.Sqrt(a+b)
	if f.unit == unitSeconds {
		differ = math.Abs(a-b) > max(quarter*max(math.Abs(a), math.Abs(b)), latencies)
	}
	switch {
	case !differ || f.worse == 0 || f.none[0] || f.none[1]:
		return ""
	case (a < b) == (f.worse > 0):
		return "kinder"
	}
	return "crueller"
}

// only returns the probes that only one side reached.
func (c *comparison) only(side int) []string {
	return slices.DeleteFunc(keys(c.sides[side].probes, nil), func(name string) bool {
		return c.sides[1-side].probes[name] > 0
	})
}

// compared names the two sides.
var compared = [2]scenario.Engine{scenario.EngineModel, scenario.EngineSandbox}

// text writes the comparison as a table.
func (c *comparison) text(w io.Writer) {
	fmt.Fprintf(w, "%s: %s on each engine\n\n", c.title, printer.Plural(c.runs(), "run"))
	engines := []string{string(compared[0]), string(compared[1])}
	t := printer.Table{Columns: []string{"", "", engines[0], engines[1], ""}, AlignRight: engines}
	for _, f := range c.figures() {
		t.Add("", f.name, f.show(0), f.show(1), f.remark())
	}
	io.WriteString(w, t.Text(0))
	for i, engine := range compared {
		for _, name := range slices.Sorted(maps.Keys(c.broke[i])) {
			fmt.Fprintf(w, "  %s broken by the %s with seeds %s\n",
				promise.Title(name), engine, strings.Trim(fmt.Sprint(c.broke[i][name]), "[]"))
		}
	}
	for i, engine := range compared {
		if names := c.only(i); len(names) > 0 {
			fmt.Fprintf(w, "  reached only by the %s: %s\n", engine, strings.Join(names, ", "))
		}
	}
}

func (f figure) remark() string {
	if word := f.verdict(); word != "" {
		return "the model is " + word
	}
	return ""
}

func (f figure) show(side int) string {
	v := f.value[side]
	switch {
	case f.none[side]:
		return "-"
	case f.unit == unitSeconds:
		return fmt.Sprintf("%.3fs", v)
	case f.unit == unitFactor:
		return fmt.Sprintf("%.0f×", v)
	default:
		return fmt.Sprintf("%.0f", v)
	}
}

// jsonComparison is the line for a scenario, or for the sum of several.
type jsonComparison struct {
	Scenario    string       `json:"scenario"`        // "all …" for the sum
	Seeds       []uint64     `json:"seeds,omitempty"` // completed by both
	Runs        int          `json:"runs"`            // on each engine
	Figures     []jsonFigure `json:"figures"`
	ModelOnly   []string     `json:"probes_of_model_only"`
	SandboxOnly []string     `json:"probes_of_sandbox_only"`

	ModelBroke   map[string][]uint64 `json:"broken_by_model"` // seeds by promise; empty for the sum
	SandboxBroke map[string][]uint64 `json:"broken_by_sandbox"`
	Titles       map[string]string   `json:"titles"` // by promise, where they differ from its name
}

type jsonFigure struct {
	Name    string   `json:"name"`
	Unit    string   `json:"unit"`     // count, seconds, times
	Model   *float64 `json:"model"`    // null: nothing to measure
	Sandbox *float64 `json:"sandbox"`  //
	ModelIs string   `json:"model_is"` // kinder, crueller, or "" if there is no difference
}

func (c *comparison) json(w io.Writer) {
	line := jsonComparison{
		Scenario:     c.title,
		Seeds:        c.seeds,
		Runs:         c.runs(),
		ModelOnly:    append([]string{}, c.only(0)...),
		SandboxOnly:  append([]string{}, c.only(1)...),
		ModelBroke:   c.broke[0],
		SandboxBroke: c.broke[1],
		Titles:       titlesByName(),
	}
	for _, f := range c.figures() {
		j := jsonFigure{Name: f.name, Unit: string(f.unit), ModelIs: f.verdict()}
		for i, to := range []**float64{&j.Model, &j.Sandbox} {
			if !f.none[i] {
				*to = &f.value[i]
			}
		}
		line.Figures = append(line.Figures, j)
	}
	newEncoder(w).Encode(line)
}
