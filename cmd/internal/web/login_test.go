//go:build linux

package web_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// directory is the example provider's storage. It puts its first user into groups, and its second into another.
type directory struct{ *storage.Storage }

func (d directory) SetUserinfoFromToken(ctx context.Context, info *oidc.UserInfo, token, subject, origin string) error {
	info.AppendClaims("groups", map[string][]string{"id1": {"shop-devs", "support"}, "id2": {"visitors"}}[subject])
	return d.Storage.SetUserinfoFromToken(ctx, info, token, subject, origin)
}

const teams = `scope: shop
run_as: [any]
write: [shop-devs]
---
scope: billing
run_as: [any]
read: [support]
---
{name: cart, scope: shop, schedule: "@hourly", command: "true"}
---
{name: invoices, metadata: {orrery/scope: billing}, schedule: "@hourly", command: "false"}
---
{name: payroll, schedule: "@hourly", command: "false"}
`

// company starts a member with two teams, and a real provider on another site: localhost.
func company(t *testing.T) *member {
	site, address := httptest.NewUnstartedServer(nil), networktest.Address(t)
	issuer := "http://" + strings.Replace(site.Listener.Addr().String(), "127.0.0.1", "localhost", 1) + "/"
	clients := map[string]*storage.Client{
		"orrery": storage.WebClient("orrery", "secret", "http://"+address+"/v1/callback"),
	}
	site.Config.Handler = exampleop.SetupServer(
		issuer,
		directory{storage.NewStorageWithClients(storage.NewUserStore(issuer), clients)},
		slog.New(slog.DiscardHandler),
		false,
	)
	site.Start()
	t.Cleanup(site.Close)

	m := launch(t, "", "--dev", "--bind-addr", networktest.Address(t), "--rpc-port",
		networktest.Port(t), "--api-token", auth.TokenLine("root", "admin", "of root"),
		"--http-addr", address, "--external-url", "http://"+address, "--oidc-issuer",
		issuer, "--oidc-client-id", "orrery", "--oidc-client-secret", "secret")
	m.url = "http://" + address + "/"
	m.token = "of root"
	m.ready()
	m.ask("POST", "v1/jobs:apply", teams)
	m.run("invoices", 1)
	m.run("payroll", 1)
	return m
}

// logIn passes the provider's form, and returns once the browser has left it.
func logIn(b *browsertest.Tab, user string) {
	b.T.Helper()
	b.Do(chromedp.Click(chromedp.CSS(".login .primary")), chromedp.WaitVisible(chromedp.CSS("#password")))
	b.Fill("Username:", user)
	b.Fill("Password:", "verysecure")
	b.Do(chromedp.Click(chromedp.CSS("button")), chromedp.WaitNotPresent(chromedp.CSS("#password")))
}

func TestATeamLogsIn_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m, browser := company(t), browsertest.Start(t)
	visit := func(t *testing.T, address string) *browsertest.Tab {
		b := browsertest.Open(t, browser, address, "http://")
		b.Expect("401")
		b.Expect("favicon.ico")
		return b
	}
	t.Run("the command line", func(t *testing.T) { commandLine(t, m, visit) })

	b := visit(t, m.url+"ui/?scope=shop#/jobs")
	b.Says("Log in with localhost")
	b.Picture(*pictures, "login")
	logIn(b, "test-user2")
	b.Says("has no role in any scope; the provider reports the groups visitors")
	b.Picture(*pictures, "login-refused")
	logIn(b, "test-user@localhost")

	rows := func(names string) {
		t.Helper()
		b.Wait(fmt.Sprintf(
			`[...document.querySelectorAll(".jobs-rows .name > a")].map((a) => a.textContent).join() === %q`,
			names,
		))
	}
	choose := func(team string) {
		browsertest.JS[bool](b, fmt.Sprintf(
			`((s) => { s.value = %q; return s.dispatchEvent(new Event("change")); })(document.querySelector(".team"))`,
			team,
		))
	}
	rows("cart")
	b.Press("Now")
	b.Says("All is well.")
	choose("billing")
	b.Says("Job invoices is failing.")
	b.Check("the team is in the address", `location.search === "?scope=billing"`)
	browsertest.JS[bool](b, `(history.back(), true)`)
	b.Says("All is well.")

	choose("")
	b.Press("Jobs")
	rows("cart,invoices")
	disabled := `[...document.querySelectorAll("main button[aria-disabled]")].map((b) => b.title).join()`
	// Run and Retry.
	b.Wait(disabled + ` === "This needs the role run in scope billing.,This needs the role run in scope billing."`)
	b.Press("test-user@zitadel.ch")
	b.Says("read in billing support write in shop shop-devs")
	for _, width := range []int64{360, 730, 890, 950, 1070, 1270, 1340} {
		b.Look(width, 800, false)
		b.Picture(*pictures, fmt.Sprint("teams-", width))
		b.Check(
			fmt.Sprint("the frame fits ", width),
			`document.documentElement.scrollWidth <= innerWidth && document.querySelector(".team").clientWidth > 80`,
		)
	}
	b.Press("test-user@zitadel.ch")
	b.Press("invoices")
	b.Wait(
		`document.querySelectorAll(".due-actions [aria-disabled]").length === 3 && ` +
			disabled + `.includes("write in scope billing")`,
	)

	m.ask("PUT", "v1/scopes/billing", `{"scope": "billing", "run_as": ["any"], "write": ["support"]}`)
	b.Wait(disabled + ` === ""`) // without a reload

	for _, page := range []string{"Executions", "Calendar", "Rehearse", "Cluster"} {
		b.Press(page)
		b.Wait(drawn)
		b.Check(page+" works without a role in the cluster", `!document.querySelector(".trouble:not([hidden]), .banner.bad") && !document.body.innerText.includes("payroll")`)
		b.Picture(*pictures, "teams-"+strings.ToLower(page))
	}

	choose("shop")
	b.Press("Jobs")
	b.Press("New job")
	b.Press("Save")
	b.Says("in scope shop")

	b.Press("test-user@zitadel.ch")
	b.Do(chromedp.Click(chromedp.CSS(".menu button")), chromedp.WaitVisible(chromedp.CSS(".login")))
	if tokens := string(m.ask("GET", "v1/tokens", "")); strings.Contains(tokens, "test-user") {
		t.Errorf("a login is left: %s", tokens)
	}
}

// commandLine logs a command in, through its port and by pasting, and out again.
func commandLine(t *testing.T, m *member, visit func(*testing.T, string) *browsertest.Tab) {
	program := build(t)
	home := t.TempDir()
	orrery := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env = append(os.Environ(),
			"XDG_CONFIG_HOME="+home, "ORRERY_ADDR="+m.url, "ORRERY_TOKEN=", "BROWSER=true", "SSH_CONNECTION=", "CI=",
		)
		return cmd
	}
	says := func(want string, args ...string) {
		t.Helper()
		if out, err := orrery(args...).CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%v: %v, %s: want %q", args, err, out, want)
		}
	}
	for _, paste := range []bool{false, true} {
		says("run orrery login", "job", "list")
		cmd := orrery("login", fmt.Sprint("--paste=", paste))
		in, _ := cmd.StdinPipe()
		said, _ := cmd.StderrPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewScanner(said)
		for lines.Scan() && !strings.Contains(lines.Text(), "#/login") {
		}
		b := visit(t, strings.TrimSpace(lines.Text()))
		b.Says("Continue only if you have just run orrery login yourself")
		b.Picture(*pictures, "login-command")
		logIn(b, "test-user@localhost")
		if paste {
			b.Says("Paste this code")
			b.Picture(*pictures, "login-code")
			fmt.Fprintln(in, browsertest.JS[string](b, `document.querySelector("pre").textContent`))
		} else {
			b.Says("You are logged in.")
		}
		rest, _ := io.ReadAll(said)
		if cmd.Wait() != nil {
			t.Fatalf("orrery login: %s", rest)
		}
		says("invoices", "job", "list")
		says("Logged out", "logout")
	}
}
