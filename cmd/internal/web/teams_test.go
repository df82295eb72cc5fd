//go:build linux

package web_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

const twoTeams = `
- {scope: shop, description: The web shop, run_as: any, secrets: [smtp], admin: [anna@example.com], write: [shop-devs], run: [support], read: ["*"]}
- {scope: finance, description: Payroll and invoices, run_as: any, write: [finance-devs], owner_email: finance@example.com}
- {calendar: bank-closed, description: Days without SEPA clearing, dates: [12-24]}
- {resource: shop-db, description: Exclusive lock on the database, capacity: 1}
- {name: shop-export, scope: shop, schedule: "@yearly", description: Exports yesterday's orders, command: "true"}
- {name: shop-resend, scope: shop, schedule: "@manually", description: "Sends a customer's invoice again. [Runbook](https://example.com/r)", command: "true"}
- {name: shop-deploy, scope: shop, triggers: [{call: "secret://shop-github"}], command: "true"}
- {name: payroll, scope: finance, schedule: "@yearly", description: Pays each invoice, command: "true"}
`

// office is a member with two teams, and a browser in which people log in with tokens.
type office struct {
	*member
	browser context.Context
}

const rootToken = "of root"

func newOffice(t *testing.T) office {
	m := start(t, "--api-token", auth.TokenLine("root", "admin", rootToken), "--tag", "role=db")
	m.token = rootToken
	m.ask("PUT", "v1/secrets/smtp", `{"value":"of everyone"}`)
	m.ask("PUT", "v1/secrets/shop-github", `{"value":"a key of the shop 0123456789","scope":"shop"}`)
	m.ask("PUT", "v1/secrets/fin-sap", `{"value":"of finance","scope":"finance"}`)
	m.ask("POST", "v1/jobs:apply", twoTeams)
	return office{m, browsertest.Start(t)}
}

// issue creates a token that is named after its role.
func (o office) issue(scope, role string) string {
	var created struct{ Token string }
	err := json.Unmarshal(
		o.ask("POST", "v1/tokens", fmt.Sprintf(`{"name":%q,"role":%[1]q,"scope":%q}`, role, scope)), &created,
	)
	if err != nil {
		o.t.Fatal(err)
	}
	return created.Token
}

// enter opens a page with a token. The tabs share their session, so the test's end also ends that.
func (o office) enter(t *testing.T, token, path string) *browsertest.Tab {
	t.Helper()
	b := browsertest.Open(t, o.browser, o.page(path), o.url)
	b.Expect("401")
	b.Look(1300, 900, false)
	b.Fill("Token", token)
	b.Press("Log in")
	b.Wait(drawn + ` && document.querySelector(".me")`)
	return b
}

// as plays a story with a token, and logs out.
func (o office) as(t *testing.T, name, token, path string, play func(*testing.T, *browsertest.Tab)) {
	t.Run(name, func(t *testing.T) {
		b := o.enter(t, token, path)
		defer browsertest.JS[bool](b, `fetch("../v1/session", { method: "DELETE" }).then((r) => r.ok)`)
		play(t, b)
	})
}

// statusWith returns the status of a request with a token.
func (o office) statusWith(token, method, path string) int {
	r, err := http.NewRequest(method, o.url+path, nil)
	if err != nil {
		o.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		o.t.Fatal(err)
	}
	answer.Body.Close()
	return answer.StatusCode
}

// offers waits until the page has exactly these buttons, by their names.
func offers(b *browsertest.Tab, want string) {
	b.T.Helper()
	b.Wait(fmt.Sprintf(`%s && [...document.querySelectorAll("main :is(button, .button, .pages a)")].map((b) => b.ariaLabel ?? b.textContent).join(", ") === %q`, drawn, want))
}

// selectIn chooses an option of the dialog's only select that has it.
func selectIn(b *browsertest.Tab, value string) {
	b.T.Helper()
	browsertest.JS[bool](b, fmt.Sprintf(`(document.querySelector("dialog[open] option[value='%s']").selected = true)`,
		value))
}

func TestEachRoleIsOfferedWhatItMayDo_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	o.as(t, "run", o.issue("shop", "run"), "scopes", func(_ *testing.T, b *browsertest.Tab) {
		offers(b, "Scopes, Jobs of shop")
		b.Says("your role: run")
		b.Says("read everyone who logs in")
		for page, says := range map[string]string{
			"secrets": "Secrets are shown to users with the role write.",
			"tokens":  "Tokens are shown to users with the role admin.",
		} {
			browsertest.JS[string](b, fmt.Sprintf(`location.hash = "#/%s"`, page))
			b.Says(says) // and no request is refused, which the browser would log
		}
	})
	o.as(t, "write", o.issue("shop", "write"), "secrets", func(_ *testing.T, b *browsertest.Tab) {
		offers(b, "Scopes, Secrets, New secret, Copy the reference to shop-github, Replace shop-github, Delete shop-github, Copy the reference to smtp")
		b.Press("New secret")
		b.Check("it is for the only team, and not for admins", `document.querySelector("dialog select").innerText.trim() === "shop" && !document.querySelector("dialog").innerText.includes("admin")`)
	})
	o.as(t, "admin of a team", o.issue("shop", "admin"), "scopes", func(t *testing.T, b *browsertest.Tab) {
		offers(b, "Scopes, Secrets, Tokens, Jobs of shop, Edit shop")
		b.Press("Edit shop")
		b.Says("No changes to shop")
		offers(b, "Cancel, Save") // only admins of the cluster delete a team
		b.Fill("Definition", strings.Replace(
			browsertest.JS[string](b, `document.querySelector("textarea").value`), "support", "helpdesk", 1,
		))
		b.Says("Changes 1 field of shop")
		inspect(b, "team-edit")
		b.Press("Save")
		b.Says("run helpdesk")
		b.Press("Tokens")
		offers(b, "Scopes, Secrets, Tokens, Revoke run of shop, Revoke write of shop, Revoke admin of shop")
		b.Says("Your token cannot create tokens")
		b.Press("Revoke admin of shop")
		b.Says("You are logged in with this token.")
	})
	o.as(t, "admin of all", rootToken, "scopes", func(_ *testing.T, b *browsertest.Tab) {
		b.Press("New scope")
		b.Says("Creates my-team")
		b.Press("Save")
		offers(b, "Scopes, Secrets, Tokens, New scope, Jobs of finance, Edit finance, Jobs of my-team, Edit my-team, Jobs of shop, Edit shop")
		inspect(b, "scopes")
		b.Press("Edit my-team")
		expectGone(o.member, b, "v1/scopes/my-team")
		b.Press("Delete")
		b.Press("Delete")
		offers(b, "Scopes, Secrets, Tokens, New scope, Jobs of finance, Edit finance, Jobs of shop, Edit shop")
	})
	t.Run("without tokens", func(t *testing.T) {
		m := start(t)
		b := browsertest.Open(t, o.browser, m.page("scopes"), m.url)
		offers(b, "Scopes, Secrets, Tokens")
		b.Says("first add an admin’s token")
		b.Press("Tokens")
		b.Says("The API does not require a token yet")
		offers(b, "Scopes, Secrets, Tokens")
	})
}

func TestSecretsAreSetReplacedAndDeleted_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	b := o.enter(t, rootToken, "secrets")
	// printed checks the value that a job gets. The output would mask it, unless it is changed.
	printed := func(want string) {
		t.Helper()
		o.run("print", 1)
		got := string(o.ask("GET", "v1/jobs/print/executions?_end=1&_order=DESC", ""))
		if !strings.Contains(got, want) {
			t.Errorf("want %q in %s", want, got)
		}
	}
	b.Press("New secret")
	b.Fill("Name", "smtp")
	b.Fill("Value", "first\nsecond\n")
	selectIn(b, "shop")
	b.Press("Only for jobs saved by a cluster admin")
	b.Press("Save")
	b.Says("A secret named smtp already exists.")
	inspect(b, "secret-new")
	b.Fill("Name", "shop-pem")
	b.Press("Save")
	b.Says("Jobs refer to it as secret://shop-pem.")
	o.ask("PUT", "v1/jobs/print", `{"scope":"shop","schedule":"@manually","command":"printf '(%s)' \"$KEY\" | tr 'a-z\\n' 'A-Z+'","executor_config":{"env":"KEY=secret://shop-pem"}}`)
	printed("(FIRST+SECOND+)")
	b.Says("Used by print")
	inspect(b, "secrets")

	b.Press("Replace shop-pem")
	b.Says("The next executions of print use the new value.")
	b.Press("Generate a key")
	b.Check("the key can be read", `/^[0-9a-f]{48}$/.test(document.querySelector("textarea:not(.masked)").value)`)
	b.Fill("Value", "third\n")
	b.Press("Replace")
	b.Says("shop-pem replaced.")
	printed("(THIRD)")
	list := string(o.ask("GET", "v1/secrets", ""))
	if !strings.Contains(list, `"name":"shop-pem","scope":"shop","admin":true`) {
		t.Errorf("it has lost its scope, or is no longer for admins: %s", list)
	}
	b.Check("no value is left in the page", `!/third|second/.test(document.documentElement.outerHTML + JSON.stringify([sessionStorage, localStorage])) && !document.querySelector("textarea")`)

	for i := range 5 {
		o.ask("PUT", fmt.Sprint("v1/secrets/other-", i), `{"value":"so many need a filter"}`)
	}
	o.ask("PUT", "v1/scopes/finance", `{"run_as":"any","secrets":["other-0"],"notify":["slack secret://other-0"]}`)
	b.Press("Delete other-0")
	b.Says("Notifications will fail for the jobs of finance.")
	b.Press("Cancel")
	b.Fill("Filter secrets by name", "PEM")
	b.Press("Delete shop-pem")
	b.Says("their next executions will fail: print.")
	b.Press("Delete anyway")
	b.Says("No name matches.")
}

func TestATokenIsShownOnceAndRevoked_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	b := o.enter(t, rootToken, "tokens")
	b.Says("There are no tokens.")
	create := func(name, role, life string) (token string) {
		b.Press("New token")
		b.Fill("Name", name)
		b.Press("Create")
		b.Check("no team is guessed", `document.querySelector("dialog select:invalid") !== null`)
		selectIn(b, "shop")
		selectIn(b, life)
		browsertest.JS[bool](b, fmt.Sprintf(`(document.querySelector("dialog [value=%s]").checked = true)`, role))
		inspect(b, "token-new")
		b.Press("Create")
		b.Says("Copy it now.")
		return browsertest.JS[string](b, `document.querySelector("dialog code").textContent`)
	}
	ping := create("nas", "ping", "365d")
	b.Says(o.url + "ping/" + ping + "/JOB")
	b.Press("Done")
	token := create("ci", "run", "7d")
	browsertest.JS[bool](b, `(document.querySelector("dialog").click(), true)`) // as a stray click beside it does
	inspect(b, "token-created")
	b.Press("Done")
	b.Says("ci run in shop")
	b.Check("the token is gone from the page", fmt.Sprintf(`!document.documentElement.outerHTML.includes(%q)`, token))
	b.Check("only the one that ends soon is marked", `[...document.querySelectorAll(".entries .amber")].map((n) => n.closest("li").querySelector("b").textContent).join() === "ci"`)
	inspect(b, "tokens")
	own, other := o.statusWith(token, "POST", "v1/jobs/shop-export/run"), o.statusWith(token, "GET", "v1/jobs/payroll")
	if own != 200 || other != 404 {
		t.Errorf("it runs the shop's job with status %d, and reads another with %d", own, other)
	}
	b.Press("Revoke ci of shop")
	b.Press("Revoke")
	offers(b, "Scopes, Secrets, Tokens, New token, Revoke nas of shop")
	o.until("the token is refused", func() bool { return o.statusWith(token, "GET", "v1/jobs") == 401 })
}

func TestAPersonsLoginsAndTokensAreRevoked_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := company(t)
	m.ask("PUT", "v1/scopes/*", `{"admin": ["support"]}`)
	b := browsertest.Open(t, browsertest.Start(t), m.page("tokens"), "http://")
	b.Expect("401")
	b.Expect("favicon.ico")
	b.Says("Log in with localhost")
	logIn(b, "test-user@localhost")
	b.Press("New token")
	b.Fill("Name", "laptop")
	selectIn(b, "shop")
	b.Press("Create")
	b.Press("Done")
	b.Says("created by test-user@zitadel.ch")
	b.Says("People who are logged in")
	inspect(b, "logins")
	b.Press("Revoke all of test-user@zitadel.ch")
	b.Press("Revoke all")
	b.Wait(`document.querySelector(".login")`)
	if left := string(m.ask("GET", "v1/tokens", "")); strings.Contains(left, "test-user") {
		t.Errorf("left are %s", left)
	}
}

func TestTheAccountMenuCoversNothingAndCloses_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	b := o.enter(t, o.issue("shop", "write"), "new")
	const closed = `!document.querySelector(".menu").checkVisibility() && document.querySelector(".me").ariaExpanded === "false"`
	b.Press("shop/write")
	b.Says("write in shop")
	for _, window := range windows {
		b.Look(window.width, window.height, false)
		b.Check(fmt.Sprint("each button can be hit at ", window.width), `[...document.querySelectorAll(".edit .head .actions > *")].every((button) => {
			const { x, y, width, height } = button.getBoundingClientRect();
			return [y + 2, y + height - 2].every((at) => document.elementFromPoint(x + width / 2, at) === button);
		})`)
	}
	inspect(b, "account")
	browsertest.JS[bool](b, `(document.querySelector(".menu button").focus(), true)`)
	b.Keys(kb.Escape)
	b.Check("Esc closes it, and returns the focus", closed+` && document.activeElement.matches(".me")`)
	b.Press("shop/write")
	browsertest.JS[bool](b, `(document.querySelector("h1").click(), true)`)
	b.Check("a click elsewhere closes it", closed)
	b.Press("shop/write")
	b.Keys("gj")
	b.Wait(closed + ` && location.hash === "#/jobs"`)
}

func TestFindFindsEachKind_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	o.ask("POST", "v1/jobs/shop-resend/bookings?key=ticket-5512&at=2100-01-01", "")
	o.ask("POST", "v1/jobs/payroll/bookings?key=ticket-5513&at=2100-01-01", "")
	finds := func(b *browsertest.Tab, text, want string) {
		b.T.Helper()
		b.Fill("Find", text)
		b.Wait(fmt.Sprintf(`[...document.querySelectorAll(".find li")].map((li) => li.querySelector(".kind").textContent + " " + li.querySelector("span").textContent).filter((hit) => !hit.startsWith("manual ")).join(", ") === %q`, want))
	}
	o.as(t, "support", o.issue("shop", "run"), "", func(_ *testing.T, b *browsertest.Tab) {
		b.Keys("/")
		finds(b, "INVOICE", "job shop-resend")
		b.Says("Sends a customer's invoice again. Runbook")
		finds(b, "sepa", "calendar bank-closed")
		b.Keys(kb.Enter)
		b.Says("Changing it needs the role write in the whole cluster.")
		b.Check("it is shown, without an editor", `document.querySelector(".yaml").innerText.includes("12-24") && !document.querySelector("main :is(textarea, button)")`)
		inspect(b, "read-only")
		b.Keys("/")
		finds(b, "shop-db", "resource shop-db")
		finds(b, "secret", "") // neither the page nor any secret
		b.Says("No name, description")
		finds(b, "551", "execution Execution 551, booking ticket-5512")
		finds(b, "ticket-5512", "booking ticket-5512")
		b.Keys(kb.Enter)
		b.Wait(`document.querySelector(".bookings input")?.value === "ticket-5512" && ((at) => at?.top > 0 && at.bottom < innerHeight)(document.querySelector(".bookings li")?.getBoundingClientRect())`)
	})
	o.as(t, "admin", rootToken, "", func(_ *testing.T, b *browsertest.Tab) {
		b.Keys("/")
		finds(b, "invoice", "job payroll, job shop-resend, scope finance")
		finds(b,
			"shop",
			"scope shop, job shop-deploy, job shop-export, job shop-resend, resource shop-db, secret shop-github",
		)
		inspect(b, "find")
		finds(b, "fin-sap", "secret fin-sap")
		b.Keys(kb.Enter)
		offers(b, "Scopes, Secrets, Tokens, New secret, Copy the reference to fin-sap, Replace fin-sap, Delete fin-sap")

		b.Keys("/")
		browsertest.JS[bool](b, `((real) => Boolean(window.fetch = (url, o) => (url.includes("v1/bookings") ? Promise.reject(new TypeError()) : real(url, o))))(fetch)`)
		finds(b, "payroll", "job payroll, scope finance")
		b.Says("Not searched: bookings. This member does not respond.")
	})
}
