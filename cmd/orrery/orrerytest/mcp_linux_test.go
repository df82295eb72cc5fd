package orrerytest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// The limits of `orrery mcp` for the answer of a tool and for a line of input, in bytes.
const (
	maxAnswer  = 8 << 10
	maxMessage = 16 << 20
)

// conversation calls tools as an assistant does.
type conversation struct {
	*testing.T
	*mcp.ClientSession
}

func converse(t *testing.T, transport mcp.Transport) conversation {
	t.Helper()
	s, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), transport, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return conversation{t, s}
}

type arguments = map[string]any

// ask calls a tool. The answer, which starts with "error: " if the call failed, must match all patterns.
func (c conversation) ask(tool string, with arguments, patterns ...string) string {
	c.Helper()
	result, err := c.CallTool(c.Context(), &mcp.CallToolParams{Name: tool, Arguments: with})
	if err != nil {
		c.Fatalf("%s %v: %v", tool, with, err)
	}
	text := result.Content[0].(*mcp.TextContent).Text
	if result.IsError {
		text = "error: " + text
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			c.Errorf("%s %v: no %q in:\n%s", tool, with, pattern, text)
		}
	}
	if len(text) > maxAnswer+200 || strings.Contains(text, "hunter2") {
		c.Errorf("%s %v: the answer is too long, or has the password:\n%s", tool, with, text)
	}
	return text
}

const shop = `
name: invoices
schedule: "0 0 3 1 1 * 2199"
executor: shell
executor_config: {command: "echo ledger is locked >&2; exit 3", shell: "true", env: PGPASSWORD=hunter2}
---
{name: chatty, schedule: "@manually", command: "seq 100000"}`

func TestAnAssistantReadsButChangesNothing_alone(t *testing.T) {
	g := newGuarded(t)
	g.apply(shop)
	g.pipe("", "job run invoices --wait", exit.Failed)
	g.do("job run chatty --wait")
	state := func() string { return g.do("job export") + g.do("execution list -o json") + g.do("audit -o json") }
	before := state()
	if !strings.Contains(before, "hunter2") {
		t.Fatal("the token cannot see the password anyway")
	}

	c := converse(t, &mcp.CommandTransport{
		Command: exec.Command(g.program, "mcp", "--addr", g.url, "--token", "admin"),
	})
	why := c.ask("why", arguments{"job": "invoices"}, "exit code 3", "ledger is locked")
	if why != g.do("execution why invoices") {
		t.Errorf("the command prints something else than:\n%s", why)
	}
	c.ask("status", nil, "^[^e].*\n(?s).*invoices")
	c.ask("jobs", arguments{"status": "failed"}, `^NAME.*\ninvoices .*\n$`)
	c.ask("jobs", arguments{"search": "hunter"}, `^(NAME.*\n|no .*\n|\(no output\))$`)
	c.ask("job", arguments{"job": "invoices"}, "name: invoices", "redacted")
	c.ask("logs", arguments{"failed": true}, "ledger is locked")
	c.ask(
		"logs", arguments{"job": "chatty"}, `100000\n\s*\(truncated to the last \d+ of \d+ bytes: set job, failed, since or limit\)`,
	)
	c.ask("next", arguments{"job": "invoices", "count": 1}, `01-01 03:00`)
	c.ask("next", arguments{"schedule": "@hourly", "count": 10000}, `\(truncated to the first \d+ of \d+ bytes: lower count\)`)
	slow := "{name: slow, schedule: '@every 10s', overlap: skip, command: x}"
	remote := c.ask("rehearse", arguments{"for": "1h", "definitions": slow}, "^before: .*\nafter: ", `~slow +360 `)
	c.ask("plan", arguments{"definitions": "{name: invoices, schedule: '@daily', command: x}", "prune": true},
		`update +invoices`, `delete +chatty`, `\+schedule: .@daily`,
		`run: orrery job apply -f jobs.yml --prune=true\n$`)
	c.ask(
		"plan",
		arguments{"definitions": "{name: x, shedule: '@daily'}"},
		`^error: .*stdin:1:\d+.*did you mean "?schedule`,
	)

	c.ask("why", arguments{"job": "--help"}, `^error: .*"--help"`)
	c.ask("why", nil, "^error: .*job")
	c.ask("rehearse", arguments{"snapshot": g.program}, "^error: .*snapshot")
	if after := state(); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
	g.pipe("", "job disable invoices --read-only", exit.Denied) // as if a tool ran it

	local := g.pipe(slow, "rehearse --for 1h --with -", exit.Failed)
	if want := regexp.MustCompile(`(?s)FROM .*?\n\n`).ReplaceAllString(local, ""); !strings.HasPrefix(remote, want) {
		t.Errorf("the member rehearses:\n%s\nwant:\n%s", remote, want)
	}
	g.pipe("", "rehearse --remote --seeds 3", exit.Usage, "--seeds cannot be combined")
}

func TestAnAssistantSendsBackWhatItRead_alone(t *testing.T) {
	g := newGuarded(t)
	g.apply(`
- {name: dump, schedule: "0 3 * * *", command: "pg_dump -d shop --password=hunter2 | gzip >/srv/shop.gz"}
- {name: feed, schedule: "0 3 * * *", executor: shell, executor_config: {command: "mysql -phunter2", env: {KEY: hunter2}, payload: aHVudGVyMg==}}
- {name: call, schedule: "0 3 * * *", executor: http, executor_config: {url: "http://ann:hunter2@127.0.0.1:1/x?key=hunter2", method: POST, body: hunter2, headers: {Authorization: hunter2}}}
- {name: told, schedule: "0 3 * * *", command: date, metadata: {password: hunter2}, notify: {after: {url: "http://127.0.0.1:1/?token=hunter2", payload: hunter2}}}
- {name: box, schedule: "0 3 * * *", executor: docker, executor_config: {image: tools, args: [--password, hunter2]}}`)
	c := converse(t, &mcp.CommandTransport{
		Command: exec.Command(g.program, "mcp", "--addr", g.url, "--token", "admin"),
	})
	for name := range strings.FieldsSeq("dump feed call told box") {
		read := c.ask("job", arguments{"job": name}, "redacted")
		c.ask("plan", arguments{"definitions": read}, "unchanged: 1 definition")
		later := strings.Replace(read, "0 3", "0 4", 1)
		c.ask("plan", arguments{"definitions": later}, `update +`+name+` +schedule `, "orrery job export")
		c.ask("rehearse", arguments{"definitions": later}, "^before: .*\nafter: ")
		c.ask("plan", arguments{"definitions": strings.Replace(read, "0 3", "0 25", 1)}, "^error: .*schedule")
		g.pipe(later, "job plan -f -", exit.Usage, "instead of a secret")
		g.pipe(later, "job apply -f -", exit.Usage, "instead of a secret")
	}
}

func TestAMalformedLineDoesNotEndTheSession(t *testing.T) {
	in, send := io.Pipe()
	answers, out := io.Pipe()
	code := make(chan int)
	go func() { code <- runWith(t.Context(), []string{"mcp"}, in, out, io.Discard) }()
	lines := bufio.NewReader(answers)
	for _, step := range [][2]string{
		{"hello", "-32700"},
		{`{"jsonrpc": "2.0", "id": 1`, "-32700"},
		{"{} {}", "-32700"},
		{strings.Repeat(" ", maxMessage) + "{}", "-32700"},
		{`{"id": 1}`, "-32600"},
		{"[]", "-32600"},
		{"42", "-32600"},
		{"\r\n" + `{"jsonrpc": "2.0", "id": 7, "method": "ping"} `, `"id":7,"result"`},
	} {
		fmt.Fprintln(send, step[0])
		if answer, err := lines.ReadString('\n'); !strings.Contains(answer, step[1]) {
			t.Fatalf("%.50s: %s, %v", step[0], answer, err)
		}
	}
	send.Close()
	if <-code != exit.OK {
		t.Error("it fails at the end of its input")
	}
}

// listenForAssistants runs orrery mcp --listen and returns its URL.
func listenForAssistants(t *testing.T, cluster string) *url.URL {
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	code := make(chan int)
	go func() {
		code <- runWith(ctx, []string{"mcp", "--listen", "127.0.0.1:0", "--addr", cluster}, nil, io.Discard, w)
	}()
	t.Cleanup(func() {
		cancel()
		if <-code != exit.OK {
			t.Error("orrery mcp failed")
		}
	})
	line, _ := bufio.NewReader(r).ReadString('\n')
	u, err := url.Parse(strings.TrimSpace(strings.TrimPrefix(line, "serving ")))
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func TestAssistantsConnectThroughAProxy_alone(t *testing.T) {
	g := newGuarded(t, "read")
	g.apply(shop)
	target := listenForAssistants(t, g.url)
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL = target
		r.Out.Host = "orrery.example.com"
		r.Out.Header.Set("Authorization", "Bearer "+strings.TrimPrefix(r.In.URL.Path, "/"))
	}})
	t.Cleanup(proxy.Close)
	for _, token := range []string{"read", "admin"} {
		c := converse(t, &mcp.StreamableClientTransport{Endpoint: proxy.URL + "/" + token})
		c.ask("job", arguments{"job": "invoices"}, "name: invoices")
		c.ask("rehearse", arguments{"day": "2199-01-01"}, `^[^e].*\b1 run`)
	}
}

func TestCallersNeedTheirOwnToken(t *testing.T) {
	t.Setenv("ORRERY_TOKEN", "good")
	for name, tt := range map[string]struct {
		token, session string
		status         int
		want           string
	}{
		"accepted":        {"good", `{"scope": "read", "tokens": true}`, 200, `"name":"why"`},
		"none":            {"", `{"scope": "read", "tokens": true}`, 401, "token"},
		"empty quotes":    {`""`, `{"scope": "read", "tokens": true}`, 401, "token"},
		"an open cluster": {"good", `{"scope": "read"}`, 403, "no API tokens"},
	} {
		member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "Bearer good" {
				w.WriteHeader(http.StatusUnauthorized)
			}
			fmt.Fprint(w, tt.session)
		}))
		defer member.Close()
		request, _ := http.NewRequest(
			"POST",
			listenForAssistants(t, member.URL).String(),
			strings.NewReader(`{"jsonrpc": "2.0", "id": 1, "method": "tools/list"}`),
		)
		request.Header = http.Header{
			"Authorization": {"Bearer " + tt.token},
			"Content-Type":  {"application/json"},
			"Accept":        {"application/json, text/event-stream"},
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if response.StatusCode != tt.status || !strings.Contains(string(body), tt.want) {
			t.Errorf("%s: %s: %s", name, response.Status, body)
		}
	}
}
