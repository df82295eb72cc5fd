package concerns

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

// checkSlow adds a concern for the oldest open execution of a job that was reported as slow.
func (in *inspection) checkSlow(uid uint64) {
	j := in.watchedJob(uid)
	if job.News(j.GetTrouble())&job.NewsSlow == 0 {
		return
	}
	for _, id := range load.OpenIDs(in.KV, uid) {
		if watch := load.Execution(in.KV, id).GetWatch(); watch.GetSlow() {
			in.add(j, attention.Slow, watch.SetNs+watch.ForNs, in.now.UnixNano()).Execution = id
			return
		}
	}
}
