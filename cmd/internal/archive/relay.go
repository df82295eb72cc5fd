package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	// relayMargin lets a server report its own timeout, which names the cause.
	relayMargin = 2 * time.Second

	// maxRelayedListing is enough for [MaxListed] entries, and maxCause for a server's error. Both are in bytes.
	maxRelayedListing, maxCause = 32 << 20, 1 << 10
)

// RelayConfig says how a member reaches the servers.
type RelayConfig struct {
	Servers      func() []string // the names of those that are alive, in a new slice
	RoundTripper func(server string) http.RoundTripper

	// A server has its name here, and its own end of the relay, which it asks first.
	Self  string
	Local *RelayServer
}

// NewRelay returns the cluster's archive as the servers pass it on: only they have its credentials. It stays with one
// server until that fails. Besides the errors of [Bucket], it fails with [ErrNoArchive], and with code Forbidden for
// what the member's [Policy] does not allow.
func NewRelay(cfg RelayConfig) Bucket { return &relay{cfg: cfg} }

type relay struct {
	cfg      RelayConfig
	answered atomic.Value // the name of the server that did last; "": it has failed since
}

func (b *relay) Put(ctx context.Context, name string, body io.ReadSeeker) error {
	if _, err := body.Seek(0, io.SeekStart); err != nil {
		return failure("write", name, err)
	}
	data, err := io.ReadAll(body)
	if err != nil {
		return failure("write", name, err)
	}
	answer, err := b.do(ctx, relayed{method: http.MethodPut, name: name, data: data})
	if err != nil {
		return err
	}
	return answer.Close()
}

func (b *relay) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.GetRange(ctx, name, 0, 0)
}

func (b *relay) GetRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	return b.do(ctx, relayed{method: http.MethodGet, name: name, offset: offset, length: length})
}

func (b *relay) List(ctx context.Context, folder string) ([]Object, error) {
	return b.list(ctx, folder, "")
}

func (b *relay) Walk(ctx context.Context, folder, after string) ([]Object, error) {
	return b.list(ctx, folder, after)
}

func (b *relay) list(ctx context.Context, folder, after string) (listed []Object, _ error) {
	if err := checkFolder(folder); err != nil {
		return nil, err
	}
	body, err := b.do(ctx, relayed{method: http.MethodGet, name: folder, after: after})
	if err != nil {
		return nil, err
	}
	defer body.Close()
	if err := json.NewDecoder(io.LimitReader(body, maxRelayedListing)).Decode(&listed); err != nil {
		return nil, failure("list", folder, err)
	}
	return listed, nil
}

// do asks one server after another. None is asked after the time that one may take, so that a bucket that hangs is
// waited for only once.
func (b *relay) do(ctx context.Context, q relayed) (body io.ReadCloser, err error) {
	began := time.Now()
	err = check.Errorf(check.Unavailable, "no server is alive")
	for _, server := range b.servers() {
		if server == b.cfg.Self {
			body, err = b.cfg.Local.do(ctx, q)
		} else {
			ask := func(ctx context.Context, moved func()) (io.ReadCloser, error) {
				return b.ask(ctx, server, q, moved)
			}
			body, err = whileMoving(ctx, q.timeout()+relayMargin, ask)
		}
		if check.CodeOf(err) != check.Unavailable || errors.Is(err, ErrNoArchive) {
			b.answered.Store(server)
			break
		}
		b.answered.Store("")
		if ctx.Err() != nil || time.Since(began) >= q.timeout() {
			break
		}
	}
	return body, err
}

// servers returns them in random order, but first the last that answered, or else this member.
func (b *relay) servers() []string {
	names := b.cfg.Servers()
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	answered, _ := b.answered.Load().(string)
	if i := slices.Index(names, cmp.Or(answered, b.cfg.Self)); i > 0 {
		names[0], names[i] = names[i], names[0]
	}
	return names
}

// ask sends a request to one server, and calls moved as its data leaves.
func (b *relay) ask(ctx context.Context, server string, q relayed, moved func()) (io.ReadCloser, error) {
	address := fmt.Sprintf("http://member%s?name=%s&offset=%d&length=%d&after=%s",
		RelayPath, url.QueryEscape(q.name), q.offset, q.length, url.QueryEscape(q.after))
	request, err := http.NewRequestWithContext(ctx, q.method, address, bytes.NewReader(q.data))
	if err != nil {
		return nil, err
	}
	if len(q.data) > 0 {
		request.GetBody = func() (io.ReadCloser, error) {
			rest := bytes.NewReader(q.data)
			return watchedBody{io.NopCloser(rest), func() {
				moved()
				reportProgress(ctx, len(q.data)-rest.Len())
			}}, nil
		}
		request.Body, _ = request.GetBody()
	}
	response, err := b.cfg.RoundTripper(server).RoundTrip(request)
	if err != nil {
		return nil, serverFailure(server, err)
	} else if response.StatusCode == http.StatusOK {
		return relayedBody{response.Body, server}, nil
	}
	defer response.Body.Close()
	older := response.StatusCode == http.StatusNotFound
	if response.StatusCode == statusNoArchive || (older && q.method == http.MethodGet) {
		return nil, ErrNoArchive
	}
	cause, _ := io.ReadAll(io.LimitReader(response.Body, maxCause)) // a part of it will do
	cause = bytes.TrimSpace(cause)
	if response.StatusCode == statusRefused {
		return nil, Refused(check.Errorf(check.Unavailable, "%s", cause))
	}
	for code, status := range relayStatus {
		if status == response.StatusCode {
			return nil, check.Errorf(code, "%s", cause)
		}
	}
	return nil, serverFailure(server, errors.New(string(cause)))
}

func serverFailure(server string, err error) error {
	return check.Errorf(check.Unavailable, "server %s: %v", server, err)
}

// relayedBody marks errors of the connection, so that readers do not take them for damage.
type relayedBody struct {
	io.ReadCloser
	server string
}

func (b relayedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = serverFailure(b.server, err)
	}
	return n, err
}

// within opens a body with a context that lasts until that is closed, but no longer than timeout.
func within(
	ctx context.Context, timeout time.Duration, open func(context.Context) (io.ReadCloser, error),
) (io.ReadCloser, error) {
	ctx, release := context.WithTimeout(ctx, timeout)
	body, err := open(ctx)
	if err != nil {
		release()
	}
	return released(body, release, err)
}
