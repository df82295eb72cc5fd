// Package client is a client for the HTTP API of an agent. It retries requests until they succeed or time
// out, as long as that is safe; writes have an idempotency key, so they take effect once.
package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
)

// Denied is the code of an error for a missing or unknown token, or one without the required scope. The
// other codes are those of package orrery.
const Denied orrery.Code = "denied"

// ErrNoAgent and ErrNoToken identify errors that the caller can fix: no agent listens at the address, or
// the cluster requires a token.
var (
	ErrNoAgent = errors.New("no agent answers")
	ErrNoToken = errors.New("an API token is required")
)

// Config configures a client.
type Config struct {
	Address    string // http://host:port or https://…; without a scheme it is http
	Token      string // "" for none
	CAFile     string // trusted certificates; "" for the system's
	ServerName string // expected name in the certificate; "" for the address's host
	SkipVerify bool   // skip TLS verification (insecure)
	Patience   time.Duration

	// Latest makes reads linearizable: they reflect all completed writes, whichever member handled them. Without a
	// leader, reads return the member's last known state, with a Notice.
	Latest bool

	// Notice receives messages for the user: the cluster's warnings and the reasons for retries. It may be nil.
	Notice func(text string)
}

// Client is a client for one agent. It is safe for concurrent use.
type Client struct {
	base     *url.URL
	token    string
	patience time.Duration // time limit for a request with all its retries
	latest   bool
	notices  notices
	seen     atomic.Uint64 // highest log index seen; later responses are at least as new
	http     *http.Client
}

// New returns a client. It does not connect yet.
func New(cfg Config) (*Client, error) {
	address := cfg.Address
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	base, err := url.Parse(address)
	if err != nil || base.Host == "" || base.Scheme != "http" && base.Scheme != "https" {
		return nil, orrery.Invalidf("address %q: expected a URL such as http://127.0.0.1:8080", cfg.Address)
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if transport.TLSClientConfig, err = TLS(cfg); err != nil {
		return nil, err
	}
	return &Client{
		base:     base,
		token:    cfg.Token,
		patience: cfg.Patience,
		latest:   cfg.Latest,
		notices:  notices{notify: cfg.Notice},
		http:     &http.Client{Transport: transport},
	}, nil
}

// TLS returns the TLS configuration for cfg.
func TLS(cfg Config) (_ *tls.Config, err error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: cfg.ServerName, InsecureSkipVerify: cfg.SkipVerify}
	if cfg.CAFile != "" {
		c.RootCAs, err = readCAs(cfg.CAFile)
	}
	return c, err
}

func readCAs(path string) (*x509.CertPool, error) {
	certs, err := text.ReadPEM(path)
	if err != nil {
		return nil, orrery.Invalidf("CA file: %v", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(certs) {
		return nil, orrery.Invalidf("CA file %s: no certificate found: expected PEM", path)
	}
	return pool, nil
}

// call is a request, which may be sent several times.
type call struct {
	method     string
	path       string
	query      url.Values
	header     http.Header
	body       []byte
	stream     io.Reader // instead of body; it can be sent only once
	once       bool      // must not be retried: neither idempotent nor protected by a key
	allowStale bool      // does not depend on the replicated state, or is long-running
}

// send returns a successful response. The caller must close its body.
func (c *Client) send(ctx context.Context, call call) (*http.Response, error) {
	if call.header == nil {
		call.header = http.Header{}
	}
	if call.method != http.MethodGet && !call.once {
		call.header.Set("Idempotency-Key", rand.Text())
		call.header.Set("X-Orrery-Issued", time.Now().UTC().Format(time.RFC3339Nano))
	}
	end := time.Now().Add(c.patience)
	for wait := minBackoff; ; wait = min(2*wait, maxBackoff) {
		response, err := c.sendLatest(ctx, call)
		if err == nil {
			return response, nil
		}
		pause := max(wait/2+mathrand.N(wait), retryAfter(err))
		if call.once || !retryable(err) || ctx.Err() != nil || time.Now().Add(pause).After(end) {
			return nil, err
		}
		c.notices.report(fmt.Sprintf("retrying for up to %v: %v", c.patience, err))
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// sendLatest sends a linearizable read if Latest is set and there is a leader.
func (c *Client) sendLatest(ctx context.Context, call call) (*http.Response, error) {
	if !c.latest || call.method != http.MethodGet || call.allowStale {
		return c.sendOnce(ctx, call)
	}
	latest := call
	latest.query = maps.Clone(call.query)
	if latest.query == nil {
		latest.query = url.Values{}
	}
	latest.query.Set("consistent", "")
	response, err := c.sendOnce(ctx, latest)
	var failed *failure
	if !errors.As(err, &failed) || failed.status != http.StatusServiceUnavailable {
		return response, err
	}
	response, again := c.sendOnce(ctx, call)
	if again != nil {
		return nil, again
	}
	c.notices.report("warning: " + err.Error() + "; this is the last state known to " + cmp.Or(response.Header.Get(headerMember), "the member"))
	return response, nil
}

// headerMember is the header with the name of the member that answered.
const headerMember = "X-Whom"

const (
	minBackoff = 100 * time.Millisecond // an election takes about ten times as long
	maxBackoff = 2 * time.Second
)

// failure is an error with the server's advice on retrying and its category.
type failure struct {
	error
	status     int // 0: no response
	retryAfter time.Duration
	kind       error // ErrNoAgent, ErrNoToken or nil
}

func (f *failure) Unwrap() error        { return f.error }
func (f *failure) Is(target error) bool { return f.kind == target }

// retryable reports whether a retry may succeed. If the outcome is unknown, a retry with the same key
// reveals it.
func retryable(err error) bool {
	code := orrery.CodeOf(err)
	return code == orrery.Unavailable || code == orrery.Unknown
}

func retryAfter(err error) time.Duration {
	var f *failure
	if errors.As(err, &f) {
		return f.retryAfter
	}
	return 0
}

func (c *Client) sendOnce(ctx context.Context, call call) (*http.Response, error) {
	body := call.stream
	if body == nil {
		body = bytes.NewReader(call.body)
	}
	// Once connected, the request may have been sent: another goroutine writes it, possibly after this one
	// has given up.
	sent := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { sent = true }})
	target := c.base.JoinPath(call.path)
	target.RawQuery = call.query.Encode()
	request, err := http.NewRequestWithContext(ctx, call.method, target.String(), body)
	if err != nil {
		return nil, orrery.Invalidf("request to %s: %v", c.base, err)
	}
	maps.Copy(request.Header, call.header)
	request.Header.Set("User-Agent", "orrery")
	if request.Header.Get("Accept") == "" {
		request.Header.Set("Accept", "application/json, application/problem+json")
	}
	if call.body != nil && request.Header.Get("Content-Type") == "" {
		request.Header.Set("Content-Type", "application/json")
	}
	if seen := c.seen.Load(); seen > 0 && call.method == http.MethodGet {
		request.Header.Set("X-Orrery-Index", strconv.FormatUint(seen, 10))
	}
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := c.http.Do(request)
	var dial *net.OpError
	if err == nil {
		c.notices.warn(response)
		c.recordIndex(response)
	}
	switch {
	case err == nil && response.StatusCode < 400:
		return response, nil
	case err == nil:
		defer response.Body.Close()
		failed := errorOf(response)
		if response.StatusCode == http.StatusUnauthorized && c.token == "" {
			failed.error, failed.kind = orrery.Errorf(Denied, "%s requires an API token", c.base), ErrNoToken
		}
		return nil, failed
	case sent && call.method != http.MethodGet:
		return nil, orrery.Errorf(orrery.Unknown, "request to %s: %v: the change may or may not have been made", c.base, withoutURL(err))
	case isCertificateError(err):
		return nil, orrery.Errorf(Denied, "request to %s: %v", c.base, withoutURL(err))
	case errors.As(err, &dial) && dial.Op == "dial":
		return nil, &failure{error: orrery.Errorf(orrery.Unavailable, "no agent answers at %s: %v", c.base, withoutSyscall(dial.Err)), kind: ErrNoAgent}
	}
	return nil, orrery.Errorf(orrery.Unavailable, "request to %s: %v", c.base, withoutURL(err))
}

// recordIndex records the log index of a response.
func (c *Client) recordIndex(response *http.Response) {
	index, _ := strconv.ParseUint(response.Header.Get("X-Orrery-Index"), 10, 64) // 0: none
	httpapi.Raise(&c.seen, index)
}

// withoutURL removes the method and the URL, which the caller knows.
func withoutURL(err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		return u.Err
	}
	return err
}

// withoutSyscall removes the name of the system call.
func withoutSyscall(err error) error {
	var call *os.SyscallError
	if errors.As(err, &call) {
		return call.Err
	}
	return err
}

func isCertificateError(err error) bool {
	var verification *tls.CertificateVerificationError
	return errors.As(err, &verification)
}

// maxErrorBody limits the length of an error response: enough for a hundred errors in long schedules.
const maxErrorBody = 1 << 20

// errorOf converts an error response to an error.
func errorOf(response *http.Response) *failure {
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBody))
	e := &orrery.Error{Code: codeOf(response.StatusCode), Text: strings.TrimSpace(string(text))}
	var body struct{ Detail, Reason string } // fields of api.Problem and api.Health
	if json.Unmarshal(text, &body) == nil {
		e.Text = cmp.Or(body.Detail, body.Reason, e.Text)
	}
	switch e.Text {
	case "":
		e.Text = response.Status
	case "404 page not found": // net/http's own text
		e.Code, e.Text = orrery.Invalid, response.Request.URL.Path+" is unknown to this member: does it run the same release?"
	}
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	return &failure{error: e, status: response.StatusCode, retryAfter: time.Duration(seconds) * time.Second}
}

// codeOf returns the code for an HTTP status.
func codeOf(status int) orrery.Code {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return Denied
	case http.StatusNotFound:
		return orrery.NotFound
	case http.StatusConflict, http.StatusPreconditionFailed:
		return orrery.Conflict
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusBadGateway:
		return orrery.Unavailable
	case http.StatusGatewayTimeout:
		return orrery.Unknown
	case http.StatusInternalServerError:
		return orrery.Internal
	}
	return orrery.Invalid
}

// roundTrip sends in as JSON, unless it is nil, and decodes the response into out, unless that is nil.
func (c *Client) roundTrip(ctx context.Context, call call, in, out any) (http.Header, error) {
	if in != nil {
		body, err := json.Marshal(in)
		if err != nil {
			return nil, fmt.Errorf("encode %s %s: %w", call.method, call.path, err)
		}
		call.body = body
	}
	response, err := c.send(ctx, call)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if out == nil {
		_, err = io.Copy(io.Discard, response.Body)
	} else if err = json.NewDecoder(response.Body).Decode(out); err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		code := orrery.Unavailable
		if call.method != http.MethodGet {
			code = orrery.Unknown
		}
		return nil, orrery.Errorf(code, "read the response from %s: %v", c.base, err)
	}
	return response.Header, nil
}

func (c *Client) do(ctx context.Context, method, path string, in, out any) error {
	return c.doWith(ctx, method, path, nil, in, out)
}

func (c *Client) doWith(ctx context.Context, method, path string, query url.Values, in, out any) error {
	_, err := c.roundTrip(ctx, call{method: method, path: path, query: query}, in, out)
	return err
}

// getLocal is get for data outside the replicated state, or that may be a few milliseconds stale.
func (c *Client) getLocal(ctx context.Context, path string, query url.Values, out any) error {
	_, err := c.roundTrip(ctx, call{method: http.MethodGet, path: path, query: query, allowStale: true}, nil, out)
	return err
}

func (c *Client) get(ctx context.Context, path string, query url.Values, out any) error {
	return c.doWith(ctx, http.MethodGet, path, query, nil, out)
}

// notices suppresses repeated messages, since a command may run for hours.
type notices struct {
	notify func(text string) // may be nil

	mu   sync.Mutex
	seen map[string]bool
}

// maxNotices is the number of messages remembered. After that they may be repeated.
const maxNotices = 1000

func (n *notices) report(text string) {
	if n.notify == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.seen[text] {
		return
	}
	if len(n.seen) >= maxNotices || n.seen == nil {
		n.seen = map[string]bool{}
	}
	n.seen[text] = true
	n.notify(text)
}

// warning matches a Warning header: code, agent and quoted text.
var warning = regexp.MustCompile(`^\d{3} \S+ (".*")$`)

// warn reports the warnings of a response.
func (n *notices) warn(response *http.Response) {
	for _, header := range response.Header.Values("Warning") {
		if found := warning.FindStringSubmatch(header); found != nil {
			if text, err := strconv.Unquote(found[1]); err == nil {
				n.report("warning: " + text)
			}
		}
	}
}
