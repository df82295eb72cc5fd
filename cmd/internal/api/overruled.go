package api

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// overruled warns of values that have no effect. The usual default of an enumeration is stored like an absent key, so
// it gives way where the default is another. w is the result of [Job.ToDomain].
func (j *Job) overruled(w job.Job, cfg job.ClusterConfig) (all []string) {
	if j.Targets != "" && w.Placement(cfg).Targets != w.Targets {
		all = append(all, "targets: one is ignored with Dkron's placement, which runs on all matching members; "+
			"set compat: none, or give a tag the count 1")
	}
	if j.Retry != nil && j.Retry.Node != "" && w.WithDefaults(cfg).Retry.Node != w.Retry.Node {
		all = append(all, "retry.node: any is ignored with compat dkron, which retries on the same member; "+
			"set compat: none")
	}
	if j.DST != nil && *j.DST != (DST{}) && w.ScheduleSpec(cfg, time.Time{}).DST != w.DST {
		all = append(all, "dst: is ignored with compat dkron, which has gap skip and repeat both; set compat: none")
	}
	if j.Misfire == schedule.MisfireOnce.String() && w.WithDefaults(cfg).Misfire != w.Misfire {
		all = append(all, "misfire: once is ignored for a job that runs elsewhere; leave it out")
	}
	return all
}
