package backup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A restore and its preview are the same code, so the plan cannot differ from what happens. Work is named where it is
// settled. All else is found by comparing the subjects that the key spaces declare.

// restorer adapts a backup, in several transactions.
type restorer struct {
	state  *txn.State
	as     Raised
	plan   restore.Plan
	missed map[string]*Missed

	evidence *restore.Evidence // of the archive, and of the cluster if the backup is its own
	named    map[subject]bool  // what the plan has named, with a reason that no comparison would find

	bookings map[bookingID]certainty // of those that wait; the zero value is unknown
	ended    []endedBooking

	droppedSince int64 // the earliest creation of the executions that it has taken out of the history
}

// backupTransaction is one step of a restore.
type backupTransaction struct {
	*txn.Tx
	*restorer
}

// step runs a transaction at the time of the restore.
func (r *restorer) step(do func(c backupTransaction)) {
	r.state.KV.Update(func(t *kv.Tx) {
		c := backupTransaction{txn.New(r.state, t), r}
		c.At = r.as.Floor.UnixNano()
		c.Restoring = true
		do(c)
		c.Flush()
		for _, id := range slices.Sorted(maps.Keys(c.Executions)) {
			if x := c.Executions[id]; x.Gone {
				r.droppedSince = min(r.droppedSince, x.CreatedNs)
			}
		}
	})
}

// name adds a subject to the plan, in place of what a comparison would say about it.
func (r *restorer) name(effect restore.Effect, s subject, reason restore.Reason) {
	r.plan.Add(restore.Change{Effect: effect, Kind: s.kind, Reason: reason}, s.name)
	r.named[s] = true
}

// isOwn reports whether the backup is of the cluster that it replaces, or of one that this has succeeded since. If the
// backup has no id, it is enough that the two have an entry of the audit log or a job in common.
func (r *restorer) isOwn() (own bool) {
	if r.knowsIDs() {
		restored := r.as.Work.meta.GetRestored()
		isFormer := slices.ContainsFunc(restored.GetClusters(), r.isBackupOf)
		return r.isBackupOf(r.as.With.Cluster) || (isFormer && r.state.Meta.LastAtNs <= restored.GetTakenOverNs())
	}
	r.state.KV.View(func(t *kv.Tx) {
		own = slices.ContainsFunc(r.as.Audit, func(row *orrerypb.AuditRecord) bool {
			_, shared := t.Get(records.Audit.Key(row.AtNs, row.Id))
			return shared
		})
		t.Scan(records.Jobs.Prefix, "", func(key, _ string) bool {
			j := load.Job(t, records.LastNumber(key))
			own = own || (r.as.Work.isSame(t, j) && slices.Contains(r.as.Work.jobs[j.Uid].names, j.Name))
			return !own
		})
	})
	return own
}

func (r *restorer) knowsIDs() bool { return r.state.BackupOf != "" && r.as.With.Cluster != "" }

// isBackupOf reports whether the backup names a cluster.
func (r *restorer) isBackupOf(cluster string) bool {
	return clusterid.SameCluster(cluster, r.state.BackupOf)
}

// sawAll reports whether the replaced state has seen all that ran since the backup. A cluster that it was restored
// from may have lived on, as the original of a standby does.
func (r *restorer) sawAll() bool {
	if r.knowsIDs() {
		return r.isBackupOf(r.as.With.Cluster)
	}
	return r.plan.Own && r.as.Work.meta.GetRestored() == nil
}

// subject is the kind and the name of a [records.Subject].
type subject struct{ kind, name string }

// inventory has a hash of the content of each subject of a state, which is not 0.
type inventory map[subject]uint64

func inventoryOf(s *txn.State, t *kv.Tx) inventory {
	all := inventory{}
	for _, space := range records.All() {
		if space.Restore.Subject == nil {
			continue
		}
		t.Scan(space.Prefix, "", func(key, value string) bool {
			found := space.Restore.Subject(t, key, value)
			if found.Kind == restore.KindJob { // the same text can have other rules, which only the state can infer
				j := load.Job(t, records.LastNumber(key))
				found.Content += fmt.Sprint(s.WithInferredRules(t, load.Definition(t, j.Uid, j.Version)).GetJob().GetRules())
			}
			if found.Kind != "" {
				all[subject{found.Kind, found.Name}] = snapshotfile.RecordHash("", found.Content) | 1
			}
			return true
		})
	}
	return all
}

// nameEnabled names the jobs that are disabled in the replaced state, and will run again.
func (c backupTransaction) nameEnabled() {
	for _, uid := range slices.Sorted(maps.Keys(c.as.Work.jobs)) {
		if replaced := c.as.Work.jobs[uid]; replaced.disabled && !replaced.deleted {
			if j := c.JobNamed(replaced.names[0]); j != nil && !j.Disabled {
				c.name(restore.Revert, subject{restore.KindJob, j.Name}, restore.Enabled)
			}
		}
	}
}

// compare names each subject in which the restored state differs from the replaced one, or from the backup.
func (r *restorer) compare(backup inventory) {
	var restored inventory
	r.state.KV.View(func(t *kv.Tx) { restored = inventoryOf(r.state, t) })
	replaced, changes := r.as.Work.subjects, map[subject]restore.Change{}
	for _, subjects := range []inventory{backup, replaced, restored} {
		for s := range subjects {
			if change := changeOf(backup[s], replaced[s], restored[s]); change.Effect != "" && !r.named[s] {
				change.Kind = s.kind
				changes[s] = change
			}
		}
	}
	byName := func(a, b subject) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind)) }
	for _, s := range slices.SortedFunc(maps.Keys(changes), byName) {
		r.plan.Add(changes[s], s.name)
	}
}

// changeOf returns what has happened to a subject, given its hashes in the three inventories. It may be nothing.
func changeOf(backup, replaced, restored uint64) restore.Change {
	switch {
	case restored == 0 && replaced == 0:
		return restore.Change{Effect: restore.Drop, Reason: restore.NotInCluster}
	case restored == 0:
		return restore.Change{Effect: restore.Drop}
	case replaced == 0:
		return restore.Change{Effect: restore.Revive}
	case restored != replaced:
		return restore.Change{Effect: restore.Revert}
	case restored != backup:
		return restore.Change{Effect: restore.Keep}
	}
	return restore.Change{}
}
