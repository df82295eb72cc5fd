package edits

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job does not leave a pause by getting another name.

// pausesOf returns the pauses that cover a job, unless they have certainly ended and hold nothing of it.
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

// mayStillDecide reports whether a pause that has ended may have due times of a job that are undecided, as when another
// pause holds them. Its missed applies to those.
func mayStillDecide(tx *txn.Tx, named *orrerypb.Named, j *txn.Job) bool {
	p, due := named.Pause, facts.NextDue(j.JobState)
	if !tx.Has(feature.Rechecks) {
		return facts.IsDue(due, tx.At) && j.PausedBy == named.Name
	}
	return due != 0 && !hasEndedBy(p, due)
}

// hasEndedBy reports whether a pause is over for good at a time.
func hasEndedBy(p *orrerypb.Pause, at int64) bool {
	return facts.IsDue(p.UntilNs, at) || (p.Schedule == "" && facts.IsDue(p.ResumedNs, at))
}

func coversName(p *orrerypb.Pause, name, scope string) bool {
	return orrery.Pause{Jobs: p.Jobs, Scope: p.Scope, Members: p.Members}.CoversJob(name, scope)
}

// checkPausesFollow rejects a name that a pause of the job would not cover, and cannot be made to.
func checkPausesFollow(tx *txn.Tx, j *txn.Job, to string) *orrerypb.Answer {
	for _, record := range pausesOf(tx, j) {
		p, shown := record.Named.Pause, "a pause that you may not see"
		if txn.SeesNamed(tx.Rights, record.Named) {
			shown = "pause " + record.Named.Name
		}
		switch {
		case coversName(p, to, j.Scope):
		case !mayWrite(tx, p.Scope):
			return apply.Refuse(orrery.Forbidden,
				"%s covers job %q, but would not cover %q, and you may not change it: ask its owner to add that name",
				shown, j.Name, to)
		case !slices.Contains(p.Jobs, j.Name):
			return apply.Refuse(orrery.Conflict,
				"%s covers job %q by a pattern that %q does not match: add that name to its jobs first",
				shown, j.Name, to)
		}
	}
	return nil
}

// renameInPauses changes the pauses that list a job, which still has its former name.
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
		j.FailurePause = pick.If(
			failurePause == facts.FailurePauseName(&orrerypb.JobState{Uid: j.Uid, Name: to}), "", failurePause,
		)
	}
}

// renameInPause writes a version of a pause that lists a job by its new name, and returns the name of the pause.
func renameInPause(tx *txn.Tx, current *orrerypb.NamedRecord, j *txn.Job, to string) string {
	name := followingName(tx, current.Named, j.Name, to)
	tx.HoldDueTime(j, "", 0) // the Scheduler holds it again

	// Earlier versions decide about the due times that they have held, so they must cover the new name too.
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
		catalog.DeleteNamed(tx, current, orrery.ReasonNone)
	}
	catalog.ReplaceVersions(tx, named, versions)
	author := tx.Author
	if current.Author == nil { // it stays one that pause_after began
		tx.Author = nil
	}
	written := catalog.PutVersion(tx, named, current, nil, current.Rules)
	tx.Author = author
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action:  action.PutPause,
		About:   name,
		Version: written.Version,
		Scope:   named.Pause.Scope,
	})
	renameInHolds(tx, current.Named.Name, named)
	renameInWaivers(tx, j, current.Named.Name, name)
	return name
}

func renamedIn(patterns []string, from, to string) []string {
	if slices.Contains(patterns, to) {
		return slices.DeleteFunc(patterns, func(pattern string) bool { return pattern == from })
	}
	replaceName(patterns, from, to)
	return patterns
}

// followingName returns the name that a pause has after a rename. Those that Orrery writes for one job are recognized
// by having that job's name in theirs.
func followingName(tx *txn.Tx, named *orrerypb.Named, from, to string) string {
	const maxName = 128
	for _, prefix := range []string{"failing-", "skip-", "disable-"} {
		if len(named.Pause.Jobs) == 1 && orrery.IsPauseNamed(named.Name, prefix+from) && len(prefix+to) <= maxName {
			return orrery.FreePauseName(prefix+to, func(name string) bool {
				return defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)) != nil
			})
		}
	}
	return named.Name
}

// renameInHolds updates a pause that is in force. The leader will do so too, but held runs would be free until then.
func renameInHolds(tx *txn.Tx, former string, named *orrerypb.Named) {
	holds := records.Load[orrerypb.Holds](tx.KV, records.InForce.Key())
	i := slices.IndexFunc(holds.GetHolds(), func(h *orrerypb.Hold) bool { return h.Pause == former })
	if i < 0 {
		return
	}
	holds.Holds[i].Pause, holds.Holds[i].Jobs = named.Name, named.Pause.Jobs
	slices.SortFunc(holds.Holds, func(a, b *orrerypb.Hold) int { return strings.Compare(a.Pause, b.Pause) })
	tx.KV.Put(records.InForce.Key(), records.Encode(holds))
}
