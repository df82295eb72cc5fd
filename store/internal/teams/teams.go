// Package teams keeps one team from using up a table that all share. A table that drops rows when it is full takes them
// from the team that has most. A table that refuses rows gives a team only its [access.Share] of what the others leave.
//
// A team is a defined scope. Labels cost nothing to invent, so they count as one with what has no scope. Only those who
// may write in the whole cluster add such rows, and they may fill a table.
package teams

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Logins owns the audit rows of logins. Anyone with an account can add those, so they must not displace the rows about
// the cluster. It is not a valid name of a scope.
const Logins = "/logins"

// The actions of the audit rows of [Logins].
const (
	ActionLogIn    = "log_in"
	ActionEndLogin = "end_login"
)

var (
	auditAction = peek.FieldOf((*orrerypb.AuditRecord)(nil), "action")
	auditScope  = peek.FieldOf((*orrerypb.AuditRecord)(nil), "scope")
)

// OwnerOfAudit returns the scope of an encoded audit row, or [Logins].
func OwnerOfAudit(row string) string {
	if action := peek.Bytes(row, auditAction); action == ActionLogIn || action == ActionEndLogin {
		return Logins
	}
	return peek.Bytes(row, auditScope)
}

// Scopes are the defined scopes of a state.
type Scopes interface {
	Scoped() bool                    // whether there is one
	Scope(name string) *access.Scope // nil: it is only a label
}

// Teams are the teams of a state. The zero value is none: then no table is divided.
type Teams struct{ scopes Scopes }

// New returns the teams of a state with those scopes.
func New(scopes Scopes) Teams {
	if !scopes.Scoped() {
		return Teams{}
	}
	return Teams{scopes}
}

// Exist reports whether there is a team.
func (t Teams) Exist() bool { return t.scopes != nil }

// Of returns the team that the rows of a scope count for, or "".
func (t Teams) Of(scope string) string {
	if scope == Logins || (t.Exist() && t.scopes.Scope(scope) != nil) {
		return scope
	}
	return ""
}

// NextToDrop returns the row that a full table drops, or "" if it has none. The result is its key in index, the space
// that orders the table by age; the table's ages must be such keys.
func (t Teams) NextToDrop(tx *kv.Tx, of *kv.Table, index string) string {
	if !t.Exist() {
		return records.FirstKey(tx, index)
	}
	return tx.Usage(of).Largest(t.Of).Oldest
}

// OldestOfMost returns the first id of the longest list; among equals, the lowest. It is 0 if there is none. No list
// may be empty.
func OldestOfMost(lists map[string][]uint64) (id uint64) {
	most := 0
	for _, ids := range lists {
		if len(ids) > most || (len(ids) == most && ids[0] < id) {
			most = len(ids)
			id = ids[0]
		}
	}
	return id
}

// Fill is how full a table is, for one scope.
type Fill struct {
	Own, All, Limit int64 // All includes Own
}

// FillOf returns the fill for a scope, from the number of rows of each.
func FillOf(byScope map[string]int64, scope string, limit int64) Fill {
	f := Fill{Own: byScope[scope], Limit: limit}
	for _, n := range byScope {
		f.All += n
	}
	return f
}

// IsFull reports whether the table has no room for anyone.
func (f Fill) IsFull() bool { return f.All >= f.Limit }

// MayBeScarce reports whether a team may have used its share of a table with so many rows.
func MayBeScarce(rows, limit int64) bool { return rows >= access.Share(limit) }

// Exceeds reports whether n more rows would take a scope beyond its share.
func (t Teams) Exceeds(scope string, f Fill, n int64) bool {
	others := f.All - f.Own
	return n > 0 && t.Of(scope) != "" && f.Own+n > access.Share(f.Limit-others)
}

// CheckShare refuses n more rows beyond a scope's share, or returns nil. things names the rows, and cure says how to
// get fewer.
func (t Teams) CheckShare(scope string, f Fill, n int64, things, cure string) *orrerypb.Answer {
	if !t.Exceeds(scope, f, n) {
		return nil
	}
	return apply.Refuse(check.Conflict,
		"scope %s has %d of the %d %s that the cluster keeps, and must leave room for other scopes; %s",
		scope, f.Own, f.Limit, things, cure)
}
