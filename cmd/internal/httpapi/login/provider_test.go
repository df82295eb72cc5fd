package login

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/oauth2-proxy/mockoidc"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login/logintest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

func TestOnlyAVerifiedAddressIsAName(t *testing.T) {
	p, names := &Provider{}, map[string]bool{"boss@example.com": true}
	for _, c := range []claims{
		{"iss": "a", "sub": "1", "preferred_username": "boss@example.com"},
		{"iss": "a", "sub": "2", "preferred_username": "boss@example.com"},
		{"iss": "b", "sub": "1", "preferred_username": "boss@example.com"},
		{"iss": "a", "sub": "boss@example.com"},
		{"iss": "a", "sub": "3", "preferred_username": "boss@example.com" + strings.Repeat(" ", 500)},
	} {
		person, err := p.personOf(c)
		if err != nil || names[person.Name] || len(person.Name) > 100 || person.ID != c.text("iss")+"#"+c.text("sub") {
			t.Errorf("%.80v is %+v, %v", c, person, err)
		}
		names[person.Name] = true
	}
}

func TestGapsHaveACure(t *testing.T) {
	unverified := claims{"email": "dev@example.com", "email_verified": false, "groups": "a"}
	for name, c := range map[string]struct {
		cfg    Config
		claims claims
		want   string
	}{
		"Keycloak's roles": {Config{GroupsClaim: "realm_access.roles"}, claims{}, `turn on "Add to ID token"`},
		"no groups": {
			Config{GroupsClaim: "groups"},
			claims{},
			`no claim "groups": add it to the ID token there, or check oidc-groups and oidc-scopes`,
		},
		"an empty list is no gap": {Config{GroupsClaim: "groups"}, claims{"groups": []any{}}, "[] <nil>"},
		"Google has none":         {Config{GroupsClaim: "groups", Issuer: google}, claims{}, "[] <nil>"},
		"authentik": {
			Config{GroupsClaim: "groups", Issuer: "https://sso.example.com/application/o/orrery/"},
			unverified,
			"[authentik does not mark the address dev@example.com as verified: by default",
		},
		"with a domain": {
			Config{Issuer: "https://sso.example.com/application/o/orrery/", Domain: "example.com"},
			unverified,
			"of example.com: authentik does not mark",
		},
	} {
		t.Run(name, func(t *testing.T) {
			person, err := (&Provider{cfg: c.cfg}).personOf(c.claims)
			want(t, fmt.Sprint(person.Gaps, err), c.want)
		})
	}
}

func TestScopes(t *testing.T) {
	cfg, f := configOf(logintest.Start(t)), NewFlow()
	for scopes, asked := range map[string]string{
		"profile email": "openid+profile+email",
		"email openid":  "email+openid",
	} {
		cfg.Scopes = strings.Fields(scopes)
		want(t, fmt.Sprint(New(cfg, network.System()).Begin(t.Context(), f)), "&scope="+asked+"&")
	}
	refusal := url.Values{
		"state":             {f.State()},
		"error":             {"invalid_scope"},
		"error_description": {"Invalid scopes: openid profile email groups"},
	}
	want(t,
		outcome(New(cfg, network.System()).Finish(t.Context(), f, refusal)),
		"groups (invalid_scope): allow the application these scopes there, or set oidc-scopes",
	)
}

func TestTheFirstErrorOfTheTokenEndpointIsKept(t *testing.T) {
	for first, result := range map[string]string{
		"invalid_grant":       "did not confirm the login: first (invalid_grant).",
		"server_error":        "did not confirm the login: first (server_error); on a second try: second (invalid_grant).",
		"unauthorized_client": "first (unauthorized_client); on a second try: second (invalid_grant): check oidc-client-id and oidc-client-secret.",
	} {
		m, f := logintest.Start(t), NewFlow()
		p := New(configOf(m), network.System())
		back := visit(t, p, f)
		m.QueueError(&mockoidc.ServerError{Code: http.StatusBadRequest, Error: first, Description: "first"})
		m.QueueError(&mockoidc.ServerError{Code: http.StatusBadRequest, Error: "invalid_grant", Description: "second"})
		want(t, outcome(p.Finish(t.Context(), f, back))+".", result)
	}
}

func TestOtherAudiencesNeedAParty(t *testing.T) {
	m := logintest.Start(t)
	for party, result := range map[string]string{"": `["other"], and has no claim azp`, m.ClientID: "<> [a]"} {
		m.QueueUser(logintest.Account{Token: object{"aud": []string{m.ClientID, "other"}, "azp": party, "groups": "a"}})
		want(t, logIn(t, New(configOf(m), network.System())), result)
	}
}

func TestTrustedAudiencesNeedNoParty(t *testing.T) {
	m := logintest.Start(t)
	cfg := configOf(m)
	cfg.Audiences = []string{"project", "api"}
	for result, token := range map[string]object{
		"<> [a]": {"aud": []string{"api", m.ClientID, "project"}},
		`["API"], and has no claim azp that says to which it was issued: add them to oidc-trusted-audiences`: {
			"aud": []string{m.ClientID, "project", "API"},
		},
		"expected audience":               {"aud": []string{"api", "project"}},
		`issued to the application "api"`: {"aud": []string{m.ClientID, "api"}, "azp": "api"},
	} {
		token["groups"] = "a"
		m.QueueUser(logintest.Account{Token: token})
		want(t, logIn(t, New(cfg, network.System())), result)
	}
}

func TestAProviderThatIsOpenToAllIsNamed(t *testing.T) {
	want(t, (&Provider{cfg: Config{Issuer: "https://GitLab.com"}}).Warning(), "anyone can get an account at GitLab.com")
	for _, cfg := range []Config{
		{Issuer: "https://gitlab.com", Domain: "example.com"},
		{Issuer: "https://gitlab.example.com"},
	} {
		if warning := (&Provider{cfg: cfg}).Warning(); warning != "" {
			t.Errorf("%s: %s", cfg.Issuer, warning)
		}
	}
}

func TestVouched(t *testing.T) {
	cfg := Config{GroupsClaim: "groups", Domain: "example.com"}
	for payload, result := range map[string]string{
		`{"iss": "i", "sub": "1", "email": "dev@example.com", "email_verified": true, "groups": ["a,b"], "exp": 1}`: "<dev@example.com> [a,b]",
		`{"iss": "i", "sub": "1", "email": "dev@example.com"}`:                                                      "is not a verified account",
		`{"iss": "i"}`: "expected an ID token", `null`: "expected an ID token", `[`: "expected an ID token",
	} {
		want(t, outcome(Vouched(cfg, "e30."+base64.RawURLEncoding.EncodeToString([]byte(payload))+".x")), result)
	}
}
