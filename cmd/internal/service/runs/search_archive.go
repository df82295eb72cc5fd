package runs

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// continueInArchive merges what the archive has into the list from the state. That keeps old failures without the
// successes between them, so the two overlap; where both have an execution, the state's counts, unless a restore has ended it.
//
// noJob is the state's error if it has no job of that name. It is returned unless the archive has had one.
func (q Query) continueInArchive(c *gateway.Client, list api.ExecutionList, noJob error) (api.ExecutionList, error) {
	state, err := c.Archive()
	if state == nil {
		return list, cmp.Or(noJob, err)
	}
	// The state knows what it has dropped, but not what a deleted job of the same name had, or what a restore undid.
	if noJob == nil && !list.CutShort() && (list.More != 0 || q.Job == "") && !store.ArchiveSpansRestore(state) {
		return list, nil
	}
	search, archived := q.inArchive(c, list)
	page, err := c.SearchArchive(search)
	if err != nil {
		return list, err
	}
	if noJob != nil && len(page.Rows) == 0 && page.More == 0 && q.Before == 0 && len(page.Warnings()) == 0 && !wasArchived(c, q.Job) {
		return list, noJob
	}
	c.Warn("", page.Warnings()...)
	spansRestore := store.ArchiveSpansRestore(state)
	for _, row := range page.Rows {
		if spansRestore { // the archive has the real end of what a restore has cancelled
			list.Executions = slices.DeleteFunc(list.Executions, func(x api.Execution) bool { return uint64(x.Group) == row.GetExecution().GetId() })
		}
		list.Executions = append(list.Executions, q.Select(row.GetExecution())...)
	}
	slices.SortStableFunc(list.Executions, func(a, b api.Execution) int { return cmp.Compare(b.Group, a.Group) })
	list.More = max(list.More, page.More)
	count := 0
	for i, x := range list.Executions {
		if i > 0 && x.Group == list.Executions[i-1].Group {
			continue
		}
		if count++; count > q.Limit {
			list.More = max(list.More, uint64(list.Executions[i-1].Group))
		}
		if uint64(x.Group) < list.More {
			list.Executions = list.Executions[:i]
			break
		}
	}
	if archived && page.Away == nil && state.GetCopy() == nil {
		list.CompleteSince = q.completeSince(list.CompleteSince, state, page)
	}
	return list, nil
}

// inArchive returns the search for what the list lacks, and whether the job's executions go to the archive at all.
func (q Query) inArchive(c *gateway.Client, list api.ExecutionList) (search archive.Query, archived bool) {
	search = archive.Query{From: q.From, To: q.To, Before: q.Before, MinID: list.More, Limit: q.Limit}
	var job *orrerypb.JobView
	if q.Job != "" {
		job, _ = c.PeekJob(q.Job) // a deleted job has only its last name
		search.Jobs = []string{q.Job}
	}
	listed := map[uint64]bool{}
	for _, x := range list.Executions {
		listed[uint64(x.Group)] = orrery.Reason(x.Reason) != orrery.ReasonRestored
	}
	search.Match = func(row *orrerypb.ArchiveRow) bool {
		x := row.GetExecution()
		ofJob := q.Job == "" || x.GetJobName() == q.Job || x.GetUid() == job.GetState().GetUid() // another may have a former name
		return ofJob && !listed[x.GetId()] && len(q.Select(x)) > 0
	}
	return search, job == nil || wire.ToJob(job.GetRecord().GetJob()).History != orrery.NoHistory
}

// wasArchived reports whether the archive has, or may have, any execution of a job that the caller may read.
func wasArchived(c *gateway.Client, job string) bool {
	page, _ := c.SearchArchive(archive.Query{Jobs: []string{job}, Limit: 1})
	return len(page.Rows) > 0 || page.More != 0
}

// completeSince returns from when on the state and the archive together have all executions, given that time for the state.
func (q Query) completeSince(inState time.Time, state *orrerypb.ArchiveState, page archive.Page) time.Time {
	limits := []time.Time{wire.Time(state.GetCompleteSinceNs()), page.Expired}
	for _, gap := range page.Gaps {
		limits = append(limits, gap.To)
	}
	since := slices.MinFunc([]time.Time{inState, slices.MaxFunc(limits, time.Time.Compare)}, time.Time.Compare)
	if len(page.Unreadable) > 0 {
		return inState
	} else if !since.After(q.From) {
		return time.Time{}
	}
	return since
}
