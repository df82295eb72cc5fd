package orrerytest

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/oauth2-proxy/mockoidc"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login/logintest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// staffed is a session with a server and a worker, and scopes that give roles to people. Its own commands go to the
// server, with the token admin.
type staffed struct {
	session
	server, worker string // URLs without a token
}

func newStaffed(t *testing.T, settings map[string]any) staffed {
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]any{"api-token": []string{auth.TokenLine("admin", "admin", "admin")}, "ui": true}
	maps.Copy(all, settings)
	cluster, err := live.New(live.Options{Programs: programs, Servers: 1, Agents: 1, Direct: true, Settings: all})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	s := staffed{session{t, "", t.TempDir()}, cluster.Members()[0].URL(), cluster.Members()[1].URL()}
	s.session = s.as(s.server, "admin")
	s.until("health")
	s.apply(`
- {scope: "*", admin: [platform, boss@example.com]}
- {scope: shop, run_as: [any], admin: [shop-leads], write: [shop-devs, "group:devs@example.com"], read: [staff]}
- {name: cart, scope: shop, schedule: "@manually", executor: shell, executor_config: {command: "true"}}`)
	s.as(s.worker, "admin").until("scope list", "shop")
	return s
}

// as returns a session that sends a token to a URL.
func (s staffed) as(url, token string) session {
	return session{s.T, strings.Replace(url, "://", "://x:"+token+"@", 1), s.dir}
}

// fetch sends a request without following a redirect, and returns the response with its body read.
func fetch(t *testing.T, client http.Client, method, url, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the caller looks at what has come
	return response, string(text)
}

// logIn plays the browser of orrery login, at the worker. It returns the command's session, or why it was refused.
func (s staffed) logIn(provider *mockoidc.MockOIDC, account logintest.Account) (_ session, refusal string) {
	s.Helper()
	var browser http.Client
	browser.Jar, _ = cookiejar.New(nil)
	provider.QueueUser(account)
	own := login.NewHalf()
	var started api.LoginStarted
	_, text := fetch(s.T, browser, "POST", s.worker+"/v1/login", fmt.Sprintf(`{"challenge": %q}`, login.Challenge(own)))
	if json.Unmarshal([]byte(text), &started) != nil {
		s.Fatal(text)
	}
	back, _ := fetch(s.T, browser, "GET", started.URL, "")
	callback, _ := url.Parse(back.Header.Get("Location"))
	done, _ := fetch(s.T, browser, "GET", s.worker+callback.RequestURI(), "")
	if _, other, ok := strings.Cut(done.Header.Get("Location"), "code="); ok {
		return s.as(s.server, login.Join(own, other)), ""
	}
	_, refusal = fetch(s.T, browser, "GET", s.worker+"/v1/login", "")
	return session{}, refusal
}

func TestAPersonIsNotTheirName_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	provider := logintest.Start(t)
	s := newStaffed(t, map[string]any{
		"external-url":       "http://localhost",
		"oidc-issuer":        provider.Issuer(),
		"oidc-client-id":     provider.ClientID,
		"oidc-client-secret": provider.ClientSecret,
		"oidc-scopes":        []string{"profile", "email"},
	})
	account := func(sub, address string, groups ...string) logintest.Account {
		a := logintest.Member(address, groups...)
		a.Token["sub"] = sub
		return a
	}
	admit := func(a logintest.Account) session {
		t.Helper()
		person, refusal := s.logIn(provider, a)
		if refusal != "" {
			t.Fatal(refusal)
		}
		return person
	}
	refuse := func(a logintest.Account, why string) {
		t.Helper()
		if _, refusal := s.logIn(provider, a); !strings.Contains(refusal, why) {
			t.Errorf("refused with %q, want %q", refusal, why)
		}
	}

	// A user name that is an admin's address, and groups that are named like addresses.
	impostor := admit(logintest.Account{
		Token: map[string]any{
			"sub":                "7",
			"preferred_username": "boss@example.com",
			"groups":             []string{"boss@example.com", "devs@example.com"},
		},
	})
	roles := impostor.do("whoami", `boss@example.com \(account [0-9a-f]{8}\)`, `PERSON +http\S+#7`, "write in shop")
	if strings.Contains(roles, "admin") {
		t.Error(roles)
	}
	impostor.do("job run cart")
	s.do("audit --job cart -o json", `"who": ?"boss@example.com \(account`, `"person": ?"http\S+#7"`)
	refuse(account("8", "eve@example.com", "boss@example.com"), "as group:boss@example.com")

	// A newer login with fewer groups, and one with none.
	older := admit(account("9", "dev@example.com", "shop-devs", "staff"))
	older.do("job run cart")
	admit(account("9", "dev@example.com", "staff"))
	older.pipe("", "job run cart", exit.Denied, "read in shop")
	refuse(account("9", "dev@example.com"), "has no role")
	older.pipe("", "whoami", exit.Denied)

	// A change of address, and who can revoke what.
	before := admit(account("10", "anna.old@example.com", "shop-leads"))
	ci := s.as(s.server, before.id("token create ci --role run --scope shop"))
	after := admit(account("10", "anna@example.com", "shop-leads"))
	lead := admit(account("11", "lead@example.com", "shop-leads"))
	lead.pipe(
		"",
		"token delete --by anna@example.com",
		exit.Denied,
		"tokens deleted: 1, but anna@example.com is still logged in",
	)
	ci.pipe("", "whoami", exit.Denied)
	lead.pipe(
		"",
		"token delete --by anna@example.com",
		exit.Denied,
		"nothing was revoked",
		"only an admin of the whole cluster",
	)
	before.do("whoami", "anna@example.com")
	s.do("token delete --by anna@example.com", "deleted: 2")
	before.pipe("", "whoami", exit.Denied)
	after.pipe("", "whoami", exit.Denied)
	lead.do("whoami")
}
