package archive

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Query selects executions or audit entries, by descending id.
type Query struct {
	Audit    bool      // audit entries instead of executions
	Jobs     []string  // executions that have one of these names in their rows; none: all
	From, To time.Time // created at or after From, and before To; zero: no limit
	Before   uint64    // only lower ids; 0: all
	MinID    uint64    // only this id and higher ones
	Limit    int       // positive

	// Match decides about the latest row of each. It is called concurrently, and also for earlier rows. nil: all match.
	Match func(*orrerypb.ArchiveRow) bool

	// Until is when to end with a cursor, as soon as there is progress; zero: never.
	Until time.Time
}

// Page is the result of a search. It may be short, or empty, although more follow.
type Page struct {
	Rows []*orrerypb.ArchiveRow
	More uint64 // the next value of Before; 0: all from MinID on were searched

	// What keeps the page from being complete:
	Away       error     // the storage cannot be read, so files are left out from some point on
	Unreadable []string  // one clause for each of the first few objects that are damaged or missing
	Others     int       // the number of further such objects
	Gaps       []Gap     // in the time that the page covers
	Expired    time.Time // the end of the latest day that is gone altogether; zero: none is
}

// Search collects the rows for a query, from the outbox and then from a [Reader]. They arrive in any order, and wait
// until no unread file can have a higher id.
type Search struct {
	q Query

	mu      sync.Mutex
	pending map[rowKey]candidate
	matches int    // in pending
	floor   uint64 // lower ids were dropped to bound the memory, and are left to the next page
	page    Page
}

// rowKey identifies an execution or an audit entry. A new cluster numbers its entries from 1 until a
// snapshot is restored.
type rowKey struct {
	id uint64
	at int64 // of an audit entry
}

type candidate struct {
	number uint64
	row    *orrerypb.ArchiveRow // nil: it does not match, but hides earlier rows
}

const (
	// maxPending bounds the ids that wait to a few megabytes: those of about twenty files.
	maxPending = 100_000
	// spareMatches is how many rows beyond the limit may wait, so that trimming is rare.
	spareMatches = 2000
	// maxNamed objects fit in the headers of a response.
	maxNamed = 5
)

// NewSearch begins a search.
func NewSearch(q Query) *Search {
	q.Before = cmp.Or(q.Before, math.MaxUint64)
	return &Search{q: q, pending: map[rowKey]candidate{}}
}

// spanIn returns the span of the kind that the query is about.
func (q *Query) spanIn(s summary) span {
	if q.Audit {
		return s.Audit
	}
	return s.Executions
}

func (q *Query) overlaps(s span) bool {
	return s.MaxID != 0 && s.MinID < q.Before && s.MaxID >= q.MinID &&
		(q.From.IsZero() || !wire.Time(s.ToNs).Before(q.From)) && (q.To.IsZero() || wire.Time(s.FromNs).Before(q.To))
}

// Add offers a row of any kind. It may be called concurrently.
func (s *Search) Add(row *orrerypb.ArchiveRow) {
	if gap := row.GetGap(); gap != nil {
		s.addGaps(gapOf(gap))
		return
	}
	q, is := &s.q, spanOf(row)
	if q.Audit != (row.GetAudit() != nil) || !q.overlaps(is) ||
		(len(q.Jobs) > 0 && !slices.Contains(q.Jobs, jobOf(row))) {
		return
	}
	key, c := rowKey{is.MaxID, row.GetAudit().GetAtNs()}, candidate{number: row.GetNumber()}
	if q.Match == nil || q.Match(row) {
		c.row = row
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if former, has := s.pending[key]; key.id < s.floor || (has && former.number >= c.number) {
		return
	}
	s.drop(key)
	s.pending[key] = c
	if c.row != nil {
		s.matches++
	}
	if len(s.pending) > maxPending || s.matches > q.Limit+spareMatches {
		s.trim()
	}
}

func (s *Search) drop(key rowKey) {
	if s.pending[key].row != nil {
		s.matches--
	}
	delete(s.pending, key)
}

func (s *Search) descending() []rowKey {
	return slices.SortedFunc(maps.Keys(s.pending), func(a, b rowKey) int {
		return cmp.Or(cmp.Compare(b.id, a.id), cmp.Compare(b.at, a.at))
	})
}

// trim raises the floor, so that just the rows for the page remain.
func (s *Search) trim() {
	kept := 0
	for i, key := range s.descending() {
		if s.pending[key].row != nil {
			kept++
		}
		if key.id < s.floor {
			s.drop(key)
		} else if kept >= s.q.Limit || i >= maxPending/2 {
			s.floor = key.id
		}
	}
}

// settle moves the rows above an id to the page, as all files that may have them were read. It reports whether the
// page is finished.
func (s *Search) settle(unread uint64) bool {
	var last uint64
	for _, key := range s.descending() {
		row := s.pending[key].row
		if key.id <= unread {
			break
		} else if row != nil && len(s.page.Rows) >= s.q.Limit && key.id != last {
			s.page.More = last
			return true
		}
		s.drop(key)
		if row != nil {
			s.page.Rows = append(s.page.Rows, row)
			last = key.id
		}
	}
	switch {
	case unread < s.floor:
		s.page.More = s.floor
	case unread == 0:
	case len(s.page.Rows) >= s.q.Limit, !s.q.Until.IsZero() && time.Now().After(s.q.Until) && unread < s.q.Before-1:
		s.page.More = unread + 1
	default:
		return false
	}
	return true
}

func (s *Search) addGaps(gaps ...Gap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range gaps {
		ofKind := (s.q.Audit && g.AuditEntries > 0) || (!s.q.Audit && g.Executions > 0)
		if ofKind && !g.To.Before(s.q.From) && (s.q.To.IsZero() || g.From.Before(s.q.To)) &&
			!slices.Contains(s.page.Gaps, g) {
			s.page.Gaps = append(s.page.Gaps, g)
		}
	}
}

func (s *Search) addUnreadable(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch text := err.Error(); {
	case slices.Contains(s.page.Unreadable, text):
	case len(s.page.Unreadable) < maxNamed:
		s.page.Unreadable = append(s.page.Unreadable, text)
	default:
		s.page.Others++
	}
}

// finish returns the page, without the gaps that it does not reach.
func (s *Search) finish() Page {
	p := s.page
	if p.More != 0 && len(p.Rows) >= s.q.Limit {
		oldest := wire.Time(spanOf(p.Rows[len(p.Rows)-1]).FromNs)
		p.Gaps = slices.DeleteFunc(p.Gaps, func(g Gap) bool { return g.To.Before(oldest) })
	}
	slices.SortFunc(p.Gaps, func(a, b Gap) int { return a.From.Compare(b.From) })
	return p
}

// Warnings says what the page may lack and why, in a few sentences.
func (p Page) Warnings() (all []string) {
	if p.Away != nil {
		all = append(all, fmt.Sprintf("the archive cannot be read, so older history is missing: %v", p.Away))
	}
	for _, clause := range p.Unreadable {
		all = append(all, "some history is missing: in the archive, "+clause)
	}
	if p.Others > 0 {
		all = append(all, fmt.Sprintf("some history is missing: further objects of the archive are damaged or gone: %d",
			p.Others))
	}
	if !p.Expired.IsZero() {
		all = append(all, fmt.Sprintf("some history is missing: the archive no longer has %s, or other days before it: they have expired or were deleted",
			p.Expired.AddDate(0, 0, -1).Format(dayLayout)))
	}
	if len(p.Gaps) > 0 {
		sum := Gap{From: p.Gaps[0].From}
		for _, g := range p.Gaps {
			sum.Executions = sum.Executions + g.Executions
			sum.AuditEntries = sum.AuditEntries + g.AuditEntries
			if g.To.After(sum.To) {
				sum.To = g.To
			}
		}
		all = append(all, fmt.Sprintf("some history is missing: the archive's outbox was full, and dropped rows from %s to %s (executions: %d, audit entries: %d)",
			sum.From.Format(time.RFC3339), sum.To.Format(time.RFC3339), sum.Executions, sum.AuditEntries))
	}
	return all
}
