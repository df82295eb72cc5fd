package login

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oauth2-proxy/mockoidc"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login/logintest"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

type object = map[string]any

func configOf(m *mockoidc.MockOIDC) Config {
	return Config{
		Issuer:       m.Issuer(),
		ClientID:     m.ClientID,
		ClientSecret: m.ClientSecret,
		Callback:     "http://127.0.0.1/v1/callback",
		GroupsClaim:  "groups",
	}
}

// visit plays the browser, and returns the query with which the provider sends it back.
func visit(t *testing.T, p *Provider, f Flow) url.Values {
	t.Helper()
	address, err := p.Begin(t.Context(), f)
	if err != nil {
		t.Fatal(err)
	}
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	response, err := p.client.Transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	back, err := response.Location()
	if err != nil {
		t.Fatalf("%s: %v", response.Status, err)
	}
	return back.Query()
}

func logIn(t *testing.T, p *Provider) string {
	t.Helper()
	f := NewFlow()
	return outcome(p.Finish(t.Context(), f, visit(t, p, f)))
}

// accountTag matches the tag in a name, which depends on the provider's port.
var accountTag = regexp.MustCompile(` \(account [0-9a-f]{8}\)`)

func outcome(p Person, err error) string {
	if err != nil {
		return accountTag.ReplaceAllString("refused: "+err.Error(), "")
	}
	return accountTag.ReplaceAllString(fmt.Sprintf("%s <%s> %v", p.Name, p.Address, p.Groups), "")
}

func want(t *testing.T, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("got %q, want %q in it", got, part)
	}
}

func TestClaims(t *testing.T) {
	m := logintest.Start(t)
	link := object{
		"_claim_names":   object{"groups": "src1"},
		"_claim_sources": object{"src1": object{"endpoint": "http://127.0.0.1:1/groups"}},
	}
	for name, c := range map[string]struct {
		token, info   object
		claim, domain string
		want          string
	}{
		"Keycloak and Dex": {
			token: object{"email": "Dev@Example.com", "email_verified": true, "groups": []string{"/b", "acme:a", "/b"}},
			want:  "dev@example.com <dev@example.com> [/b acme:a]",
		},
		"Keycloak's realm roles": {
			token: object{"realm_access": object{"roles": []string{"a"}}},
			claim: "realm_access.roles",
			want:  "id-1 <> [a]",
		},
		"Okta has them in userinfo": {
			info: object{"email": "dev@example.com", "email_verified": true, "groups": []string{"a"}},
			want: "dev@example.com <dev@example.com> [a]",
		},
		"Entra ID verifies no address": {
			token: object{"email": "boss@example.com", "preferred_username": "dev", "roles": []string{"a"}},
			claim: "roles",
			want:  "dev <> [a]",
		},
		"Entra ID above 200 groups": {
			token: link,
			want:  "refused: id-1 is in too many groups for 127.0.0.1 to list them: assign app roles to the groups, and set oidc-groups: roles",
		},
		"which does not matter with roles": {token: link, claim: "roles", want: "id-1 <> []"},
		"Entra ID's short form of that":    {token: object{"hasgroups": true}, want: "too many groups"},
		"a name with dots": {
			token: object{"https://example.com/groups": "a"},
			claim: "https://example.com/groups",
			want:  "[a]",
		},
		"a client's id with dots": {
			token: object{"resource_access": object{"orrery": object{}, "orrery.example.com": object{"roles": "a"}}},
			claim: "resource_access.orrery.example.com.roles",
			want:  "[a]",
		},
		"whose roles are in userinfo": {
			token: object{"resource_access": object{"other": 1}},
			info:  object{"resource_access": object{"c": object{"roles": "a"}}},
			claim: "resource_access.c.roles",
			want:  "[a]",
		},
		"groups as keys": {token: object{"groups": object{"b": 1, "a": 2}}, want: "[a b]"},
		"groups that are no names": {
			token: object{"groups": []int{7}},
			want:  `refused: the claim "groups" contains 7`,
		},
		"groups that are no list": {
			token: object{"groups": true},
			want:  `refused: the claim "groups" is true`,
		},
		"verified as a string": {
			token: object{"email": "dev@example.com", "email_verified": "true"},
			want:  "<dev@example.com>",
		},
		"the token's groups win": {
			token: object{"groups": []string{"a"}},
			info:  object{"groups": []string{"b"}},
			want:  "[a]",
		},
		"userinfo verifies only its address": {
			token: object{"email": "boss@example.com"},
			info:  object{"email_verified": true},
			want:  "id-1 <> []",
		},
		"the token verifies only its address": {
			token: object{"email_verified": true},
			info:  object{"email": "boss@example.com"},
			want:  "id-1 <> []",
		},
		"userinfo about somebody else": {
			info: object{"sub": "id-2", "groups": []string{"a"}},
			want: "refused: the userinfo of 127.0.0.1 describes another person",
		},
		"in the domain": {
			token:  logintest.Member("dev@example.com").Token,
			domain: "Example.com",
			want:   "<dev@example.com>",
		},
		"in a domain that ends alike": {
			token:  logintest.Member("dev@notexample.com").Token,
			domain: "example.com",
			want:   "refused: dev@notexample.com is not a verified account of example.com",
		},
		"in the domain, but unverified": {
			token:  object{"email": "dev@example.com", "email_verified": false},
			domain: "example.com",
			want:   "refused: id-1 is not a verified",
		},
		"a token of another login": {
			token: object{"nonce": "other"},
			want:  "refused: the ID token of 127.0.0.1: it belongs to another login",
		},
		"a token for another application": {token: object{"aud": "other"}, want: "expected audience"},
		"a token of another application": {
			token: object{"azp": "other"},
			want:  `issued to the application "other"`,
		},
		"a token of another issuer": {
			token: object{"iss": "https://example.com"},
			want:  "different provider",
		},
		"a token about nobody":    {token: object{"sub": ""}, want: "sub is missing"},
		"a token that never ends": {token: object{"exp": 0}, want: "it is valid from"},
		"a token that is valid in an hour": {
			token: object{"nbf": time.Now().Add(time.Hour).Unix()},
			want:  "it is valid from",
		},
		"a response larger than any real one": {
			token: object{"groups": strings.Repeat("a", maxResponse)},
			want:  "refused: 127.0.0.1 did not confirm the login",
		},
		"a userinfo larger than any real one": {
			info: object{"groups": strings.Repeat("a", maxResponse)},
			want: "refused: ask 127.0.0.1 for the groups",
		},
		"which is not needed if it has groups": {
			token: object{"groups": "a"},
			info:  object{"x": strings.Repeat("a", maxResponse)},
			want:  "id-1 <> [a]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := configOf(m)
			cfg.Domain = c.domain
			if c.claim != "" {
				cfg.GroupsClaim = c.claim
			}
			m.QueueUser(logintest.Account{Token: c.token, Info: c.info})
			want(t, logIn(t, New(cfg, network.System())), c.want)
		})
	}
}

func TestAtGoogleOnlyTheHostedDomainCounts(t *testing.T) {
	p := &Provider{cfg: Config{Issuer: google, Domain: "example.com"}}
	private := claims{"email": "former@example.com", "email_verified": true}
	want(t, outcome(p.personOf(private)), "refused: former@example.com is not a verified account of example.com")
	want(t,
		outcome(p.personOf(claims{"email": "dev@example.org", "email_verified": true, "hd": "example.com"})),
		"dev@example.org <dev@example.org> []",
	)
}

func TestAnotherMemberFinishesTheLoginOnce(t *testing.T) {
	m := logintest.Start(t)
	first := New(configOf(m), network.System())
	second := New(configOf(m), network.System())
	f := NewFlow()
	m.QueueUser(logintest.Member("dev@example.com", "a"))
	back := visit(t, first, f)
	want(t,
		outcome(second.Finish(t.Context(), NewFlow(), back)),
		"refused: this login has expired, or was begun in another browser",
	)
	want(t,
		outcome(second.Finish(t.Context(), "", url.Values{"state": {Flow("").State()}})),
		"refused: this login has expired",
	)
	want(t, outcome(second.Finish(t.Context(), f, back)), "<dev@example.com> [a]")
	want(t, outcome(second.Finish(t.Context(), f, back)), "(invalid_grant)")
}

func TestACodeIsUselessInAnotherFlow(t *testing.T) {
	p, other := New(configOf(logintest.Start(t)), network.System()), NewFlow()
	back := visit(t, p, NewFlow())
	back.Set("state", other.State())
	want(t, outcome(p.Finish(t.Context(), other, back)), "Invalid code verifier")
}

func TestRefusalsOfTheProvider(t *testing.T) {
	cfg, f := configOf(logintest.Start(t)), NewFlow()
	cfg.ClientSecret = "outdated/secret"
	p := New(cfg, network.System())
	want(t, logIn(t, p), "Invalid client secret: *** (invalid_client): check oidc-client-id and oidc-client-secret")
	denied := url.Values{"state": {f.State()}, "error": {"access_denied"}, "error_description": {"not\nassigned"}}
	want(t, outcome(p.Finish(t.Context(), f, denied)), "127.0.0.1 refused the login: not assigned (access_denied)")
}

func TestClocksMayDifferByAMinute(t *testing.T) {
	for ahead, result := range map[time.Duration]string{
		30 * time.Second: "<dev@example.com>", 2 * time.Minute: "but this member's clock shows 20",
		// Its tokens last ten minutes.
		-10*time.Minute - 30*time.Second: "<dev@example.com>", -12 * time.Minute: "synchronize the clocks",
	} {
		m := logintest.Start(t)
		m.FastForward(ahead)
		m.QueueUser(logintest.Member("dev@example.com", "a"))
		want(t, logIn(t, New(configOf(m), network.System())), result)
	}
}

func TestANewSigningKeyIsFetched(t *testing.T) {
	m := logintest.Start(t)
	p := New(configOf(m), network.System())
	want(t, logIn(t, p), "[design engineering]")
	key, err := mockoidc.RandomKeypair(2048)
	if err != nil {
		t.Fatal(err)
	}
	m.Keypair = key
	want(t, logIn(t, p), "[design engineering]")

	published := *key.PublicKey
	published.E = 3
	key.PublicKey = &published
	key.Kid = "another"
	want(t, logIn(t, p), "failed to verify signature")
}

func TestAProviderThatWasAwayIsAskedAgain(t *testing.T) {
	m := logintest.Start(t)
	p := New(configOf(m), network.System())
	m.QueueError(&mockoidc.ServerError{Code: http.StatusBadGateway, Description: strings.Repeat("long ", 1000)})
	_, err := p.Begin(t.Context(), NewFlow())
	want(t, fmt.Sprint(err), "127.0.0.1 is not available; existing logins and tokens still work: 502")
	if len(fmt.Sprint(err)) > maxError+len("…") {
		t.Errorf("the error has %d bytes", len(err.Error()))
	}
	f := NewFlow()
	back := visit(t, p, f)
	m.Server.Close()
	want(t, outcome(p.Finish(t.Context(), f, back)), "refused: 127.0.0.1 did not confirm the login")
}

func TestDiscovery(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w,
			`{"issuer": "https://%s", "authorization_endpoint": "https://%[1]s/auth", "scopes_supported": ["openid"]}`,
			r.Host,
		)
	}))
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	begin := func(cfg Config) string {
		return fmt.Sprint(New(cfg, network.System()).Begin(t.Context(), NewFlow()))
	}
	want(t, begin(Config{Issuer: server.URL, Roots: roots}), "&scope=openid+profile+email&") // no groups
	want(t, begin(Config{Issuer: server.URL}), "unknown authority")
	want(t,
		begin(Config{Issuer: server.URL + "/", Roots: roots}),
		fmt.Sprintf("but the provider calls itself %q", server.URL),
	)
	want(t, begin(configOf(logintest.Start(t))), "&scope=openid+profile+email+groups&")
}

func TestIssuers(t *testing.T) {
	for issuer, result := range map[string]string{
		"https://sso.example.com/realms/staff":                     "Keycloak",
		"https://acme.okta.com":                                    "Okta",
		"https://login.microsoftonline.com/0000-1111/v2.0":         "Microsoft",
		"http://localhost:5556/dex":                                "localhost",
		"https://login.microsoftonline.com/Common/v2.0":            "anyone with a Microsoft account",
		"https://accounts.google.com":                              "set oidc-domain",
		"http://sso.example.com":                                   "expected https://",
		"sso.example.com":                                          "expected a URL",
		"https://sso.example.com/.well-known/openid-configuration": "without /.well-known",
	} {
		got := (&Provider{cfg: Config{Issuer: issuer}}).Name()
		if err := CheckIssuer(issuer, ""); err != nil {
			got = err.Error()
		}
		want(t, got, result)
	}
}
