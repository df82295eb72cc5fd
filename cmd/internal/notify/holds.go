package notify

import (
	"fmt"
	"maps"
	"sync"
	"time"
)

// A receiver can ask for a pause with the header Retry-After. The Sender keeps such a pause, by URL, while its callers go on
// trying. So another URL or a successful test ends it, and the status lists what waits meanwhile.

const (
	// maxRetryAfter is the longest pause that a receiver may ask for.
	maxRetryAfter = time.Hour

	// askAgainAfter is how soon a caller comes back during a long pause.
	askAgainAfter = failingAfter
)

// retryAfter is the error of a receiver that has asked for a pause.
type retryAfter struct {
	error
	until time.Time
}

// delay returns when to try again: after at least a second.
func (e retryAfter) delay() time.Duration {
	return min(max(time.Until(e.until), time.Second), askAgainAfter)
}

// holds has the pauses that receivers have asked for. The zero value has none.
type holds struct {
	mu    sync.Mutex
	byURL map[string]retryAfter
}

// begin holds the requests to a URL, and returns the error for them. refusal is that of the response.
func (h *holds) begin(url string, refusal error, pause time.Duration) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byURL == nil {
		h.byURL = map[string]retryAfter{}
	}
	maps.DeleteFunc(h.byURL, func(_ string, e retryAfter) bool { return time.Now().After(e.until) })
	until := time.Now().Add(min(pause, maxRetryAfter))
	h.byURL[url] = retryAfter{fmt.Errorf("%w, and asked for a pause until %s", refusal, until.UTC().Format("15:04:05Z")), until}
	return h.byURL[url]
}

// check returns an error while the requests to a URL are held.
func (h *holds) check(url string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e, isHeld := h.byURL[url]; isHeld && time.Now().Before(e.until) {
		return e
	}
	return nil
}

// end ends the pauses of the receivers in some hooks.
func (h *holds) end(hooks Hooks) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.byURL, hooks.Before.URL)
	delete(h.byURL, hooks.After.URL)
	for _, service := range hooks.Services {
		delete(h.byURL, service.receiver().URL)
	}
}
