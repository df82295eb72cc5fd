package httppool

import "time"

// A server of HTTP/1 closes a connection without saying which requests it has read. So unsafe requests reuse such
// connections only where that pays, and only if the server has been seen to keep them open.

const (
	// busyRate is how many responses in a second make reuse pay. Fewer handshakes take under 5% of a core.
	busyRate = 50

	// probation is how long one connection must stay open after a response. Some servers close each at once, without
	// announcing it.
	probation = 100 * time.Millisecond

	// distrustFor is how long a server gets a connection for each unsafe request, after one was lost on a shared
	// connection. It outlasts a rolling restart.
	distrustFor = 10 * time.Minute
)

// trust is what is known about how a server treats its connections. The zero value knows nothing.
type trust struct {
	keepsOpen bool      // it has passed the probation since it became busy
	lostAt    time.Time // when it last lost a request on a shared connection

	responses int // since countedAt
	countedAt time.Time
	busyUntil time.Time
}

// countResponse notes a response.
func (t *trust) countResponse(now time.Time) {
	if !t.isBusy(now) {
		t.keepsOpen = false
	}
	if now.Sub(t.countedAt) > time.Second {
		t.responses = 0
		t.countedAt = now
	}
	t.responses++
	if t.responses >= busyRate {
		t.busyUntil = t.countedAt.Add(2 * time.Second) // when the next count is complete
	}
}

func (t *trust) isBusy(now time.Time) bool { return now.Before(t.busyUntil) }

// allowsSharing reports whether a connection may carry more than one unsafe request.
func (t *trust) allowsSharing(c *conn, now time.Time) bool {
	return now.After(t.lostAt.Add(distrustFor)) && (c.multiplexed || t.isBusy(now))
}
