package backup

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A restore that cannot read its archive leaves more in doubt, and brings back access that was revoked. Once the leader
// can read the archive, it sends the evidence through the log, and the steps of the restore run on the live state. What
// a person has decided since the restore stays as it is.

// LearnCommand settles a restored state with evidence that the restore could not read.
var LearnCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Learn]{
	AdminOnly: true,
	Apply:     learn,
	Audit: func(tx *txn.Tx, _ *orrerypb.Learn, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		if tx.Meta.Restored.GetUnread() != nil {
			return nil
		}
		return &orrerypb.AuditRecord{Action: restore.ActionLearn}
	},
})

// noteWhatIsUnknown records in the restored state what no witness could tell: whether the failures up to the id last
// were repaired, and what an unread archive knows.
func (r *restorer) noteWhatIsUnknown(tx *txn.Tx, last uint64) {
	restored := tx.Meta.Restored
	if r.witnesses.ownBackup {
		restored.Unwitnessed = r.witnesses.replaced.meta.GetRestored().GetUnwitnessed()
	}
	if r.witnesses.sawAll {
		return
	}
	unread := restore.UnreadIn(r.as.With.Archived)
	if r.as.SkipMissed && (r.as.With.Archived == nil || unread != nil) { // otherwise the operator accepts repeats
		restored.Unwitnessed = last
	}
	if unread == nil {
		return
	}
	unread.SinceNs = restored.AtNs
	if r.witnesses.ownBackup { // what people have decided here since the former restore is newer than the archive
		former := r.witnesses.replaced.meta.GetRestored()
		unread.SinceNs = cmp.Or(former.GetUnread().GetSinceNs(), former.GetAtNs(), restored.AtNs)
	}
	unread.Revokes = r.report.plan.Access == restore.AccessOfSnapshot && r.as.With.Access != restore.AccessOfSnapshot
	unread.Caller = r.as.With.Caller
	unread.HoldsKeys = r.as.SkipMissed
	if former := restored.Unread; former != nil { // it begins earlier, and so includes this one
		former.Location = unread.Location
		former.Revokes = former.Revokes || unread.Revokes
		former.Caller = unread.Caller
		former.HoldsKeys = unread.HoldsKeys
		return
	}
	restored.Unread = unread
}

// learn applies one part of the evidence. Applying a part again changes nothing, so a new leader simply starts over.
func learn(tx *txn.Tx, command *orrerypb.Learn) *orrerypb.Answer {
	restored := tx.Meta.Restored
	if restored.GetUnread() == nil || restored.AtNs != command.RestoredNs {
		return apply.Unchanged()
	}
	evidence := restore.NewEvidence(restore.SnapshotOf(restored.Unread))
	for _, row := range command.Rows {
		if !isOverruled(tx, row.GetAudit()) {
			evidence.Add(proto.CloneOf(row))
		}
	}
	r := newLateRestorer(tx, evidence)
	author, lastNotification := tx.Author, tx.Meta.LastNotification
	tx.Author = nil
	tx.Restoring = true
	if restored.Unread.Revokes {
		r.revokeLate(tx, restored.Unread.Caller)
		doubtRevokedCalls(tx, command.Rows)
	}
	r.settleLate(tx)
	settleNotifications(tx, r.witnesses, lastNotification)
	tx.Restoring = false
	tx.Author = author
	for _, id := range r.notes.withdrawn { // or else a backup that was taken meanwhile would bring them back
		j := tx.Jobs[id.uid]
		tx.AuditLog().Add(&orrerypb.AuditRecord{Action: action.CancelBooking, Job: j.Name, Scope: j.Scope, About: id.key})
	}
	if command.IsLast && r.releaseAwaiting(tx) {
		tx.Meta.Restored = proto.CloneOf(tx.Meta.Restored)
		tx.Meta.Restored.Unread = nil
		tx.Meta.Restored.LearnedNs = tx.At
	}
	return apply.Changed()
}

// releaseAwaiting releases the bookings that were held only because the archive might have known their keys. Those of an
// outdated job stay in doubt. It settles at most [starts.SettledAtOnce], and reports whether those were all. Otherwise the
// archive stays unread, so that the leader comes back for the rest.
func (r *restorer) releaseAwaiting(tx *txn.Tx) (isDone bool) {
	var awaiting []bookingID
	tx.KV.Scan(records.HeldBookings.Prefix, "", func(row, _ string) bool {
		if uid, _, key := records.HeldBookings.Split(row); load.Booking(tx.KV, uid, key).AwaitsArchive {
			awaiting = append(awaiting, bookingID{uid, key})
		}
		return len(awaiting) < starts.SettledAtOnce
	})
	for i, id := range awaiting {
		j, b := tx.Job(id.uid), load.Booking(tx.KV, id.uid, id.key)
		if b.PredatesRestore && r.isOutdated(tx, j) {
			b.AwaitsArchive = false
			b.PredatesRestore = false
			life.HoldBooking(tx, j, id.key, b)
			continue
		}
		bookings.Release(tx, j, id.key, b, tx.At-int64(len(awaiting)-i)) // a nanosecond apart, they keep their order
	}
	return len(awaiting) < starts.SettledAtOnce
}

// learnUnread gives the restored state what its backup was still waiting for, before anything can run.
func (r *restorer) learnUnread() {
	if r.as.With.Unread == nil || restore.UnreadIn(r.as.With.Archived) != nil {
		return
	}
	for _, lesson := range restore.Lessons(r.as.With.Unread, r.state.Meta.Restored.GetAtNs()) {
		r.step(func(tx *txn.Tx) { learn(tx, lesson) })
	}
}

// newLateRestorer returns a restorer for a state that has been in use since its restore.
func newLateRestorer(tx *txn.Tx, evidence *restore.Evidence) *restorer {
	r := &restorer{
		state:     tx.State,
		as:        Raised{Floor: wire.Time(tx.Meta.Restored.AtNs), SkipMissed: true},
		witnesses: &witnesses{evidence: evidence},
		report:    newReport(restore.Plan{}),
		notes:     &bookingNotes{fates: map[bookingID]bookingFate{}},
		guesses:   map[uint64][]uint64{},
	}
	tx.KV.Scan(records.Audit.Prefix, records.Audit.Key(tx.Meta.Restored.Unread.SinceNs, 0), func(_, value string) bool {
		entry := new(orrerypb.AuditRecord)
		records.Decode(value, entry)
		uid, _ := load.UID(tx.KV, entry.Job)
		if slices.Contains([]string{action.BookJob, action.CancelBooking, restore.ActionRelease}, entry.Action) {
			r.notes.fates[bookingID{uid, entry.About}] = decidedSince
		}
		return true
	})
	return r
}

// settleLate replaces the guesses of the restore by what the evidence knows, and brings back the work that it lacks.
func (r *restorer) settleLate(tx *txn.Tx) {
	pending := loadChainOutbox(tx)
	r.reviewChanges(tx)
	r.replayEnds(tx)
	r.skipUnknownChildren(tx, func(key string) bool { return pending[key] != nil })
	r.withdrawKnownDueTimes(tx)
	r.learnFromEnds(tx)
	waiting := r.learnFromAccepted(tx)
	for _, id := range slices.Concat(waiting, r.notes.retried) {
		r.settleBooking(tx, tx.Job(id.uid), id.key)
	}
	repeatDismissals(tx, r.witnesses)
	clear(r.guesses) // the steps above have added some
	for _, uid := range slices.Sorted(maps.Keys(tx.Jobs)) {
		for _, guess := range r.guessesOf(tx, uid) {
			supersedeRun(tx, guess, 0)
		}
	}
}

// isOverruled reports whether an entry of the lost cluster's audit log is about a token, worker, scope or secret that has
// been written since the restore. entry may be nil.
func isOverruled(tx *txn.Tx, entry *orrerypb.AuditRecord) bool {
	restoredNs := tx.Meta.Restored.Unread.SinceNs
	switch entry.GetAction() {
	case action.RevokeToken:
		return auth.TokenNamed(tx.KV, entry.Scope, entry.About).GetCreatedNs() > entry.AtNs
	case action.RemoveMember, placement.ActionForgetWorker, placement.ActionResignWorker:
		return auth.LoadWorker(tx.KV, entry.About).GetAdmittedNs() > restoredNs
	case action.PutScope, action.DeleteScope:
		scope := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindScope, entry.About))
		return scope.GetUpdatedNs() > restoredNs
	case action.SetSecret, action.RemoveSecret:
		return secrets.Load(tx.KV, entry.About).GetSetNs() > restoredNs
	}
	return false
}

// revokeLate repeats the revocations in the evidence. The admin who has restored stays an admin, as in the restore.
func (r *restorer) revokeLate(tx *txn.Tx, caller *orrerypb.Author) {
	if len(restore.AuditIn(r.witnesses.evidence)) == 0 {
		return
	}
	r.witnesses.replaced = Work{meta: tx.Meta, catalog: tx.State.Catalog, access: auth.Keep(tx.KV, tx.Meta)}
	wasAdmin := isCallerAdmin(tx, r.witnesses, caller)
	workers := slices.DeleteFunc(auth.FindWorkers(tx.KV, ""), func(w *orrerypb.WorkerRecord) bool {
		return !auth.IsMember(w)
	})
	repeatRevocations(tx, r.witnesses, r.report)
	reviewChangedSecrets(tx, r.witnesses, r.report)
	if wasAdmin {
		keepAdminEntry(tx, r.witnesses, r.report, caller)
	}
	for _, w := range workers {
		if !auth.IsMember(auth.LoadWorker(tx.KV, w.Name)) {
			tx.Emit(&orrerypb.Event{Kind: event.WorkerRemoved, Member: w.Name, Scope: w.Scope, Admission: w.Admission})
		}
	}
	r.witnesses.replaced = Work{}
}

// doubtRevokedCalls keeps the calls in doubt that wait for the archive, if its rows show that they may have been made
// with a revoked key. A key that was set since the restore vouches for the calls after that.
func doubtRevokedCalls(tx *txn.Tx, rows []*orrerypb.ArchiveRow) {
	revoked := map[string]bool{}
	for _, row := range rows {
		if entry := row.GetAudit(); entry.GetAction() == action.SetSecret || entry.GetAction() == action.RemoveSecret {
			revoked[entry.About] = true
		}
	}
	if len(revoked) == 0 {
		return
	}
	for _, held := range load.Records(tx.KV, records.HeldBookings.Prefix) {
		uid, _, key := records.HeldBookings.Split(held.Key)
		j, b := tx.Job(uid), load.Booking(tx.KV, uid, key)
		if j.Deleted || b.Source != option.TriggerCall || !b.AwaitsArchive || b.PredatesRestore {
			continue
		}
		mayHaveUsed := func(name string) bool {
			setNs := secrets.Load(tx.KV, name).GetSetNs()
			return revoked[name] && (setNs <= tx.Meta.Restored.Unread.SinceNs || b.AtNs <= setNs)
		}
		if slices.ContainsFunc(j.Def.Job.CallSecrets(), mayHaveUsed) {
			b.AwaitsArchive = false
			bookings.Set(tx, j, key, b)
		}
	}
}
