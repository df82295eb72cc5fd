package logscmd

import (
	"path"
	"regexp"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
)

const (
	defaultExecutions = 10      // default number of executions
	maxExecutions     = 1000    // default number of executions with --since or --grep
	maxLimit          = 100_000 // the highest --limit; such a list takes a few hundred MB
	defaultTail       = 10      // default number of existing lines with --follow
)

// logsFlags holds the flags and arguments of `orrery logs`.
type logsFlags struct {
	jobs    []string // names and patterns; empty: all
	follow  bool
	failed  bool
	item    string
	created timeflag.Period
	limit   int // how many executions to read; 0 means the default
	tail    int // how many lines to show from the end of each output; negative means all
	times   bool
	ids     bool

	text       string // the value of --grep
	ignoreCase bool
	pattern    *regexp.Regexp // the compiled --grep; nil shows all lines
}

// Command returns `orrery logs`.
func Command() *cobra.Command {
	var flags logsFlags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "logs [JOB]...",
		Short: "Show the output of many jobs, each line prefixed with its job",
		Long: "Show the output of the named jobs, or of all jobs. By default it shows the latest 10 executions; with\n" +
			"-f it follows new output until interrupted. JOB can be a quoted pattern, such as 'backup-*', which\n" +
			"also matches former names, and deleted jobs in the archive.\n" +
			"For the exact output of one execution, use `orrery execution logs`.\n\n" +
			"--grep shows only the lines that match. It searches all attempts of the latest 1000 executions, on the\n" +
			"members that have their output. Warnings on stderr say what was not searched: executions or output that\n" +
			"are no longer kept, or a member that does not respond.",
		ValidArgsFunction: complete.Names(lookup.JobNames),
		Example:           "  orrery logs -f\n  orrery logs -f 'backup-*'\n  orrery logs --failed --since 12h\n  orrery logs billing --since 7d --grep 'ERROR|timeout' --ids",
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		flags.jobs = append(flags.jobs, names...)
		if !cmd.Flags().Changed("tail") && flags.follow {
			flags.tail = defaultTail
		}
		if err := flags.check(cmd); err != nil {
			return err
		}
		if err := flags.created.Resolve(cmd, c); err != nil {
			return err
		}
		return flags.run(cmd, c)
	})
	f := cmd.Flags()
	f.BoolVarP(&flags.follow, "follow", "f", false, "follow new output until interrupted")
	f.StringArrayVar(&flags.jobs, "job", nil, "show only this job, or jobs that match this pattern; repeatable")
	_ = f.MarkHidden("job") // kept for existing scripts; it means the same as the argument JOB
	flags.created.AddTo(cmd, "show only executions created")
	f.IntVar(
		&flags.limit,
		"limit",
		0,
		"number of most recent executions; the default is 10, or 1000 with a time range or --grep",
	)
	f.StringVar(&flags.text, "grep", "", "show only the lines that match this regular `expression`")
	f.BoolVarP(&flags.ignoreCase, "ignore-case", "i", false, "with --grep: ignore case")
	f.BoolVar(&flags.failed, "failed", false,
		"show only executions that failed or were lost; with -f, as soon as they fail")
	f.StringVar(&flags.item, "item", "", "show only the item of this `name`, for jobs with items (each)")
	f.IntVarP(
		&flags.tail,
		"tail",
		"n",
		-1,
		"number of existing lines to show, from the end; -1 shows all, and -f changes the default to 10",
	)
	f.BoolVarP(&flags.times, "timestamps", "t", false, "show when each line was written")
	f.BoolVar(&flags.ids, "ids", false, "show the ID of each line's execution after the job")
	connect.AddScopeFlag(cmd, "show only the jobs of this scope")
	return cmd
}

// check rejects flags that are wrong or do not go together, and parses --grep.
func (l *logsFlags) check(cmd *cobra.Command) (err error) {
	for _, pattern := range l.jobs {
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" {
			return exit.Usagef("job %q: expected a name, or a pattern such as 'backup-*'", pattern)
		}
	}
	switch given := cmd.Flags().Changed; {
	case given("limit") && (l.limit < 1 || l.limit > maxLimit):
		return exit.Usagef("--limit %d: expected 1 to %d", l.limit, maxLimit)
	case given("until") && l.follow:
		return exit.Usagef("--until cannot be combined with --follow")
	case given("during") && l.follow:
		return exit.Usagef("--during cannot be combined with --follow")
	case given("tail") && given("grep") && !l.follow:
		return exit.Usagef("--tail cannot be combined with --grep, except with --follow")
	case given("grep"):
		l.pattern, err = runs.ParsePattern(l.text, l.ignoreCase)
		if err != nil {
			return exit.Usagef("--%v", err)
		}
	case l.ignoreCase:
		return exit.Usagef("--ignore-case needs --grep")
	}
	return nil
}

func (l *logsFlags) run(cmd *cobra.Command, c *client.Client) error {
	printer.AllowColours(cmd.OutOrStdout())
	out := newLineMerger(cmd.OutOrStdout())
	out.timed = l.times
	out.filter = l.pattern
	f := newFollower(cmd, c, l, out)
	f.stderr = cmd.ErrOrStderr()
	cmd.SetErr(&syncWriter{w: f.stderr})
	latest, err := f.latest()
	if err != nil {
		return err
	}
	if l.follow {
		running, err := l.running(cmd.Context(), c)
		if err != nil {
			return err
		}
		f.printOmissions(latest)
		return f.follow(latest.Executions, running)
	}
	// Print the warnings after the output, where they do not scroll out of sight.
	defer f.printOmissions(latest)
	defer f.gaps.Print(cmd.ErrOrStderr())
	if l.pattern != nil {
		return f.grep(latest)
	}
	for i, x := range latest.Executions {
		if isShadowed(latest.Executions, i) {
			f.gaps.Add(x, x.Attempt, errShadowed.Error())
		} else if err := f.showLatest(x); err != nil {
			return err
		}
	}
	return nil
}

// wantsAll reports whether the user asks about all executions of a period, rather than for the latest few.
func (l *logsFlags) wantsAll() bool {
	from, to := l.created.Bounds(time.Now())
	return !from.IsZero() || !to.IsZero() || (l.pattern != nil && !l.follow)
}

// wants reports whether a job is selected.
func (l *logsFlags) wants(job string) bool {
	return len(l.jobs) == 0 || slices.ContainsFunc(l.jobs, func(pattern string) bool {
		matches, _ := path.Match(pattern, job)
		return matches
	})
}

// singleJob returns the job's name if the arguments are exactly one name without wildcards, and "" otherwise.
func (l *logsFlags) singleJob() string {
	if len(l.jobs) == 1 && !lookup.IsPattern(l.jobs[0]) {
		return l.jobs[0]
	}
	return ""
}

// states returns the states of the executions to show, comma-separated. Queued and skipped executions are never
// included, as they have no output.
func (l *logsFlags) states() string {
	if l.failed {
		return "failed,lost"
	}
	return "running,backoff,cancelling,succeeded,failed,lost,cancelled"
}
