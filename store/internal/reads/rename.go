package reads

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// formerNames returns the names that a job had, if the reader sees it.
func formerNames(q txn.Query, name string) []*orrerypb.FormerName {
	if uid, ok := q.Lookup(name); ok {
		return load.Job(q.KV, uid).FormerNames
	}
	return nil
}
