package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
)

// Reader searches the files of one archive. It is safe for concurrent use.
type Reader struct {
	bucket   *timeoutBucket
	searches chan struct{} // one for each that runs

	mu       sync.Mutex
	overview *overview // the latest; nil: none
}

// overview is runs/index, checked against the folders. It does not change.
type overview struct {
	written uint64
	readAt  time.Time
	days    map[string]summary
	gone    map[string]bool    // days without a folder
	damaged map[string][]error // by day: files of which nothing more is known
}

const (
	// overviewFor is how long changes by others, such as lifecycle rules, may go unnoticed.
	overviewFor = time.Minute
	// maxSearches bounds a member's memory for searches; further ones wait.
	maxSearches = 4
)

// NewReader returns a reader. It only reads from b.
func NewReader(b Bucket) *Reader {
	return &Reader{bucket: &timeoutBucket{Bucket: b}, searches: make(chan struct{}, maxSearches)}
}

// source is a day or a file that a search has yet to read.
type source struct {
	name  string // that of a day ends in a slash
	maxID uint64
	file  *fileEntry // nil: a day
}

// Finish completes a search from the files. written is any number that changes when a file was added, read after the
// outbox. What cannot be read is in the page, and that includes the end of ctx.
func (r *Reader) Finish(ctx context.Context, s *Search, written uint64) Page {
	select {
	case r.searches <- struct{}{}:
		s.page.Away = r.search(ctx, s, written)
		<-r.searches
	case <-ctx.Done():
		s.page.Away = ctx.Err()
	}
	if s.page.Away != nil {
		s.settle(0)
	}
	return s.finish()
}

func (r *Reader) search(ctx context.Context, s *Search, written uint64) error {
	o, err := r.overviewAt(ctx, written)
	if err != nil {
		return err
	}
	var todo []source
	for folder, sum := range o.days {
		s.addGaps(sum.Gaps...)
		if s.q.overlaps(s.q.spanIn(sum)) {
			todo = append(todo, source{name: folder, maxID: s.q.spanIn(sum).MaxID})
		}
	}
	for folder, errs := range o.damaged {
		start := startOf(folder)
		if start.AddDate(0, 0, 1).After(s.q.From) && (s.q.To.IsZero() || start.Before(s.q.To)) {
			for _, err := range errs {
				s.addUnreadable(err)
			}
		}
	}
	// One file often fills a page, so the batches begin small.
	for size := 1; ; size = min(size+1+size/4, 4*parallelReads) {
		slices.SortFunc(todo, func(a, b source) int { return cmp.Compare(b.maxID, a.maxID) })
		var unread uint64
		if len(todo) > 0 {
			unread = todo[0].maxID
		}
		if s.settle(unread) {
			return nil
		}
		batch := slices.Clone(todo[:min(size, len(todo))])
		todo = todo[len(batch):]
		var mu sync.Mutex
		err := inParallel(ctx, batch, func(ctx context.Context, next source) error {
			if next.file != nil {
				return r.readFile(ctx, s, next.name, next.file)
			}
			files, err := r.filesOf(ctx, s, next.name, o.gone[next.name])
			mu.Lock()
			defer mu.Unlock()
			todo = append(todo, files...)
			return err
		})
		if err != nil {
			return err
		}
	}
}

func (r *Reader) overviewAt(ctx context.Context, written uint64) (*overview, error) {
	r.mu.Lock()
	o := r.overview
	r.mu.Unlock()
	if o != nil && o.written == written && time.Since(o.readAt) < overviewFor {
		return o, nil
	}
	root, err := readIndex[summary](ctx, r.bucket, rootIndex)
	if err != nil {
		return nil, err
	}
	days, err := listDays(ctx, r.bucket)
	if err != nil {
		return nil, err
	}
	o = &overview{written: written, days: root, gone: map[string]bool{}, damaged: map[string][]error{}}
	for folder := range root {
		_, listed := slices.BinarySearch(days, folder)
		o.gone[folder] = !listed
	}
	var mu sync.Mutex
	err = inParallel(ctx, unsummarized(days, root), func(ctx context.Context, folder string) error {
		d, err := loadDay(ctx, r.bucket, folder, nil)
		mu.Lock()
		defer mu.Unlock()
		if len(d.files) > 0 {
			o.days[folder] = d.summary()
		}
		for _, damage := range d.damaged {
			o.damaged[folder] = append(o.damaged[folder], damage)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	o.readAt, r.overview = time.Now(), o
	return o, nil
}

// filesOf returns the files of a day that may have rows for a search.
func (r *Reader) filesOf(ctx context.Context, s *Search, folder string, gone bool) (files []source, err error) {
	var d day
	if !gone {
		if d, err = loadDay(ctx, r.bucket, folder, nil); err != nil {
			return nil, err
		}
	}
	for _, damage := range d.damaged {
		s.addUnreadable(damage)
	}
	if len(d.files)+len(d.damaged) == 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		if end := startOf(folder).AddDate(0, 0, 1); end.After(s.page.Expired) {
			s.page.Expired = end
		}
	}
	hashes := s.q.hashes()
	for name, f := range d.files {
		if from, to := f.extent(hashes); from < to && s.q.overlaps(s.q.spanIn(f.summary)) {
			files = append(files, source{folder + name, s.q.spanIn(f.summary).MaxID, &f})
		}
	}
	return files, nil
}

// hashes returns what the blocks for the query have in the index; none: all blocks.
func (q *Query) hashes() (all [][]byte) {
	if q.Audit {
		return [][]byte{jobHash("")}
	}
	for _, job := range q.Jobs {
		all = append(all, jobHash(job))
	}
	return all
}

// needles returns texts of which each line for the query has one, so that the others need not be decoded.
func (q *Query) needles() (all [][]byte) {
	if !q.Audit && q.MinID == q.Before-1 {
		return [][]byte{fmt.Appendf(nil, `"group":%d,`, q.MinID)}
	}
	for _, job := range q.Jobs {
		name, _ := json.Marshal(job) // never fails, and names have nothing that it escapes for HTML
		all = append(all, append([]byte(`"job_name":`), name...))
	}
	return all
}

// readFile gives a search the rows of a file. The error is that of the storage; damage goes to the page.
func (r *Reader) readFile(ctx context.Context, s *Search, name string, f *fileEntry) error {
	from, to := f.extent(s.q.hashes())
	body, err := r.bucket.GetRange(ctx, name, from, to-from)
	if orrery.CodeOf(err) == orrery.NotFound {
		s.addUnreadable(fmt.Errorf("%s has expired or was deleted", name))
		return nil
	} else if err != nil {
		return err
	}
	defer body.Close()
	data := make([]byte, to-from)
	n, err := io.ReadFull(body, data)
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return err
	}
	start, needles := int64(0), s.q.needles()
	for _, b := range f.Blocks {
		if b.End <= from || b.End > to {
			continue
		}
		end := min(b.End-from, int64(n))
		rows, err := decodeBlock(bytes.NewReader(data[start:end]), needles)
		start = end
		if err != nil {
			s.addUnreadable(damaged(name, err))
		}
		for _, row := range rows {
			s.Add(row)
		}
	}
	return nil
}
