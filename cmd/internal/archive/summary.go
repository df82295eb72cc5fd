package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// span bounds some executions or audit entries. The zero value has none.
type span struct {
	MinID  uint64 `json:"min_id"`
	MaxID  uint64 `json:"max_id"`
	FromNs int64  `json:"from_ns"` // of their creation
	ToNs   int64  `json:"to_ns"`
}

func (s *span) add(o span) {
	if s.MaxID == 0 {
		*s = o
	} else if o.MaxID != 0 {
		*s = span{min(s.MinID, o.MinID), max(s.MaxID, o.MaxID), min(s.FromNs, o.FromNs), max(s.ToNs, o.ToNs)}
	}
}

// spanOf returns the span of one execution, audit entry or row about accepted work. The latter goes by its number.
func spanOf(row *orrerypb.ArchiveRow) span {
	if row.GetAccepted() != nil {
		return span{row.Number, row.Number, row.AtNs, row.AtNs}
	}
	if x := row.GetExecution(); x != nil {
		return span{x.Id, x.Id, x.CreatedNs, x.CreatedNs}
	}
	a := row.GetAudit()
	return span{a.GetId(), a.GetId(), a.GetAtNs(), a.GetAtNs()}
}

// summary describes a file or a day.
type summary struct {
	Executions span   `json:"executions,omitzero"`
	Audit      span   `json:"audit,omitzero"`
	Accepted   span   `json:"accepted,omitzero"`
	Gaps       []Gap  `json:"gaps,omitempty"`
	LastRow    uint64 `json:"last_row,omitempty"` // the highest number; 0: not known
}

func (s *summary) add(o summary) {
	s.Executions.add(o.Executions)
	s.Audit.add(o.Audit)
	s.Accepted.add(o.Accepted)
	s.Gaps = append(s.Gaps, o.Gaps...)
	s.LastRow = max(s.LastRow, o.LastRow)
}

// fileEntry describes a file.
type fileEntry struct {
	summary
	Blocks []block `json:"blocks"`

	// The fields of its [orrerypb.ArchiveLink].
	Previous  string `json:"previous,omitempty"`
	SettledNs int64  `json:"settled_ns,omitempty"`

	Distinct bool `json:"distinct,omitempty"` // it is known to have only one row for each execution
}

type block struct {
	End  int64  `json:"end"`  // its offset is the end of the one before
	Jobs []byte `json:"jobs"` // the jobHash of each, as names would be several times as long
}

func jobHash(name string) []byte {
	return binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(name)))
}

func (f *fileEntry) addBlock(rows []*orrerypb.ArchiveRow, end int64) {
	b := block{End: end}
	for i, row := range rows {
		if i == 0 || jobOf(row) != jobOf(rows[i-1]) {
			b.Jobs = append(b.Jobs, jobHash(jobOf(row))...)
		}
		f.LastRow = max(f.LastRow, row.GetNumber())
		if link := row.GetLink(); link != nil {
			f.Previous = link.Previous
			f.SettledNs = link.SettledNs
		}
		switch {
		case row.GetExecution() != nil:
			f.Executions.add(spanOf(row))
		case row.GetAudit() != nil:
			f.Audit.add(spanOf(row))
		case row.GetAccepted() != nil:
			f.Accepted.add(spanOf(row))
		case row.GetGap() != nil:
			f.Gaps = append(f.Gaps, gapOf(row.GetGap()))
		}
	}
	f.Blocks = append(f.Blocks, b)
}

// offset returns where a block begins, or the file ends.
func (f *fileEntry) offset(block int) int64 {
	if block == 0 {
		return 0
	}
	return f.Blocks[block-1].End
}

func (f *fileEntry) size() int64 { return f.offset(len(f.Blocks)) }

// blocksOf returns the numbers of the blocks that may have one of the jobs, or of all if there are no hashes.
func (f *fileEntry) blocksOf(hashes [][]byte) (numbers []int) {
	for i, b := range f.Blocks {
		if len(hashes) == 0 || slices.ContainsFunc(hashes, func(h []byte) bool { return bytes.Contains(b.Jobs, h) }) {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

func (f *fileEntry) valid() bool {
	var start int64
	for _, b := range f.Blocks {
		if b.End <= start {
			return false
		}
		start = b.End
	}
	return 0 < start && start <= maxFileBytes
}

// executionsIn returns the id of each row of an execution. The result is not nil.
func executionsIn(rows []*orrerypb.ArchiveRow) []uint64 {
	ids := make([]uint64, 0, len(rows))
	for _, row := range rows {
		if x := row.GetExecution(); x != nil {
			ids = append(ids, x.Id)
		}
	}
	return ids
}

// areDistinct reports whether no id is there twice. It destroys the slice.
func areDistinct(ids []uint64) bool {
	slices.Sort(ids)
	return len(slices.Compact(ids)) == len(ids)
}

// covers reports whether all executions and audit entries of another summary are within the spans of s.
func (s summary) covers(other summary) bool {
	other.Executions.add(s.Executions)
	other.Audit.add(s.Audit)
	return other.Executions == s.Executions && other.Audit == s.Audit
}

// dayEntry describes the files of a day.
type dayEntry struct {
	summary
	Digest  string `json:"digest,omitempty"`  // of those files; see [digestOf]
	Checked string `json:"checked,omitempty"` // likewise of the whole folder, when a writer last checked its index

	// Where the links enter and leave the day, by the full names of files.
	Needs []string         `json:"needs,omitempty"` // other files to which these link
	Ends  map[string]int64 `json:"ends,omitempty"`  // the SettledNs of those to which none of these links
}

// summarize returns the entry of a day, from those of its files by their names within the folder.
func summarize(folder string, files map[string]fileEntry) dayEntry {
	d := dayEntry{Ends: map[string]int64{}}
	var described []Object
	for _, name := range slices.Sorted(maps.Keys(files)) {
		f := files[name]
		described = append(described, Object{name, f.size()})
		d.add(f.summary)
		if _, within := files[strings.TrimPrefix(f.Previous, folder)]; !within && f.Previous != "" {
			d.Needs = append(d.Needs, f.Previous)
		}
		delete(d.Ends, f.Previous)
		if f.SettledNs != 0 || len(described) == len(files) { // of files without links, only the last matters
			d.Ends[folder+name] = f.SettledNs
		}
	}
	d.Gaps = joinRecurring(d.Gaps)
	d.Digest = digestOf(described)
	return d
}

// joinRecurring leaves one gap for each job that keeps no history. Such a job has one in every file.
func joinRecurring(gaps []Gap) (joined []Gap) {
	positions := map[Gap]int{}
	for _, g := range gaps {
		kind := Gap{Cause: g.Cause, Scope: g.Scope, Job: g.Job, UID: g.UID}
		if i, has := positions[kind]; has && g.Cause == gap.NoHistory {
			both := joined[i].record()
			gap.Extend(both, g.record())
			joined[i] = gapOf(both)
		} else {
			positions[kind] = len(joined)
			joined = append(joined, g)
		}
	}
	return joined
}

// digestOf identifies a sorted set of files by their names and sizes.
func digestOf(files []Object) string {
	sum := sha256.New()
	for _, f := range files {
		fmt.Fprintln(sum, f.Name, f.Size)
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}
