package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

type coverageFlags struct {
	workFlags
	set   string
	seeds sweepFlag
}

func coverageCommand() *cobra.Command {
	var f coverageFlags
	cmd := &cobra.Command{
		Use:   "coverage [SCENARIO…]",
		Short: "Show which rare situations (probes) the runs reach",
		Long: "Run scenarios with several seeds, and list the probes, rarest first. A probe is a named rare\n" +
			"situation that runs should reach. The list shows how often each probe was reached, and in how many\n" +
			"runs.\n\n" +
			"Also count each actor's distinct reactions. A reaction is a received message, together with the types\n" +
			"of the messages and events that it caused.\n\n" +
			"The command fails if a scenario expects a probe that no seed reached. Scenarios that must break a\n" +
			"promise (must-break) are skipped.",
		Example: "  sim coverage scenarios/ --seeds 1..20\n" +
			"  sim coverage scenarios/chain --seeds 100 --format json",
		Args: needScenarioOr(&f.set),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	addSetFlag(cmd, &f.set)
	cmd.Flags().Var(
		&f.seeds, "seeds", "number of seeds per scenario, or a range of seeds (default: each scenario's first seed)",
	)
	f.addJobs(cmd, "runs")
	f.addFormat(cmd, "text, or json (one object per line)", "text", "json")
	f.engine.add(cmd)
	return cmd
}

func (f *coverageFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.workFlags.check(); err != nil {
		return err
	}
	f.seeds.defaultToOne()
	w, scenarios, err := f.engine.preparePlain(cmd, args, f.set)
	if err != nil {
		return err
	}
	runs := sweep{scenarios: scenarios, seeds: f.seeds, cover: true, runner: w}
	c := newCoverage(w.probes())
	all := runs.count()
	progress := printer.NewProgress(cmd.ErrOrStderr(), progressInterval)
	for o := range runParallel(cmd.Context(), f.jobs, runs.jobs(), runJob) {
		if o.err != nil {
			return fmt.Errorf("%s: seed %d: %w", title(o.scenario), o.seed, o.err)
		}
		if o.result.Stopped {
			continue
		}
		c.add(o)
		progress.Printf("%d of %d runs", c.runs, all)
	}
	progress.Hide()
	unmet := c.unmet(scenarios)
	if f.format == "json" {
		c.json(cmd.OutOrStdout())
	} else {
		c.text(cmd.OutOrStdout(), unmet)
	}
	return exitError(c.runs, all, len(unmet) > 0)
}

// coverage counts the probes and reactions of runs.
type coverage struct {
	runs      int
	probes    []*covered // known ones by name, then others
	byName    map[string]*covered
	reactions map[string]uint64
	reached   map[*scenario.Scenario]map[string]bool
}

// covered is a probe and how often it was reached.
type covered struct {
	instrument.Probe
	times uint64
	runs  int
}

func newCoverage(known instrument.Probes) *coverage {
	c := &coverage{
		byName:    map[string]*covered{},
		reactions: map[string]uint64{},
		reached:   map[*scenario.Scenario]map[string]bool{},
	}
	for _, p := range known {
		c.probe(p.Name).Probe = p
	}
	return c
}

func (c *coverage) probe(name string) *covered {
	p, ok := c.byName[name]
	if !ok {
		p = &covered{Probe: instrument.Probe{Name: name}}
		c.byName[name] = p
		c.probes = append(c.probes, p)
	}
	return p
}

func (c *coverage) add(o *outcome) {
	c.runs++
	reached := c.reached[o.scenario]
	if reached == nil {
		reached = map[string]bool{}
		c.reached[o.scenario] = reached
	}
	for _, name := range slices.Sorted(maps.Keys(o.result.Probes)) {
		p := c.probe(name)
		p.times += o.result.Probes[name]
		p.runs++
	}
	o.addReached(reached)
	addCounts(c.reactions, o.result.Reactions)
}

// unmet lists expected probes that no run of their scenario reached.
func (c *coverage) unmet(scenarios []*scenario.Scenario) []string {
	var unmet []string
	for _, s := range scenarios {
		for _, e := range s.Expects {
			if !c.reached[s][e.Probe] {
				unmet = append(unmet, fmt.Sprintf("%s expects probe %s, but none of its runs reached it",
					title(s), e.Probe))
			}
		}
	}
	return unmet
}

// rarest returns the probes, least reached first.
func (c *coverage) rarest() []*covered {
	return slices.SortedStableFunc(slices.Values(c.probes), func(a, b *covered) int {
		return cmp.Or(
			cmp.Compare(a.runs, b.runs),
			cmp.Compare(a.times, b.times),
			cmp.Compare(a.Component, b.Component),
			cmp.Compare(a.Name, b.Name),
		)
	})
}

// actorReactions counts the different reactions of each actor.
func (c *coverage) actorReactions() map[string]int {
	n := map[string]int{}
	for reaction := range c.reactions {
		actor, _, _ := strings.Cut(reaction, "/")
		n[actor]++
	}
	return n
}

func (c *coverage) text(out io.Writer, unmet []string) {
	probes, never := printer.Table{Columns: []string{"RUNS", "TIMES", "COMPONENT", "PROBE", "MARKS"}}, 0
	for _, p := range c.rarest() {
		if p.runs == 0 {
			never++
			probes.Add("never", "", p.Component, p.Name, p.Marks)
		} else {
			probes.Add(p.runs, p.times, p.Component, p.Name, p.Marks)
		}
	}
	fmt.Fprintln(out, probes.Text(0))
	if actors := c.actorReactions(); len(actors) > 0 {
		reactions := printer.Table{Columns: []string{"REACTIONS", "ACTOR"}}
		for _, name := range slices.Sorted(maps.Keys(actors)) {
			reactions.Add(actors[name], name)
		}
		fmt.Fprintln(out, reactions.Text(0))
	}
	for _, text := range unmet {
		fmt.Fprintf(out, "✗ %s\n", text)
	}
	fmt.Fprintf(out, "%s: %d of %d probes reached, %s\n",
		printer.Plural(c.runs, "run"), len(c.probes)-never, len(c.probes), printer.Plural(len(c.reactions), "reaction"))
}

// jsonProbe is the line for a probe; jsonActor is the line for an actor.
type jsonProbe struct {
	Probe      string   `json:"probe"`
	Component  string   `json:"component"`
	Marks      string   `json:"marks"`
	Times      uint64   `json:"times"`
	Runs       int      `json:"runs"` // that reached it
	Of         int      `json:"of"`   // all runs
	ExpectedBy []string `json:"expected_by,omitempty"`
}

type jsonActor struct {
	Actor     string `json:"actor"`
	Reactions int    `json:"reactions"`
}

func (c *coverage) json(out io.Writer) {
	e := newEncoder(out)
	expected := map[string][]string{}
	for s := range c.reached {
		for _, x := range s.Expects {
			expected[x.Probe] = append(expected[x.Probe], title(s))
		}
	}
	for _, p := range c.rarest() {
		slices.Sort(expected[p.Name])
		e.Encode(jsonProbe{p.Name, p.Component, p.Marks, p.times, p.runs, c.runs, expected[p.Name]})
	}
	actors := c.actorReactions()
	for _, name := range slices.Sorted(maps.Keys(actors)) {
		e.Encode(jsonActor{name, actors[name]})
	}
}
