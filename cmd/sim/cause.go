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
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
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
		Short: "Find the lines, messages and step that cause a failure",
		Long: "Run a failing scenario, and then vary it in three ways to find the cause of the failure.\n\n" +
			"First, remove one line at a time: a fault, job, setting or knob. The output lists the lines that the\n" +
			"failure needs, and how many seeds still fail without each of them.\n\n" +
			"Second, drop one message at a time, from among the messages between members that led to the failure.\n\n" +
			"Third, try other futures. A future repeats the run up to some step, and then continues with different\n" +
			"random choices. The failure became inevitable at the first step from which all futures break the\n" +
			"promise. The output shows that step, its causes, and how the percentage of failing futures changed\n" +
			"over time.\n\n" +
			"That percentage can rise and fall, so there may be several such steps; only one is reported. With\n" +
			"--share 90, a failure counts as inevitable if nine futures out of ten fail.",
		Example: "  sim cause scenarios/must-fail/ack-before-commit --seed 3\n" +
			"  sim cause scenarios/leader-failover --seed 7 --promise result-kept --futures 50\n" +
			"  sim cause scenarios/must-fail/drop-result --format json",
		Args: cobra.MatchAll(needScenario, oneScenario),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().Var(&f.seed, "seed", "failing seed (default: the scenario's first failing seed)")
	cmd.Flags().StringVar(
		&f.promise,
		"promise",
		"",
		"broken promise to explain (default: the one that must break, or else the first broken one)",
	)
	cmd.Flags().IntVar(&f.futures, "futures", 20, "number of seeds to try without each line, "+
		"and of futures to try from each step")
	cmd.Flags().IntVar(&f.share, "share", 100, "percentage of futures that must fail to call the failure inevitable")
	cmd.Flags().IntVar(&f.points, "points", 12, "number of points in time at which to show how many futures fail")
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
	return errors.Join(resolvePromise(&f.promise), f.workFlags.check())
}

func (f *causeFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(); err != nil {
		return err
	}
	w, s, err := f.engine.prepareOne(cmd, args)
	if err != nil {
		return err
	}
	found, err := findFailure(cmd.Context(), job{scenario: s, runner: w}, f.seed.of(s), f.promise, f.jobs)
	if err != nil {
		return err
	}
	progress := printer.NewProgress(cmd.ErrOrStderr(), 10*time.Second)
	a := &explanation{failedRun: found}
	err = a.find(cmd.Context(), f, progress, func(part func(io.Writer)) {
		progress.Hide()
		if f.format == "text" {
			part(cmd.OutOrStdout())
		}
	})
	progress.Hide()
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

// explanation explains why a run broke a promise.
type explanation struct {
	*failedRun
	runs    int // needed to find the answer
	needs   *needs
	dropped *dropResult // nil if the engine cannot drop messages
	point   *turningPoint
}

// find computes the parts of the answer in order, and prints each as soon as it is known.
func (a *explanation) find(
	ctx context.Context, f *causeFlags, progress *printer.Progress, print func(func(io.Writer)),
) (err error) {
	print(a.title)
	t := newReducer(ctx, a.failedRun, f.jobs, progress)
	a.needs, err = t.find(a.failedRun, f.futures)
	a.runs = t.runs
	if err != nil {
		return err
	}
	print(a.needs.text)
	if a.runner.engine == nil {
		a.dropped, err = t.messages(a.failedRun, f.futures)
		a.runs = t.runs
		if err != nil {
			return err
		}
		print(a.dropped.text)
	}
	c := newBisector(ctx, a.failedRun, f)
	c.progress = progress
	a.point, err = c.find()
	a.runs += c.runs
	if err == nil {
		print(a.point.text)
	}
	return err
}

func (a *explanation) title(w io.Writer) {
	fmt.Fprintf(w, "%s  seed %d: %s is broken\n", title(a.scenario), a.seed, promise.Title(a.promise))
	for _, line := range a.evidence[:min(len(a.evidence), evidenceShown)] {
		fmt.Fprintf(w, "  %s\n", firstLine(line))
	}
}

// jsonExplanation is the answer as one object.
type jsonExplanation struct {
	Scenario   string       `json:"scenario"`
	Seed       uint64       `json:"seed"`
	Promise    string       `json:"promise"`
	Title      string       `json:"title"` // of the promise
	Evidence   []string     `json:"evidence"`
	Futures    int          `json:"futures"`
	Line       []jsonShare  `json:"line"`
	Inevitable jsonShare    `json:"inevitable"`       // the first step after which it was inevitable; 0 is the start
	Before     *jsonShare   `json:"before,omitempty"` // the step before that
	Causes     []jsonRecord `json:"causes"`           // the step and its causes, nearest first
	Needs      jsonNeeds    `json:"needs"`
	Messages   []jsonLost   `json:"messages"` // that the failure needs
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

func (a *explanation) json(w io.Writer) error {
	out := jsonExplanation{
		Scenario:   title(a.scenario),
		Seed:       a.seed,
		Promise:    a.promise,
		Title:      promise.Title(a.promise),
		Evidence:   a.evidence,
		Futures:    a.point.futures,
		Inevitable: a.point.after.json(),
		Causes:     toJSONRecords(a.point.chain),
		Needs: jsonNeeds{
			AsItIs: jsonRatio(a.needs.unchanged),
			Alone:  jsonRatio(a.needs.alone),
			Exact:  a.needs.exact,
			Spare:  a.needs.unneeded,
		},
	}
	for _, s := range a.point.line {
		out.Line = append(out.Line, s.json())
	}
	if a.point.after.Step > 0 {
		before := a.point.before.json()
		out.Before = &before
	}
	for _, n := range a.needs.lines {
		out.Needs.Lines = append(out.Needs.Lines, jsonNeed{n.line, jsonRatio(n.without)})
	}
	if a.dropped != nil {
		for _, d := range a.dropped.decided {
			out.Messages = append(out.Messages, jsonLost{
				toJSONRecords([]sim.Record{d.Record})[0], d.from, jsonRatio(d.with), jsonRatio(d.without),
			})
		}
	}
	return newEncoder(w).Encode(out)
}

// dropResult is the result of dropping messages.
type dropResult struct {
	decided []decisive
	tried   int
}

// decisive is a message between members without which a run does not break the promise.
type decisive struct {
	sim.Record // of its delivery
	from       string
	with       ratio // failing futures from that step
	without    ratio // the same with the message dropped
}

// maxMessages limits how many messages are tried, latest first. Members resend lost messages, so earlier ones
// matter less.
const maxMessages = 16

// drop repeats the failing run, dropping the message delivered at step.
func (t *reducer) drop(ctx context.Context, found *failedRun, step uint64, b *sim.Branch) trial {
	lost := false
	engine := sim.Watched(func(_ string, _ uint64, ports actors.Ports) []actors.Named {
		all := ports.Actors()
		for i, a := range all {
			all[i].New = func(env actors.Env) actors.Actor { return droppingActor{a.New(env), &lost} }
		}
		return all
	})
	r, err := sim.Run(checkingOnly(found.scenario, found.promise), found.seed, sim.Options{
		Engine: engine, Branch: b, Stop: func() bool { return ctx.Err() != nil },
		Watch: func(r sim.Record) { lost = lost || r.Step == step }, // a delivery is recorded just before it happens
	})
	if err != nil {
		return trial{err: err}
	}
	return trial{broken: isBroken(r, found.promise), complete: !r.Stopped}
}

// droppingActor wraps an actor and drops the next message when lost is set.
type droppingActor struct {
	actors.Actor
	lost *bool
}

func (l droppingActor) Receive(msg any) {
	if *l.lost {
		*l.lost = false
		return
	}
	l.Actor.Receive(msg)
}

// messages drops the messages that led to a failure, one at a time, and returns the decisive ones.
func (t *reducer) messages(found *failedRun, futures int) (l *dropResult, err error) {
	candidates, err := t.ledTo(found)
	if err != nil {
		return nil, err
	}
	l = &dropResult{tried: len(candidates)}
	for _, d := range candidates {
		single := func(ctx context.Context, step uint64) trial { return t.drop(ctx, found, step, nil) }
		c, err := t.futures([]uint64{d.Step}, single)
		if err != nil {
			return nil, err
		}
		if c.Broken > 0 {
			continue // the run still fails
		}
		salts := make([]uint64, futures)
		for i := range salts {
			salts[i] = uint64(i) + 1
		}
		branch := func(lost uint64) func(context.Context, uint64) trial {
			return func(ctx context.Context, salt uint64) trial {
				return t.drop(ctx, found, lost, &sim.Branch{Step: d.Step, Salt: salt})
			}
		}
		d.with, err = t.futures(salts, branch(0))
		if err == nil {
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
func (t *reducer) futures(of []uint64, do func(context.Context, uint64) trial) (ratio, error) {
	c, _, err := t.trials("dropping messages", of, do, nil)
	return c, err
}

// ledTo returns the messages between members that led to the failure, latest first.
func (t *reducer) ledTo(found *failedRun) (all []decisive, err error) {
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

func (l *dropResult) text(w io.Writer) {
	switch {
	case l.tried == 0:
		return
	case len(l.decided) == 0 && l.tried == 1:
		fmt.Fprintln(w, "\nNo message was decisive: the run still fails without the only one that led to the failure.")
		return
	case len(l.decided) == 0:
		fmt.Fprintf(w, "\nNo single message was decisive: the run still fails without any one of the last %d that led to the failure.\n", l.tried)
		return
	}
	for _, d := range l.decided {
		fmt.Fprintf(w, "\nWithout the %s from %s to %s at %s, step %d, %d of %d futures fail; with it, %d do.\n",
			d.What, d.from, d.Member, sim.Clock(d.At), d.Step, d.without.Broken, d.without.Of, d.with.Broken)
	}
}
