package restore

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MaxChainRows is how many rows of an archive the evidence keeps of the chains since a snapshot: about 100 MB.
const MaxChainRows = 100_000

// rowsByID has the latest row of each of some executions.
type rowsByID map[uint64]*orrerypb.ArchiveRow

func (r rowsByID) add(row *orrerypb.ArchiveRow) {
	if id := row.GetExecution().GetId(); row.Number >= r[id].GetNumber() {
		r[id] = row
	}
}

// sorted returns the executions by id.
func (r rowsByID) sorted() (ends []*orrerypb.ExecutionRecord) {
	for _, id := range slices.Sorted(maps.Keys(r)) {
		ends = append(ends, r[id].GetExecution())
	}
	return ends
}

// chains has the executions of the chains that began after a snapshot, as far as they can have left work undone. All
// owed executions count. Of a job's other executions only the latest does, because each makes up for those before it.
type chains struct {
	ends     map[uint64]rowsByID // by root
	rows     int                 // in ends
	followed map[uint64]bool     // the roots whose executions all count
	latest   map[latestKey]*orrerypb.ArchiveRow
	isCut    bool

	// pending has, by root, the later jobs of chains whose root may yet turn out to be a booking. An archive is read from
	// its newest row, and releases up to 1.1.0 did not mark such executions as owed.
	pending     map[uint64]rowsByID
	pendingRows int
}

// latestKey names a job's latest run or its latest skip, which must not hide that run.
type latestKey struct {
	uid    uint64
	isSkip bool
}

func newChains() chains {
	return chains{
		ends: map[uint64]rowsByID{}, pending: map[uint64]rowsByID{},
		followed: map[uint64]bool{}, latest: map[latestKey]*orrerypb.ArchiveRow{},
	}
}

func (c *chains) add(row *orrerypb.ArchiveRow) {
	x := row.GetExecution()
	counts := x.Owed || x.Booking != "" || c.followed[x.Root] || c.ends[x.Root] != nil || IsInDoubt(x)
	if counts && x.SkippedToNs == 0 {
		c.keep(row)
		return
	}
	c.noteLatest(row)
	switch {
	case x.Id == x.Root:
		c.dropPending(x.Root)
	case c.pendingRows < MaxChainRows:
		c.pendingRows += addTo(c.pending, row)
	}
}

// keep adds a row, and the pending rows of its chain, unless that would begin a chain beyond the limit.
func (c *chains) keep(row *orrerypb.ArchiveRow) {
	root := row.GetExecution().Root
	if c.ends[root] == nil && (c.isCut || c.rows >= MaxChainRows) && row.Number != Latest {
		c.isCut = true // for good, or a root would come without the jobs after it
		return
	}
	c.rows += addTo(c.ends, row)
	for _, later := range c.pending[root] {
		c.rows += addTo(c.ends, later)
	}
	c.dropPending(root)
}

func (c *chains) dropPending(root uint64) {
	c.pendingRows -= len(c.pending[root])
	delete(c.pending, root)
}

// noteLatest remembers a row that is not owed, if it is its job's latest. Beyond the limit, successes are left out.
func (c *chains) noteLatest(row *orrerypb.ArchiveRow) {
	x := row.GetExecution()
	key := latestKey{x.Uid, execution.Outcome(x.Outcome) == execution.OutcomeSkipped}
	former := c.latest[key]
	switch id := former.GetExecution().GetId(); {
	case former == nil && len(c.latest) >= MaxChainRows && execution.Outcome(x.Outcome) == execution.OutcomeSucceeded:
		c.isCut = true
	case x.Id > id, x.Id == id && row.Number > former.Number:
		c.latest[key] = row
	}
}

// addTo adds a row to those of its chain, and returns by how many executions the chain has grown.
func addTo(byRoot map[uint64]rowsByID, row *orrerypb.ArchiveRow) (added int) {
	root := row.GetExecution().Root
	if byRoot[root] == nil {
		byRoot[root] = rowsByID{}
	}
	before := len(byRoot[root])
	byRoot[root].add(row)
	return len(byRoot[root]) - before
}

// Follow has the evidence keep the chain of a root too, from the next row on.
func Follow(e *Evidence, root uint64) { e.chains.followed[root] = true }

// IsFollowed reports whether [Follow] was called for a root.
func IsFollowed(e *Evidence, root uint64) bool { return e.chains.followed[root] }

// ChainsIn returns the executions of the chains since the snapshot that can have left work undone, by root and then by
// id. A chain may lack any of its executions, even its root. An execution that was accepted, and whose end is not
// known, has no outcome. The records must not be modified.
func ChainsIn(e *Evidence) (all [][]*orrerypb.ExecutionRecord) {
	byRoot := map[uint64]rowsByID{}
	for root, ends := range e.chains.ends {
		byRoot[root] = maps.Clone(ends)
	}
	for _, row := range e.chains.latest {
		addTo(byRoot, row)
	}
	for _, x := range e.unended() {
		if x.Root > e.snapshot.GetLastExecution() {
			addTo(byRoot, rowOf(x))
		}
	}
	for _, root := range slices.Sorted(maps.Keys(byRoot)) {
		all = append(all, e.withSecrets(byRoot[root].sorted()))
	}
	return all
}

// LacksChains reports whether the archive had more than [MaxChainRows] rows for chains.
func LacksChains(e *Evidence) bool { return e.chains.isCut }
