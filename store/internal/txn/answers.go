package txn

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

// ChangedJob answers a command that changed a job.
func ChangedJob(j *Job) *orrerypb.Answer {
	return &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Changed: true}
}

// RefuseElsewhere refuses to start a job that the cluster does not run.
func RefuseElsewhere(jobs ...*Job) *orrerypb.Answer {
	for _, j := range jobs {
		if defs.RunsElsewhere(j.Def) {
			return apply.Refuse(orrery.Conflict,
				"job %q runs elsewhere and only reports here: start it on its machine, or give it another executor",
				j.Name)
		}
	}
	return nil
}

// CreatedExecution answers a command that created an execution.
func CreatedExecution(j *Job, x *Execution) *orrerypb.Answer {
	answer := ChangedJob(j)
	answer.Execution = x.Id
	return answer
}

// ChangedExecution answers a command that changed an execution, or created a repair.
func ChangedExecution(x *Execution) *orrerypb.Answer {
	return &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id, Changed: true}
}
