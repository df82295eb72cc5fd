// Command mutation is a mutation tester. It injects small mistakes into the code and prints those that no test
// catches: a dropped call or guard, an ignored error, a boundary that is off by one. It changes no file.
//
//	go run ./cmd/internal/lab/mutation ./cmd/internal/machine/disk
//	go run ./cmd/internal/lab/mutation -n 20 -tests ./cmd/internal/machine/disk ./cmd/internal/machine/durable
//	go run ./cmd/internal/lab/mutation -since main -for 3m ./cmd/internal/...
//	go run ./cmd/internal/lab/mutation -only "dropped: defer" ./cmd/internal/httpapi
//
// All mutants of a run are compiled together, inactive, and an environment variable activates one. So each costs no
// more than the tests that reach it. Equivalent mutants are listed in equivalent.txt, with the reason, and are not
// tried.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

type options struct {
	most     int
	seed     int64
	since    string
	only     string
	limit    time.Duration
	tests    string
	want     int
	parallel int
	verbose  bool
	patterns []string
}

func main() {
	var o options
	flag.IntVar(&o.most, "n", 0, "how `many` mutants to try, chosen by the seed; 0 tries all")
	flag.Int64Var(&o.seed, "seed", 1, "`number` that determines the choice and the order")
	flag.StringVar(&o.since, "since", "", "only mutate lines changed since this `commit`")
	flag.StringVar(&o.only, "only", "", "only mutants whose description contains this `text`, such as a file, a kind or a name")
	flag.DurationVar(&o.limit, "for", 0, "start no new mutant after this `time`; 0 means no limit")
	flag.StringVar(&o.tests, "tests", "", "more `packages` whose tests to run, separated by commas")
	flag.IntVar(&o.want, "want", 0, "fail if at least 20 mutants are tried and less than this `percentage` is killed")
	flag.IntVar(&o.parallel, "p", 2, "how `many` test processes to run in parallel")
	flag.BoolVar(&o.verbose, "v", false, "also print killed mutants, with the test that killed them")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "usage: mutation [flags] PACKAGE…")
		flag.PrintDefaults()
	}
	flag.Parse()
	if o.patterns = flag.Args(); len(o.patterns) == 0 || o.parallel < 1 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Stdout, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutation:", err)
		os.Exit(1)
	}
}

// trial is one run of the command.
type trial struct {
	options
	out     io.Writer
	root    string    // of the module
	began   time.Time // when the tests started
	mutants []*mutant

	mu                          sync.Mutex // guards the output and the counts
	killed, survived, uncovered int
}

func run(ctx context.Context, out io.Writer, o options) error {
	t := &trial{options: o, out: out}
	mod, err := command(ctx, "go", "env", "GOMOD")
	if err != nil {
		return err
	}
	t.root = filepath.Dir(strings.TrimSpace(string(mod)))
	packages, exports, err := list(ctx, o.patterns)
	if err != nil {
		return err
	}
	if t.mutants, err = findAll(t.root, packages, exports); err != nil {
		return err
	}
	found := len(t.mutants)
	if err := t.choose(ctx); err != nil {
		return err
	}
	fmt.Fprintf(out, "%d mutants found, trying %d\n", found, len(t.mutants))
	if len(t.mutants) == 0 {
		return nil
	}
	tmp, err := os.MkdirTemp("", "mutation")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	t.began = time.Now() // compiling the module before that may take minutes on a new machine
	if err := t.tryAll(ctx, tmp, packages); err != nil {
		return err
	}
	return t.summarize(ctx)
}

// end returns the time after which nothing more is started, or the zero time if there is no limit.
func (t *trial) end() time.Time {
	if t.limit == 0 {
		return time.Time{}
	}
	return t.began.Add(t.limit)
}

// late reports whether nothing more may be started.
func (t *trial) late() bool { return past(t.end()) }

// past reports whether a time has passed; false for the zero time.
func past(end time.Time) bool { return !end.IsZero() && time.Now().After(end) }

// tryAll tries the mutants package by package, in the order of each package's first mutant.
func (t *trial) tryAll(ctx context.Context, tmp string, packages []pkg) error {
	planted, err := overlay(tmp, t.root, t.mutants)
	if err != nil {
		return err
	}
	var neighbours []suite
	if t.tests != "" {
		others, _, err := list(ctx, strings.Split(t.tests, ","))
		if err != nil {
			return err
		}
		for _, p := range others {
			if neighbours, err = t.prepare(ctx, neighbours, p, planted, tmp); err != nil {
				return err
			}
		}
	}
	for rest := t.mutants; len(rest) > 0 && !t.late() && ctx.Err() == nil; {
		dir := path.Dir(rest[0].file)
		var own, others []*mutant
		for _, m := range rest {
			if path.Dir(m.file) == dir {
				own = append(own, m)
			} else {
				others = append(others, m)
			}
		}
		rest = others
		i := slices.IndexFunc(packages, func(p pkg) bool { return p.Dir == filepath.Join(t.root, filepath.FromSlash(dir)) })
		suites, err := t.prepare(ctx, nil, packages[i], planted, tmp)
		if err != nil {
			return err
		}
		t.tryMutants(ctx, append(suites, neighbours...), own)
	}
	return nil
}

// prepare builds the tests of a package, runs each once, and adds them to suites. It takes at most half of the
// remaining time, to leave some for the mutants.
func (t *trial) prepare(ctx context.Context, suites []suite, p pkg, planted, tmp string) ([]suite, error) {
	if len(p.TestGoFiles)+len(p.XTestGoFiles) == 0 {
		return suites, nil
	}
	s, err := buildSuite(ctx, p, planted, filepath.Join(tmp, strings.ReplaceAll(p.ImportPath, "/", ".")))
	if err != nil {
		return nil, err
	}
	var all []func()
	end := t.end()
	if !end.IsZero() {
		end = end.Add(-time.Until(end) / 2)
	}
	for i := range s.tests {
		all = append(all, func() {
			late := past(end)
			var err error
			if !late {
				err = s.measure(ctx, &s.tests[i])
			}
			t.mu.Lock()
			defer t.mu.Unlock()
			if late {
				s.left++
			} else if err != nil && ctx.Err() == nil {
				fmt.Fprintln(t.out, err)
			}
		})
	}
	runAll(t.parallel, all)
	fmt.Fprintf(t.out, "%s: %d tests", p.ImportPath, len(all)-s.left)
	if s.left > 0 {
		fmt.Fprintf(t.out, ", %d skipped for lack of time", s.left)
	}
	fmt.Fprintln(t.out)
	return append(suites, s), nil
}

// tryMutants tries each mutant, and prints those that survive.
func (t *trial) tryMutants(ctx context.Context, suites []suite, mutants []*mutant) {
	var all []func()
	for _, m := range mutants {
		all = append(all, func() {
			if ctx.Err() != nil || t.late() {
				return
			}
			by, reached, left := "", false, 0
			for i := 0; i < len(suites) && by == ""; i++ {
				found, hit := suites[i].kills(ctx, m)
				by, reached, left = found, reached || hit, left+suites[i].left
			}
			if ctx.Err() != nil || by == "" && left > 0 {
				return // interrupted, or a skipped test might have killed it
			}
			t.mu.Lock()
			defer t.mu.Unlock()
			at := fmt.Sprintf("%s:%d: %s\n\t", m.file, m.line, m.what)
			switch {
			case by != "":
				t.killed++
				if t.verbose {
					fmt.Fprintln(t.out, at+"killed by", by)
				}
			case reached:
				t.survived++
				fmt.Fprintln(t.out, at+"survived")
			default:
				t.uncovered++
				fmt.Fprintln(t.out, at+"not covered")
			}
		})
	}
	runAll(t.parallel, all)
}

func (t *trial) summarize(ctx context.Context) error {
	tried := t.killed + t.survived + t.uncovered
	if ctx.Err() != nil {
		return fmt.Errorf("interrupted after %d of %d mutants", tried, len(t.mutants))
	}
	if tried == 0 {
		fmt.Fprintf(t.out, "no time to try any of %d mutants\n", len(t.mutants))
		return nil
	}
	percent := 100 * t.killed / tried
	fmt.Fprintf(t.out, "%d of %d mutants killed (%d %%); %d survived, %d not covered, %d not tried\n",
		t.killed, tried, percent, t.survived, t.uncovered, len(t.mutants)-tried)
	if tried >= 20 && percent < t.want {
		return fmt.Errorf("%d %% were killed, want %d %%", percent, t.want)
	}
	return nil
}

// runAll calls all functions, up to parallel at a time.
func runAll(parallel int, all []func()) {
	work := make(chan func())
	var group sync.WaitGroup
	for range parallel {
		group.Go(func() {
			for f := range work {
				f()
			}
		})
	}
	for _, f := range all {
		work <- f
	}
	close(work)
	group.Wait()
}
