package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// BeginEvent is the data of the first event of a stream. The stream contains all events after the log index Index,
// so together with a list at this index or later it is complete. Missed reports that events after the client's
// Last-Event-ID were lost, so it must reload its lists.
type BeginEvent struct {
	Member string `json:"member"`
	Index  uint64 `json:"index"`
	Missed bool   `json:"missed,omitempty"`
}

// LostEvent is the data of the last event of a stream whose reader was too slow, or whose state was replaced.
type LostEvent struct {
	Reason string `json:"reason"`
}

// eventID returns the id of an event: the index of its log entry and, except for the entry's first event, its
// position within the entry. It is the same on all members.
func eventID(e *orrerypb.Event) string {
	id := strconv.FormatUint(e.GetIndex(), 10)
	if nth := e.GetNth(); nth > 0 {
		id += "." + strconv.FormatUint(uint64(nth), 10)
	}
	return id
}

type eventParams struct {
	Digest      bool      `query:"digest" doc:"send a summary of changes at most once a second, in the schema Digest"`
	Job         string    `query:"job" doc:"only for this job"`
	Kinds       commaList `query:"kind" doc:"only these comma-separated kinds"`
	LastEventID string    `header:"Last-Event-ID" doc:"id of the last event received"`
}

// lastSeen parses the id of the last event that the client has received; index 0: none.
func (q eventParams) lastSeen() (index uint64, nth uint32, err error) {
	last := q.LastEventID
	if last == "" {
		return 0, 0, nil
	}
	entry, part, several := strings.Cut(last, ".")
	index, err = strconv.ParseUint(entry, 10, 64)
	n := uint64(0)
	if err == nil && several {
		n, err = strconv.ParseUint(part, 10, 32)
	}
	if err != nil {
		return 0, 0, orrery.Invalidf("Last-Event-ID %q: expected the id of an earlier event", last)
	}
	return index, uint32(n), nil
}

// beginEvents starts a stream of events. missed reports that events after the client's last one are unavailable.
func (a *API) beginEvents(c *call, s *eventStream, q eventParams, missed bool) error {
	status, err := a.status(c.r.Context())
	if err != nil {
		return err
	}
	seen, _, err := q.lastSeen()
	if err != nil {
		return err
	}
	missed = missed || seen > status.GetIndex() // the id is from another cluster, or from before an older snapshot was restored
	_ = s.begin()
	_ = s.send("begin", "", BeginEvent{Member: a.self, Index: status.GetIndex(), Missed: missed})
	return nil
}

// events streams all events, or only those of a job or of some kinds.
func (a *API) events(c *call, q eventParams) error {
	if q.Digest {
		return a.streamDigests(c, q)
	}
	seen, nth, err := q.lastSeen()
	if err != nil {
		return err
	}
	events, all, stop := a.backend.Events(seen, nth)
	if events == nil {
		return a.toServer(c)
	}
	defer stop()
	s := c.events()
	if err := a.beginEvents(c, s, q, !all); err != nil {
		return err
	}
	defer s.startHeartbeats()()
	rights := readerOf(c.r.Context()).rights
	for {
		select {
		case e, more := <-events:
			if !more {
				_ = s.send("lost", "", LostEvent{"the client read too slowly, or the state was replaced: reconnect and reload lists"})
				return nil
			}
			if changesRights(e) && !a.keepsRights(c.r.Context(), c.who) {
				return nil
			}
			if store.ShowsEvent(rights, e) && (q.Job == "" || e.GetJob() == q.Job) && (len(q.Kinds) == 0 || slices.Contains(q.Kinds, e.GetKind())) {
				if s.send("event", eventID(e), api.FromEvent(e)) != nil {
					return nil
				}
			}
		case <-c.r.Context().Done():
			return nil
		}
	}
}

// changesRights reports whether an event may end streams.
func changesRights(e *orrerypb.Event) bool {
	return e.GetKind() == store.EventScopePut || e.GetKind() == store.EventScopeDeleted || e.GetKind() == store.EventTokensRevoked
}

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
	if _, s.failed = s.c.w.Write([]byte(text)); s.failed == nil {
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
	if err == nil || !s.hasStarted() {
		return err
	}
	code, id := orrery.CodeOf(err), endID
	if code == orrery.Unavailable || code == orrery.Unknown {
		id = ""
	}
	s.c.errorText = err.Error()
	_ = s.send("error", id, api.Problem{Type: "urn:orrery:" + string(code), Code: code, Detail: err.Error(), Status: statusOf(code)})
	return nil
}
