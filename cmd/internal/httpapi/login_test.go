package httpapi_test

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/oauth2-proxy/mockoidc"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	sso "github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login/logintest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

// external is the address of a load balancer in front of both members. Nothing connects to it.
const external = "https://localhost/orrery"

// office is a world with a provider, a scope, and a browser.
type office struct {
	*world
	provider *mockoidc.MockOIDC
	jar      *cookiejar.Jar
}

func newOffice(t *testing.T) *office {
	w := newWorld(t, func(o *httpapi.Options) {
		o.Key = []byte("shared by the members")
		for _, role := range []string{"admin", "proxy"} {
			token, _ := auth.ParseToken(auth.TokenLine(role, role, "of the "+role))
			o.Tokens = append(o.Tokens, token)
		}
	})
	o := &office{world: w, provider: logintest.Start(t)}
	o.jar, _ = cookiejar.New(nil)
	cfg := sso.Config{
		Issuer:       o.provider.Issuer(),
		ClientID:     o.provider.ClientID,
		ClientSecret: o.provider.ClientSecret,
		Callback:     external + "/v1/callback",
		GroupsClaim:  "groups",
	}
	for _, m := range []*member{w.a, w.b} {
		m.api.Auth.SetProvider(sso.New(cfg, network.System()), external+"/", time.Hour)
	}
	w.a.ask(
		"PUT",
		"/v1/scopes/shop",
		`{"scope": "shop", "run_as": ["any"], "write": ["shop-devs"], "read": ["Guest@example.com"]}`,
		"Authorization: Bearer of the admin",
	).want(200, "")
	return o
}

// browse sends a request of the browser through the load balancer to a member.
func (o *office) browse(m *member, method, path, body string, headers ...string) reply {
	o.t.Helper()
	seen, _ := url.Parse(external + path)
	r, _ := http.NewRequest(method, m.outer.URL+path, strings.NewReader(body))
	r.Host = seen.Host
	for _, cookie := range o.jar.Cookies(seen) {
		r.AddCookie(cookie)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	answer := m.send(r)
	o.jar.SetCookies(seen, (&http.Response{Header: answer.header}).Cookies())
	return answer
}

// begin begins a login on the server, and returns the path of the callback.
func (o *office) begin(account logintest.Account, start string) string {
	o.t.Helper()
	o.provider.QueueUser(account)
	response, err := noRedirects.Get(as[api.LoginStarted](o.browse(o.a, "POST", "/v1/login", start).want(200, "")).URL)
	if err != nil {
		o.t.Fatal(err)
	}
	response.Body.Close()
	return strings.TrimPrefix(response.Header.Get("Location"), external)
}

// logIn finishes a login on the agent, and returns where the browser is sent.
func (o *office) logIn(account logintest.Account, start string) string {
	o.t.Helper()
	return o.browse(o.b, "GET", o.begin(account, start), "").want(303, "").header.Get("Location")
}

var developer = logintest.Member("dev@example.com", "shop-devs", "other")

func TestALoginBeginsOnOneMemberAndCountsOnAll(t *testing.T) {
	o := newOffice(t)
	otherTab := o.begin(developer, `{}`)
	back := o.browse(o.b, "GET", o.begin(developer, `{"return": "?scope=shop#/jobs"}`), "").want(303, "")
	if next := back.header.Get("Location"); next != external+"/ui/?scope=shop#/jobs" {
		t.Errorf("the browser is sent to %s", next)
	}
	cookies := fmt.Sprint(back.header.Values("Set-Cookie"))
	if !strings.Contains(cookies, "Max-Age=3600; HttpOnly; Secure; SameSite=Strict") {
		t.Errorf("the cookies are %s", cookies)
	}
	for _, m := range []*member{o.a, o.b} {
		s := as[api.Session](o.browse(m, "GET", "/v1/session", "").want(200, ""))
		got := fmt.Sprint(s.Name, " ", s.Way, s.Roles)
		if got != "dev@example.com login[{shop write shop-devs}]" || time.Until(s.ExpiresAt) > time.Hour {
			t.Errorf("%s: %s until %v", m.name, got, s.ExpiresAt)
		}
	}
	o.browse(
		o.b,
		"PUT",
		"/v1/jobs/cart",
		jobJSON("cart", "true"),
		"Sec-Fetch-Site: cross-site",
	).want(
		403,
		"another origin",
	)
	o.browse(o.b, "PUT", "/v1/jobs/cart", jobJSON("cart", "true")).want(201, "shop")

	session, _ := url.Parse(external + "/v1/session")
	copied := o.jar.Cookies(session)
	o.browse(o.b, "DELETE", "/v1/session", "").want(204, "")
	o.jar.SetCookies(session, copied)
	o.browse(o.a, "GET", "/v1/jobs", "").want(401, "log in again")
	o.browse(o.b, "GET", "/v1/jobs", "").want(401, "log in again")

	o.browse(o.a, "GET", otherTab, "").want(303, "")
	o.provider.Server.Close()
	o.browse(o.a, "GET", "/v1/jobs", "").want(200, "cart")
}

func TestARefusedLoginIsExplainedOnce(t *testing.T) {
	o := newOffice(t)
	refused := func(why string) {
		t.Helper()
		o.browse(o.a, "GET", "/v1/session", "").want(401, "")
		for _, want := range []string{why, ""} {
			got := as[api.Provider](o.browse(o.a, "GET", "/v1/login", "")).Refused
			if !strings.Contains(got, want) || (want == "" && got != "") {
				t.Errorf("refused with %q, want %q", got, want)
			}
		}
	}
	o.logIn(logintest.Account{
		Token: map[string]any{"email": "guest@example.com", "preferred_username": "guest@example.com"},
	}, `{}`)
	refused("does not mark the address guest@example.com as verified: verify it there; the provider reports no verified address, and no groups")

	somebodyElses := o.begin(developer, `{}`)
	o.jar, _ = cookiejar.New(nil)
	o.browse(o.b, "GET", somebodyElses, "").want(303, "")
	refused("begun in another browser")

	o.logIn(logintest.Member("guest@example.com"), `{}`)
	o.browse(o.a, "GET", "/v1/session", "").want(200, `"role":"read"`)
}

func TestALoginOnlyLeadsToTheWebInterface(t *testing.T) {
	o := newOffice(t)
	for _, place := range []string{
		"//example.com", "https://example.com", "../v1/jobs", "#/a\nb: c", "#" + strings.Repeat("x", 5000),
	} {
		if next := o.logIn(developer, fmt.Sprintf(`{"return": %q}`, place)); next != external+"/ui/" {
			t.Errorf("%.30q leads to %.60s", place, next)
		}
	}
	o.browse(o.a, "POST", "/v1/login", `{}`, "Sec-Fetch-Site: cross-site").want(403, "another origin")
	o.browse(o.a, "POST", "/v1/login", `{"challenge": "cut-off"}`).want(400, "the link is damaged")
	o.browse(o.a, "POST", "/v1/login", `{"port": 70000}`).want(400, "the link is damaged")
}

func TestACommandNeedsBothHalves(t *testing.T) {
	o, own := newOffice(t), sso.NewHalf()
	challenge := sso.Challenge(own)
	for port, prefix := range map[int]string{0: external + "/ui/#/login?code=", 4711: "http://127.0.0.1:4711/?code="} {
		other, ok := strings.CutPrefix(
			o.logIn(developer, fmt.Sprintf(`{"challenge": %q, "port": %d}`, challenge, port)), prefix,
		)
		if !ok {
			t.Fatalf("the browser is sent to %s", other)
		}
		o.browse(o.a, "GET", "/v1/session", "").want(401, "") // only the command is logged in
		for _, seen := range []string{other, challenge + "." + other, sso.Join(challenge, other), sso.Join(own, "")} {
			o.a.ask("GET", "/v1/session", "", "Authorization: Bearer "+seen).want(401, "")
		}
		token := "Authorization: Bearer " + sso.Join(own, other)
		o.b.ask("GET", "/v1/session", "", token).want(200, "dev@example.com")
		o.b.ask("DELETE", "/v1/session", "", token).want(204, "")
		o.a.ask("GET", "/v1/session", "", token).want(401, "")
	}
}

func TestOneAddressCannotFloodTheProvider(t *testing.T) {
	o := newOffice(t)
	eventually(t, "logins are limited", func() bool {
		return o.a.ask("GET", "/v1/callback", "").status == http.StatusTooManyRequests
	})
}

func TestAProxyVouchesForPeople(t *testing.T) {
	o := newOffice(t)
	const proxy, user, groups = "Authorization: Bearer of the proxy", "Remote-User: dev", "Remote-Groups: other, shop-devs"
	o.b.ask("PUT", "/v1/jobs/cart", jobJSON("cart", "true"), proxy, user, groups).want(201, "shop")
	o.b.ask("POST", "/v1/jobs/cart/run", "", proxy, "Remote-User: guest@example.com").want(403, "read in shop")
	o.b.ask("GET", "/v1/jobs", "", proxy, "Remote-User: shop-devs").want(403, "no role")
	o.b.ask("GET", "/v1/snapshot", "", proxy, user, groups).want(403, "")
	o.b.ask("POST", "/v1/jobs/cart/run", "", proxy, user, groups, "Sec-Fetch-Site: cross-site").
		want(403, "another origin")

	o.b.ask("GET", "/v1/jobs", "", proxy).want(401, "expected one header Remote-User")
	o.b.ask("GET", "/v1/jobs", "", proxy, "Remote-User: forged", user).want(401, "expected one header Remote-User")
	o.b.ask("GET", "/v1/jobs", "", user, groups).want(401, "no token")
	o.b.ask("GET", "/v1/session", "", "Authorization: Bearer of the admin", user, groups).want(200, `"name":"admin"`)

	rows := as[[]api.AuditRow](o.a.ask("GET", "/v1/audit?job=cart", "", "Authorization: Bearer of the admin"))
	if len(rows) != 1 || rows[0].Who != "dev" || rows[0].Way != "proxy" {
		t.Errorf("the audit log has %+v", rows)
	}
}
