package gateway

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/formerscope"
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/internal/job"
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

	names atomic.Pointer[nameLog] // nil: no list has needed it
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
// reading the state. What the archive cannot provide is not an error, but in the page. Lists use [Client.Merge].
func (c *Client) SearchArchive(q archive.Query) (archive.Page, error) {
	if c.gateway.archives.open == nil {
		return archive.Page{}, nil
	}
	return c.searchArchive(q, History{})
}

var errTurnedOff = check.Errorf(check.Unavailable, "it is turned off")

// searchArchive is SearchArchive with the state's rows merged in.
func (c *Client) searchArchive(q archive.Query, kept History) (archive.Page, error) {
	req := outboxRequest(q, kept.lastOfPage(q.Limit))
	response, err := c.readOutbox(req)
	if err != nil {
		return archive.Page{}, err
	}
	q.Until = time.Now().Add(archiveSearchFor)
	q.LastFile = response.GetArchive().GetLastFile()
	search := archive.NewSearch(c.restrict(q, response.GetFormerScopes()))
	search.AddKept(kept.Rows)
	for {
		for _, row := range response.GetArchiveRows() {
			search.Add(row)
		}
		req.Before = response.GetMore()
		if req.Before == 0 {
			return c.searchFiles(search, q.From)
		}
		if response, err = c.readOutbox(req); err != nil {
			return archive.Page{}, err
		}
	}
}

// searchFiles finishes a search from a time on that has the rows of the outbox.
func (c *Client) searchFiles(search *archive.Search, from time.Time) (archive.Page, error) {
	s, err := c.Settings()
	if err != nil {
		return archive.Page{}, err
	}
	inOutbox := time.Unix(0, s.Archive.GetSealedNs()+1)
	switch {
	case s.Archive.GetLocation() == nil:
		return search.WithoutFiles(errTurnedOff), nil
	case !from.Before(later(inOutbox, s.foreignBefore())):
		return search.WithoutFiles(nil), nil
	case s.isCompleteDownTo(search.Last(), inOutbox):
		return search.EndAtLast(), nil
	}
	reader, err := c.gateway.archives.of(s.Archive.GetLocation())
	if err != nil {
		return search.WithoutFiles(err), nil
	}
	page := reader.Finish(c.ctx, search, s.Archive.GetWritten())
	return page, c.Err()
}

// restrict limits a query to the rows and gaps that the caller may read.
func (c *Client) restrict(q archive.Query, former formerscope.List) archive.Query {
	own := q
	own.ForTeam = !c.Sees(access.AllScopes)
	own.Match = func(row *orrerypb.ArchiveRow) bool {
		scope := cmp.Or(row.GetExecution().GetScope(), row.GetAudit().GetScope())
		return c.Sees(scope) && !former.Hides(row) && (q.Match == nil || q.Match(row))
	}
	own.MatchGap = func(g *orrerypb.ArchiveGap) bool {
		return gap.Shows(c.ReadRights(), g) && !former.HidesGap(g) && (q.MatchGap == nil || q.MatchGap(g))
	}
	return own
}

// outboxRequest narrows the outbox to a query whose page ends with a row, unless that is nil.
func outboxRequest(q archive.Query, last *orrerypb.ArchiveRow) *orrerypb.ListArchiveRowsRequest {
	req := &orrerypb.ListArchiveRowsRequest{Audit: q.Audit}
	if last != nil && archive.IDOf(last) == q.MinID {
		q.From = archive.CreatedAt(last)
	}
	if !q.From.IsZero() {
		req.FromNs = wire.Nanos(q.From.Add(-time.Hour)) // an end follows its creation, unless the clock was set back
	}
	if len(q.Jobs) == 1 {
		req.Job = q.Jobs[0]
	}
	if q.MinID == q.Before-1 && !q.Audit {
		req.Execution = q.MinID
	}
	return req
}

func (c *Client) readOutbox(req *orrerypb.ListArchiveRowsRequest) (*orrerypb.Response, error) {
	req = proto.CloneOf(req) // the Gateway actor retains requests
	return c.read(&orrerypb.Request{Body: &orrerypb.Request_ListArchiveRows{ListArchiveRows: req}})
}

// archivedExecution returns an execution that the state lacks. The error is notFound unless something is missing that
// may have it.
func (c *Client) archivedExecution(id uint64, notFound error) (*orrerypb.ExecutionRecord, error) {
	s, err := c.Settings()
	if err != nil || !c.hadArchive(s) {
		return nil, cmp.Or(err, notFound)
	}
	if s.Archive.GetLocation() == nil {
		return nil, check.Errorf(check.NotFound, "no execution %d is in the state, and the archive is turned off", id)
	}
	page, err := c.SearchArchive(archive.Query{MinID: id, Before: id + 1, Limit: 1})
	switch {
	case err != nil:
		return nil, err
	case len(page.Rows) > 0 && archive.IDOf(page.Rows[0]) == id:
		return page.Rows[0].GetExecution(), nil
	case page.Away != nil:
		return nil, check.Errorf(
			check.Unavailable, "execution %d is not in the state, and the archive cannot be read: %v",
			id, page.Away,
		)
	case id > s.lastExecution && s.foreignBefore().Before(Never):
		return nil, notFound
	}
	page.Gaps = c.gapsAround(id, page.Gaps)
	if len(page.Missing()) > 0 {
		why := strings.Join(page.Warnings(), "; ")
		return nil, check.Errorf(check.NotFound, "no execution %d; it may have existed, but %s", id, why)
	}
	return nil, notFound
}

// successorWithin is how many ids are searched for the successor of an execution, which takes a file or two.
const successorWithin = 1000

// gapsAround removes the gaps that cannot have an execution, since they end before its predecessor was created, or
// begin after its successor was.
func (c *Client) gapsAround(id uint64, gaps []api.Gap) []api.Gap {
	if len(gaps) == 0 {
		return nil
	}
	// After an error there are no rows, and the gaps stay.
	before, _ := c.SearchArchive(archive.Query{Before: id, Limit: 1})
	after, _ := c.SearchArchive(archive.Query{MinID: id + 1, Before: id + 1 + successorWithin, Limit: successorWithin})
	predecessor, successor := archive.Oldest(before.Rows), archive.Oldest(after.Rows)
	return slices.DeleteFunc(gaps, func(g api.Gap) bool {
		return (predecessor != nil && g.To.Before(archive.CreatedAt(predecessor))) ||
			(successor != nil && g.From.After(archive.CreatedAt(successor)))
	})
}

// TakesUnarchived reports whether a job takes anything from a parent job that the archive does not keep: its output,
// its items or its secret results. The state refuses to retry such an execution from the archive.
func TakesUnarchived(j job.Job, parent string) bool {
	return job.TakesList(j, parent) || job.TakesResult(j, parent, "output") || len(j.SecretResults(parent)) > 0
}
