package reads

import (
	"time"

	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// strayPingListedFor is how long a ping for a job that members run is reported: a daily job stays listed.
const strayPingListedFor = int64(25 * time.Hour)

// maxStrayPinged is how many jobs strayPinged returns.
const maxStrayPinged = 100

// strayPinged returns the names of jobs that members run and that were still pinged recently.
func strayPinged(q txn.Query, now int64) (names []string) {
	q.State.JobIndex.StrayPinged.Scan(func(uid uint64) bool {
		j := load.Job(q.KV, uid)
		if now-j.StrayPingNs < strayPingListedFor && !j.Disabled &&
			!q.HidesJob(uid) && !q.State.Definition(q.KV, uid, j.Version).Job.Elsewhere() {
			names = append(names, j.Name)
		}
		return len(names) < maxStrayPinged
	})
	return names
}
