package edits

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/notes"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Most records refer to a job by its uid, and are not affected by a rename. A rename rewrites the records that contain
// the name: the definitions of dependents, pauses, executions, chain trees and backfills.
//
// Earlier versions of the job, audit rows, queued notifications and the parent entries of executions keep the old name.
// The job remembers its former names, so that these records can still be matched to the job.

// FormerNamesKept is how many former names a job remembers. The number is small because the names are encoded again
// with every write of the job's state.
const FormerNamesKept = 8

var renameJobCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.RenameJob]{
	Permit: func(tx *txn.Tx, command *orrerypb.RenameJob) error {
		return tx.CheckRoleOnJob(access.RoleWrite, command.Job)
	},
	Apply:   renameJob,
	NoAudit: apply.WritesOwnRows,
})

// renameJob gives a job another name. The job gets a new version, and so does each of its dependents.
func renameJob(tx *txn.Tx, command *orrerypb.RenameJob) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refusal(answers.NoJob(command.Job))
	}
	if refused := checkRename(tx, j, command); refused != nil {
		return refused
	}
	to := command.To
	dependents := load.LinkedIDs(tx.KV, j.Name, load.EdgeAny)
	from := j.Name
	catalog.MoveSkip(tx, command.Skip)
	// Pauses are matched against the old name, so they are updated before the job is.
	renameInPauses(tx, j, to)
	tx.KV.Del(records.Names.Key(from))
	tx.KV.Put(records.Names.Key(to), records.Number(j.Uid))
	tx.EmitJob(j, &orrerypb.Event{Kind: event.JobRenamed, Name: to})
	setName(tx, j, to)
	notes.Move(tx, from, to)
	renameInRuns(tx, j, from)
	renamed := []*txn.Job{j}
	addRenamedVersion(tx, j, func(definition *orrerypb.Job) { definition.Name = to })
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action:  action.RenameJob,
		Job:     to,
		Version: j.Version,
		Scope:   j.Scope,
		About:   audit.AboutRename(from),
	})
	for _, uid := range dependents {
		child := tx.Job(uid)
		addRenamedVersion(tx, child, func(definition *orrerypb.Job) {
			renameParent(definition, child.Def.Job, from, to)
			if owed.FollowsItemsOf(tx, child, j, from) {
				definition.Each.From = to
			}
		})
		tx.AuditLog().Add(&orrerypb.AuditRecord{
			Action:  action.UpdateJob,
			Job:     child.Name,
			Version: child.Version,
			Scope:   child.Scope,
		})
		renamed = append(renamed, child)
	}
	renameInForecasts(tx, j, from)
	// A schedule that derives its times from the job's name has other due times now. The past ones are settled only
	// here, because settling can start dependents, which must already refer to the new name.
	if command.MovesDue {
		starts.Settle(tx, j, command.Settle)
		if facts.IsEnabled(j.JobState) {
			catalog.SetNextDue(tx, j, command.NextNs)
			tx.SaveJob(j)
		}
	}
	for _, j := range renamed {
		emitNewVersion(tx, j, event.JobPut)
		life.FollowEdit(tx, j)
		life.ReviewWaitsAfterEdit(tx, j)
	}
	return txn.ChangedJob(j)
}

// checkRename refuses a rename if the new name is taken, would change the meaning of a dependent's parameters, or would
// take the job out of a pause. The author must also have the role write for all dependents and all open executions of
// the job.
func checkRename(tx *txn.Tx, j *txn.Job, command *orrerypb.RenameJob) *orrerypb.Answer {
	if writesPaused(tx) {
		return refusedByPause()
	}
	if refused := tx.CheckJobVersion(j.Name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	switch other := tx.JobNamed(command.To); {
	case other == j:
		return apply.Refuse(check.Invalid, "job %q has that name already", j.Name)
	case other != nil && !tx.Rights.May(access.RoleRead, other.Scope):
		return apply.Refusal(apply.NameTaken("job", command.To))
	case other != nil:
		return apply.Refuse(check.Conflict, "job %q exists: choose another name, or delete that job first", command.To)
	}
	dependents := load.LinkedIDs(tx.KV, j.Name, load.EdgeAny)
	foreign := slices.DeleteFunc(slices.Clone(dependents), func(uid uint64) bool {
		return mayWrite(tx, tx.Job(uid).Scope)
	})
	if len(foreign) > 0 {
		return apply.Refuse(check.Forbidden,
			"job %q has dependents that you may not change: %s; ask somebody with the role write there too, or detach them first",
			j.Name, apply.JoinNames(slices.Compact(tx.ShownNames(foreign))))
	}
	for _, uid := range dependents {
		child := tx.Job(uid)
		if _, ambiguous := job.RenameInPaths(child.Def.Job, j.Name, command.To); ambiguous != "" {
			return apply.Refuse(check.Conflict,
				"job %q: params.%s.from would mean another result; choose another name, or change that first",
				child.Name, ambiguous)
		}
		first, _, _ := strings.Cut(command.To, ".")
		_, isParam := child.Def.Job.Params[first]
		shadows := job.ShadowsEach(child.Def.Job, j.Name, command.To) ||
			(isParam && owed.FollowsItemsOf(tx, child, j, j.Name))
		if shadows {
			return apply.Refuse(check.Conflict,
				"job %q: each.%s would confuse %q with a parameter; choose another name, or rename that parameter first",
				child.Name, child.Def.Job.Each.Name, command.To)
		}
	}
	isForeignRun := func(id uint64) bool { return !mayWrite(tx, tx.ScopeOfExecution(id)) }
	if slices.ContainsFunc(load.OpenIDs(tx.KV, j.Uid), isForeignRun) {
		return apply.Refuse(check.Conflict, "job %q still has a run in the scope that it has left: wait for its end",
			j.Name)
	}
	if refused := checkPausesFollow(tx, j, command.To); refused != nil || !command.MovesDue {
		return refused
	}
	return starts.CheckSettle(tx, j, command.Settle, command.NextNs, 0)
}

// mayWrite reports whether the command's author has the role write in a scope.
func mayWrite(tx *txn.Tx, scope string) bool { return tx.Rights.May(access.RoleWrite, scope) }

// setName changes the name in a job's state, and adds the old name to the job's former names.
func setName(tx *txn.Tx, j *txn.Job, to string) {
	former := &orrerypb.FormerName{Name: j.Name, FromNs: j.Def.Record.CreatedNs, UntilNs: tx.At}
	if n := len(j.FormerNames); n > 0 {
		former.FromNs = j.FormerNames[n-1].UntilNs
	}
	j.Name = to
	j.FormerNames = append(j.FormerNames, former)
	if len(j.FormerNames) > FormerNamesKept {
		// Never drop the job's first name: message brokers store the position of its triggers under that name.
		j.FormerNames = slices.Delete(j.FormerNames, 1, 2)
	}
}

// addRenamedVersion adds a version of a job in which change has replaced names. The job keeps its next due time.
func addRenamedVersion(tx *txn.Tx, j *txn.Job, change func(*orrerypb.Job)) {
	record := derivedRecord(tx, j, j.Disabled)
	over := j.Over
	revision := j.Revision
	record.Job = proto.CloneOf(record.Job)
	change(record.Job)
	addVersion(tx, j, record, j.NextNs)
	// Undo two effects of addVersion. A finished ephemeral job must stay finished. And the next due time was only
	// copied, so it must not count as computed from the latest revision of the calendars.
	j.Over = over
	j.Revision = revision
}

// renameParent replaces a parent's name in the definition of a dependent: in needs, wait_for, member_of, and the paths
// from which parameters and items are read. parsed is the dependent's definition in its parsed form.
func renameParent(definition *orrerypb.Job, parsed job.Job, from, to string) {
	for _, need := range slices.Concat(definition.Needs, definition.WaitFor) {
		if need.Job == from {
			need.Job = to
		}
	}
	if definition.MemberOf == from {
		definition.MemberOf = to
	}
	paths, _ := job.RenameInPaths(parsed, from, to)
	for name, path := range paths {
		if name == parsed.Each.Name {
			definition.Each.From = path
		} else {
			definition.Params[name].From = path
		}
	}
}

// renameInRuns writes a job's new name into its executions, and into the chain trees and backfills that include the
// job. If the job has moved between scopes, an execution in a former scope keeps the old name if it has ended, or if
// the author may not write in that scope.
func renameInRuns(tx *txn.Tx, j *txn.Job, from string) {
	for _, id := range slices.Concat(load.OpenIDs(tx.KV, j.Uid), load.AllClosedIDs(tx.KV, j.Uid)) {
		x := tx.Execution(id)
		isLeft := x.Closed() && x.Scope != j.Scope
		if !isLeft && mayWrite(tx, x.Scope) {
			x.JobName = j.Name
			tx.SaveExecution(x)
		}
	}
	for _, root := range idsContaining(tx.KV, records.Trees.Prefix, from) {
		tree := load.Tree(tx.KV, root)
		for _, ended := range tree.Ended {
			if ended.Job == from {
				ended.Job = j.Name
			}
		}
		tx.SaveTree(tree)
	}
	for _, id := range idsContaining(tx.KV, records.Backfills.Prefix, from) {
		tx.UpdateBackfill(id, func(b *orrerypb.BackfillRecord) {
			if part := bookings.BackfillPart(b, j.Uid); part != nil {
				part.Name = j.Name
				replaceName(b.Request.GetNames(), from, j.Name)
			}
		})
	}
}

// idsContaining returns the ids of the records in a key space whose encoded bytes contain a text. This is a cheap
// filter that avoids decoding every record, and it may return false positives.
func idsContaining(t *kv.Tx, space, text string) (ids []uint64) {
	t.Scan(space, "", func(key, value string) bool {
		if strings.Contains(value, text) {
			ids = append(ids, records.LastNumber(key))
		}
		return true
	})
	return ids
}

// renameInForecasts writes a job's new name into the stored forecasts of a missed finish_by deadline. A forecast lists
// the upstream jobs that cause the delay, so the name can occur in any job downstream.
func renameInForecasts(tx *txn.Tx, j *txn.Job, from string) {
	for _, uid := range tx.Descendants(j, load.EdgeAny) {
		if last := tx.Job(uid); last.Late != nil && mayWrite(tx, last.Scope) {
			last.Late = proto.CloneOf(last.Late) // the message may be shared with a log entry
			last.Late.Job = last.Name
			replaceName(last.Late.Path, from, j.Name)
			replaceName(last.Late.Unmeasured, from, j.Name)
			tx.SaveJob(last)
		}
	}
}

// replaceName replaces each occurrence of from in names with to, in place.
func replaceName(names []string, from, to string) {
	for i, name := range names {
		if name == from {
			names[i] = to
		}
	}
}
