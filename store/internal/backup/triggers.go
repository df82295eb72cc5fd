package backup

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A restore cannot list the files, messages and calls that have come since the backup. It deals with them by job.

// settleTriggers has the files and messages held that arrived before the restore, unless their job has lived through
// that time in this cluster, and so knows their keys.
func (c backupTransaction) settleTriggers() {
	var uids []uint64
	c.KV.Scan(records.Watches.Prefix, "", func(key, _ string) bool {
		uids = append(uids, records.Watches.Owner(key))
		return true
	})
	for _, uid := range slices.Compact(uids) {
		j := c.Job(uid)
		if c.sawAll() && c.as.Work.isSame(c.KV, j.JobState) {
			j.DoubtUntilNs = max(j.DoubtUntilNs, c.as.Work.jobs[uid].doubtUntil)
		} else {
			j.DoubtUntilNs = c.At
			effect := pick.If(c.holdsDoubtful(), restore.Hold, restore.Run)
			c.plan.Add(restore.Change{Effect: effect, Kind: restore.KindTrigger}, j.Name)
		}
		if !c.holdsDoubtful() {
			j.DoubtUntilNs = 0
		}
		c.SaveJob(j)
	}
}

// nameLostCalls names the jobs with a webhook, unless the replaced state has seen all calls. The audit log has none, so
// only those whose runs have ended are known.
func (c backupTransaction) nameLostCalls() {
	if c.sawAll() {
		return
	}
	var jobs []string
	for _, uid := range records.AllIDs(c.KV, records.SecretUsers.Prefix) {
		if j := c.Job(uid); j != nil && !j.Deleted && len(j.Def.Job.CallSecrets()) > 0 {
			jobs = append(jobs, j.Name)
		}
	}
	slices.Sort(jobs)
	for _, name := range slices.Compact(jobs) {
		c.plan.Add(restore.Change{Effect: restore.Drop, Kind: restore.KindTrigger, Reason: restore.Since}, name)
	}
}
