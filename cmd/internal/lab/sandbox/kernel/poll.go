package kernel

import (
	"math"
	"time"
)

// Layout of WASI's subscription and event.
const (
	subscriptionSize = 48
	eventSize        = 32

	eventClock = 0
	eventRead  = 1
	eventWrite = 2

	clockAbsolute = 1
)

// waiting is what a parked process waits for.
type waiting struct {
	polls    uint64 // number of polls so far, which is that of the latest
	polling  uint64 // number of the poll in which the process is parked, or 0
	limited  bool   // the poll ends at deadline
	deadline time.Duration
}

// interest records the latest polls that wait for a descriptor to become readable or writable.
type interest struct{ read, write uint64 }

// ready is called when a descriptor may have become readable or writable. It requests a step if the
// process is parked in a poll that waits for that.
func (p *Process) ready(d descriptor, i *interest) {
	w := p.waiting.polling
	if w == 0 || p.scheduled {
		return
	}
	if (i.read == w && d.canRead()) || (i.write == w && d.canWrite()) {
		p.wake()
	}
}

// pollOneoff waits until at least one subscription is ready, and reports all that are, in their order.
func pollOneoff(p *Process, a []uint64) errno {
	w := &p.waiting
	w.polls++
	poll := poll{number: w.polls, start: p.clock.now, subscriptions: a[0], events: a[1], count: uint64(uint32(a[2]))}
	if poll.count == 0 {
		return errInvalid
	}
	for {
		n, deadline := p.scan(&poll)
		if n > 0 {
			p.put32(a[3], n)
			return success
		}
		w.polling = poll.number
		w.deadline = deadline
		w.limited = deadline != never
		if w.limited {
			p.setTimer(deadline)
		}
		p.park()
		w.polling = 0
		w.limited = false
	}
}

// never is the deadline of a poll without a clock.
const never = time.Duration(math.MaxInt64)

// poll is a call of poll_oneoff.
type poll struct {
	number                uint64
	start                 time.Duration // start for relative times
	subscriptions, events uint64
	count                 uint64
}

// scan writes the events that are ready, and returns their number and the earliest deadline. It
// registers interest in everything else.
func (p *Process) scan(poll *poll) (n uint32, deadline time.Duration) {
	in := p.bytes(poll.subscriptions, poll.count*subscriptionSize)
	out := p.bytes(poll.events, poll.count*eventSize)
	deadline = never
	for ; len(in) > 0; in = in[subscriptionSize:] {
		s := in[:subscriptionSize]
		kind, failure := s[8], success
		if kind == eventClock {
			due := p.due(s, poll.start)
			if due > p.clock.now {
				deadline = min(deadline, due)
				continue
			}
		} else {
			var ready bool
			if ready, failure = p.poll(s, poll.number); !ready {
				continue
			}
		}
		e := out[n*eventSize:][:eventSize]
		clear(e)
		copy(e, s[:8])
		le.PutUint16(e[8:], uint16(failure))
		e[10] = kind
		n++
	}
	return n, deadline
}

// poll reports whether the subscription of a descriptor is ready.
func (p *Process) poll(s []byte, number uint64) (ready bool, failure errno) {
	d := p.table.get(uint64(le.Uint32(s[16:])))
	if d == nil {
		return true, errBadFD
	}
	interest := d.interest()
	switch kind := s[8]; {
	case kind == eventRead:
		interest.read = number
		return d.canRead(), success
	case kind == eventWrite:
		interest.write = number
		return d.canWrite(), success
	default:
		p.unsupported("poll_oneoff: a subscription", uint64(kind))
		return false, success
	}
}

// due returns when a clock subscription is due, by the monotonic clock. For the realtime clock,
// only relative times are supported, which work in the same way.
func (p *Process) due(s []byte, start time.Duration) time.Duration {
	id := le.Uint32(s[16:])
	timeout := le.Uint64(s[24:])
	absolute := le.Uint16(s[40:])&clockAbsolute != 0
	if id > clockMonotonic || (absolute && id != clockMonotonic) {
		p.unsupported("poll_oneoff: a subscription of clock", uint64(id), timeout, uint64(le.Uint16(s[40:])))
	}
	t := time.Duration(min(timeout, math.MaxInt64-1))
	if absolute {
		return t
	}
	return start + min(t, never-1-start)
}
