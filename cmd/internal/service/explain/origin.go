package explain

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// aboutOrigin returns sentences, with a leading space, on who or what started an execution, and on its own repair.
func aboutOrigin(r *orrerypb.ExecutionRecord) (text string) {
	by, member := "", cmp.Or(r.GetPrefers(), strings.Join(r.GetMembers(), ", "))
	if who := api.FromExecution(r)[0].StartedBy(); who != "" {
		by = " by " + who
	}
	switch {
	case r.GetFollowUp():
		text = fmt.Sprintf(" It continues %s with the items that were repaired in the upstream job.",
			formatExecution(r.GetRepairs()))
	case r.GetCompletes():
		text = fmt.Sprintf(" It was started%s to complete %s, so no job runs after it.",
			by, formatExecution(r.GetRepairs()))
	case r.GetRedoes():
		text = fmt.Sprintf(" It was started%s to redo %s and the jobs after it.", by, formatExecution(r.GetRepairs()))
	case r.GetRepairs() != 0:
		text = fmt.Sprintf(" It is a repair of %s%s.", formatExecution(r.GetRepairs()), by)
	case r.GetSource() != "" && member != "":
		text = fmt.Sprintf(" It was started%s on %s.", by, member)
	case r.GetSource() != "":
		text = fmt.Sprintf(" It was started%s, with the booking key %s.", by, r.GetBooking())
	case r.GetBooking() != "":
		text = fmt.Sprintf(" It was booked%s, with the key %s.", by, r.GetBooking())
	case by != "":
		text = fmt.Sprintf(" It was started%s.", by)
	}
	if r.GetDismissed() {
		text += " Its work was dismissed."
	}
	if r.GetDoneBy() != 0 {
		text += fmt.Sprintf(" Execution %d has done its work since.", r.GetDoneBy())
	}
	if r.GetRepairedBy() != 0 {
		text += fmt.Sprintf(" Execution %d is its repair.", r.GetRepairedBy())
	}
	return text
}

// aboutValues returns sentences, with a leading space, on the parameters of an execution and where they came from.
func (c Cluster) aboutValues(r *orrerypb.ExecutionRecord) (text string) {
	var values []string
	stored, _ := c.State.Values(r.GetId()) // the explanation is correct without them
	for _, v := range stored {
		values = append(values, job.Value{
			Name: v.GetName(), Text: v.GetValue(), Secret: v.GetSecret(),
			Source: job.ValueSource(v.GetSource()), Job: v.GetJob(), Execution: execution.ID(v.GetExecution()),
		}.String())
	}
	if values != nil {
		text = " It has " + strings.Join(values, ", ") + "."
	}
	for _, p := range r.GetParents() {
		if left := p.GetLeftOut(); len(left) > 0 && !c.readsRows(r, p) {
			text += fmt.Sprintf(" The results of %s lack %s: they would exceed %d bytes.",
				p.GetJob(), firstOf(left, len(left)), job.MaxValueBytes)
		}
	}
	return text
}

// readsRows reports whether an execution gets the results of a parent item by item, so that their total is no limit.
func (c Cluster) readsRows(r *orrerypb.ExecutionRecord, parent *orrerypb.Parent) bool {
	view, _ := c.State.Job(r.GetJobName()) // without it, the limit is mentioned
	j := JobThen(view, r)
	hasFile := (job.ReadsFiles(&j) && len(j.Params) == 0) || job.NamesItemsFile(j.ExecutorConfig)
	return parent.GetFannedOut() && (job.Followed(&j) == parent.GetJob() || hasFile)
}

// aboutLateBookings says, with a leading space, why the first booking of a job waits past its time, or returns "".
func (c Cluster) aboutLateBookings(v *orrerypb.JobView) string {
	switch {
	case wire.Time(v.GetState().GetBookedNs()).After(c.Now):
		return ""
	case v.GetState().GetDisabled():
		return " They wait until the job is enabled."
	case c.Paused:
		return " They wait until the schedule is resumed."
	}
	return cmp.Or(
		aboutPause(c.Pauses, wire.ToJob(v.GetRecord().GetJob()), c.Now),
		" They start when earlier executions of the job have ended.",
	)
}
