package backup

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A restore brings back the definitions of its backup. The archive knows which of them were changed since, but not how.

// reviewChanges adds the jobs and pauses that the lost cluster has changed to the plan, and to those that the state names.
func (r *restorer) reviewChanges(tx *txn.Tx) {
	if r.witnesses.ownBackup {
		return
	}
	changed := map[string]bool{}
	for _, known := range tx.Meta.Restored.Changed {
		changed[known] = true
	}
	for _, entry := range restore.AuditIn(r.witnesses.evidence) {
		job := cmp.Or(audit.RenamedFrom(entry.Action, entry.About), entry.Job)
		switch {
		case entry.Action == action.PutPause:
			changed[wire.KindPause+" "+entry.About] = true
		case entry.Action == action.DeletePause, entry.Action == action.ResumePause:
			delete(changed, wire.KindPause+" "+entry.About)
		case entry.Action == action.CreateJob:
			changed[restore.KindJob+" "+job] = true
		case !slices.Contains(action.Redefinitions, entry.Action):
		case tx.JobNamed(job) != nil:
			changed[restore.KindJob+" "+job] = true
		case entry.Action == action.DeleteJob: // it has come and gone
			delete(changed, restore.KindJob+" "+job)
		}
	}
	names := slices.Sorted(maps.Keys(changed))
	for _, one := range names {
		kind, name, _ := strings.Cut(one, " ")
		isBack := kind == restore.KindJob && tx.JobNamed(name) != nil
		r.report.addSubject(pick.If(isBack, restore.Revert, restore.Drop), subject{kind, name}, restore.Changed)
	}
	r.notes.changed = changed
	if len(tx.Meta.Restored.Changed) < restore.MaxChanged { // a full list stays full
		tx.Meta.Restored = proto.CloneOf(tx.Meta.Restored)
		tx.Meta.Restored.Changed = names[:min(len(names), restore.MaxChanged)]
	}
}

// isOutdated reports whether the bookings of a job may be meant for another definition, or may have been deleted with it.
// A job that a person has written since the restore is as they want it.
func (r *restorer) isOutdated(tx *txn.Tx, j *txn.Job) bool {
	if !r.isLate() {
		return r.notes.changed[restore.KindJob+" "+j.Name]
	}
	restored := tx.Meta.Restored
	return restore.HasChanged(restored, j.Name) && j.Def.Record.UpdatedNs <= restored.Unread.SinceNs
}
