package importcmd

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// keepMail adjusts the job of a line, which replaces a stored job, so that an import does not undo a person's choice of who
// gets which mail. isChosen says that a MAILTO or a flag has named the owner.
func keepMail(job, stored api.Job, isChosen bool) api.Job {
	wasMoved := stored.Executor != option.ExecutorElsewhere && api.OriginOf(stored.Metadata) != api.Origin{}
	if !isChosen && (wasMoved || stored.OwnerEmail != "") {
		job.OwnerEmail = stored.OwnerEmail
	}
	if job.Notify == nil {
		return job
	}
	if job.Executor == option.ExecutorElsewhere {
		job.Notify = cmp.Or(stored.Notify, job.Notify)
		return job
	}
	if wasMoved && (stored.OwnerEmail != "" || job.OwnerEmail == "") {
		job.Notify = stored.Notify
		return job
	}
	job.Notify = new(*cmp.Or(stored.Notify, &api.Notify{}))
	job.Notify.Output = true
	return job
}

// withoutCronMail returns a job without the mail that an import has set up. An import always sets notify.output, so a job
// without it keeps its owner: a person has set that.
func withoutCronMail(job api.Job) api.Job {
	if job.Notify == nil || !job.Notify.Output {
		return job
	}
	job.OwnerEmail = ""
	job.Notify = new(*job.Notify)
	job.Notify.Output = false
	if reflect.ValueOf(*job.Notify).IsZero() {
		job.Notify = nil
	}
	return job
}

// mailNotes says who gets the mail that cron has sent.
func mailNotes(jobs []api.Job) (notes []string) {
	var complete, users, silent []string
	for _, j := range jobs {
		addresses, _ := job.MailAddresses(j.OwnerEmail) // the job is valid
		if addresses == nil || j.Notify == nil || !j.Notify.Output {
			silent = append(silent, j.Name)
			continue
		}
		for _, address := range addresses {
			if strings.Contains(address, "@") {
				complete = append(complete, address)
			} else {
				users = append(users, address)
			}
		}
	}
	if len(complete) > 0 {
		notes = append(notes, "output and failures are mailed to "+joinFirst(distinct(complete))+", if the servers have a mail-host")
	}
	if len(users) > 0 {
		notes = append(notes, "output and failures are mailed to "+joinFirst(distinct(users))+" at the domain of the servers' "+
			"mail-from, if they have a mail-host: to choose a full address, set MAILTO, "+
			"or use --mail-to for lines without MAILTO")
	}
	if len(silent) > 0 {
		notes = append(notes, "no mail is sent with the output of "+joinFirst(silent))
	}
	return notes
}

// mailWarning returns a warning if some jobs have an owner to mail, and the cluster is known to have no mail server.
func mailWarning(ctx context.Context, c *client.Client, jobs []api.Job) string {
	if !slices.ContainsFunc(jobs, func(j api.Job) bool { return j.OwnerEmail != "" }) {
		return ""
	}
	receivers, err := c.Receivers(ctx)
	if err != nil || slices.ContainsFunc(receivers, func(r api.Receiver) bool { return r.Service == "mail" }) {
		return ""
	}
	return "warning: no mail will be sent, because the servers have no mail-host"
}
