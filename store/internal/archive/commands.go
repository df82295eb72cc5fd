package archive

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The actions of audit rows.
const (
	ActionSet    = "set_archive"
	ActionFlush  = "flush_archive"
	ActionDelete = "delete_archive"
)

// Writer applies the [Commands].
type Writer struct {
	Outbox

	// CopyExecution adds a closed execution to the outbox if lacks is true of its ArchiveRow.
	CopyExecution func(id uint64, lacks func(row uint64) bool)
}

// Commands are the commands of the archive.
var Commands = []apply.Row[Writer]{setCommand, flushCommand, sealCommand, archivedCommand, copyHistoryCommand}

var setCommand = apply.Declare(apply.Command[Writer, *orrerypb.SetArchive]{
	Since:     feature.Archive,
	AdminOnly: true,
	Apply:     Writer.set,
	Audit: func(w Writer, command *orrerypb.SetArchive, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		if command.Location == nil {
			return &orrerypb.AuditRecord{Action: ActionDelete, About: w.Meta.Archive.LastUrl}
		}
		return &orrerypb.AuditRecord{Action: ActionSet, About: w.Meta.Archive.LastUrl}
	},
})

// set sets the archive, or turns it off if the command has no location. Rows that wait go to the new location.
func (w Writer) set(command *orrerypb.SetArchive) *orrerypb.Answer {
	to := command.Location
	switch {
	case to == nil && !w.IsOn():
		return refuseWithoutArchive()
	case to == nil:
		return w.delete()
	case to.Url == "":
		return apply.Refuse(orrery.Invalid, "the archive has no url")
	case proto.Equal(to, w.Meta.Archive.GetLocation()):
		return apply.Unchanged()
	}
	a := cmp.Or(w.Meta.Archive, &orrerypb.ArchiveState{})
	w.Meta.Archive = a
	switch {
	case a.Location == nil && to.Url == a.LastUrl: // it lacks the rows that were dropped when it was turned off
		a.Copy = &orrerypb.HistoryCopy{DroppedAfter: a.Written, DroppedTo: a.LastRow}
		a.Written = a.LastRow
	case to.Url != a.LastUrl:
		if a.Location == nil {
			a.Written = a.LastRow
		}
		a.Copy = &orrerypb.HistoryCopy{}
		a.Began = a.Written
		a.Sealed = nil
		a.Dropped = nil
		a.WrittenNs = 0
	}
	a.Location = to
	a.LastUrl = to.Url
	a.Flush = a.LastRow
	forgetFailures(a)
	return apply.Changed()
}

func refuseWithoutArchive() *orrerypb.Answer {
	return apply.Refuse(orrery.NotFound, "the cluster has no archive")
}

func (w Writer) delete() *orrerypb.Answer {
	a := w.Meta.Archive
	answer := &orrerypb.Answer{Changed: true, Rows: a.Rows}
	w.dropUpTo(a.LastRow)
	turnOff(a)
	return answer
}

// turnOff keeps what a later setting of the same url needs, so that it copies only the history that is missing there.
func turnOff(a *orrerypb.ArchiveState) {
	if a.Copy.GetDroppedTo() != a.Copy.GetDroppedAfter() {
		a.Written = min(a.Written, a.Copy.DroppedAfter)
	}
	a.Location = nil
	a.Sealed = nil
	a.Copy = nil
	a.Rows = 0
	a.Bytes = 0
	forgetFailures(a)
}

func forgetFailures(a *orrerypb.ArchiveState) {
	a.Error = ""
	a.FailingNs = 0
	a.Failures = 0
}

var flushCommand = apply.Declare(apply.Command[Writer, *orrerypb.FlushArchive]{
	Since:     feature.Archive,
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
	return &orrerypb.Answer{Changed: true, Rows: a.Rows}
}

var sealCommand = apply.Declare(apply.Command[Writer, *orrerypb.Seal]{
	Since:     feature.Archive,
	AdminOnly: true,
	Apply:     Writer.seal,
	NoAudit:   apply.Internal,
})

// seal makes a file of the oldest rows, as far as they are of one day.
func (w Writer) seal(*orrerypb.Seal) *orrerypb.Answer {
	a := w.Meta.Archive
	if a.GetRows() == 0 || (a.Sealed != nil && !w.Knob("seal-again")) {
		return apply.Unchanged()
	}
	var fileDay, size int64
	file := &orrerypb.ArchiveFile{}
	w.Tx.Scan(records.Archive.Prefix, "", func(key, value string) bool {
		day := records.DayOf(int64(peek.Number(value, rowAt)))
		if file.First == 0 {
			file.First = records.LastNumber(key)
			fileDay = day
		} else if day != fileDay {
			return false
		}
		file.Last = records.LastNumber(key)
		size += int64(len(value))
		return size < w.Limits.file()
	})
	a.SealedNs = max(a.SealedNs, w.At)
	folder := time.Unix(0, fileDay).UTC().Format("2006/01/02")
	stamp := time.Unix(0, a.SealedNs).UTC().Format("20060102T150405Z")
	file.Name = fmt.Sprintf("runs/%s/%s-%016d.jsonl.gz", folder, stamp, file.First)
	a.Sealed = file
	return apply.Changed()
}

var archivedCommand = apply.Declare(apply.Command[Writer, *orrerypb.Archived]{
	Since:     feature.Archive,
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
	case command.Error != "":
		a.Error = strings.ToValidUTF8(command.Error[:min(len(command.Error), MaxErrorBytes)], "")
		a.FailingNs = cmp.Or(a.FailingNs, w.At)
		a.Failures++
	default:
		w.dropUpTo(a.Sealed.Last)
		a.Written = a.Sealed.Last
		a.WrittenNs = w.At
		a.Sealed = nil
		forgetFailures(a)
	}
	return apply.Changed()
}

var copyHistoryCommand = apply.Declare(apply.Command[Writer, *orrerypb.CopyHistory]{
	Since:     feature.Archive,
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
	w.Tx.Scan(space.Prefix, a.Copy.Next, func(key, _ string) bool {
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
		cut := w.Meta.Cut
		a.Copy = nil
		a.CompleteSinceNs = max(cut.GetNotableNs(), cut.GetRunsNs(), cut.GetSkipsNs())
	}
	return apply.Changed()
}

// lacks reports whether the row with a number never reached the archive that is being filled. 0 is no row.
func (w Writer) lacks(row uint64) bool {
	a := w.Meta.Archive
	return row <= a.Began || (a.Copy.DroppedAfter < row && row <= a.Copy.DroppedTo)
}

func (w Writer) copyAudit(key string) {
	if entry := records.Load[orrerypb.AuditRecord](w.Tx, key); w.lacks(entry.ArchiveRow) {
		w.AddAudit(entry)
		w.Tx.Put(key, records.Encode(entry))
	}
}
