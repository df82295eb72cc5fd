package offload

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

const (
	// maxDraftBytes bounds the short output that waits on disk: about as many attempts as maxWaiting, or more.
	maxDraftBytes = 256 << 20

	// draftCost is what a file counts besides its content, which also bounds their number.
	draftCost = 4 << 10

	// savedTurns is how many turns a quiet member saves up, so that the output of a few runs in a row does not wait.
	savedTurns = 10

	// draftFormat names a file by when it began to wait, and a random text.
	draftFormat = "pack_%d_%s"
)

// packer collects short outputs in files, until it is their turn to be sent as packs. Like the spool, the files are not
// synced. It is safe for concurrent use.
type packer struct {
	dir   string
	every time.Duration // between turns, on average

	mu     sync.Mutex
	drafts map[string]*draft // by path
	open   map[shelf]*draft  // those that take more lines
	bytes  int
	turn   time.Time // the next

	// writing guards the file, and is taken before mu. Nobody holds mu during a write, which may hang.
	writing   sync.Mutex
	keepsFile bool
	file      *os.File // of the draft that got the latest line; nil: closed
}

// draft is the file of a pack. Once it is sealed it does not change, so that every try writes the same object.
type draft struct {
	path        string
	since       int64 // in Unix seconds
	shelf       shelf // while it is open
	count, size int
	failures    int // only its lane uses this
}

// newPacker returns a packer with the drafts of an earlier one, as far as they can be read.
func newPacker(dir string, every time.Duration) (*packer, error) {
	p := &packer{dir: dir, every: every, drafts: map[string]*draft{}, open: map[shelf]*draft{}}
	files, err := os.ReadDir(dir)
	if os.IsNotExist(err) {
		return p, nil
	}
	for _, f := range files {
		d := &draft{path: filepath.Join(dir, f.Name())}
		if _, err := fmt.Sscanf(f.Name(), draftFormat, &d.since, new(string)); err != nil {
			continue
		}
		lines, _ := os.ReadFile(d.path) // sending reports it
		for range bytes.Lines(lines) {
			d.count++
		}
		d.size = len(lines)
		p.drafts[d.path] = d
		p.bytes += draftCost + d.size
	}
	return p, err
}

// add stores the whole output of an attempt. wake reports that it has begun or filled a draft.
func (p *packer) add(id execution.AttemptID, o object) (wake bool, _ error) {
	line, on := encodeLine(id, o), shelfOf(id.Execution)
	p.writing.Lock()
	defer p.writing.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bytes > maxDraftBytes {
		return false, fmt.Errorf("more than %d MiB of short output wait", maxDraftBytes>>20)
	}
	d := p.open[on]
	if d == nil {
		now := time.Now().Unix()
		d = &draft{path: filepath.Join(p.dir, fmt.Sprintf(draftFormat, now, rand.Text())), since: now, shelf: on}
	}
	p.open[on] = d
	p.mu.Unlock()
	err := p.append(d, line)
	p.mu.Lock()
	if err != nil {
		delete(p.open, on) // nothing may follow a torn line
		return false, err
	}
	d.count++
	d.size += len(line)
	if p.drafts[d.path] == nil {
		p.drafts[d.path] = d
		p.bytes += draftCost
	}
	p.bytes += len(line)
	if d.size >= fullPack {
		delete(p.open, on)
	}
	return d.count == 1 || d.size >= fullPack, nil
}

// keepFileOpen says whether a file stays open for the next line. Opening costs more than writing.
func (p *packer) keepFileOpen(keep bool) {
	p.writing.Lock()
	defer p.writing.Unlock()
	p.keepsFile = keep
	p.closeFile()
}

// openFile makes file that of a draft. It needs the lock writing, like closeFile and append.
func (p *packer) openFile(d *draft) (err error) {
	if p.file != nil && p.file.Name() == d.path {
		return nil
	}
	p.closeFile()
	if d.count == 0 {
		if err := os.MkdirAll(p.dir, 0o700); err != nil {
			return err
		}
	}
	p.file, err = os.OpenFile(d.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	return err
}

func (p *packer) closeFile() {
	if p.file != nil {
		_ = p.file.Close() // sending counts the lines that are missing
		p.file = nil
	}
}

func (p *packer) append(d *draft, line []byte) error {
	if err := p.openFile(d); err != nil {
		return err
	}
	_, err := p.file.Write(line)
	if err != nil || !p.keepsFile {
		p.closeFile()
	}
	if err != nil && d.count == 0 {
		_ = os.Remove(d.path) // otherwise the next packer does
	}
	return err
}

// due returns the drafts to send now, and when to ask again. Those that are open wait for a turn. Those that have
// failed come last.
func (p *packer) due(now time.Time) (due []*draft, next time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.drafts) == 0 {
		return nil, next
	}
	due = slices.SortedFunc(maps.Values(p.drafts), func(a, b *draft) int {
		return cmp.Or(a.failures-b.failures, cmp.Compare(a.since, b.since))
	})
	if now.Before(p.turn) {
		return slices.DeleteFunc(due, func(d *draft) bool { return p.open[d.shelf] == d }), p.turn
	}
	p.turn = now.Add(p.every - min(now.Sub(p.turn), savedTurns*p.every))
	return due, p.turn
}

// sealAll makes all drafts due.
func (p *packer) sealAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.open)
}

// seal ends a draft, and reports whether it still waits.
func (p *packer) seal(d *draft) bool {
	p.writing.Lock()
	defer p.writing.Unlock()
	p.closeFile()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[d.shelf] == d {
		delete(p.open, d.shelf)
	}
	return p.drafts[d.path] == d
}

// remove deletes a sealed draft.
func (p *packer) remove(d *draft) {
	_ = os.Remove(d.path) // at worst, the next sender writes the same object again
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.drafts[d.path] == d {
		delete(p.drafts, d.path)
		p.bytes -= draftCost + d.size
	}
}

// discard deletes all drafts, and returns the number of their attempts.
func (p *packer) discard() (attempts int) {
	p.writing.Lock()
	defer p.writing.Unlock()
	p.closeFile()
	p.mu.Lock()
	clear(p.open)
	all := maps.Clone(p.drafts)
	p.mu.Unlock()
	for _, d := range all {
		attempts += d.count
		p.remove(d)
	}
	return attempts
}

// addTo counts what waits.
func (p *packer) addTo(b *Backlog) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range p.drafts {
		b.Open += d.count
		b.addWaiting(d.count, d.since)
	}
}
