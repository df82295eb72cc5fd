package link

import "time"

// A link stays on the member that happened to pass it on. If that one limps, a healthy worker starts its jobs late,
// although the link is never silent. So a worker dials again when a relayed link is slow, and the balancer may choose
// another member. The server replaces the old link without taking the worker for failed.
const (
	// slowTrip is the least round trip that counts as slow. On a long line it is the fastest dial, which takes three.
	slowTrip = 250 * time.Millisecond

	// probeEvery is below pingEvery, so that probes replace the pings of an idle link.
	probeEvery = pingEvery * 9 / 10

	// The number of slow probes that cause a dial doubles each time, since it may be the server that is slow, and
	// shrinks with each fast probe. The most is ten minutes' worth.
	minSlowProbes, maxSlowProbes = 2, 220
)

// reroute returns a link to replace a relayed one once that is slow, or nil once it is closed.
func (s *server) reroute(c *conn) *dialled {
	w := s.worker
	for slow := 0; ; {
		before := w.counts.bulk.Load()
		select {
		case <-time.After(probeEvery):
		case <-c.ctx.Done():
			return nil
		}
		w.mu.Lock()
		limit := max(slowTrip, w.fastestDial)
		w.mu.Unlock()
		if c.answers(limit) {
			slow = 0
			s.slowProbes = max(minSlowProbes, s.slowProbes-1)
		} else if w.counts.bulk.Load()-before < maxChunk { // otherwise the worker may fill its own line
			slow++
		}
		if slow < s.slowProbes || c.ctx.Err() != nil {
			continue
		}
		slow = 0
		s.slowProbes = min(2*s.slowProbes, maxSlowProbes)
		w.cfg.Log.Info(
			"a link through another member is slow: dialling again", "server", s.name, "round_trip_over", limit,
		)
		if next, _ := w.dial(s.name); next != nil { // a slow link is better than none
			time.AfterFunc(limit, func() { c.close(errReplaced) }) // the server should be first, or it sees a gap
			return next
		}
	}
}
