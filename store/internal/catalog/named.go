package catalog

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// PutNamed stores a new version of a calendar, pause, resource or scope, and returns an answer with the version's
// number. former is the current record, or nil for a new definition. The caller has validated the definition and
// checked the author's rights.
func PutNamed(tx *txn.Tx, named *orrerypb.Named, former *orrerypb.NamedRecord) *orrerypb.Answer {
	if named.Kind == wire.KindScope && former == nil && !tx.IsTrial {
		inheritDroppedDeletion(tx, named.Name)
	}
	return PutVersion(tx, named, former, auth.Addresses(&tx.Context, named, former))
}

// PutVersion is [PutNamed] for callers that supply the record's Addresses themselves, usually to preserve those
// of an existing record. It drops the oldest versions beyond [VersionsKept] and [VersionBytesKept].
//
// The new version is dated by the latest timestamp that the state has seen, so it does not affect due times that have
// already been fired or skipped.
func PutVersion(tx *txn.Tx, named *orrerypb.Named, former *orrerypb.NamedRecord, addresses []string) *orrerypb.Answer {
	record := &orrerypb.NamedRecord{
		Named:         named,
		Version:       NextVersion(tx, former.GetVersion(), former.GetUpdatedNs() <= tx.Meta.Restored.GetAtNs()),
		UpdatedNs:     tx.Meta.LastAtNs,
		Author:        tx.Author,
		Revision:      NextRevision(tx),
		Addresses:     addresses,
		ReservesUsers: named.Kind == wire.KindScope && !tx.Meta.SharesUsers,
	}
	if tx.IsTrial {
		return putInTrial(tx, record)
	}
	versions := append(slices.Clone(defs.VersionsOf(tx.State.Catalog, defs.RefOf(named.Kind, named.Name))),
		defs.ParseVersion(record))
	bytes := 0
	for _, v := range versions {
		bytes += proto.Size(v.NamedRecord)
	}
	for len(versions) > VersionsKept || (len(versions) > 2 && bytes > VersionBytesKept) {
		bytes -= proto.Size(versions[0].NamedRecord)
		versions = slices.Delete(versions, 0, 1)
	}
	ReplaceVersions(tx, named, versions)
	if named.Kind == wire.KindScope {
		tx.RenewWatches() // the edit may change which members and secrets the scope's triggers can use
	}
	tx.Emit(&orrerypb.Event{
		Kind:    named.Kind + "_put",
		Name:    named.Name,
		Scope:   wire.ScopeOf(named),
		Version: record.Version,
	})
	return &orrerypb.Answer{Version: record.Version, Changed: true}
}

// putInTrial makes a definition current in the in-memory catalog, without storing it. A trial is a dry run of a list
// of writes, whose later checks must see the earlier definitions.
func putInTrial(tx *txn.Tx, record *orrerypb.NamedRecord) *orrerypb.Answer {
	versions := []defs.NamedVersion{defs.ParseVersion(record)}
	tx.State.Catalog = defs.WithVersions(tx.State.Catalog, tx.Meta, record.Named.Kind, record.Named.Name, versions)
	return apply.Unchanged()
}

// DeleteNamed deletes a calendar, pause, resource or scope with all its versions, and emits an event with the reason.
// It refuses with Conflict if a scope is not empty, or if jobs or pauses still use a calendar or resource. A pause can
// always be deleted.
func DeleteNamed(tx *txn.Tx, record *orrerypb.NamedRecord, reason execution.Reason) *orrerypb.Answer {
	named := record.Named
	if named.Kind == wire.KindScope {
		if refused := checkScopeEmpty(tx, named.Name); refused != nil {
			return refused
		}
	} else if named.Kind != wire.KindPause {
		view := NamedView(txn.Query{State: tx.State, KV: tx.KV, Rights: tx.Rights}, defs.RefOf(named.Kind, named.Name))
		for _, pause := range view.Pauses {
			view.Jobs = append(view.Jobs, "pause "+pause)
		}
		if len(view.Jobs) > 0 {
			return apply.Refuse(check.Conflict, "%s %q is used by %s; remove it from their %s first",
				named.Kind, named.Name, apply.JoinNames(view.Jobs),
				pick.If(named.Kind == wire.KindCalendar, "days", "uses"))
		}
	}
	ReplaceVersions(tx, named, nil)
	if named.Kind == wire.KindScope {
		recordScopeDeletion(tx, named.Name)
	}
	tx.Emit(&orrerypb.Event{
		Kind:    named.Kind + "_deleted",
		Name:    named.Name,
		Scope:   wire.ScopeOf(named),
		Version: record.Version,
		Reason:  string(reason),
	})
	return &orrerypb.Answer{Version: record.Version, Changed: true}
}

// ReplaceVersions replaces all stored versions of a calendar, pause, resource or scope by the given list, oldest first.
// An empty list deletes the definition. ReplaceVersions raises the catalog's revision, and asks the leader to recompute
// the due times of the affected jobs. The caller emits the event about the definition.
func ReplaceVersions(tx *txn.Tx, named *orrerypb.Named, versions []defs.NamedVersion) {
	ref, before := defs.RefOf(named.Kind, named.Name), defs.OrEmpty(tx.State.Catalog)
	for _, v := range defs.VersionsOf(before, ref) {
		if !slices.Contains(versions, v) {
			tx.KV.Del(records.Named.Key(ref, v.Version))
		}
	}
	for _, v := range versions {
		if !slices.Contains(defs.VersionsOf(before, ref), v) {
			tx.KV.Put(records.Named.Key(ref, v.Version), records.Encode(v.NamedRecord))
		}
	}
	tx.Meta.Revision = NextRevision(tx)
	tx.State.Catalog = defs.WithVersions(tx.State.Catalog, tx.Meta, named.Kind, named.Name, versions)
	if named.Kind == wire.KindScope &&
		defs.LimitsRuns(before, named.Name) != defs.LimitsRuns(tx.State.Catalog, named.Name) {
		applyRunQuota(tx, named.Name)
	}
	for _, affected := range defs.AffectedBy(before, ref) {
		// Ask the leader to recompute the due times of all jobs that use the definition. The Walks record is the
		// leader's cursor in those jobs, and 0 sets it back to the first job. Resources have no effect on due times.
		if load.CountUsers(tx.KV, affected) > 0 &&
			named.Kind != wire.KindResource &&
			!(named.Kind == wire.KindPause && tx.Knob("hold-after-pause")) {
			tx.KV.Put(records.Walks.Key(affected), records.Number(0))
		}
		// Scopes, and pauses of members, change where attempts may be placed.
		if named.Kind == wire.KindScope ||
			len(named.Pause.GetMembers()) > 0 ||
			len(defs.Current(before, affected).GetNamed().GetPause().GetMembers()) > 0 {
			tx.Meta.MembersRevision = tx.Meta.Revision
		}
	}
}

// NextRevision returns the revision that the next change of the catalog gets. It is at least the index of the current
// log entry, so that no revision is used a second time after a backup is restored.
func NextRevision(tx *txn.Tx) uint64 { return max(tx.Meta.Revision+1, tx.Index) }

// JobsShown is the most jobs or executions that an answer lists for one calendar, pause, resource or scope. The limit
// lets an answer about all these definitions fit into one message.
const JobsShown = 100

// NamedView returns the current version of a calendar, pause, resource or scope, with the pauses and the first
// [JobsShown] jobs that use it. Names that the reader may not see are masked. The definition must exist.
func NamedView(q txn.Query, ref string) *orrerypb.NamedView {
	view := &orrerypb.NamedView{Record: defs.Current(q.State.Catalog, ref), Uses: load.CountUsers(q.KV, ref)}
	for _, pause := range defs.PausesNaming(q.State.Catalog, ref) {
		visible := txn.SeesNamed(q.Rights, defs.Current(q.State.Catalog, defs.RefOf(wire.KindPause, pause)).Named)
		view.Pauses = append(view.Pauses, pick.If(visible, pause, "of another scope"))
	}
	for _, uid := range load.UsersAfter(q.KV, ref, 0, JobsShown) {
		view.Jobs = append(view.Jobs, q.ShownName(q.State.JobRow(q.KV, uid)))
	}
	return view
}

// WithResumption returns a copy of a pause that records when the pause was resumed, and the policy for the due times
// that were missed during the pause. The time is in Unix nanoseconds, or 0 for "not resumed". A definition that is not
// a pause is returned unchanged.
func WithResumption(named *orrerypb.Named, at int64, missed uint32) *orrerypb.Named {
	if named.Pause != nil {
		named = proto.CloneOf(named)
		named.Pause.ResumedNs = at
		named.Pause.ResumedMissed = missed
	}
	return named
}
