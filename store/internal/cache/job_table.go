package cache

import (
	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

// JobTable has a row for each job that is not deleted, by uid. Examining a row takes a twentieth of the time of looking
// up the job's state and definition. The rows share the memory of those two records, and add 50 bytes for each job.
type JobTable struct {
	Blocks     btree.Map[uint64, *jobBlock] // by uid / rowsPerBlock
	generation uint64                       // a block of an earlier generation may be shared with a copy of the table
}

// rowsPerBlock is chosen so that a block takes a kilobyte. That is also the most memory that a single job can occupy,
// if all other jobs of its block are deleted.
const rowsPerBlock = 21

// jobBlock has the rows of consecutive uids. It is the unit of copy-on-write.
type jobBlock struct {
	generation uint64
	rows       [rowsPerBlock]JobRow
}

// Get returns the row of a job, or the zero JobRow if the job is deleted or unknown.
func (t *JobTable) Get(uid uint64) JobRow {
	if b, ok := t.Blocks.Get(uid / rowsPerBlock); ok {
		return b.rows[uid%rowsPerBlock]
	}
	return JobRow{}
}

// Set replaces the row of a job. The zero JobRow removes the job.
func (t *JobTable) Set(uid uint64, row JobRow) {
	b, ok := t.Blocks.Get(uid / rowsPerBlock)
	if !ok || b.generation != t.generation {
		own := &jobBlock{generation: t.generation}
		if ok {
			own.rows = b.rows
		}
		b = own
		t.Blocks.Set(uid/rowsPerBlock, b)
	}
	b.rows[uid%rowsPerBlock] = row
	if row.State == "" && b.rows == [rowsPerBlock]JobRow{} {
		t.Blocks.Delete(uid / rowsPerBlock)
	}
}

// Each calls fn for each job in ascending or descending order of uids, until fn returns false. fn must not modify the
// row.
func (t *JobTable) Each(descending bool, fn func(uid uint64, row *JobRow) bool) {
	scan := pick.If(descending, t.Blocks.Reverse, t.Blocks.Scan)
	scan(func(n uint64, b *jobBlock) bool {
		for i := range uint64(rowsPerBlock) {
			if descending {
				i = rowsPerBlock - 1 - i
			}
			if row := &b.rows[i]; row.State != "" && !fn(n*rowsPerBlock+i, row) {
				return false
			}
		}
		return true
	})
}

// copyOnWrite makes t copy each block before changing it, so that existing copies of the table keep their content.
func (t *JobTable) copyOnWrite() {
	t.Blocks.Copy()
	t.generation++
}

// JobRow has the encoded records of a job, from which lists read single fields. The zero JobRow stands for no job.
type JobRow struct {
	State      string  // the encoded JobState
	Definition string  // the encoded JobRecord of the current version
	Scope      *string // nil if the job has no scope
	TimingHash uint64  // a hash of the job's scope and TimingFields; 0 if the job is not enabled
}

// ScopeName returns the job's scope, or "" if the job has none.
func (r JobRow) ScopeName() string {
	if r.Scope == nil {
		return ""
	}
	return *r.Scope
}

// Job returns the encoded orrerypb.Job of the current definition, or "" for a deleted job.
func (r JobRow) Job() string { return peek.Bytes(r.Definition, field.RecordJob) }

// TimingFields are the fields of a job that determine its due times: all fields that [job.Job.ScheduleSpec] reads,
// except for the job's name.
var TimingFields = peek.FieldsOf((*orrerypb.Job)(nil), "schedule", "timezone",
	"gap", "repeat", "starts_at_ns", "expires_at_ns", "compat", "days", "for_date", "working_days")

// timingOf returns a hash of the scope and the TimingFields of an encoded job, which is never 0. Queries group jobs by
// this hash, so that they need not parse the same schedule for each job.
func timingOf(job, scope string) uint64 {
	return snapshotfile.RecordHash(scope, peek.Only(job, TimingFields)) | 1
}
