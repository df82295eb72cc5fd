package offload

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

const (
	// A page reads a long output in many ranges, so the latest copies are kept: a few of the longest outputs.
	maxCopies      = 32
	maxCopiedBytes = 256 << 20

	// maxCopy bounds the bytes that are read for one copy, whatever the archive holds.
	maxCopy = spool.MaxFile

	// maxNamed is how many of the problems of one output are named in a sentence.
	maxNamed = 3
)

// Reader reads output from the archive. It is safe for concurrent use.
type Reader struct {
	dir       string
	archive   archive.Bucket
	downloads chan struct{} // bounds the downloads, and so the memory

	ranges     recent[map[execution.AttemptID][]rangeName] // by shelf
	packNames  recent[[]packName]                          // likewise
	packs      recent[pack]
	executions recent[Found]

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

	unmarked bool // some of it does not name its execution
	traits   traits
	period   Period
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

// NamesExecution reports whether all of the copy says which execution it is of, so that it cannot be another's.
func (o *Output) NamesExecution() bool { return !o.unmarked }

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

// Open returns the output of an attempt that ran on a member. If its last range is missing, tail takes that place: the
// end of the output as its record has it. Objects with output from outside the period are left out. The error is
// check.NotFound if the archive has nothing of the attempt.
func (r *Reader) Open(ctx context.Context, on Origin, a execution.AttemptID, in Period, tail []byte) (*Output, error) {
	began := time.Now()
	if len(tail) < execution.MaxOutputTail { // the record of a long output is usually full
		if o, err := r.openPacked(ctx, on, a, in, lately()); err == nil || !concernsObject(err) {
			return o, err
		}
	}
	o, noRanges := r.openRanges(ctx, on, a, in, tail)
	if check.CodeOf(noRanges) != check.NotFound {
		return o, noRanges
	}
	o, err := r.openPacked(ctx, on, a, in, began)
	if check.CodeOf(err) == check.NotFound {
		return nil, noRanges
	}
	return o, err
}

// HasEnd returns nil if the archive has the last range of an attempt's output, and the error check.NotFound if it does
// not. It reads at most that range.
func (r *Reader) HasEnd(ctx context.Context, on Origin, a execution.AttemptID, in Period) error {
	folder := on.folderOf(a)
	if o := r.kept(folder, in); o != nil {
		o.Close()
		return nil
	}
	objects, err := r.archive.List(ctx, folder)
	if err != nil {
		return err
	}
	var last rangeName
	for _, o := range objects {
		if s, ok := parseRangeName(o.Name); ok && s.to > last.to {
			last = s
		}
	}
	if last.to == 0 {
		return notSent(folder)
	}
	data, err := archive.Read(ctx, r.archive, folder+last.name(), maxObject)
	if err != nil && !concernsObject(err) {
		return err
	}
	if c, err := decode(last.span, data); err != nil || !c.records[len(c.records)-1].Ends() {
		return check.Errorf(check.NotFound, "the archive lacks the end in %s", folder)
	}
	return nil
}

// concernsObject reports whether an error is about one object, so that others are worth trying.
func concernsObject(err error) bool {
	code := check.CodeOf(err)
	return code == check.NotFound || code == check.Invalid || archive.IsRefused(err)
}

func notSent(folder string) error {
	return check.Errorf(check.NotFound, "the archive has nothing in %s: it was not sent, or has expired", folder)
}

// openRanges joins the ranges of an attempt. It trusts an earlier listing only if that yields the whole output.
func (r *Reader) openRanges(
	ctx context.Context, on Origin, a execution.AttemptID, in Period, tail []byte,
) (*Output, error) {
	folder := on.folderOf(a)
	if o := r.kept(folder, in); o != nil {
		defer o.Close() // a listing shows whether the archive still has it
	} else if spans := r.rangesOnShelf(ctx, on, a); len(spans) > 0 {
		o, err := r.download(ctx, a, in, folder, spans, ending{})
		switch {
		case errors.Is(err, errOtherRun):
		case err != nil, len(o.problems) == 0:
			return o, err
		default:
			o.Close()
		}
	}
	return r.openListed(ctx, on, a, in, tail)
}

// openListed joins the ranges that an attempt has now.
func (r *Reader) openListed(
	ctx context.Context, on Origin, a execution.AttemptID, in Period, tail []byte,
) (*Output, error) {
	folder := on.folderOf(a)
	objects, err := r.archive.List(ctx, folder)
	if err != nil {
		return nil, err
	}
	var spans []rangeName
	dropped := false
	for _, o := range objects {
		dropped = dropped || o.Name == droppedName
		if s, ok := parseRangeName(o.Name); ok {
			spans = append(spans, s)
		}
	}
	rest := "the archive has no more in " + folder + ": the rest was not sent, or has expired"
	switch {
	case dropped && len(spans) == 0:
		return nil, check.Errorf(check.NotFound, "%s dropped it before it reached the archive", on.Member)
	case dropped:
		rest = on.Member + " dropped the rest before it reached the archive"
	case len(spans) == 0:
		return nil, notSent(folder)
	}
	if o := r.kept(folder, in); o != nil {
		return o, nil
	}
	return r.download(ctx, a, in, folder, spans, ending{rest, tail})
}

// ending is what a copy ends with if its last range is missing.
type ending struct {
	why  string
	tail []byte
}

func (r *Reader) download(
	ctx context.Context, a execution.AttemptID, in Period, folder string, spans []rangeName, end ending,
) (*Output, error) {
	select {
	case r.downloads <- struct{}{}:
		defer func() { <-r.downloads }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	slices.SortStableFunc(spans, func(a, b rangeName) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(b.to, a.to))
	})
	o, err := r.newCopy(a, folder, func(j *joiner) error {
		j.period = in
		j.wanted = in
		if err := j.join(ctx, spans); err != nil {
			return err
		}
		if j.sawOther && j.offset == 0 {
			return errOtherRun
		}
		j.finish(end.why, end.tail)
		return nil
	})
	if err == nil {
		r.cacheIfComplete(o)
	}
	return o, err
}

// newCopy returns a copy with what fill writes.
func (r *Reader) newCopy(a execution.AttemptID, folder string, fill func(*joiner) error) (*Output, error) {
	o := &Output{reader: r, folder: folder, users: 1}
	if err := o.create(a, fill); err != nil {
		o.Close()
		return nil, err
	}
	return o, nil
}

// create creates the file of the copy, with what fill writes.
func (o *Output) create(a execution.AttemptID, fill func(*joiner) error) (err error) {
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
	o.Spool = spool.Open(o.dir, func(execution.AttemptID) bool { return false })
	j := &joiner{Output: o, file: bufio.NewWriter(f)}
	return cmp.Or(fill(j), j.file.Flush(), f.Close())
}

func (r *Reader) kept(folder string, in Period) *Output {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.copies, func(o *Output) bool { return o.folder == folder && o.period == in })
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
	file     *bufio.Writer // its first error is reported by Flush
	wanted   Period        // has the execution of the first object, if no record names one
	offset   int64         // in the member's file
	at       time.Time     // of the last record
	midLine  bool
	ended    bool
	sawOther bool     // an object was of another run
	unread   []string // what is wrong with the objects that should continue at offset
}

// join copies each record once, from the first object that has it.
func (j *joiner) join(ctx context.Context, spans []rangeName) error {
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
		if err != nil && !concernsObject(err) {
			return err
		}
		var c content
		if err == nil {
			c, err = decode(s.span, data)
		}
		switch {
		case check.CodeOf(err) == check.NotFound:
			j.unread = append(j.unread, name+" is missing in the archive")
		case archive.IsRefused(err):
			j.unread = append(j.unread, err.Error())
		case err != nil:
			j.unread = append(j.unread, fmt.Sprintf("%s in the archive is damaged: %v", name, err))
		case !j.wanted.admits(c):
			j.unread = append(j.unread, name+" in the archive is of another run with this id")
			j.sawOther = true
		default:
			j.addAll(c)
		}
	}
	return nil
}

func (j *joiner) addAll(c content) {
	j.unmarked = j.unmarked || c.createdNs == 0
	j.wanted.createdNs = cmp.Or(j.wanted.createdNs, c.createdNs)
	for _, r := range c.records {
		j.add(r)
	}
}

func (j *joiner) add(r spool.Record) {
	if r.Begin < j.offset || j.ended {
		return
	}
	if len(r.Data) > 0 { // otherwise it has no time
		j.at = r.At
	}
	if r.Begin > j.offset {
		j.gap(j.folder + span{j.offset, r.Begin}.name() + " is missing in the archive")
	}
	j.write(r)
	j.traits.add(r)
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
		j.write(spool.Record{Stream: spool.Stdout, At: j.at, Data: tail[max(0, len(tail)-execution.MaxOutputTail):]})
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
