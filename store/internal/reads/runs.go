package reads

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MaxRuns is the most runs that one ListRunsRequest may ask for, over all its jobs.
const MaxRuns = 5000

// listRuns answers with summaries of the latest runs of the requested jobs. It omits jobs that are unknown or hidden
// from the reader.
func listRuns(q txn.Query, req *orrerypb.ListRunsRequest, r *orrerypb.Response) error {
	if wanted := len(req.Uids) * int(max(req.Latest, 1)); wanted > MaxRuns {
		return check.Invalidf("list: the latest %d runs of %d jobs, want at most %d in all",
			req.Latest, len(req.Uids), MaxRuns)
	}
	for _, uid := range req.Uids {
		j := &lazy.Job{Query: q, UID: uid}
		if j.Stored() != "" && !q.HidesJob(uid) {
			r.Runs = append(r.Runs, runsOfJob(j, int(req.Latest)))
		}
	}
	return nil
}

// runsOfJob counts a job's open executions, and summarizes its newest runs, whether running or closed. latest is the
// most runs to return.
func runsOfJob(j *lazy.Job, latest int) *orrerypb.JobRuns {
	all := &orrerypb.JobRuns{Uid: j.UID, Streak: j.StreakRecord()}
	if j.Number(field.StateOpen) > 0 {
		for _, id := range load.OpenIDs(j.Query.KV, j.UID) {
			x := &lazy.Execution{Query: j.Query, ID: id}
			if x.Visible() {
				countOpen(x, all)
			}
		}
	}
	past := 0
	j.Query.KV.ScanDown(records.Runs.Of(j.UID), "", func(key, _ string) bool {
		if past == latest {
			return false
		}
		if x := (&lazy.Execution{Query: j.Query, ID: records.LastNumber(key)}); x.Visible() {
			all.Runs = append(all.Runs, summarizeRun(x))
			past++
		}
		return true
	})
	slices.SortFunc(all.Runs, func(x, y *orrerypb.Run) int {
		j.Query.KV.Spend(1)
		return cmp.Compare(y.Id, x.Id)
	})
	all.Runs = all.Runs[:min(latest, len(all.Runs))]
	return all
}

// countOpen counts an open execution in all, as waiting or as running. For a running execution it also adds a summary,
// and counts the unstarted items and the pending retries.
func countOpen(x *lazy.Execution, all *orrerypb.JobRuns) {
	if execution.State(peek.Number(x.Stored(), field.ExecutionState)) == execution.StateQueued {
		all.Waiting++
		return
	}
	record := x.Decoded()
	if !work.HasStarted(record) {
		all.Waiting++
		all.Assigned++
		return
	}
	all.Running++
	all.Runs = append(all.Runs, summarizeRun(x))
	all.UnstartedItems += uint64(record.Progress.GetWaiting() + record.Progress.GetDue())
	all.Retries += uint64(record.Progress.GetBackoff())
	for _, slot := range record.Slots {
		switch {
		case slot.State != uint32(execution.StateBackoff):
		case slot.N == 0:
			all.UnstartedItems++
		default:
			all.Retries++
		}
	}
}

// summarizeRun returns the state, outcome and times of an execution. It picks them from the encoded record, to avoid
// decoding the attempts and their output.
func summarizeRun(x *lazy.Execution) *orrerypb.Run {
	run := &orrerypb.Run{Id: x.ID}
	for f, record := (peek.Field{}), x.Stored(); record != ""; {
		switch f, record = peek.Next(record); f.At {
		case field.ExecutionState:
			run.State = uint32(f.Number)
		case field.ExecutionOutcome:
			run.Outcome = uint32(f.Number)
		case field.ExecutionReason:
			run.Reason = f.Bytes
		case field.ExecutionStarted:
			run.StartedNs = int64(f.Number)
		case field.ExecutionClosed:
			run.ClosedNs = int64(f.Number)
		case field.ExecutionTook:
			run.TookNs = int64(f.Number)
		}
	}
	return run
}
