package cache

import (
	"slices"
	"strings"

	"github.com/tidwall/btree"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

// onBootText occurs in every schedule that is due at boot; the scheduler interprets it.
const onBootText = "@reboot"

// JobTable has a row for each job that is not deleted, by uid. A query examines a row in a twentieth of the time that
// it takes to look up the job's two records. The rows share the memory of those records, and add 50 bytes a job.
type JobTable struct {
	Blocks     btree.Map[uint64, *jobBlock] // by uid / rowsPerBlock
	generation uint64                       // blocks of earlier ones may be shared with a copy
}

// JobRow is what lists need of a job. The zero value is no job.
type JobRow struct {
	State      string  // JobState
	Definition string  // the current JobRecord
	Scope      *string // nil: none
	Timing     uint64  // see timingOf; 0: the job is disabled or over
}

// rowsPerBlock makes a block a kilobyte, which is also the most that a job can cost if all its neighbors are deleted.
const rowsPerBlock = 21

type jobBlock struct {
	generation uint64
	rows       [rowsPerBlock]JobRow
}

func (r JobRow) ScopeName() string {
	if r.Scope == nil {
		return ""
	}
	return *r.Scope
}

func (t *JobTable) Get(uid uint64) JobRow {
	if b, ok := t.Blocks.Get(uid / rowsPerBlock); ok {
		return b.rows[uid%rowsPerBlock]
	}
	return JobRow{}
}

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

// Each calls fn for the jobs by uid until it returns false. fn must not modify the row.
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

// copyOnWrite keeps later changes of t from the copies that were made of it by assignment.
func (t *JobTable) copyOnWrite() {
	t.Blocks.Copy()
	t.generation++
}

// Job returns the encoded orrerypb.Job of the current definition, or "" for a deleted job.
func (r JobRow) Job() string { return peek.Bytes(r.Definition, field.RecordJob) }

// TimingFields are the fields of a job that [orrery.Job.ScheduleSpec] reads, except for its name.
var TimingFields = peek.FieldsOf((*orrerypb.Job)(nil), "schedule", "timezone",
	"gap", "repeat", "starts_at_ns", "expires_at_ns", "compat", "days", "for_date",
	"rules", "former_rules", "former_until")

// timingOf returns a hash of the scope and the TimingFields of an encoded job. It is never 0.
func timingOf(job, scope string) uint64 {
	return snapshotfile.RecordHash(scope, OnlyFields(job, TimingFields)) | 1
}

// OnlyFields returns some fields of an encoded record.
func OnlyFields(record string, wanted []protowire.Number) string {
	var kept strings.Builder
	for record != "" {
		f, rest := peek.Next(record)
		if slices.Contains(wanted, f.At) {
			kept.WriteString(record[:len(record)-len(rest)])
		}
		record = rest
	}
	return kept.String()
}

func HasForDate(row JobRow) bool {
	return peek.Number(peek.Bytes(row.Definition, field.RecordJob), field.JobForDate) != 0
}
