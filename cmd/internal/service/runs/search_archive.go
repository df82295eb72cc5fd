package runs

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The archive has an execution under the name that its job had then. This file says which of its rows and gaps belong
// to a list; [gateway.Client.Merge] does the rest.

// wildcards make a pattern of a name.
const wildcards = `*?[\`

// inArchive returns the search for the query. ofJob selects rows and gaps by their job and their creation.
func (q Query) inArchive(c *gateway.Client, ofJob func(name string, uid uint64, createdNs int64) bool) archive.Query {
	isHarmless := q.harmlessGaps(c)
	return archive.Query{
		From: q.From, To: q.To, Before: q.Before, Limit: q.Limit,
		Match: func(row *orrerypb.ArchiveRow) bool {
			x := row.GetExecution()
			return ofJob(x.GetJobName(), x.GetUid(), x.GetCreatedNs()) && len(q.Select(x)) > 0
		},
		MatchGap: func(g *orrerypb.ArchiveGap) bool {
			return (g.Job == "" || ofJob(g.Job, g.Uid, g.ToNs)) && !isHarmless(g)
		},
	}
}

// continueAllJobs completes the list of all jobs, or of those that match a pattern.
func (q Query) continueAllJobs(c *gateway.Client, kept keptPage) (api.ExecutionList, error) {
	if q.Jobs != "" {
		jobs, err := c.RenamesFor(archive.Query{From: q.From, Limit: q.Limit}, kept.History)
		if err != nil {
			return api.ExecutionList{}, err
		}
		q.aliases = namesOfJobsNamed(jobs, q.matchesName)
	}
	search := q.inArchive(c, q.selectsJob)
	merged, err := c.Merge(search, kept.History)
	return q.listOf(merged, kept), err
}

// selectsJob reports whether Jobs matches the job of an execution.
func (q Query) selectsJob(name string, uid uint64, createdNs int64) bool {
	return q.Jobs == "" || q.matchesName(name) || q.renamed[uid] || q.aliases.Has(name, createdNs)
}

func (q Query) matchesName(name string) bool {
	matches, _ := path.Match(q.Jobs, name) // the pattern was checked
	return matches
}

// renamedJobs returns the uids of the jobs with several names, of which Jobs matches one.
func (q Query) renamedJobs(c *gateway.Client) (map[uint64]bool, error) {
	if q.Jobs == "" {
		return nil, nil
	}
	uids := map[uint64]bool{}
	err := c.EachJob(&orrerypb.ListJobsRequest{Brief: true}, func(job *orrerypb.JobView) bool {
		for _, former := range job.GetState().GetFormerNames() {
			if q.matchesName(former.GetName()) || q.matchesName(job.GetState().GetName()) {
				uids[job.GetState().GetUid()] = true
			}
		}
		return true
	})
	return uids, err
}

// otherNames is like [Query.renamedJobs], but returns their names, and also knows the jobs that were deleted.
func (q Query) otherNames(c *gateway.Client) (gateway.Names, error) {
	if q.Jobs == "" {
		return nil, nil
	}
	jobs, err := c.Renames()
	return namesOfJobsNamed(jobs, q.matchesName), err
}

// namesOfJobsNamed returns all names of those jobs that have had a name which matches.
func namesOfJobsNamed(jobs []gateway.Names, matches func(name string) bool) (all gateway.Names) {
	for _, names := range jobs {
		if slices.ContainsFunc(names, func(f *orrerypb.FormerName) bool { return matches(f.Name) }) {
			all = append(all, names...)
		}
	}
	return all
}

// withUndoneNames adds the names to search.Jobs that a job may have had until a restore took it back to an earlier one.
// The job itself does not know those. Some may be another job's, whose executions the search tells apart by their uid.
func withUndoneNames(c *gateway.Client, job *orrerypb.JobView, search archive.Query, kept keptPage) ([]string, error) {
	wasRestored, err := c.WasRestoredSince(wire.Time(job.GetRecord().GetCreatedNs()))
	if !wasRestored || len(search.Jobs) == 0 {
		return search.Jobs, err
	}
	jobs, err := c.RenamesFor(search, kept.History)
	names := slices.Clone(search.Jobs)
	for _, other := range namesOfJobsNamed(jobs, func(name string) bool { return slices.Contains(search.Jobs, name) }) {
		names = append(names, other.Name)
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// earlierNames returns the names that jobs had before they got a name.
func earlierNames(c *gateway.Client, name string) (all gateway.Names, _ error) {
	jobs, err := c.Renames()
	for _, names := range jobs {
		for i, f := range slices.Backward(names) {
			if f.Name == name {
				all = append(all, names[:i]...)
				break
			}
		}
	}
	return all, err
}

// continueJob completes the list of a job that exists. Only a time range reaches back to before it was created or its
// history cleared, and to the jobs that had its name before, with their earlier names.
func (q Query) continueJob(c *gateway.Client, kept keptPage) (api.ExecutionList, error) {
	if had, err := c.HadArchive(); !had {
		return q.listOf(kept.History, kept), err
	}
	view, err := c.PeekJob(q.Job)
	if check.CodeOf(err) == check.NotFound {
		return q.searchDeletedJob(c, err)
	} else if err != nil {
		return api.ExecutionList{}, err
	}
	hasRange := !q.From.IsZero() || !q.To.IsZero()
	names, namedNs := namesOf(view)
	if hasRange {
		q.aliases, err = earlierNames(c, q.Job)
		if err != nil {
			return api.ExecutionList{}, err
		}
	}
	search := q.inArchive(c, func(name string, uid uint64, createdNs int64) bool {
		return uid == view.GetState().GetUid() || (name == q.Job && (hasRange || createdNs >= namedNs)) ||
			q.aliases.Has(name, createdNs)
	})
	if len(names) > 0 {
		search.Jobs = q.withAliases(names...)
	}
	if sinceNs, isKnown := q.keptSince(view); isKnown && !wire.Time(sinceNs).After(q.From) {
		kept.Missing = gateway.Missing{}
	}
	cut := kept.Missing
	if hasRange {
		kept.Add(gateway.Missing{CompleteSince: wire.Time(namedNs)})
	} else {
		search.From = wire.Time(view.GetState().GetCountsSinceNs())
	}
	search.Jobs, err = withUndoneNames(c, view, search, kept)
	if err != nil {
		return api.ExecutionList{}, err
	}
	merged, err := c.Merge(search, kept.History)
	if gateway.DefinitionOf(view).History == job.NoHistory { // 1.1.0 wrote no gaps for it
		merged.Add(cut)
	}
	wasCleared := !hasRange && search.From.After(wire.Time(view.GetRecord().GetCreatedNs()))
	isOff := slices.ContainsFunc(merged.Gaps, func(g api.Gap) bool { return g.Cause == api.GapTurnedOff })
	if wasCleared && !isOff && !cut.CompleteSince.IsZero() && merged.More == 0 && err == nil {
		merged.Add(c.LeaveOut(clearedGap(c, q.Job), search.From))
	}
	if err == nil && hasRange && merged.More == 0 {
		err = q.warnOfEarlierName(c, merged.Rows, view.GetState().GetUid())
	}
	return q.listOf(merged, kept), err
}

// withAliases returns some names and those of the query's aliases, each once.
func (q Query) withAliases(names ...string) []string {
	for _, alias := range q.aliases {
		names = append(names, alias.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// warnOfEarlierName warns if the job of a list's oldest row had a name that the list does not follow. The job with the
// uid followed, which may be 0, has none.
func (q Query) warnOfEarlierName(c *gateway.Client, rows []*orrerypb.ArchiveRow, followed uint64) error {
	first := archive.Oldest(rows)
	if first == nil || first.GetExecution().GetUid() == followed {
		return nil
	}
	return c.WarnOfArchivedRename(first.GetExecution().GetJobName(), q.From, archive.CreatedAt(first), q.aliases)
}

// clearedGap returns why the list of a job lacks what was cleared.
func clearedGap(c *gateway.Client, job string) api.Gap {
	if state, err := c.Archive(); state == nil && err == nil {
		return api.Gap{Cause: api.GapTurnedOff, Job: job}
	}
	return api.Gap{Cause: api.GapCleared, Job: job}
}

// namesOf returns all names that a job has had, or none if it has forgotten some, and when it got the current one.
func namesOf(job *orrerypb.JobView) (names []string, sinceNs int64) {
	names = []string{job.GetState().GetName()}
	sinceNs = job.GetRecord().GetCreatedNs()
	all := job.GetState().GetFormerNames()
	for i, former := range all {
		if i > 0 && former.GetFromNs() != sinceNs {
			return nil, all[len(all)-1].GetUntilNs()
		}
		names = append(names, former.GetName())
		sinceNs = former.GetUntilNs()
	}
	return names, sinceNs
}

// searchDeletedJob lists the executions under a name that no job has, or none that the caller sees. The error is NotFound
// if there is no sign of any; the list then has the gaps in which they may lie.
func (q Query) searchDeletedJob(c *gateway.Client, noJob error) (list api.ExecutionList, err error) {
	if had, err := c.HadArchive(); !had || strings.ContainsAny(q.Job, wildcards) {
		return list, cmp.Or(err, noJob)
	}
	q.aliases, err = earlierNames(c, q.Job)
	if err != nil {
		return list, err
	}
	kept, err := q.stillKept(c)
	if err != nil {
		return list, err
	}
	kept.CompleteSince = gateway.Never
	search := q.inArchive(c, func(name string, _ uint64, createdNs int64) bool {
		return name == q.Job || q.aliases.Has(name, createdNs)
	})
	search.Jobs = q.withAliases(q.Job)
	merged, err := c.Merge(search, kept.History)
	list = q.listOf(merged, kept)
	switch {
	case err == nil && len(merged.Rows) > 0 && merged.More == 0:
		return list, q.warnOfEarlierName(c, merged.Rows, 0)
	case err != nil, len(merged.Rows) > 0, q.Before != 0:
		return list, err
	case merged.More != 0 || slices.ContainsFunc(merged.Gaps, mayHideJob):
		c.Warn("", fmt.Sprintf("job %q does not exist; the archive may have a deleted job of that name", q.Job))
		return list, nil
	case len(q.aliases) > 0, wasArchived(c, q.Job):
		return list, nil
	case len(merged.Gaps) > 0:
		return list, check.Errorf(check.NotFound,
			"%v; if it was deleted, its executions may fall into a gap in the history", noJob)
	}
	return list, noJob
}

// mayHideJob reports whether a gap makes an empty list the answer for an unknown name. Those that nearly every archive
// has do not, so that a mistyped name stays an error.
func mayHideJob(g api.Gap) bool {
	return g.Job != "" || slices.Contains([]api.GapCause{api.GapOutboxFull, api.GapUnreadable, api.GapExpired}, g.Cause)
}

// stillKept returns what the state has of a deleted job. No index has its closed executions, so they are searched
// only for a name in the audit log.
func (q Query) stillKept(c *gateway.Client) (keptPage, error) {
	_, mentions, err := c.Audit(&orrerypb.ListAuditRequest{Job: q.Job}, gateway.Range{End: 1})
	if err != nil {
		return keptPage{}, err
	}
	q.Job, q.Jobs = "", q.Job
	req, err := q.request()
	if err != nil {
		return keptPage{}, err
	}
	req.Open = mentions == 0
	return q.searchState(c, req)
}

// wasArchived reports whether the archive has, or may have, any execution of a job that the caller may read.
func wasArchived(c *gateway.Client, job string) bool {
	page, _ := c.SearchArchive(archive.Query{Jobs: []string{job}, Limit: 1})
	return len(page.Rows) > 0 || page.More != 0
}
