package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/sim"
)

type traceFlags struct {
	workFlags
	seed      seedFlag
	member    string
	actor     string
	kinds     []string
	job       string
	execution uint64
	match     string
	from, to  momentFlag
	limit     int
	cause     uint64
	effects   uint64
}

func traceCommand() *cobra.Command {
	var f traceFlags
	cmd := &cobra.Command{
		Use:   "trace SCENARIO",
		Short: "Print a run's trace, step by step",
		Long: "Run a scenario and print its trace. Each record has the step, the step that caused it, the time, the\n" +
			"kind, the member and a description. Filters can be combined.\n\n" +
			"--cause prints a step and its causes, nearest first. --effects prints a step and everything that\n" +
			"followed from it, as a tree.\n\n" +
			"SCENARIO can also be a recording of real members; see `sim replay`. Its times are times of day in\n" +
			"UTC, and each member counts its own steps.",
		Example: "  sim trace scenarios/leader-failover --seed 7 --from 59s --to 00:01:02.500\n" +
			"  sim trace scenarios/chain --actor chain --limit 20\n" +
			"  sim trace scenarios/retry --job flaky --kind note,client\n" +
			"  sim trace scenarios/retry --execution 12\n" +
			"  sim trace scenarios/retry --cause 20415\n" +
			"  sim trace scenarios/retry --effects 20415 --limit 50",
		Args: cobra.MatchAll(needScenario, oneScenario),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().Var(&f.seed, "seed", "seed (default: the scenario's first seed)")
	cmd.Flags().StringVar(&f.member, "member", "", "only records of this member or client")
	cmd.Flags().StringVar(&f.actor, "actor", "", "only records of this actor, or of messages to this peer")
	cmd.Flags().StringSliceVar(&f.kinds, "kind", nil, "only records of these kinds: "+strings.Join(kinds(), ", "))
	cmd.Flags().StringVar(&f.job, "job", "", "only records that name this job, or any job of this family")
	cmd.Flags().Uint64Var(&f.execution, "execution", 0, "only records that name this execution, or one of its attempts")
	cmd.Flags().StringVar(&f.match, "match", "", "only records that contain this text, such as a message type")
	cmd.Flags().Var(&f.from, "from", "start at this virtual time")
	cmd.Flags().Var(&f.to, "to", "stop at this virtual time (default: the end)")
	cmd.Flags().IntVar(&f.limit, "limit", 0, "print at most this many records; 0 for all (200 with --effects)")
	cmd.Flags().Uint64Var(&f.cause, "cause", 0, "print this step and its causes")
	cmd.Flags().Uint64Var(&f.effects, "effects", 0, "print this step and its effects")
	f.addFormat(cmd, "text, or json (one object per line)", "text", "json")
	f.engine.add(cmd)
	cmd.MarkFlagsMutuallyExclusive("cause", "effects")
	for _, choice := range []string{"member", "actor", "kind", "job", "execution", "match", "from", "to"} {
		cmd.MarkFlagsMutuallyExclusive("cause", choice)
		cmd.MarkFlagsMutuallyExclusive("effects", choice)
	}
	return cmd
}

func oneScenario(_ *cobra.Command, args []string) error {
	if len(args) > 1 {
		return fmt.Errorf("name one scenario, not %d", len(args))
	}
	return nil
}

// kinds returns the names of the kinds of records.
func kinds() []string {
	var words []string
	for k := sim.Delivered; k <= sim.Said; k++ {
		words = append(words, k.String())
	}
	return words
}

func (f *traceFlags) check() error {
	if f.to.set && f.to.at < f.from.at {
		return fmt.Errorf("--from %v --to %v: --from must not be later than --to", f.from.at, f.to.at)
	}
	for _, kind := range f.kinds {
		if !slices.Contains(kinds(), kind) {
			return fmt.Errorf("--kind %s: want one or several of %s", kind, strings.Join(kinds(), ", "))
		}
	}
	if f.limit < 0 {
		return fmt.Errorf("--limit %d: want a number of records, or 0 for all", f.limit)
	}
	return f.workFlags.check()
}

func (f *traceFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(); err != nil {
		return err
	}
	write := newRecordWriter(f.format, cmd.OutOrStdout())
	if isRecording(args[0]) {
		defer write.flush()
		return f.showRecording(cmd, args[0], write)
	}
	w, s, err := f.engine.prepareOne(cmd, args)
	if err != nil {
		return err
	}
	play := replay{scenario: s, seed: f.seed.of(s).First, runner: w}
	switch {
	case f.cause > 0:
		err = f.showCauses(cmd, play, write)
	case f.effects > 0:
		err = f.showEffects(cmd, play, write)
	default:
		err = f.show(cmd, play, write)
	}
	write.flush() // output records write errors
	if errors.Is(err, errStopped) {
		return stopped{0, 1}
	}
	return err
}

// show prints the selected records as they happen.
func (f *traceFlags) show(cmd *cobra.Command, play replay, write recordWriter) error {
	v := f.newViewer(write)
	r, err := play.run(sim.Options{
		Watch: v.add,
		Stop:  func() bool { return v.done || cmd.Context().Err() != nil },
	})
	switch {
	case err != nil:
		return err
	case r.Stopped && !v.done:
		return errStopped
	}
	v.explain(cmd.ErrOrStderr())
	return nil
}

// viewer prints the records that its flags select.
type viewer struct {
	flags           *traceFlags
	write           recordWriter
	execution       *regexp.Regexp // nil: any
	done            bool           // nothing more can be selected
	seen, shown     int
	first, last     time.Duration   // of what was seen
	members, actors map[string]bool // that the trace names
}

func (f *traceFlags) newViewer(write recordWriter) *viewer {
	v := &viewer{flags: f, write: write, members: map[string]bool{}, actors: map[string]bool{}}
	if f.execution > 0 {
		v.execution = namesExecution(f.execution)
	}
	return v
}

func (v *viewer) add(r sim.Record) {
	f := v.flags
	v.done = v.done || (f.to.set && r.At > f.to.at) || (f.limit > 0 && v.shown == f.limit)
	if v.done {
		return
	}
	if v.seen == 0 {
		v.first = r.At
	}
	v.last = r.At
	v.seen++
	v.members[r.Member] = true
	v.actors[r.Actor] = true
	if v.wanted(r) {
		v.shown++
		v.write.record(r)
	}
}

// wanted reports whether a record is selected. Cheap checks come first, as rendering a
// record is slow.
func (v *viewer) wanted(r sim.Record) bool {
	f := v.flags
	switch {
	case r.At < f.from.at, f.member != "" && r.Member != f.member, f.actor != "" && r.Actor != f.actor:
		return false
	case len(f.kinds) > 0 && !slices.Contains(f.kinds, r.Kind.String()):
		return false
	case f.job == "" && v.execution == nil && f.match == "":
		return true
	}
	text := r.What + " " + r.Text()
	return (f.job == "" || namesJob(text, f.job)) &&
		(v.execution == nil || v.execution.MatchString(text)) &&
		strings.Contains(r.String(), f.match)
}

// namesJob reports whether a text contains the name of a job, or of one of its family, as
// a word.
func namesJob(text, job string) bool {
	return slices.ContainsFunc(jobNamePattern.FindAllString(text, -1), func(word string) bool {
		number, isFamily := strings.CutPrefix(word, job+"-")
		return word == job || (isFamily && strings.Trim(number, "0123456789") == "")
	})
}

// namesExecution matches an execution or one of its attempts, which are written as
// 12.0.1.
func namesExecution(id uint64) *regexp.Regexp {
	return regexp.MustCompile(fmt.Sprintf(`(?i)\bexecution=%d\b|(?:^|[^.\d])%d\.\d+\.\d+\b`, id, id))
}

// explain helps if nothing was printed, most often because of a misspelt name.
func (v *viewer) explain(w io.Writer) {
	if v.shown > 0 {
		return
	}
	fmt.Fprintf(w, "none of %d records matches; times: %s to %s; members: %s; actors and peers: %s\n",
		v.seen, sim.Clock(v.first), sim.Clock(v.last), names(v.members), names(v.actors))
}

func names(set map[string]bool) string {
	delete(set, "")
	return strings.Join(slices.Sorted(maps.Keys(set)), ", ")
}

// showCauses prints a step and its causes.
func (f *traceFlags) showCauses(cmd *cobra.Command, play replay, write recordWriter) error {
	var l lineage
	if _, err := play.watch(cmd.Context(), f.cause, l.add); err != nil {
		return err
	}
	chain := l.chain(f.cause)
	if len(chain) == 0 {
		return noStep(f.cause, l.last())
	}
	if f.limit > 0 {
		chain = chain[:min(f.limit, len(chain))]
	}
	records, err := play.records(cmd.Context(), chain)
	for _, r := range records {
		write.record(r)
	}
	return err
}

func noStep(step, last uint64) error {
	return fmt.Errorf("there is no step %d: the run has %d", step, last)
}

// recordWriter writes records in one of the formats.
type recordWriter struct {
	out  *bufio.Writer
	json *json.Encoder // nil for text
}

func newRecordWriter(format string, out io.Writer) recordWriter {
	w := recordWriter{out: bufio.NewWriter(out)}
	if format == "json" {
		w.json = newEncoder(w.out)
	}
	return w
}

func (w recordWriter) record(r sim.Record) {
	if w.json != nil {
		w.json.Encode(toJSONRecord(r))
		return
	}
	w.out.WriteString(r.String())
	w.out.WriteByte('\n')
}

func (w recordWriter) flush() { w.out.Flush() }

// maxEffects is the default limit for --effects. Nearly everything follows from the
// election of a leader.
const maxEffects = 200

// showEffects prints a step and its effects as a tree.
func (f *traceFlags) showEffects(cmd *cobra.Command, play replay, write recordWriter) error {
	// An effect always comes after its cause, so one pass finds them all.
	limit := cmp.Or(f.limit, maxEffects)
	depth := map[uint64]int{}
	omitted := 0
	effects := map[uint64][]sim.Record{} // by cause; the root is under 0
	var last uint64
	_, err := play.watch(cmd.Context(), 0, func(r sim.Record) {
		last = r.Step
		switch d, inside := depth[r.Cause]; {
		case r.Step == f.effects:
			depth[r.Step] = 0
			effects[0] = []sim.Record{r}
		case inside && len(depth) >= limit:
			depth[r.Step] = d + 1
			omitted++
		case inside:
			depth[r.Step], effects[r.Cause] = d+1, append(effects[r.Cause], r)
		}
	})
	if err != nil {
		return err
	}
	if len(depth) == 0 {
		return noStep(f.effects, last)
	}
	var print func(cause uint64)
	print = func(cause uint64) {
		for _, r := range effects[cause] {
			if write.json != nil {
				write.record(r)
			} else {
				fmt.Fprintf(write.out, "%8d %12s %-7s %s%s\n",
					r.Step, sim.Clock(r.At), r.Kind, strings.Repeat("  ", min(depth[r.Step], maxIndent)), effect(r))
			}
			print(r.Step)
		}
	}
	print(0)
	if omitted > 0 {
		write.flush()
		fmt.Fprintf(cmd.ErrOrStderr(), "and %d more; raise --limit to see them\n", omitted)
	}
	return nil
}

// maxIndent keeps long chains on the screen.
const maxIndent = 24

// effect formats a record without the parts that have their own columns.
func effect(r sim.Record) string {
	where := strings.TrimSpace(r.Member + " " + r.Actor)
	switch r.Kind {
	case sim.Sent, sim.Dropped:
		where = r.Member + " → " + r.Actor
	case sim.Arrived:
		where = r.Member + " ← " + r.Actor
	}
	text := where + ": " + r.What
	if more := r.Text(); more != "" {
		text += " " + more
	}
	return text
}

// jsonRecord is a trace record as an object.
type jsonRecord struct {
	Step   uint64 `json:"step"`
	Cause  uint64 `json:"cause"` // 0: the clock or the scenario
	AtNs   int64  `json:"at_ns"` // virtual time
	Kind   string `json:"kind"`
	Member string `json:"member"`
	Actor  string `json:"actor"`
	What   string `json:"what"`
	Text   string `json:"text,omitempty"`
}

func toJSONRecord(r sim.Record) jsonRecord {
	return jsonRecord{
		Step: r.Step, Cause: r.Cause, AtNs: r.At.Nanoseconds(), Kind: r.Kind.String(),
		Member: r.Member, Actor: r.Actor, What: r.What, Text: r.Text(),
	}
}
