package txn

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

// Command is the declaration of one kind of command: who may send it, how it applies, and what the audit log records.
type Command = apply.Row[*Tx]

// ChangedJob returns the answer to a command that has changed a job.
func ChangedJob(j *Job) *orrerypb.Answer {
	return &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Changed: true}
}

// CreatedExecution returns the answer to a command that has created the execution x of a job.
func CreatedExecution(j *Job, x *Execution) *orrerypb.Answer {
	answer := ChangedJob(j)
	answer.Execution = x.Id
	return answer
}

// ChangedExecution returns the answer to a command that has changed the execution x, or has created x as a repair.
func ChangedExecution(x *Execution) *orrerypb.Answer {
	return &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id, Changed: true}
}

// RefuseElsewhere returns a refusal with the code Conflict if any of the jobs runs outside the cluster, and so cannot
// be started by a command. Otherwise it returns nil.
func RefuseElsewhere(jobs ...*Job) *orrerypb.Answer {
	for _, j := range jobs {
		if defs.RunsElsewhere(j.Def) {
			return apply.Refuse(check.Conflict,
				"job %q runs elsewhere and only reports here: start it on its machine, or give it another executor",
				j.Name)
		}
	}
	return nil
}

// CheckJobVersion returns the refusal of a write if the job has changed in the meantime, and otherwise nil. j is the
// job that has the name now, or nil. Two versions must match:
//
//   - want is the version that the client has demanded, or 0 for any. A mismatch is a Conflict for the client.
//   - base is the version from which the leader computed the command. A mismatch makes the command outdated.
func (tx *Tx) CheckJobVersion(name string, j *Job, want uint64, base *orrerypb.JobBase) *orrerypb.Answer {
	var uid, version uint64
	if j != nil {
		uid, version = j.Uid, j.Version
	}
	switch {
	case want != 0 && j == nil:
		return apply.Refuse(check.Conflict, "job %q is gone; the write asked for its version %d", name, want)
	case want != 0 && want != version:
		return apply.Refuse(check.Conflict, "job %q is at version %d; the write asked for version %d",
			name, version, want)
	case base.GetUid() != uid || base.GetVersion() != version:
		return apply.Outdated("job %q changed while it was being written: it is at version %d now", name, version)
	}
	return nil
}
