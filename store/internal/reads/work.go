package reads

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// getStanding answers where the work stands that a retry or a manual run would do, or that a backfill has left. The
// response has no standing if nothing is known about that work.
func getStanding(q txn.Query, request *orrerypb.WorkRequest, r *orrerypb.Response) error {
	standings := owed.NewStandings(q)
	if request.Backfill != 0 {
		r.Standing = &orrerypb.Standing{SettledDates: standings.SettledDates(request.Backfill, request.Uid)}
		return nil
	}
	if run := request.GetRun(); run != nil {
		uid, ok := q.VisibleUID(run.Job)
		if !ok {
			return answers.NoJob(run.Job)
		}
		if request.Booked {
			r.Standing = standings.OfBooking(uid, run.Values)
		} else {
			r.Standing = standings.OfRun(uid, run)
		}
		return nil
	}
	retry := request.GetRetry()
	x := cmp.Or(load.Execution(q.KV, retry.GetExecution()), retry.GetArchived())
	if x == nil || !lazy.SeesExecution(q, x) {
		return answers.NoExecution(retry.GetExecution())
	}
	x, overwritten := standings.SelectByValues(x, request.Changed)
	r.Standing = standings.OfRetry(x, retry)
	if r.Standing != nil {
		r.Standing.Overwritten = overwritten
	}
	return nil
}
