package explain

import (
	"fmt"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// aboutLeftOut returns sentences, with a leading space, on the members that a run has left out, or "".
func aboutLeftOut(r *orrerypb.ExecutionRecord, job orrery.Job) string {
	if len(r.GetAbsent()) == 0 {
		return ""
	}
	command := fmt.Sprintf("orrery job run %s --item %s", r.GetJobName(), r.GetAbsent()[0])
	if r.GetDate() != 0 {
		command += " --date " + orrery.Date(r.GetDate()).String()
	}
	text := fmt.Sprintf(" It %s: away, drained, paused or too old for the job. To run it on one that is back: %s.",
		api.DescribeLeftOut(r), command)
	if len(job.Params) > 0 {
		text += " That is a new run, so give it its values with -p."
	}
	return text
}
