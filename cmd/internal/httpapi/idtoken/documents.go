package idtoken

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"sync"
	"time"
)

const (
	// documentKept is how long a response or a failure is reused. Anyone can present a token, so this bounds the
	// requests to an issuer. It is also how long a withdrawn key counts, and a new one does not.
	documentKept = 10 * time.Second

	// fetchTimeout limits one request to an issuer, for which a run is waiting.
	fetchTimeout = 10 * time.Second

	// maxDocument is many times the size of an issuer's keys, in bytes.
	maxDocument = 1 << 20
)

// documents is a transport that fetches each URL once for all who ask within documentKept. Any status but 200 is an
// error, so it follows no redirect, and it never quotes a response.
type documents struct {
	transport http.RoundTripper

	mu    sync.Mutex
	byURL map[string]document
}

type document struct {
	asked time.Time
	body  func() ([]byte, error)
}

func (d *documents) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := d.get(r).body()
	if err != nil {
		return nil, err
	}
	header := http.Header{"Content-Type": {"application/json"}}
	return &http.Response{
		StatusCode: http.StatusOK,
		Header:     header,
		Body:       io.NopCloser(bytes.NewReader(body)),
		Request:    r,
	}, nil
}

func (d *documents) get(r *http.Request) document {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byURL == nil {
		d.byURL = map[string]document{}
	}
	maps.DeleteFunc(d.byURL, func(_ string, known document) bool { return time.Since(known.asked) >= documentKept })
	if _, known := d.byURL[r.URL.String()]; !known {
		d.byURL[r.URL.String()] = document{time.Now(), sync.OnceValues(func() ([]byte, error) { return d.fetch(r) })}
	}
	return d.byURL[r.URL.String()]
}

func (d *documents) fetch(r *http.Request) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), fetchTimeout) // others may be waiting too
	defer cancel()
	response, err := d.transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d", response.StatusCode)
	}
	return io.ReadAll(http.MaxBytesReader(nil, response.Body, maxDocument))
}
