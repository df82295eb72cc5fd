// Package login identifies people with OpenID Connect, by the authorization code flow with PKCE. It finds out who
// somebody is and which groups they are in; what they may do is decided elsewhere.
//
// It stores nothing. A login in progress is a [Flow], which the browser keeps, so any member can finish what another
// began.
package login

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

const (
	// requestTimeout limits one request to the provider, for which a person is waiting.
	requestTimeout = 10 * time.Second

	// discoveryKept is how long the provider's endpoints and signing keys are remembered, and so how long a key that
	// it has withdrawn still counts. A new key is fetched at once.
	discoveryKept = time.Minute

	// maxResponse is many times the size of a provider's largest document, in bytes.
	maxResponse = 1 << 20

	// maxError shortens errors that quote a response, which may be a whole page. In bytes.
	maxError = 600
)

// Config describes a provider and the application that is registered there.
type Config struct {
	Issuer       string // see [CheckIssuer]
	ClientID     string
	ClientSecret string // "": a public client
	Callback     string // the URL to which the provider returns the browser

	// To ask for, besides openid; none: profile, email and, if the provider lists it, groups.
	Scopes []string

	Audiences   []string       // besides ClientID, that an ID token without the claim azp may have
	GroupsClaim string         // its name, or a path such as realm_access.roles
	Domain      string         // to which accounts must belong; "": any
	Roots       *x509.CertPool // nil: the system's
}

// Provider is an identity provider. It is safe for concurrent use.
type Provider struct {
	cfg    Config
	client *http.Client
	latest atomic.Pointer[discovery]
}

// discovery is what a provider has published about itself.
type discovery struct {
	*oidc.Provider
	oauth  *oauth2.Config
	styles []oauth2.AuthStyle // see authStyles
	at     time.Time
}

// New returns a provider. It does not connect yet, so an agent starts while the provider is down.
func New(cfg Config, sockets network.Network) *Provider {
	return &Provider{cfg: cfg, client: &http.Client{Timeout: requestTimeout, Transport: bounded{&http.Transport{
		Proxy: http.ProxyFromEnvironment,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return sockets.Dial(ctx, address)
		},
		TLSClientConfig:   &tls.Config{RootCAs: cfg.Roots},
		DisableKeepAlives: true, // logins are rare, and a Provider then has nothing to close
	}}}}
}

// bounded limits responses to maxResponse.
type bounded struct{ http.RoundTripper }

func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := b.RoundTripper.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponse)
	}
	return response, err
}

// Flow is the secret of one login in progress. Its state, nonce and PKCE verifier are derived from it.
type Flow string

// NewFlow returns a random flow.
func NewFlow() Flow { return Flow(rand.Text()) }

// State returns the parameter state, with which the provider returns the browser. It does not reveal the secret.
func (f Flow) State() string { return f.derive("state") }

func (f Flow) derive(purpose string) string {
	sum := sha256.Sum256([]byte(purpose + " " + string(f)))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// Begin returns the URL of the provider's login page. Errors are fit to be shown to anyone.
func (p *Provider) Begin(ctx context.Context, f Flow) (string, error) {
	d, err := p.discover(oidc.ClientContext(ctx, p.client))
	if err != nil {
		return "", p.presentable(err)
	}
	options := []oauth2.AuthCodeOption{oidc.Nonce(f.derive("nonce")), oauth2.S256ChallengeOption(f.derive("verifier"))}
	if p.cfg.Issuer == google {
		options = append(options, oauth2.SetAuthURLParam("hd", p.cfg.Domain)) // preselects the company's account
	}
	return d.oauth.AuthCodeURL(f.State(), options...), nil
}

// Finish returns who has logged in, given the query with which the provider returned the browser. Errors are fit to
// be shown to anyone. A person who is identified but refused has an ID and a name.
func (p *Provider) Finish(ctx context.Context, f Flow, query url.Values) (Person, error) {
	claims, err := p.redeem(oidc.ClientContext(ctx, p.client), f, query)
	if err != nil {
		return Person{}, p.presentable(err)
	}
	person, err := p.personOf(claims)
	return person, p.presentable(err)
}

// redeem exchanges the code for the verified claims about a person.
func (p *Provider) redeem(ctx context.Context, f Flow, query url.Values) (claims, error) {
	switch {
	case f == "" || query.Get("state") != f.State():
		return nil, errors.New("this login has expired, or was begun in another browser: try again")
	case query.Get("error") == "invalid_scope": // Keycloak lists the scopes of all its clients
		return nil, fmt.Errorf("%s refused the login: %s: allow the application these scopes there, or set oidc-scopes to those that it has, such as [profile, email]",
			p.Name(), describe("invalid_scope", query.Get("error_description")))
	case query.Has("error"):
		return nil, fmt.Errorf("%s refused the login: %s",
			p.Name(), describe(query.Get("error"), query.Get("error_description")))
	}
	d, err := p.discover(ctx)
	if err != nil {
		return nil, err
	}
	tokens, err := d.exchange(ctx, query.Get("code"), f.derive("verifier"))
	if err != nil {
		return nil, fmt.Errorf("%s did not confirm the login: %w", p.Name(), err)
	}
	c, err := p.verify(ctx, d, f, tokens)
	if err != nil {
		return nil, fmt.Errorf("the ID token of %s: %w", p.Name(), err)
	}
	return c, p.complete(ctx, d, c, tokens)
}

// maxSkew is how far the clocks of the provider and a member may differ.
const maxSkew = time.Minute

// verify returns the claims of the ID token, if the provider signed it for this application and this flow, just now.
func (p *Provider) verify(ctx context.Context, d *discovery, f Flow, tokens *oauth2.Token) (c claims, err error) {
	raw, _ := tokens.Extra("id_token").(string)
	if raw == "" {
		return nil, errors.New("missing: allow the application the scope openid")
	}
	// Times are checked below.
	token, err := d.Verifier(&oidc.Config{ClientID: p.cfg.ClientID, SkipExpiryCheck: true}).Verify(ctx, raw)
	if err == nil {
		err = token.Claims(&c)
	}
	if err != nil {
		return nil, err
	}
	now, from := time.Now(), token.IssuedAt
	if seconds, ok := c["nbf"].(float64); ok {
		from = time.Unix(int64(seconds), 0)
	}
	// The library has only looked for ClientID.
	untrusted := slices.DeleteFunc(slices.Clone(token.Audience), func(a string) bool {
		return a == p.cfg.ClientID || slices.Contains(p.cfg.Audiences, a)
	})
	switch party := c.text("azp"); {
	case token.Nonce != f.derive("nonce"):
		return nil, errors.New("it belongs to another login: the nonce differs")
	case party != "" && party != p.cfg.ClientID:
		return nil, fmt.Errorf("it was issued to the application %q", party)
	case party == "" && len(untrusted) > 0: // OpenID Connect Core 3.1.3.7
		return nil,
			fmt.Errorf("it is also for the audiences %q, and has no claim azp that says to which it was issued: "+
				"add them to oidc-trusted-audiences if you trust them, or remove them at the provider", untrusted)
	case token.Subject == "":
		return nil, errors.New("it names nobody: the claim sub is missing")
	case now.Before(from.Add(-maxSkew)) || now.After(token.Expiry.Add(maxSkew)):
		utc := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
		return nil, fmt.Errorf("it is valid from %s to %s, but this member's clock shows %s: synchronize the clocks",
			utc(from), utc(token.Expiry), utc(now))
	}
	return c, nil
}

// complete adds the claims that some providers, such as Okta and Authelia, only give at their userinfo endpoint.
func (p *Provider) complete(ctx context.Context, d *discovery, c claims, tokens *oauth2.Token) error {
	hasGroups := c.find(p.cfg.GroupsClaim) != nil
	if (hasGroups && c.address() != "") || d.UserInfoEndpoint() == "" || c.omitsGroups(p.cfg.GroupsClaim) {
		return nil
	}
	var more claims
	info, err := d.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err == nil {
		err = info.Claims(&more)
	}
	switch {
	case err != nil && hasGroups: // Entra ID's endpoint is on another host, which a firewall may block
		return nil
	case err != nil:
		return fmt.Errorf("ask %s for the groups: %w", p.Name(), err)
	case info.Subject != c.text("sub"):
		return fmt.Errorf("the userinfo of %s describes another person than its ID token", p.Name())
	}
	c.add(more, p.cfg.GroupsClaim)
	return nil
}

// discover returns the provider's current endpoints. ctx carries the HTTP client.
func (p *Provider) discover(ctx context.Context) (*discovery, error) {
	if d := p.latest.Load(); d != nil && time.Since(d.at) < discoveryKept {
		return d, nil
	}
	found, err := oidc.NewProvider(ctx, p.cfg.Issuer)
	if mismatch, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return nil, fmt.Errorf("oidc-issuer is %q, but the provider calls itself %q: they must be equal",
			p.cfg.Issuer, mismatch.Discovered)
	}
	var offers struct {
		Scopes  []string `json:"scopes_supported"`
		Methods []string `json:"token_endpoint_auth_methods_supported"`
	}
	if err == nil {
		err = found.Claims(&offers)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not available; existing logins and tokens still work: %w", p.Name(), err)
	}
	d := &discovery{
		Provider: found,
		at:       time.Now(),
		styles:   authStyles(p.cfg.ClientSecret, offers.Methods),
		oauth: &oauth2.Config{
			ClientID:     p.cfg.ClientID,
			ClientSecret: p.cfg.ClientSecret,
			RedirectURL:  p.cfg.Callback,
			Endpoint:     found.Endpoint(),
			Scopes:       p.scopes(offers.Scopes),
		},
	}
	p.latest.Store(d)
	return d, nil
}

// scopes returns those to ask for, given the ones that the provider lists.
func (p *Provider) scopes(listed []string) []string {
	switch {
	case slices.Contains(p.cfg.Scopes, oidc.ScopeOpenID):
		return p.cfg.Scopes
	case len(p.cfg.Scopes) > 0:
		return append([]string{oidc.ScopeOpenID}, p.cfg.Scopes...)
	case slices.Contains(listed, "groups"): // others refuse a login that asks for it
		return []string{oidc.ScopeOpenID, "profile", "email", "groups"}
	}
	return []string{oidc.ScopeOpenID, "profile", "email"}
}

// describe formats an error of OAuth 2.0.
func describe(code, description string) string {
	return fmt.Sprintf("%s (%s)", cmp.Or(description, "no reason given"), code)
}

// presentable returns an error as one short line, without the client secret, which a provider may quote.
func (p *Provider) presentable(err error) error {
	if err == nil {
		return nil
	}
	line := err.Error()
	if secret := p.cfg.ClientSecret; secret != "" {
		line = strings.NewReplacer(secret, "***", url.QueryEscape(secret), "***").Replace(line)
	}
	return errors.New(text.Shorten(strings.Join(strings.Fields(line), " "), maxError))
}
