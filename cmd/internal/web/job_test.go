//go:build linux

package web_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestTheJobsPage_long: it says what starts a job and what holds it, and begins with the history.
func TestTheJobsPage_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{
		{"a pause begins later", showsALaterPause},
		{"a webhook is called", showsAWebhook},
		{"a file arrives", showsAFile},
		{"a job elsewhere pings", showsThePingLine},
		{"the history comes first", beginsWithTheHistory},
		{"parameters change places", comparesTheOrder},
		{"only empty values change", comparesEmptyValues},
	})
}

// shows waits until the first element that a selector finds has a text.
func shows(b *browsertest.Tab, selector, text string) {
	b.T.Helper()
	b.Wait(fmt.Sprintf(`document.querySelector(%q)?.innerText.replace(/\s+/g, " ").includes(%q)`, selector, text))
}

// copied presses a button and returns what it has put on the clipboard.
func copied(b *browsertest.Tab, button string) string {
	b.T.Helper()
	browsertest.JS[bool](b, `(navigator.clipboard.writeText = async (text) => { window.copied = text; }, true)`)
	b.Press(button)
	b.Says("Copied.")
	return browsertest.JS[string](b, `window.copied`)
}

func showsALaterPause(m *member, b *browsertest.Tab) {
	now := time.Now().UTC().Truncate(time.Hour)
	pause := func(from time.Time) {
		m.ask("PUT", "v1/pauses/works", fmt.Sprintf(`{"jobs":["vacuum"],"from":%q,"until":"2100-03-03T09:00:00Z"}`,
			from.Format(time.RFC3339)))
	}
	m.ask("POST", "v1/jobs", fmt.Sprintf(`{"name":"vacuum","schedule":"0 %d * * *","timezone":"UTC","command":"true"}`,
		now.Add(12*time.Hour).Hour()))
	pause(now.Add(6 * time.Hour))
	goTo(b, "jobs/vacuum")
	shows(b, ".job-head .state", "in a pause from")
	shows(b, ".job-head .state", now.Add(6*time.Hour).Format("15:04"))
	b.Check("it is not paused yet", `!document.querySelector(".job-head").innerText.includes("is paused")`)
	inspect(b, "job-pause-later")
	goTo(b, "jobs?search=vacuum")
	shows(b, ".jobs-rows .next", "in a pause")

	pause(now.Add(-time.Hour))
	goTo(b, "jobs/vacuum")
	shows(b, ".job-head .state", "It is paused until Wed 3 Mar 2100 09:00")
	goTo(b, "jobs?search=vacuum")
	shows(b, ".jobs-rows .next", "paused")

	m.ask("DELETE", "v1/pauses/works", "")
	m.ask("POST", "v1/jobs/vacuum/skip", "")
	shows(b, ".jobs-rows .next", "skipped")
	goTo(b, "jobs/vacuum")
	shows(b, ".job-head .state", "which is skipped")
}

func showsAWebhook(m *member, b *browsertest.Tab) {
	github := &member{t: m.t, token: "a-long-random-key"}
	m.ask("PUT", "v1/secrets/github", `{"value":"`+github.token+`"}`)
	m.ask("POST", "v1/jobs", `{"name":"deploy","command":"true","triggers":[{"call":"secret://github"}],"params":{"commit":{"from":"head_commit.id"}}}`)
	goTo(b, "jobs/deploy")
	shows(b, ".schedule", "by webhook")
	github.url = copied(b, "Copy: Webhook URL")
	github.ask("POST", "", `{"head_commit":{"id":"9f2c1ab"}}`)
	b.Wait(`document.querySelector(".history .why")?.innerText === "by webhook github from 127.0.0.1\ncommit=9f2c1ab"`)
	inspect(b, "job-webhook")
	goTo(b, "executions?search=9f2c")
	b.Wait(`[...document.querySelectorAll(".all-runs .why")].map((why) => why.innerText).join() === "by webhook github from 127.0.0.1 commit=9f2c1ab"`)
	goTo(b, "executions/"+executionsOf(m, "deploy", "")[0].ID)
	b.Says("Cause A webhook Started by webhook github from 127.0.0.1")
}

func showsAFile(m *member, b *browsertest.Tab) {
	file := filepath.Join(m.t.TempDir(), "prices.csv")
	m.ask("POST", "v1/jobs", fmt.Sprintf(`{"name":"import","command":"true","triggers":[{"file":%q,"settle":"1s"}]}`,
		file))
	if err := os.WriteFile(file, []byte("sku,price\n"), 0o644); err != nil {
		m.t.Fatal(err)
	}
	goTo(b, "jobs/import")
	b.Wait(fmt.Sprintf(`document.querySelector(".history .why")?.innerText === %q`, "by file "+file))
}

func showsThePingLine(m *member, b *browsertest.Tab) {
	if _, err := exec.LookPath("curl"); err != nil {
		longtest.Missing(m.t, "curl", err)
	}
	m.ask("POST", "v1/jobs:apply", `[{"name":"nas","schedule":"@daily","executor":"elsewhere"},
		{"name":"router","schedule":"@daily","executor":"elsewhere","executor_config":{"uuid":"0b7e6f0c-3d0a-4c55-9a53-6c1f0a2d9e41"}}]`)
	for _, job := range []string{"router", "nas"} {
		goTo(b, "jobs/"+job)
		shows(b, "h1", job)
		line := copied(b, "Copy: Ping line")
		if !strings.Contains(line, `"`+m.url+"ping/") {
			m.t.Fatalf("%s does not ping this member", line)
		}
		if said, err := exec.Command("sh", "-c", "(exit 3); "+line).CombinedOutput(); err != nil {
			m.t.Fatalf("%s: %v\n%s", line, err, said)
		}
		shows(b, ".history .why", "exit code 3")
	}
	inspect(b, "job-elsewhere")
}

func beginsWithTheHistory(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{"name":"export","description":"Exports the orders","schedule":"0 0 0 1 1 * 2100","command":"echo exported"},{"name":"load","parent_job":"export","command":"true"}]`)
	m.run("export", 12)
	goTo(b, "jobs/export")
	shows(b, ".job-head", "echo exported")
	b.Wait(drawn + ` && document.querySelectorAll(".history li").length === 10`)
	for _, width := range []int64{390, 900, 1300} {
		b.Look(width, 800, false)
		b.Check(
			fmt.Sprint("three runs are in view at ", width),
			`document.querySelectorAll(".history li")[2].getBoundingClientRect().bottom + scrollY < 740`,
		)
	}
	inspect(b, "job")
	b.Press("Show more")
	b.Wait(`document.querySelectorAll(".history li").length === 12`)
	goTo(b, "jobs/load")
	shows(b, ".schedule", "after export")
	b.Wait(drawn)
	b.Check("there is no empty card", `!document.querySelector("main").innerText.includes("Due next")`)
}

func comparesTheOrder(m *member, b *browsertest.Tab) {
	for _, params := range []string{`{"from":{},"to":{}}`, `{"to":{},"from":{}}`} {
		m.ask("POST", "v1/jobs", `{"name":"move","command":"true","params":`+params+`}`)
	}
	goTo(b, "jobs/move?tab=versions&version=2")
	b.Says("order of params from, to → to, from")
	b.Press("Restore version 1")
	b.Press("Restore")
	b.Says("Version 3")
	b.Press("Run now")
	b.Wait(`[...document.querySelectorAll(".params input")].map((field) => field.ariaLabel).join() === "from,to"`)
}

func comparesEmptyValues(m *member, b *browsertest.Tab) {
	const job = `{"name":"sparse","command":"true",`
	m.ask("POST", "v1/jobs", job+`"params":{"to":{}}}`)
	m.ask("POST", "v1/jobs",
		job+`"params":{"cc":{},"to":{"default":""}},"approval":true,"history":0,"processors":{"log":{}}}`)
	goTo(b, "jobs/sparse?tab=versions&version=2")
	for _, field := range []string{"params.cc", "processors.log"} {
		b.Says(field + " not set → set")
	}
	b.Says("approval not set → true")
	b.Says("params.to.default not set → empty")
	b.Says("history not set → 0")
	inspect(b, "empty-values")
}

// startShop starts an agent with the scope shop. It returns it with an admin's token, and a token of the support staff.
func startShop(t *testing.T) (m *member, support string) {
	program := build(t)
	create := exec.Command(program, "token", "create", "admin", "--role", "admin", "--offline")
	var said bytes.Buffer
	create.Stderr = &said
	secret, err := create.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, &said)
	}
	m = start(t, "--api-token", regexp.MustCompile(`admin:\S+`).FindString(said.String()))
	m.token = strings.TrimSpace(string(secret))
	m.ask("PUT", "v1/scopes/shop", `{"run_as":["any"]}`)
	var made struct{ Token string }
	if err := json.Unmarshal(
		m.ask("POST", "v1/tokens", `{"name":"support","scope":"shop","role":"run"}`), &made,
	); err != nil {
		t.Fatal(err)
	}
	return m, made.Token
}

// TestSupportResendsAnInvoice_long takes four clicks from the first page, and two more find it again among later runs.
func TestSupportResendsAnInvoice_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m, support := startShop(t)
	m.ask("PUT", "v1/jobs/resend-invoice", `
scope: shop
description: Sends a customer's invoice again
command: echo "sending $format invoice of order $order to $email"
params:
  order: {type: number, about: Order number from the ticket}
  email: {about: Where to send it}
  format: {choices: [pdf, xml], default: pdf}
  copy: {type: boolean, default: false, about: Send a copy to support}`)
	b := browsertest.Open(t, browsertest.Start(t), m.page(""), m.url)
	b.Expect("401")
	b.Look(1300, 900, false)
	b.Fill("Token", support)
	b.Press("Log in")
	const writing = `[...document.querySelectorAll("main :is(a, button)")].filter((c) => c.checkVisibility() && /^(Edit|Copy|Delete|New .*)$/.test(c.textContent)).length === 0`

	b.Press("Jobs")
	b.Press("resend-invoice")
	b.Press("Run now")
	shows(b, "dialog", "Sends a customer's invoice again")
	b.Check("the fields are in the author's order, and say which are required",
		`[...document.querySelectorAll(".params label")].map((l) => l.control.ariaLabel + (l.innerText.includes("required") ? "!" : "")).join() === "order!,email!,format,copy"`)
	b.Check("no hidden command is shown", `!document.body.innerText.includes("[redacted]")`)
	b.Keys("100234\tann@example.org")
	inspect(b, "support-form")
	b.Press("Run")
	shows(b, ".history li", "succeeded by shop/support order=100234 email=ann@example.org")
	b.Check("the job offers no editing", writing)

	for i := range 12 {
		m.ask(
			"POST",
			"v1/jobs/resend-invoice/run?wait=1m",
			fmt.Sprintf(`{"order":%d,"email":"customer%d@example.org"}`, 100300+i, i),
		)
	}
	shows(b, ".history li", "by admin order=100311")
	inspect(b, "support-history")
	b.Fill("Find an execution", "100234")
	b.Keys("\r")
	b.Wait(`document.querySelectorAll(".history li").length === 1`)
	inspect(b, "support-found")
	b.Press(browsertest.JS[string](b, `document.querySelector(".history a").textContent`))
	b.Says("sending pdf invoice of order 100234 to ann@example.org")
	b.Says("Started by shop/support")
	b.Says("Parameters order 100234 given email ann@example.org given format pdf")
	inspect(b, "support-execution")

	for page, lists := range map[string]string{
		"Jobs":     "resend-invoice",
		"Calendar": "There are no pauses",
		"Cluster":  "There are no resources",
	} {
		b.Press(page)
		b.Says(lists)
		b.Check(page+" offers nothing new", writing)
	}
}

// brokenWords finds words that a line break splits, although they are short enough for any column.
const brokenWords = `(() => {
	const found = new Set();
	const range = document.createRange();
	for (const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT); walker.nextNode();) {
		const node = walker.currentNode;
		if (!node.parentElement.checkVisibility() || node.parentElement.closest("svg, pre, code, .log")) continue;
		for (const word of node.nodeValue.matchAll(/(?<![\p{L}\d/._])[\p{L}\d]{2,14}(?![\p{L}\d/])/gu)) {
			range.setStart(node, word.index);
			range.setEnd(node, word.index + word[0].length);
			if (new Set([...range.getClientRects()].map((box) => Math.round(box.top))).size > 1) found.add(word[0] + " in " + node.parentElement.tagName + "." + node.parentElement.className);
		}
	}
	return [...found];
})()`

// beyondTheEdge is empty if the page fits the window. Otherwise it has the page's root, and what else sticks out.
const beyondTheEdge = `document.documentElement.scrollWidth <= innerWidth ? [] : ["HTML", ...[...document.querySelectorAll("body *")]
	.filter((e) => e.getBoundingClientRect().right > innerWidth).slice(0, 20).map((e) => e.tagName + "." + e.className)]`

// wantWholeWords checks that the page fits a width without breaking a word.
func wantWholeWords(b *browsertest.Tab, width int64) {
	b.T.Helper()
	b.Look(width, 900, false)
	if broken := browsertest.JS[[]string](b, brokenWords); len(broken) > 0 {
		b.T.Errorf("words are broken at %d px: %q", width, broken)
	}
	if wide := browsertest.JS[[]string](b, beyondTheEdge); len(wide) > 0 {
		b.T.Errorf("the page does not fit %d px: %q", width, wide)
	}
}

// TestNoWordIsBroken_long: no page squeezes a header or a cell until its words break.
func TestNoWordIsBroken_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m, browser := startCompany(t), browsertest.Start(t)
	// The widest due times have a year, seconds, and another day in the job's zone.
	m.ask(
		"POST",
		"v1/jobs",
		`{"name":"audit","schedule":"48 28 8 * 3 * 2100","timezone":"Australia/Lord_Howe","command":"true"}`,
	)
	all := map[string]string{"job in another year": "jobs/audit", "edit in another year": "jobs/audit/edit"}
	maps.Copy(all, pages)
	for name, path := range all {
		t.Run(name, func(t *testing.T) {
			b := browsertest.Open(t, browser, m.page(path), m.url)
			b.Wait(drawn)
			if strings.HasPrefix(path, "jobs/audit") {
				shows(b, ".dues", "2100")
			}
			for _, width := range []int64{390, 730, 900, 970, 1110, 1300} {
				wantWholeWords(b, width)
			}
			browsertest.JS[bool](b, `(Object.assign(document.querySelector("main").style, { width: "50px", wordBreak: "break-all" }), true)`)
			if len(browsertest.JS[[]string](b, brokenWords)) == 0 {
				t.Error("a squeezed page has no broken word: the test sees nothing")
			}
		})
	}
}
