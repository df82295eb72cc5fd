package txn

import (
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

// This file connects the state and its jobs to package secrets.

// SecretsIn is like Secrets, for a job that has a scope.
func (s *State) SecretsIn(scope string, names []string, admin bool) (sealed map[string][]byte) {
	if len(names) == 0 {
		return nil
	}
	s.KV.View(func(t *kv.Tx) { sealed = secrets.Sealed(t, defs.DefinedScopes(s.Catalog), scope, names, admin) })
	return sealed
}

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
