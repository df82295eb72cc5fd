package link

import (
	"context"
	"time"
)

// A link stays on the member that happened to pass it on. If that one limps or freezes, a healthy worker starts its
// jobs late. So a worker dials again when a relayed link is slow or stalls, and the balancer may choose another member.
// The server replaces the old link without taking the worker for failed.
const (
	// slowTrip is the least round trip that counts as slow. On a long line it is the fastest dial, which takes three.
	slowTrip = 250 * time.Millisecond

	// probeEvery is below pingEvery, so that probes replace the pings of an idle link.
	probeEvery = pingEvery * 9 / 10

	// checksPerProbe lets a worker notice within a second that its heartbeats get no answer.
	checksPerProbe = 3

	// The number of slow probes that cause a dial doubles each time, since it may be the server that is slow, and
	// shrinks with each fast probe. The most is ten minutes' worth.
	minSlowProbes, maxSlowProbes = 2, 220

	// promptDials is how many dials look for a prompt member before any member will do. If one member in three is
	// slow, a balancer that chooses at random picks that member for all of them once in 729 times.
	promptDials = 6

	// A link has stalled if nothing arrives for stallAfter after a probe: TCP has repeated that twice by then. If the
	// worker may fill its own line, the probe can wait behind output that is paced, or be lost with it.
	stallAfter, stallAfterIfBusy = time.Second, 2 * time.Second
)

// reroute returns a link to replace a relayed one once that is slow or stalls, or nil once it is closed.
func (s *server) reroute(c *conn) *dialled {
	w := s.worker
	bulk := w.counts.bulk.Load() // at the last prompt answer
	for slow := 0; ; {
		before := w.counts.bulk.Load()
		if !awaitProbe(c) {
			return nil
		}
		limit, asked := w.slowTrip(), time.Now()
		if c.answers(limit) {
			slow = 0
			bulk = w.counts.bulk.Load()
			s.slowProbes = max(minSlowProbes, s.slowProbes-1)
			continue
		}
		if w.counts.bulk.Load()-before < maxChunk { // otherwise the worker may fill its own line
			slow++
		}
		patience := stallAfter
		if w.counts.bulk.Load()-bulk >= maxChunk {
			patience = stallAfterIfBusy
		}
		next := s.replaceIfStalled(c, asked, patience)
		if next == nil && slow >= s.slowProbes && c.ctx.Err() == nil {
			slow = 0
			s.slowProbes = min(2*s.slowProbes, maxSlowProbes)
			w.cfg.Log.Info(
				"a link through another member is slow: dialling again", "server", s.name, "round_trip_over", limit,
			)
			next = s.replaceSlow(c)
		}
		if next != nil {
			time.AfterFunc(limit, func() { c.close(errReplaced) }) // the server should be first, or it sees a gap
			return next
		}
	}
}

// replaceSlow dials a link to replace a slow one, and returns the new link or nil. The balancer may choose the slow
// member again. So each of the first promptDials dials may take only as long as the fastest dial so far, plus
// [Worker.slowTrip]. If they all fail, a last dial accepts any member. The old link stays in use meanwhile.
func (s *server) replaceSlow(old *conn) *dialled {
	w := s.worker
	w.mu.Lock()
	fastest := w.fastestDial
	w.mu.Unlock()
	for i := 0; i < promptDials && old.ctx.Err() == nil; i++ {
		ctx, cancel := context.WithTimeout(w.ctx, fastest+w.slowTrip())
		link, refused := w.dialOnce(ctx, s.name)
		cancel()
		if refused == nil {
			s.use(link)
			return link
		}
	}
	link, _ := s.dial(w.ctx) // a member that is slow to connect may still pass frames on promptly
	return link
}

// slowTrip returns the least round trip that is slow for the worker's line.
func (w *Worker) slowTrip() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(slowTrip, w.fastestDial)
}

// awaitProbe waits for probeEvery, or less if the link sends but does not receive. It returns false once it is closed.
func awaitProbe(c *conn) bool {
	for range checksPerProbe {
		select {
		case <-time.After(probeEvery / checksPerProbe):
		case <-c.ctx.Done():
			return false
		}
		if unheard, unsent := c.silence(); unheard > stallAfter && unheard > unsent {
			break
		}
	}
	return true
}

// replaceIfStalled dials if nothing follows a probe in time. It returns nil as soon as something does, since a new link
// would end the requests on the old one.
func (s *server) replaceIfStalled(c *conn, asked time.Time, patience time.Duration) *dialled {
	ctx, cancel := context.WithCancel(s.worker.ctx)
	defer cancel()
	c.whenHeard(asked, cancel)
	select {
	case <-time.After(patience - time.Since(asked)):
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
	if ctx.Err() != nil || c.ctx.Err() != nil {
		return nil
	}
	next, _ := s.dial(ctx) // dialLoop reports a refusal, once the link is closed
	if next != nil {
		s.worker.cfg.Log.Info("replaced a stalled link through another member", "server", s.name)
	}
	return next
}
