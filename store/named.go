package store

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Calendars, pauses, resources and scopes are named definitions: they are stored beside jobs, with versions.
// A calendar or resource has an index of the jobs that name it, and a pause has an index of the jobs that it
// holds.
//
// A change increases the state's revision, which makes pending commands outdated if they depend on
// the definitions. It also begins a walk over the definition's jobs. Apply computes no times: the
// leader examines these jobs in pages, and MoveDue records its progress.

// namedKept is the maximum number of definitions of each kind.
var namedKept = map[string]int{
	wire.KindCalendar: orrery.MaxCalendars,
	wire.KindPause:    orrery.MaxPauses,
	wire.KindResource: orrery.MaxResources,
	wire.KindScope:    orrery.MaxScopes,
}

var writeNamedCommand = apply.Declare(apply.Command[*transaction, *orrerypb.WriteNamed]{
	Since: feature.Named,
	Fields: func(command *orrerypb.WriteNamed) feature.Feature {
		switch named := command.GetNamed(); {
		case slices.ContainsFunc(named.GetTeam().GetNotify(), receiver.IsWebhook):
			return feature.Receivers
		case access.AdmitsPrograms(named.GetTeam()):
			return feature.Pipelines
		case len(named.GetTeam().GetQuotas()) > 0, named.GetKind() == wire.KindResource && named.GetScope() != "":
			return feature.Quotas
		}
		return 0
	},
	PassedOn: func(command *orrerypb.WriteNamed) feature.Feature {
		if command.GetNamed().GetPause().GetHolds() != 0 {
			return feature.Rules
		}
		return 0
	},
	Permit: (*transaction).permitNamed,
	Apply:  (*transaction).writeNamed,
	Audit: func(_ *transaction, command *orrerypb.WriteNamed, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		verb := "put_"
		if command.Delete {
			verb = "delete_"
		} else if command.Resume {
			verb = "resume_"
		}
		return &orrerypb.AuditRecord{
			Action:  verb + command.Named.Kind,
			About:   command.Named.Name,
			Version: answer.Version,
		}
	},
})

// writeNamed writes or deletes a named definition. Writing what is stored changes nothing.
func (c *transaction) writeNamed(command *orrerypb.WriteNamed) *orrerypb.Answer {
	kind, name := command.Named.GetKind(), command.Named.GetName()
	former := c.s.catalog.current(refOf(kind, name))
	switch want := command.CheckVersion; {
	case former == nil && (command.Delete || command.Resume):
		return apply.Refuse(orrery.NotFound, "no %s %q", kind, name)
	case former == nil && want != 0 && want != wire.NoJob:
		return apply.Refuse(orrery.Conflict, "%s %q does not exist, but the write expects it to", kind, name)
	case former != nil && want == wire.NoJob:
		return apply.Refuse(orrery.Conflict, "%s %q already exists", kind, name)
	case former != nil && want != 0 && want != wire.AnyJob && want != former.Version:
		return apply.Refuse(orrery.Conflict, "%s %q is at version %d; the write asked for version %d",
			kind, name, former.Version, want)
	case command.Delete:
		return c.deleteNamed(former, orrery.ReasonNone)
	case command.Resume:
		return c.putVersion(resumed(former.Named, c.At, command.Named.Pause.GetMissed()), former, nil, former.Rules)
	case former == nil && len(c.s.catalog.refs(kind)) >= namedKept[kind]:
		return apply.Refuse(orrery.Conflict, "%s %q: the cluster has %d, which is the most it keeps; remove one first",
			kind, name, namedKept[kind])
	}
	refused := cmp.Or(
		c.checkCalendars(command.Named.Pause.GetDays(), command.Named.Pause.GetScope()),
		c.checkContents(command.Named, former.GetNamed()),
	)
	if refused != nil {
		return refused
	}
	if refused := c.checkNamedShare(command.Named, former.GetNamed()); refused != nil {
		return refused
	}
	// A window that was resumed stays resumed, unless the pause has only that window and is edited.
	was := former.GetNamed().GetPause()
	named := resumed(command.Named, was.GetResumedNs(), was.GetResumedMissed())
	if proto.Equal(named, former.GetNamed()) || proto.Equal(named, asWritten(former)) {
		return &orrerypb.Answer{Version: former.Version}
	}
	if was.GetSchedule() == "" || named.Pause.GetSchedule() == "" {
		named = command.Named
	}
	c.NoteMove(kind, wire.ScopeOf(former.GetNamed()), wire.ScopeOf(named))
	return c.putNamed(named, former)
}

// resumed returns a copy of a pause that is marked as resumed at a time. Other kinds of definitions
// are returned unchanged.
func resumed(named *orrerypb.Named, at int64, missed uint32) *orrerypb.Named {
	if named.Pause != nil {
		named = proto.CloneOf(named)
		named.Pause.ResumedNs = at
		named.Pause.ResumedMissed = missed
	}
	return named
}

// putNamed adds a version of a definition, and drops old versions by the same limits as for jobs.
// The new version is dated by the latest stamp, so that no due time after it is decided yet.
func (c *transaction) putNamed(named *orrerypb.Named, former *orrerypb.NamedRecord) *orrerypb.Answer {
	if named.Kind == wire.KindScope && former == nil && !c.trial {
		c.openScope(named.Name)
	}
	return c.putVersion(named, former, access.Addresses(&c.Context, named, former), c.rulesOfNamed(named, former))
}

// putVersion is putNamed with given NamedRecord.addresses and NamedRecord.rules.
func (c *transaction) putVersion(
	named *orrerypb.Named, former *orrerypb.NamedRecord, addresses []string, rules uint32,
) *orrerypb.Answer {
	record := &orrerypb.NamedRecord{
		Named:         named,
		Version:       c.nextVersion(former.GetVersion(), former.GetUpdatedNs() <= c.Meta.Restored.GetAtNs()),
		UpdatedNs:     c.Meta.LastAtNs,
		Author:        c.Author,
		Revision:      c.nextRevision(),
		Addresses:     addresses,
		Rules:         rules,
		ReservesUsers: named.Kind == wire.KindScope && c.Has(feature.ReservedUsers) && !c.Meta.SharesUsers,
	}
	if c.trial {
		return c.suppose(record)
	}
	versions := append(slices.Clone(c.s.catalog.orEmpty().versions[refOf(named.Kind, named.Name)]),
		parseVersion(record))
	bytes := 0
	for _, v := range versions {
		bytes += proto.Size(v.NamedRecord)
	}
	for len(versions) > versionsKept || (len(versions) > 2 && bytes > versionBytesKept) {
		bytes -= proto.Size(versions[0].NamedRecord)
		versions = slices.Delete(versions, 0, 1)
	}
	c.revise(named, versions)
	if named.Kind == wire.KindScope {
		c.renewWatches() // their members and secrets may have changed
	}
	c.Emit(&orrerypb.Event{
		Kind:    named.Kind + "_put",
		Name:    named.Name,
		Scope:   wire.ScopeOf(named),
		Version: record.Version,
	})
	return &orrerypb.Answer{Version: record.Version, Changed: true}
}

// deleteNamed deletes a definition with all its versions, unless jobs or pauses name it.
func (c *transaction) deleteNamed(record *orrerypb.NamedRecord, reason orrery.Reason) *orrerypb.Answer {
	named := record.Named
	if named.Kind == wire.KindScope {
		if refused := c.checkEmpty(named.Name); refused != nil {
			return refused
		}
	} else if named.Kind != wire.KindPause {
		view := query{s: c.s, t: c.Tx, rights: c.Rights}.namedView(refOf(named.Kind, named.Name))
		for _, pause := range view.Pauses {
			view.Jobs = append(view.Jobs, "pause "+pause)
		}
		if len(view.Jobs) > 0 {
			return apply.Refuse(orrery.Conflict, "%s %q is used by %s; remove it from their %s first",
				named.Kind, named.Name, apply.JoinNames(view.Jobs),
				ifElse(named.Kind == wire.KindCalendar, "days", "uses"))
		}
	}
	c.revise(named, nil)
	if named.Kind == wire.KindScope {
		c.closeScope(named.Name)
	}
	c.Emit(&orrerypb.Event{
		Kind:    named.Kind + "_deleted",
		Name:    named.Name,
		Scope:   wire.ScopeOf(named),
		Version: record.Version,
		Reason:  string(reason),
	})
	return &orrerypb.Answer{Version: record.Version, Changed: true}
}

// revise replaces the versions of a definition, and begins the walks that this requires.
func (c *transaction) revise(named *orrerypb.Named, versions []namedVersion) {
	ref, before := refOf(named.Kind, named.Name), c.s.catalog.orEmpty()
	for _, v := range before.versions[ref] {
		if !slices.Contains(versions, v) {
			c.Tx.Del(records.Named.Key(ref, v.Version))
		}
	}
	for _, v := range versions {
		if !slices.Contains(before.versions[ref], v) {
			c.Tx.Put(records.Named.Key(ref, v.Version), records.Encode(v.NamedRecord))
		}
	}
	c.Meta.Revision = c.nextRevision()
	c.s.catalog = c.s.catalog.with(c.Meta, named.Kind, named.Name, versions)
	if named.Kind == wire.KindScope && before.limitsRuns(named.Name) != c.s.catalog.limitsRuns(named.Name) {
		c.followQuota(named.Name)
	}
	for _, affected := range before.affectedBy(ref) {
		if countUsers(c.Tx, affected) > 0 &&
			named.Kind != wire.KindResource &&
			!(named.Kind == wire.KindPause && c.Knob("hold-after-pause")) {
			c.Tx.Put(records.Walks.Key(affected), records.Number(0))
		}
		if named.Kind == wire.KindScope ||
			len(named.Pause.GetMembers()) > 0 ||
			len(before.current(affected).GetNamed().GetPause().GetMembers()) > 0 {
			c.Meta.MembersRevision = c.Meta.Revision
		}
	}
}

// nextRevision is at least the index of the entry, so that no revision is used again after a backup is restored.
func (c *transaction) nextRevision() uint64 { return max(c.Meta.Revision+1, c.Index) }

// reviseAll parses all definitions again, after a change of the cluster's zone or a migration.
func (c *transaction) reviseAll() {
	if c.Meta.Revision != 0 {
		c.Meta.Revision = c.nextRevision()
		c.Meta.MembersRevision = c.Meta.Revision
		c.s.catalog = loadCatalog(c.Tx, c.Meta)
	}
}

// redateNamed moves edits to the present if a step back of the clock has left them in the future.
func (c *transaction) redateNamed(now int64) {
	for _, ref := range c.s.catalog.refs("") {
		current := c.s.catalog.current(ref)
		if current.UpdatedNs <= now {
			continue
		}
		versions := slices.Clone(c.s.catalog.versions[ref])
		for i, v := range versions {
			pause := v.Named.Pause
			if v.UpdatedNs > now {
				versions[i].NamedRecord = &orrerypb.NamedRecord{
					Named:         resumed(v.Named, min(pause.GetResumedNs(), now), pause.GetResumedMissed()),
					Version:       v.Version,
					UpdatedNs:     now,
					Author:        v.Author,
					Revision:      c.nextRevision(),
					Addresses:     v.Addresses,
					ReservesUsers: v.ReservesUsers,
					Rules:         v.Rules,
				}
			}
		}
		c.revise(current.Named, versions)
	}
}

// checkCalendars rejects days that name a calendar that does not exist, or belongs to another scope.
func (c *transaction) checkCalendars(days *orrerypb.Days, scope string) *orrerypb.Answer {
	for _, name := range calendarsOf(days) {
		switch calendar := c.s.catalog.current(refOf(wire.KindCalendar, name)).GetNamed(); {
		case !Shows(c.Rights, calendar):
			return apply.Refuse(orrery.Invalid,
				"days: no calendar %q: expected dates, or the name of a calendar that was written before", name)
		case calendar.Scope != "" && calendar.Scope != scope:
			return apply.Refuse(orrery.Invalid,
				"days: calendar %q is only for scope %s; without a scope it would be for everyone",
				name, calendar.Scope)
		}
	}
	return nil
}

func outdatedByRevision() *orrerypb.Answer {
	return apply.Outdated("a calendar, pause or resource changed while the command was computed")
}

// checkDues rejects a version of a job whose due times are not those that the leader computed. j is nil
// for a new job.
func (c *transaction) checkDues(j *job, put *orrerypb.PutJob) *orrerypb.Answer {
	if c.revised && (put.KeepsDue || len(calendarsOf(put.Job.GetDays())) > 0) {
		return outdatedByRevision()
	}
	if refused := c.checkCalendars(put.Job.GetDays(), scopeOfJob(put.Job)); refused != nil || j == nil {
		return refused
	}
	if put.KeepsDue && put.NextNs == dueOf(j.JobState) {
		return nil
	}
	return c.checkSettle(j, put.Settle, put.NextNs, 0)
}

// forgetPauses deletes ended pauses, unless a definition has changed since the leader found them.
func (c *transaction) forgetPauses(command *orrerypb.Forget) (n uint32) {
	if command.Revision != c.Meta.Revision {
		return 0
	}
	for _, name := range command.EndedPauses {
		if record := c.s.catalog.current(refOf(wire.KindPause, name)); record != nil {
			c.deleteNamed(record, orrery.ReasonOver)
			n++
		}
	}
	return n
}

// endedBatch is how many pauses one Forget deletes: each takes up to a millisecond.
const endedBatch = 4

// endedPauses returns pauses that have neither been in force nor been written for [orrery.PauseKept],
// and never will be in force again.
func (c *Catalog) endedPauses(now time.Time) (names []string) {
	before := now.Add(-orrery.PauseKept)
	for _, pause := range c.Pauses() {
		_, left := pause.Window(before)
		if !left && c.current(refOf(wire.KindPause, pause.Name)).UpdatedNs < before.UnixNano() {
			names = append(names, pause.Name)
		}
	}
	return names[:min(len(names), endedBatch)]
}
