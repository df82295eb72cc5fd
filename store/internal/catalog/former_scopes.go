package catalog

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/formerscope"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// When a scope is deleted, its history stays, for users who may read the whole cluster. If another team later gets a
// scope of the same name, that team must not see the old history. So each deletion leaves a FormerScope record, which
// says up to which execution and audit entry the name belonged to the former team.

const (
	// formerScopesKept is how many deletions are remembered for names that no scope has now: about 1 MB.
	formerScopesKept = 10_000

	// anyFormerScope is the name of a catch-all record: the latest deletion that was dropped for lack of room.
	// The dropped names are unknown, so every new scope without a record of its own gets a copy of this record.
	anyFormerScope = access.AllScopes
)

// OwningScope returns the scope in which a user needs a role to act on an execution. That is the execution's scope, or
// "" if the scope has been deleted since, so that only roles for the whole cluster count.
func OwningScope(tx *txn.Tx, x *txn.Execution) string {
	former := loadFormerScope(tx.KV, x.Scope)
	if former == nil || !(formerscope.List{former}).HidesExecution(x.Scope, x.Id, x.CreatedNs) {
		return x.Scope
	}
	return ""
}

// FormerScopesOf returns the deletions of scopes that hide history from a reader, or nil for a reader of the whole
// cluster. Pass the reader's full rights, not rights narrowed to one scope: those would hide history that the reader
// may see.
func FormerScopesOf(t *kv.Tx, reader access.Rights) (list formerscope.List) {
	if reader.May(access.RoleRead, access.AllScopes) {
		return nil
	}
	for _, name := range reader.Where(access.RoleRead) {
		if former := loadFormerScope(t, name); former != nil {
			list = append(list, former)
		}
	}
	return list
}

// LoadFormerScopes returns all records of deleted scopes, ordered by name.
func LoadFormerScopes(t *kv.Tx) (all []*orrerypb.FormerScope) {
	for _, r := range load.Records(t, records.FormerScopes.Prefix) {
		all = append(all, loadFormerScope(t, records.FormerScopes.Name(r.Key)))
	}
	return all
}

// loadFormerScope returns the record of the latest deletion of a scope with the given name, or nil.
func loadFormerScope(t *kv.Tx, name string) *orrerypb.FormerScope {
	return records.Load[orrerypb.FormerScope](t, records.FormerScopes.Key(name))
}

// PutFormerScope stores the record of a scope's deletion, replacing any earlier record for the same name.
func PutFormerScope(tx *txn.Tx, former *orrerypb.FormerScope) {
	tx.KV.Put(records.FormerScopes.Key(former.Name), records.Encode(former))
}

// recordScopeDeletion records that the current command deletes a scope, which hides the scope's history from any later
// scope of the same name.
func recordScopeDeletion(tx *txn.Tx, name string) {
	if name == access.AllScopes {
		return
	}
	former := &orrerypb.FormerScope{
		Name: name, LastExecution: tx.Meta.LastExecution, LastAudit: tx.Meta.LastAudit, DeletedNs: tx.At,
	}
	if tx.IsAudited() {
		former.LastAudit++ // also hide the audit entry of this deletion, which is not written yet
	}
	PutFormerScope(tx, former)
	TrimFormerScopes(tx, formerScopesKept)
}

// inheritDroppedDeletion gives a new scope a copy of the catch-all record [anyFormerScope], unless its name has a
// record already. The name may have belonged to a deleted scope whose record was dropped.
func inheritDroppedDeletion(tx *txn.Tx, name string) {
	if former := loadFormerScope(tx.KV, anyFormerScope); former != nil && loadFormerScope(tx.KV, name) == nil {
		former.Name = name
		PutFormerScope(tx, former)
	}
}

// TrimFormerScopes drops the oldest records of deleted scopes until at most kept remain. Records of names that are in
// use again are neither counted nor dropped. The newest dropped record becomes the catch-all record, so that the
// history of the dropped scopes stays hidden.
func TrimFormerScopes(tx *txn.Tx, kept int) {
	if tx.KV.Count(records.FormerScopes.Prefix) <= kept {
		return
	}
	unused := slices.DeleteFunc(LoadFormerScopes(tx.KV), func(former *orrerypb.FormerScope) bool {
		return former.Name == anyFormerScope || tx.State.Catalog.Scope(former.Name) != nil
	})
	slices.SortStableFunc(unused, func(a, b *orrerypb.FormerScope) int { return cmp.Compare(a.LastAudit, b.LastAudit) })
	for _, former := range unused[:max(0, len(unused)-kept)] {
		tx.KV.Del(records.FormerScopes.Key(former.Name))
		former.Name = anyFormerScope
		PutFormerScope(tx, former)
	}
}

// FormerScopeFromAudit builds the record of a scope's deletion from the audit entry of that deletion. It returns nil
// for any other entry.
func FormerScopeFromAudit(entry *orrerypb.AuditRecord) *orrerypb.FormerScope {
	if entry.Action != action.DeleteScope || entry.About == access.AllScopes {
		return nil
	}
	return &orrerypb.FormerScope{Name: entry.About, LastAudit: entry.Id, DeletedNs: entry.AtNs}
}
