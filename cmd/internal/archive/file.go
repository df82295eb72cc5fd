package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/pace"
	"github.com/orrery-scheduler/orrery/internal/codec"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A file of rows is JSON lines, sorted by job, in a series of gzip members that we call blocks. To zcat it is one
// stream. Orrery reads only the blocks that have the job it looks for, and damage costs only one block.

// line is a row, or one part of an execution that ran on several members.
type line struct {
	Row       uint64         `json:"row"`
	At        time.Time      `json:"at"`
	Execution *api.Execution `json:"execution,omitempty"`
	Audit     *api.AuditRow  `json:"audit,omitempty"`
	Gap       *Gap           `json:"gap,omitempty"`
	Accepted  *acceptedWork  `json:"accepted,omitempty"`

	// Record is the row in protobuf, on its first line, and the only field that Orrery reads: the API's JSON lacks
	// what `why` needs, and output that is not UTF-8. It must stay the last field.
	Record []byte `json:"record,omitempty"`
}

// acceptedWork names the work that a row for a restore is about.
type acceptedWork struct {
	Job       string `json:"job"`
	Key       string `json:"key,omitempty"`
	Execution uint64 `json:"execution,omitempty"`
}

const (
	// blockBytes of text are unpacked in a quarter of a millisecond, and compress nearly as well as a whole file.
	blockBytes = 128 << 10

	// maxFileBytes bounds a file that is read, and the text of a block. Those that Orrery writes are far smaller.
	maxFileBytes = 64 << 20
)

// jobOf returns the job by which a row is sorted and indexed; "": it is not an execution.
func jobOf(row *orrerypb.ArchiveRow) string { return row.GetExecution().GetJobName() }

// sortedByJob returns rows by their job, and then by number. It sorts the names, which are fewer and closer in memory.
func sortedByJob(rows []*orrerypb.ArchiveRow) []*orrerypb.ArchiveRow {
	byJob := map[string][]*orrerypb.ArchiveRow{}
	for _, row := range rows {
		job := jobOf(row)
		byJob[job] = append(byJob[job], row)
	}
	sorted := make([]*orrerypb.ArchiveRow, 0, len(rows))
	for _, job := range slices.Sorted(maps.Keys(byJob)) {
		own := byJob[job]
		slices.SortFunc(own, func(a, b *orrerypb.ArchiveRow) int { return cmp.Compare(a.GetNumber(), b.GetNumber()) })
		sorted = append(sorted, own...)
	}
	return sorted
}

// encodeFile returns the content of a file and its entry in the index. Equal rows give equal bytes.
func encodeFile(ctx context.Context, rows []*orrerypb.ArchiveRow, p pace.Pace) ([]byte, fileEntry, error) {
	rows = sortedByJob(rows)
	var file, text bytes.Buffer
	var entry fileEntry
	packer := gzip.NewWriter(&file)
	lines := json.NewEncoder(&text)
	first := 0
	lines.SetEscapeHTML(false)
	for i, row := range rows {
		if err := encodeRow(lines, row); err != nil {
			return nil, entry, err
		}
		if text.Len() < blockBytes && i+1 < len(rows) {
			continue
		}
		packer.Reset(&file)
		if _, err := text.WriteTo(packer); errors.Join(err, packer.Close()) != nil {
			panic("archive: writing to memory failed")
		}
		entry.addBlock(rows[first:i+1], int64(file.Len()))
		if i+1 < len(rows) {
			p.Pause(ctx)
		}
		first = i + 1
	}
	return file.Bytes(), entry, nil
}

func encodeRow(lines *json.Encoder, row *orrerypb.ArchiveRow) error {
	record, err := codec.Marshal(row)
	if err != nil {
		return err
	}
	l := line{Row: row.GetNumber(), At: wire.Time(row.GetAtNs()), Record: record}
	switch body := row.GetBody().(type) {
	case *orrerypb.ArchiveRow_Audit:
		l.Audit = new(api.FromAudit(body.Audit))
	case *orrerypb.ArchiveRow_Accepted:
		l.Accepted = &acceptedWork{body.Accepted.Job, body.Accepted.Key, body.Accepted.Execution.GetId()}
	case *orrerypb.ArchiveRow_Gap:
		l.Gap = new(gapOf(body.Gap))
	case *orrerypb.ArchiveRow_Execution:
		parts := api.FromExecution(body.Execution)
		if api.HasItems(body.Execution) {
			parts = append(parts, api.ItemHistory(body.Execution)...)
		}
		for _, part := range parts {
			l.Execution = &part
			if err := lines.Encode(l); err != nil {
				return err
			}
			l.Record = nil
		}
		return nil
	}
	return lines.Encode(l)
}

// unpacker decodes blocks. Its buffers are worth reusing.
type unpacker struct {
	gzip   gzip.Reader
	text   bytes.Buffer
	record []byte
}

var unpackers = sync.Pool{New: func() any { return new(unpacker) }}

var errNotRows = errors.New("it does not hold rows")

// decodeBlock reads the next block, and returns the rows of the lines that contain one of the needles, or of all lines
// if there are none. It returns nothing of a damaged block.
func decodeBlock(from *bytes.Reader, needles [][]byte) (rows []*orrerypb.ArchiveRow, err error) {
	u := unpackers.Get().(*unpacker)
	defer unpackers.Put(u)
	if err := u.gzip.Reset(from); err != nil {
		return nil, err
	}
	u.gzip.Multistream(false)
	u.text.Reset()
	if n, err := u.text.ReadFrom(io.LimitReader(&u.gzip, maxFileBytes)); err != nil || n == maxFileBytes {
		return nil, cmp.Or(err, errNotRows)
	}
	for l := range bytes.Lines(u.text.Bytes()) {
		if !bytes.HasPrefix(l, []byte(`{"row":`)) {
			return nil, errNotRows
		}
		if len(needles) > 0 && !slices.ContainsFunc(needles, func(n []byte) bool { return bytes.Contains(l, n) }) {
			continue
		}
		rest, first := bytes.CutSuffix(l, []byte("\"}\n")) // the lines of further parts end with an object
		if !first {
			continue
		}
		row := new(orrerypb.ArchiveRow)
		u.record, err = base64.StdEncoding.AppendDecode(u.record[:0], rest[bytes.LastIndexByte(rest, '"')+1:])
		if err != nil || codec.Unmarshal(u.record, row) != nil {
			return nil, errNotRows
		}
		rows = append(rows, row)
	}
	return rows, nil
}
