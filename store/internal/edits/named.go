package edits

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Calendars, pauses, resources and scopes are named definitions: they are stored beside jobs, with versions.
// A calendar or resource has an index of the jobs that name it, and a pause has an index of the jobs that it
// holds.
//
// A change increases the state's revision, which makes pending commands outdated if they depend on
// the definitions. It also begins a walk over the definition's jobs. Apply computes no times: the
// leader examines these jobs in pages, and MoveDue records its progress.

var writeNamedCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.WriteNamed]{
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
	Permit: permitNamed,
	Apply:  writeNamed,
	Audit: func(_ *txn.Tx, command *orrerypb.WriteNamed, answer *orrerypb.Answer) *orrerypb.AuditRecord {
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
func writeNamed(tx *txn.Tx, command *orrerypb.WriteNamed) *orrerypb.Answer {
	kind, name := command.Named.GetKind(), command.Named.GetName()
	former := defs.Current(tx.State.Catalog, defs.RefOf(kind, name))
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
		return catalog.DeleteNamed(tx, former, orrery.ReasonNone)
	case command.Resume:
		return catalog.PutVersion(tx, starts.WithResumption(former.Named, tx.At, command.Named.Pause.GetMissed()), former, nil, former.Rules)
	case former == nil && len(defs.Refs(tx.State.Catalog, kind)) >= limits.MaxNamed[kind]:
		return apply.Refuse(orrery.Conflict, "%s %q: the cluster has %d, which is the most it keeps; remove one first",
			kind, name, limits.MaxNamed[kind])
	}
	refused := cmp.Or(
		checkCalendars(tx, command.Named.Pause.GetDays(), command.Named.Pause.GetScope()),
		checkContents(tx, command.Named, former.GetNamed()),
	)
	if refused != nil {
		return refused
	}
	if refused := limits.CheckNamedShare(tx, command.Named, former.GetNamed()); refused != nil {
		return refused
	}
	// A window that was resumed stays resumed, unless the pause has only that window and is edited.
	was := former.GetNamed().GetPause()
	named := starts.WithResumption(command.Named, was.GetResumedNs(), was.GetResumedMissed())
	if proto.Equal(named, former.GetNamed()) || proto.Equal(named, asWritten(former)) {
		return &orrerypb.Answer{Version: former.Version}
	}
	if was.GetSchedule() == "" || named.Pause.GetSchedule() == "" {
		named = command.Named
	}
	tx.NoteMove(kind, wire.ScopeOf(former.GetNamed()), wire.ScopeOf(named))
	return catalog.PutNamed(tx, named, former)
}

// reviseAll parses all definitions again, after a change of the cluster's zone or a migration.
func reviseAll(tx *txn.Tx) {
	if tx.Meta.Revision != 0 {
		tx.Meta.Revision = catalog.NextRevision(tx)
		tx.Meta.MembersRevision = tx.Meta.Revision
		tx.State.Catalog = defs.LoadCatalog(tx.KV, tx.Meta)
	}
}

// checkCalendars rejects days that name a calendar that does not exist, or belongs to another scope.
func checkCalendars(tx *txn.Tx, days *orrerypb.Days, scope string) *orrerypb.Answer {
	for _, name := range defs.CalendarsOf(days) {
		switch calendar := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindCalendar, name)).GetNamed(); {
		case !txn.SeesNamed(tx.Rights, calendar):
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

// checkDues rejects a version of a job whose due times are not those that the leader computed. j is nil
// for a new job.
func checkDues(tx *txn.Tx, j *txn.Job, put *orrerypb.PutJob) *orrerypb.Answer {
	if tx.Revised && (put.KeepsDue || len(defs.CalendarsOf(put.Job.GetDays())) > 0) {
		return answers.OutdatedByRevision()
	}
	if refused := checkCalendars(tx, put.Job.GetDays(), facts.ScopeOfJob(put.Job)); refused != nil || j == nil {
		return refused
	}
	if put.KeepsDue && put.NextNs == facts.NextDue(j.JobState) {
		return nil
	}
	return starts.CheckSettle(tx, j, put.Settle, put.NextNs, 0)
}
