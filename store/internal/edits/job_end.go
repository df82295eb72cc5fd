package edits

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

// staysOver reports whether a job that was over stays so in its next version.
func staysOver(former, next *defs.Definition) bool {
	var settings orrery.ClusterConfig // the defaults, so that the result does not depend on the cluster's settings
	return next.Job.Ephemeral && next.Job.SameWork(former.Job) &&
		next.Job.WithDefaults(settings).SameSchedule(former.Job.WithDefaults(settings))
}
