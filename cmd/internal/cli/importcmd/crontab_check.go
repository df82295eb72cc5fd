package importcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// comparedDueTimes is how many of the next due times a line and its job must share: for an hourly job, more than a year.
const comparedDueTimes = 10_000

// checkCrontabs is `job import crontab --check`. It fails unless cron could stop running the lines of the crontabs.
func checkCrontabs(cmd *cobra.Command, c *client.Client, paths []string, o crontabOptions) error {
	found := &conversion{}
	files, err := found.parseCrontabs(cmd.InOrStdin(), paths, &o)
	if err != nil {
		return err
	}
	lines := linesOf(files)
	found.convertCrontabs(files)
	for _, text := range found.losses {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
	}
	stored, err := c.Jobs(cmd.Context(), client.JobQuery{})
	if err != nil {
		return err
	}
	in := inspector{client: c}
	if err := in.findMember(cmd.Context(), o.machineName()); err != nil {
		return err
	}
	in.matcher = newMatcher(slices.DeleteFunc(stored, in.isOfAnotherMachine), o.sourcesOf(paths, files))
	in.matcher.match(lines)
	lines = slices.DeleteFunc(lines, func(l *line) bool { return !o.selects(l) })
	if len(lines) == 0 {
		return errors.New("found no line to check")
	}
	t := printer.Table{Columns: []string{"LINE", "JOB", "RESULT"}, NoTruncate: true}
	failed := found.skipped
	if o.only != nil { // the lines that could not be read are not asked about
		failed = 0
	}
	for _, l := range lines {
		name, problem := "-", "has no job: import it with --apply"
		if l.match != nil {
			name, problem = l.match.Name, in.problemOf(cmd.Context(), l)
		}
		if problem == "" {
			t.Add(l.where, name, successOf(l))
			continue
		}
		failed++
		t.Add(l.where, name, problem)
	}
	if err := t.Print(cmd.OutOrStdout()); err != nil {
		return err
	}
	for _, text := range distinct([]string{in.matcher.leftOverNote(), mailWarning(cmd.Context(), c, found.jobs)}) {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
	}
	if failed > 0 {
		return exit.With(exit.Failed, fmt.Errorf("keep the crontabs: %s failed the check",
			check.Plural(failed, "line")))
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s runs each of these lines: remove them from cron now, or they run twice\n", in.own.Member)
	return nil
}

// inspector compares the lines of one machine with their jobs.
type inspector struct {
	client  *client.Client
	matcher *matcher
	members []placement.Candidate // that are alive
	own     placement.Candidate   // on the machine of the crontabs
}

// findMember finds the member on a machine: by its name, or else by an address of this machine.
func (in *inspector) findMember(ctx context.Context, machine string) error {
	all, err := in.client.MembersWithResources(ctx)
	if err != nil {
		return err
	}
	in.members = gateway.CandidatesOf(all)
	found := slices.DeleteFunc(slices.Clone(all), func(m api.Member) bool { return m.Name != machine && shortName(m.Name) != machine })
	if len(found) == 0 && machine == hostName() {
		found = slices.DeleteFunc(all, func(m api.Member) bool { return !isOwnAddress(m.Addr) })
	}
	alive := gateway.CandidatesOf(found)
	if len(alive) != 1 {
		return check.Errorf(check.NotFound,
			"keep the crontabs: no member named %s is alive. Start its agent, or name the member with --machine",
			machine)
	}
	in.own = alive[0]
	return nil
}

func isOwnAddress(ip string) bool {
	own, _ := net.InterfaceAddrs() // without them, only the name counts
	return slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip+"/") })
}

// isOfAnotherMachine reports whether a job that does not remember its machine has tags that rule this one out.
func (in *inspector) isOfAnotherMachine(j api.Job) bool {
	def, err := j.ToDomain(job.ClusterConfig{})
	if err != nil || j.Metadata[api.OriginKey] != "" {
		return false
	}
	byTags := job.Job{Tags: def.Tags}.Placement(job.ClusterConfig{})
	return !byTags.Suits(placement.Candidate{Member: in.own.Member, Tags: in.own.Tags})
}

// withoutDueTimes leaves out the keys that [compareDueTimes] judges.
func withoutDueTimes(keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool { return key == "schedule" || key == "timezone" })
}

// successOf returns the result for a line that its job replaces. A person may have edited that job on purpose.
func successOf(l *line) string {
	merger := l.mergeWith(l.match.Job)
	keys := withoutDueTimes(slices.Concat(merger.Kept, merger.Unknown))
	if len(keys) == 0 {
		return "ok"
	}
	return "ok, but the job differs from the line in " + strings.Join(keys, ", ")
}

// problemOf returns why the job of a line does not replace the line, or "".
func (in *inspector) problemOf(ctx context.Context, l *line) string {
	s := l.match
	job, _ := s.ToDomain(job.ClusterConfig{}) // the cluster has accepted it
	switch {
	case s.isWatched():
		return "is only watched: import it without --watch"
	case l.edited, len(withoutDueTimes(l.mergeWith(s.Job).Changed)) > 0:
		return "is of an earlier version of the line: import it again"
	case s.Disabled:
		return "is disabled"
	case s.PausedNow():
		return "is held by the pause " + s.PausedBy
	}
	for _, twin := range in.matcher.withCommandOf(l) {
		if !twin.claimed && !twin.Disabled && twin.Schedule == s.Schedule && maps.Equal(twin.Tags, s.Tags) {
			return "runs twice: job " + twin.Name + " does the same"
		}
	}
	switch difference := compareDueTimes(l.job, job); {
	case difference != "" && s.Timezone != l.job.Timezone:
		return fmt.Sprintf("%s: the job's time zone is %q, and the line is read in %q", difference, s.Timezone, l.job.Timezone)
	case difference != "":
		return difference
	}
	return in.whyNotHere(ctx, s, job)
}

// whyNotHere returns why a job would not run on the machine of its line, or not only there. Otherwise it returns "".
func (in *inspector) whyNotHere(ctx context.Context, s *storedJob, j job.Job) string {
	p := j.Placement(job.ClusterConfig{})
	p.Uses = nil // the plan below knows which of those are the cluster's
	if obstacle := p.Against(in.own); obstacle != "" {
		return "cannot run here: " + in.own.Member + " " + obstacle
	}
	if refusal := explain.RefusalOfUser(j, in.own); refusal != "" {
		return "cannot run here: " + refusal
	}
	var others []string
	for _, m := range in.members {
		if m.Member != in.own.Member && p.Suits(m) && p.Count() != 0 {
			others = append(others, m.Member)
		}
	}
	if others != nil {
		return "may run on " + api.ListNames(others) + " instead: give it a tag that only " + in.own.Member + " has"
	}
	if j.Scope() == "" && len(j.Uses) == 0 {
		return ""
	}
	plan, _ := in.client.Plan(ctx, api.Declaration{Jobs: []api.Job{s.Job}}) // without it, scopes and resources are not checked
	for _, change := range plan.Changes {
		if i := slices.IndexFunc(change.Warnings, func(w string) bool { return strings.HasPrefix(w, "waits: ") }); i >= 0 {
			return change.Warnings[i]
		}
	}
	return ""
}

// compareDueTimes returns the first difference between the due times of a line and those of a job, or "".
func compareDueTimes(line api.Job, j job.Job) string {
	if j.Days.Calendars() != nil {
		return "has days, which the line lacks"
	}
	converted, _ := line.ToDomain(job.ClusterConfig{}) // it is valid
	now := time.Now()
	wanted, _ := schedule.Parse(converted.ScheduleSpec(job.ClusterConfig{}, now))
	actual, err := schedule.Parse(j.ScheduleSpec(job.ClusterConfig{}, now))
	if err != nil || (wanted.Next(now).IsZero() && j.Schedule != line.Schedule) {
		return fmt.Sprintf("has the schedule %q", j.Schedule)
	}
	at := now
	for range comparedDueTimes {
		byLine, byJob := wanted.Next(at), actual.Next(at)
		switch {
		case byLine.IsZero() && byJob.IsZero():
			return ""
		case byLine.Equal(byJob):
			at = byLine
		case byJob.IsZero() || (!byLine.IsZero() && byLine.Before(byJob)):
			return "is not due at " + printer.Time(byLine) + ", but the line is"
		default:
			return "is due at " + printer.Time(byJob) + ", but the line is not"
		}
	}
	return ""
}
