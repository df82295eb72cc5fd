package offload

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

const (
	// A page reads a long output in many ranges, so the latest copies are kept: a few of the longest outputs.
	maxCopies      = 32
	maxCopiedBytes = 256 << 20

	// maxCopy bounds the bytes that are read for one copy, whatever the archive holds. It is twice what a spool keeps
	// of an attempt.
	maxCopy = 128 << 20

	// maxNamed is how many of the problems of one output are named in a sentence.
	maxNamed = 3
)

// Reader reads output from the archive. It is safe for concurrent use.
type Reader struct {
	dir       string
	archive   archive.Bucket
	downloads chan struct{} // bounds the downloads, and so the memory

	mu     sync.Mutex
	copies []*Output // complete ones, the least recently used first
}

// NewReader returns a reader that keeps copies in dir. It deletes what is there.
func NewReader(dir string, from archive.Bucket) *Reader {
	_ = os.RemoveAll(dir) // what stays only takes space
	return &Reader{dir: dir, archive: from, downloads: make(chan struct{}, parallel)}
}

// Output is a local copy of what the archive has of one attempt's output. Close it when done.
type Output struct {
	*spool.Spool // has only that attempt

	// Intact is the offset up to which the copy equals the member's file.
	Intact int64

	problems []string
	reader   *Reader
	folder   string // in the archive
	dir      string
	size     int64
	users    int // including the reader, while it keeps the copy
}

// Missing says what the copy lacks, and names the objects; it is "" if the output is complete. A line on stderr
// marks each such place in the copy.
func (o *Output) Missing() string {
	text := strings.Join(o.problems[:min(len(o.problems), maxNamed)], "; ")
	if more := len(o.problems) - maxNamed; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

// Close releases the copy.
func (o *Output) Close() {
	o.reader.mu.Lock()
	defer o.reader.mu.Unlock()
	o.release()
}

func (o *Output) release() {
	o.users--
	if o.users == 0 {
		_ = os.RemoveAll(o.dir) // the next reader tries again
	}
}

// Open joins the ranges of an attempt that ran on a member. If the last is missing, tail takes its place: the end of
// the output as its record has it. The error is orrery.NotFound if the archive has nothing of the attempt.
func (r *Reader) Open(ctx context.Context, on Origin, a orrery.AttemptID, tail []byte) (*Output, error) {
	folder := on.folderOf(a)
	objects, err := r.archive.List(ctx, folder)
	if err != nil {
		return nil, err
	}
	var spans []span
	dropped := false
	for _, o := range objects {
		dropped = dropped || o.Name == droppedName
		if s, ok := parseSpan(o.Name); ok {
			spans = append(spans, s)
		}
	}
	rest := "the archive has no more in " + folder + ": the rest was not sent, or has expired"
	switch {
	case dropped && len(spans) == 0:
		return nil, orrery.Errorf(orrery.NotFound, "%s dropped it before it reached the archive", on.Member)
	case dropped:
		rest = on.Member + " dropped the rest before it reached the archive"
	case len(spans) == 0:
		return nil, orrery.Errorf(orrery.NotFound, "the archive has nothing in %s: it was not sent, or has expired",
			folder)
	}
	if o := r.kept(folder); o != nil {
		return o, nil
	}
	select {
	case r.downloads <- struct{}{}:
		defer func() { <-r.downloads }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(b.to, a.to)) })
	o := &Output{reader: r, folder: folder, users: 1}
	err = o.create(a, func(j *joiner) error {
		if err := j.join(ctx, spans); err != nil {
			return err
		}
		j.finish(rest, tail)
		return nil
	})
	if err != nil {
		o.Close()
		return nil, err
	}
	r.cacheIfComplete(o)
	return o, nil
}

// create creates the file of the copy, with what fill writes.
func (o *Output) create(a orrery.AttemptID, fill func(*joiner) error) (err error) {
	if err := os.MkdirAll(o.reader.dir, 0o700); err != nil {
		return err
	}
	o.dir, err = os.MkdirTemp(o.reader.dir, "")
	if err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(o.dir, a.String()))
	if err != nil {
		return err
	}
	o.Spool = spool.Open(o.dir, func(orrery.AttemptID) bool { return false })
	j := &joiner{Output: o, file: bufio.NewWriter(f)}
	return cmp.Or(fill(j), j.file.Flush(), f.Close())
}

func (r *Reader) kept(folder string) *Output {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.copies, func(o *Output) bool { return o.folder == folder })
	if i < 0 {
		return nil
	}
	o := r.copies[i]
	o.users++
	r.copies = append(slices.Delete(r.copies, i, i+1), o)
	return o
}

// cacheIfComplete keeps a copy if it is complete. Others may be better the next time.
func (r *Reader) cacheIfComplete(o *Output) {
	if len(o.problems) > 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	o.users++
	r.copies = append(r.copies, o)
	var total int64
	for _, o := range r.copies {
		total += o.size
	}
	for len(r.copies) > maxCopies || total > maxCopiedBytes {
		total -= r.copies[0].size
		r.copies[0].release()
		r.copies = slices.Delete(r.copies, 0, 1)
	}
}

// joiner writes a copy.
type joiner struct {
	*Output
	file    *bufio.Writer // its first error is reported by Flush
	offset  int64         // in the member's file
	at      time.Time     // of the last record
	midLine bool
	ended   bool
	unread  []string // what is wrong with the objects that should continue at offset
}

// join copies each record once, from the first object that has it.
func (j *joiner) join(ctx context.Context, spans []span) error {
	var read int64 // damaged and overlapping objects count too: they cost as much
	for _, s := range spans {
		if s.to <= j.offset || j.ended {
			continue
		}
		name := j.folder + s.name()
		if read > maxCopy {
			j.unread = append(j.unread, fmt.Sprintf(
				"%s and later objects were not read: the output is longer than %d MiB",
				name, maxCopy>>20,
			))
			break
		}
		data, err := archive.Read(ctx, j.reader.archive, name, maxObject)
		read += max(int64(len(data)), s.size())
		if code := orrery.CodeOf(err); err != nil && code != orrery.NotFound && code != orrery.Invalid {
			return err
		}
		var records []spool.Record
		if err == nil {
			records, err = decode(s, data)
		}
		if orrery.CodeOf(err) == orrery.NotFound {
			j.unread = append(j.unread, name+" is missing in the archive")
		} else if err != nil {
			j.unread = append(j.unread, fmt.Sprintf("%s in the archive is damaged: %v", name, err))
		}
		for _, r := range records {
			j.add(r)
		}
	}
	return nil
}

func (j *joiner) add(r spool.Record) {
	if r.Begin < j.offset || j.ended {
		return
	}
	j.at = r.At
	if r.Begin > j.offset {
		j.gap(j.folder + span{j.offset, r.Begin}.name() + " is missing in the archive")
	}
	j.write(r)
	j.ended = r.Ends()
	j.offset = r.Next
	j.unread = nil
	if len(j.problems) == 0 {
		j.Intact = j.offset
	}
}

// finish ends a copy whose last range is missing.
func (j *joiner) finish(why string, tail []byte) {
	if j.ended {
		return
	}
	j.gap(why)
	if len(tail) > 0 {
		j.write(spool.Record{
			Stream: spool.Stderr,
			At:     j.at,
			Data:   spool.Own("the end of the output, as stored by the cluster:"),
		})
		j.write(spool.Record{Stream: spool.Stdout, At: j.at, Data: tail[max(0, len(tail)-orrery.MaxOutputTail):]})
	}
}

// gap marks missing output. The objects that could not be read explain it; if there are none, why does.
func (j *joiner) gap(why string) {
	if len(j.unread) == 0 {
		j.unread = []string{why}
	}
	for _, problem := range j.unread {
		line := spool.Own(problem)
		if j.midLine {
			line = append([]byte("\n"), line...)
		}
		j.problems = append(j.problems, problem)
		j.write(spool.Record{Stream: spool.Stderr, At: j.at, Data: line})
	}
}

func (j *joiner) write(r spool.Record) {
	n, _ := j.file.Write(r.Encode())
	j.size += int64(n)
	if len(r.Data) > 0 {
		j.midLine = r.Data[len(r.Data)-1] != '\n'
	}
}
