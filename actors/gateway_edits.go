package actors

import (
	"slices"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// pendingEdits has the writes of jobs that are proposed and not yet applied, by ref. A run by hand or a backfill that is
// proposed now follows them in the log, although its dates were computed without them.
type pendingEdits map[uint64][]*orrerypb.PutJob

// add notes the jobs that a command writes, if any.
func (p pendingEdits) add(ref uint64, c *orrerypb.Command) {
	if put := c.GetPutJob(); put != nil {
		p[ref] = []*orrerypb.PutJob{put}
	} else if list := c.GetWriteJobs(); list != nil {
		p[ref] = list.GetPuts()
	}
}

// changeDate reports whether one of them gives a run of the job that was read another date.
func (p pendingEdits) changeDate(e jobEdit) bool {
	if e.Definition == nil {
		return false
	}
	changes := func(put *orrerypb.PutJob) bool {
		job := put.GetJob()
		return job.GetName() == e.Job.Name && wire.ToJob(job).DateAt(e.Config, e.at) != e.Job.DateAt(e.Config, e.at)
	}
	for _, puts := range p {
		if slices.ContainsFunc(puts, changes) {
			return true
		}
	}
	return false
}

// writeAny reports whether one of them writes a job with one of some names.
func (p pendingEdits) writeAny(names []string) bool {
	isNamed := func(put *orrerypb.PutJob) bool { return slices.Contains(names, put.GetJob().GetName()) }
	for _, puts := range p {
		if slices.ContainsFunc(puts, isNamed) {
			return true
		}
	}
	return false
}
