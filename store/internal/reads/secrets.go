package reads

import (
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

func secretsQuery(q txn.Query) secrets.Query {
	return secrets.Query{
		KV:       q.KV,
		Rights:   q.Rights,
		Scopes:   defs.DefinedScopes(q.State.Catalog),
		HidesJob: q.HidesJob,
		JobName:  func(uid uint64) string { return load.Job(q.KV, uid).Name },
	}
}
