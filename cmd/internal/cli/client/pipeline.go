package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// IDTokens returns an ID token of the CI system that runs the command.
type IDTokens func(context.Context) (string, error)

// FromGitHub returns the ID tokens for an audience that a job at GitHub Actions can request, with the address and the
// credential that its runner provides.
func FromGitHub(address, credential, audience string) IDTokens {
	return func(ctx context.Context) (string, error) {
		token, err := askRunner(ctx, address+"&audience="+url.QueryEscape(audience), credential)
		if err != nil {
			return "", fmt.Errorf("request an ID token from GitHub Actions: %w", err)
		}
		return token, nil
	}
}

const (
	runnerTimeout   = 30 * time.Second
	maxRunnerAnswer = 1 << 20 // bytes
)

func askRunner(ctx context.Context, address, credential string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", err
	}
	r.Header.Set("Authorization", "Bearer "+credential)
	response, err := (&http.Client{Timeout: runnerTimeout}).Do(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var answer struct{ Value string }
	if json.NewDecoder(io.LimitReader(response.Body, maxRunnerAnswer)).Decode(&answer) != nil || answer.Value == "" {
		return "", fmt.Errorf("the response has status %d and contains no token", response.StatusCode)
	}
	return answer.Value, nil
}

// Exchange exchanges an ID token for a token of the cluster. The client needs none.
func (c *Client) Exchange(ctx context.Context, source IDTokens) (e api.Exchanged, err error) {
	id, err := source(ctx)
	if err != nil {
		return e, err
	}
	err = c.do(ctx, http.MethodPost, "/v1/tokens:exchange", api.Exchange{IDToken: id}, &e)
	return e, err
}

// exchanger is a transport that authorizes requests with exchanged tokens. It renews one after a third of its time, so
// a command can run for longer, and each request has ten minutes.
type exchanger struct {
	transport http.RoundTripper
	exchange  func(context.Context) (api.Exchanged, error)

	mu           sync.Mutex
	token        string
	renew, until time.Time
}

// current returns a valid token. If a renewal fails, the former token serves until it expires.
func (e *exchanger) current(ctx context.Context) (string, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	if now.Before(e.renew) {
		return e.token, nil
	}
	exchanged, err := e.exchange(ctx)
	lasts := time.Duration(exchanged.ExpiresIn) * time.Second
	switch {
	case err == nil:
		e.token = exchanged.Token
		e.renew = now.Add(lasts / 3)
		e.until = now.Add(lasts)
	case now.Before(e.until):
		e.renew = now.Add(e.until.Sub(now) / 3)
	default:
		return "", err
	}
	return e.token, nil
}

func (e *exchanger) RoundTrip(r *http.Request) (*http.Response, error) {
	token, err := e.current(r.Context())
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	if r.Response == nil { // a redirect may lead to another host
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return e.transport.RoundTrip(r)
}

// Detach ends the dependencies on a job of the jobs of another scope or, for "", of all others.
func (c *Client) Detach(ctx context.Context, job, scope string) (j api.Job, err error) {
	query := url.Values{}
	set(query, "of", scope)
	return j, c.doWith(ctx, http.MethodDelete, jobPath(job, "dependents"), query, nil, &j)
}
