package gateway

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A job knows its former names. Once it is deleted, only the audit log does, as far as the caller may read that.

// Names are names of jobs, each with a time in which no other job had it.
type Names []*orrerypb.FormerName

// Has reports whether a name at a time is among them.
func (n Names) Has(name string, atNs int64) bool {
	return slices.ContainsFunc(n, func(f *orrerypb.FormerName) bool {
		return f.Name == name && f.FromNs <= atNs && atNs <= f.UntilNs
	})
}

// Renames returns the names, oldest first, of each job that the state's audit log knows to have had several.
func (c *Client) Renames() ([]Names, error) {
	entries, err := c.keptNameChanges()
	return traceNames(entries), err
}

// nameChanges are the actions that take a name away from a job.
var nameChanges = []string{store.ActionRenameJob, store.ActionDeleteJob}

// keptNameChanges returns the renames and deletions in the state's audit log, oldest first.
func (c *Client) keptNameChanges() ([]*orrerypb.AuditRecord, error) {
	entries, _, err := c.Audit(&orrerypb.ListAuditRequest{Actions: nameChanges}, All)
	slices.Reverse(entries)
	return entries, err
}

// traceNames follows the renames among some entries, which begin with the oldest.
func traceNames(entries []*orrerypb.AuditRecord) (jobs []Names) {
	holders := map[string]int{} // positions in jobs
	freeSince := map[string]int64{}
	take := func(job int, name string) {
		holders[name] = job
		jobs[job] = append(jobs[job], &orrerypb.FormerName{Name: name, FromNs: freeSince[name], UntilNs: math.MaxInt64})
	}
	free := func(name string, atNs int64) {
		if job, isHeld := holders[name]; isHeld {
			jobs[job][len(jobs[job])-1].UntilNs = atNs
		}
		delete(holders, name)
		freeSince[name] = atNs
	}
	for _, entry := range entries {
		switch entry.Action {
		case store.ActionDeleteJob:
			free(entry.Job, entry.AtNs)
		case store.ActionRenameJob:
			from := store.RenamedFrom(entry)
			job, isKnown := holders[from]
			if !isKnown {
				job = len(jobs)
				jobs = append(jobs, nil)
				take(job, from)
			}
			free(from, entry.AtNs)
			take(job, entry.Job)
		}
	}
	return jobs
}

// WarnOfArchivedRename warns if a job got its name between two times, by a rename that only the archive knows.
func (c *Client) WarnOfArchivedRename(job string, from, to time.Time, followed Names) error {
	actions := []string{store.ActionCreateJob, store.ActionRenameJob}
	givesName := func(entry *orrerypb.AuditRecord) bool {
		return entry.Job == job && slices.Contains(actions, entry.Action)
	}
	kept, _, err := c.Audit(&orrerypb.ListAuditRequest{Job: job, Actions: actions, ToNs: wire.Nanos(to)}, All)
	if err != nil || slices.ContainsFunc(kept, givesName) {
		return err
	}
	page, err := c.SearchArchive(archive.Query{
		Audit: true, From: from, To: to, Limit: 1,
		Match: func(row *orrerypb.ArchiveRow) bool { return givesName(row.GetAudit()) },
	})
	for _, row := range page.Rows {
		c.warnOfRename(job, row.GetAudit(), followed)
	}
	return err
}

// warnOfRename warns if an entry has given a job its name, and the list does not follow it to the former one.
func (c *Client) warnOfRename(job string, entry *orrerypb.AuditRecord, followed Names) {
	if from := store.RenamedFrom(entry); from != "" && entry.Job == job && !followed.Has(from, entry.AtNs) {
		c.Warn("", fmt.Sprintf("job %s was named %s until %s; ask for that name to see its earlier history",
			job, from, wire.Time(entry.AtNs).UTC().Format(time.RFC3339)))
	}
}

// formerNames returns those of the job that has a name now, if there is one.
func (c *Client) formerNames(name string) (Names, error) {
	if name == "" {
		return nil, nil
	}
	job, err := c.PeekJob(name)
	if check.CodeOf(err) == check.NotFound {
		return nil, nil
	}
	return job.GetState().GetFormerNames(), err
}
