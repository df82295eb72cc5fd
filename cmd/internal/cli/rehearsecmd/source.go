package rehearsecmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/backupcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/importcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// sourceFlags holds the flags that say where the rehearsed jobs and members come from. By default they come from the
// cluster.
type sourceFlags struct {
	to        connect.Flags
	snapshot  string
	recording string
	files     []string
	crontabs  []string
	members   string
	timezone  string
	takes     []string

	check, score bool
	state        *store.State     // a copy of the cluster's state, kept open only for --check and --score
	stored       *rehearse.Stored // reads the jobs from the copy of the cluster's state
}

// past reports whether a past day is to be compared with what really happened.
func (s *sourceFlags) past() bool { return s.check || s.score }

func (s *sourceFlags) addFlags(cmd *cobra.Command) {
	s.to.AddTo(cmd)
	definitions.AddFileFlag(cmd, &s.files)
	f := cmd.Flags()
	f.StringVar(&s.snapshot, "snapshot", "", "rehearse the jobs of this snapshot instead of the cluster's")
	f.StringVar(&s.recording, "recording", "", "with --check or --score: compare with this file from orrery recording save instead of the history, which keeps only recent executions")
	f.StringSliceVar(
		&s.crontabs,
		"crontab",
		nil,
		"rehearse the jobs of this crontab, or of a folder such as /etc/cron.d; repeatable",
	)
	f.StringVar(
		&s.members, "members", "", "file of members, as printed by orrery member list -o yaml (default: the cluster's)",
	)
	f.StringVar(
		&s.timezone,
		"timezone",
		"",
		"time zone of the day, and of jobs from files that name none (default: the cluster's)",
	)
	f.StringArrayVar(
		&s.takes,
		"takes",
		nil,
		"duration of jobs that have never run, such as 5m, 5m..8m or 'backup-*=5m'; repeatable (default: 1m)",
	)
}

// read returns the selected jobs and members.
func (s *sourceFlags) read(cmd *cobra.Command) (day rehearse.Rehearsal, err error) {
	named := 0
	for _, given := range []bool{s.snapshot != "", len(s.files) > 0, len(s.crontabs) > 0} {
		if given {
			named++
		}
	}
	switch {
	case named > 1:
		return day, exit.Usagef("--snapshot, --file and --crontab cannot be combined")
	case s.past():
		err = s.readPast(&day, cmd)
	case s.snapshot != "":
		err = s.readSnapshot(&day, cmd)
	case len(s.files) > 0:
		day.Config.Zone = s.timezone
		day, err = withFiles(day, cmd, s.files)
	case len(s.crontabs) > 0:
		err = s.readCrontabs(&day, cmd)
	default:
		err = s.readCluster(&day, cmd)
	}
	if err == nil && s.members != "" {
		day.Members, err = readMembers(cmd.InOrStdin(), s.members)
	}
	if err == nil && day.Members == nil {
		day.Members = assumeMembers(cmd.ErrOrStderr())
	}
	return day, err
}

// zone returns the time zone of the day.
func (s *sourceFlags) zone(day rehearse.Rehearsal) string {
	if len(s.crontabs) > 0 {
		return cmp.Or(s.timezone, importcmd.MachineZone(), "UTC")
	}
	return cmp.Or(s.timezone, day.Config.Zone, "UTC")
}

// withFiles returns the day with the definitions in files added. They replace existing definitions of the same name.
func withFiles(day rehearse.Rehearsal, cmd *cobra.Command, files []string) (rehearse.Rehearsal, error) {
	all, err := definitions.Read(cmd.InOrStdin(), files)
	if err != nil {
		return day, err
	}
	all.PrintSkipped(cmd.ErrOrStderr())
	jobs, err := definitions.Validate(all, day.Config)
	if err != nil {
		return day, err
	}
	return day.PutAll(jobs).Define(all.Named())
}

func (s *sourceFlags) readCrontabs(day *rehearse.Rehearsal, cmd *cobra.Command) error {
	jobs, skipped, err := importcmd.CrontabJobs(cmd.InOrStdin(), s.crontabs, s.timezone)
	if err != nil {
		return err
	}
	if skipped > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: lines skipped: %d; orrery job import crontab shows why\n",
			skipped)
	}
	for _, j := range jobs {
		domain, err := j.ToDomain(day.Config)
		if err != nil {
			return fmt.Errorf("job %q: %w", j.Name, err)
		}
		day.Jobs = append(day.Jobs, rehearse.Job{Job: domain})
	}
	return nil
}

func (s *sourceFlags) readSnapshot(day *rehearse.Rehearsal, cmd *cobra.Command) error {
	if s.members == "" && !s.past() {
		return exit.Usagef("--snapshot needs --members, because a snapshot lists no members: save them with orrery member list -o yaml")
	}
	f, err := os.Open(s.snapshot)
	if err != nil {
		return err
	}
	defer f.Close()
	state, err := backupcmd.ReadState(cmd.Context(), bufio.NewReader(f), cmd.ErrOrStderr())
	if err != nil {
		return fmt.Errorf("%s: %w", s.snapshot, err)
	}
	defer state.Close()
	_, err = loadDay(cmd.Context(), day, state)
	return err
}

func (s *sourceFlags) readCluster(day *rehearse.Rehearsal, cmd *cobra.Command) error {
	s.to.Config.Notice = func(text string) { fmt.Fprintln(cmd.ErrOrStderr(), text) }
	c, err := s.to.Dial(cmd)
	if err != nil {
		return err
	}
	members, err := c.MembersWithResources(cmd.Context())
	if err != nil {
		return err
	}
	day.Members = rehearse.MembersOf(members)
	from, to := io.Pipe()
	go func() { to.CloseWithError(c.Snapshot(cmd.Context(), to)) }()
	state, err := backupcmd.ReadState(cmd.Context(), from, cmd.ErrOrStderr())
	if _, newer := errors.AsType[*snapshotfile.Newer](err); newer {
		err = check.Errorf(
			check.Conflict, "the cluster runs a later release than this program: upgrade this program, "+
				"or add --remote",
		)
	}
	if err = errors.Join(err, from.Close()); err != nil {
		return err
	}
	s.stored, err = loadDay(cmd.Context(), day, state)
	if err != nil || !s.past() {
		state.Close()
		return err
	}
	// A past day needs the jobs as they were then. Keep the state open, so that actualRuns can read the jobs once the
	// day's start is known.
	s.state = state
	day.Jobs = nil
	return nil
}

// readPast reads the cluster's state, and the jobs of --snapshot if given.
func (s *sourceFlags) readPast(day *rehearse.Rehearsal, cmd *cobra.Command) error {
	if len(s.files)+len(s.crontabs) > 0 {
		return exit.Usagef("%s cannot be combined with --file or --crontab: it needs the jobs of a cluster, "+
			"or a --snapshot of them", s.pastFlag())
	}
	if err := s.readCluster(day, cmd); err != nil || s.snapshot == "" {
		return err
	}
	return s.readSnapshot(day, cmd)
}

func (s *sourceFlags) pastFlag() string {
	if s.score {
		return "--score"
	}
	return "--check"
}

// actualRuns returns the runs that really took place on a past day, and closes the copy of the cluster's state. Unless
// --snapshot supplies the jobs, it also sets day.Jobs to the jobs as of the day's start.
func (s *sourceFlags) actualRuns(day *rehearse.Rehearsal) (past []rehearse.Past, err error) {
	defer s.state.Close()
	history, err := s.history(day)
	if err != nil {
		return nil, err
	}
	if s.snapshot == "" {
		day.Jobs, err = s.stored.JobsAt(day.From, history)
	}
	return history.Past, err
}

// history returns the past runs from the cluster's history, or from --recording. If the recording begins after
// day.From, it moves day.From to the recording's first full minute.
func (s *sourceFlags) history(day *rehearse.Rehearsal) (rehearse.History, error) {
	if s.recording == "" {
		all := s.state.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{}},
		})
		return rehearse.HistoryOf(all.GetExecutions()), nil
	}
	history, start, err := readRecording(s.recording)
	if err == nil && start.After(day.From) {
		day.From = start.In(day.From.Location()).Truncate(time.Minute).Add(time.Minute)
	}
	if err == nil && !day.To.After(day.From) {
		err = check.Errorf(check.NotFound, "the recording %s does not cover the rehearsed period: it starts at %s",
			s.recording, printer.Time(start))
	}
	return history, err
}

// loadDay replaces day with the settings and the jobs in state. It keeps the day's members, because a state lists none.
func loadDay(ctx context.Context, day *rehearse.Rehearsal, state *store.State) (*rehearse.Stored, error) {
	stored, err := rehearse.Load(gateway.OfState(ctx, state))
	if err != nil {
		return nil, err
	}
	stored.Day.Members = day.Members
	*day = stored.Day
	day.Jobs, err = stored.Jobs(time.Time{})
	return stored, err
}

// maxMembersFile limits the size of a file of members, in bytes.
const maxMembersFile = 16 << 20

// readMembers reads a list of members, as printed by member list or written by hand.
func readMembers(stdin io.Reader, file string) ([]rehearse.Member, error) {
	data, err := filearg.ReadText(stdin, file, maxMembersFile)
	if err != nil {
		return nil, err
	}
	documents, err := yaml.Parse(data)
	if err != nil {
		return nil, text.In(filearg.Name(file), err)
	}
	if len(documents) > 0 && documents[0].Kind == yaml.Map {
		documents = nil // not a list, so probably a file of jobs; the error below says what is expected
	}
	var all []api.Member
	for i := range documents {
		var some []api.Member
		if err := documents[i].Decode(&some); err != nil {
			return nil, text.In(filearg.Name(file), err)
		}
		all = append(all, some...)
	}
	if len(all) == 0 {
		return nil, check.Invalidf(
			"%s: expected a list of members, each with its name, and slots, tags and server: true where they apply",
			filearg.Name(file),
		)
	}
	return rehearse.MembersOf(all), nil
}

// assumeMembers returns one member of the size of this machine, and says so. It is the fallback if jobs come from files
// and --members is not given.
func assumeMembers(stderr io.Writer) []rehearse.Member {
	slots := 4 * runtime.NumCPU()
	fmt.Fprintf(stderr, "assuming one member with %d slots, like this machine; override with --members\n", slots)
	return []rehearse.Member{{Name: "this-machine", Slots: slots, Server: true}}
}

// assumeDurations sets the durations to assume for jobs that have never run, from takes, the values of --takes. If
// several patterns match a job, the last one applies.
func assumeDurations(jobs []rehearse.Job, takes []string) error {
	for i := range jobs {
		jobs[i].Takes, jobs[i].TakesMost = rehearse.DefaultDuration, rehearse.DefaultDuration
	}
	return eachMatch(
		jobs,
		"--takes",
		"90s or 5m..8m, or 'backup-*=40m'",
		takes,
		func(j *rehearse.Job, from, to time.Duration) {
			j.Takes = from
			j.TakesMost = to
		},
	)
}

// eachMatch parses the values of a flag such as --takes, and calls do with the range of durations for each job that a
// value matches. A value is "PATTERN=5m", "PATTERN=5m..8m", or a duration alone for all jobs. A pattern that matches no
// job is a usage error.
func eachMatch(
	jobs []rehearse.Job, flag, example string, given []string, do func(j *rehearse.Job, from, to time.Duration),
) error {
	for _, one := range given {
		pattern, value, ok := strings.Cut(one, "=")
		if !ok {
			pattern, value = "*", one
		}
		least, most, ranged := strings.Cut(value, "..")
		from, err := schedule.ParseDuration(least)
		to := from // if least is invalid, from is 0, which is rejected below
		if ranged {
			to, err = schedule.ParseDuration(most)
		}
		if err != nil || from <= 0 || to < from {
			return exit.Usagef("%s %q: expected a duration such as %s", flag, one, example)
		}
		matched := false
		for i := range jobs {
			matches, err := path.Match(pattern, jobs[i].Name)
			if err != nil {
				return exit.Usagef("%s %q: invalid pattern", flag, one)
			}
			if matches {
				do(&jobs[i], from, to)
				matched = true
			}
		}
		if !matched {
			return exit.Usagef("%s %q: matches no job", flag, one)
		}
	}
	return nil
}
