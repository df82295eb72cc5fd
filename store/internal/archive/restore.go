package archive

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Kept is the archive of a state, apart from that state. The zero value is that of a state that never had one.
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
		rows = append(rows, decodeRow(stored[1]))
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

// Inherit follows [Kept.Replace] if the backup is of another cluster, which is known to have written its rows up to a
// number. It adds the gap for what that cluster has lost, and all that the backup still owed to its archive. Rows that
// no copy of the history would bring back wait in the outbox, even while the archive is off.
func (w Writer) Inherit(backup Kept, written uint64, lost *orrerypb.ArchiveGap) {
	a, theirs := w.Meta.Archive, cmp.Or(proto.CloneOf(backup.state), &orrerypb.ArchiveState{})
	if a.Location == nil && theirs.Location != nil {
		a.OffNs = cmp.Or(a.OffNs, w.At)
	}
	// The cluster may have got its archive after the backup, which only the written rows show.
	hadArchive := theirs.Location != nil || theirs.Undecided || (theirs.LastUrl == "" && written > 0)
	if a.Location == nil {
		a.Undecided = hadArchive && !w.Meta.Restored.GetDrill()
	}
	turnOff(theirs)
	if a.Location == nil && theirs.LastUrl != "" && !sharesHistory(a, theirs) {
		continueInstead(a, theirs)
	}
	if sharesHistory(a, theirs) {
		noteFile(a, theirs.LastFile)
		w.inheritGaps(theirs.PendingGaps)
	} else {
		written = 0
		theirs.Written = 0
		w.addGaps(w.Forgotten())
	}
	w.AddGap(lost)
	if w.IsOn() {
		copyAgain(a, theirs.Written, theirs.LastRow)
	} else {
		a.Written = min(a.Written, theirs.Written)
	}
	for _, stored := range backup.rows {
		if row := decodeRow(stored[1]); row.Number > written && !w.canCopy(row) {
			w.add(&orrerypb.ArchiveRow{AtNs: row.AtNs, Body: row.Body})
		}
	}
}

// sharesHistory reports whether two states have or had the same archive.
func sharesHistory(a, b *orrerypb.ArchiveState) bool {
	if a.Identity == nil || b.Identity == nil {
		return a.LastUrl == b.LastUrl
	}
	return a.Identity.Id == b.Identity.Id
}

// continueInstead makes an archive that is off that of a backup, so that the next setting may continue that.
func continueInstead(a, theirs *orrerypb.ArchiveState) {
	a.Identity = theirs.Identity
	a.LastUrl = theirs.LastUrl
	a.LastFile = theirs.LastFile
	a.Began = theirs.Began
	a.SealedNs = theirs.SealedNs
	a.SettledNs = theirs.SettledNs
	a.WrittenNs = theirs.WrittenNs
	a.CompleteSinceNs = theirs.CompleteSinceNs
}

// inheritGaps adds the pending gaps of a backup, unless the state has them because it is the backup's.
func (w Writer) inheritGaps(gaps []*orrerypb.ArchiveGap) {
	if !slices.EqualFunc(gaps, w.Meta.Archive.PendingGaps, func(a, b *orrerypb.ArchiveGap) bool {
		return proto.Equal(a, b)
	}) {
		w.addGaps(gaps)
	}
}
