package store

import "github.com/tidwall/btree"

// jobTable has a row for each job that is not deleted, by uid. A query examines a row in a twentieth of the time that
// it takes to look up the job's two records. The rows share the memory of those records, and add 50 bytes a job.
type jobTable struct {
	blocks     btree.Map[uint64, *jobBlock] // by uid / rowsPerBlock
	generation uint64                       // blocks of earlier ones may be shared with a copy
}

// jobRow is what lists need of a job. The zero value is no job.
type jobRow struct {
	state      string  // JobState
	definition string  // the current JobRecord
	scope      *string // nil: none
	timing     uint64  // see timingOf; 0: the job is disabled or over
}

// rowsPerBlock makes a block a kilobyte, which is also the most that a job can cost if all its neighbors are deleted.
const rowsPerBlock = 21

type jobBlock struct {
	generation uint64
	rows       [rowsPerBlock]jobRow
}

func (r jobRow) scopeName() string {
	if r.scope == nil {
		return ""
	}
	return *r.scope
}

func (t *jobTable) get(uid uint64) jobRow {
	if b, ok := t.blocks.Get(uid / rowsPerBlock); ok {
		return b.rows[uid%rowsPerBlock]
	}
	return jobRow{}
}

func (t *jobTable) set(uid uint64, row jobRow) {
	b, ok := t.blocks.Get(uid / rowsPerBlock)
	if !ok || b.generation != t.generation {
		own := &jobBlock{generation: t.generation}
		if ok {
			own.rows = b.rows
		}
		b = own
		t.blocks.Set(uid/rowsPerBlock, b)
	}
	b.rows[uid%rowsPerBlock] = row
	if row.state == "" && b.rows == [rowsPerBlock]jobRow{} {
		t.blocks.Delete(uid / rowsPerBlock)
	}
}

// each calls fn for the jobs by uid until it returns false. fn must not modify the row.
func (t *jobTable) each(descending bool, fn func(uid uint64, row *jobRow) bool) {
	scan := ifElse(descending, t.blocks.Reverse, t.blocks.Scan)
	scan(func(n uint64, b *jobBlock) bool {
		for i := range uint64(rowsPerBlock) {
			if descending {
				i = rowsPerBlock - 1 - i
			}
			if row := &b.rows[i]; row.state != "" && !fn(n*rowsPerBlock+i, row) {
				return false
			}
		}
		return true
	})
}

// copyOnWrite keeps later changes of t from the copies that were made of it by assignment.
func (t *jobTable) copyOnWrite() {
	t.blocks.Copy()
	t.generation++
}
