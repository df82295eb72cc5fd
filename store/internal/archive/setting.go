package archive

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

var setCommand = apply.Declare(apply.Command[Writer, *orrerypb.SetArchive]{
	AdminOnly: true,
	Apply:     Writer.set,
	Audit: func(w Writer, command *orrerypb.SetArchive, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		if command.Adopt || command.Compare {
			return nil
		}
		if command.Location == nil {
			return &orrerypb.AuditRecord{Action: ActionDelete, About: w.Meta.Archive.GetLastUrl()}
		}
		return &orrerypb.AuditRecord{Action: ActionSet, About: w.Meta.Archive.LastUrl}
	},
})

// set sets the archive, or turns it off if the command has no location. Rows that wait go to the new location.
func (w Writer) set(command *orrerypb.SetArchive) *orrerypb.Answer {
	to := command.Location
	switch {
	case command.Compare:
		return w.compare(command)
	case command.Adopt:
		return w.adopt(command)
	case to == nil:
		return w.delete()
	case to.Url == "":
		return apply.Refuse(check.Invalid, "the archive has no url")
	default:
		return w.setLocation(command)
	}
}

// adopt gives an identity to the location that is set, if that has none.
func (w Writer) adopt(command *orrerypb.SetArchive) *orrerypb.Answer {
	a, to := w.Meta.Archive, command.Location
	if to.GetIdentity() == nil || !isSameAddress(to, a.GetLocation()) || a.Location.Identity != nil {
		return apply.Unchanged()
	}
	a.Location = to
	a.Identity = to.Identity
	noteFile(a, command.LastFile)
	return apply.Changed()
}

// isSameAddress reports whether a location differs from another at most in its identity. The other may be nil.
func isSameAddress(l, other *orrerypb.ArchiveLocation) bool {
	return other != nil && l.Url == other.Url && l.Endpoint == other.Endpoint && l.Region == other.Region &&
		l.Addressing == other.Addressing
}

// isOtherHistory reports whether two identities are known to be of different histories.
func isOtherHistory(a, b *orrerypb.ArchiveIdentity) bool { return a != nil && b != nil && a.Id != b.Id }

// isMove reports whether a command's storage lacks what was written so far. A member of an earlier release sends no
// identity, and has not looked.
func isMove(a *orrerypb.ArchiveState, command *orrerypb.SetArchive) bool {
	to := command.Location
	if to.Identity != nil {
		return command.Moved
	}
	return to.Url != a.LastUrl || (a.Location != nil && to.Endpoint != a.Location.Endpoint)
}

// setLocation sets the archive. Within one history, the sealed file stays as it is: it may be among the objects that
// are copied to the new location.
func (w Writer) setLocation(command *orrerypb.SetArchive) *orrerypb.Answer {
	a, to := cmp.Or(w.Meta.Archive, &orrerypb.ArchiveState{}), command.Location
	moved := isMove(a, command)
	if !moved && isSameAddress(to, a.Location) && (to.Identity == nil || proto.Equal(to, a.Location)) {
		return apply.Unchanged()
	}
	w.Meta.Archive = a
	w.allowForOthers(command)
	w.skipDropped()
	gaps := a.PendingGaps
	leavesUnlinked := moved && a.LastFile == "" && a.WrittenNs != 0 // no reader would miss the former files
	begins := a.LastUrl == "" || isOtherHistory(a.Identity, to.Identity) || leavesUnlinked
	switch {
	case begins:
		gaps = append(gaps, w.beginHistory()...)
	case a.Location == nil && a.OffNs == 0: // an earlier release has not recorded what it lost meanwhile
		gaps = append(gaps, w.Forgotten()...)
	}
	if isTakeOver(a, command, begins) {
		gaps = append(gaps, w.noteTakeOver(command.LastFile))
	}
	if moved {
		beginStorage(a)
	}
	noteFile(a, command.LastFile)
	a.Location = to
	a.Identity = cmp.Or(to.Identity, a.Identity)
	a.LastUrl = to.Url
	a.OffNs = 0
	a.Undecided = false
	a.PendingGaps = nil
	w.addGaps(gaps)
	a.Flush = a.LastRow
	forgetFailures(a)
	return apply.Changed()
}

// isTakeOver reports whether another cluster may have used a command's storage until now, and no restore has recorded
// what that has lost. begins says that the storage has nothing of this state.
func isTakeOver(a *orrerypb.ArchiveState, command *orrerypb.SetArchive, begins bool) bool {
	own, to := a.Identity, command.Location.Identity
	isLoss := func(g *orrerypb.ArchiveGap) bool { return gap.Cause(g.Cause) == gap.Lost }
	isNewTerm := to.GetTerm() > max(own.GetTerm(), 1) // an archive of an earlier release is in its first
	claimsAgain := isNewTerm && own.GetWriter() == to.GetWriter()
	switch {
	case !claimsAgain && slices.ContainsFunc(a.PendingGaps, isLoss):
		return false
	case command.LastFile == "": // then only a term in between shows another writer
		return claimsAgain && to.GetTerm() > own.GetTerm()+1
	}
	return begins || isNewTerm
}

// noteTakeOver returns the gap for what the former writer had yet to write after its last file, which may be "".
func (w Writer) noteTakeOver(lastFile string) *orrerypb.ArchiveGap {
	if w.Meta.Restored != nil { // or lists would read the archive only for the time before the restore
		w.Meta.Archive.BehindNs = max(w.Meta.Archive.BehindNs, w.At)
	}
	return &orrerypb.ArchiveGap{Cause: string(gap.Lost), FromNs: dayOfFile(lastFile), ToNs: w.At}
}

// allowForOthers keeps the ids apart from those of other states that have written to a command's storage.
func (w Writer) allowForOthers(command *orrerypb.SetArchive) {
	a := w.Meta.Archive
	switch {
	case command.Location.Identity.GetTerm() > a.Identity.GetTerm():
		if command.LastRow > a.LastRow {
			w.skipForeignIDs(command.LastRow)
		}
		a.ForeignRow = max(a.ForeignRow, firstRowOf(command.LastFile))
		if a.BehindNs != 0 {
			a.BehindNs = max(a.BehindNs, w.At)
		}
	case firstRowOf(command.LastFile) > a.LastRow:
		w.continueAfter(command)
	}
	a.LastRow = max(a.LastRow, command.LastRow)
}

// skipDropped advances Written to the rows that wait. If the archive is off, the rows in between were dropped, and
// their history is copied.
func (w Writer) skipDropped() {
	a := w.Meta.Archive
	oldest, _ := Oldest(w.KV)
	last := cmp.Or(oldest, a.LastRow+1) - 1
	if a.Location == nil {
		copyAgain(a, a.Written, last)
	}
	a.Written = last
}

// beginStorage has all history copied that does not wait in the outbox.
func beginStorage(a *orrerypb.ArchiveState) {
	copyAgain(a, a.Written, a.Written)
	a.Began = a.Written
	a.Dropped = nil
	a.WrittenNs = 0
}

// beginHistory prepares for an archive that has nothing of this state, and returns its gaps.
func (w Writer) beginHistory() []*orrerypb.ArchiveGap {
	a := w.Meta.Archive
	beginStorage(a)
	copyAgain(a, 0, a.Written)
	a.Sealed = nil
	a.LastFile = ""
	a.SettledNs = 0
	w.noteCut()
	return w.Forgotten()
}

func refuseWithoutArchive() *orrerypb.Answer {
	return apply.Refuse(check.NotFound, "the cluster has no archive")
}

// delete turns the archive off. It also settles what a restore has left open: the cluster does without an archive, and
// gives up on one that the restore could not read.
func (w Writer) delete() *orrerypb.Answer {
	a := w.Meta.Archive
	isUnread := w.Meta.Restored.GetUnread() != nil
	if isUnread {
		w.Meta.Restored = proto.CloneOf(w.Meta.Restored) // answers to queries share the record
		w.Meta.Restored.Unread = nil
	}
	switch {
	case w.IsOn():
	case a.GetUndecided():
		a.Undecided = false
		return apply.Changed()
	case isUnread:
		return apply.Changed()
	default:
		return refuseWithoutArchive()
	}
	answer := &orrerypb.Answer{Changed: true, Rows: a.Rows}
	a.OffNs = w.At
	a.PendingGaps = w.gapsOfOutbox()
	w.dropUpTo(a.LastRow)
	turnOff(a)
	return answer
}

// gapsOfOutbox returns the gaps that dropping all rows leaves.
func (w Writer) gapsOfOutbox() (gaps []*orrerypb.ArchiveGap) {
	for _, n := range records.AllIDs(w.KV, records.Archive.Prefix) {
		if row := records.Load[orrerypb.ArchiveRow](w.KV, records.Archive.Key(n)); !w.canCopy(row) {
			gaps = Collect(gaps, gapOf(gap.Off, row))
		}
	}
	return gaps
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
