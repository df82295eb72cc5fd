package gateway

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The state's audit log lacks the renames that are older than three months, and those that a lost cluster made after
// its last snapshot. The archive has them, but no index finds them. So a member reads the archive's audit entries once,
// when a list first needs them, and afterwards only the entries that were added.

// maxArchivedNameChanges bounds a member's memory like the state's audit log, to some tens of megabytes.
const maxArchivedNameChanges = 100_000

// nameLog has the renames and deletions that a member has found in the files of an archive, of all scopes. It is not
// modified once it is shared.
type nameLog struct {
	reader        *archive.Reader
	foreignBefore time.Time // of the settings; after a restore or rollback, the ids no longer say what is new

	rows      []*orrerypb.ArchiveRow
	readUpTo  uint64 // all entries up to this id were read
	highest   uint64 // the highest id that was seen
	more      uint64 // where an unfinished pass continues; 0: none is unfinished
	isDamaged bool   // some file could not be read
}

// RenamesFor is [Client.Renames] for a list that [Client.Merge] is about to complete. If that list reaches into the
// archive, the result includes the renames that only the archive knows.
func (c *Client) RenamesFor(q archive.Query, kept History) ([]Names, error) {
	entries, err := c.keptNameChanges()
	if err != nil {
		return nil, err
	}
	archived, err := c.archivedNameChanges(q, kept)
	if len(archived) == 0 || err != nil {
		return traceNames(entries), err
	}
	type change struct {
		atNs        int64
		action, job string
	}
	isKept := map[change]bool{} // a restore may have given an entry another id
	for _, entry := range entries {
		isKept[change{entry.AtNs, entry.Action, entry.Job}] = true
	}
	for _, entry := range archived {
		if !isKept[change{entry.AtNs, entry.Action, entry.Job}] {
			entries = append(entries, entry)
		}
	}
	slices.SortFunc(entries, func(a, b *orrerypb.AuditRecord) int {
		return cmp.Or(cmp.Compare(a.AtNs, b.AtNs), cmp.Compare(a.Id, b.Id))
	})
	return traceNames(entries), nil
}

// WasRestoredSince reports whether a restore, rollback or take-over may have undone changes that were made after a time.
func (c *Client) WasRestoredSince(at time.Time) (bool, error) {
	s, err := c.Settings()
	return s.foreignBefore().After(at), err
}

// archivedNameChanges returns the archive's renames and deletions that the caller may read, in no order. It returns none
// if a list does not reach into the archive, or if the state has the whole audit log.
func (c *Client) archivedNameChanges(q archive.Query, kept History) (entries []*orrerypb.AuditRecord, _ error) {
	s, err := c.Settings()
	if err != nil || !c.hadArchive(s) || s.Archive.GetLocation() == nil || !s.continuesInArchive(q, kept) {
		return nil, err
	}
	completeSince, _, err := c.auditCompleteness(s, 0)
	if err != nil || later(completeSince, s.foreignBefore()).IsZero() {
		return nil, err
	}
	reader, err := c.gateway.archives.of(s.Archive.GetLocation())
	if err != nil {
		return nil, nil // the list itself says that the archive cannot be read
	}
	// The request selects no row. Each answer has the deleted scopes, whose history is closed.
	response, err := c.readOutbox(&orrerypb.ListArchiveRowsRequest{Audit: true, FromNs: math.MaxInt64})
	if err != nil {
		return nil, err
	}
	rows, isWhole := c.readNameLog(reader, s)
	if !isWhole {
		c.Warn("", "not all of the archive's audit log has been read, so executions that a renamed job had under "+
			"another name may be missing: try again, or ask for each name")
	}
	mayRead := c.restrict(archive.Query{}, response.GetFormerScopes()).Match
	for _, row := range rows {
		if mayRead(row) {
			entries = append(entries, row.GetAudit())
		}
	}
	return entries, c.Err()
}

// readNameLog continues the member's log of names for as long as a search may take, and returns its rows.
func (c *Client) readNameLog(reader *archive.Reader, s Settings) (rows []*orrerypb.ArchiveRow, isWhole bool) {
	shared := c.gateway.archives.names.Load()
	log := nameLog{reader: reader, foreignBefore: s.foreignBefore()}
	if shared.isValidAs(log) {
		log = *shared
	}
	if len(log.rows) >= maxArchivedNameChanges {
		return log.rows, false
	}
	var mu sync.Mutex // guards log.highest during the search
	search := archive.NewSearch(archive.Query{
		Audit: true, MinID: log.readUpTo + 1, Before: log.more, Limit: maxArchivedNameChanges - len(log.rows),
		LastFile: s.Archive.GetLastFile(), Until: time.Now().Add(archiveSearchFor),
		Match: func(row *orrerypb.ArchiveRow) bool {
			mu.Lock()
			defer mu.Unlock()
			log.highest = max(log.highest, archive.IDOf(row))
			return slices.Contains(nameChanges, row.GetAudit().GetAction())
		},
	})
	page := reader.Finish(c.ctx, search, s.Archive.GetWritten())
	if page.Away != nil { // the state has the entries that were added since the last pass
		return log.rows, log.readUpTo > 0 && !log.isDamaged
	}
	log.rows = append(slices.Clip(log.rows), page.Rows...)
	log.more = page.More
	if log.more == 0 {
		log.readUpTo = log.highest
	}
	log.isDamaged = log.isDamaged || len(page.Unreadable) > 0
	// While a new archive gets the history from before its setting, entries with lower ids are still to come.
	if s.Archive.GetCopy() == nil && s.Archive.GetWritten() >= s.Archive.GetFlush() {
		c.gateway.archives.names.CompareAndSwap(shared, &log)
	}
	return log.rows, log.more == 0 && !log.isDamaged
}

// isValidAs reports whether a log, which may be nil, can be continued in place of an empty one. A finished pass
// that has met damaged files begins again, since they may have been repaired.
func (l *nameLog) isValidAs(empty nameLog) bool {
	return l != nil && l.reader == empty.reader && l.foreignBefore.Equal(empty.foreignBefore) &&
		(!l.isDamaged || l.more != 0)
}
