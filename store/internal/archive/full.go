package archive

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// An owner in [Table] is one of these kinds, and then a scope. Within a team, they give way in this order.
const (
	kindExecution = "0"
	kindAudit     = "1"
)

// Table is the outbox as the teams share it. Gaps are not in it, as they never give way. A row's age is its key.
var Table = &kv.Table{Space: records.Archive.Prefix, Read: func(key, value string) (kv.Row, bool) {
	row := kv.Row{Size: int64(len(value)), Age: key}
	if x := peek.Bytes(value, rowExecution); x != "" {
		row.Owner = kindExecution + peek.Bytes(x, executionScope)
	} else if work := peek.Bytes(value, rowAccepted); work != "" {
		row.Owner = kindExecution + peek.Bytes(work, acceptedScope)
	} else if entry := peek.Bytes(value, rowAudit); entry != "" {
		row.Owner = kindAudit + teams.OwnerOfAudit(entry)
	}
	return row, row.Owner != ""
}}

// makeRoom turns rows into gaps until the outbox is within its limit, or none can give way.
func (o Outbox) makeRoom() {
	for moved := true; moved && o.Meta.Archive.Bytes > o.Limits.OutboxBytes(); {
		moved = o.moveNextToGap()
	}
}

// nextToDrop returns the key of a row of the team that holds most, or "" if all are sealed: its oldest execution, or
// else its oldest audit entry. The cost grows only with the scopes.
func (o Outbox) nextToDrop() string {
	accounts, unsealed := o.KV.Usage(Table).Accounts(), o.firstUnsealed()
	holdings := map[string]kv.Holding{}
	var most kv.Holding
	for _, owner := range slices.Sorted(maps.Keys(accounts)) {
		key := accounts[owner].OldestFrom(unsealed)
		if key == "" {
			continue
		}
		kind, team := owner[:len(kindAudit)], o.Teams.Of(owner[len(kindAudit):])
		h := holdings[team]
		h.Size += accounts[owner].Size
		h.Oldest = min(cmp.Or(h.Oldest, kind+key), kind+key)
		holdings[team] = h
		if h.Size > most.Size {
			most = h
		}
	}
	return strings.TrimLeft(most.Oldest, kindExecution+kindAudit)
}

// moveNextToGap drops a row, and counts it in the gap of its scope and day. It reports whether there was one to drop.
func (o Outbox) moveNextToGap() bool {
	key := o.nextToDrop()
	if key == "" {
		return false
	}
	row := records.Load[orrerypb.ArchiveRow](o.KV, key)
	if row.GetAccepted() != nil { // it is no history, and the next snapshot will have its work
		o.drop(row.Number)
		return true
	}
	g := gapOf(gap.Full, row)
	g.Job = "" // a gap for each job might take as much room as it makes
	g.Uid = 0

	a := o.Meta.Archive
	a.Dropped = cmp.Or(a.Dropped, &orrerypb.ArchiveGap{FromNs: g.FromNs})
	gap.Extend(a.Dropped, g)
	a.DroppedNs = o.At
	if o.extendGap(g) != 0 {
		o.drop(row.Number)
		return true
	}
	row.Body = &orrerypb.ArchiveRow_Gap{Gap: g}
	o.put(row)
	return true
}
