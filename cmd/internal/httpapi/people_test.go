package httpapi_test

import (
	"fmt"
	"net/http/cookiejar"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	sso "github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login/logintest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

const byAdmin = "Authorization: Bearer of the admin"

func TestALoginWithManyGroupsKeepsThoseWithRoles(t *testing.T) {
	o := newOffice(t)
	var groups []string
	for i := range 600 {
		groups = append(groups, fmt.Sprintf("CN=project-%03d,OU=Groups,OU=Engineering,DC=corp,DC=example,DC=com", i))
	}
	o.a.ask("PUT", "/v1/scopes/web", `{"scope": "web", "run_as": ["any"], "run": ["group:Web@example.com"]}`, byAdmin).
		want(200, "")
	o.logIn(logintest.Member("dev@example.com", append(groups, "shop-devs", "web@example.com")...), `{}`)
	o.browse(o.a, "GET", "/v1/session", "").want(200, `"role":"write"`).want(200, `"role":"run"`)

	o.a.ask(
		"PUT",
		"/v1/scopes/web",
		`{"scope": "web", "run_as": ["any"], "run": ["`+strings.Join(groups, `","`)+`"]}`,
		byAdmin,
	).want(200, "")
	o.jar, _ = cookiejar.New(nil)
	o.logIn(logintest.Member("dev@example.com", groups...), `{}`)
	o.browse(o.a, "GET", "/v1/login", "").want(200, "is in 600 groups that have roles")
}

func TestARevokedProxyVouchesForNobody(t *testing.T) {
	o := newOffice(t)
	created := as[api.Token](
		o.a.ask("POST", "/v1/tokens", `{"name": "gate", "role": "proxy", "scope": "*"}`, byAdmin).want(201, ""),
	)
	through := func(token string) []string {
		return []string{"Authorization: Bearer " + token, "Remote-User: dev", "Remote-Groups: shop-devs"}
	}
	// The worker remembers the token.
	o.b.ask("PUT", "/v1/jobs/cart", jobJSON("cart", "true"), through(created.Token)...).want(201, "")
	onServer := o.a.listen("/v1/events", through(created.Token)...)
	onWorker := o.b.listen("/v1/events", through(created.Token)...)
	o.a.ask("DELETE", "/v1/tokens/"+created.ID, "", byAdmin).want(200, "")
	if r := o.b.ask("POST", "/v1/jobs/cart/run", "", through(created.Token)...); r.status != 401 && r.status != 403 {
		t.Errorf("a write gets %d", r.status)
	}
	o.a.ends(onServer)
	o.b.ends(onWorker)

	events := o.b.listen("/v1/events", through("of the proxy")...)
	o.b.api.Auth.SetTokens(tokens(t, auth.TokenLine("admin", "admin", "of the admin")))
	o.b.ends(events)
}

func TestOnlyTheConfigurationSaysWhichHeadersCount(t *testing.T) {
	const proxy = "Authorization: Bearer of the proxy"
	idToken := "Remote-Id-Token: Bearer " + logintest.Member("fan@example.com", "fans,platform").IDToken()
	for identity, want := range map[string]string{
		"":                      `"name":"dev"`,
		httpapi.IdentityHeaders: `"name":"dev"`,
		httpapi.IdentityIDToken: `"name":"fan@example.com"`,
	} {
		w := newWorld(t, func(o *httpapi.Options) {
			o.Tokens = tokens(t,
				auth.TokenLine("admin", "admin", "of the admin"),
				auth.TokenLine("proxy", "proxy", "of the proxy"),
			)
			o.Vouching = httpapi.Vouching{Identity: identity, Claims: sso.Config{GroupsClaim: "groups"}}
		})
		w.b.ask("GET", "/v1/session", "", proxy, idToken, "Remote-User: dev").want(200, want)
		warnings := fmt.Sprint(as[api.Status](w.b.ask("GET", "/v1/status", "", byAdmin)).Warnings)
		if strings.Count(warnings, "set proxy-identity") != map[string]int{"": 1}[identity] {
			t.Errorf("%q: %s", identity, warnings)
		}
		if identity == httpapi.IdentityIDToken {
			w.b.ask("GET", "/v1/session", "", proxy, "Remote-User: dev").
				want(401, "expected one header Remote-Id-Token")
		} else {
			w.b.ask("GET", "/v1/session", "", proxy, idToken).want(401, "only counts with proxy-identity: id-token")
		}
	}
}

func TestALogoutIsAPage(t *testing.T) {
	o := newOffice(t)
	for sent, want := range map[string]string{
		"/oauth2/sign_out":         "/oauth2/sign_out",
		"https://localhost/logout": "https://localhost/logout",
		"javascript:alert(1)":      "",
	} {
		s := as[api.Session](o.b.ask(
			"GET", "/v1/session", "", "Authorization: Bearer of the proxy", "Remote-User: dev", "Remote-Logout: "+sent,
		))
		if s.LogoutURL != want {
			t.Errorf("%s becomes %q", sent, s.LogoutURL)
		}
	}
}

func TestStatusNamesWhatGivesStrangersARole(t *testing.T) {
	w := newWorld(t, func(o *httpapi.Options) {
		o.Tokens = tokens(t, auth.TokenLine("admin", "admin", "of the admin"))
	})
	w.a.ask("PUT", "/v1/scopes/shop", `{"scope": "shop", "run_as": ["shop"], "admin": ["boss@example.com"]}`, byAdmin).
		want(200, "")
	w.b.api.Auth.SetProvider(sso.New(sso.Config{Issuer: "https://gitlab.com"}, networktest.NewMemory()), external, 0)
	got := w.b.ask("GET", "/v1/status", "", byAdmin).want(200, "member b: anyone can get an account at gitlab.com")
	if warnings := as[api.Status](got).Warnings; strings.Contains(fmt.Sprint(warnings), "@example.com") {
		t.Errorf("warnings: %q", warnings)
	}
}
