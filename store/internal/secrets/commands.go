package secrets

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// The actions of audit rows, and the kinds of events.
const (
	ActionSet    = "set_secret"
	ActionRemove = "remove_secret"

	EventSet     = "secret_set"
	EventRemoved = "secret_removed"
)

// Writer applies the [Commands].
type Writer struct {
	*apply.Context
	Scopes *auth.Scopes
	Teams  teams.Teams

	JobScope func(uid uint64) string      // returns the scope of a job
	JobNames func(uids []uint64) []string // returns their names as the author may see them, sorted
	Changed  func()                       // is called after a secret was set or removed
}

// Commands are the commands for secrets.
var Commands = []apply.Row[Writer]{putCommand, removeCommand}

var putCommand = apply.Declare(apply.Command[Writer, *orrerypb.PutSecret]{
	Permit: func(w Writer, command *orrerypb.PutSecret) error {
		if len(command.Replaces) > 0 {
			return w.CheckAdmin()
		}
		scope, err := w.scopeAfter(command)
		inFormerScope := w.checkWrite(command.Name, apply.NameTaken("secret", command.Name))
		inNewScope := w.CheckRole(access.RoleWrite, scope, nil)
		return cmp.Or(err, inFormerScope, inNewScope)
	},
	Apply: Writer.put,
	Audit: func(_ Writer, command *orrerypb.PutSecret, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		if len(command.Replaces) > 0 {
			return nil // the value stays
		}
		return &orrerypb.AuditRecord{Action: ActionSet, About: command.Name}
	},
})

// put sets a secret. Only admins can set a secret that is restricted to the jobs of admins.
func (w Writer) put(command *orrerypb.PutSecret) *orrerypb.Answer {
	former := Load(w.KV, command.Name)
	switch {
	case len(command.Replaces) > 0:
		return w.reseal(former, command)
	case former == nil && w.KV.Count(records.Secrets.Prefix) >= MaxSecrets:
		return apply.Refuse(check.Conflict,
			"secret %q: the cluster has %d, which is the most it keeps; remove one that no job refers to",
			command.Name, MaxSecrets)
	case (former.GetAdmin() || command.Admin) && !w.Author.GetAdmin():
		return refuseUnlessAdmin(command.Name)
	}
	secret := &orrerypb.SecretRecord{
		Name:   command.Name,
		Sealed: command.Sealed,
		Admin:  command.Admin,
		SetNs:  w.At,
		Author: w.Author,
	}
	secret.Scope, _ = w.scopeAfter(command) // Permit has reported the error
	if former == nil || former.Scope != secret.Scope {
		if refused := w.checkNewInScope(secret); refused != nil {
			return refused
		}
	}
	if before := w.notifying(former); len(before) > len(w.notifying(secret)) {
		return apply.Refuse(check.Conflict,
			"secret %q: the notify of scope %s refers to it, but could not use it; change that first",
			secret.Name, apply.JoinNames(before))
	}
	w.NoteMove("secret", former.GetScope(), secret.Scope)
	w.KV.Put(records.Secrets.Key(command.Name), records.Encode(secret))
	w.Emit(&orrerypb.Event{Kind: EventSet, Scope: secret.Scope})
	w.Changed()
	return apply.Changed()
}

// reseal stores a secret under another key, unless somebody has set or removed it meanwhile. secret may be nil.
func (w Writer) reseal(secret *orrerypb.SecretRecord, command *orrerypb.PutSecret) *orrerypb.Answer {
	if !bytes.Equal(secret.GetSealed(), command.Replaces) {
		return apply.Unchanged()
	}
	secret.Sealed = command.Sealed
	w.KV.Put(records.Secrets.Key(command.Name), records.Encode(secret))
	w.Changed()
	return apply.Changed()
}

// checkNewInScope refuses a secret if its scope has no room for it, or if jobs that refer to it could not use it there.
// Jobs that the author cannot see do not block the change.
func (w Writer) checkNewInScope(secret *orrerypb.SecretRecord) *orrerypb.Answer {
	fill := Fill(w.KV, secret.Scope)
	refused := w.Teams.CheckShare(secret.Scope, fill, 1, "secrets", "delete one that no job refers to")
	if refused != nil {
		return refused
	}
	excluded := slices.DeleteFunc(users(w.KV, secret.Name), func(uid uint64) bool {
		scope := w.JobScope(uid)
		return !w.Rights.May(access.RoleRead, scope) || mayUse(w.Scopes, scope, secret)
	})
	if len(excluded) == 0 {
		return nil
	}
	return apply.Refuse(check.Conflict, "secret %q: these jobs refer to it, but could not use it: %s; "+
		"give it their scope, or list it in the secrets of that scope",
		secret.Name, apply.JoinNames(w.JobNames(excluded)))
}

// scopeAfter returns the scope that a secret has after it is set. The error says that the author must name one.
func (w Writer) scopeAfter(command *orrerypb.PutSecret) (string, error) {
	switch former := Load(w.KV, command.Name); {
	case command.Scope == access.AllScopes:
		return "", nil
	case command.Scope != "":
		return command.Scope, nil
	case former != nil:
		return former.Scope, nil
	}
	return w.Rights.Home()
}

var removeCommand = apply.Declare(apply.Command[Writer, *orrerypb.RemoveSecret]{
	Permit: func(w Writer, command *orrerypb.RemoveSecret) error {
		return w.checkWrite(command.Name, check.Errorf(check.NotFound, "no secret %q", command.Name))
	},
	Apply: Writer.remove,
	Audit: func(_ Writer, command *orrerypb.RemoveSecret, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: ActionRemove, About: command.Name}
	},
})

// remove removes a secret. Jobs that refer to it would fail, so that must be forced.
func (w Writer) remove(command *orrerypb.RemoveSecret) *orrerypb.Answer {
	former := Load(w.KV, command.Name)
	jobs := users(w.KV, command.Name)
	scopes := w.notifying(former)
	switch {
	case former == nil:
		return apply.Refuse(check.NotFound, "no secret %q", command.Name)
	case former.Admin && !w.Author.GetAdmin():
		return refuseUnlessAdmin(command.Name)
	case len(jobs) > 0 && !command.Force:
		return apply.Refuse(check.Conflict,
			"secret %q: jobs refer to it, and would fail without: %s", command.Name, apply.JoinNames(w.JobNames(jobs)))
	case len(scopes) > 0 && !command.Force:
		return apply.Refuse(check.Conflict,
			"secret %q: the notify of scope %s refers to it, and its messages would stop",
			command.Name, apply.JoinNames(scopes))
	}
	w.KV.Del(records.Secrets.Key(command.Name))
	w.Emit(&orrerypb.Event{Kind: EventRemoved, Scope: former.Scope})
	w.Changed()
	return apply.Changed()
}

// checkWrite checks the role write in the scope of a secret, if it is set: see [apply.Context.CheckRole].
func (w Writer) checkWrite(name string, errIfInvisible error) error {
	secret := Load(w.KV, name)
	switch {
	case secret == nil:
		return nil
	case !isVisible(w.Scopes, w.Rights, secret):
		return errIfInvisible
	}
	return w.CheckRole(access.RoleWrite, secret.Scope, nil)
}

func refuseUnlessAdmin(name string) *orrerypb.Answer {
	return apply.Refuse(check.Conflict,
		"secret %q is for jobs of admins alone: only with the scope admin is it set or removed", name)
}

// notifying returns the scopes whose notify keeps a secret from being removed.
func (w Writer) notifying(secret *orrerypb.SecretRecord) []string {
	return notifying(w.Scopes, secret)
}
