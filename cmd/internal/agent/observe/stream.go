package observe

import (
	"sync"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// listenerBuffer is the number of events a listener may fall behind, about a second of a busy cluster.
const listenerBuffer = 4096

// latestKept is the number of events kept for listeners that reconnect. That leaves half of a listener's buffer free.
const latestKept = listenerBuffer / 2

// Stream distributes events of the state to listeners. Events are shared and must not be modified.
type Stream struct {
	mu        sync.Mutex
	listeners map[*Listener]struct{}
	latest    [latestKept]*orrerypb.Event // a ring
	newest    int                         // position of the newest
}

// Listener receives events in order. Its channel is closed by Close, if it falls too far behind, or if the
// state was replaced.
type Listener struct {
	C      <-chan *orrerypb.Event
	c      chan *orrerypb.Event
	stream *Stream
}

func newStream() *Stream { return &Stream{listeners: map[*Listener]struct{}{}} }

// Listen subscribes, resuming after the nth event of the log entry at index. If some events since
// then are no longer kept, it starts with the next new event and all is false. Index 0 also starts
// with the next new event, but all is true.
func (s *Stream) Listen(index uint64, nth uint32) (l *Listener, all bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := make(chan *orrerypb.Event, listenerBuffer)
	l = &Listener{C: c, c: c, stream: s}
	s.listeners[l] = struct{}{}
	if index == 0 {
		return l, true
	}
	for back := range latestKept {
		e := s.back(back)
		if e == nil {
			return l, false
		}
		if e.GetIndex() > index || (e.GetIndex() == index && e.GetNth() > nth) {
			continue
		}
		for ; back > 0; back-- {
			c <- s.back(back - 1)
		}
		return l, true
	}
	return l, false
}

// back returns an earlier event, 0 being the newest; nil: it is not kept.
func (s *Stream) back(n int) *orrerypb.Event {
	return s.latest[(s.newest-n+latestKept)%latestKept]
}

// reset forgets all events and ends all listeners: the state was replaced.
func (s *Stream) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.latest[:])
	for l := range s.listeners {
		s.drop(l)
	}
}

// Close unsubscribes. It may be called more than once.
func (l *Listener) Close() {
	l.stream.mu.Lock()
	defer l.stream.mu.Unlock()
	l.stream.drop(l)
}

func (s *Stream) drop(l *Listener) {
	if _, ok := s.listeners[l]; ok {
		delete(s.listeners, l)
		close(l.c)
	}
}

func (s *Stream) publish(e *orrerypb.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newest = (s.newest + 1) % latestKept
	s.latest[s.newest] = e
	for l := range s.listeners {
		select {
		case l.c <- e:
		default:
			s.drop(l)
		}
	}
}
