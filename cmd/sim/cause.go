package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/sim"
)

type causeFlags struct {
	workFlags
	seed    seedFlag
	promise string
	futures int
	share   int
	points  int
}

func causeCommand() *cobra.Command {
	var f causeFlags
	cmd := &cobra.Command{
		Use:   "cause SCENARIO",
		Short: "Find out why a scenario fails: the lines, messages and events without which it would not",
		Long: "cause runs a scenario that breaks a promise, and then what differs from it in one thing.\n\n" +
			"First it takes away one fault, job, setting or broken rule at a time. It prints those that the failure\n" +
			"needs, and under how many seeds the promise is still broken without each of them.\n\n" +
			"Then it loses one message between members at a time, of those that led to the failure.\n\n" +
			"Last it tries other futures of the run: each repeats it up to some step and continues with different\n" +
			"random choices. The failure became inevitable at the first step from which all futures break the\n" +
			"promise. cause prints that step, its causes, and how the share of failing futures changed.\n\n" +
			"The share can rise and fall. The step found is one after which the failure was inevitable and before\n" +
			"which it was not. With --share 90, nine failing futures out of ten are enough.",
		Example: "  sim cause scenarios/must-fail/ack-before-commit --seed 3\n" +
			"  sim cause scenarios/leader-failover --seed 7 --promise result-kept --futures 50\n" +
			"  sim cause scenarios/must-fail/drop-result --format json",
		Args: cobra.MatchAll(needScenario, oneScenario),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().Var(&f.seed, "seed", "the seed under which it fails (default: the scenario's first failing seed)")
	cmd.Flags().StringVar(&f.promise, "promise", "", "the broken promise to explain (default: the one that must break, or else the first broken one)")
	cmd.Flags().IntVar(&f.futures, "futures", 20, "number of seeds, and of futures from each step, to try")
	cmd.Flags().IntVar(&f.share, "share", 100, "percentage of futures that must fail to call the failure inevitable")
	cmd.Flags().IntVar(&f.points, "points", 12, "number of points in time at which the share is shown")
	f.addJobs(cmd, "runs")
	f.addFormat(cmd, "text or json", "text", "json")
	f.engine.add(cmd)
	return cmd
}

func (f *causeFlags) check() error {
	switch {
	case f.futures < 1:
		return fmt.Errorf("--futures %d: want at least 1", f.futures)
	case f.share < 1 || f.share > 100:
		return fmt.Errorf("--share %d: want a percentage from 1 to 100", f.share)
	case f.points < 2:
		return fmt.Errorf("--points %d: want at least 2", f.points)
	}
	return errors.Join(knownPromise(f.promise), f.workFlags.check())
}

func (f *causeFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(); err != nil {
		return err
	}
	w, s, err := f.engine.readyOne(cmd, args)
	if err != nil {
		return err
	}
	found, err := seek(cmd.Context(), job{scenario: s, way: w}, f.seed.of(s), f.promise, f.jobs)
	if err != nil {
		return err
	}
	far := newProgress(cmd.ErrOrStderr(), 10*time.Second)
	a := &answer{failed: found}
	err = a.find(cmd.Context(), f, far, func(part func(io.Writer)) {
		if far.hide(); f.format == "text" {
			part(cmd.OutOrStdout())
		}
	})
	far.hide()
	switch {
	case errors.Is(err, errStopped):
		return stopped{done: a.runs}
	case err != nil:
		return err
	case f.format == "json":
		return a.json(cmd.OutOrStdout())
	}
	return nil
}

// answer is all that is known of why a run broke a promise.
type answer struct {
	*failed
	runs  int // that it took
	needs *needs
	lost  *lost // nil: not with this engine
	turn  *turn
}

// find looks for one part of the answer after the other, and tells each as soon as it is known.
func (a *answer) find(ctx context.Context, f *causeFlags, far *progress, tell func(func(io.Writer))) (err error) {
	tell(a.title)
	t := newTaker(ctx, a.failed, f.jobs, far)
	a.needs, err = t.find(a.failed, f.futures)
	if a.runs = t.runs; err != nil {
		return err
	}
	tell(a.needs.text)
	if a.way.engine == nil {
		a.lost, err = t.messages(a.failed, f.futures)
		if a.runs = t.runs; err != nil {
			return err
		}
		tell(a.lost.text)
	}
	c := newCauser(ctx, a.failed, f)
	c.progress = far
	a.turn, err = c.find()
	if a.runs += c.runs; err == nil {
		tell(a.turn.text)
	}
	return err
}

func (a *answer) title(w io.Writer) {
	fmt.Fprintf(w, "%s  seed %d: %s is broken\n", title(a.scenario), a.seed, a.promise)
	for _, line := range a.evidence[:min(len(a.evidence), evidenceShown)] {
		fmt.Fprintf(w, "  %s\n", firstLine(line))
	}
}

// jsonAnswer is the answer as one object. Fields may be added, but never removed or
// changed in meaning.
type jsonAnswer struct {
	Scenario   string       `json:"scenario"`
	Seed       uint64       `json:"seed"`
	Promise    string       `json:"promise"`
	Evidence   []string     `json:"evidence"`
	Futures    int          `json:"futures"`
	Line       []jsonShare  `json:"line"`
	Inevitable jsonShare    `json:"inevitable"`       // the first step after which it was inevitable; 0 is the start
	Before     *jsonShare   `json:"before,omitempty"` // the step before that
	Causes     []jsonRecord `json:"causes"`           // the step and its causes, nearest first
	Needs      jsonNeeds    `json:"needs"`
	Messages   []jsonLost   `json:"messages"` // without which it would not have been broken
}

// jsonNeeds has the lines of the scenario that the failure needs.
type jsonNeeds struct {
	AsItIs jsonRatio  `json:"as_it_is"` // seeds that break the promise
	Alone  jsonRatio  `json:"alone"`    // with nothing but the needed lines
	Lines  []jsonNeed `json:"lines"`
	Exact  bool       `json:"exact"` // the faults are those of one run
	Spare  []string   `json:"spare"` // lines that it does not need
}

type jsonNeed struct {
	Line    string    `json:"line"`
	Without jsonRatio `json:"without"`
}

type jsonRatio struct {
	Broken int `json:"broken"`
	Of     int `json:"of"`
}

type jsonLost struct {
	jsonRecord
	From    string    `json:"from"`
	With    jsonRatio `json:"with"`
	Without jsonRatio `json:"without"`
}

type jsonShare struct {
	Step   uint64 `json:"step"`
	AtNs   int64  `json:"at_ns"`
	Broken int    `json:"broken"`
	Of     int    `json:"of"`
}

func (s share) json() jsonShare { return jsonShare{s.Step, s.At.Nanoseconds(), s.Broken, s.Of} }

func (a *answer) json(w io.Writer) error {
	out := jsonAnswer{
		Scenario: title(a.scenario), Seed: a.seed, Promise: a.promise, Evidence: a.evidence, Futures: a.turn.futures,
		Inevitable: a.turn.after.json(), Causes: toJSONRecords(a.turn.chain),
		Needs: jsonNeeds{AsItIs: jsonRatio(a.needs.as), Alone: jsonRatio(a.needs.alone), Exact: a.needs.exact, Spare: a.needs.spare},
	}
	for _, s := range a.turn.line {
		out.Line = append(out.Line, s.json())
	}
	if a.turn.after.Step > 0 {
		before := a.turn.before.json()
		out.Before = &before
	}
	for _, n := range a.needs.lines {
		out.Needs.Lines = append(out.Needs.Lines, jsonNeed{n.line, jsonRatio(n.without)})
	}
	if a.lost != nil {
		for _, d := range a.lost.decided {
			out.Messages = append(out.Messages, jsonLost{toJSONRecords([]sim.Record{d.Record})[0], d.from, jsonRatio(d.with), jsonRatio(d.without)})
		}
	}
	return newEncoder(w).Encode(out)
}

// lost is what came of losing messages.
type lost struct {
	decided []decisive
	tried   int
}

// decisive is a message between members without which a run does not break the promise.
type decisive struct {
	sim.Record // of its delivery
	from       string
	with       ratio // futures from there that break it
	without    ratio // the same if it is lost
}

// maxMessages is how many messages that led to a failure are lost, one at a time, the latest first. Members
// repeat what was lost, so that those long before matter less.
const maxMessages = 16

// lose runs the failing run without one message, which gets lost where it is delivered.
func (t *taker) lose(ctx context.Context, found *failed, step uint64, b *sim.Branch) trial {
	lost := false
	engine := sim.Watched(func(_ string, _ uint64, ports actors.Ports) []actors.Named {
		all := ports.Actors()
		for i, a := range all {
			all[i].New = func(env actors.Env) actors.Actor { return losing{a.New(env), &lost} }
		}
		return all
	})
	r, err := sim.Run(only(found.scenario, found.promise), found.seed, sim.Options{
		Engine: engine, Branch: b, Stop: func() bool { return ctx.Err() != nil },
		Watch: func(r sim.Record) { lost = lost || r.Step == step }, // it is recorded just before
	})
	if err != nil {
		return trial{err: err}
	}
	return trial{broken: isBroken(r, found.promise), whole: !r.Stopped}
}

// losing is an actor that does not get a message when lost is set.
type losing struct {
	actors.Actor
	lost *bool
}

func (l losing) Receive(msg any) {
	if *l.lost {
		*l.lost = false
		return
	}
	l.Actor.Receive(msg)
}

// messages loses the messages that led to a failure, one at a time, and returns those that decided it.
func (t *taker) messages(found *failed, futures int) (l *lost, err error) {
	candidates, err := t.ledTo(found)
	if err != nil {
		return nil, err
	}
	l = &lost{tried: len(candidates)}
	for _, d := range candidates {
		single := func(ctx context.Context, step uint64) trial { return t.lose(ctx, found, step, nil) }
		c, err := t.futures([]uint64{d.Step}, single)
		if err != nil {
			return nil, err
		}
		if c.Broken > 0 {
			continue // it breaks all the same
		}
		salts := make([]uint64, futures)
		for i := range salts {
			salts[i] = uint64(i) + 1
		}
		branch := func(lost uint64) func(context.Context, uint64) trial {
			return func(ctx context.Context, salt uint64) trial {
				return t.lose(ctx, found, lost, &sim.Branch{Step: d.Step, Salt: salt})
			}
		}
		if d.with, err = t.futures(salts, branch(0)); err == nil {
			d.without, err = t.futures(salts, branch(d.Step))
		}
		if err != nil {
			return nil, err
		}
		if d.with.Broken >= 2*d.without.Broken && 2*d.with.Broken >= d.with.Of {
			l.decided = append(l.decided, d)
		}
	}
	return l, nil
}

// futures counts the trials that break the promise.
func (t *taker) futures(of []uint64, do func(context.Context, uint64) trial) (c ratio, err error) {
	for one := range perform(t.ctx, t.atOnce, slices.Values(of), do) {
		switch {
		case one.err != nil:
			return c, one.err
		case !one.whole:
			return c, errStopped
		}
		t.runs++
		t.progress.show(func() []string { return []string{plural(t.runs, "run") + ", losing messages"} })
		if c.Of++; one.broken {
			c.Broken++
		}
	}
	if c.Of < len(of) {
		return c, errStopped
	}
	return c, nil
}

// ledTo returns the messages between members that led to what happened when the promise was broken, the latest
// first.
func (t *taker) ledTo(found *failed) (all []decisive, err error) {
	var line lineage
	var last []uint64
	if _, err := found.watchUntil(t.ctx, func(r sim.Record) (enough bool) {
		line.add(r)
		if r.At == found.at {
			last = append(last, r.Step)
		}
		return r.At > found.at
	}); err != nil {
		return nil, err
	}
	led := map[uint64]bool{}
	for _, step := range last {
		for _, cause := range line.chain(step) {
			led[cause] = true
		}
	}
	from := map[uint64]string{}
	_, err = found.watchUntil(t.ctx, func(r sim.Record) (enough bool) {
		switch {
		case !led[r.Step]:
		case r.Kind == sim.Arrived:
			from[r.Step] = r.Actor
		case r.Kind == sim.Delivered && from[r.Cause] != "":
			if _, ok := r.Data.(proto.Message); ok { // others come from the log, which loses none
				all = append(all, decisive{Record: r, from: from[r.Cause]})
			}
		}
		return r.At > found.at
	})
	slices.Reverse(all)
	return all[:min(len(all), maxMessages)], err
}

func (l *lost) text(w io.Writer) {
	switch {
	case l.tried == 0:
		return
	case len(l.decided) == 0 && l.tried == 1:
		fmt.Fprintln(w, "\nNo message decided it: without the only one that led there it breaks, too.")
		return
	case len(l.decided) == 0:
		fmt.Fprintf(w, "\nNo single message decided it: without any one of the last %d that led there it breaks, too.\n", l.tried)
		return
	}
	for _, d := range l.decided {
		fmt.Fprintf(w, "\nWithout the %s from %s to %s at %s, step %d, %d of %d futures break it; with it %d do.\n",
			d.What, d.from, d.Member, sim.Clock(d.At), d.Step, d.without.Broken, d.without.Of, d.with.Broken)
	}
}
