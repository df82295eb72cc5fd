package runs

import (
	"cmp"
	"fmt"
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
// successes between them, so the two overlap; where both have an execution, the state's counts, unless a restore has
// ended it.
//
// noJob is the state's error if it has no job of that name. It is returned unless the archive has had one.
func (q Query) continueInArchive(c *gateway.Client, list api.ExecutionList, noJob error) (api.ExecutionList, error) {
	state, err := c.Archive()
	if state == nil {
		return list, cmp.Or(noJob, err)
	}
	var job *orrerypb.JobView
	if q.Job != "" {
		job, _ = c.PeekJob(q.Job) // nil: it was deleted, and has only its last name
	}
	search, needed := q.inArchive(list, job, store.ArchiveSpansRestore(state))
	if !needed {
		return list, noJob
	}
	page, err := c.SearchArchive(search)
	if err != nil {
		return list, err
	}
	if noJob != nil && len(page.Rows) == 0 && q.Before == 0 {
		if page.More != 0 || len(page.Warnings()) > 0 {
			c.Warn("", fmt.Sprintf("job %q does not exist; the archive may have a deleted one of that name", q.Job))
		} else if !wasArchived(c, q.Job) {
			return list, noJob
		}
	}
	c.Warn("", page.Warnings()...)
	spansRestore := store.ArchiveSpansRestore(state)
	for i, row := range page.Rows {
		if i > 0 && q.listsItems() && len(list.Executions) >= 2*maxListed {
			page.More = page.Rows[i-1].GetExecution().GetId()
			break
		}
		if spansRestore { // the archive has the real end of what a restore has cancelled
			list.Executions = slices.DeleteFunc(list.Executions, func(x api.Execution) bool {
				return uint64(x.Group) == row.GetExecution().GetId()
			})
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
		count++
		if count > q.Limit {
			list.More = max(list.More, uint64(list.Executions[i-1].Group))
		}
		if uint64(x.Group) < list.More {
			list.Executions = list.Executions[:i]
			break
		}
	}
	archived := job == nil || wire.ToJob(job.GetRecord().GetJob()).History != orrery.NoHistory
	if archived && page.Away == nil && state.GetCopy() == nil {
		list.CompleteSince = q.completeSince(list.CompleteSince, state, page)
	}
	return list, nil
}

// inArchive returns the search for what the list lacks, and whether it may lack anything. job is nil unless the query
// is about one that exists. After a restore, the state does not know what it lacks.
func (q Query) inArchive(
	list api.ExecutionList, job *orrerypb.JobView, restored bool,
) (search archive.Query, needed bool) {
	search = archive.Query{From: q.From, To: q.To, Before: q.Before, MinID: list.More, Limit: q.Limit}
	if q.Job != "" {
		search.Jobs = []string{q.Job}
		for _, former := range job.GetState().GetFormerNames() {
			search.Jobs = append(search.Jobs, former.GetName())
		}
	}
	// Only a time range reaches back to before the job was created, or its history cleared.
	began := wire.Time(job.GetState().GetCountsSinceNs())
	if q.From.IsZero() && q.To.IsZero() {
		search.From = began
	}
	if !restored && (q.Job == "" || job != nil) {
		list.CompleteSince = slices.MaxFunc([]time.Time{list.CompleteSince, began}, time.Time.Compare)
		if !list.CutShort() || !list.CompleteSince.After(search.From) {
			return search, false
		}
		if q.To.IsZero() || list.CompleteSince.Before(q.To) {
			search.To = list.CompleteSince
		}
	}
	listed := map[uint64]bool{}
	for _, x := range list.Executions {
		listed[uint64(x.Group)] = orrery.Reason(x.Reason) != orrery.ReasonRestored
	}
	search.Match = func(row *orrerypb.ArchiveRow) bool {
		x := row.GetExecution()
		// Another may have a former name.
		ofJob := q.Job == "" || x.GetJobName() == q.Job || x.GetUid() == job.GetState().GetUid()
		return ofJob && !listed[x.GetId()] && len(q.Select(x)) > 0
	}
	return search, true
}

// wasArchived reports whether the archive has, or may have, any execution of a job that the caller may read.
func wasArchived(c *gateway.Client, job string) bool {
	page, _ := c.SearchArchive(archive.Query{Jobs: []string{job}, Limit: 1})
	return len(page.Rows) > 0 || page.More != 0
}

// completeSince returns from when on the state and the archive together have all executions, given that time
// for the state.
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
