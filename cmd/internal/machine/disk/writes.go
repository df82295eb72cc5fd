package disk

import (
	"slices"
	"sync"
	"time"
)

// maxGap is the most that the clock of a [Writes] advances between two calls of its methods. A longer gap is taken to
// mean that the whole process stood still, as under SIGSTOP or in a suspended virtual machine, and such a pause must
// not count as time spent waiting for the disk.
const maxGap = time.Second

// Writes tracks the unfinished writes to a disk, so that another goroutine can detect a hanging disk while a write is
// still blocked. The zero value is ready to use, and is safe for concurrent use.
type Writes struct {
	mu       sync.Mutex
	lastCall time.Time
	clock    time.Duration   // how long the process has been seen to run
	began    []time.Duration // the clock at the start of each unfinished write, oldest first
}

// Do calls write, and tracks the call as an unfinished write until it returns, so that [Writes.Age] can show meanwhile
// how long the disk has been blocking. Do returns the error of write, and sets no timeout.
func (w *Writes) Do(write func() error) error {
	began := w.begin()
	defer w.end(began)
	return write()
}

// Age returns how long the oldest unfinished write has lasted, or 0 if there is none. Call Age at least once a second:
// a longer gap between calls counts as only one second.
func (w *Writes) Age() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.began) == 0 {
		return 0
	}
	w.advance()
	return w.clock - w.began[0]
}

func (w *Writes) begin() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.advance()
	w.began = append(w.began, w.clock)
	return w.clock
}

func (w *Writes) end(began time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.Index(w.began, began)
	w.began = slices.Delete(w.began, i, i+1)
}

func (w *Writes) advance() {
	now := time.Now()
	w.clock += min(now.Sub(w.lastCall), maxGap)
	w.lastCall = now
}
