//go:build !wasip1

package main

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

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// sourceFlags has the flags that select jobs and members, by default those of the cluster.
type sourceFlags struct {
	to        connection
	snapshot  string
	recording string
	files     []string
	crontabs  []string
	members   string
	timezone  string
	takes     []string

	check, score bool
	state        *store.State     // the cluster's, for a day that has passed
	stored       *rehearse.Stored // reads that state
}

// past reports whether a past day is to be compared with what really happened.
func (r *sourceFlags) past() bool { return r.check || r.score }

func (r *sourceFlags) addFlags(cmd *cobra.Command) {
	r.to.addFlags(cmd)
	fileFlag(cmd, &r.files)
	f := cmd.Flags()
	f.StringVar(&r.snapshot, "snapshot", "", "rehearse the jobs of this snapshot instead of the cluster's")
	f.StringVar(&r.recording, "recording", "", "with --check or --score: compare with this recording, from orrery recording save, instead of the history, which has only the latest executions of each job")
	f.StringSliceVar(
		&r.crontabs,
		"crontab",
		nil,
		"rehearse the jobs of this crontab, or of a folder such as /etc/cron.d; repeatable",
	)
	f.StringVar(
		&r.members, "members", "", "file of members, as printed by orrery member list -o yaml (default: the cluster's)",
	)
	f.StringVar(
		&r.timezone,
		"timezone",
		"",
		"time zone of the day, and of jobs from files that name none (default: the cluster's)",
	)
	f.StringArrayVar(
		&r.takes,
		"takes",
		nil,
		"duration of jobs that have never run, such as 5m, 5m..8m or 'backup-*=5m'; repeatable (default: 1m)",
	)
}

// read returns the selected jobs and members.
func (r *sourceFlags) read(cmd *cobra.Command) (day rehearse.Rehearsal, err error) {
	named := 0
	for _, given := range []bool{r.snapshot != "", len(r.files) > 0, len(r.crontabs) > 0} {
		if given {
			named++
		}
	}
	switch {
	case named > 1:
		return day, usagef("--snapshot, --file and --crontab cannot be combined")
	case r.past():
		err = r.readPast(&day, cmd)
	case r.snapshot != "":
		err = r.readSnapshot(&day, cmd)
	case len(r.files) > 0:
		day.Config.Zone = r.timezone
		day, err = withFiles(day, cmd, r.files)
	case len(r.crontabs) > 0:
		err = r.readCrontabs(&day, cmd)
	default:
		err = r.readCluster(&day, cmd)
	}
	if err == nil && r.members != "" {
		day.Members, err = readMembers(cmd.InOrStdin(), r.members)
	}
	if err == nil && day.Members == nil {
		day.Members = assumeMembers(cmd.ErrOrStderr())
	}
	return day, err
}

// zone returns the time zone of the day.
func (r *sourceFlags) zone(day rehearse.Rehearsal) string {
	if len(r.crontabs) > 0 {
		return cmp.Or(r.timezone, machineZone(), "UTC")
	}
	return cmp.Or(r.timezone, day.Config.Zone, "UTC")
}

// withFiles returns the day with the jobs, calendars, pauses and resources of some files.
func withFiles(day rehearse.Rehearsal, cmd *cobra.Command, files []string) (rehearse.Rehearsal, error) {
	all, err := readDefinitions(cmd.InOrStdin(), files)
	if err != nil {
		return day, err
	}
	all.printSkipped(cmd.ErrOrStderr())
	jobs, err := validate(all, day.Config)
	if err != nil {
		return day, err
	}
	return day.PutAll(jobs).Define(all.named())
}

func (r *sourceFlags) readCrontabs(day *rehearse.Rehearsal, cmd *cobra.Command) error {
	found, err := readCrontabs(cmd.InOrStdin(), r.crontabs, crontabOptions{zone: r.timezone})
	if err != nil {
		return err
	}
	if found.skipped > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: lines skipped: %d; orrery job import crontab shows why\n",
			found.skipped)
	}
	for _, j := range found.jobs {
		domain, err := j.ToDomain(day.Config)
		if err != nil {
			return fmt.Errorf("job %q: %w", j.Name, err)
		}
		day.Jobs = append(day.Jobs, rehearse.Job{Job: domain})
	}
	return nil
}

func (r *sourceFlags) readSnapshot(day *rehearse.Rehearsal, cmd *cobra.Command) error {
	if r.members == "" && !r.past() {
		return usagef("--snapshot needs --members, because a snapshot lists no members: save them with orrery member list -o yaml")
	}
	f, err := os.Open(r.snapshot)
	if err != nil {
		return err
	}
	defer f.Close()
	state, err := readState(bufio.NewReader(f))
	if err != nil {
		return fmt.Errorf("%s: %w", r.snapshot, err)
	}
	defer state.Close()
	_, err = load(cmd.Context(), day, state)
	return err
}

func (r *sourceFlags) readCluster(day *rehearse.Rehearsal, cmd *cobra.Command) error {
	r.to.cfg.Notice = func(text string) { fmt.Fprintln(cmd.ErrOrStderr(), text) }
	c, err := r.to.dial()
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
	state, err := readState(from)
	if _, newer := errors.AsType[*snapshotfile.Newer](err); newer {
		err = orrery.Errorf(
			orrery.Conflict, "the cluster runs a later release than this program: upgrade it, or add --remote",
		)
	}
	if err = errors.Join(err, from.Close()); err != nil {
		return err
	}
	r.stored, err = load(cmd.Context(), day, state)
	if err != nil || !r.past() {
		state.Close()
		return err
	}
	// actualRuns sets them, once the day is known.
	r.state = state
	day.Jobs = nil
	return nil
}

// readPast reads the cluster's state, and the jobs of --snapshot if given.
func (r *sourceFlags) readPast(day *rehearse.Rehearsal, cmd *cobra.Command) error {
	if len(r.files)+len(r.crontabs) > 0 {
		return usagef("%s: expected the jobs of a cluster, or a --snapshot of them", r.pastFlag())
	}
	if err := r.readCluster(day, cmd); err != nil || r.snapshot == "" {
		return err
	}
	return r.readSnapshot(day, cmd)
}

func (r *sourceFlags) pastFlag() string {
	if r.score {
		return "--score"
	}
	return "--check"
}

// actualRuns returns the actual runs of a past day. It also sets that day's jobs, unless they come from a snapshot.
func (r *sourceFlags) actualRuns(day *rehearse.Rehearsal) (past []rehearse.Past, err error) {
	defer r.state.Close()
	history, err := r.history(day)
	if err != nil {
		return nil, err
	}
	if r.snapshot == "" {
		day.Jobs, err = r.stored.JobsAt(day.From, history)
	}
	return history.Past, err
}

// history returns the day's runs from the cluster's history or a recording. If the recording starts later than the
// day, it moves the day's start.
func (r *sourceFlags) history(day *rehearse.Rehearsal) (rehearse.History, error) {
	if r.recording == "" {
		all := r.state.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{}},
		})
		return rehearse.HistoryOf(all.GetExecutions()), nil
	}
	history, start, err := readRecording(r.recording)
	if err == nil && start.After(day.From) {
		day.From = start.In(day.From.Location()).Truncate(time.Minute).Add(time.Minute)
	}
	if err == nil && !day.To.After(day.From) {
		err = orrery.Errorf(orrery.NotFound, "%s starts later, at %s", r.recording, printer.Time(start))
	}
	return history, err
}

// readState reads a snapshot. The caller must close the state.
func readState(from io.Reader) (*store.State, error) {
	state, err := store.Open()
	if err != nil {
		return nil, err
	}
	if err := state.Restore(from); err != nil {
		state.Close()
		return nil, err
	}
	return state, nil
}

// load sets the settings and the jobs of the day to those of a state.
func load(ctx context.Context, day *rehearse.Rehearsal, state *store.State) (*rehearse.Stored, error) {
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
	data, err := readAll(stdin, file, maxMembersFile)
	if err != nil {
		return nil, err
	}
	documents, err := yaml.Parse(data)
	if err != nil {
		return nil, text.In(displayName(file), err)
	}
	if len(documents) > 0 && documents[0].Kind == yaml.Map {
		documents = nil // probably definitions of jobs
	}
	var all []api.Member
	for i := range documents {
		var some []api.Member
		if err := documents[i].Decode(&some); err != nil {
			return nil, text.In(displayName(file), err)
		}
		all = append(all, some...)
	}
	if len(all) == 0 {
		return nil, orrery.Invalidf(
			"%s: expected a list of members, each with its name, and slots, tags and server: true where they apply",
			displayName(file),
		)
	}
	return rehearse.MembersOf(all), nil
}

// assumeMembers returns a single member, for users with files but no cluster.
func assumeMembers(stderr io.Writer) []rehearse.Member {
	slots := 4 * runtime.NumCPU()
	fmt.Fprintf(stderr, "assuming one member with %d slots, like this machine; override with --members\n", slots)
	return []rehearse.Member{{Name: "this-machine", Slots: slots, Server: true}}
}

// assumeDurations sets the run times of jobs that never ran. The last matching pattern applies.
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

// eachMatch parses the values of a flag (NAME*=5m, NAME*=5m..8m, or 5m for all jobs), and calls do
// for each matching job.
func eachMatch(
	jobs []rehearse.Job, flag, example string, given []string, do func(j *rehearse.Job, from, to time.Duration),
) error {
	for _, one := range given {
		pattern, value, ok := strings.Cut(one, "=")
		if !ok {
			pattern, value = "*", one
		}
		least, most, ranged := strings.Cut(value, "..")
		from, err := orrery.ParseDuration(least)
		to := from // an invalid from is 0, which is rejected below
		if ranged {
			to, err = orrery.ParseDuration(most)
		}
		if err != nil || from <= 0 || to < from {
			return usagef("%s %q: expected a duration such as %s", flag, one, example)
		}
		matched := false
		for i := range jobs {
			matches, err := path.Match(pattern, jobs[i].Name)
			if err != nil {
				return usagef("%s %q: invalid pattern", flag, one)
			}
			if matches {
				do(&jobs[i], from, to)
				matched = true
			}
		}
		if !matched {
			return usagef("%s %q: matches no job", flag, one)
		}
	}
	return nil
}

// readRecording returns the runs in a server's recording, and when the recording starts. All servers apply the same
// entries, so it reads the one whose recording starts first.
func readRecording(file string) (h rehearse.History, start time.Time, err error) {
	parts, err := recording.Load([]string{file})
	if err != nil {
		return h, start, err
	}
	server := ""
	for _, p := range parts {
		if p.Header.Server && p.Complete && (server == "" || p.Header.At.Before(start)) {
			server, start = p.Header.Member, p.Header.At
		}
	}
	if server == "" {
		return h, start, orrery.Invalidf("%s: expected the recording of a server", file)
	}
	r := recordedRuns{open: map[uint64]*recordedRun{}, seen: map[uint64]bool{}}
	for _, life := range recording.Lives(parts) {
		if life.Member != server {
			continue
		}
		_, err := life.Replay(recording.Options{Each: func(s recording.Step) bool {
			for _, emitted := range s.Events {
				if e, is := emitted.(*orrerypb.Event); is && s.Actor == actors.StoreName {
					r.add(e)
				}
			}
			return true
		}})
		if err != nil && err != recording.ErrNoCheckpoint {
			return h, start, fmt.Errorf("%s: %w", file, err)
		}
	}
	return r.history(), start, nil
}

// recordedRuns collects executions from the events of a server. Events may repeat after a restart.
type recordedRuns struct {
	rehearse.History
	open map[uint64]*recordedRun
	seen map[uint64]bool
}

type recordedRun struct {
	rehearse.Past
	assigned map[uint32]time.Time // the latest attempt of each slot
}

func (r *recordedRuns) add(e *orrerypb.Event) {
	id, at := e.GetExecution(), wire.Time(e.GetAtNs())
	run := r.open[id]
	switch e.GetKind() {
	case store.EventExecutionCreated:
		if !r.seen[id] {
			r.seen[id] = true
			r.open[id] = &recordedRun{
				Past:     rehearse.Past{Job: e.GetJob(), Due: wire.Time(e.GetDueNs())},
				assigned: map[uint32]time.Time{},
			}
			if orrery.CauseKind(e.GetCause()) == orrery.CauseBackfill {
				r.open[id].Due = time.Time{}
			}
		}
	case store.EventAttemptAssigned:
		if run != nil {
			run.assigned[e.GetAttempt().GetSlot()] = at
			if run.Started.IsZero() {
				run.Started = at
			}
		}
	case store.EventAttemptEnded:
		outcome := orrery.Outcome(e.GetOutcome())
		if run != nil && (outcome == orrery.OutcomeSucceeded || outcome == orrery.OutcomeFailed) {
			r.Ran(e.GetUid(), at, at.Sub(run.assigned[e.GetAttempt().GetSlot()]), outcome == orrery.OutcomeFailed)
		}
	case store.EventAttemptWithdrawn:
		if run != nil && e.GetAttempt().GetN() == 1 {
			run.Started = time.Time{}
		}
	case store.EventSkipped, store.EventExecutionClosed:
		if run == nil && e.GetSkippedToNs() != 0 && !r.seen[id] { // a gap of due times
			r.seen[id] = true
			run = &recordedRun{
				Past: rehearse.Past{Job: e.GetJob(), Due: wire.Time(e.GetDueNs()), To: wire.Time(e.GetSkippedToNs())},
			}
		}
		if run != nil {
			run.Reason = orrery.Reason(e.GetReason())
			r.end(run)
		}
		delete(r.open, id)
	}
}

// end adds a run to the past, if it was due.
func (r *recordedRuns) end(run *recordedRun) {
	if !run.Due.IsZero() {
		r.Past = append(r.Past, run.Past)
	}
}

func (r *recordedRuns) history() rehearse.History {
	for _, run := range r.open {
		if !run.Started.IsZero() {
			r.end(run)
		}
	}
	return r.History
}
