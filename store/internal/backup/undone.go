package backup

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A restore neither does work nor undoes it. So a cluster that restores its own backup keeps what it knows to be undone.

// undoneWork is what a job of the replaced state has left undone.
type undoneWork struct {
	records   []*orrerypb.Undone
	roots     []uint64 // of the chains in which owed work can still be repaired
	dropped   uint64
	droppedAt int64
	late      bool
	trouble   uint32
	ends      []uint32 // how its recent dates have ended
	doneDate  int32
}

// undoneWorkOf returns nil if a job has no records yet.
func undoneWorkOf(t *kv.Tx, j *orrerypb.JobState) *undoneWork {
	if !j.UndoneKnown {
		return nil
	}
	w := &undoneWork{
		records: owed.AllUndone(t, j), dropped: j.UndoneDropped, droppedAt: j.UndoneDroppedNs,
		late: j.Late != nil, trouble: j.Trouble, ends: j.Ends, doneDate: j.DoneDate,
	}
	for _, u := range w.records {
		if x := load.Execution(t, u.Execution); x != nil && u.Owed && x.SkippedToNs == 0 {
			w.roots = append(w.roots, x.Root)
		}
	}
	return w
}

// unfinishedRoots returns the roots of the chains that are under way, or have left owed work undone, in any order.
func (w Work) unfinishedRoots() (roots []uint64) {
	for root, tree := range w.trees {
		if tree.isOpen {
			roots = append(roots, root)
		}
	}
	for _, j := range w.jobs {
		if j.undone != nil {
			roots = append(roots, j.undone.roots...)
		}
	}
	return roots
}

// keepUndone replaces the undone work of the backup's jobs with that of its own cluster.
func (c backupTransaction) keepUndone() {
	if !c.plan.Own || !c.Has(feature.Owed) {
		return
	}
	c.Flush() // updates the index
	for _, uid := range slices.Sorted(maps.Keys(c.as.Work.jobs)) {
		known := c.as.Work.jobs[uid].undone
		if known == nil || (len(known.records) == 0 && known.dropped == 0 && !c.State.JobIndex.Troubled.Contains(uid)) {
			continue
		}
		if j := c.Job(uid); j != nil && c.as.Work.isSame(c.KV, j.JobState) {
			c.replaceUndone(j, known)
		}
	}
}

func (c backupTransaction) replaceUndone(j *txn.Job, known *undoneWork) {
	owed.ClearUndone(c.Tx, j)
	j.UndoneKnown = true
	j.UndoneDropped = known.dropped
	j.UndoneDroppedNs = known.droppedAt
	j.Trouble |= known.trouble
	j.Dismissed = j.Dismissed && len(known.records) == 0
	if !known.late {
		j.Late = nil
	}
	for _, u := range known.records {
		owed.PutUndone(c.Tx, j, u)
	}
	history.Trim(c.Tx, j)
	c.SaveJob(j)
}

// keepEnds gives the jobs that others wait for the ends that their dates have in the backup's own cluster. Otherwise a
// run would wait for an import that is done, and its cure would repeat that.
func (c backupTransaction) keepEnds() {
	if !c.plan.Own || !c.Has(feature.Owed) {
		return
	}
	for _, uid := range slices.Sorted(maps.Keys(c.as.Work.jobs)) {
		known := c.as.Work.jobs[uid].undone
		if known == nil || len(known.ends) == 0 {
			continue
		}
		state := load.Job(c.KV, uid)
		if state == nil || !c.as.Work.isSame(c.KV, state) || len(load.LinkedIDs(c.KV, state.Name, load.EdgeWaits)) == 0 {
			continue
		}
		j := c.Job(uid)
		j.Ends = slices.Clone(known.ends)
		j.DoneDate = known.doneDate
		c.SaveJob(j)
		life.ReviewWaitersOf(c.Tx, j, 0)
	}
}

// settleBooked removes the records of bookings that a witness has seen succeed.
func (c backupTransaction) settleBooked() {
	for _, r := range load.Records(c.KV, records.Undone.Prefix) {
		uid, work := records.Undone.Split(r.Key)
		u := load.Undone(c.KV, uid, work)
		if u.Booking == "" || u.Chained {
			continue
		}
		if b := load.Booking(c.KV, uid, u.Booking); b.GetOutcome() == uint32(orrery.OutcomeSucceeded) {
			owed.RemoveUndone(c.Tx, c.Job(uid), work)
		}
	}
}
