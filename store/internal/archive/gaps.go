package archive

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A gap names its job, so that the lists of other jobs stay without a warning. Beyond these numbers of gaps, further
// ones name only their scope, and beyond twice as many not even that.
const (
	exactGaps        = 1000 // in the outbox: some 100 KB, which the archive's index lists too
	exactPendingGaps = 32   // while the archive is off: they are stored with every entry
)

// subjectOf is equal for gaps that may become one.
func subjectOf(g *orrerypb.ArchiveGap) string {
	return fmt.Sprintf("%s %t %q %q %d", g.Cause, gap.IsCounted(g), g.Scope, g.Job, g.Uid)
}

// dailySubjectOf keeps the gaps of different days apart, as their rows would have been.
func dailySubjectOf(g *orrerypb.ArchiveGap) string {
	return records.Instant(records.DayOf(g.FromNs)) + subjectOf(g)
}

// widen makes a gap less exact if there are too many others.
func widen(g *orrerypb.ArchiveGap, others, exact int) {
	if others >= exact {
		g.Job = ""
		g.Uid = 0
	}
	if others >= 2*exact {
		g.Scope = ""
	}
}

// GapTable has the gaps of the outbox, by their day and subject. A row's age is its key.
var GapTable = &kv.Table{Space: records.Archive.Prefix, Read: func(key, value string) (kv.Row, bool) {
	stored := peek.Bytes(value, rowGap)
	if stored == "" {
		return kv.Row{}, false
	}
	g := new(orrerypb.ArchiveGap)
	records.Decode(stored, g)
	return kv.Row{Owner: dailySubjectOf(g), Size: 1, Age: key}, true
}}

// AddGap records that history has no rows, and takes ownership of g. It returns the number of the row that says so, or
// 0 if the archive is off: then the gap waits for it.
func (o Outbox) AddGap(g *orrerypb.ArchiveGap) (row uint64) {
	a := o.Meta.Archive
	switch {
	case o.Knob("archive-hides-gaps"):
		return 0
	case !o.IsOn():
		a.PendingGaps = Collect(a.PendingGaps, g)
		return 0
	}
	if row = o.extendGap(g); row != 0 {
		return row
	}
	return o.add(&orrerypb.ArchiveRow{AtNs: o.At, Body: &orrerypb.ArchiveRow_Gap{Gap: g}})
}

func (o Outbox) addGaps(gaps []*orrerypb.ArchiveGap) {
	for _, g := range gaps {
		o.AddGap(g)
	}
}

// Collect adds a gap to a list that stays short. It takes ownership of g.
func Collect(gaps []*orrerypb.ArchiveGap, g *orrerypb.ArchiveGap) []*orrerypb.ArchiveGap {
	isSame := func(other *orrerypb.ArchiveGap) bool {
		return other.Uid == g.Uid && other.Scope == g.Scope && subjectOf(other) == subjectOf(g)
	}
	if !slices.ContainsFunc(gaps, isSame) {
		widen(g, len(gaps), exactPendingGaps)
	}
	i := slices.IndexFunc(gaps, isSame)
	if i < 0 {
		return append(gaps, g)
	}
	gap.Extend(gaps[i], g)
	return gaps
}

// extendGap adds g to a gap that is not sealed, and returns the number of that row, or 0. It may widen g.
func (o Outbox) extendGap(g *orrerypb.ArchiveGap) uint64 {
	gaps := o.KV.Usage(GapTable).Accounts()
	if gaps[dailySubjectOf(g)] == nil {
		widen(g, len(gaps), exactGaps)
	}
	key := gaps[dailySubjectOf(g)].OldestFrom(o.firstUnsealed())
	if key == "" {
		return 0
	}
	row := records.Load[orrerypb.ArchiveRow](o.KV, key)
	gap.Extend(row.GetGap(), g)
	o.put(row)
	return row.Number
}

// firstUnsealed returns the lowest key of a row that may still change.
func (o Outbox) firstUnsealed() string {
	return records.Archive.Key(o.Meta.Archive.Sealed.GetLast() + 1)
}

// gapOf returns the gap that a row leaves if it is never written. That of a gap is itself.
func gapOf(cause gap.Cause, row *orrerypb.ArchiveRow) *orrerypb.ArchiveGap {
	switch body := row.Body.(type) {
	case *orrerypb.ArchiveRow_Execution:
		return gap.OfExecution(cause, body.Execution)
	case *orrerypb.ArchiveRow_Audit:
		return gap.OfAudit(cause, body.Audit)
	}
	return row.GetGap()
}

// Awaits reports whether a record with this ArchiveRow is only in the state, although there is or was an archive. If it
// leaves the state, it leaves a gap with that cause.
func (o Outbox) Awaits(row uint64) (cause gap.Cause, awaits bool) {
	a := o.Meta.Archive
	switch {
	case a == nil:
		return "", false
	case a.Location == nil:
		return gap.Off, a.OffNs != 0 && (row == 0 || row > a.Written)
	case a.Copy == nil:
		return "", false
	case a.Copy.DroppedAfter == 0:
		return gap.Before, row <= a.Copy.DroppedTo
	}
	return gap.Off, row == 0 || wasDropped(a.Copy, row)
}

// ForgetAudit deletes an entry of the audit log, and leaves a gap if the archive awaits it.
func (o Outbox) ForgetAudit(key string) {
	stored, _ := o.KV.Get(key)
	if cause, awaits := o.Awaits(peek.Number(stored, auditRow)); awaits {
		o.AddGap(gap.OfAudit(cause, records.Load[orrerypb.AuditRecord](o.KV, key)))
	}
	o.KV.Del(key)
}
