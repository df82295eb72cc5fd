package store

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// loadMeta returns the settings and counters of the whole state.
func loadMeta(t *tx) *orrerypb.StateMeta {
	return cmp.Or(
		records.Load[orrerypb.StateMeta](t, records.Meta.Key()),
		&orrerypb.StateMeta{Version: feature.Basics.Version()},
	)
}

// lookupName returns the uid of the job that currently has the name.
func lookupName(t *tx, name string) (uid uint64, ok bool) {
	value, ok := t.Get(records.Names.Key(name))
	if !ok {
		return 0, false
	}
	return records.ParseNumber(value), true
}

// loadJob returns the state of a job, or nil. Deleted jobs are included while some of their
// records are kept.
func loadJob(t *tx, uid uint64) *orrerypb.JobState {
	return records.Load[orrerypb.JobState](t, records.Jobs.Key(uid))
}

// loadDefinition returns a version of a job, or nil if it is no longer kept.
func loadDefinition(t *tx, uid, version uint64) *orrerypb.JobRecord {
	return records.Load[orrerypb.JobRecord](t, records.Definitions.Key(uid, version))
}

// loadExecution returns an execution, open or closed, or nil.
func loadExecution(t *tx, id uint64) *orrerypb.ExecutionRecord {
	return records.Load[orrerypb.ExecutionRecord](t, records.Executions.Key(id))
}

// openIDs returns the open executions of a job, oldest first.
func openIDs(t *tx, uid uint64) []uint64 {
	ids := records.AllIDs(t, records.Open.Of(uid))
	sortInSteps(t, ids) // those that have followed an edit are under a later version
	return ids
}

// pastIDs returns the latest closed executions of a job, without those set aside: runs, oldest first, then skips.
func pastIDs(t *tx, uid uint64) []uint64 {
	return append(records.AllIDs(t, records.Runs.Of(uid)), records.AllIDs(t, records.Skips.Of(uid))...)
}

// keptIDs returns all closed executions of a job, in no order.
func keptIDs(t *tx, uid uint64) []uint64 {
	return slices.Concat(
		records.AllIDs(t, records.RunsAside.Of(uid)),
		records.AllIDs(t, records.SkipsAside.Of(uid)),
		pastIDs(t, uid),
	)
}

func ifElse[T any](first bool, yes, no T) T {
	if first {
		return yes
	}
	return no
}
