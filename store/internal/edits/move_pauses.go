package edits

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// moveOwnPauses moves the pauses of "orrery job skip" and "orrery job disable --until" to the scope that their job is
// about to enter. In the former scope they would cover no job. The author of the job's move has the role write in both
// scopes. Any other pause is the decision of its scope, and stays there.
func moveOwnPauses(tx *txn.Tx, j *txn.Job, scope string) {
	if j.Scope == "" || j.Scope == scope {
		return
	}
	for _, current := range pausesOf(tx, j) {
		p := wire.ToPause(current.Named)
		usesCalendars := len(defs.CalendarsOf(current.Named.Pause.Days)) > 0 // those may belong to the former scope
		if p.Scope == "" || usesCalendars || !(pause.IsSkip(&p) || pause.IsDisable(&p)) {
			continue
		}
		named := proto.CloneOf(current.Named)
		named.Pause.Scope = scope
		written := catalog.PutVersion(tx, named, current, nil)
		tx.AuditLog().Add(&orrerypb.AuditRecord{
			Action:  action.PutPause,
			About:   named.Name,
			Version: written.Version,
			Scope:   scope,
		})
		updateHold(tx, named.Name, named)
	}
}
