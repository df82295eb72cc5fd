package txn

import (
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

func (s *State) Directory(t *kv.Tx) access.Directory {
	return access.Directory{KV: t, Version: s.Meta.Version, Scopes: defs.DefinedScopes(s.Catalog)}
}

func (tx *Tx) AccessWriter() access.Writer {
	return access.Writer{
		Context:    &tx.Context,
		Scopes:     defs.DefinedScopes(tx.State.Catalog),
		Teams:      tx.State.Teams(),
		Log:        tx.AuditLog(),
		CheckQuota: tx.CheckQuota,
	}
}
