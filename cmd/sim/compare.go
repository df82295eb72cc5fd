package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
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
		name: string(scenario.EngineSandbox), offered: []scenario.Engine{scenario.EngineSandbox}, also: []scenario.Engine{scenario.EngineModel},
	}}}
	cmd := &cobra.Command{
		Use:   "compare SCENARIO…",
		Short: "Compare the model with the sandbox",
		Long: "compare runs scenarios on the model and in the sandbox with the same seeds, and compares elections,\n" +
			"executions, skipped and lost work, answers to clients and their latency, how late jobs started, the\n" +
			"probes reached, and broken promises.\n\n" +
			"Where the difference is larger than chance explains, the last column says whether the model is kinder\n" +
			"or crueller to the cluster than the real raft, serf and agent. The same seed does not give the same run\n" +
			"on both, so use several.\n\n" +
			"It fails if either engine broke a promise. Scenarios that must break a promise are left out.",
		Example: "  sim compare scenarios/leader-failover --seeds 1..10\n" +
			"  sim compare scenarios/ --set smoke --format json",
		Args: needScenarioOr(&f.set),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	addSetFlag(cmd, &f.set)
	cmd.Flags().Var(&f.seeds, "seeds", "number of seeds per scenario, or a range of seeds (default: each scenario's first seed)")
	f.addJobs(cmd, "pairs of runs")
	f.addFormat(cmd, "text, or json (one object per line and scenario)", "text", "json")
	f.engine.addGuest(cmd)
	return cmd
}

func (f *compareFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.workFlags.check(); err != nil {
		return err
	}
	f.seeds.orOne()
	w, scenarios, err := f.engine.readyPlain(cmd, args, f.set)
	if err != nil {
		return err
	}
	print := newComparisonPrinter(f.format, cmd.OutOrStdout())
	sum, done, all := newComparison("all "+plural(len(scenarios), "scenario")), 0, 0
	for _, s := range scenarios {
		_, n := f.seeds.of(s.Seeds)
		all += int(n)
	}
	far := newProgress(cmd.ErrOrStderr(), rarely)
	for _, s := range scenarios {
		c, err := f.compare(cmd.Context(), s, w, func() {
			done++
			far.show(func() []string { return []string{fmt.Sprintf("%d of %s", done, plural(all, "pair")+" of runs")} })
		})
		far.hide()
		if err != nil {
			return err
		}
		if c.runs() > 0 {
			print.comparison(c)
			sum.merge(c)
		}
	}
	if len(scenarios) > 1 && sum.runs() > 0 {
		print.comparison(sum)
	}
	return ending(done, all, sum.broken())
}

// compare runs one scenario on both engines under all of its seeds, and calls done after
// each pair.
func (f *compareFlags) compare(ctx context.Context, s *scenario.Scenario, other way, done func()) (*comparison, error) {
	first, n := f.seeds.of(s.Seeds)
	c := newComparison(title(s))
	for p := range perform(ctx, f.jobs, pairs(s, first, n), func(ctx context.Context, j job) pair { return bothWays(ctx, j, other) }) {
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

func pairs(s *scenario.Scenario, first, n uint64) iter.Seq[job] {
	return sweep{scenarios: []*scenario.Scenario{s}, seeds: sweepFlag{span: seedsFlag{from: first, to: first + n - 1, set: true}}}.jobs()
}

// pair has the measures of one seed on the model and in the sandbox. The runs themselves
// are not kept.
type pair struct {
	seed    uint64
	sides   [2]*measures
	stopped bool // the pair is incomplete
	err     error
}

func bothWays(ctx context.Context, j job, other way) pair {
	p := pair{seed: j.seed}
	for i, w := range []way{{}, other} {
		j.way = w
		o := runJob(ctx, j)
		if p.err = o.err; p.err != nil {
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
	leaders    int             // leaderships that began
	gone       int             // leaders whose agent or machine went down
	unfollowed int             // those of them that had no successor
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
	m.runs, m.virtual, m.real = 1, r.Virtual, real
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
	m.elections(r.History)
	m.asked(r.History)
	m.started(r.History, m.decided(r.History.Commits))
	return m
}

// elections counts leaderships and measures how long there was no leader after one went
// down. A leader that had already been replaced without knowing it does not count.
func (m *measures) elections(h *promise.History) {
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

// earliest returns the index of the leadership that began first, or -1 if there is none.
func earliest(all []promise.Leadership) int {
	first := -1
	for i, l := range all {
		if first < 0 || l.From < all[first].From {
			first = i
		}
	}
	return first
}

// decided counts the outcomes of executions and attempts. It returns the due times of
// executions that were fired on schedule.
func (m *measures) decided(commits []promise.Commit) map[orrery.ExecutionID]int64 {
	due := map[orrery.ExecutionID]int64{}
	for i := range commits {
		for _, e := range commits[i].Events {
			switch e.GetKind() {
			case store.EventExecutionCreated:
				m.executions++
				if orrery.CauseKind(e.GetCause()) == orrery.CauseScheduled {
					due[orrery.ExecutionID(e.GetExecution())] = e.GetDueNs()
				}
			case store.EventExecutionClosed:
				m.outcomes[orrery.Outcome(e.GetOutcome()).String()]++
			case store.EventSkipped:
				m.skips[e.GetReason()]++
			case store.EventAttemptLost:
				m.lost[e.GetReason()]++
			}
		}
	}
	return due
}

// started measures how late the first attempt of each execution started.
func (m *measures) started(h *promise.History, due map[orrery.ExecutionID]int64) {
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

// asked counts the answers to clients. Requests that members made themselves are excluded.
func (m *measures) asked(h *promise.History) {
	for i := range h.Requests {
		r := &h.Requests[i]
		if r.Client == setup || slices.ContainsFunc(h.Members, func(member promise.Member) bool { return member.Name == r.Client }) {
			continue
		}
		m.requests++
		if r.Answered < 0 || r.Response == nil {
			m.unknown++
			continue
		}
		m.waits = append(m.waits, r.Answered-r.Sent)
		m.told(r.Response.GetAnswer())
	}
}

func (m *measures) told(a *orrerypb.Answer) {
	switch code := orrery.Code(a.GetCode()); code {
	case "":
		m.done++
	case orrery.Unknown:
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
	count(m.outcomes, o.outcomes)
	count(m.skips, o.skips)
	count(m.lost, o.lost)
	m.requests += o.requests
	m.done += o.done
	count(m.refused, o.refused)
	m.unknown += o.unknown
	m.waits = append(m.waits, o.waits...)
	m.late = append(m.late, o.late...)
	count(m.probes, o.probes)
	count(m.broken, o.broken)
	m.virtual += o.virtual
	m.real += o.real
}

// centile returns the given percentile, or false if there are no values.
func centile(all []time.Duration, percent int) (time.Duration, bool) {
	if len(all) == 0 {
		return 0, false
	}
	all = slices.Sorted(slices.Values(all))
	return all[max(0, (len(all)*percent+99)/100-1)], true
}

// comparison has the runs of both engines under the same seeds.
type comparison struct {
	title string
	seeds []uint64
	sides [2]*measures // the model and the other engine

	broke [2]map[string][]uint64 // for one scenario: the seeds under which each side broke a promise
}

func newComparison(title string) *comparison {
	return &comparison{title: title, sides: [2]*measures{newMeasures(), newMeasures()}, broke: [2]map[string][]uint64{{}, {}}}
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
	things  unit = "count"
	seconds unit = "seconds"
	times   unit = "times" // real time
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
		f := figure{name: name, unit: things, worse: worse}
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
			f := figure{name: name + ", " + centileName(percent), unit: seconds, worse: 1}
			for i, m := range c.sides {
				at, ok := centile(of(m), percent)
				f.value[i], f.none[i] = at.Seconds(), !ok
			}
			all = append(all, f)
		}
	}
	number("leaderships", 1, func(m *measures) int { return m.leaders })
	number("leaders whose agent ended", 0, func(m *measures) int { return m.gone })
	number("of them never followed by another", 1, func(m *measures) int { return m.unfollowed })
	spans("time to the next leader", func(m *measures) []time.Duration { return m.leaderless }, 50, 100)
	number("executions", 0, func(m *measures) int { return m.executions })
	for o := orrery.OutcomeSucceeded; o < orrery.OutcomeSkipped; o++ {
		worse := 1
		if o == orrery.OutcomeSucceeded {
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
	f := figure{name: "virtual over real time", unit: times}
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

func centileName(percent int) string {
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
	if f.unit == seconds {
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
	return slices.DeleteFunc(keys(c.sides[side].probes, nil), func(name string) bool { return c.sides[1-side].probes[name] > 0 })
}

type comparisonPrinter interface{ comparison(*comparison) }

func newComparisonPrinter(format string, out io.Writer) comparisonPrinter {
	if format == "json" {
		return jsonComparisons{newEncoder(out)}
	}
	return &textComparisons{w: out}
}

// compared names the two sides.
var compared = [2]scenario.Engine{scenario.EngineModel, scenario.EngineSandbox}

// textComparisons writes one table per comparison.
type textComparisons struct {
	w    io.Writer
	some bool // one has been written
}

func (p *textComparisons) comparison(c *comparison) {
	if p.some {
		fmt.Fprintln(p.w)
	}
	p.some = true
	fmt.Fprintf(p.w, "%s: %s on each engine\n\n", c.title, plural(c.runs(), "run"))
	rows := [][4]string{{"", string(compared[0]), string(compared[1]), ""}}
	for _, f := range c.figures() {
		rows = append(rows, [4]string{f.name, f.show(0), f.show(1), f.remark()})
	}
	var width [3]int
	for _, r := range rows {
		for i := range width {
			width[i] = max(width[i], utf8.RuneCountInString(r[i]))
		}
	}
	for _, r := range rows {
		line := fmt.Sprintf("  %-*s  %*s  %*s  %s", width[0], r[0], width[1], r[1], width[2], r[2], r[3])
		fmt.Fprintln(p.w, strings.TrimRight(line, " "))
	}
	for i, engine := range compared {
		for _, promise := range slices.Sorted(maps.Keys(c.broke[i])) {
			fmt.Fprintf(p.w, "  %s broken by the %s under seeds %s\n", promise, engine, strings.Trim(fmt.Sprint(c.broke[i][promise]), "[]"))
		}
	}
	for i, engine := range compared {
		if names := c.only(i); len(names) > 0 {
			fmt.Fprintf(p.w, "  reached only by the %s: %s\n", engine, strings.Join(names, ", "))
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
	switch v := f.value[side]; {
	case f.none[side]:
		return "-"
	case f.unit == seconds:
		return fmt.Sprintf("%.3fs", v)
	case f.unit == times:
		return fmt.Sprintf("%.0f×", v)
	default:
		return fmt.Sprintf("%.0f", v)
	}
}

// jsonComparisons writes one object per line and scenario, and a sum if there are several.
type jsonComparisons struct{ out *json.Encoder }

// jsonComparison is one line. Fields and figures may be added, but never removed or changed in
// meaning.
type jsonComparison struct {
	Scenario    string       `json:"scenario"`        // "all …" for the sum
	Seeds       []uint64     `json:"seeds,omitempty"` // completed by both
	Runs        int          `json:"runs"`            // on each engine
	Figures     []jsonFigure `json:"figures"`
	ModelOnly   []string     `json:"probes_of_model_only"`
	SandboxOnly []string     `json:"probes_of_sandbox_only"`

	ModelBroke   map[string][]uint64 `json:"broken_by_model"` // seeds by promise; empty for the sum
	SandboxBroke map[string][]uint64 `json:"broken_by_sandbox"`
}

type jsonFigure struct {
	Name    string   `json:"name"`
	Unit    string   `json:"unit"`     // count, seconds, times
	Model   *float64 `json:"model"`    // null: nothing to measure
	Sandbox *float64 `json:"sandbox"`  //
	ModelIs string   `json:"model_is"` // kinder, crueller, or "" if there is no difference
}

func (p jsonComparisons) comparison(c *comparison) {
	line := jsonComparison{Scenario: c.title, Seeds: c.seeds, Runs: c.runs(), ModelOnly: append([]string{}, c.only(0)...), SandboxOnly: append([]string{}, c.only(1)...), ModelBroke: c.broke[0], SandboxBroke: c.broke[1]}
	for _, f := range c.figures() {
		j := jsonFigure{Name: f.name, Unit: string(f.unit), ModelIs: f.verdict()}
		for i, to := range []**float64{&j.Model, &j.Sandbox} {
			if !f.none[i] {
				*to = &f.value[i]
			}
		}
		line.Figures = append(line.Figures, j)
	}
	p.out.Encode(line)
}
