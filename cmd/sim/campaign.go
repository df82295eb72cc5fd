package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/sim/report"
)

// workload is one workload of a campaign. Its command takes a range of --seeds and a folder for failures, --out,
// and prints the same as `sim explore --format json`.
type workload struct {
	name    string
	share   float64 // of the time
	command []string
	test    bool // a Go test in a checkout, which takes -from SEED and -for TIME and logs a testSummary
	guided  bool // by decisions, which it counts in a file beside the campaign
}

var workloads = []workload{
	{name: "swarms of faults", share: 4, command: []string{"explore", "scenarios/swarm"}},
	{name: "random scenarios", share: 24, command: []string{"random"}},
	{name: "scenarios with faults", share: 1, command: []string{"explore", "--set", "faults"}},
	{
		name: "swarms of faults, sandbox", share: 1,
		command: []string{"explore", "scenarios/swarm", "--engine", "sandbox"},
	},
	{
		name: "the API against a model", share: 1, test: true,
		command: []string{"test", "./cmd/internal/lab/apimodel", "-run", "TestCampaign", "-timeout", "0", "-v"},
	},
	{name: "random scenarios, guided", share: 8, guided: true, command: []string{"random", "--guided"}},
}

// guidedSeeds is added to the seeds of a guided workload, so that it repeats no scenario of the others.
const guidedSeeds = 1_000_000_000

type campaignFlags struct {
	duration time.Duration
	jobs     int
	from     uint64
}

func campaignCommand() *cobra.Command {
	var f campaignFlags
	cmd := &cobra.Command{
		Use:   "campaign FILE",
		Short: "Run new seeds for hours and accumulate the results",
		Long: "Run many kinds of scenarios with new seeds, until the time is up or you press Ctrl-C, and add the\n" +
			"results to FILE. For each build, FILE records the commit, the seeds, the simulated hours, the checked\n" +
			"promises and the injected faults. It also records each failure, with the smallest scenario that\n" +
			"reproduces it. An HTML report is written next to FILE.\n\n" +
			"Repeat the command to continue with the next seeds. Ctrl-C loses only the current batch of seeds.",
		Example: "  sim campaign out/campaign.json --for 8h",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return errors.New("name one file for the results, such as campaign.json")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args[0]) },
	}
	cmd.Flags().DurationVar(&f.duration, "for", time.Hour, "how long to run")
	cmd.Flags().IntVar(&f.jobs, "jobs", runtime.GOMAXPROCS(0), "number of concurrent runs")
	cmd.Flags().Uint64Var(&f.from, "from", 1, "first seed; ignored if FILE already has results for this build")
	return cmd
}

func (f *campaignFlags) run(cmd *cobra.Command, file string) error {
	switch {
	case f.duration <= 0:
		return fmt.Errorf("--for %v: want a time such as 8h", f.duration)
	case f.jobs < 1:
		return fmt.Errorf("--jobs %d: want at least 1", f.jobs)
	case reportPath(file) == file:
		return fmt.Errorf("%s would be overwritten by the HTML report: name a file for the results, "+
			"such as campaign.json", file)
	case f.from < 1:
		return errors.New("--from 0: want at least 1")
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	release := usage.Release(version)
	c, err := openCampaign(file, release, ownCommit(cmd.Context(), release))
	if err != nil {
		return err
	}
	c.jobs = f.jobs
	c.from = f.from
	if len(c.current.Sources) > 0 && cmd.Flags().Changed("from") {
		fmt.Fprintf(cmd.ErrOrStderr(), "--from is ignored: %s already has results for this build, "+
			"so the campaign continues with the next seeds\n", file)
	}
	c.execute = func(ctx context.Context, args ...string) (out, errs []byte, err error) {
		var stdout, stderr bytes.Buffer
		one := exec.CommandContext(ctx, program, args...)
		one.Args[0] = "sim" // its advice is copied to the page, where a path of this machine is of no use
		if args[0] == "test" {
			one = exec.CommandContext(ctx, "go", args...)
		}
		one.Cancel = func() error { return one.Process.Signal(os.Interrupt) } // so that it removes its temporary files
		one.WaitDelay = 5 * time.Second
		one.Stdout = &stdout
		one.Stderr = &stderr
		err = one.Run()
		return stdout.Bytes(), stderr.Bytes(), err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), f.duration)
	defer cancel()
	for ctx.Err() == nil {
		text, err := c.next(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			return err
		default:
			fmt.Fprintln(cmd.OutOrStdout(), text)
		}
	}
	return c.end(cmd)
}

// end names the files, and returns the command's error.
func (c *campaign) end(cmd *cobra.Command) error {
	runs := 0
	for _, s := range c.current.Sources {
		runs += s.Runs
	}
	if runs == 0 {
		return stopped{}
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s, %s\n", c.file, reportPath(c.file))
	if len(c.current.Failures) > 0 {
		return errBroken
	}
	return nil
}

// campaign is a campaign file, open to continue the current build's entry.
type campaign struct {
	file    string
	all     []*report.Campaign
	current *report.Campaign
	jobs    int
	from    uint64 // the first seed of a new source
	execute func(ctx context.Context, args ...string) (out, errs []byte, err error)
	failed  map[string]bool // workloads that cannot run on this machine
}

func openCampaign(file, release string, commit report.Commit) (*campaign, error) {
	c := &campaign{file: file, from: 1, failed: map[string]bool{}}
	text, err := os.ReadFile(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	case json.Unmarshal(text, &c.all) != nil:
		return nil, fmt.Errorf("%s: not a campaign: name a new file, or one that sim campaign has written", file)
	}
	c.all = slices.DeleteFunc(c.all, func(one *report.Campaign) bool { return one == nil })
	for _, one := range c.all {
		if one.Commit.Hash == "" { // older files have only the release
			one.Commit = commitOfRelease(one.Release)
		}
		if one.Release == release && one.Commit.Hash == commit.Hash && one.Commit.Modified == commit.Modified {
			c.current = one
		}
	}
	if c.current != nil {
		return c, nil
	}
	c.current = &report.Campaign{Release: release, Commit: commit, Begun: time.Now().UTC()}
	c.all = append(c.all, c.current)
	return c, nil
}

// batchLength is the approximate length of a batch of seeds. An interrupted batch is run again.
const batchLength = 30 * time.Second

// guidedBatch is the number of runs in a guided batch, which must be long enough to learn: it begins with nothing.
const guidedBatch = 10 * generation

// batchSize returns the number of seeds in the next batch.
func batchSize(kind *workload, at *report.Source) uint64 {
	if kind.guided {
		return guidedBatch
	}
	done := at.Next - max(at.First, 1)
	return max(1, uint64(batchLength.Seconds()*float64(done)/max(at.RealSeconds, 1)))
}

// next runs a batch of the workload that is furthest below its share of the time, and saves the result.
func (c *campaign) next(ctx context.Context) (text string, err error) {
	var kind *workload
	var at *report.Source
	for i := range workloads {
		k := &workloads[i]
		s := c.source(k)
		if !c.failed[k.name] && (kind == nil || s.RealSeconds/k.share < at.RealSeconds/kind.share) {
			kind, at = k, s
		}
	}
	if kind == nil {
		return "", errors.New("no workload can run on this machine")
	}
	seeds := batchSize(kind, at)
	folder := filepath.Join(filepath.Dir(c.file), "failures")
	if kind.test {
		return c.nextTests(ctx, kind, at)
	}
	args := append(slices.Clone(kind.command),
		"--seeds",
		fmt.Sprintf("%d..%d", at.Next, at.Next+seeds-1),
		"--jobs",
		fmt.Sprint(c.jobs),
		"--format",
		"json",
		"--out",
		folder,
	)
	if kind.guided {
		args = append(args, "--decisions", filepath.Join(filepath.Dir(c.file), "decisions.json"))
	}
	out, errs, err := c.execute(ctx, args...)
	if ctx.Err() != nil {
		return "", nil
	}
	done, found, ok := readExploration(out)
	if !ok {
		c.failed[kind.name] = true
		return fmt.Sprintf("%s: skipped: %v: %s", kind.name, err, firstLine(string(errs))), nil
	}
	at.Next += seeds
	at.Runs += done.Runs
	at.Broken += done.Broken
	at.VirtualSeconds += done.VirtualSeconds
	at.RealSeconds += done.RealSeconds
	at.ProbesKnown = done.ProbesKnown
	at.Decisions = done.Decisions
	at.DecisionsKnown = done.DecisionsKnown
	for _, name := range done.Probes {
		at.Probes[name]++
	}
	addCounts(at.Judged, done.Judged)
	addCounts(at.Faults, done.Faults)
	for _, f := range found {
		c.fail(ctx, kind.name, f)
	}
	return fmt.Sprintf("%s: %s, %.0f virtual hours, %d broken",
		kind.name, printer.Plural(at.Runs, "run"), at.VirtualSeconds/3600, at.Broken), c.save()
}

// testSummary matches a test's last line. If the test failed, it failed with the last seed.
var testSummary = regexp.MustCompile(`(\d+) calls, seeds \d+ to (\d+)`)

// nextTests is next for a Go test.
func (c *campaign) nextTests(ctx context.Context, kind *workload, at *report.Source) (text string, err error) {
	out, errs, err := c.execute(
		ctx, append(slices.Clone(kind.command), "-from", fmt.Sprint(at.Next), "-for", batchLength.String())...,
	)
	if ctx.Err() != nil {
		return "", nil
	}
	summary := testSummary.FindSubmatch(out)
	if summary == nil {
		c.failed[kind.name] = true
		return fmt.Sprintf("%s: skipped: %v: %s", kind.name, err, firstLine(string(errs))), nil
	}
	calls, _ := strconv.Atoi(string(summary[1]))
	last, _ := strconv.ParseUint(string(summary[2]), 10, 64)
	at.Judged["api-as-documented"] += calls
	at.RealSeconds += batchLength.Seconds()
	at.Runs += int(last + 1 - at.Next)
	at.Next = last + 1
	if err != nil {
		at.Broken++
		c.fail(ctx, kind.name, jsonFinding{
			Promise:  kind.name,
			Kind:     "they differ",
			Runs:     1,
			Seed:     last,
			Evidence: strings.Split(string(out[max(0, len(out)-maxOutput):]), "\n"),
		})
	}
	return fmt.Sprintf("%s: %s, %d broken", kind.name, printer.Plural(at.Runs, "run"), at.Broken), c.save()
}

// maxOutput is how much of a failed test's output is kept, from its end, which has the smallest case.
const maxOutput = 4000

func (c *campaign) source(k *workload) *report.Source {
	for _, s := range c.current.Sources {
		if s.Name == k.name {
			return s
		}
	}
	program := "sim "
	if k.test {
		program = "go "
	}
	first := c.from
	if k.guided {
		first += guidedSeeds
	}
	s := &report.Source{
		Name:    k.name,
		Command: program + strings.Join(k.command, " "),
		First:   first,
		Next:    first,
		Judged:  map[string]int{},
		Faults:  map[string]int{},
		Probes:  map[string]int{},
	}
	c.current.Sources = append(c.current.Sources, s)
	return s
}

// readExploration parses explore's JSON output. ok is false if the summary is missing.
func readExploration(out []byte) (done jsonExploration, found []jsonFinding, ok bool) {
	for line := range bytes.Lines(out) {
		var is struct {
			Promise string `json:"promise"`
		}
		if json.Unmarshal(line, &is) != nil {
			return done, nil, false
		}
		if is.Promise == "" {
			return done, found, json.Unmarshal(line, &done) == nil && done.Runs > 0
		}
		var f jsonFinding
		if json.Unmarshal(line, &f) != nil {
			return done, nil, false
		}
		found = append(found, f)
	}
	return done, nil, false
}

// fail records a failure, and shrinks it if it is new.
func (c *campaign) fail(ctx context.Context, source string, f jsonFinding) {
	for _, known := range c.current.Failures {
		if known.Promise == f.Promise && known.Job == f.Job && known.Kind == f.Kind {
			known.Runs += f.Runs
			return
		}
	}
	new := &report.Failed{
		Source:   source,
		Promise:  f.Promise,
		Job:      f.Job,
		Kind:     f.Kind,
		Runs:     f.Runs,
		Seed:     f.Seed,
		Evidence: f.Evidence,
	}
	c.current.Failures = append(c.current.Failures, new)
	if f.File == "" {
		return
	}
	args := []string{"shrink", f.File, "--promise", f.Promise, "--for", "30s", "--jobs", fmt.Sprint(c.jobs)}
	if f.Engine != "" {
		args = append(args, "--engine", f.Engine)
	}
	small, _, err := c.execute(ctx, args...)
	if err != nil || len(small) == 0 {
		small, _ = os.ReadFile(f.File) // as it was found
	}
	new.Scenario = string(small)
}

func reportPath(file string) string { return strings.TrimSuffix(file, filepath.Ext(file)) + ".html" }

// save atomically replaces the campaign file, and rewrites the report.
func (c *campaign) save() error {
	text, err := json.MarshalIndent(c.all, "", "\t")
	if err != nil {
		return err
	}
	page, err := report.CampaignPage(c.all)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(c.file), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(c.file+".new", append(text, '\n'), 0o644); err != nil {
		return err
	}
	return errors.Join(os.Rename(c.file+".new", c.file), os.WriteFile(reportPath(c.file), page, 0o644))
}
