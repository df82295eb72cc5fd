package starts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// refuseDisabled refuses a manual run of a disabled job. Dkron only does so if the job has a schedule.
func refuseDisabled(j *txn.Job) *orrerypb.Answer {
	if defs.IsDkronCompatible(j.Def) && j.Disabled && len(j.Def.Job.Needs) == 0 {
		return apply.Refuse(orrery.NotFound, "job %q is disabled; with compat: dkron it must be enabled to run", j.Name)
	}
	return nil
}
