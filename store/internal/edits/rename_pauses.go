package edits

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Pauses select jobs by name or by pattern, and a rename must not let a job escape from a pause. A pause that lists the
// job's exact name is rewritten. If a pause would lose the job and cannot be rewritten, the rename is refused.

// checkPausesFollow refuses a rename that would take a job out of a pause which cannot be updated. Either the author
// may not change the pause, or the pause covers the job only by a pattern: "etl-*" would lose etl-load if that job
// became import.
func checkPausesFollow(tx *txn.Tx, j *txn.Job, to string) *orrerypb.Answer {
	for _, record := range pausesOf(tx, j) {
		p, shown := record.Named.Pause, "a pause that you may not see"
		if txn.SeesNamed(tx.Rights, record.Named) {
			shown = "pause " + record.Named.Name
		}
		switch {
		case coversName(p, to, j.Scope):
		case !mayWrite(tx, p.Scope):
			return apply.Refuse(check.Forbidden,
				"%s covers job %q, but would not cover %q, and you may not change it: ask its owner to add that name",
				shown, j.Name, to)
		case !slices.Contains(p.Jobs, j.Name):
			return apply.Refuse(check.Conflict,
				"%s covers job %q by a pattern that %q does not match: add that name to its jobs first",
				shown, j.Name, to)
		}
	}
	return nil
}

// renameInPauses replaces a job's name in the pauses that list it and that the author may change. j must still have its
// old name.
func renameInPauses(tx *txn.Tx, j *txn.Job, to string) {
	failurePause := facts.FailurePauseName(j.JobState)
	for _, record := range pausesOf(tx, j) {
		if p := record.Named.Pause; slices.Contains(p.Jobs, j.Name) && mayWrite(tx, p.Scope) {
			name := renameInPause(tx, record, j, to)
			if record.Named.Name == failurePause {
				failurePause = name
			}
		}
	}
	if j.PausedAfter {
		// The job stores the name of the pause that pause_after began only if it differs from the default name.
		defaultName := facts.FailurePauseName(&orrerypb.JobState{Uid: j.Uid, Name: to})
		j.FailurePause = pick.If(failurePause == defaultName, "", failurePause)
	}
}

// pausesOf returns the pauses that cover a job. A pause that has ended is included only if it may still apply to an
// undecided due time of the job.
func pausesOf(tx *txn.Tx, j *txn.Job) (all []*orrerypb.NamedRecord) {
	for _, ref := range defs.Refs(tx.State.Catalog, wire.KindPause) {
		record := defs.Current(tx.State.Catalog, ref)
		p := record.Named.Pause
		ended := (p.UntilNs != 0 && p.UntilNs <= tx.At) || (p.Schedule == "" && p.ResumedNs != 0)
		if coversName(p, j.Name, j.Scope) && (!ended || mayStillDecide(tx, record.Named, j)) {
			all = append(all, record)
		}
	}
	return all
}

// mayStillDecide reports whether a pause that has ended may still apply to an undecided due time of a job. That
// happens, for example, if a second pause still holds a due time from the first pause's window. The first pause's
// "missed" policy applies once that due time is decided.
func mayStillDecide(tx *txn.Tx, named *orrerypb.Named, j *txn.Job) bool {
	p, due := named.Pause, facts.NextDue(j.JobState)
	return due != 0 && !hasEndedBy(p, due)
}

// hasEndedBy reports whether a pause has ended for good at a time, in Unix nanoseconds. Resuming a recurring pause ends
// only its current window.
func hasEndedBy(p *orrerypb.Pause, at int64) bool {
	return facts.IsDue(p.UntilNs, at) || (p.Schedule == "" && facts.IsDue(p.ResumedNs, at))
}

// coversName reports whether a pause applies to a job with the given name and scope.
func coversName(p *orrerypb.Pause, name, scope string) bool {
	return pause.Pause{Jobs: p.Jobs, Scope: p.Scope, Members: p.Members}.CoversJob(name, scope)
}

// renameInPause adds a version of a pause that lists a job by its new name. It returns the name of the pause, which may
// have changed too: see pauseNameAfterRename.
func renameInPause(tx *txn.Tx, current *orrerypb.NamedRecord, j *txn.Job, to string) string {
	name := pauseNameAfterRename(tx, current.Named, j.Name, to)
	tx.HoldDueTime(j, "", 0) // release the job's due time; the Scheduler will hold it again under the new version

	// A past due time is decided by the version of the pause that was current at that time, so the earlier versions
	// must cover the new name too.
	var versions []defs.NamedVersion
	for _, v := range defs.VersionsOf(tx.State.Catalog, defs.RefOf(wire.KindPause, current.Named.Name)) {
		record := proto.CloneOf(v.NamedRecord)
		record.Named.Name, record.Revision = name, catalog.NextRevision(tx)
		if p := record.Named.Pause; coversName(p, j.Name, j.Scope) && !coversName(p, to, j.Scope) {
			p.Jobs = append(p.Jobs, to)
		}
		versions = append(versions, defs.ParseVersion(record))
	}
	named := proto.CloneOf(current.Named)
	named.Name, named.Pause.Jobs = name, renamedIn(named.Pause.Jobs, j.Name, to)
	if name != current.Named.Name {
		catalog.DeleteNamed(tx, current, execution.ReasonNone)
	}
	catalog.ReplaceVersions(tx, named, versions)
	author := tx.Author
	if current.Author == nil { // pause_after began this pause, so the new version has no author either
		tx.Author = nil
	}
	written := catalog.PutVersion(tx, named, current, nil)
	tx.Author = author
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action:  action.PutPause,
		About:   name,
		Version: written.Version,
		Scope:   named.Pause.Scope,
	})
	updateHold(tx, current.Named.Name, named)
	renameInWaivers(tx, j, current.Named.Name, name)
	return name
}

// renamedIn replaces from with to in a pause's list of jobs, or only removes from if the list already has to. It
// modifies the list and returns it.
func renamedIn(patterns []string, from, to string) []string {
	if slices.Contains(patterns, to) {
		return slices.DeleteFunc(patterns, func(pattern string) bool { return pattern == from })
	}
	replaceName(patterns, from, to)
	return patterns
}

// pauseNameAfterRename returns the name that a pause gets when one of its jobs is renamed. The pauses that Orrery
// creates for a single job are recognized by their names, so skip-load becomes skip-import when the job load becomes
// import. Other pauses keep their names.
func pauseNameAfterRename(tx *txn.Tx, named *orrerypb.Named, from, to string) string {
	const maxName = 128
	for _, prefix := range []string{"failing-", "skip-", "disable-"} {
		if len(named.Pause.Jobs) == 1 && pause.IsNamed(named.Name, prefix+from) && len(prefix+to) <= maxName {
			return pause.FreeName(prefix+to, func(name string) bool {
				return defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)) != nil
			})
		}
	}
	return named.Name
}

// updateHold updates a pause's name, jobs and scope in the record of the pauses in force. The leader would correct the
// record with a later command, but until then the executions that the pause holds could start.
func updateHold(tx *txn.Tx, former string, named *orrerypb.Named) {
	holds := records.Load[orrerypb.Holds](tx.KV, records.InForce.Key())
	i := slices.IndexFunc(holds.GetHolds(), func(h *orrerypb.Hold) bool { return h.Pause == former })
	if i < 0 {
		return
	}
	holds.Holds[i].Pause, holds.Holds[i].Jobs = named.Name, named.Pause.Jobs
	holds.Holds[i].Scope = named.Pause.Scope
	slices.SortFunc(holds.Holds, func(a, b *orrerypb.Hold) int { return strings.Compare(a.Pause, b.Pause) })
	tx.KV.Put(records.InForce.Key(), records.Encode(holds))
}

// renameInWaivers replaces the name of a pause in the waivers of a job's open executions. A waiver lists the pauses
// from which a person has released an execution, and without the new name the pause would hold the execution again.
func renameInWaivers(tx *txn.Tx, j *txn.Job, from, to string) {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x.Waiver != nil {
			replaceName(x.Waiver.Pauses, from, to)
			tx.SaveExecution(x)
		}
	}
}
