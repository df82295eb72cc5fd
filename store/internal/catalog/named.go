package catalog

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// PutNamed adds a version of a definition, and drops old versions by the same limits as for jobs.
// The new version is dated by the latest stamp, so that no due time after it is decided yet.
func PutNamed(tx *txn.Tx, named *orrerypb.Named, former *orrerypb.NamedRecord) *orrerypb.Answer {
	if named.Kind == wire.KindScope && former == nil && !tx.Trial {
		openScope(tx, named.Name)
	}
	return PutVersion(tx, named, former, access.Addresses(&tx.Context, named, former), rulesOfNamed(tx, named, former))
}

// PutVersion is PutNamed with given NamedRecord.addresses and NamedRecord.rules.
func PutVersion(
	tx *txn.Tx, named *orrerypb.Named, former *orrerypb.NamedRecord, addresses []string, rules uint32,
) *orrerypb.Answer {
	record := &orrerypb.NamedRecord{
		Named:         named,
		Version:       NextVersion(tx, former.GetVersion(), former.GetUpdatedNs() <= tx.Meta.Restored.GetAtNs()),
		UpdatedNs:     tx.Meta.LastAtNs,
		Author:        tx.Author,
		Revision:      NextRevision(tx),
		Addresses:     addresses,
		Rules:         rules,
		ReservesUsers: named.Kind == wire.KindScope && tx.Has(feature.ReservedUsers) && !tx.Meta.SharesUsers,
	}
	if tx.Trial {
		return suppose(tx, record)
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
	Revise(tx, named, versions)
	if named.Kind == wire.KindScope {
		tx.RenewWatches() // their members and secrets may have changed
	}
	tx.Emit(&orrerypb.Event{
		Kind:    named.Kind + "_put",
		Name:    named.Name,
		Scope:   wire.ScopeOf(named),
		Version: record.Version,
	})
	return &orrerypb.Answer{Version: record.Version, Changed: true}
}

// DeleteNamed deletes a definition with all its versions, unless jobs or pauses name it.
func DeleteNamed(tx *txn.Tx, record *orrerypb.NamedRecord, reason orrery.Reason) *orrerypb.Answer {
	named := record.Named
	if named.Kind == wire.KindScope {
		if refused := checkEmpty(tx, named.Name); refused != nil {
			return refused
		}
	} else if named.Kind != wire.KindPause {
		view := NamedView(txn.Query{State: tx.State, KV: tx.KV, Rights: tx.Rights}, defs.RefOf(named.Kind, named.Name))
		for _, pause := range view.Pauses {
			view.Jobs = append(view.Jobs, "pause "+pause)
		}
		if len(view.Jobs) > 0 {
			return apply.Refuse(orrery.Conflict, "%s %q is used by %s; remove it from their %s first",
				named.Kind, named.Name, apply.JoinNames(view.Jobs),
				pick.If(named.Kind == wire.KindCalendar, "days", "uses"))
		}
	}
	Revise(tx, named, nil)
	if named.Kind == wire.KindScope {
		closeScope(tx, named.Name)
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

// Revise replaces the versions of a definition, and begins the walks that this requires.
func Revise(tx *txn.Tx, named *orrerypb.Named, versions []defs.NamedVersion) {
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
	if named.Kind == wire.KindScope && defs.LimitsRuns(before, named.Name) != defs.LimitsRuns(tx.State.Catalog, named.Name) {
		followQuota(tx, named.Name)
	}
	for _, affected := range defs.AffectedBy(before, ref) {
		if load.CountUsers(tx.KV, affected) > 0 &&
			named.Kind != wire.KindResource &&
			!(named.Kind == wire.KindPause && tx.Knob("hold-after-pause")) {
			tx.KV.Put(records.Walks.Key(affected), records.Number(0))
		}
		if named.Kind == wire.KindScope ||
			len(named.Pause.GetMembers()) > 0 ||
			len(defs.Current(before, affected).GetNamed().GetPause().GetMembers()) > 0 {
			tx.Meta.MembersRevision = tx.Meta.Revision
		}
	}
}

// NextRevision is at least the index of the entry, so that no revision is used again after a backup is restored.
func NextRevision(tx *txn.Tx) uint64 { return max(tx.Meta.Revision+1, tx.Index) }
