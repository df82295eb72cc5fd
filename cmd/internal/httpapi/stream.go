package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// eventStream writes server-sent events. The response starts with the first event, so earlier errors can
// still set a status.
type eventStream struct {
	c       *call
	control *http.ResponseController

	mu      sync.Mutex
	started bool
	failed  error
}

const (
	// heartbeatInterval is the interval of heartbeats on a silent stream, shorter than the timeouts of proxies.
	heartbeatInterval = 15 * time.Second

	// eventWriteTimeout is how long a client may take to read an event. Since over HTTP/2 this deadline also ends
	// silent streams, it is longer than the interval of heartbeats.
	eventWriteTimeout = heartbeatInterval + 15*time.Second
)

// endID is the id of the last event of a completed stream. A browser reconnects with it and stops when it
// gets status 204.
const endID = "end"

func (c *call) events() *eventStream {
	return &eventStream{c: c, control: http.NewResponseController(c.w)}
}

// begin sends the headers.
func (s *eventStream) begin() error { return s.write("retry: 1000\n\n") }

// send writes an event. An error means that the client disconnected.
func (s *eventStream) send(kind, id string, data any) error {
	return s.write(eventText(kind, id, data))
}

// eventText formats an event. Without an id, a reconnecting client continues after the previous event.
func eventText(kind, id string, data any) string {
	text, _ := json.Marshal(data) // strings, numbers and times never fail
	if id != "" {
		id = "id: " + id + "\n"
	}
	return "event: " + kind + "\n" + id + "data: " + string(text) + "\n\n"
}

// startHeartbeats sends heartbeats until stop is called.
func (s *eventStream) startHeartbeats() (stop func()) {
	done := make(chan struct{})
	var wait sync.WaitGroup
	wait.Go(func() {
		tick := time.NewTicker(heartbeatInterval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				_ = s.write(":\n\n")
			case <-done:
				return
			}
		}
	})
	return func() { close(done); wait.Wait() }
}

func (s *eventStream) write(text string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil {
		return s.failed
	}
	if !s.started {
		s.started = true
		h := s.c.w.Header()
		h.Set("Content-Type", sse)
		h.Set("Cache-Control", "no-store")
		h.Set("X-Accel-Buffering", "no") // otherwise nginx buffers events
		s.c.w.WriteHeader(http.StatusOK)
	}
	_ = s.control.SetWriteDeadline(time.Now().Add(eventWriteTimeout))
	_ = s.control.SetReadDeadline(time.Time{})
	_, s.failed = s.c.w.Write([]byte(text))
	if s.failed == nil {
		s.failed = s.control.Flush()
	}
	return s.failed
}

// hasStarted reports whether the response has started. If not, it prevents all further writes.
func (s *eventStream) hasStarted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started {
		s.failed = errNotStarted
	}
	return s.started
}

var errNotStarted = errors.New("the response is an error")

// close reports an error. If it is permanent, it is the last event.
func (s *eventStream) close(err error) error {
	if err == nil {
		return nil
	}
	if !s.hasStarted() {
		return err
	}
	code, id := check.CodeOf(err), endID
	if code == check.Unavailable || code == check.Unknown {
		id = ""
	}
	s.c.errorText = err.Error()
	_ = s.send("error", id, api.Problem{
		Type:   "urn:orrery:" + string(code),
		Code:   code,
		Detail: err.Error(),
		Status: statusOf(code),
	})
	return nil
}
