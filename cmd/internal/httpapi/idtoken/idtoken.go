// Package idtoken verifies the ID tokens that CI systems issue to their runs. Whether an issuer is trusted, and what a
// run may do, is decided elsewhere.
package idtoken

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	// maxToken is several times the size of GitHub's and GitLab's tokens, in bytes.
	maxToken = 16 << 10

	// maxSkew is how far the clocks of an issuer and a member may differ.
	maxSkew = time.Minute

	// maxShown shortens claims and errors that are quoted, in bytes.
	maxShown = 200
)

// Token is an ID token. Until [Verifier.Verify] has accepted it, it is only what a stranger claims.
type Token struct {
	access.IDToken
	raw         string
	from, until time.Time
}

// Parse decodes a token without verifying it. The error has code Invalid, and does not quote the token.
func Parse(raw string) (Token, error) {
	t := Token{raw: strings.TrimSpace(raw), IDToken: access.IDToken{Claims: map[string]string{}}}
	invalid := check.Invalidf(
		"id_token: expected a JWT of at most %d bytes with the claims iss, aud and exp, as a CI system issues it",
		maxToken,
	)
	parts := strings.Split(t.raw, ".")
	if len(parts) != 3 || len(t.raw) > maxToken {
		return t, invalid
	}
	var claims map[string]any
	payload := json.NewDecoder(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(parts[1])))
	payload.UseNumber()
	if payload.Decode(&claims) != nil {
		return t, invalid
	}
	for name, value := range claims {
		switch value.(type) {
		case string, json.Number, bool:
			t.Claims[name] = fmt.Sprint(value)
		}
	}
	audiences, several := claims["aud"].([]any)
	if !several {
		audiences = []any{claims["aud"]}
	}
	for _, audience := range audiences {
		if audience, ok := audience.(string); ok {
			t.Audiences = append(t.Audiences, audience)
		}
	}
	t.Issuer = t.Claims["iss"]
	t.from = timeOf(cmp.Or(t.Claims["nbf"], t.Claims["iat"]))
	t.until = timeOf(t.Claims["exp"])
	if t.Issuer == "" || t.Audiences == nil || t.until.IsZero() {
		return t, invalid
	}
	return t, nil
}

// timeOf converts seconds since 1970. The result is zero if they are no number.
func timeOf(seconds string) time.Time {
	n, err := json.Number(seconds).Float64()
	if err != nil {
		return time.Time{}
	}
	return time.Unix(int64(n), 0)
}

// Show returns a claim as one short line, or "" if the token lacks it.
func (t Token) Show(claim string) string { return shown(t.Claims[claim]) }

// Run names the repository and the branch or tag of the run, as in acme/shop@refs/heads/main.
func (t Token) Run() string {
	run := cmp.Or(t.Show("repository"), t.Show("project_path"), t.Show("sub"))
	if ref := cmp.Or(t.Show("ref_path"), t.Show("ref")); ref != "" {
		run += "@" + ref
	}
	return run
}

// Addressing says who has issued the token, and for whom.
func (t Token) Addressing() string {
	return fmt.Sprintf("the issuer %q and the audience %q", shown(t.Issuer), shown(strings.Join(t.Audiences, ", ")))
}

func shown(s string) string {
	return text.Shorten(
		strings.Join(strings.FieldsFunc(s, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " "),
		maxShown,
	)
}

// Verifier verifies tokens with the keys that their issuers publish. It is safe for concurrent use.
type Verifier struct{ client *http.Client }

// NewVerifier returns a verifier. It trusts the system's CAs, and uses HTTPS_PROXY.
func NewVerifier(sockets network.Network) *Verifier {
	return &Verifier{&http.Client{Transport: &documents{
		transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment,
			DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				return sockets.Dial(ctx, address)
			},
			DisableKeepAlives: true, // a Verifier then has nothing to close
		},
	}}}
}

// Verify checks that a token is signed by its issuer, and valid now. It connects to that issuer, so the caller must
// have found it among the trusted ones. The error has code Unavailable if the keys cannot be fetched,
// and otherwise Forbidden.
func (v *Verifier) Verify(ctx context.Context, t Token) error {
	if now := time.Now(); now.Before(t.from.Add(-maxSkew)) || now.After(t.until.Add(maxSkew)) {
		utc := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
		return check.Errorf(check.Forbidden, "the ID token is valid from %s to %s, but this member's clock shows %s",
			utc(t.from), utc(t.until), utc(now))
	}
	ctx = oidc.ClientContext(ctx, v.client)
	issuer, err := oidc.NewProvider(ctx, t.Issuer)
	if mismatch, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return check.Errorf(check.Forbidden, "the issuer %s calls itself %q: they must be equal",
			t.Issuer, shown(mismatch.Discovered))
	}
	if err == nil {
		err = v.fetchKeys(ctx, issuer)
	}
	if err != nil {
		return check.Errorf(check.Unavailable, "this member cannot fetch the keys of %s: %s",
			t.Issuer, shown(err.Error()))
	}
	if _, err := issuer.Verifier(&oidc.Config{
		SkipClientIDCheck: true,
		SkipExpiryCheck:   true,
	}).Verify(ctx, t.raw); err != nil {
		return check.Errorf(check.Forbidden, "the ID token is not signed by %s: %s", t.Issuer, shown(err.Error()))
	}
	return nil
}

// fetchKeys fetches an issuer's keys ahead of the library, whose errors do not tell an outage from a wrong signature.
func (v *Verifier) fetchKeys(ctx context.Context, issuer *oidc.Provider) error {
	var published struct {
		Keys string `json:"jwks_uri"`
	}
	if err := issuer.Claims(&published); err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, published.Keys, nil)
	if err != nil {
		return err
	}
	response, err := v.client.Do(r)
	if err != nil {
		return err
	}
	return response.Body.Close()
}
