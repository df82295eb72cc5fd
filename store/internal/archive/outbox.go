// Package archive is the outbox of the history's archive. While an archive is set, each end of an execution, each
// audit entry and each piece of accepted work adds a row. The leader takes the rows out in files:
//
//	row ──Seal──▶ in the sealed file ──Archived──▶ gone
//	 └──the outbox is full──▶ counted in a gap, which is a row
//
// A file's range and name are committed before it is written, and its rows no longer change. So every leader writes the
// same rows under that name, and a late or repeated write does no harm. The package writes no file itself.
//
// Nothing is missing without a trace. History that gets no row gets a gap (gaps.go), and each file names the one before
// it (link.go).
package archive

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

const (
	// FileBytes is the size of the rows that fill a file. Sealing or dropping them takes some milliseconds.
	FileBytes = 4 << 20

	// OutboxBytes bounds the outbox, which every server holds in memory: about a week of 100,000 runs a day.
	OutboxBytes = 256 << 20
)

// Limits replace [FileBytes] and [OutboxBytes], unless they are 0. All servers must have the same.
type Limits struct{ File, Outbox int64 }

func (l Limits) file() int64 { return cmp.Or(l.File, FileBytes) }

// OutboxBytes returns the bound of the outbox.
func (l Limits) OutboxBytes() int64 { return cmp.Or(l.Outbox, OutboxBytes) }

// FillsFile reports whether the rows of an archive are enough for a file.
func (l Limits) FillsFile(a *orrerypb.ArchiveState) bool { return a.GetBytes() >= l.file() }

// MayCopy reports whether history remains to be copied, and the outbox has room for it: copying must never make a gap.
func (l Limits) MayCopy(a *orrerypb.ArchiveState) bool {
	return a.GetCopy() != nil && a.Bytes < l.OutboxBytes()/2
}

// Outbox adds rows within a command.
type Outbox struct {
	*apply.Context
	Limits  Limits
	Teams   teams.Teams
	Urgent  []string // the actions of the audit entries that are written without delay
	Prompt  []string // and of those that are written within seconds, like accepted work
	Changes []string // and of those that call for a new snapshot
}

// IsOn reports whether an archive is set.
func (o Outbox) IsOn() bool { return o.Meta.Archive.GetLocation() != nil }

// AddExecution adds a closed execution, and returns the number of its row. It replaces the row x.ArchiveRow unless that
// is sealed: a job that is skipped each second extends one record. The archive must be on.
func (o Outbox) AddExecution(x *orrerypb.ExecutionRecord) uint64 {
	row := &orrerypb.ArchiveRow{AtNs: x.ClosedNs, Body: &orrerypb.ArchiveRow_Execution{Execution: x}}
	if x.ArchiveRow > o.Meta.Archive.Sealed.GetLast() {
		former, _ := o.KV.Get(records.Archive.Key(x.ArchiveRow))
		if peek.Number(peek.Bytes(former, rowExecution), executionID) == x.Id {
			row.Number = x.ArchiveRow
			row.AddedNs = int64(peek.Number(former, rowAdded))
		}
	}
	return o.add(row)
}

// AddAccepted adds a row about accepted work, which is written within seconds once the archive is on.
func (o Outbox) AddAccepted(work *orrerypb.Accepted) {
	o.Meta.Archive.Prompt = o.add(&orrerypb.ArchiveRow{AtNs: o.At, Body: &orrerypb.ArchiveRow_Accepted{Accepted: work}})
}

// AddAudit adds an audit entry if the archive is on, and sets the entry's ArchiveRow.
func (o Outbox) AddAudit(entry *orrerypb.AuditRecord) {
	if !o.IsOn() {
		return
	}
	entry.ArchiveRow = o.add(&orrerypb.ArchiveRow{AtNs: entry.AtNs, Body: &orrerypb.ArchiveRow_Audit{Audit: entry}})
	ownEntry := entry.Action == ActionSet || entry.Action == ActionFlush // they include it
	if ownEntry || slices.Contains(o.Urgent, entry.Action) {
		o.Meta.Archive.Flush = entry.ArchiveRow
	}
	if slices.Contains(o.Prompt, entry.Action) {
		o.Meta.Archive.Prompt = entry.ArchiveRow
	}
	if slices.Contains(o.Changes, entry.Action) {
		o.Meta.Archive.ChangedNs = entry.AtNs
	}
}

// add stores a row, as the last unless it has a number, and returns its number.
func (o Outbox) add(row *orrerypb.ArchiveRow) uint64 {
	a := o.Meta.Archive
	if row.Number == 0 {
		a.LastRow++
		row.Number = a.LastRow
		row.AddedNs = o.At
	}
	o.put(row)
	o.makeRoom()
	return row.Number
}

func (o Outbox) put(row *orrerypb.ArchiveRow) {
	key := records.Archive.Key(row.Number)
	value := records.Encode(row)
	former, had := o.KV.Get(key)
	if !had {
		o.Meta.Archive.Rows++
	}
	o.Meta.Archive.Bytes += int64(len(value) - len(former))
	o.KV.Put(key, value)
}

func (o Outbox) drop(n uint64) {
	key := records.Archive.Key(n)
	value, _ := o.KV.Get(key)
	o.Meta.Archive.Rows--
	o.Meta.Archive.Bytes -= int64(len(value))
	o.KV.Del(key)
}

// dropUpTo drops the rows up to and including a number.
func (o Outbox) dropUpTo(last uint64) {
	rows, bytes := o.KV.DelUpTo(records.Archive.Key(last))
	o.Meta.Archive.Rows -= uint64(rows)
	o.Meta.Archive.Bytes -= int64(bytes)
}
