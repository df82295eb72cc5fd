// Package kube calls the API of Kubernetes, as a pod's service account or as a kubeconfig says. It knows no kind of
// object: callers bring their paths and types.
package kube

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

const (
	answerTimeout = 30 * time.Second // the longest that an admission webhook may take
	maxAnswer     = 64 << 20         // bytes: a page of objects that are twenty times the usual size
	pageSize      = 250
	maxPages      = 600         // a cluster has at most 150,000 pods
	maxBusy       = time.Minute // a longer Retry-After would delay a cancellation too much
	jsonType      = "application/json"
)

// Client calls one API server. It follows no redirects, and is safe for concurrent use. After an answer with Retry-After,
// each request first waits until that time has passed, for at most a minute.
type Client struct {
	server      *url.URL
	namespace   string
	identity    identity
	connections *connections
	timeout     time.Duration             // answerTimeout
	busyUntil   atomic.Pointer[time.Time] // see Retry-After; nil: the server has never sent it
}

// Connect returns a client for the current context of a kubeconfig file or, with "", for the service account of the
// pod that this process runs in. It reads files, but sends nothing and runs nothing. Files with a token or a client
// certificate are read again for each request.
func Connect(kubeconfig string) (*Client, error) {
	if kubeconfig == "" {
		return connectAccount(accountFolder)
	}
	return connectFile(kubeconfig)
}

// Namespace returns the namespace of the service account or the context, or "" if there is none.
func (c *Client) Namespace() string { return c.namespace }

// Close closes idle connections. Open streams continue, and the client remains usable.
func (c *Client) Close() { c.connections.closeIdle() }

// Request is a request to the API.
type Request struct {
	Method      string // "": GET
	Path        string // not escaped, such as /api/v1/namespaces/jobs/pods
	Query       url.Values
	Body        any    // sent as JSON; nil: none
	ContentType string // "": JSON
	Accept      string // "": JSON
}

// Call sends a request, and decodes the JSON of its answer into answer, unless that is nil. It takes at most 30 s and
// 64 MiB. Only a GET is ever sent twice. A status of 300 or more is a [*Refusal].
func (c *Client) Call(ctx context.Context, r Request, answer any) error {
	c.awaitServer(ctx)
	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout, timeoutError{c.timeout})
	defer cancel()
	body, err := c.send(ctx, r)
	if err != nil {
		return err
	}
	defer body.Close()
	data, err := text.ReadRaw(body, "the answer", maxAnswer)
	if err != nil {
		return c.unanswered(ctx, err)
	}
	if answer == nil {
		return nil
	}
	if err := json.Unmarshal(data, answer); err != nil {
		return c.unanswered(ctx, fmt.Errorf("unexpected answer: %w: check the server's address", err))
	}
	return nil
}

// Open is like [Client.Call] for a stream, such as a watch or a log. Only its headers have a time limit. The stream
// ends with ctx or, over HTTP/2, 30 s after the server has stopped answering pings. The caller must close it.
func (c *Client) Open(ctx context.Context, r Request) (io.ReadCloser, error) {
	c.awaitServer(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(c.timeout, func() { cancel(timeoutError{c.timeout}) })
	defer timer.Stop()
	body, err := c.send(ctx, r)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	return stream{body, cancel}, nil
}

// stream is a body that releases its context.
type stream struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

func (s stream) Close() error {
	defer s.cancel(nil)
	return s.ReadCloser.Close()
}

// send returns the body of a successful answer. ctx must be cancelled after use.
func (c *Client) send(ctx context.Context, r Request) (io.ReadCloser, error) {
	request, err := c.build(ctx, r)
	if err != nil {
		return nil, err
	}
	proof, err := c.identity.current(ctx)
	if err != nil {
		return nil, err
	}
	if proof.token != "" {
		request.Header.Set("Authorization", "Bearer "+proof.token)
	}
	response, err := c.connections.send(request, proof.pair)
	if err != nil {
		return nil, c.unanswered(ctx, err)
	}
	if response.StatusCode < http.StatusMultipleChoices {
		return response.Body, nil
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusUnauthorized {
		c.identity.refused()
	}
	if pause := network.RetryAfter(response); pause > 0 {
		c.busyUntil.Store(new(time.Now().Add(min(pause, maxBusy))))
	}
	return nil, refusalOf(response)
}

// awaitServer waits while the server has asked to be left alone, or until ctx ends.
func (c *Client) awaitServer(ctx context.Context) {
	until := c.busyUntil.Load()
	if until == nil {
		return
	}
	select {
	case <-time.After(time.Until(*until)):
	case <-ctx.Done():
	}
}

func (c *Client) build(ctx context.Context, r Request) (*http.Request, error) {
	header := http.Header{"Accept": {cmp.Or(r.Accept, jsonType)}, "User-Agent": {"orrery"}}
	var body io.Reader
	if r.Body != nil {
		data, err := json.Marshal(r.Body)
		if err != nil {
			return nil, fmt.Errorf("encode %s %s: %w", r.Method, r.Path, err)
		}
		body = bytes.NewReader(data)
		header.Set("Content-Type", cmp.Or(r.ContentType, jsonType))
	}
	below := url.URL{Path: r.Path, RawQuery: r.Query.Encode()}
	address := strings.TrimRight(c.server.String(), "/") + below.RequestURI()
	request, err := http.NewRequestWithContext(ctx, r.Method, address, body)
	if err != nil {
		return nil, err
	}
	request.Header = header
	return request, nil
}

// List reads a whole collection in pages. version is where a watch of it begins. query may be nil, and is not modified.
func List[T any](ctx context.Context, c *Client, path string, query url.Values) (items []T, version string, err error) {
	paged := url.Values{"limit": {strconv.Itoa(pageSize)}}
	maps.Copy(paged, query)
	for range maxPages {
		var page struct {
			Metadata struct{ ResourceVersion, Continue string }
			Items    []T
		}
		if err := c.Call(ctx, Request{Path: path, Query: paged}, &page); err != nil {
			return nil, "", err
		}
		items = append(items, page.Items...)
		if page.Metadata.Continue == "" {
			return items, page.Metadata.ResourceVersion, nil
		}
		paged.Set("continue", page.Metadata.Continue)
		paged.Del("resourceVersion") // the server refuses both beside continue
		paged.Del("resourceVersionMatch")
	}
	return nil, "", fmt.Errorf("list %s: more than %d pages: select fewer objects", path, maxPages)
}
