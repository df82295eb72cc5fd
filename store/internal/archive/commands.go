package archive

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The actions of audit rows.
const (
	ActionSet    = "set_archive"
	ActionFlush  = "flush_archive"
	ActionDelete = "delete_archive"

	ActionRollback    = "note_rollback"
	ActionFlushFailed = "flush_archive_failed"
)

// Writer applies the [Commands].
type Writer struct {
	Outbox

	// CopyExecution adds a closed execution to the outbox if lacks is true of its ArchiveRow.
	CopyExecution func(id uint64, lacks func(row uint64) bool)

	// CanCopy reports whether the state has an execution, and CopyExecution would not leave it out.
	CanCopy func(id uint64) bool

	// Forgotten returns the gaps for all history that has left the state, with the causes of a new archive.
	Forgotten func() []*orrerypb.ArchiveGap

	// AuditAsCluster adds an audit entry for what the command's author has not asked for.
	AuditAsCluster func(*orrerypb.AuditRecord)
}

// Commands are the commands of the archive.
var Commands = []apply.Row[Writer]{setCommand, flushCommand, sealCommand, archivedCommand, copyHistoryCommand}

func forgetFailures(a *orrerypb.ArchiveState) {
	a.Error = ""
	a.FailingNs = 0
	a.Failures = 0
}

var flushCommand = apply.Declare(apply.Command[Writer, *orrerypb.FlushArchive]{
	AdminOnly: true,
	Apply:     Writer.flush,
	Audit: func(w Writer, _ *orrerypb.FlushArchive, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: ActionFlush, About: w.Meta.Archive.LastUrl}
	},
})

// flush asks the leader to write the rows that wait now.
func (w Writer) flush(*orrerypb.FlushArchive) *orrerypb.Answer {
	if !w.IsOn() {
		return refuseWithoutArchive()
	}
	a := w.Meta.Archive
	a.Flush = a.LastRow
	a.Awaited = a.LastRow + 1 // its own audit entry
	return &orrerypb.Answer{Changed: true, Rows: a.Rows}
}

// auditFailedFlush records the first failure of a write that a flush waits for.
func (w Writer) auditFailedFlush() {
	if a := w.Meta.Archive; a.Awaited > a.Written {
		a.Awaited = 0
		w.AuditAsCluster(&orrerypb.AuditRecord{Action: ActionFlushFailed, About: a.Error})
	}
}

var sealCommand = apply.Declare(apply.Command[Writer, *orrerypb.Seal]{
	AdminOnly: true,
	Apply:     Writer.seal,
	NoAudit:   apply.Internal,
})

// seal makes a file of the oldest rows, as far as they are of one day. The first row after skipped ids begins a
// file, so that its name shows them.
func (w Writer) seal(*orrerypb.Seal) *orrerypb.Answer {
	a := w.Meta.Archive
	if !w.IsOn() || a.Rows == 0 || (a.Sealed != nil && !w.Knob("seal-again")) {
		return apply.Unchanged()
	}
	var fileDay, size int64
	file := &orrerypb.ArchiveFile{}
	w.KV.Scan(records.Archive.Prefix, "", func(key, value string) bool {
		times := timesOf(value)
		day := records.DayOf(times.at)
		n := records.LastNumber(key)
		if file.First == 0 {
			file.First = n
			fileDay = day
		} else if day != fileDay || (file.First <= a.ForeignRow && a.ForeignRow < n) {
			return false
		}
		file.Last = n
		size += int64(len(value))
		// no file has anything later, even if the time has stepped back
		a.SealedNs = max(a.SealedNs, times.latest)
		return size < w.Limits.file()
	})
	a.SealedNs = max(a.SealedNs, w.At)
	file.Name = fileName(fileDay, a.SealedNs, file.First)
	a.Sealed = file
	w.link()
	return apply.Changed()
}

var archivedCommand = apply.Declare(apply.Command[Writer, *orrerypb.Archived]{
	AdminOnly: true,
	Apply:     Writer.archived,
	NoAudit:   apply.Internal,
})

// MaxErrorBytes bounds the text of a failure, which is stored with every entry.
const MaxErrorBytes = 500

// archived records that the sealed file was written, or why not.
func (w Writer) archived(command *orrerypb.Archived) *orrerypb.Answer {
	a := w.Meta.Archive
	switch {
	case a.GetSealed() == nil || a.Sealed.Name != command.Name || command.Url != a.Location.Url:
		return apply.Unchanged()
	case command.Location != nil && !proto.Equal(command.Location, a.Location):
		return apply.Unchanged()
	case command.Error != "":
		a.Error = strings.ToValidUTF8(command.Error[:min(len(command.Error), MaxErrorBytes)], "")
		a.FailingNs = cmp.Or(a.FailingNs, w.At)
		a.Failures++
		w.auditFailedFlush()
	default:
		w.dropUpTo(a.Sealed.Last)
		a.Written = a.Sealed.Last
		a.WrittenNs = w.At
		if !w.Knob("archive-skips-link") {
			a.LastFile = a.Sealed.Name
		}
		a.Sealed = nil
		forgetFailures(a)
	}
	return apply.Changed()
}

var copyHistoryCommand = apply.Declare(apply.Command[Writer, *orrerypb.CopyHistory]{
	AdminOnly: true,
	Apply:     Writer.copyHistory,
	NoAudit:   apply.Internal,
})

// CopyBatch is how many records one CopyHistory examines: some milliseconds' work.
const CopyBatch = 1000

// copyHistory adds the history from before the archive was set: closed executions, then audit entries, oldest first.
func (w Writer) copyHistory(*orrerypb.CopyHistory) *orrerypb.Answer {
	a := w.Meta.Archive
	if !w.Limits.MayCopy(a) {
		return apply.Unchanged()
	}
	space := records.Closed
	if strings.HasPrefix(a.Copy.Next, records.Audit.Prefix) {
		space = records.Audit
	}
	var keys []string
	w.KV.Scan(space.Prefix, a.Copy.Next, func(key, _ string) bool {
		keys = append(keys, key)
		return len(keys) <= CopyBatch
	})
	done := 0
	for ; done < min(len(keys), CopyBatch) && w.Limits.MayCopy(a); done++ {
		if space == records.Closed {
			w.CopyExecution(records.LastNumber(keys[done]), w.lacks)
		} else {
			w.copyAudit(keys[done])
		}
	}
	a.Flush = a.LastRow
	switch {
	case done < len(keys):
		a.Copy.Next = keys[done]
	case space == records.Closed:
		a.Copy.Next = records.Audit.Prefix
	default:
		a.Copy = nil
	}
	return apply.Changed()
}

// noteCut records since when the state's history is complete, and so its copy.
func (w Writer) noteCut() {
	cut := w.Meta.Cut
	w.Meta.Archive.CompleteSinceNs = max(cut.GetNotableNs(), cut.GetRunsNs(), cut.GetSkipsNs())
}

// lacks reports whether the row with a number never reached the archive that is being filled. 0 is no row.
func (w Writer) lacks(row uint64) bool {
	a := w.Meta.Archive
	return row <= a.Began || wasDropped(a.Copy, row)
}

func wasDropped(c *orrerypb.HistoryCopy, row uint64) bool {
	return c.DroppedAfter < row && row <= c.DroppedTo
}

// copyAgain starts the copy from its beginning, and adds a range to the rows that never reached the archive.
func copyAgain(a *orrerypb.ArchiveState, after, to uint64) {
	c := cmp.Or(a.Copy, &orrerypb.HistoryCopy{})
	a.Copy = c
	c.Next = ""
	switch {
	case c.DroppedAfter == c.DroppedTo:
		c.DroppedAfter = after
		c.DroppedTo = to
	case after < to:
		c.DroppedAfter = min(c.DroppedAfter, after)
		c.DroppedTo = max(c.DroppedTo, to)
	}
}

// canCopy reports whether the state has the subject of a row, so that a copy of the history would add it again. Accepted
// work needs no copy: it is in the snapshot that follows.
func (w Writer) canCopy(row *orrerypb.ArchiveRow) bool {
	if row.GetAccepted() != nil {
		return true
	}
	if entry := row.GetAudit(); entry != nil {
		_, has := w.KV.Get(records.Audit.Key(entry.AtNs, entry.Id))
		return has
	}
	return row.GetExecution() != nil && w.CanCopy(row.GetExecution().Id)
}

func (w Writer) copyAudit(key string) {
	if entry := records.Load[orrerypb.AuditRecord](w.KV, key); w.lacks(entry.ArchiveRow) {
		w.AddAudit(entry)
		w.KV.Put(key, records.Encode(entry))
	}
}
