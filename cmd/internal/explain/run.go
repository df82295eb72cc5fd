package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ask returns the state's response, or nil if there is none: the explanation is correct without it.
func (c Cluster) ask(request *orrerypb.Request) *orrerypb.Response {
	if c.Ask == nil {
		return nil
	}
	response, _ := c.Ask(request)
	return response
}

// aboutOrigin returns sentences, with a leading space, on the booking or repair behind an execution, and on its own repair.
func aboutOrigin(r *orrerypb.ExecutionRecord) (text string) {
	by, member := "", cmp.Or(r.GetPrefers(), strings.Join(r.GetMembers(), ", "))
	if who := r.GetAuthor().GetWho(); who != "" && who != api.Anonymous {
		by = " by " + who
	}
	switch {
	case r.GetRepairs() != 0:
		text = fmt.Sprintf(" It is a repair of execution %d%s.", r.GetRepairs(), by)
	case r.GetSource() != "" && member != "":
		text = fmt.Sprintf(" It was started by %s on %s.", r.GetSource(), member)
	case r.GetSource() != "":
		text = fmt.Sprintf(" It was started by %s, with the key %s.", r.GetSource(), r.GetBooking())
	case r.GetBooking() != "":
		text = fmt.Sprintf(" It was booked%s, with the key %s.", by, r.GetBooking())
	}
	if r.GetRepairedBy() != 0 {
		text += fmt.Sprintf(" Execution %d is its repair.", r.GetRepairedBy())
	}
	return text
}

// aboutValues returns sentences, with a leading space, on the parameters of an execution and where they came from.
func (c Cluster) aboutValues(r *orrerypb.ExecutionRecord) (text string) {
	var values []string
	for _, v := range c.ask(&orrerypb.Request{Body: &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: r.GetId()}}}).GetValues() {
		values = append(values, orrery.Value{
			Name: v.GetName(), Text: v.GetValue(), Secret: v.GetSecret(),
			Source: orrery.ValueSource(v.GetSource()), Job: v.GetJob(), Execution: orrery.ExecutionID(v.GetExecution()),
		}.String())
	}
	if values != nil {
		text = " It has " + strings.Join(values, ", ") + "."
	}
	for _, p := range r.GetParents() {
		if left := p.GetLeftOut(); len(left) > 0 {
			text += fmt.Sprintf(" The results of %s lack %s: they would exceed %d bytes.", p.GetJob(), firstOf(left, len(left)), orrery.MaxValueBytes)
		}
	}
	return text
}

// aboutResources says which resources of the cluster a waiting execution lacks, or is in line for, or returns "".
func (c Cluster) aboutResources(r *orrerypb.ExecutionRecord, job orrery.Job) string {
	if !r.GetReady() || api.StateOf(r) != "queued" || len(job.Uses) == 0 {
		return ""
	}
	request := &orrerypb.ResourceUseRequest{Names: slices.Sorted(maps.Keys(job.Uses)), Execution: r.GetId()}
	var sentences []string
	for _, use := range c.ask(&orrerypb.Request{Body: &orrerypb.Request_ResourceUse{ResourceUse: request}}).GetResources() {
		need, holders := job.Uses[use.GetName()], []string{}
		if !use.GetCluster() || use.GetUsed()+need <= use.GetCapacity() && use.GetPosition() <= 1 {
			continue
		}
		for _, h := range use.GetHolders() {
			holders = append(holders, fmt.Sprintf("%s %d", h.GetJob(), h.GetExecution()))
		}
		text := fmt.Sprintf("It is waiting for %d of %s: %d of %d are in use", need, use.GetName(), use.GetUsed(), use.GetCapacity())
		if len(holders) > 0 {
			text += ", by " + firstOf(holders, int(use.GetHolding()))
		}
		if need > use.GetCapacity() {
			text += "; it cannot start until the capacity is raised"
		} else if use.GetPosition() > 0 {
			text += fmt.Sprintf("; it is number %d in line", use.GetPosition())
		}
		sentences = append(sentences, text+".")
	}
	return strings.Join(sentences, " ")
}

// aboutHeldBookings says, with a leading space, why the first booking of a job waits past its time, or returns "".
func (c Cluster) aboutHeldBookings(v *orrerypb.JobView) string {
	switch {
	case wire.Time(v.GetState().GetBookedNs()).After(c.Now):
		return ""
	case v.GetState().GetDisabled():
		return " They wait until the job is enabled."
	case c.Paused:
		return " They wait until the schedule is resumed."
	}
	return cmp.Or(aboutPause(c.Pauses, wire.ToJob(v.GetRecord().GetJob()), c.Now), " They start as earlier runs of the job make room.")
}

// maxNamed is how many of a list a sentence names.
const maxNamed = 3

// firstOf names the first of a list that has n elements in all.
func firstOf(names []string, n int) string {
	if n <= maxNamed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), n-maxNamed)
}
