package backup

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
)

// keepFormerScopes records the deletions since the backup. The restore undoes that of a scope which the backup has,
// unless its name was used again. It must come before the scopes of the replaced state are written.
func (c backupTransaction) keepFormerScopes() {
	if !c.Has(feature.FormerScopes) {
		return
	}
	var deletions []*orrerypb.FormerScope
	deleted, reused := map[string]bool{}, map[string]bool{}
	for _, entry := range restore.AuditIn(c.evidence) {
		if former := catalog.FormerScopeFromAudit(entry); former != nil {
			deletions = append(deletions, former)
			deleted[former.Name] = true
		} else if entry.Action == action.PutScope && deleted[entry.About] {
			reused[entry.About] = true
		}
	}
	if c.plan.Own {
		deletions = c.as.Work.formerScopes
	}
	for _, former := range deletions {
		isReused := reused[former.Name] || c.as.Work.catalog.Scope(former.Name) != nil
		if isReused || c.State.Catalog.Scope(former.Name) == nil {
			catalog.PutFormerScope(c.Tx, former)
		}
	}
}
