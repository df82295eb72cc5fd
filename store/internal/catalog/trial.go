package catalog

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// suppose makes a definition current for the rest of a trial.
func suppose(tx *txn.Tx, record *orrerypb.NamedRecord) *orrerypb.Answer {
	tx.State.Catalog = defs.WithVersions(tx.State.Catalog, tx.Meta, record.Named.Kind, record.Named.Name, []defs.NamedVersion{defs.ParseVersion(record)})
	return apply.Unchanged()
}
