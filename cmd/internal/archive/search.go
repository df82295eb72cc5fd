package archive

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Query selects executions or audit entries, by descending id.
type Query struct {
	Audit    bool      // audit entries instead of executions
	accepted bool      // with Audit: the rows about accepted work instead, by their numbers
	Jobs     []string  // executions that have one of these names in their rows; none: all
	From, To time.Time // created at or after From, and before To; zero: no limit
	Before   uint64    // only lower ids; 0: all
	MinID    uint64    // only this id and higher ones
	Limit    int       // positive

	// Match decides about the latest row of each. It is called concurrently, and also for earlier rows. nil: all match.
	Match func(*orrerypb.ArchiveRow) bool

	MatchGap func(*orrerypb.ArchiveGap) bool // likewise, for the gaps of the query's kind and time
	ForTeam  bool                            // leave out the job and the counts of a gap that is not of one scope

	LastFile string // the name of a file that the state knows to be written, usually the latest; "": none

	GapsSince time.Time // leave out the gaps and holes that end before this, although their time is searched

	writtenSince time.Time // leave out the days and files whose rows are all from before this; zero: none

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
	Gaps       []api.Gap // in the time that the page covers
	Expired    time.Time // the files of what was created before this have expired; zero: none has
	holes      []api.Gap // the times of all those objects

	Slow error // why an index could not be used; nothing is missing for that

	// NamesBeginning is set if the archive has gaps for what left the state before it was set. One of 1.1.0 has none.
	NamesBeginning bool
}

// Search collects the rows for a query, from the state, the outbox and then a [Reader]. They arrive in any order, and
// wait until no unread file can have a higher id.
type Search struct {
	q        Query
	restored map[uint64]*orrerypb.ArchiveRow // by id: the state's executions that a restore has ended

	mu      sync.Mutex
	pending map[rowKey]candidate
	matches int    // in pending
	floor   uint64 // lower ids were dropped to bound the memory, and are left to the next page
	kept    int    // rows from the state, which are in memory anyway
	gaps    map[Gap]api.Gap
	holes   map[string]api.Gap // by what is wrong
	page    Page
}

// rowKey identifies an execution or an audit entry. An id does not: a cluster may have issued it before it knew of the
// archive.
type rowKey struct {
	id uint64
	at int64 // of its creation
}

func keyOf(row *orrerypb.ArchiveRow) rowKey {
	return rowKey{IDOf(row), cmp.Or(restore.FirstCreatedNs(row.GetExecution()), row.GetAudit().GetAtNs())}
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
)

// NewSearch begins a search.
func NewSearch(q Query) *Search {
	q.Before = cmp.Or(q.Before, math.MaxUint64)
	return &Search{
		q: q, restored: map[uint64]*orrerypb.ArchiveRow{}, pending: map[rowKey]candidate{},
		gaps: map[Gap]api.Gap{}, holes: map[string]api.Gap{},
	}
}

// spanIn returns the span of the kind that the query is about.
func (q *Query) spanIn(s summary) span {
	switch {
	case q.accepted:
		return s.Accepted
	case q.Audit:
		return s.Audit
	}
	return s.Executions
}

// isAbout reports whether a row is of the kind that the query is about.
func (q *Query) isAbout(row *orrerypb.ArchiveRow) bool {
	switch {
	case q.accepted:
		return row.GetAccepted() != nil
	case q.Audit:
		return row.GetAudit() != nil
	}
	return row.GetExecution() != nil
}

func (q *Query) overlaps(s span) bool {
	return s.MaxID != 0 && s.MinID < q.Before && s.MaxID >= q.MinID &&
		(q.From.IsZero() || !wire.Time(s.ToNs).Before(q.From)) && (q.To.IsZero() || wire.Time(s.FromNs).Before(q.To))
}

// needs reports whether the query must read a day or a file, which has that name and summary.
func (q *Query) needs(name string, s summary) bool {
	sealed, _ := sealOf(name)
	return q.overlaps(q.spanIn(s)) && !sealed.Before(q.writtenSince)
}

// AddKept adds the state's rows for the page, before any others. They count instead of the archive's, except for an
// execution that a restore has ended: the archive may have its real end.
func (s *Search) AddKept(rows []*orrerypb.ArchiveRow) {
	for _, row := range rows {
		c := candidate{number: math.MaxUint64, row: row}
		if execution.Reason(row.GetExecution().GetReason()) == execution.ReasonRestored {
			c.number = 0
			s.restored[IDOf(row)] = row
		}
		s.pending[keyOf(row)] = c
	}
	s.kept = len(s.pending)
	s.matches = s.kept
}

// IsEndOf reports whether an archived execution is one that was open in a snapshot. The time of its creation does not
// show that: before version 8, a step of the cluster's time moved it without a trace.
func IsEndOf(archived, restored *orrerypb.ExecutionRecord) bool {
	return archived.GetId() == restored.GetId() && archived.GetUid() == restored.GetUid()
}

// Add offers a row of any kind. It may be called concurrently.
func (s *Search) Add(row *orrerypb.ArchiveRow) {
	if gap := row.GetGap(); gap != nil {
		s.addGaps(gapOf(gap))
		return
	}
	q, is := &s.q, spanOf(row)
	if !q.isAbout(row) || !q.overlaps(is) ||
		(len(q.Jobs) > 0 && !slices.Contains(q.Jobs, jobOf(row))) {
		return
	}
	key, c := keyOf(row), candidate{number: row.GetNumber()}
	if own := s.restored[key.id]; own != nil && IsEndOf(row.GetExecution(), own.GetExecution()) {
		key = keyOf(own)
	}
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
	if len(s.pending) > s.kept+maxPending || s.matches > q.Limit+spareMatches {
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
		} else if kept >= s.q.Limit || i >= s.kept+maxPending/2 {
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

// Last returns the [Oldest] row of the page as it would be if no more were added, or nil if that would not be full.
func (s *Search) Last() *orrerypb.ArchiveRow {
	var rows []*orrerypb.ArchiveRow
	for _, key := range s.descending() {
		if row := s.pending[key].row; row != nil {
			rows = append(rows, row)
		}
		if len(rows) == s.q.Limit {
			return Oldest(rows)
		}
	}
	return nil
}

// Oldest returns the last of some rows by descending id, or nil if there are none or another was created earlier. The
// time has then stepped back, and does not tell how far they reach.
func Oldest(rows []*orrerypb.ArchiveRow) *orrerypb.ArchiveRow {
	if len(rows) == 0 {
		return nil
	}
	last := rows[len(rows)-1]
	if slices.ContainsFunc(rows, func(row *orrerypb.ArchiveRow) bool { return CreatedAt(row).Before(CreatedAt(last)) }) {
		return nil
	}
	return last
}

// EndAtLast finishes a search whose files have only lower ids than [Search.Last], which must not be nil.
func (s *Search) EndAtLast() Page {
	s.settle(IDOf(s.Last()) - 1)
	return s.finish()
}

// WithoutFiles finishes a search. away is why the files cannot be read; nil: they have nothing for it.
func (s *Search) WithoutFiles(away error) Page {
	s.page.Away = away
	s.settle(0)
	return s.finish()
}

// IDOf returns the id of a row's execution or audit entry.
func IDOf(row *orrerypb.ArchiveRow) uint64 { return spanOf(row).MaxID }

// CreatedAt returns when a row's execution or audit entry was created.
func CreatedAt(row *orrerypb.ArchiveRow) time.Time { return wire.Time(spanOf(row).FromNs) }
