// Command job is the process that jobs run in a live cluster. It behaves as the scenario says and records that in the
// process log.
//
//	job LOG SEED [takes=1s..3s] [fails=PPM] [fails-first=N] [hangs=PPM] [ignores-term] [output=BYTES] [param=NAME]... [result=NAME]...
//		[list=NAME,LEAST,MOST,PPM] [fails-for=NAME=ITEM]...
//
// Its random choices depend only on the seed and the attempt. It is small, so that hundreds can start every second.
package main

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

func main() {
	code, err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "job:", err)
		code = 99
	}
	os.Exit(code)
}

// behavior holds the options from the scenario.
type behavior struct {
	lo, hi          time.Duration
	fails, hangs    uint32 // probabilities in parts per million
	failsFirst      int
	output          int
	ignoresTerm     bool
	params, results []string // names
	list            scenario.List
	itemFails       bool
}

// run does what the arguments say and returns the exit code.
func run(args []string) (code int, err error) {
	if len(args) < 2 {
		return 0, fmt.Errorf("want LOG SEED and what to do, not %q", args)
	}
	path := args[0]
	seed, err := strconv.ParseUint(args[1], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("seed: %w", err)
	}
	d, err := parse(args[2:])
	if err != nil {
		return 0, err
	}
	if d.ignoresTerm {
		signal.Ignore(syscall.SIGTERM)
	}
	l, err := identify()
	if err != nil {
		return 0, err
	}
	l.Values, err = exchange(l, d)
	if err != nil {
		return 0, err
	}
	l.Kind = proclog.Begin
	l.At = time.Now()
	if err := proclog.Append(path, l); err != nil {
		return 0, err
	}
	rng := netsim.Stream(seed, fmt.Sprintf("plan/%s/%d/%d/%d", l.Job, l.Execution, l.Slot, l.Attempt))
	takes, hangs := netsim.Between(rng, d.lo, d.hi), netsim.PPM(rng, d.hangs)
	if fails := netsim.PPM(rng, d.fails); fails || l.Attempt <= d.failsFirst || d.itemFails {
		l.Code = 1 + int(netsim.Below(rng, 100))
	}
	os.Stdout.Write(proclog.Output(l, d.output))
	time.Sleep(time.Until(l.At.Add(takes)))
	for hangs {
		time.Sleep(time.Hour)
	}
	l.Kind = proclog.End
	l.At = time.Now()
	return l.Code, proclog.Append(path, l)
}

// exchange writes the results of the attempt. It returns them, with the variables that the process got.
func exchange(l proclog.Line, d behavior) (url.Values, error) {
	values := url.Values{proclog.Date: {os.Getenv("ORRERY_DATE")}, proclog.Cause: {os.Getenv("ORRERY_CAUSE")}}
	for _, name := range d.params {
		values.Add(proclog.Param, name+"="+os.Getenv(name))
	}
	for _, name := range d.results {
		values.Add(proclog.Result, fmt.Sprintf("%s=%[1]s@%d.%d.%d", name, l.Execution, l.Slot, l.Attempt))
	}
	if d.list.Name != "" {
		values.Add(proclog.Result, d.list.Name+"="+d.list.Text(l.Execution, l.Slot, l.Attempt))
	}
	if !values.Has(proclog.Result) {
		return values, nil
	}
	return values, os.WriteFile(os.Getenv("ORRERY_RESULTS"), []byte(strings.Join(values[proclog.Result], "\n")), 0o600)
}

func parse(args []string) (d behavior, err error) {
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		switch name {
		case "takes":
			lo, hi, isRange := strings.Cut(value, "..")
			if !isRange {
				hi = lo
			}
			d.lo, err = time.ParseDuration(lo)
			if err == nil {
				d.hi, err = time.ParseDuration(hi)
			}
		case "fails":
			d.fails, err = ppm(value)
		case "hangs":
			d.hangs, err = ppm(value)
		case "fails-first":
			d.failsFirst, err = strconv.Atoi(value)
		case "output":
			d.output, err = strconv.Atoi(value)
		case "param":
			d.params = append(d.params, value)
		case "result":
			d.results = append(d.results, value)
		case "list":
			_, err = fmt.Sscan(
				strings.ReplaceAll(value, ",", " "), &d.list.Name, &d.list.Least, &d.list.Most, &d.list.Malformed,
			)
		case "fails-for":
			param, item, _ := strings.Cut(value, "=")
			d.itemFails = d.itemFails || url.QueryEscape(os.Getenv(param)) == item
		case "ignores-term":
			d.ignoresTerm = true
		default:
			err = fmt.Errorf("unknown option")
		}
		if err != nil {
			return d, fmt.Errorf("%s: %w", arg, err)
		}
	}
	return d, nil
}

func ppm(text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	return uint32(n), err
}

// identify returns a line of the process log for the attempt that the environment describes.
func identify() (proclog.Line, error) {
	l := proclog.Line{PID: os.Getpid(), Job: os.Getenv("ORRERY_JOB"), Member: member()}
	if l.Job == "" {
		return l, errors.New("ORRERY_JOB is not set: expected to be started by a cluster")
	}
	if _, err := fmt.Sscanf(os.Getenv("ORRERY_ATTEMPT"), "%d.%d.%d", &l.Execution, &l.Slot, &l.Attempt); err != nil {
		return l, fmt.Errorf("ORRERY_ATTEMPT=%s: want an execution, a slot and a number: %w",
			os.Getenv("ORRERY_ATTEMPT"), err)
	}
	fence, err := strconv.ParseUint(os.Getenv("ORRERY_FENCE"), 10, 64)
	if err != nil {
		return l, fmt.Errorf("ORRERY_FENCE: %w", err)
	}
	l.Fence = fence
	if due := os.Getenv("ORRERY_DUE"); due != "" {
		l.Due, err = time.Parse(time.RFC3339Nano, due)
		if err != nil {
			return l, fmt.Errorf("ORRERY_DUE: %w", err)
		}
	}
	return l, nil
}

// member returns the name of the member that runs this process.
func member() string {
	if parts := strings.Split(os.Getenv("LIVE_MEMBER"), "/"); len(parts) > 1 {
		return parts[1]
	}
	return "?"
}
