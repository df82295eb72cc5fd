package archive

import (
	"slices"

	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Kept is the archive of a state that a backup replaces. The zero value is that of a state that never had one.
type Kept struct {
	state *orrerypb.ArchiveState
	rows  [][2]string // keys and values
}

// Keep returns the archive of a state, with its outbox. a is shared.
func Keep(t *kv.Tx, a *orrerypb.ArchiveState) Kept {
	kept := Kept{state: a}
	t.Scan(records.Archive.Prefix, "", func(key, value string) bool {
		kept.rows = append(kept.rows, [2]string{key, value})
		return true
	})
	return kept
}

// Rows returns the rows that wait in the kept outbox, newest first.
func (k Kept) Rows() (rows []*orrerypb.ArchiveRow) {
	for _, stored := range slices.Backward(k.rows) {
		row := new(orrerypb.ArchiveRow)
		records.Decode(stored[1], row)
		rows = append(rows, row)
	}
	return rows
}

// Replace writes the kept outbox over that of a backup, whose archive is own, and returns the archive's new state. It
// is nil if neither ever had one. The numbers of new rows lie gap above those of both.
//
// If only the backup has an archive, it is off: a copy of a cluster must not write to the original's archive until
// somebody says so.
func (k Kept) Replace(t *kv.Tx, own *orrerypb.ArchiveState, gap uint64) *orrerypb.ArchiveState {
	if own == nil && k.state == nil {
		return nil
	}
	a := proto.CloneOf(cmp.Or(k.state, own))
	if k.state == nil {
		turnOff(a)
	}
	a.LastRow = gap + max(a.LastRow, own.GetLastRow())
	if a.Location != nil && a.Rows == 0 {
		a.Written = a.LastRow
	}
	for _, n := range records.AllIDs(t, records.Archive.Prefix) {
		t.Del(records.Archive.Key(n))
	}
	for _, row := range k.rows {
		t.Put(row[0], row[1])
	}
	return a
}
