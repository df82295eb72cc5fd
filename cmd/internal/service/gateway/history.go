package gateway

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A list is complete, or says what is missing. Each store of history has a time since which it needs no other:
//
//	the state             since the latest row that it has dropped, and the latest restore or rollback
//	with the outbox       since the latest file was sealed
//	with the files        always, except for the gaps and holes that they name
//
// A page reads the next store unless it ends after that time.

// Never is the CompleteSince of a list that may lack rows of any time.
var Never = wire.Time(math.MaxInt64)

// History is a page of executions or of audit entries.
type History struct {
	Rows []*orrerypb.ArchiveRow // by descending id
	More uint64                 // only lower ids are on the next page; 0: there is none
	Missing
}

// Missing is what a page may lack. The zero value is nothing.
type Missing struct {
	CompleteSince time.Time // nothing is missing that was created at or after this
	Gaps          []api.Gap // why, as far as the archive knows
}

// Add adds what is missing for another reason.
func (m *Missing) Add(other Missing) {
	m.CompleteSince = later(m.CompleteSince, other.CompleteSince)
	m.Gaps = append(m.Gaps, other.Gaps...)
}

// Merge completes the state's page for a query from the outbox and the files, and warns of what is still missing. The
// page's CompleteSince must have been read after its rows, and need not allow for restores.
func (c *Client) Merge(q archive.Query, kept History) (History, error) {
	s, err := c.Settings()
	if err != nil || !c.hadArchive(s) || q.Limit == 0 {
		return kept, err
	}
	since := later(kept.CompleteSince, s.foreignBefore())
	if !since.After(q.From) {
		return History{Rows: kept.Rows, More: kept.More}, nil
	}
	last := kept.lastOfPage(q.Limit)
	if s.isCompleteDownTo(last, kept.CompleteSince) {
		return History{Rows: kept.Rows, More: archive.IDOf(last)}, nil
	}
	if s.Archive.GetLocation() == nil {
		kept.Missing = c.LeaveOut(api.Gap{Cause: api.GapTurnedOff}, since)
		return kept, nil
	}
	q.MinID = kept.More
	if s.foreignBefore().IsZero() { // a former cluster may have outlived the restore
		q.To = earlier(cmp.Or(q.To, Never), since)
	}
	page, err := c.searchArchive(q, kept)
	if err != nil {
		return History{}, err
	}
	c.Warn("", page.Warnings()...)
	return History{Rows: page.Rows, More: max(page.More, kept.More), Missing: missingFrom(page, q, s.Archive, since)}, nil
}

// continuesInArchive reports whether [Client.Merge] needs more than the state's page.
func (s Settings) continuesInArchive(q archive.Query, kept History) bool {
	return q.Limit > 0 && later(kept.CompleteSince, s.foreignBefore()).After(q.From) &&
		!s.isCompleteDownTo(kept.lastOfPage(q.Limit), kept.CompleteSince)
}

// lastOfPage returns the [archive.Oldest] row of the page, or nil if it has room for older ones.
func (h History) lastOfPage(limit int) *orrerypb.ArchiveRow {
	last := archive.Oldest(h.Rows)
	if len(h.Rows) < limit && h.More != archive.IDOf(last) {
		return nil
	}
	return last
}

// HadArchive reports whether the cluster has or had an archive that this member could read.
func (c *Client) HadArchive() (bool, error) {
	s, err := c.Settings()
	return c.hadArchive(s), err
}

func (c *Client) hadArchive(s Settings) bool {
	return s.Archive != nil && c.gateway.archives.open != nil
}

// foreignBefore returns the time before which the archive may have rows that the state has never had; zero: it has
// none.
func (s Settings) foreignBefore() time.Time {
	switch {
	case s.Archive.GetRecovered():
		return Never
	case !s.restoredAt.IsZero(), s.Archive.GetBehindNs() != 0:
		return later(s.restoredAt, wire.Time(s.Archive.GetBehindNs())).Add(1)
	case store.ArchiveSpansRestore(s.Archive), store.RestoresBefore(s.lastExecution) > 0,
		s.Archive.GetIdentity().GetTerm() > 1:
		return Never
	}
	return time.Time{}
}

// isCompleteDownTo reports whether a store that has all of the state's own rows since a time lacks none above a row,
// which may be nil. A restore, rollback or take-over raises the ids above all that others have issued.
func (s Settings) isCompleteDownTo(row *orrerypb.ArchiveRow, since time.Time) bool {
	if row == nil || s.Archive.GetRecovered() || archive.CreatedAt(row).Before(since) {
		return false
	}
	if raises := store.RestoresBefore(s.lastExecution); raises > 0 {
		return store.RestoresBefore(archive.IDOf(row)) >= raises
	}
	return !archive.CreatedAt(row).Before(s.foreignBefore())
}

// missingFrom returns what a merged page lacks. The state alone is complete since inState.
func missingFrom(page archive.Page, q archive.Query, state *orrerypb.ArchiveState, inState time.Time) Missing {
	m := Missing{Gaps: page.Missing()}
	switch {
	case state.GetCopy() != nil: // it does not know yet what it lacks
		m.CompleteSince = inState
	case !q.Audit && !page.NamesBeginning:
		m.CompleteSince = wire.Time(state.GetCompleteSinceNs())
	}
	for _, g := range m.Gaps {
		m.CompleteSince = later(m.CompleteSince, cmp.Or(g.To, inState).Add(1))
	}
	m.CompleteSince = earlier(m.CompleteSince, inState)
	if !m.CompleteSince.After(q.From) {
		m.CompleteSince = time.Time{}
	}
	return m
}

// WithoutArchive is [Client.Merge] for a list from a time on that must do with the state, which is complete since
// another. It allows for restores. With warn, it also names the archive that was left out, if there is one.
func (c *Client) WithoutArchive(from, since time.Time, warn bool) (Missing, error) {
	s, err := c.Settings()
	if err != nil || !c.hadArchive(s) {
		return Missing{CompleteSince: since}, err
	}
	since = later(since, s.foreignBefore())
	switch {
	case !since.After(from):
		return Missing{}, nil
	case !warn:
		return Missing{CompleteSince: since}, nil
	case s.Archive.GetLocation() == nil:
		return c.LeaveOut(api.Gap{Cause: api.GapTurnedOff}, since), nil
	}
	return c.LeaveOut(api.Gap{Cause: api.GapNotSearched}, since), nil
}

// LeaveOut warns of a gap that has all history before a time, which may be [Never].
func (c *Client) LeaveOut(g api.Gap, before time.Time) Missing {
	if before.Before(Never) {
		g.To = before.Add(-1)
	}
	c.Warn("", g.String())
	return Missing{CompleteSince: before, Gaps: []api.Gap{g}}
}

func later(a, b time.Time) time.Time   { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
func earlier(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }
