package catalog

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/formerscope"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A scope's history stays when the scope is deleted, for readers of the whole cluster. A record of the deletion closes
// it to those who later get a role under that name.

const (
	// formerScopesKept bounds the records of names that are not in use, at about 1 MB.
	formerScopesKept = 10_000

	// anyFormerScope names the latest record that has given way. Any new scope may have had such a name, so it gets a
	// copy.
	anyFormerScope = orrery.AllScopes
)

func loadFormerScope(t *kv.Tx, name string) *orrerypb.FormerScope {
	return records.Load[orrerypb.FormerScope](t, records.FormerScopes.Key(name))
}

func LoadFormerScopes(t *kv.Tx) (all []*orrerypb.FormerScope) {
	for _, r := range load.Records(t, records.FormerScopes.Prefix) {
		all = append(all, loadFormerScope(t, records.FormerScopes.Name(r.Key)))
	}
	return all
}

// FormerScopesOf returns the deleted scopes that limit a reader. Its rights must not be narrowed.
func FormerScopesOf(t *kv.Tx, reader orrery.Rights) (list formerscope.List) {
	if reader.May(orrery.RoleRead, orrery.AllScopes) {
		return nil
	}
	for _, name := range reader.Where(orrery.RoleRead) {
		if former := loadFormerScope(t, name); former != nil {
			list = append(list, former)
		}
	}
	return list
}

// OwningScope returns the scope whose roles count for an execution: none if its team was deleted.
func OwningScope(tx *txn.Tx, x *txn.Execution) string {
	former := loadFormerScope(tx.KV, x.Scope)
	if former == nil || !(formerscope.List{former}).HidesExecution(x.Scope, x.Id, x.CreatedNs) {
		return x.Scope
	}
	return ""
}

func PutFormerScope(tx *txn.Tx, former *orrerypb.FormerScope) {
	tx.KV.Put(records.FormerScopes.Key(former.Name), records.Encode(former))
}

// closeScope records that the current command deletes a scope.
func closeScope(tx *txn.Tx, name string) {
	if !tx.Has(feature.FormerScopes) || name == orrery.AllScopes {
		return
	}
	former := &orrerypb.FormerScope{
		Name: name, LastExecution: tx.Meta.LastExecution, LastAudit: tx.Meta.LastAudit, DeletedNs: tx.At,
	}
	if tx.Audits() {
		former.LastAudit++ // the entry of this command
	}
	PutFormerScope(tx, former)
	TrimFormerScopes(tx, formerScopesKept)
}

// openScope is called before a scope is created.
func openScope(tx *txn.Tx, name string) {
	if former := loadFormerScope(tx.KV, anyFormerScope); former != nil && loadFormerScope(tx.KV, name) == nil {
		former.Name = name
		PutFormerScope(tx, former)
	}
}

// TrimFormerScopes keeps the latest records of the names that are not in use.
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

// FormerScopeOf returns the record for an audit entry that tells of a deleted scope, and otherwise nil.
func FormerScopeOf(entry *orrerypb.AuditRecord) *orrerypb.FormerScope {
	if entry.Action != action.DeleteScope || entry.About == orrery.AllScopes {
		return nil
	}
	return &orrerypb.FormerScope{Name: entry.About, LastAudit: entry.Id, DeletedNs: entry.AtNs}
}

// MigrateFormerScopes records the earlier deletions that the audit log still has.
func MigrateFormerScopes(tx *txn.Tx) {
	for _, r := range load.Records(tx.KV, records.Audit.Prefix) {
		if peek.Bytes(r.Value, field.AuditAction) != action.DeleteScope {
			continue
		}
		if former := FormerScopeOf(records.Load[orrerypb.AuditRecord](tx.KV, r.Key)); former != nil {
			PutFormerScope(tx, former)
		}
	}
	TrimFormerScopes(tx, formerScopesKept)
}
