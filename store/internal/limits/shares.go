package limits

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CheckJobLimit returns a refusal if a set of writes would take the cluster beyond its limit of jobs, or a team beyond
// its share of that limit. Otherwise it returns nil. created is the net change in the cluster's number of jobs, and
// added is the net change in each scope.
func CheckJobLimit(tx *txn.Tx, created int64, added map[string]int64) *orrerypb.Answer {
	all := int64(tx.State.JobCount()) + created
	if !teams.MayBeScarce(all, tx.State.MaxJobs) {
		return nil
	}
	if created > 0 && all > tx.State.MaxJobs {
		return apply.Refuse(check.Conflict,
			"the cluster would have %d jobs, and may have %d; delete some, or use bookings for work that runs once",
			all, tx.State.MaxJobs)
	}
	if !tx.State.Teams().Exist() {
		return nil
	}
	tx.Flush() // JobFill reads the job index, which Flush updates
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		f := JobFill(tx.State, scope)
		f.All = all - added[scope]
		refused := tx.State.Teams().CheckShare(scope, f, added[scope], TableJobs, "delete some first")
		if refused != nil {
			return refused
		}
	}
	return nil
}

// JobFill returns the number of jobs in a scope and in the cluster, with the cluster's limit. It reads the job index,
// so a transaction must be flushed first.
func JobFill(s *txn.State, scope string) teams.Fill {
	return teams.Fill{Own: int64(s.JobIndex.JobsInScope(scope)), All: int64(s.JobCount()), Limit: s.MaxJobs}
}

// CheckNamedShare returns a refusal if writing a calendar, pause or resource would take its scope beyond its share of
// that kind, and otherwise nil. former is the version being replaced, or nil. An edit within one scope adds nothing,
// and always passes, as does the definition of a scope.
func CheckNamedShare(tx *txn.Tx, named, former *orrerypb.Named) *orrerypb.Answer {
	scope := wire.ScopeOf(named)
	if named.Kind == wire.KindScope || (former != nil && wire.ScopeOf(former) == scope) {
		return nil
	}
	return tx.State.Teams().CheckShare(
		scope, namedFill(tx.State.Catalog, named.Kind, scope), 1, named.Kind+"s", "delete one first",
	)
}

// HasRoomForPause reports whether one more pause fits both the cluster's limit and the scope's share.
func HasRoomForPause(tx *txn.Tx, scope string) bool {
	f := namedFill(tx.State.Catalog, wire.KindPause, scope)
	return !f.IsFull() && !tx.State.Teams().Exceeds(scope, f, 1)
}

// namedFill returns how many definitions of one kind a scope and the cluster have, with the cluster's limit.
func namedFill(c *defs.Catalog, kind, scope string) teams.Fill {
	return teams.FillOf(defs.CountByScope(c, kind), scope, int64(MaxNamed[kind]))
}

// WatchesByScope returns how many triggers on files and brokers each scope has. It reads the job index, so a
// transaction must be flushed first.
func WatchesByScope(s *txn.State, t *kv.Tx) map[string]int64 {
	n := map[string]int64{}
	t.Scan(records.Watches.Prefix, "", func(key, _ string) bool {
		n[s.JobIndex.ScopeOf(records.Watches.Owner(key))]++
		return true
	})
	return n
}

// BackfillsByTeam returns the ids of the backfills in progress and of the ended backfills, oldest first. A backfill
// belongs to the team of its first job, or to "" if that job has no team. It reads the job index, so a transaction
// must be flushed first.
func BackfillsByTeam(s *txn.State, t *kv.Tx) (open, ended map[string][]uint64) {
	open, ended = map[string][]uint64{}, map[string][]uint64{}
	for _, id := range records.AllIDs(t, records.Backfills.Prefix) {
		b := load.Backfill(t, id)
		team := s.Teams().Of(s.JobIndex.ScopeOf(b.Jobs[0].Uid))
		if b.Open > 0 {
			open[team] = append(open[team], id)
		} else {
			ended[team] = append(ended[team], id)
		}
	}
	return open, ended
}

// CountByTeam returns the length of each team's list in a result of [BackfillsByTeam].
func CountByTeam(lists map[string][]uint64) map[string]int64 {
	n := map[string]int64{}
	for name, list := range lists {
		n[name] = int64(len(list))
	}
	return n
}
