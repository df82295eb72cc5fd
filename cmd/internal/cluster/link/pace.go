package link

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// Lanes let a heartbeat overtake output only until that is written. Then both wait in the queue of the slowest router,
// as does all other traffic of the site. So a worker keeps that queue short: it sends a ping before each piece of a
// stream, and has only as much under way as lets the pongs return promptly. Servers need not know of this.
const (
	// queueDelay is what streams may add to a round trip: a quarter of what the leader takes for a poor link. On a long
	// line it is a quarter of the round trip, or the window would take minutes to open.
	queueDelay = 60 * time.Millisecond

	// minPiece takes 30 ms at 512 kbit/s. The first piece of a stream does not wait, so neither do short answers.
	minPiece = 2 << 10

	// piecesPerSecond spreads a limited bandwidth over the second.
	piecesPerSecond = 30
)

// onWire estimates the size of a piece with its ping and the headers of all layers.
func onWire(piece int) int { return piece + piece/20 + 300 }

// uplink is a worker's line, which the streams of all its links share. It is safe for concurrent use.
type uplink struct {
	limit    *rate.Limiter
	maxPiece int

	mu       sync.Mutex
	window   int           // bytes that may be under way
	underWay int           // bytes of the pieces whose ping is not answered
	freed    chan struct{} // closed and replaced when underWay falls
}

// newUplink returns a line of which streams use at most a bandwidth, in bytes a second. 0 is no limit.
func newUplink(bandwidth int64) *uplink {
	u := &uplink{limit: rate.NewLimiter(rate.Inf, 0), maxPiece: maxChunk, window: minPiece, freed: make(chan struct{})}
	if bandwidth > 0 {
		u.maxPiece = int(min(max(bandwidth/piecesPerSecond, minPiece), maxChunk))
		u.limit = rate.NewLimiter(rate.Limit(bandwidth), 2*onWire(u.maxPiece)) // two, as timers fire late
	}
	return u
}

// pace makes the streams of a link share the line. Call it before the link is used.
func (u *uplink) pace(c *conn) {
	p := &pacer{line: u, link: c, turn: make(chan struct{}, 1)}
	c.streams.pacer = p
	context.AfterFunc(c.ctx, p.releaseAll)
}

func (u *uplink) pieceSize() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return min(max(u.window/4, minPiece), u.maxPiece)
}

// pacer is one link's use of an uplink. A nil pacer never waits.
type pacer struct {
	line  *uplink
	link  *conn
	turn  chan struct{} // streams get their pieces in order
	pings atomic.Uint64

	// Guarded by the line's lock.
	pongs    uint64
	pieces   []piece       // under way, the oldest first
	idleTrip time.Duration // the round trip without a queue of ours
}

// piece is a part of a stream that is under way.
type piece struct {
	ping  uint64 // the number of the one before it
	size  int
	ahead int // bytes that were under way when it was sent
	sent  time.Time
}

// take waits until a stream may send more, and returns how many bytes. It returns 0 if ctx ends first.
func (p *pacer) take(ctx context.Context) int {
	if p == nil {
		return maxChunk
	}
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return 0
	}
	size := p.line.pieceSize()
	if p.line.limit.WaitN(ctx, onWire(size)) != nil {
		return 0
	}
	for freed := p.admit(size); freed != nil; freed = p.admit(size) {
		select {
		case <-freed:
		case <-ctx.Done():
			return 0
		}
	}
	return size
}

// admit counts a piece as under way and returns nil, or else what to wait for. Each link may have one piece, so that a
// frozen server does not stop the streams to the others.
func (p *pacer) admit(size int) <-chan struct{} {
	u := p.line
	u.mu.Lock()
	defer u.mu.Unlock()
	if p.link.ctx.Err() != nil || (len(p.pieces) > 0 && u.underWay+size > u.window) {
		return u.freed
	}
	p.link.push(laneStreams, kindPing, nil)
	p.pieces = append(p.pieces, piece{ping: p.pings.Load(), size: size, ahead: u.underWay, sent: time.Now()})
	u.underWay += size
	return nil
}

// pushed sees each frame that the link queues: a pong says only by its position which ping it answers.
func (p *pacer) pushed(k kind) {
	if p != nil && k == kindPing {
		p.pings.Add(1)
	}
}

// ponged handles a pong. The link's lock must not be held.
func (p *pacer) ponged() {
	if p == nil {
		return
	}
	p.line.mu.Lock()
	defer p.line.mu.Unlock()
	p.pongs++
	for len(p.pieces) > 0 && p.pieces[0].ping <= p.pongs {
		p.adapt(p.pieces[0])
		p.release()
	}
}

// adapt sets the window to what the line carries in an acceptable round trip, judging by a piece that has arrived. It
// at most doubles in each round trip, as a line may pass a burst faster. The line's lock must be held.
func (p *pacer) adapt(arrived piece) {
	trip := time.Since(arrived.sent)
	if arrived.ahead == 0 || p.idleTrip == 0 || trip < p.idleTrip {
		p.idleTrip = max(trip, time.Nanosecond)
	}
	acceptable := p.idleTrip + max(queueDelay, p.idleTrip/4)
	fits := int(float64(arrived.ahead+arrived.size) * min(2, float64(acceptable)/float64(trip)))
	if trip <= acceptable { // there may have been little to send
		fits = max(fits, p.line.window, arrived.ahead+2*arrived.size)
	}
	p.line.window = min(max(fits, minPiece), window)
}

// release forgets the oldest piece. The line's lock must be held.
func (p *pacer) release() {
	p.line.underWay -= p.pieces[0].size
	p.pieces = p.pieces[1:]
	close(p.line.freed)
	p.line.freed = make(chan struct{})
}

func (p *pacer) releaseAll() {
	p.line.mu.Lock()
	defer p.line.mu.Unlock()
	for len(p.pieces) > 0 {
		p.release()
	}
}
