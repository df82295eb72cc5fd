// Package offload copies the output of attempts from a member's spool to the archive, and reads it back. It says what
// a member may write there, but checks no user's rights.
//
// An attempt's objects are output/MEMBER/ATTEMPT/FROM-TO.gz, each with the records between two offsets of its spool
// file. The content is plain output, so that zcat prints it. Streams and times are in the extra field of the gzip
// header, which other programs skip. Ranges overlap only if a member has forgotten what it sent, as after a power loss,
// or cannot learn whether a long range has arrived.
//
// A restored cluster can issue an id again. So each object says when its execution was created, and a range whose name
// is taken by other content is stored as FROM-TO-HASH.gz. The objects of releases up to 1.2.0 have neither.
//
// Short outputs share objects, as a request costs more than years of storing one. Such a pack is
// output/MEMBER/packs/SHELF/FIRST-LAST-HASH.jsonl.gz, with a line of JSON for each attempt.
package offload

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

const (
	// maxText is the output after which a range ends on a fast line. Servers hold whole objects in memory.
	maxText = 4 << 20

	// maxTable does the same for the table of records: gzip's extra field has 64 KiB, and the last record may
	// hold the reason of a failure.
	maxTable = 60 << 10

	// maxObject bounds an object and its content, in bytes.
	maxObject = maxText + 1<<20

	// droppedName is an empty object which says that the rest of the output will never come.
	droppedName = "dropped"

	// subfield identifies the table in the extra field, and its format.
	subfield = "O1"
)

// span is a range of a spool file, from one record's offset to that of a later one.
type span struct{ from, to int64 }

// name has leading zeros, so that a shell sorts the objects of an attempt correctly.
func (s span) name() string { return fmt.Sprintf("%010d-%010d.gz", s.from, s.to) }

// size returns the bytes of the range, as far as an object can have them.
func (s span) size() int64 { return min(s.to-s.from, maxObject) }

func parseSpan(name string) (s span, ok bool) {
	_, err := fmt.Sscanf(name, "%d-%d.gz", &s.from, &s.to)
	return s, err == nil && s.from >= 0 && s.from < s.to && s.name() == name
}

// rangeName names a range in the folder of its attempt.
type rangeName struct {
	span
	hash string // of the object, if another had the name of the span; otherwise ""
}

func (n rangeName) name() string {
	if n.hash == "" {
		return n.span.name()
	}
	return strings.TrimSuffix(n.span.name(), ".gz") + "-" + n.hash + ".gz"
}

var hashPattern = regexp.MustCompile(`-([\da-f]{16})\.gz$`)

func parseRangeName(name string) (n rangeName, ok bool) {
	if parts := hashPattern.FindStringSubmatch(name); parts != nil {
		n.hash = parts[1]
		name = strings.TrimSuffix(name, parts[0]) + ".gz"
	}
	n.span, ok = parseSpan(name)
	return n, ok
}

// content is what an object or a line of a pack holds.
type content struct {
	records   []spool.Record
	createdNs int64 // as in [object]
}

// object collects consecutive records. The table has, for each, its stream, the time since the one before, and its
// length; and the data of a record that ends the file.
type object struct {
	span
	text, table []byte
	at          int64 // of the last record, in Unix nanoseconds
	ends        bool
	createdNs   int64 // the first stamp of the execution; 0: not known
}

func (o *object) add(r spool.Record) {
	o.table = append(o.table, byte(r.Stream))
	o.table = binary.AppendVarint(o.table, r.At.UnixNano()-o.at)
	o.table = binary.AppendUvarint(o.table, uint64(len(r.Data)))
	o.ends = r.Ends()
	if o.ends {
		o.table = append(o.table, r.Data...)
	} else {
		o.text = append(o.text, r.Data...)
	}
	o.to = r.Next
	o.at = r.At.UnixNano()
}

// full reports whether the object has some bytes of output, or can take no more records.
func (o *object) full(text int) bool { return len(o.text) >= text || len(o.table) >= maxTable }

// encode returns the object's content. The table has its own checksum, as gzip's covers only the text.
func (o *object) encode() ([]byte, error) {
	var data bytes.Buffer
	w := newCompressor(&data)
	defer compressors.Put(w)
	w.Extra = binary.LittleEndian.AppendUint16([]byte(subfield), uint16(crc32.Size+len(o.table)))
	w.Extra = append(binary.LittleEndian.AppendUint32(w.Extra, crc32.ChecksumIEEE(o.table)), o.table...)
	if o.createdNs != 0 {
		w.Comment = strconv.FormatInt(o.createdNs, 10)
	}
	_, err := w.Write(o.text)
	err = errors.Join(err, w.Close())
	return data.Bytes(), err
}

// compressors has idle ones. Each takes a megabyte, far more than most objects.
var compressors sync.Pool

// newCompressor returns a gzip writer, which may be put into compressors after use.
func newCompressor(to io.Writer) *gzip.Writer {
	if w, ok := compressors.Get().(*gzip.Writer); ok {
		w.Reset(to)
		return w
	}
	w, _ := gzip.NewWriterLevel(to, gzip.BestSpeed) // the level is valid; jobs need the processor
	return w
}

var errTable = errors.New("its table of records does not match its content")

// decode returns the content of the object that is named after s. It inflates no more than the size of s.
func decode(s span, data []byte) (c content, err error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return c, err
	}
	const head = len(subfield) + 2 + crc32.Size
	if len(r.Extra) < head || string(r.Extra[:len(subfield)]) != subfield ||
		binary.LittleEndian.Uint32(r.Extra[head-crc32.Size:]) != crc32.ChecksumIEEE(r.Extra[head:]) {
		return c, errTable
	}
	var text bytes.Buffer
	if n, err := text.ReadFrom(io.LimitReader(r, s.size())); err != nil {
		return c, err
	} else if n == s.size() { // the range also has the records' headers
		return c, errTable
	}
	c.createdNs, _ = strconv.ParseInt(r.Comment, 10, 64) // absent is 0
	c.records, err = decodeTable(s.from, bytes.NewBuffer(r.Extra[head:]), &text)
	if err != nil || c.records[len(c.records)-1].Next != s.to {
		return c, errTable
	}
	return c, nil
}

// decodeTable returns at least one record. The first begins at offset.
func decodeTable(offset int64, table, text *bytes.Buffer) (records []spool.Record, _ error) {
	var at int64
	for table.Len() > 0 {
		stream, _ := table.ReadByte()
		later, err1 := binary.ReadVarint(table)
		n, err2 := binary.ReadUvarint(table)
		at += later
		rec, source := spool.Record{Stream: spool.Stream(stream), At: time.Unix(0, at)}, text
		if rec.Ends() {
			source = table
		}
		if err1 != nil || err2 != nil || n > uint64(source.Len()) {
			return nil, errTable
		}
		rec.Data = source.Next(int(n))
		if !rec.Valid() {
			return nil, errTable
		}
		rec = rec.From(offset)
		records, offset = append(records, rec), rec.Next
	}
	if len(records) == 0 || text.Len() > 0 {
		return nil, errTable
	}
	return records, nil
}
