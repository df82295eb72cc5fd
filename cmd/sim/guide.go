package main

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/sim/search"
)

const guidedHelp = "With --guided, the search is guided by coverage: half of the runs use new scenarios, derived\n" +
	"from runs that reached a probe or a reaction (see sim coverage) for the first time, or more\n" +
	"often than before. With --decisions, the code branches of the packages actors and store guide\n" +
	"the search instead of reactions. The same seeds give the same search, regardless of --jobs."

func (f *exploreFlags) addGuidance(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.guided, "guided", false, "derive new scenarios from runs that increased the coverage")
	cmd.Flags().StringVar(&f.decisions, "decisions", "",
		"record the code branches that the runs take in this `file`, for sim decisions; "+
			"needs Go and Orrery's source code")
}

// generation is how many runs a guided exploration makes before it learns from them. It
// does not depend on the number of concurrent runs, so neither do the findings.
const generation = 32

// guide runs what a search proposes, generation by generation, until all runs are done or ctx ends.
func (x *exploration) guide(ctx context.Context, w runner, s *search.Search) error {
	endless := x.all == 0
	for left := x.all; ctx.Err() == nil && (left > 0 || endless); left -= generation {
		made := s.Next(generation)
		if !endless {
			made = made[:min(generation, left)]
		}
		if err := x.runGeneration(ctx, w, s, made); err != nil {
			return err
		}
	}
	return nil
}

// runGeneration runs a generation and passes each result to the search, in order. A run that failed is not varied:
// most of its variants would only fail again.
func (x *exploration) runGeneration(ctx context.Context, w runner, s *search.Search, made []search.Candidate) error {
	jobs := make([]job, len(made))
	for i, c := range made {
		jobs[i] = job{scenario: c.Scenario, seed: c.Seed, cover: x.flags.cover || x.decisions == nil, runner: w}
	}
	i := 0
	for o := range runParallel(ctx, x.flags.jobs, slices.Values(jobs), x.run) {
		if err := x.add(o); err != nil {
			return err
		}
		if o.bug == "" && o.status() == kept {
			s.Learn(made[i], search.Seen{
				Probes:    o.result.Probes,
				Reactions: o.result.Reactions,
				Schedule:  o.result.Schedule,
				Decisions: o.reached,
			})
		}
		i++
	}
	x.kept = len(s.Corpus())
	return nil
}
