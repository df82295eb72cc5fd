package importcmd

import (
	"cmp"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func healthchecksCommand() *cobra.Command {
	return withImport(&cobra.Command{
		Use:   "healthchecks FILE",
		Short: "Convert the checks of Healthchecks to jobs that run elsewhere",
		Long: "Convert checks to jobs with the executor elsewhere, which accept the same pings. FILE is the response of\n" +
			"Healthchecks' /api/v3/checks/, or - for stdin. Definitions go to stdout; notes on differences go to stderr.",
		Example: "  orrery job import healthchecks checks.json --keys orrery > jobs.yml",
		Args:    command.CheckArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*conversion, error) {
		data, err := filearg.ReadText(cmd.InOrStdin(), paths[0], definitions.MaxFileSize)
		if err != nil {
			return nil, err
		}
		var list struct {
			Checks []healthcheck `json:"checks"`
		}
		if _, err := definition.Decode(data, &list); err != nil {
			// Unknown fields are not reported, because most fields of a check are its state and not its definition.
			return nil, fmt.Errorf("%s: %w", filearg.Name(paths[0]), err)
		}
		if list.Checks == nil {
			return nil, check.Invalidf(`%s: expected {"checks": […]}, the response of /api/v3/checks/`,
				filearg.Name(paths[0]))
		}
		return convertChecks(list.Checks), nil
	})
}

// healthcheck is a check in the management API of Healthchecks.
type healthcheck struct {
	Name     string `json:"name"`
	Slug     string `json:"slug"`
	Tags     string `json:"tags"` // separated by spaces
	Desc     string `json:"desc"`
	Status   string `json:"status"`
	UUID     string `json:"uuid"`       // only newer releases of Healthchecks send it
	URL      string `json:"update_url"` // ends in the UUID; a read-only API key gets neither field
	Channels string `json:"channels"`
	Grace    int32  `json:"grace"`   // seconds
	Timeout  int32  `json:"timeout"` // period in seconds, if there is no schedule
	Schedule string `json:"schedule"`
	Zone     string `json:"tz"`

	Methods      string `json:"methods"` // if "POST", pings with other methods are ignored
	ManualResume bool   `json:"manual_resume"`

	// Healthchecks can classify a ping as a start, a success or a failure by keywords. The three booleans say where it
	// searches for them.
	StartWords   string `json:"start_kw"`
	SuccessWords string `json:"success_kw"`
	FailureWords string `json:"failure_kw"`
	InBody       bool   `json:"filter_http_body"`
	InMail       bool   `json:"filter_body"`
	InSubject    bool   `json:"filter_subject"`
	Subject      string `json:"subject"` // with SubjectFail, the keywords in older releases of Healthchecks
	SubjectFail  string `json:"subject_fail"`
}

func convertChecks(checks []healthcheck) *conversion {
	found, taken := &conversion{apply: applyAll, ownedFields: checkFields, replace: replaceByCheck}, map[string]bool{}
	var periodic, withoutUUID, notified []string
	for _, c := range checks {
		j := c.job()
		for name, n := j.Name, 2; taken[j.Name]; n++ {
			j.Name = fmt.Sprintf("%s-%d", name, n)
		}
		domain, err := j.ToDomain(job.ClusterConfig{})
		if err != nil {
			found.note("check %q is skipped: %v", cmp.Or(c.Name, j.Name), err)
			found.skipped++
			continue
		}
		taken[j.Name] = true
		found.jobs = append(found.jobs, j)
		if c.Slug != "" && c.Slug != j.Name {
			found.note("check %q becomes %s: change its slug in the URLs that ping it", c.Name, j.Name)
		}
		for _, text := range c.differences(domain) {
			found.note("check %q: %s", cmp.Or(c.Name, j.Name), text)
		}
		if c.Schedule == "" {
			periodic = append(periodic, j.Name)
		}
		if j.ExecutorConfig == nil {
			withoutUUID = append(withoutUUID, j.Name)
		}
		if c.Channels != "" {
			notified = append(notified, j.Name)
		}
	}
	if len(periodic) > 0 {
		found.note("missing pings of %s are noticed only after one to two times the sum of period and grace time: "+
			"to notice them sooner, give the jobs their real schedules", joinFirst(periodic))
	}
	if len(withoutUUID) > 0 {
		found.note("no UUID is known for %s: to keep ping URLs with a UUID working, "+
			"list the checks with a read-write API key",
			joinFirst(withoutUUID))
	}
	if len(notified) > 0 {
		found.note("integrations are not imported: set notify on the servers, or in the jobs %s", joinFirst(notified))
	}
	return found
}

// job converts a check to a job. A check has a single grace time, which becomes both the job's deadline for starting
// and its deadline for finishing.
func (c healthcheck) job() api.Job {
	grace := time.Duration(c.Grace) * time.Second
	job := api.Job{
		Name:          cmp.Or(c.Slug, crontab.Sanitize(strings.ToLower(c.Name))),
		Description:   c.Desc,
		Disabled:      c.Status == "paused",
		Schedule:      c.Schedule,
		Timezone:      c.Zone,
		Executor:      option.ExecutorElsewhere,
		StartDeadline: api.Duration(grace),
		Deadline:      api.Duration(grace),
	}
	if c.Name != job.Name {
		job.DisplayName = c.Name
	}
	if c.Schedule == "" && c.Timeout != 0 {
		// The check counts as up while its pings are at most period plus grace apart. With any shorter interval, the
		// job could miss a ping although the check is up.
		silence := time.Duration(c.Timeout)*time.Second + grace
		job.Schedule, job.StartDeadline = "@every "+text.FormatDuration(silence), api.Duration(silence)
	}
	if c.Tags != "" {
		job.Metadata = map[string]string{"tags": c.Tags}
	}
	if c.UUID != "" || c.URL != "" {
		job.ExecutorConfig = map[string]string{"uuid": cmp.Or(c.UUID, path.Base(c.URL))}
		api.Origin{Source: "healthchecks/" + api.Fingerprint(job.ExecutorConfig["uuid"])}.SetIn(&job)
	}
	return job
}

// replaceByCheck refuses to turn a job that members run into one that is only watched: nothing would run it any more.
func replaceByCheck(job, stored *api.Job) error {
	if stored.Executor != option.ExecutorElsewhere {
		return check.Errorf(check.Conflict,
			"nothing is applied: the job %s already exists, "+
				"and members would stop running it if the check replaced it: rename that job, or leave the check out",
			job.Name)
	}
	return nil
}

// checkFields lists the fields of a job that a check of Healthchecks can express. See [conversion.ownedFields].
var checkFields = strings.Fields(`displayname timezone schedule disabled metadata.tags executor start_deadline
	deadline`)

// differences returns a note for each behaviour of the check that the converted job does not have.
func (c healthcheck) differences(j job.Job) (all []string) {
	note := func(differs bool, format string, args ...any) {
		if differs {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	words := strings.Join(distinct([]string{c.StartWords, c.SuccessWords, c.FailureWords}), ",")
	note(c.InBody, "its keywords %q are not searched, so a ping is a success whatever its body says: end the URL with the exit code, /fail or /start", words)
	note(
		c.InMail || c.InSubject || c.Subject+c.SubjectFail != "",
		"it filters emails, and pings by email are not supported: send them by HTTP, with the exit code at the end of the URL",
	)
	note(c.Methods == http.MethodPost, "Healthchecks accepts only POST for it, "+
		"whereas Orrery also counts GET and HEAD as pings: keep its URL away from link previews and mail scanners")
	note(c.Status == "paused" && !c.ManualResume, "in Healthchecks a ping ends its pause, "+
		"but in Orrery the job stays disabled: run orrery job enable %s",
		j.Name)
	note(
		c.Status == "new",
		"it was never pinged, so Healthchecks does not alert; Orrery reports the job as missed until its pings begin",
	)
	if gap := shortestGap(j); c.Schedule != "" && gap < j.StartDeadline {
		note(true, "its grace time is %s, but Orrery counts a ping as missed at the next due time, "+
			"after as little as %s: if pings can be later than that, give the job a longer @every as its schedule",
			text.FormatDuration(j.StartDeadline), text.FormatDuration(gap))
	}
	return all
}

// shortestGap returns the shortest interval between the next due times of a valid job, but at most the job's
// StartDeadline.
func shortestGap(j job.Job) time.Duration {
	const dueTimes = 100 // covers more than an hour, even of a job that is due every minute
	gap, now := j.StartDeadline, time.Now()
	s, err := schedule.Parse(j.ScheduleSpec(job.ClusterConfig{}, now))
	if err != nil {
		return gap
	}
	for due, n := s.Next(now), 0; n < dueTimes && !due.IsZero(); n++ {
		next := s.Next(due)
		if !next.IsZero() {
			gap = min(gap, next.Sub(due))
		}
		due = next
	}
	return gap
}
