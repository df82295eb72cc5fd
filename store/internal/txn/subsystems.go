package txn

import (
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

// The packages access, archive, audit and secrets do not know Tx or State. The methods in this file hand each of these
// packages the parts of the state that it needs.

// Directory returns read access to the tokens, logins, remote workers and roles in t.
func (s *State) Directory(t *kv.Tx) auth.Directory {
	return auth.Directory{KV: t, Version: s.Meta.Version, Scopes: defs.DefinedScopes(s.Catalog)}
}

// AccessWriter returns the writer through which the current command changes tokens, logins and remote workers.
func (tx *Tx) AccessWriter() auth.Writer {
	return auth.Writer{
		Context:    &tx.Context,
		Scopes:     defs.DefinedScopes(tx.State.Catalog),
		Teams:      tx.State.Teams(),
		Log:        tx.AuditLog(),
		CheckQuota: tx.CheckQuota,
	}
}

// ArchiveOutbox returns the queue of history and audit rows that wait to be written to the archive.
func (tx *Tx) ArchiveOutbox() archive.Outbox {
	return archive.Outbox{
		Context: &tx.Context,
		Limits:  tx.State.ArchiveLimits,
		Teams:   tx.State.Teams(),
		Urgent:  revocations,
		Prompt:  action.Redefinitions,
		Changes: action.Changes,
	}
}

// revocations are the audit actions that may take access away. Their rows are archived without delay, so that a cluster
// that is rebuilt from an older backup can learn of the revocations.
var revocations = []string{
	action.RevokeToken, action.RemoveMember, action.PutScope, action.DeleteScope, action.SetSecret, action.RemoveSecret,
	placement.ActionForgetWorker, placement.ActionResignWorker,
}

// AuditLog returns the audit log, for adding or trimming rows directly. Commands normally use [Tx.Audit].
func (tx *Tx) AuditLog() audit.Log {
	return audit.Log{Outbox: tx.ArchiveOutbox()}
}

// SecretsWriter returns the writer through which the current command sets and removes secrets.
func (tx *Tx) SecretsWriter() secrets.Writer {
	return secrets.Writer{
		Context:  &tx.Context,
		Scopes:   defs.DefinedScopes(tx.State.Catalog),
		Teams:    tx.State.Teams(),
		JobScope: tx.ScopeOf,
		JobNames: tx.ShownNames,
		Changed:  tx.RenewWatches,
	}
}

// SecretsIn returns the encrypted values of the named secrets, for a job in the given scope. admin says that an admin
// wrote the job. A secret that is not set is missing from the result, and a secret that the job may not use has an
// empty value.
func (s *State) SecretsIn(scope string, names []string, admin bool) (sealed map[string][]byte) {
	if len(names) == 0 {
		return nil
	}
	s.KV.View(func(t *kv.Tx) { sealed = secrets.Sealed(t, defs.DefinedScopes(s.Catalog), scope, names, admin) })
	return sealed
}
