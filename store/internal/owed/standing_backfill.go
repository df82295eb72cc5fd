package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

// SettledDates returns those failed dates of the job uid in a backfill whose work has since been done or dismissed, or
// is under way. It returns none for a job that the reader does not see.
func (all Standings) SettledDates(backfill, uid uint64) []int32 {
	parts := load.Backfill(all.KV, backfill).GetJobs()
	i := slices.IndexFunc(parts, func(part *orrerypb.BackfillJob) bool { return part.Uid == uid })
	l, ok := all.lookUp(uid)
	if i < 0 || !ok || all.HidesJob(uid) {
		return nil
	}
	isLeft := map[int32]bool{} // has each date of which the history keeps an unsuccessful execution
	for _, id := range load.AllClosedIDs(l.KV, uid) {
		x := load.Execution(l.KV, id)
		if x.Backfill == backfill && x.Outcome != uint32(execution.OutcomeSucceeded) {
			state, _ := l.stateOf(l.withDefinition(x), nil)
			isLeft[x.Date] = isLeft[x.Date] || !state.IsSettled()
		}
	}
	// Without its execution, a failure is settled if its record is gone. A cancelled date has never had a record.
	hadRecords := l.job.UndoneDropped == 0 && parts[i].Cancelled+parts[i].Skipped == 0
	return slices.DeleteFunc(slices.Clone(parts[i].FailedDates), func(date int32) bool {
		if left, isKept := isLeft[date]; isKept {
			return left
		}
		return !hadRecords || undoneWithPrefix(l.KV, l.job, datePrefix(date)) != nil
	})
}
