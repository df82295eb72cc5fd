package offload

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
)

// A sender resumes after the last range that the archive has, whichever server took it, and also after a restart. So
// ranges are cut to what the line carries in a few seconds, and no more than that is ever sent again.
const (
	// rangeTime is how long a range should be on the line at most.
	rangeTime = 8 * time.Second

	// minText is the output after which a range ends on the slowest line: rangeTime at 128 kbit/s.
	minText = 128 << 10

	// firstLoad is the load of a line that is not measured yet.
	firstLoad = parallel * minText

	// movingFor is how long the latest progress or failure describes a line. It spans the pause between two tries.
	movingFor = 2 * longestPause
)

// load is how many bytes of output are sent at a time.
type load int

func (l load) ranges() int { return min(int(l)/minText, parallel) }

func (l load) textOfRange() int { return int(l) / l.ranges() }

// line is what a sender knows of its way to the archive. It is safe for concurrent use.
type line struct {
	archive archive.Bucket

	mu            sync.Mutex
	load          load
	moved, failed time.Time // the latest
}

// transfer is how a write went.
type transfer struct {
	took        time.Duration // on the line, without the time of the storage
	interrupted bool          // it began, but no server got all of it
	mayBeStored bool          // a server may have all of it
}

// put writes an object.
func (l *line) put(ctx context.Context, name string, data []byte) (transfer, error) {
	var t transfer
	began := time.Now()
	ctx = archive.WithProgress(ctx, func(sent int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.moved = time.Now()
		t.took = l.moved.Sub(began)
		t.mayBeStored = t.mayBeStored || sent == len(data)
		t.interrupted = !t.mayBeStored
	})
	err := l.archive.Put(ctx, name, bytes.NewReader(data))
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.moved = time.Now()
	} else {
		l.failed = time.Now()
	}
	return t, err
}

func (l *line) current() load {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.load
}

// adapt learns from the write of a range with some bytes of output, which began under a load.
func (l *line) adapt(was load, text int, t transfer, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	full := text >= was.textOfRange()
	switch {
	case t.interrupted, err != nil && t.took > rangeTime/8: // tries in vain should not fill the line
		l.load = minText
	case t.took > rangeTime:
		l.load = max(was/load(1+t.took/rangeTime), minText)
	case err != nil:
	case full && t.took < rangeTime/32: // each object costs a request, so a fast line should not take many to learn
		l.load = min(8*was, parallel*maxText)
	case full && t.took < rangeTime/2:
		l.load = min(2*was, parallel*maxText)
	case !full: // short ranges wait for the storage, not for the line
		l.load = max(l.load, firstLoad)
	}
}

// isMoving reports whether output is being sent, and no write has failed lately.
func (l *line) isMoving() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.moved) < movingFor && time.Since(l.failed) > movingFor
}
