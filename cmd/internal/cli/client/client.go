// Package client has the calls of the command line: every route that it needs, with the types of package api. The
// public client sends them.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"time"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Denied is the code of an error for a missing or unknown token, or one without the required scope. The
// other codes are those of package check.
const Denied = check.Code(public.Denied)

// ErrNoAgent and ErrNoToken identify errors that the caller can fix: no agent listens at the address, or
// the cluster requires a token.
var (
	ErrNoAgent = errors.New("no agent answers")
	ErrNoToken = errors.New("an API token is required")
)

// Config configures a client.
type Config struct {
	Address    string        // http://host:port or https://…; without a scheme it is http
	Socket     string        // a Unix socket to dial in place of the address; "" for none
	Token      string        // "" for none
	IDTokens   IDTokens      // to exchange for tokens, in place of Token; nil for none
	CAFile     string        // trusted certificates; "" for the system's
	ServerName string        // expected name in the certificate; "" for the address's host
	SkipVerify bool          // skip TLS verification (insecure)
	Patience   time.Duration // how long to retry; 0: not at all
	Latest     bool          // see [public.Options.Consistent]
	Notice     func(string)  // see [public.Options.Notice]
	Header     http.Header   // added to every request
}

// Client is a client for one agent. It is safe for concurrent use. Its errors have the codes of package check.
type Client struct {
	public   *public.Client
	address  string
	hasToken bool
	notice   func(string) // may be nil
	scope    string       // see Within
}

// New returns a client. It only connects to exchange an ID token, so that a refusal is not retried like a lost request.
func New(cfg Config) (_ *Client, err error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig, err = TLS(cfg)
	if err != nil {
		return nil, err
	}
	if cfg.Socket != "" {
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "unix", cfg.Socket)
			if failed, ok := errors.AsType[*net.OpError](err); ok { // only its cause is shown
				failed.Err = fmt.Errorf("socket %s: %v", cfg.Socket, failed.Err)
			}
			return conn, err
		}
	}
	if cfg.IDTokens == nil {
		return newClient(cfg, transport)
	}
	anonymous, err := newClient(cfg, transport)
	if err != nil {
		return nil, err
	}
	e := &exchanger{
		transport: transport,
		exchange:  func(ctx context.Context) (api.Exchanged, error) { return anonymous.Exchange(ctx, cfg.IDTokens) },
	}
	if _, err := e.current(context.Background()); err != nil {
		return nil, err
	}
	return newClient(cfg, e)
}

func newClient(cfg Config, transport http.RoundTripper) (_ *Client, err error) {
	c := &Client{address: cfg.Address, hasToken: cfg.Token != "" || cfg.IDTokens != nil, notice: cfg.Notice}
	c.public, err = public.New(cfg.Address, public.Options{
		Token: cfg.Token, Header: cfg.Header, HTTPClient: &http.Client{Transport: transport},
		Patience: cmp.Or(cfg.Patience, -1), Consistent: cfg.Latest, Notice: cfg.Notice,
	})
	if err != nil {
		return nil, c.convert(err)
	}
	return c, nil
}

// Within returns a client that reads only what belongs to a scope, or everything for "". Writes are not affected.
func (c *Client) Within(scope string) *Client {
	within := *c
	within.scope = scope
	return &within
}

// Address returns that of the configuration.
func (c *Client) Address() string { return c.address }

// Scope returns the scope that the client is within, or "".
func (c *Client) Scope() string { return c.scope }

// narrow limits a request that reads to the client's scope.
func (c *Client) narrow(r public.Request) public.Request {
	if c.scope != "" && cmp.Or(r.Method, http.MethodGet) == http.MethodGet {
		narrowed := url.Values{"scope": {c.scope}}
		maps.Copy(narrowed, r.Query)
		r.Query = narrowed
	}
	return r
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
		return nil, check.Invalidf("CA file: %v", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(certs) {
		return nil, check.Invalidf("CA file %s: no certificate found: expected PEM", path)
	}
	return pool, nil
}

// failure is an error of the public client, with its code in package check.
type failure struct {
	error
	status int   // 0: no response
	kind   error // ErrNoAgent, ErrNoToken or nil

	mistakes []public.Mistake
	override string // see OverrideOf
}

func (f *failure) Unwrap() error        { return f.error }
func (f *failure) Is(target error) bool { return f.kind == target }

// Mistakes returns what the server found wrong with the submitted definitions, if err says so.
func Mistakes(err error) []public.Mistake {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.mistakes
	}
	return nil
}

// convert converts an error of the public client, and returns others unchanged.
func (c *Client) convert(err error) error {
	e, ok := errors.AsType[*public.Error](err)
	if !ok {
		return err
	}
	f := &failure{
		error:    &check.Error{Code: check.Code(e.Code), Text: e.Message},
		status:   e.Status,
		mistakes: e.Mistakes,
		override: e.Override,
	}
	if dial, ok := errors.AsType[*net.OpError](e); ok && dial.Op == "dial" && e.Code == public.Unavailable {
		f.kind = ErrNoAgent
	} else if e.Status == http.StatusUnauthorized && !c.hasToken {
		f.kind = ErrNoToken
	}
	return f
}

// headerMember is the header with the name of the member that answered.
const headerMember = "X-Whom"

// open returns a successful response. The caller must close its body.
func (c *Client) open(ctx context.Context, r public.Request) (*http.Response, error) {
	response, err := c.public.Open(ctx, c.narrow(r))
	return response, c.convert(err)
}

// roundTrip decodes the response into out, unless that is nil.
func (c *Client) roundTrip(ctx context.Context, r public.Request, out any) (http.Header, error) {
	header, err := c.public.Do(ctx, c.narrow(r), out)
	return header, c.convert(err)
}

func (c *Client) do(ctx context.Context, method, path string, in, out any) error {
	return c.doWith(ctx, method, path, nil, in, out)
}

func (c *Client) doWith(ctx context.Context, method, path string, query url.Values, in, out any) error {
	_, err := c.roundTrip(ctx, public.Request{Method: method, Path: path, Query: query, Body: in}, out)
	return err
}

// getLocal is get for data outside the replicated state, or that may be a few milliseconds stale.
func (c *Client) getLocal(ctx context.Context, path string, query url.Values, out any) error {
	_, err := c.roundTrip(ctx, public.Request{Path: path, Query: query, Stale: true}, out)
	return err
}

func (c *Client) get(ctx context.Context, path string, query url.Values, out any) error {
	return c.doWith(ctx, http.MethodGet, path, query, nil, out)
}
