package importcmd

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func dkronCommand() *cobra.Command {
	var zone string
	cmd := withImport(&cobra.Command{
		Use:   "dkron FILE",
		Short: "Convert a Dkron export to jobs",
		Long: "Convert Dkron's jobs to definitions with the same behaviour. FILE is the response of Dkron's /v1/jobs,\n" +
			"or - for stdin. Definitions go to stdout; notes on differences go to stderr.",
		Example: "  curl http://dkron:8080/v1/jobs | orrery job import dkron - --keys orrery > jobs.yml",
		Args:    command.CheckArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*conversion, error) {
		text, err := filearg.ReadText(cmd.InOrStdin(), paths[0], definitions.MaxFileSize)
		if err != nil {
			return nil, err
		}
		return readDkron(text, zone)
	})
	cmd.Flags().StringVar(
		&zone, "timezone", "", "time zone of Dkron's servers, for jobs that set none (default: the cluster's)",
	)
	return cmd
}

// dkronFields lists the fields of a job that Dkron has. See [conversion.ownedFields].
var dkronFields = strings.Fields(`displayname timezone schedule owner owner_email disabled tags metadata retries
	parent_job processors concurrency executor executor_config ephemeral expires_at starts_at`)

// readDkron converts the JSON list of Dkron's jobs. A job that would behave differently under Orrery's rules gets
// `compat: dkron`. zone is the time zone of Dkron's servers, or "" if it is unknown.
func readDkron(text []byte, zone string) (*conversion, error) {
	var jobs []api.Job
	unknown, err := definition.Decode(text, &jobs)
	if err != nil {
		return nil, err
	}
	found := &conversion{apply: restoreEach, ownedFields: dkronFields, replace: replaceByDkronJob}
	if len(unknown) > 0 {
		found.note("unknown fields are ignored: %s", strings.Join(unknown, ", "))
	}
	notes := remarks{}
	for _, j := range jobs {
		notes.convert(&j, zone)
		if j.Executor == option.ExecutorKubernetes { // in Dkron it is a plugin, and not the built-in executor
			j.Executor = option.PluginKubernetes
		}
		domain, err := j.ToDomain(job.ClusterConfig{Compat: schedule.CompatDkron})
		if err != nil {
			found.note("job %q is skipped: %v", j.Name, err)
			found.skipped++
			notes.drop(j.Name)
			continue
		}
		if notes.compare(domain) {
			j.Compat = schedule.CompatDkron.String()
		}
		notes.checkPlugins(domain)
		found.jobs = append(found.jobs, j)
	}
	notes.findCycles(found.jobs)
	notes.addTo(found)
	return found, nil
}

// replaceByDkronJob refuses to replace a job that was imported from something other than Dkron.
func replaceByDkronJob(job, stored *api.Job) error {
	if origin := api.OriginOf(stored.Metadata); origin != api.OriginOf(job.Metadata) {
		return check.Errorf(check.Conflict, "nothing is applied: job %s was imported from %s: rename one of the two",
			job.Name, origin)
	}
	return nil
}

// failedPhrase begins the line for a rejected job in the response of /v1/restore, which has Dkron's format.
const failedPhrase = "fail "

// restoreEach creates the jobs through Dkron's route /v1/restore, which keeps their counts of successes and errors. A
// rejected job does not affect the others, and a job is accepted even if no member offers its executor yet.
func restoreEach(cmd *cobra.Command, c *client.Client, jobs []api.Job) error {
	lines, err := c.Restore(cmd.Context(), jobs)
	failed := 0
	for _, line := range lines {
		fmt.Fprintln(cmd.OutOrStdout(), printer.Plain(line))
		if strings.HasPrefix(line, failedPhrase) {
			failed++
		}
	}
	if failed > 0 {
		err = exit.With(exit.Failed, fmt.Errorf("%d rejected (see above), all others created", failed))
	}
	return err
}

// remarks maps each note about a difference from Dkron to the names of the jobs that the note applies to.
type remarks map[string][]string

func (r remarks) add(remark, job string) { r[remark] = append(r[remark], job) }

// drop removes a job from all remarks.
func (r remarks) drop(job string) {
	for remark, jobs := range r {
		r[remark] = slices.DeleteFunc(jobs, func(name string) bool { return name == job })
		if len(r[remark]) == 0 {
			delete(r, remark)
		}
	}
}

// The texts of the remarks. Each completes the sentence "these jobs …". Those in compatRemarks describe behaviour that
// `compat: dkron` preserves.
const (
	everywhere     = "run on every member that matches their tags, because no tag has a count"
	hashed         = "keep the values that Dkron derives from their names for ~"
	split          = "run a command without a shell, split by Dkron's rules: \\t is a tab, and everything from the first ; & | < > on is dropped"
	leftover       = "leave processes behind, which keep running"
	anyStatus      = "succeed with any HTTP status"
	redirected     = "follow a 301 or 302 response to their POST with a GET"
	retried        = "retry on the same member; a success after a retry is partially_failed, and starts no jobs that depend on it"
	ignoredOptions = "have options that Dkron ignores"
	quotes         = "have variables whose quotes are part of their values"
	unmailed       = "have an owner_email that is not a list of addresses, and send no mail"

	alreadyRan      = "have already run, and would run again within their grace period: @after became @at"
	neverDue        = "were never due: their schedule became @manually"
	shortened       = "ran in whole seconds: their @every was rounded as in Dkron"
	ignoredZone     = "have a timezone that Dkron ignores with @daily and the like: they use the time zone of Dkron's servers"
	zoneless        = "have no time zone, so Dkron used the time zone of its servers: name that zone with --timezone"
	executorPlugin  = "need an executor plugin on a member, such as the one Dkron used"
	processorPlugin = "have a processor that needs a plugin"
	inCycle         = "form a cycle, which is not allowed: remove one parent_job"
)

var (
	compatRemarks = []string{
		everywhere, hashed, split, leftover, anyStatus, redirected, retried, ignoredOptions, quotes, unmailed,
	}
	otherRemarks = []string{
		alreadyRan, neverDue, shortened, ignoredZone, zoneless, executorPlugin, processorPlugin, inCycle,
	}
)

// addTo adds one note to found for each remark that applies to a job.
func (r remarks) addTo(found *conversion) {
	list := func(remarks []string, format string) {
		for _, remark := range remarks {
			if jobs := r[remark]; jobs != nil {
				found.note(format, remark, strings.Join(jobs, ", "))
			}
		}
	}
	if slices.ContainsFunc(compatRemarks, func(remark string) bool { return r[remark] != nil }) {
		found.note("compat: dkron preserves Dkron's behaviour (see docs/dkron.md); remove it from a job to use Orrery's rules. With it, these jobs")
		list(compatRemarks, "  %s: %s")
	}
	list(otherRemarks, "these jobs %s: %s")
}

// compare notes how a job would behave differently without compat: dkron, and reports whether it would. It ignores
// due times during DST changes, which are rare.
func (r remarks) compare(j job.Job) (differs bool) {
	j.Compat = schedule.CompatNone
	ours := j.WithDefaults(job.ClusterConfig{})
	j.Compat = schedule.CompatDkron
	theirs := j.WithDefaults(job.ClusterConfig{})
	note := func(is bool, remark string) {
		if is {
			r.add(remark, j.Name)
			differs = true
		}
	}
	command := j.ExecutorConfig["command"]
	shell := j.Executor == option.ExecutorShell && theirs.ExecutorConfig["shell"] != "false"
	note(theirs.Placement(job.ClusterConfig{}).Targets != ours.Placement(job.ClusterConfig{}).Targets, everywhere)
	note(strings.Contains(j.Schedule, "~") && !strings.HasPrefix(j.Schedule, "@"), hashed)
	note(
		j.Executor == option.ExecutorShell && !shell && !sameArguments(command, theirs.ExecutorConfig["command"]),
		split,
	)
	note(shell && inBackground.MatchString(command), leftover)
	note(j.Executor == option.ExecutorHTTP && j.ExecutorConfig["expectCode"] == "", anyStatus)
	note(
		j.Executor == option.ExecutorHTTP && strings.EqualFold(j.ExecutorConfig["method"], http.MethodPost),
		redirected,
	)
	note(j.Retry.Max > 0, retried)
	note(j.Executor == option.ExecutorShell && theirs.ExecutorConfig["env"] != j.ExecutorConfig["env"], quotes)
	_, invalid := job.MailAddresses(j.OwnerEmail)
	note(invalid != nil, unmailed)
	j.Compat = schedule.CompatNone
	note(j.CheckOptions() != nil, ignoredOptions)
	return differs
}

// inBackground matches the operator that starts a process in the background.
var inBackground = regexp.MustCompile(`[^&>|<]&([^&>\d]|$)`)

// sameArguments reports whether Orrery splits a command without a shell into the same arguments as Dkron. theirs is the
// command as `compat: dkron` rewrites it.
func sameArguments(command, theirs string) bool {
	if _, inShell := option.NeedsShell(command); inShell {
		return false
	}
	ours, err := shellquote.Split(command)
	words, _ := shellquote.Split(theirs)
	return err == nil && slices.Equal(ours, words)
}

// checkPlugins notes the plugins that a job needs.
func (r remarks) checkPlugins(j job.Job) {
	set, ok := option.OfExecutor(j.Executor)
	if !ok || set.Later || set.Plugin {
		r.add(executorPlugin, j.Name)
	}
	for name := range j.Processors {
		if set, ok := option.OfProcessor(name); !ok || set.Later {
			r.add(processorPlugin, j.Name)
			break
		}
	}
}

// convert rewrites the schedule of a Dkron job if Orrery would reject it or read it differently.
func (r remarks) convert(job *api.Job, zone string) {
	if job.ParentJob != "" {
		return // a job with a parent ignores its schedule, as in Dkron
	}
	word, argument, _ := strings.Cut(job.Schedule, " ")
	switch {
	case word == "@after" && ranSince(job, argument):
		at, _, _ := strings.Cut(argument, " ")
		job.Schedule = "@at " + at
		r.add(alreadyRan, job.Name)
	case word == "@every":
		if every, err := time.ParseDuration(argument); err == nil && every%time.Second != 0 {
			job.Schedule = "@every " + max(every.Truncate(time.Second), time.Second).String()
			r.add(shortened, job.Name)
		}
	case strings.HasPrefix(word, "@"):
		r.setZone(job, zone)
	default:
		r.convertFields(job)
		r.setZone(job, zone)
	}
}

// ranSince reports whether a job has run since the start time of its @after schedule.
func ranSince(job *api.Job, argument string) bool {
	text, _, _ := strings.Cut(argument, " ")
	at, err := time.Parse(time.RFC3339, text)
	return err == nil && (!job.LastSuccess.Before(at) || !job.LastError.Before(at))
}

// convertFields rewrites cron fields that Dkron accepts and Orrery rejects.
func (r remarks) convertFields(job *api.Job) {
	fields := strings.Fields(job.Schedule)
	const day, weekday = 3, 5
	if len(fields) != weekday+1 {
		return // the schedule does not have Dkron's six fields, or begins with a time zone
	}
	for i := range fields {
		if i != day && i != weekday && strings.HasPrefix(fields[i], "?") {
			fields[i] = "*" + fields[i][1:]
			job.Schedule = strings.Join(fields, " ")
		}
	}
	if schedule.IsNeverDue(schedule.Spec{Text: job.Schedule, Compat: schedule.CompatDkron}) {
		job.Schedule = "@manually"
		r.add(neverDue, job.Name)
	}
}

// setZone sets the time zone in which Dkron evaluated a schedule.
func (r remarks) setZone(job *api.Job, zone string) {
	word := strings.HasPrefix(job.Schedule, "@")
	switch {
	case !needsZone(job.Schedule):
		return
	case word && job.Timezone != "":
		r.add(ignoredZone, job.Name)
	case job.Timezone != "":
		return
	}
	job.Timezone = ""
	switch {
	case zone == "":
		r.add(zoneless, job.Name)
	case word:
		job.Schedule = "CRON_TZ=" + zone + " " + job.Schedule
	default:
		job.Timezone = zone
	}
}

// needsZone reports whether a schedule depends on a time zone that it does not name.
func needsZone(schedule string) bool {
	word, _, _ := strings.Cut(schedule, " ")
	return !slices.Contains([]string{"@every", "@at", "@after", "@manually", "@reboot"}, word) &&
		!strings.Contains(schedule, "TZ=")
}

// findCycles notes the jobs that are their own ancestors.
func (r remarks) findCycles(jobs []api.Job) {
	parents := map[string][]string{}
	for _, job := range jobs {
		if parent := job.ParentJob; parent != "" {
			parents[job.Name] = []string{parent}
		}
	}
	for _, j := range jobs {
		if job.FindCycle(j.Name, func(name string) []string { return parents[name] }) != nil {
			r.add(inCycle, j.Name)
		}
	}
}
