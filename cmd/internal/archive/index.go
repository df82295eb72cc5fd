package archive

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/sync/errgroup"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Two indexes say where to look: runs/index has a summary of each day, and a day's index one of each file, with its
// blocks. Both are derived from the files, and compared with listings, so without them reading is only slower.

// RowsFolder holds the files of rows and their indexes.
const RowsFolder = "runs/"

const (
	indexName = "index"
	rootIndex = RowsFolder + indexName
	dayLayout = RowsFolder + "2006/01/02/"

	// parallelReads hides the latency of S3 without flooding a small server.
	parallelReads = 24

	// recentDays are not taken from runs/index, where a former leader's late write may have left an older summary.
	// Each write renews theirs.
	recentDays = 2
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

// spanOf returns the span of one execution or audit entry.
func spanOf(row *orrerypb.ArchiveRow) span {
	if x := row.GetExecution(); x != nil {
		return span{x.Id, x.Id, x.CreatedNs, x.CreatedNs}
	}
	a := row.GetAudit()
	return span{a.GetId(), a.GetId(), a.GetAtNs(), a.GetAtNs()}
}

// summary describes a file or a day.
type summary struct {
	Executions span  `json:"executions,omitzero"`
	Audit      span  `json:"audit,omitzero"`
	Gaps       []Gap `json:"gaps,omitempty"`
}

type fileEntry struct {
	summary
	Blocks []block `json:"blocks"`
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
		switch {
		case row.GetExecution() != nil:
			f.Executions.add(spanOf(row))
		case row.GetAudit() != nil:
			f.Audit.add(spanOf(row))
		case row.GetGap() != nil:
			f.Gaps = append(f.Gaps, gapOf(row.GetGap()))
		}
	}
	f.Blocks = append(f.Blocks, b)
}

// extent returns the bytes from the first to the last block that may have one of the jobs, or of all blocks if there
// are none. They are equal if no block has.
func (f *fileEntry) extent(hashes [][]byte) (from, to int64) {
	var start int64
	for _, b := range f.Blocks {
		if len(hashes) == 0 || slices.ContainsFunc(hashes, func(h []byte) bool { return bytes.Contains(b.Jobs, h) }) {
			if to == 0 {
				from = start
			}
			to = b.End
		}
		start = b.End
	}
	return from, to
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

// readIndex returns an index, which is empty if it is missing or damaged. Gzip gives it a checksum.
func readIndex[T any](ctx context.Context, b Bucket, name string) (map[string]T, error) {
	data, err := Read(ctx, b, name, maxFileBytes)
	if orrery.CodeOf(err) == orrery.Unavailable {
		return nil, err
	}
	var index map[string]T
	text, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(text, maxFileBytes))
	}
	if err != nil || json.Unmarshal(data, &index) != nil || index == nil {
		return map[string]T{}, nil
	}
	return index, nil
}

func writeIndex(ctx context.Context, b Bucket, name string, index any) error {
	var data bytes.Buffer
	packer := gzip.NewWriter(&data)
	if err := json.NewEncoder(packer).Encode(index); err != nil {
		return err
	}
	if err := packer.Close(); err != nil {
		return err
	}
	return b.Put(ctx, name, bytes.NewReader(data.Bytes()))
}

// day is the index of a day, completed from its files.
type day struct {
	files   map[string]fileEntry // by name within the folder; also those that are gone
	damaged map[string]error     // the files that the index lacked and that could not be read to their end
	stale   bool                 // the stored index lacks some of the files
}

// loadDay reads the index of a day's folder. known has entries that need not be read from their files.
func loadDay(ctx context.Context, b Bucket, folder string, known map[string]fileEntry) (d day, err error) {
	listed, err := b.List(ctx, folder)
	if err != nil {
		return d, err
	}
	d.files, err = readIndex[fileEntry](ctx, b, folder+indexName)
	if err != nil {
		return d, err
	}
	for name, f := range d.files {
		if !f.valid() || checkName(name) != nil {
			delete(d.files, name)
		}
	}
	d.damaged = map[string]error{}
	for name, f := range known {
		d.files[name] = f
		d.stale = true
	}
	for _, o := range listed {
		if f, has := d.files[o.Name]; !strings.HasSuffix(o.Name, ".jsonl.gz") ||
			(has && f.Blocks[len(f.Blocks)-1].End == o.Size) {
			continue
		}
		f, err := describeFile(ctx, b, folder+o.Name)
		switch _, has := d.files[o.Name]; {
		case orrery.CodeOf(err) == orrery.Unavailable:
			return d, err
		case err == nil:
			d.files[o.Name] = f
			d.stale = true
		case !has: // otherwise, the index knows more, and readers of the damaged blocks notice
			d.damaged[o.Name] = err
			if f.valid() {
				d.files[o.Name] = f
			}
		}
	}
	return d, nil
}

// describeFile reads a file for its entry. With an error, that has the blocks before the damage.
func describeFile(ctx context.Context, b Bucket, name string) (f fileEntry, _ error) {
	data, err := Read(ctx, b, name, maxFileBytes)
	if err != nil {
		return f, err
	}
	for rest := bytes.NewReader(data); rest.Len() > 0 || len(f.Blocks) == 0; {
		rows, err := decodeBlock(rest, nil)
		if err != nil {
			return f, damaged(name, err)
		}
		f.addBlock(rows, int64(len(data)-rest.Len()))
	}
	return f, nil
}

func damaged(name string, cause error) error {
	if cause == io.EOF {
		cause = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("%s is damaged (%w)", name, cause)
}

func (d day) summary() (s summary) {
	for _, f := range d.files {
		s.Executions.add(f.Executions)
		s.Audit.add(f.Audit)
		s.Gaps = append(s.Gaps, f.Gaps...)
	}
	slices.SortFunc(s.Gaps, func(a, b Gap) int { return a.From.Compare(b.From) })
	return s
}

var numberedFolder = regexp.MustCompile(`^[0-9]{2,4}/$`)

// listDays returns the folders of all days, oldest first.
func listDays(ctx context.Context, b Bucket) ([]string, error) {
	folders := []string{RowsFolder}
	for range 3 { // years, months, days
		var inner []string
		var mu sync.Mutex
		err := inParallel(ctx, folders, func(ctx context.Context, folder string) error {
			listed, err := b.List(ctx, folder)
			mu.Lock()
			defer mu.Unlock()
			for _, o := range listed {
				if numberedFolder.MatchString(o.Name) {
					inner = append(inner, folder+o.Name)
				}
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		folders = inner
	}
	slices.Sort(folders)
	return slices.DeleteFunc(folders, func(folder string) bool { return startOf(folder).IsZero() }), nil
}

// startOf returns the start of a folder's day, or zero if it is not that of a day.
func startOf(folder string) time.Time {
	start, _ := time.Parse(dayLayout, folder)
	return start
}

// unsummarized returns the days whose summaries runs/index lacks or may have wrong, the latest first.
func unsummarized(days []string, root map[string]summary) (lacking []string) {
	for i, folder := range slices.Backward(days) {
		if _, has := root[folder]; !has || i >= len(days)-recentDays {
			lacking = append(lacking, folder)
		}
	}
	return lacking
}

// inParallel calls do for all items, and returns the first error.
func inParallel[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelReads)
	for _, item := range items {
		group.Go(func() error { return do(ctx, item) })
	}
	return group.Wait()
}
