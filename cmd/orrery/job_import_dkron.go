//go:build !wasip1

package main

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
)

func importDkronCommand() *cobra.Command {
	var zone string
	cmd := importer(&cobra.Command{
		Use:   "dkron FILE",
		Short: "Convert an export of Dkron to jobs",
		Long: "Convert an export of Dkron's jobs to definitions that do here what they did there. The export is the\n" +
			"answer of Dkron's /v1/jobs. Definitions go to stdout; what differs for which job goes to stderr.\n" +
			"FILE can be - for stdin.",
		Example: "  curl http://dkron:8080/v1/jobs | orrery job import dkron - > jobs.yml",
		Args:    args(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*imported, error) {
		text, err := readAll(cmd.InOrStdin(), paths[0], maxDefinitions)
		if err != nil {
			return nil, err
		}
		return readDkron(text, zone)
	})
	cmd.Flags().StringVar(&zone, "timezone", "", "time zone of Dkron's servers, for jobs that set none (default: the cluster's)")
	return cmd
}

// readDkron converts jobs of Dkron. Jobs that would do something else here get compat: dkron.
func readDkron(text []byte, zone string) (*imported, error) {
	var jobs []api.Job
	unknown, err := definition.Decode(text, &jobs)
	if err != nil {
		return nil, err
	}
	found := &imported{apply: restoreEach}
	if len(unknown) > 0 {
		found.decide("fields without a meaning here are left out: %s", strings.Join(unknown, ", "))
	}
	about := notes{}
	for _, job := range jobs {
		about.convert(&job, zone)
		words, err := job.ToDomain(orrery.ClusterConfig{Compat: orrery.CompatDkron})
		if err != nil {
			found.decide("job %q is left out: %v", job.Name, err)
			found.lost++
			about.drop(job.Name)
			continue
		}
		if about.compare(words) {
			job.Compat = orrery.CompatDkron.String()
		}
		about.look(words)
		found.jobs = append(found.jobs, job)
	}
	about.findRings(found.jobs)
	about.tell(found)
	return found, nil
}

// restoreEach creates jobs with their counters. One that is refused does not keep the others from being
// created, and an executor that no member offers yet is no reason to refuse it.
func restoreEach(cmd *cobra.Command, c *client.Client, jobs []api.Job) error {
	lines, err := c.Restore(cmd.Context(), jobs)
	failed := 0
	for _, line := range lines {
		fmt.Fprintln(cmd.OutOrStdout(), plain(line))
		if strings.HasPrefix(line, "fail ") {
			failed++
		}
	}
	if failed > 0 {
		err = exits{exitFailed, fmt.Errorf("%d refused (see above), all others created", failed)}
	}
	return err
}

// notes are remarks about jobs, with the names of those that they concern.
type notes map[string][]string

func (n notes) add(remark, job string) { n[remark] = append(n[remark], job) }

// drop removes a job from all remarks.
func (n notes) drop(job string) {
	for remark, jobs := range n {
		if n[remark] = slices.DeleteFunc(jobs, func(name string) bool { return name == job }); len(n[remark]) == 0 {
			delete(n, remark)
		}
	}
}

// The remarks, in the order in which they are printed. The first are about what compat: dkron keeps.
const (
	everywhere = "run on every member that matches their tags, as no tag has a number"
	drawn      = "keep the values that Dkron derives from their names for ~"
	split      = "run a command without a shell, split by Dkron's rules: \\t is a tab, and everything from the first ; & | < > on is dropped"
	leftover   = "leave processes behind, which keep running"
	anyAnswer  = "succeed whatever an HTTP server answers"
	redirected = "follow a 301 or 302 answer to their POST with a GET"
	retried    = "retry on the same member; a success after a retry is partially_failed, and starts no jobs that depend on it"
	forgiven   = "have options that Dkron ignores"
	quotes     = "have variables whose quotes are part of their values"
	unmailed   = "have an owner_email that is not a list of addresses, and send no mail"

	alreadyRan  = "have run, and would run again within their grace: @after became @at"
	neverDue    = "were never due: their schedule became @manually"
	shortened   = "ran in whole seconds: their @every was rounded as in Dkron"
	wordZone    = "have a timezone that Dkron ignores with @daily and the like: they run by that of its servers"
	zoneless    = "name no time zone, and Dkron used that of its servers: set it with --timezone"
	ofPlugin    = "need a plugin for their executor on a member, such as the one that Dkron had"
	processedBy = "have a processor that needs a plugin"
	inRing      = "form a cycle, which is refused: remove one parent_job"
)

var (
	kept  = []string{everywhere, drawn, split, leftover, anyAnswer, redirected, retried, forgiven, quotes, unmailed}
	other = []string{alreadyRan, neverDue, shortened, wordZone, zoneless, ofPlugin, processedBy, inRing}
)

// tell adds the remarks to the output.
func (n notes) tell(found *imported) {
	list := func(remarks []string, format string) {
		for _, remark := range remarks {
			if jobs := n[remark]; jobs != nil {
				found.decide(format, remark, strings.Join(jobs, ", "))
			}
		}
	}
	if slices.ContainsFunc(kept, func(remark string) bool { return n[remark] != nil }) {
		found.decide("compat: dkron keeps what these do there, and what docs/dkron.md lists; remove it from a job to use Orrery's rules. With it, they")
		list(kept, "  %s: %s")
	}
	list(other, "these %s: %s")
}

// compare notes where a job would do something else without compat: dkron, and reports whether it would.
// Only rare cases do not count: times in the hours in which clocks change.
func (n notes) compare(job orrery.Job) (differs bool) {
	job.Compat = orrery.CompatNone
	ours := job.WithDefaults(orrery.ClusterConfig{})
	job.Compat = orrery.CompatDkron
	theirs := job.WithDefaults(orrery.ClusterConfig{})
	note := func(is bool, remark string) {
		if is {
			n.add(remark, job.Name)
			differs = true
		}
	}
	command := job.ExecutorConfig["command"]
	shell := job.Executor == orrery.ExecutorShell && theirs.ExecutorConfig["shell"] != "false"
	note(theirs.Placement(orrery.ClusterConfig{}).Targets != ours.Placement(orrery.ClusterConfig{}).Targets, everywhere)
	note(strings.Contains(job.Schedule, "~") && !strings.HasPrefix(job.Schedule, "@"), drawn)
	note(job.Executor == orrery.ExecutorShell && !shell && !sameWords(command, theirs.ExecutorConfig["command"]), split)
	note(shell && inBackground.MatchString(command), leftover)
	note(job.Executor == orrery.ExecutorHTTP && job.ExecutorConfig["expectCode"] == "", anyAnswer)
	note(job.Executor == orrery.ExecutorHTTP && strings.EqualFold(job.ExecutorConfig["method"], http.MethodPost), redirected)
	note(job.Retry.Max > 0, retried)
	note(job.Executor == orrery.ExecutorShell && theirs.ExecutorConfig["env"] != job.ExecutorConfig["env"], quotes)
	_, invalid := orrery.MailAddresses(job.OwnerEmail)
	note(invalid != nil, unmailed)
	job.Compat = orrery.CompatNone
	note(job.CheckOptions() != nil, forgiven)
	return differs
}

// inBackground matches the operator that starts a process in the background.
var inBackground = regexp.MustCompile(`[^&>|<]&([^&>\d]|$)`)

// sameWords reports whether a command, which names no shell, has the same arguments here as another has.
func sameWords(command, theirs string) bool {
	if _, inShell := orrery.NeedsShell(command); inShell {
		return false
	}
	ours, err := shellquote.Split(command)
	words, _ := shellquote.Split(theirs)
	return err == nil && slices.Equal(ours, words)
}

// look notes what a job needs here that the import cannot give it.
func (n notes) look(job orrery.Job) {
	if set, ok := orrery.ExecutorOptions(job.Executor); !ok || set.Later || set.Plugin {
		n.add(ofPlugin, job.Name)
	}
	for name := range job.Processors {
		if set, ok := orrery.ProcessorOptions(name); !ok || set.Later {
			n.add(processedBy, job.Name)
			break
		}
	}
}

// convert rewrites a schedule that means something else here, or is refused.
func (n notes) convert(job *api.Job, zone string) {
	if job.ParentJob != "" {
		return // its schedule is ignored, as in Dkron
	}
	word, argument, _ := strings.Cut(job.Schedule, " ")
	switch {
	case word == "@after" && ranSince(job, argument):
		at, _, _ := strings.Cut(argument, " ")
		job.Schedule = "@at " + at
		n.add(alreadyRan, job.Name)
	case word == "@every":
		if every, err := time.ParseDuration(argument); err == nil && every%time.Second != 0 {
			job.Schedule = "@every " + max(every.Truncate(time.Second), time.Second).String()
			n.add(shortened, job.Name)
		}
	case strings.HasPrefix(word, "@"):
		n.place(job, zone)
	default:
		n.fields(job)
		n.place(job, zone)
	}
}

// ranSince reports whether a job has run since the time that begins an @after.
func ranSince(job *api.Job, argument string) bool {
	text, _, _ := strings.Cut(argument, " ")
	at, err := time.Parse(time.RFC3339, text)
	return err == nil && (!job.LastSuccess.Before(at) || !job.LastError.Before(at))
}

// fields rewrites what Dkron accepts in fields and this scheduler refuses.
func (n notes) fields(job *api.Job) {
	fields := strings.Fields(job.Schedule)
	const day, weekday = 3, 5
	if len(fields) != weekday+1 {
		return // it is not of Dkron, or names its zone
	}
	for i := range fields {
		if i != day && i != weekday && strings.HasPrefix(fields[i], "?") {
			fields[i] = "*" + fields[i][1:]
			job.Schedule = strings.Join(fields, " ")
		}
	}
	if _, err := orrery.ParseSchedule(orrery.ScheduleSpec{Text: job.Schedule, Compat: orrery.CompatDkron}); err != nil && strings.Contains(err.Error(), "never due") {
		job.Schedule = "@manually"
		n.add(neverDue, job.Name)
	}
}

// place sets the time zone by which Dkron read a schedule.
func (n notes) place(job *api.Job, zone string) {
	word := strings.HasPrefix(job.Schedule, "@")
	switch {
	case !readsClock(job.Schedule):
		return
	case word && job.Timezone != "":
		n.add(wordZone, job.Name)
	case job.Timezone != "":
		return
	}
	job.Timezone = ""
	switch {
	case zone == "":
		n.add(zoneless, job.Name)
	case word:
		job.Schedule = "CRON_TZ=" + zone + " " + job.Schedule
	default:
		job.Timezone = zone
	}
}

// readsClock reports whether a schedule depends on a time zone that it does not name.
func readsClock(schedule string) bool {
	word, _, _ := strings.Cut(schedule, " ")
	return !slices.Contains([]string{"@every", "@at", "@after", "@manually", "@reboot"}, word) && !strings.Contains(schedule, "TZ=")
}

// findRings notes the jobs that are their own ancestors.
func (n notes) findRings(jobs []api.Job) {
	parents := map[string][]string{}
	for _, job := range jobs {
		if parent := job.ParentJob; parent != "" {
			parents[job.Name] = []string{parent}
		}
	}
	for _, job := range jobs {
		if orrery.FindCycle(job.Name, func(name string) []string { return parents[name] }) != nil {
			n.add(inRing, job.Name)
		}
	}
}
