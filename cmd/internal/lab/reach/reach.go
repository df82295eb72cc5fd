// Package reach tells which decisions of the packages actors and store a run of the simulator takes.
//
// It uses Go's coverage counters. They belong to a process, so each run gets its own: what it reaches then depends
// neither on the runs beside it nor on those before it.
package reach

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/tools/cover"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/source"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/watchdog"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

const (
	program = "./cmd/internal/lab/reach/counter"

	// counted has the program too, because only a main package with counters writes any.
	counted = "./actors,./actors/internal/actor,./actors/internal/dispatch/...,./store,./store/internal/...," + program
)

// Counter runs scenarios on the model, and counts their decisions. It is safe for concurrent use.
type Counter struct {
	folder    string // temporary
	covdata   string // Go's reader of counters
	decisions []Decision
}

// Open builds the simulator with counters, from the sources that [source.Find] returns. That needs Go, and takes up to
// a few minutes the first time. The caller must close the counter.
func Open(ctx context.Context) (*Counter, error) {
	tree, err := source.Find(ctx)
	if err != nil {
		return nil, err
	}
	c := &Counter{}
	c.decisions, err = findDecisions(os.DirFS(tree.Root))
	if err != nil {
		return nil, err
	}
	c.covdata, err = source.Go(ctx, tree.Root, nil, "tool", "-n", "covdata")
	if err != nil {
		return nil, err
	}
	c.folder, err = os.MkdirTemp("", "orrery-reach-")
	if err != nil {
		return nil, err
	}
	_, err = source.Go(ctx, tree.Root, nil,
		"build", "-buildvcs=false", "-cover", "-coverpkg", counted, "-o", c.program(), program)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *Counter) program() string { return filepath.Join(c.folder, "counter") }

// Close removes the build.
func (c *Counter) Close() error { return os.RemoveAll(c.folder) }

// Decisions returns all decisions, by file and line. The caller must not change them.
func (c *Counter) Decisions() []Decision { return c.decisions }

// Request is a run to make.
type Request struct {
	Scenario *scenario.Scenario
	Seed     uint64
	Cover    bool // as in [sim.Options]
}

// Report is the end of a run. It has a Result or a Bug.
type Report struct {
	Result  *sim.Result // without its history
	Bug     string      // the simulator panicked or hung
	Reached []string    // the ids of the decisions that it took
}

// Run makes one run. If ctx ends before it does, its result is stopped.
func (c *Counter) Run(ctx context.Context, r Request) (Report, error) {
	report, err := c.run(ctx, r)
	if err != nil && (ctx.Err() != nil || interrupted(err)) {
		return Report{Result: &sim.Result{Stopped: true}}, nil
	}
	return report, err
}

// interrupted reports whether Ctrl-C has ended a process, which may be before it has ended the context.
func interrupted(err error) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return false
	}
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signal() == syscall.SIGINT
}

func (c *Counter) run(ctx context.Context, r Request) (report Report, err error) {
	counters, err := os.MkdirTemp(c.folder, "run-")
	if err != nil {
		return report, err
	}
	defer os.RemoveAll(counters)
	request, err := json.Marshal(r)
	if err != nil {
		return report, err
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, c.program())
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.Env = append(os.Environ(), "GOCOVERDIR="+counters, "GOMAXPROCS=1", "GOGC=400")
	cmd.Stdin = bytes.NewReader(request)
	cmd.Stderr = &stderr
	answer, errRun := cmd.Output()
	if err := json.Unmarshal(answer, &report); err != nil {
		return report, fmt.Errorf("run with counters: %w: %s", cmp.Or(errRun, err), stderr.String())
	}
	report.Reached, err = c.read(counters)
	return report, err
}

// read returns the decisions that the counters in a folder show.
func (c *Counter) read(counters string) ([]string, error) {
	file := filepath.Join(counters, "profile")
	out, err := exec.Command(c.covdata, "textfmt", "-i", counters, "-o", file).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("read the counters: %w: %s", err, out)
	}
	profiles, err := cover.ParseProfiles(file)
	if err != nil {
		return nil, fmt.Errorf("read the counters: %w", err)
	}
	return reached(c.decisions, profiles), nil
}

// Serve is the other end of [Counter.Run]: it reads a request, runs it until ctx ends, and writes the report.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	var r Request
	if err := json.NewDecoder(in).Decode(&r); err != nil {
		return err
	}
	report, bug := watchdog.Run(ctx, func(stop func() bool) Report {
		result, err := sim.Run(r.Scenario, r.Seed, sim.Options{Cover: r.Cover, Stop: stop})
		if err != nil {
			return Report{Bug: err.Error()} // the caller has checked the scenario
		}
		result.History = nil
		return Report{Result: result}
	})
	report.Bug = cmp.Or(bug, report.Bug)
	return json.NewEncoder(out).Encode(report)
}
