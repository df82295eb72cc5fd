package httpapi

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// peerTimeout is how long to wait for another member's output or status, for which there is a local fallback.
const peerTimeout = 2 * time.Second

// peers makes this member's own requests to the API of others. It implements [status.Peers] and [output.Peers].
type peers struct{ backend Backend }

// get sends a request with some headers, which may be nil.
func (p peers) get(ctx context.Context, member, path string, h http.Header) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member"+path, nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(r.Header, h)
	return p.backend.RoundTripper(member).RoundTrip(r)
}

// getFor is get on behalf of a caller. A request is passed on only once.
func (p peers) getFor(c *gateway.Client, member, path string, h http.Header) (*http.Response, error) {
	if c.Caller().Forwarded {
		return nil, errors.New("it was already forwarded")
	}
	addCaller(h, c)
	return p.get(c.Context(), member, path, h)
}

// addCaller adds the caller and the required log index to a request to another member.
func addCaller(h http.Header, c *gateway.Client) {
	describeCaller(h, c.Caller())
	if index := c.MinIndex(); index > 0 {
		h.Set(headerIndex, strconv.FormatUint(index, 10))
	}
}

// read gives the body of a successful response to decode, within peerTimeout.
func (p peers) read(c *gateway.Client, member, path string, decode func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(c.Context(), peerTimeout)
	defer cancel()
	response, err := p.getFor(c.WithContext(ctx), member, path, http.Header{})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answered %s", response.Status)
	}
	return decode(response.Body)
}

func readJSON[T any](p peers, c *gateway.Client, member, path string) (v T, err error) {
	err = p.read(c, member, path, func(body io.Reader) error { return json.NewDecoder(body).Decode(&v) })
	return v, err
}

func (p peers) Status(c *gateway.Client, member string) (api.Status, error) {
	return readJSON[api.Status](p, c, member, "/v1/status")
}

func (p peers) Overview(c *gateway.Client, member string) (api.Overview, error) {
	return readJSON[api.Overview](p, c, member, "/v1/overview")
}

func (p peers) Attention(c *gateway.Client, member, job string, page []string) ([]api.Attention, error) {
	return readJSON[[]api.Attention](p, c, member, "/v1/attention?"+url.Values{"job": {job}, "of": page}.Encode())
}

// maxHealthBytes limits a member's health, which has some hundred bytes.
const maxHealthBytes = 64 << 10

func (p peers) Liveness(ctx context.Context, member string) (h api.Health, err error) {
	response, err := p.get(ctx, member, "/health/live", nil)
	if invalid, is := errors.AsType[x509.CertificateInvalidError](err); is && invalid.Reason == x509.Expired {
		return h, status.ErrExpired
	} else if err != nil {
		return h, err
	}
	defer response.Body.Close()
	// Any response proves that it is alive.
	_ = json.NewDecoder(io.LimitReader(response.Body, maxHealthBytes)).Decode(&h)
	return h, nil
}

// workerTimeout is how long a remote worker may take to store that it is drained.
const workerTimeout = 10 * time.Second

// drainWorker repeats a request to drain on a remote worker. Unlike [forward], it tells the worker nothing about the
// caller, and the caller nothing that the worker has written.
func (p peers) drainWorker(ctx context.Context, name, method string) error {
	ctx, cancel := context.WithTimeout(ctx, workerTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "http://member/v1/members/"+url.PathEscape(name)+"/drain", nil)
	if err != nil {
		return err
	}
	if response, err := p.backend.RoundTripper(name).RoundTrip(r); err == nil {
		defer response.Body.Close()
		if response.StatusCode < http.StatusMultipleChoices {
			return nil
		}
	}
	return check.Errorf(check.Unknown, "remote worker %s did not confirm: see its log; orrery pause --members TAG=VALUE and orrery member delete work without its help", name)
}

// members returns the leader's list of members, which has their resources, or else this member's.
func (p peers) members(c *gateway.Client) []api.Member {
	if leader := p.backend.Leader(); leader != "" && leader != p.backend.Self().Name {
		if members, err := readJSON[[]api.Member](p, c, leader, "/v1/members"); err == nil {
			return members
		}
	}
	return c.Members()
}

const (
	// These paths are served only to members: they are not operations of the API.
	withheldPath = "/withheld"
	reachPath    = "/reach"

	// maxNamesBytes limits their answers: some thousand names.
	maxNamesBytes = 64 << 10
)

// withheld is a [withheld.Ask].
func (p peers) withheld(ctx context.Context, member string) []string {
	return readNames[[]string](ctx, p, member, withheldPath)
}

func (p peers) Reach(ctx context.Context, member string) status.Reach {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	return readNames[status.Reach](ctx, p, member, reachPath)
}

// readNames returns a member's answer at one of those paths, or the zero value after any failure.
func readNames[T any](ctx context.Context, p peers, member, path string) T {
	var names, none T
	response, err := p.get(ctx, member, path, nil)
	if err != nil {
		return none
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return none
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxNamesBytes)).Decode(&names); err != nil {
		return none
	}
	return names
}
