package edits

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Calendars, pauses, resources and scopes are called named definitions. Like jobs, they have versions.
//
// Changing one raises the state's revision, so a command that the leader has computed from the earlier definitions is
// refused as outdated. The change does not move any due time by itself. The leader goes through the affected jobs in
// pages afterwards, and proposes their new due times with MoveDue.

var writeNamedCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.WriteNamed]{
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

// writeNamed creates, updates or deletes a named definition, or resumes a pause. Writing a definition that equals the
// stored one changes nothing.
//
// [Trial] calls writeNamed too, for creations and updates. Package catalog then changes only a copy of the catalog in
// memory, so writeNamed must leave all writing to that package.
func writeNamed(tx *txn.Tx, command *orrerypb.WriteNamed) *orrerypb.Answer {
	kind, name := command.Named.GetKind(), command.Named.GetName()
	former := defs.Current(tx.State.Catalog, defs.RefOf(kind, name))
	switch want := command.CheckVersion; {
	case former == nil && (command.Delete || command.Resume):
		return apply.Refuse(check.NotFound, "no %s %q", kind, name)
	case former == nil && want != 0 && want != wire.NoJob:
		return apply.Refuse(check.Conflict, "%s %q does not exist, but the write expects it to", kind, name)
	case former != nil && want == wire.NoJob:
		return apply.Refuse(check.Conflict, "%s %q already exists", kind, name)
	case former != nil && want != 0 && want != wire.AnyJob && want != former.Version:
		return apply.Refuse(check.Conflict, "%s %q is at version %d; the write asked for version %d",
			kind, name, former.Version, want)
	case command.Delete:
		return catalog.DeleteNamed(tx, former, execution.ReasonNone)
	case command.Resume:
		resumed := catalog.WithResumption(former.Named, tx.At, command.Named.Pause.GetMissed())
		return catalog.PutVersion(tx, resumed, former, nil)
	case former == nil && len(defs.Refs(tx.State.Catalog, kind)) >= limits.MaxNamed[kind]:
		return apply.Refuse(check.Conflict, "%s %q: the cluster has %d, which is the most it keeps; remove one first",
			kind, name, limits.MaxNamed[kind])
	}
	refused := cmp.Or(
		checkCalendars(tx, command.Named.Pause.GetDays(), command.Named.Pause.GetScope()),
		checkUsers(tx, command.Named, former.GetNamed()),
	)
	if refused != nil {
		return refused
	}
	if refused := limits.CheckNamedShare(tx, command.Named, former.GetNamed()); refused != nil {
		return refused
	}
	// A pause that was resumed stays resumed if the same definition is written again, or if the pause is recurring
	// before and after the edit. Any other edit puts the pause back in force.
	was := former.GetNamed().GetPause()
	named := catalog.WithResumption(command.Named, was.GetResumedNs(), was.GetResumedMissed())
	if proto.Equal(named, former.GetNamed()) {
		return &orrerypb.Answer{Version: former.Version}
	}
	if was.GetSchedule() == "" || named.Pause.GetSchedule() == "" {
		named = command.Named
	}
	tx.NoteMove(kind, wire.ScopeOf(former.GetNamed()), wire.ScopeOf(named))
	return catalog.PutNamed(tx, named, former)
}

// permitNamed requires the role write in a named definition's current scope and, for a creation or update, in its new
// scope. If the author may not see the stored definition, the error does not reveal its scope. Scopes themselves have
// their own rules, in package access.
func permitNamed(tx *txn.Tx, command *orrerypb.WriteNamed) (err error) {
	named := command.Named
	writes := !command.Delete && !command.Resume
	former := defs.Current(tx.State.Catalog, defs.RefOf(named.GetKind(), named.GetName())).GetNamed()
	switch {
	case named.GetKind() == wire.KindScope:
		return auth.PermitScope(&tx.Context, command, former)
	case former == nil:
	case txn.SeesNamed(tx.Rights, former):
		err = tx.CheckRole(access.RoleWrite, wire.ScopeOf(former), nil)
	case writes:
		return apply.NameTaken(named.Kind, named.Name)
	default:
		return check.Errorf(check.NotFound, "no %s %q", named.Kind, named.Name)
	}
	if writes {
		return cmp.Or(err, tx.CheckRole(access.RoleWrite, wire.ScopeOf(named), nil))
	}
	return err
}

// checkCalendars refuses the "days" of a job or pause in the given scope if they name a calendar that does not exist,
// is hidden from the author, or belongs to another scope. days may be nil.
func checkCalendars(tx *txn.Tx, days *orrerypb.Days, scope string) *orrerypb.Answer {
	for _, name := range defs.CalendarsOf(days) {
		switch calendar := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindCalendar, name)).GetNamed(); {
		case !txn.SeesNamed(tx.Rights, calendar):
			return apply.Refuse(check.Invalid,
				"days: no calendar %q: expected dates, or the name of a calendar that was written before", name)
		case calendar.Scope != "" && calendar.Scope != scope:
			return apply.Refuse(check.Invalid,
				"days: calendar %q is only for scope %s; without a scope it would be for everyone",
				name, calendar.Scope)
		}
	}
	return nil
}

// checkUsers refuses a version of a named definition that would make the jobs or pauses which use it invalid. former
// is the stored version, or nil for a new definition.
func checkUsers(tx *txn.Tx, named, former *orrerypb.Named) *orrerypb.Answer {
	entersScope := named.Scope != "" && named.Scope != former.GetScope()
	switch {
	case named.Kind == wire.KindScope &&
		named.Name != access.AllScopes &&
		(former == nil || !auth.SameConfinement(former.Team, named.Team)):
		return checkJobsFitScope(tx, named)
	case named.Kind == wire.KindResource && entersScope:
		return checkResourceUsers(tx, named)
	case named.Kind == wire.KindCalendar && entersScope:
		return checkCalendarUsers(tx, named)
	}
	return nil
}

// checkJobsFitScope refuses a version of a scope that would forbid members, users or secrets which the scope's jobs
// already use.
func checkJobsFitScope(tx *txn.Tx, named *orrerypb.Named) *orrerypb.Answer {
	definition := wire.ToScope(named)
	var first error
	broken := slices.DeleteFunc(catalog.JobsIn(tx, named.Name), func(uid uint64) bool {
		record := load.Definition(tx.KV, uid, load.Job(tx.KV, uid).Version)
		err := confinementError(tx, record.Job, record.Secrets, &definition)
		if first == nil && err != nil {
			first = check.Invalidf("job %s: %v", record.Job.Name, err)
		}
		return err == nil
	})
	if first != nil {
		return apply.Refuse(check.Conflict, "scope %q does not fit these jobs: %s; change them first (%v)",
			named.Name, apply.JoinNames(tx.ShownNames(broken)), first)
	}
	return nil
}

// checkCalendarUsers refuses to give a calendar to a scope while jobs or pauses outside that scope use the calendar.
func checkCalendarUsers(tx *txn.Tx, named *orrerypb.Named) *orrerypb.Answer {
	others := tx.ShownNames(usersOutsideScope(tx, named))
	for _, pause := range defs.PausesNaming(tx.State.Catalog, defs.RefOf(named.Kind, named.Name)) {
		if defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, pause)).Named.Pause.GetScope() != named.Scope {
			others = append(others, "a pause")
		}
	}
	if len(others) > 0 {
		return apply.Refuse(check.Conflict,
			"calendar %q is used outside scope %s, by %s; remove it from their days first",
			named.Name, named.Scope, apply.JoinNames(others))
	}
	return nil
}

// checkResourceUsers refuses to give a resource to a scope while jobs outside that scope use the resource. The scope's
// team could otherwise stop those jobs, for example by lowering the capacity.
func checkResourceUsers(tx *txn.Tx, named *orrerypb.Named) *orrerypb.Answer {
	others := usersOutsideScope(tx, named)
	if len(others) > 0 {
		return apply.Refuse(check.Conflict,
			"resource %q is used outside scope %s, by %s; choose another name, or remove it from their uses first",
			named.Name, named.Scope, apply.JoinNames(slices.Compact(tx.ShownNames(others))))
	}
	return nil
}

// usersOutsideScope returns the uids of the jobs that use a calendar or resource and are not in named.Scope.
func usersOutsideScope(tx *txn.Tx, named *orrerypb.Named) []uint64 {
	users := records.AllIDs(tx.KV, records.Users.Of(defs.RefOf(named.Kind, named.Name)))
	return slices.DeleteFunc(users, func(uid uint64) bool { return tx.ScopeOf(uid) == named.Scope })
}

// reloadCatalog parses all named definitions again and raises the revision, after a change of the settings or a
// migration has changed their meaning. It does nothing if the state never had a named definition.
func reloadCatalog(tx *txn.Tx) {
	if tx.Meta.Revision != 0 {
		tx.Meta.Revision = catalog.NextRevision(tx)
		tx.Meta.MembersRevision = tx.Meta.Revision
		tx.State.Catalog = defs.LoadCatalog(tx.KV, tx.Meta)
	}
}
