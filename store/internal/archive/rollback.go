package archive

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// A rollback takes a state back without a restore: by a recovery from a lost quorum, or an older copy of a data
// directory. The archive then has ids that the state would issue again, and history that no list would look for.

// IsBehind reports whether a file in the storage shows a rollback: the state has neither sealed it nor allowed for it.
// The archive must be on, and the file must have been listed before the state was read.
func IsBehind(a *orrerypb.ArchiveState, file string) bool {
	return file != a.GetSealed().GetName() && firstRowOf(file) > max(a.GetWritten(), a.GetForeignRow())
}

// compare allows for a rollback if the storage's latest file shows one.
func (w Writer) compare(command *orrerypb.SetArchive) *orrerypb.Answer {
	a, at := w.Meta.Archive, command.Location
	if at == nil || !isSameAddress(at, a.GetLocation()) || !IsBehind(a, command.LastFile) {
		return apply.Unchanged()
	}
	w.continueAfter(command)
	return apply.Changed()
}

// continueAfter allows for the rollback that a command's last file has shown.
func (w Writer) continueAfter(command *orrerypb.SetArchive) {
	w.skipForeignIDs(max(command.LastRow, firstRowOf(command.LastFile)))
	w.recordRollback(command.SettledNs, command.SettledNs, "the archive has "+command.LastFile)
	noteFile(w.Meta.Archive, command.LastFile)
}

// FinishRecovery allows for all that lost servers may have done since the state's last command.
func (w Writer) FinishRecovery() {
	w.Meta.Archive.Recovered = false
	w.skipForeignIDs(0)
	w.recordRollback(OpenSince(w.KV, w.Meta.LastAtNs), w.Meta.LastAtNs, "recovery from a lost quorum")
}

// skipForeignIDs raises the ids above those of another state, whose rows are known to reach a number. All counters get
// one value, so that the names of later files tell how high any id is.
func (w Writer) skipForeignIDs(lastRow uint64) {
	m := w.Meta
	last := restore.IDGap + max(lastRow, m.Archive.LastRow, m.LastExecution, m.LastAudit, m.LastUid)
	m.LastUid = last
	m.LastExecution = last
	m.LastAudit = last
	m.Archive.LastRow = last
	m.Archive.ForeignRow = last - last%restore.IDGap // a file above this is of a state that has skipped as far
}

// recordRollback adds the gap, which begins as in [orrerypb.ArchiveGap], and the audit entry. The rows that wait keep
// their numbers, so that later rows of the same executions still count. They get a file with a new name.
func (w Writer) recordRollback(createdNs, fromNs int64, evidence string) {
	a := w.Meta.Archive
	a.BehindNs = max(a.BehindNs, w.At, fromNs)
	a.Sealed = nil
	a.SealedNs = max(a.SealedNs, a.BehindNs) + int64(time.Second) // names have whole seconds
	w.AddGap(&orrerypb.ArchiveGap{Cause: string(gap.Lost), CreatedNs: createdNs, FromNs: fromNs, ToNs: a.BehindNs})
	w.AuditAsCluster(&orrerypb.AuditRecord{Action: ActionRollback, About: evidence})
	a.Flush = a.LastRow
}
