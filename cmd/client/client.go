// Package client calls an Orrery cluster from Go: it writes jobs, runs them, and waits for their results.
// It imports only the standard library.
//
// Requests are retried while the cluster is unavailable. Writes have an idempotency key, so they take effect
// once, however often they are sent. Streams resume where they broke. A read is never older than an earlier
// response to the same [Client].
//
// Later releases only add names to this package. Newer members may send unknown fields and unknown values, such
// as a new state; neither is an error.
package client

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Options configure a [Client]. The zero value suits a cluster without tokens.
type Options struct {
	Token  string      // API token; "" for none
	Header http.Header // added to every request, for example for a proxy

	// HTTPClient sends the requests; nil is [http.DefaultClient]. Set it to trust another CA. Its Timeout also
	// interrupts streams, so prefer contexts.
	HTTPClient *http.Client

	// Patience limits how long a request or a broken stream is retried. 0 means until the context's deadline, or
	// 30 seconds if it has none. A negative value disables retries.
	Patience time.Duration

	// Consistent makes reads linearizable: they also reflect the completed writes of other clients. Without a
	// leader, reads return the member's last known state, with a Notice.
	Consistent bool

	// Notice receives messages for the user: the cluster's warnings and the reasons for retries. Repetitions are
	// dropped, and calls never overlap. It must not use the Client. It may be nil.
	Notice func(text string)
}

// Client talks to a cluster through one address. It is safe for concurrent use.
type Client struct {
	base *url.URL
	opts Options

	mu      sync.Mutex
	index   uint64          // highest log index seen; later responses are at least as new
	noticed map[string]bool // a program may run for months
}

// New returns a client for the API at address, which is any member or a load balancer, such as
// "https://orrery.example.com:8080". Without a scheme it is http. New does not connect yet.
func New(address string, opts Options) (*Client, error) {
	full := address
	if !strings.Contains(full, "://") {
		full = "http://" + full
	}
	base, err := url.Parse(full)
	if err != nil || base.Host == "" || (base.Scheme != "http" && base.Scheme != "https") {
		return nil, errorf(Invalid, "address %q: expected a URL such as http://127.0.0.1:8080", address)
	}
	if strings.ContainsAny(opts.Token, "\r\n") {
		return nil, errorf(Invalid, "the token contains a line break: remove it, for example with strings.TrimSpace")
	}
	if opts.HTTPClient == nil {
		opts.HTTPClient = http.DefaultClient
	}
	return &Client{base: base, opts: opts}, nil
}

// String returns the address, without a password.
func (c *Client) String() string { return c.base.Redacted() }

// warning matches a Warning header: code, agent and quoted text.
var warning = regexp.MustCompile(`^\d{3} \S+ (".*")$`)

// observe reports the warnings of a response and records its log index.
func (c *Client) observe(h http.Header) {
	for _, value := range h.Values("Warning") {
		if found := warning.FindStringSubmatch(value); found != nil {
			if text, err := strconv.Unquote(found[1]); err == nil {
				c.noticef("warning: %s", text)
			}
		}
	}
	index, _ := strconv.ParseUint(h.Get(headerIndex), 10, 64) // 0: none
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index = max(c.index, index)
}

func (c *Client) minIndex() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.index
}

// maxNotices is the number of messages remembered. After that they may be repeated.
const maxNotices = 1000

func (c *Client) noticef(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opts.Notice == nil || c.noticed[text] {
		return
	}
	if c.noticed == nil || len(c.noticed) >= maxNotices {
		c.noticed = map[string]bool{}
	}
	c.noticed[text] = true
	c.opts.Notice(text)
}
