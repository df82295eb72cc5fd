package gateway

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The state has the audit log by time, and the archive by id. The two orders differ after a restore or a step of the
// time, so a list that may continue in the archive goes by id throughout.

// maxArchivedAudit bounds the entries that one request reads from the archive to a few megabytes.
const maxArchivedAudit = 10_000

// AuditQuery asks for a range of the audit log.
type AuditQuery struct {
	Filter *orrerypb.ListAuditRequest // without Start and Limit
	Range
	Before    uint64 // only lower ids; 0: all
	ByOffset  bool   // the next page begins at End. Otherwise it begins at More, and this one has all entries of that id
	NoArchive bool   // only what the state has

	former Names // of Filter.Job
}

// AuditPage is a range of the audit log.
type AuditPage struct {
	Rows  []*orrerypb.AuditRecord
	Total int    // of the entries that match; of those in the archive, only as far as it was read
	More  uint64 // the next value of Before, if the list is newest first and has an archive; 0: none
	Missing
}

// AuditPage reads the audit log from the state and the archive, and warns of what is missing. Oldest first, it leaves
// out an archive that has more than one request can read.
func (c *Client) AuditPage(q AuditQuery) (page AuditPage, err error) {
	q.former, err = c.formerNames(q.Filter.Job)
	if err != nil {
		return page, err
	}
	page, err = c.auditPage(q)
	for _, entry := range page.Rows {
		c.warnOfRename(q.Filter.Job, entry, q.former)
	}
	return page, err
}

func (c *Client) auditPage(q AuditQuery) (AuditPage, error) {
	s, err := c.Settings()
	if err != nil {
		return AuditPage{}, err
	}
	if q.NoArchive || !c.hadArchive(s) {
		return c.keptAuditPage(q, s)
	}
	if !q.Filter.Ascending {
		page, err := c.latestAudit(q, s)
		if err != nil {
			return page, err
		}
		return page.continuedAfter(q)
	}
	whole := AuditQuery{Filter: proto.CloneOf(q.Filter), Range: All, Before: q.Before, former: q.former}
	whole.Filter.Ascending = false
	page, err := c.latestAudit(whole, s)
	if err != nil {
		return page, err
	}
	if page.More != 0 {
		return c.keptAuditPage(q, s)
	}
	slices.Reverse(page.Rows)
	return page.within(q.Range)
}

// continuedAfter cuts the start of a list down to the range of a query, and says where the list continues.
func (p AuditPage) continuedAfter(q AuditQuery) (AuditPage, error) {
	continues := func() bool { return 0 < q.End && q.End < len(p.Rows) }
	for !q.ByOffset && continues() && p.Rows[q.End].Id == p.Rows[q.End-1].Id {
		q.End++
	}
	if continues() {
		p.More = p.Rows[q.End-1].Id
	}
	return p.within(q.Range)
}

// within cuts the start of a list down to a range.
func (p AuditPage) within(r Range) (AuditPage, error) {
	if r.Start > p.Total && p.More == 0 {
		return p, check.Invalidf("_start %d: expected at most %d, the number found", r.Start, p.Total)
	}
	p.Rows = p.Rows[min(r.Start, len(p.Rows)):min(r.End, len(p.Rows))]
	return p, nil
}

// keptAudit returns the range of a query among the state's entries.
func (c *Client) keptAudit(q AuditQuery) (AuditPage, error) {
	if q.Before == 0 {
		rows, total, err := c.Audit(q.Filter, q.Range)
		return AuditPage{Rows: rows, Total: total}, err
	}
	rows, _, err := c.Audit(q.Filter, All)
	if err != nil {
		return AuditPage{}, err
	}
	rows = slices.DeleteFunc(rows, q.excludes)
	return AuditPage{Rows: rows, Total: len(rows)}.within(q.Range)
}

// keptAuditPage answers from the state alone, and says what that lacks.
func (c *Client) keptAuditPage(q AuditQuery, s Settings) (AuditPage, error) {
	page, err := c.keptAudit(q)
	if err != nil {
		return page, err
	}
	reachNs := q.Filter.FromNs
	if !q.Filter.Ascending && page.Total > q.End && len(page.Rows) > 0 {
		reachNs = page.Rows[len(page.Rows)-1].AtNs
	}
	since, _, err := c.auditCompleteness(s, reachNs)
	if err != nil {
		return page, err
	}
	page.Missing, err = c.WithoutArchive(wire.Time(reachNs), since, !q.NoArchive)
	return page, err
}

func (q AuditQuery) excludes(entry *orrerypb.AuditRecord) bool {
	return q.Before != 0 && entry.Id >= q.Before
}

// auditCompleteness returns since when the state has all entries, or zero if it has from a time on, and an id from
// which on the order of time is that of the ids.
func (c *Client) auditCompleteness(s Settings, fromNs int64) (since time.Time, orderedFrom uint64, err error) {
	response, err := c.read(auditRequest(&orrerypb.ListAuditRequest{Completeness: true, FromNs: fromNs}))
	return wire.Time(response.GetCompleteSinceNs()), response.GetOrderedFrom(), err
}

// latestAudit returns the entries with the highest ids: more than q.End, if there are and one request can read them.
func (c *Client) latestAudit(q AuditQuery, s Settings) (AuditPage, error) {
	own, err := c.keptAuditByID(q, s)
	if err != nil {
		return AuditPage{}, err
	}
	match := q.matcher(own.Rows)
	below := slices.DeleteFunc(own.Rows, q.excludes)
	page := AuditPage{Total: own.Total - (len(own.Rows) - len(below))}
	limit := min(q.End, len(below)+maxArchivedAudit) + 1
	kept := History{Missing: own.Missing}
	for _, entry := range below[:min(limit, len(below))] {
		kept.Rows = append(kept.Rows, &orrerypb.ArchiveRow{Body: &orrerypb.ArchiveRow_Audit{Audit: entry}})
	}
	if page.Total > limit {
		kept.More = below[limit-1].Id
	}
	merged, err := c.Merge(archive.Query{
		Audit: true, From: wire.Time(q.Filter.FromNs), To: wire.Time(q.Filter.ToNs),
		Before: q.Before, Limit: limit, Match: match,
	}, kept)
	for _, row := range merged.Rows {
		page.Rows = append(page.Rows, row.GetAudit())
		if row.GetNumber() != 0 { // it is not the state's
			page.Total++
		}
	}
	page.More = merged.More
	page.Missing = merged.Missing
	return page, err
}

// keptAuditByID returns the state's entries by descending id, also those that q.Before excludes. It returns only one
// more than q.End if those are known to have the highest ids.
func (c *Client) keptAuditByID(q AuditQuery, s Settings) (page AuditPage, err error) {
	first := All
	if q.Before == 0 && q.End < All.End {
		first.End = q.End + 1
	}
	page.Rows, page.Total, err = c.Audit(q.Filter, first)
	if err == nil && page.Total > first.End && len(page.Rows) == first.End {
		last := page.Rows[q.End]
		var orderedFrom uint64
		page.CompleteSince, orderedFrom, err = c.auditCompleteness(s, last.AtNs)
		if err != nil || (orderedFrom != 0 && orderedFrom <= last.Id) {
			return page, err
		}
		page.Rows, _, err = c.Audit(q.Filter, All)
	}
	if err != nil {
		return page, err
	}
	slices.SortFunc(page.Rows, func(a, b *orrerypb.AuditRecord) int { return cmp.Compare(b.Id, a.Id) })
	page.Total = len(page.Rows)
	page.CompleteSince, _, err = c.auditCompleteness(s, q.Filter.FromNs)
	return page, err
}

// matcher returns whether a row of the archive passes a filter as it would in the state, and is none of the state's
// entries, to which a restore may have given another id.
func (q AuditQuery) matcher(kept []*orrerypb.AuditRecord) func(*orrerypb.ArchiveRow) bool {
	r := q.Filter
	type origin struct {
		row  uint64
		atNs int64
	}
	isKept := map[origin]bool{}
	for _, entry := range kept {
		isKept[origin{entry.ArchiveRow, entry.AtNs}] = true
	}
	return func(row *orrerypb.ArchiveRow) bool {
		entry := row.GetAudit()
		ofJob := r.Job == "" || entry.Job == r.Job || store.RenamedFrom(entry) == r.Job ||
			q.former.Has(entry.Job, entry.AtNs)
		return ofJob && (r.Who == "" || entry.Author.GetWho() == r.Who) && !isKept[origin{row.Number, entry.AtNs}]
	}
}
