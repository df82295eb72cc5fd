package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"sync"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Reader searches the files of one archive, and caches what it has read. It is safe for concurrent use.
type Reader struct {
	catalog  *catalog
	searches semaphore

	turn     semaphore // guards the overview, so that searches share its renewal
	overview *overview
}

// maxSearches bounds a member's memory for searches; further ones wait.
const maxSearches = 4

// NewReader returns a reader. It only reads from b.
func NewReader(b Bucket) *Reader {
	return &Reader{
		catalog:  newCatalog(&timeoutBucket{Bucket: b}),
		searches: make(semaphore, maxSearches),
		turn:     make(semaphore, 1),
		overview: &overview{},
	}
}

// Finish completes a search from the files. written is that of the archive's state, read after the outbox, or 0. What
// cannot be read is in the page, and that includes the end of ctx.
func (r *Reader) Finish(ctx context.Context, s *Search, written uint64) Page {
	o, err := r.overviewFor(ctx, &s.q, head{written, s.q.LastFile})
	if err == nil {
		err = r.search(ctx, s, o)
	}
	if err != nil {
		s.page.Away = err
		s.settle(0)
		return s.finish()
	}
	page := s.finish()
	if len(page.Unreadable) > 0 || (s.q.isLookup() && len(page.Rows) == 0) {
		o.doubted.Store(true)
	}
	return page
}

// overviewFor returns the overview for a query. A list checks one that it reuses. Lookups come by the hundred.
func (r *Reader) overviewFor(ctx context.Context, q *Query, at head) (*overview, error) {
	o, reused, err := r.overviewAt(ctx, at)
	if !reused || q.isLookup() {
		return o, err
	}
	if err := o.spotCheck(ctx, r.catalog.bucket); err != nil {
		return nil, err
	}
	o, _, err = r.overviewAt(ctx, at)
	return o, err
}

func (r *Reader) overviewAt(ctx context.Context, at head) (o *overview, reused bool, err error) {
	if err := r.turn.acquire(ctx); err != nil {
		return nil, false, err
	}
	defer r.turn.release()
	if r.overview.isFresh() && r.overview.head == at {
		return r.overview, true, nil
	}
	o, err = r.catalog.renew(ctx, r.overview, at)
	if err == nil {
		r.overview = o
	}
	return o, false, err
}

func (r *Reader) search(ctx context.Context, s *Search, o *overview) error {
	if err := r.searches.acquire(ctx); err != nil {
		return err
	}
	defer r.searches.release()
	for _, d := range o.allDays() {
		s.addGaps(d.Gaps...)
	}
	p := &pass{catalog: r.catalog, overview: o, search: s, slow: o.slow}
	for folder, d := range o.entries {
		if s.q.needs(folder, d.summary) {
			p.todo = append(p.todo, source{name: folder, maxID: s.q.spanIn(d.summary).MaxID})
		}
	}
	err := p.run(ctx)
	o.report(s, append(p.holes, o.holes...))
	s.page.Slow = p.slow
	return err
}

// pass is the way of one search through the files.
type pass struct {
	catalog  *catalog
	overview *overview
	search   *Search

	mu    sync.Mutex
	todo  []source
	holes []hole // beside those of the overview
	slow  error
}

// source is a day or a file that a search has yet to read.
type source struct {
	name  string // that of a day ends in a slash
	maxID uint64
	file  *fileEntry // nil: a day
}

// run reads until the page is finished, or the storage is away.
func (p *pass) run(ctx context.Context) error {
	// One file often fills a page, so the batches begin small.
	for size := 1; ; size = min(size+1+size/4, 4*parallelReads) {
		slices.SortFunc(p.todo, func(a, b source) int { return cmp.Compare(b.maxID, a.maxID) })
		var unread uint64
		if len(p.todo) > 0 {
			unread = p.todo[0].maxID
		}
		if p.search.settle(unread) {
			return nil
		}
		batch := slices.Clone(p.todo[:min(size, len(p.todo))])
		p.todo = p.todo[len(batch):]
		err := inParallel(ctx, batch, func(ctx context.Context, next source) error {
			if next.file != nil {
				return p.readFile(ctx, next.name, next.file)
			}
			return p.readDay(ctx, next.name)
		})
		if err != nil {
			return err
		}
	}
}

// readDay adds the files of a day that may have rows for the search to those that it has yet to read.
func (p *pass) readDay(ctx context.Context, folder string) error {
	d, err := p.catalog.loadDay(ctx, folder, p.overview.days[folder])
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(d.added) > 0 && len(d.unread) == 0 {
		p.slow = cmp.Or(p.slow, d.index.refused)
	}
	whole := p.overview.entries[folder].summary
	for name, cause := range d.unread {
		if !p.overview.hasHole(folder + name) {
			p.holes = append(p.holes, hole{name: folder + name, cause: cause, content: &whole})
		}
	}
	q := &p.search.q
	hashes := q.hashes()
	var found summary
	for name, f := range d.files {
		found.Executions.add(f.Executions)
		found.Audit.add(f.Audit)
		if q.needs(folder+name, f.summary) && len(f.blocksOf(hashes)) > 0 {
			p.todo = append(p.todo, source{folder + name, q.spanIn(f.summary).MaxID, &f})
		}
	}
	if len(d.unread) == 0 && !found.covers(whole) { // the index of missing files has gone since the overview
		p.holes = append(p.holes, hole{name: folder, content: &whole})
	}
	return nil
}

// readFile gives the search the rows of a file.
func (p *pass) readFile(ctx context.Context, name string, f *fileEntry) error {
	miss := func(cause error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.holes = append(p.holes, hole{name: name, cause: cause, content: &f.summary})
	}
	// A file that is not listed is asked for all the same: it may have arrived since.
	size, _ := p.overview.days[folderOf(name)].sizeOf(path.Base(name))
	blocks, err := p.catalog.blocksFor(ctx, &p.search.q, Object{name, size}, f)
	switch {
	case IsAway(err):
		return err
	case check.CodeOf(err) == check.NotFound:
		miss(nil)
	case err != nil:
		miss(unreadable(name, err))
	}
	needles := p.search.q.needles()
	for _, packed := range blocks {
		rows, err := decodeBlock(bytes.NewReader(packed), needles)
		if err != nil {
			miss(damaged(name, err))
			p.catalog.blocks.forget(Object{name, size}) // a good copy may take its place
		}
		for _, row := range rows {
			if row.GetGap() == nil { // the search has the gaps of the day, some of them joined
				p.search.Add(row)
			}
		}
	}
	return nil
}

// isLookup reports whether the query is for one execution, by its id.
func (q *Query) isLookup() bool { return !q.Audit && q.MinID == q.Before-1 }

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
	if q.isLookup() {
		return [][]byte{fmt.Appendf(nil, `"group":%d,`, q.MinID)}
	}
	for _, job := range q.Jobs {
		name, _ := json.Marshal(job) // never fails, and names have nothing that it escapes for HTML
		all = append(all, append([]byte(`"job_name":`), name...))
	}
	return all
}
