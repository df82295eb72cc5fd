package gateway

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// History moves from the state to the outbox, and from there to the archive's files. Reading in that order misses
// nothing that moves meanwhile. The state filters the first two by the caller's rights, and this file the third.

// OpenArchive returns the storage of an archive without reaching it. Only its rows are read.
type OpenArchive func(*orrerypb.ArchiveLocation) (archive.Bucket, error)

// archiveSearchFor is how long a search reads files before it answers with a cursor.
const archiveSearchFor = 10 * time.Second

// archiveReaders holds the reader of the latest location, which remembers where to look.
type archiveReaders struct {
	open OpenArchive

	mu     sync.Mutex
	at     *orrerypb.ArchiveLocation
	reader *archive.Reader
}

func (a *archiveReaders) of(at *orrerypb.ArchiveLocation) (*archive.Reader, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !proto.Equal(a.at, at) {
		bucket, err := a.open(at)
		if err != nil {
			return nil, err
		}
		a.at, a.reader = at, archive.NewReader(bucket)
	}
	return a.reader, nil
}

// Archive returns the state of the cluster's archive, or nil if there is none that this member can read.
func (c *Client) Archive() (*orrerypb.ArchiveState, error) {
	if c.gateway.archives.open == nil {
		return nil, nil
	}
	s, err := c.Settings()
	if err != nil || s.Archive.GetLocation() == nil {
		return nil, err
	}
	return s.Archive, nil
}

// SearchArchive searches the outbox and the files for rows that the caller may read; it sets q.Until. Call it after
// reading the state. What the archive cannot provide is not an error, but in the page.
func (c *Client) SearchArchive(q archive.Query) (archive.Page, error) {
	matches := q.Match
	q.Until = time.Now().Add(archiveSearchFor)
	q.Match = func(row *orrerypb.ArchiveRow) bool {
		return c.Sees(cmp.Or(row.GetExecution().GetScope(), row.GetAudit().GetScope())) &&
			(matches == nil || matches(row))
	}
	search, req := archive.NewSearch(q), &orrerypb.ListArchiveRowsRequest{Audit: q.Audit}
	if !q.From.IsZero() {
		req.FromNs = wire.Nanos(q.From.Add(-time.Hour)) // an end follows its creation, unless the clock was set back
	}
	if len(q.Jobs) == 1 {
		req.Job = q.Jobs[0]
	}
	if q.MinID == q.Before-1 && !q.Audit {
		req.Execution = q.MinID
	}
	for first := true; first || req.Before != 0; first = false {
		rows, more, err := c.ArchiveRows(proto.CloneOf(req)) // the Gateway actor retains requests
		if err != nil {
			return archive.Page{}, err
		}
		for _, row := range rows {
			search.Add(row)
		}
		req.Before = more
	}
	state, err := c.Archive()
	if state == nil {
		return archive.Page{}, err
	}
	reader, err := c.gateway.archives.of(state.GetLocation())
	if err != nil {
		return archive.Page{Away: err}, nil
	}
	page := reader.Finish(c.ctx, search, state.GetWritten())
	return page, c.Err()
}

// archivedExecution returns an execution that the state lacks. If there is no archive, the error is notFound.
func (c *Client) archivedExecution(id uint64, notFound error) (*orrerypb.ExecutionRecord, error) {
	if state, err := c.Archive(); state == nil {
		return nil, cmp.Or(err, notFound)
	}
	page, err := c.SearchArchive(archive.Query{MinID: id, Before: id + 1, Limit: 1})
	switch {
	case err != nil:
		return nil, err
	case len(page.Rows) > 0 && page.Rows[0].GetExecution().GetId() == id:
		return page.Rows[0].GetExecution(), nil
	case page.Away != nil:
		return nil, orrery.Errorf(
			orrery.Unavailable, "execution %d is not in the state, and the archive cannot be read: %v",
			id, page.Away,
		)
	}
	if warnings := page.Warnings(); len(warnings) > 0 {
		return nil, orrery.Errorf(orrery.NotFound, "%v; %s", notFound, warnings[0])
	}
	return nil, notFound
}

// maxArchivedAudit bounds the entries that one request reads from the archive to a few megabytes.
const maxArchivedAudit = 10_000

// AuditPage is a range of the audit log.
type AuditPage struct {
	Rows  []*orrerypb.AuditRecord
	Total int    // of the entries that match; of those in the archive, only as far as it was read
	More  uint64 // the value of before with which the archive continues; 0: it does not, or the state has more
}

// AuditPage is [Client.Audit] for entries whose ids are below before, unless that is 0. With archived, and in
// descending order, it continues in the archive where the state ends, and warns of what cannot be read there.
func (c *Client) AuditPage(
	r *orrerypb.ListAuditRequest, p Range, before uint64, archived bool,
) (page AuditPage, err error) {
	state, err := c.Archive()
	if err != nil {
		return page, err
	}
	continues, read := archived && state != nil && !r.Ascending, All
	if before == 0 && !continues {
		page.Rows, page.Total, err = c.Audit(r, p)
		return page, err
	} else if before == 0 {
		read.End = p.End
	}
	page.Rows, page.Total, err = c.Audit(r, read)
	if err != nil {
		return page, err
	}
	if before != 0 {
		page.Rows = slices.DeleteFunc(page.Rows, func(a *orrerypb.AuditRecord) bool { return a.GetId() >= before })
		page.Total = len(page.Rows)
	}
	if continues && page.Total <= p.End {
		if err := c.addArchivedAudit(&page, r, p.End, before); err != nil {
			return page, err
		}
	}
	if p.Start > page.Total && page.More == 0 {
		return page, orrery.Invalidf("_start %d: expected at most %d, the number found", p.Start, page.Total)
	}
	if len(page.Rows) > p.End && p.End > 0 && continues {
		page.More = page.Rows[p.End-1].GetId()
	}
	page.Rows = page.Rows[min(p.Start, len(page.Rows)):min(p.End, len(page.Rows))]
	return page, nil
}

// addArchivedAudit adds the entries of the archive to all that the state has, so that there are more than wanted if so
// many exist.
func (c *Client) addArchivedAudit(page *AuditPage, r *orrerypb.ListAuditRequest, wanted int, before uint64) error {
	known := map[[2]int64]bool{}
	key := func(a *orrerypb.AuditRecord) [2]int64 { return [2]int64{int64(a.GetId()), a.GetAtNs()} }
	for _, a := range page.Rows {
		known[key(a)] = true
	}
	found, err := c.SearchArchive(archive.Query{
		Audit:  true,
		From:   wire.Time(r.FromNs),
		To:     wire.Time(r.ToNs),
		Before: before,
		Limit:  min(wanted-len(page.Rows), maxArchivedAudit) + 1,
		Match: func(row *orrerypb.ArchiveRow) bool {
			a := row.GetAudit()
			return !known[key(a)] && (r.Job == "" || a.GetJob() == r.Job) &&
				(r.Who == "" || a.GetAuthor().GetWho() == r.Who)
		},
	})
	c.Warn("", found.Warnings()...)
	for _, row := range found.Rows {
		page.Rows = append(page.Rows, row.GetAudit())
	}
	page.Rows = slices.DeleteFunc(page.Rows, func(a *orrerypb.AuditRecord) bool { return a.GetId() < found.More })
	slices.SortStableFunc(page.Rows, func(a, b *orrerypb.AuditRecord) int { return cmp.Compare(b.GetId(), a.GetId()) })
	page.Total = len(page.Rows)
	page.More = found.More
	return err
}
