package restore

import (
	"maps"
	"slices"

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

// chains has the ends of the bookings since a snapshot, with their repairs and the jobs after them. An archive is read
// from its newest row, so the jobs of other chains are only kept until their root comes.
type chains struct {
	ends     map[uint64]rowsByID // by root
	followed map[uint64]bool     // the roots that count although they are no bookings
	rows     int
	isCut    bool
}

func (c *chains) add(row *orrerypb.ArchiveRow) {
	x := row.GetExecution()
	ends := c.ends[x.Root]
	switch {
	case x.Id == x.Root && x.Booking == "" && !c.followed[x.Id]:
		c.rows -= len(ends)
		delete(c.ends, x.Root)
	case ends == nil && (c.isCut || c.rows >= MaxChainRows) && row.Number != Latest:
		c.isCut = true // for good, or a root would come without the jobs after it
	case ends == nil:
		c.ends[x.Root] = rowsByID{x.Id: row}
		c.rows++
	default:
		c.rows -= len(ends)
		ends.add(row)
		c.rows += len(ends)
	}
}

// Follow has the evidence keep the chain of a root too, from the next row on.
func Follow(e *Evidence, root uint64) { e.chains.followed[root] = true }

// ChainsIn returns the ends of each booking since the snapshot, and of each chain that is followed, by id. The first of
// each is its root. They must not be modified.
func ChainsIn(e *Evidence) (all [][]*orrerypb.ExecutionRecord) {
	for _, root := range slices.Sorted(maps.Keys(e.chains.ends)) {
		if ends := e.chains.ends[root]; ends[root] != nil {
			all = append(all, ends.sorted())
		}
	}
	return all
}

// LacksChains reports whether the archive had more than [MaxChainRows] rows for chains.
func LacksChains(e *Evidence) bool { return e.chains.isCut }
