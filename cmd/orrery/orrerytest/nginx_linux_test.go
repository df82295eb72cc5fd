package orrerytest

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login/logintest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

const nginxProgram = "/usr/sbin/nginx"

// recipes returns the blocks for nginx on a page of the docs, of which there must be n.
func recipes(t *testing.T, page string, n int) (blocks []string) {
	text, err := os.ReadFile("../../docs/" + page)
	for _, match := range regexp.MustCompile("(?s)```nginx\n(.*?)```").FindAllSubmatch(text, -1) {
		blocks = append(blocks, string(match[1]))
	}
	if len(blocks) != n {
		t.Fatalf("%s has %d blocks for nginx, want %d: %v", page, len(blocks), n, err)
	}
	return blocks
}

// startNginx runs nginx in the session's folder until the test ends. server has the directives of its only server,
// which must listen on address.
func startNginx(t *testing.T, s session, address, server string) {
	if _, err := os.Stat(nginxProgram); err != nil {
		longtest.Missing(t, "nginx", err)
	}
	s.write("nginx.conf", fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; events {}
http {
	access_log access.log;
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	server {
%s
	}
}`, server))
	nginx := exec.CommandContext(t.Context(), nginxProgram, "-p", s.dir, "-c", "nginx.conf", "-e", "stderr")
	nginx.Stderr = t.Output()
	nginx.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := nginx.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nginx.Wait() })
	s.poll(func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
}

// proxied is a cluster with nginx in front of its worker.
type proxied struct {
	staffed
	url     string
	visitor http.Client // connects from visitorAddress
}

// visitorAddress is on loopback, but is not that of the proxy.
const visitorAddress = "127.0.49.4"

// newProxied runs nginx with a recipe, in which only the token and the addresses are replaced.
func newProxied(t *testing.T, identity, recipe, standIn string) proxied {
	s := newStaffed(t, map[string]any{"trusted-proxies": []string{"127.0.0.1"}, "proxy-identity": identity})
	address := networktest.Address(t)
	recipe = strings.NewReplacer(
		"http://10.0.0.1:8080", s.worker, "http://127.0.0.1:4180", standIn, "http://127.0.0.1:9091", standIn,
		"TOKEN", s.id("token create gate --role proxy"),
	).Replace(recipe)
	startNginx(t, s.session, address, "listen "+address+";\n"+recipe)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(visitorAddress)}}
	return proxied{
		s,
		"http://" + address,
		http.Client{
			Timeout:   time.Minute,
			Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true},
		},
	}
}

// want sends a request as the visitor. The pattern applies to the response's Location and body.
func (p proxied) want(status int, pattern, request, body string, headers ...string) {
	p.Helper()
	method, path, _ := strings.Cut(request, " ")
	response, text := fetch(p.T, p.visitor, method, p.url+path, body, headers...)
	text = response.Header.Get("Location") + text
	if response.StatusCode != status || !regexp.MustCompile(pattern).MatchString(text) {
		p.Errorf("%s: %s %.300s\nwant %d %s", request, response.Status, text, status, pattern)
	}
}

// stream opens the events, and returns once the first line has come through.
func (p proxied) stream(header string) io.Reader {
	p.Helper()
	r, _ := http.NewRequestWithContext(p.Context(), "GET", p.url+"/v1/events", nil)
	name, value, _ := strings.Cut(header, ": ")
	r.Header.Set(name, value)
	response, err := p.visitor.Do(r)
	if err != nil || response.StatusCode != http.StatusOK {
		p.Fatal(response, err)
	}
	p.Cleanup(func() { response.Body.Close() })
	rest := bufio.NewReader(response.Body)
	if _, err := rest.ReadString('\n'); err != nil {
		p.Fatal(err)
	}
	return rest
}

// passesPrograms checks what every recipe must let through without a session.
func (p proxied) passesPrograms() {
	const admin, key = "Authorization: Bearer admin", "a key of more than twenty bytes"
	p.pipe(key, "secret set hook --scope shop", exit.OK)
	p.apply(`
- {name: deploy, scope: shop, executor: shell, executor_config: {command: "true"}, triggers: [{call: "secret://hook"}]}
- {name: nas, scope: shop, schedule: "@daily", executor: elsewhere}`)

	p.want(401, "no token", "GET /v1/jobs", "")
	p.want(200, "", "POST /v1/jobs/cart/disable", "", admin, "X-Forwarded-For: 203.0.113.7")
	p.do("audit --job cart -o json", `"from": ?"`+visitorAddress+` via 127.0.0.1"`)
	p.want(200, "", "POST /v1/jobs/cart/enable", "", admin)
	p.stream(admin)

	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(`{"ref": "main"}`))
	p.want(
		202,
		"",
		"POST /v1/jobs/deploy/run",
		`{"ref": "main"}`,
		fmt.Sprintf("X-Hub-Signature-256: sha256=%x", mac.Sum(nil)),
		"Content-Type: application/json",
	)
	p.want(202, "", "POST /v1/jobs/deploy/run", "", "Authorization: Bearer "+key)
	p.want(
		200,
		"OK",
		"POST /ping/"+p.id("token create nas --role ping --scope shop")+"/nas",
		strings.Repeat("output\n", 300_000),
	)

	cli := p.as(p.url, "admin")
	cli.do("job run cart --key orders/42 --at 2099-01-01T00:00")
	cli.do("booking cancel cart orders/42")
	cli.apply("{calendar: long, dates: [01-01]}")
	p.want(
		200,
		"",
		"POST /v1/jobs:apply",
		`[{"calendar": "long", "dates": ["01-02"]}`+strings.Repeat(" ", 2<<20)+`]`,
		admin,
	)
	p.passesLinks()
}

// passesLinks runs a job on a remote worker that connects through the proxy.
func (p proxied) passesLinks() {
	programs, err := live.Build{}.Make(p.Context())
	if err != nil {
		p.Fatal(err)
	}
	worker := exec.CommandContext(p.Context(), programs.Agent, "agent",
		"--node-name", "till", "--data-dir", p.TempDir(), "--stop", "end",
		"--connect", p.url, "--connect-token", p.id("token create berlin --role worker --scope shop --tag site=berlin"))
	worker.Stderr = p.Output()
	worker.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	worker.Cancel = func() error { return worker.Process.Signal(syscall.SIGTERM) } // which also ends its supervisor
	if err := worker.Start(); err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { _ = worker.Wait() })
	p.until("member list", "till .*alive")
	p.apply(`{name: close, schedule: "@manually", scope: shop, tags: {site: berlin}, command: "echo closed"}`)
	p.do("job run close --wait", "closed")
}

func TestNginxUnderAPrefix_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	p := newProxied(t, "headers", recipes(t, "start/web.md", 1)[0], "")
	p.url += "/orrery"
	p.want(200, "<title>", "GET /ui/", "")
	p.passesPrograms()
}

// standIn answers nginx as oauth2-proxy and Authelia do. A session is a cookie with the name of one of the people.
func standIn(t *testing.T, people map[string][]string) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Errorf("a token has reached %s", r.URL)
		}
		switch session, err := r.Cookie("session"); {
		case r.URL.Path == "/oauth2/sign_out":
			http.Redirect(w, r, "/", http.StatusFound)
		case err != nil:
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/oauth2/auth":
			w.Header().Set(
				"Authorization",
				"Bearer "+logintest.Member(session.Value+"@example.com", people[session.Value]...).IDToken(),
			)
			w.WriteHeader(http.StatusAccepted)
		case r.URL.Path == "/api/authz/auth-request" &&
			r.Header.Get("X-Original-URL") != "" &&
			r.Header.Get("X-Original-Method") != "":
			w.Header().Set("Remote-User", session.Value)
			w.Header().Set("Remote-Groups", strings.Join(people[session.Value], ","))
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server
}

func TestNginxThatLogsPeopleIn_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	people := map[string][]string{"dev": {"shop-devs"}, "fan": {"fans,platform"}, "guest": nil}
	for i := range 600 {
		people["dev"] = append(people["dev"], fmt.Sprint("engineering/project-", i))
	}
	blocks := recipes(t, "access/login.md", 3)
	for name, c := range map[string]struct{ identity, recipe, login, logout string }{
		"oauth2-proxy": {"id-token", blocks[1], "/oauth2/sign_in", "/oauth2/sign_out"},
		"Authelia":     {"headers", blocks[2], "https://auth.example.com/", "https://auth.example.com/logout"},
	} {
		t.Run(name, func(t *testing.T) {
			sessions := standIn(t, people)
			p := newProxied(t, c.identity, blocks[0]+c.recipe, sessions.URL)
			const dev = "Cookie: session=dev"
			forged := []string{
				"Remote-User: boss@example.com",
				"Remote-Groups: platform",
				"Remote-Id-Token: " + logintest.Member("boss@example.com").IDToken(),
			}

			p.want(302, c.login, "GET /ui/", "")
			p.want(200, "<title>", "GET /ui/", "", dev)
			p.want(200, `"logout_url":"`+c.logout+`"`, "GET /v1/session", "", dev)
			p.want(200, "", "POST /v1/jobs/cart/run", "", dev, "X-Forwarded-For: 203.0.113.7")
			p.do("audit --job cart -o json", `"way": ?"proxy"`, `"from": ?"`+visitorAddress+` via 127.0.0.1"`)
			p.want(401, "no token", "GET /v1/jobs", "", forged...)
			p.want(403, "no role", "GET /v1/jobs", "", append(forged, "Cookie: session=guest")...)
			if c.identity == "id-token" {
				p.want(403, "no role", "GET /v1/jobs", "", "Cookie: session=fan")
				p.want(302, "^/", "GET "+c.logout, "", dev)
			}
			p.passesPrograms()

			events := p.stream(dev)
			p.do("token delete gate")
			response, text := fetch(t, p.visitor, "POST", p.url+"/v1/jobs/cart/run", "", dev)
			if response.StatusCode != 401 && response.StatusCode != 403 {
				t.Errorf("a write with a revoked token: %s %s", response.Status, text)
			}
			if _, err := io.Copy(io.Discard, events); err != nil {
				t.Errorf("the stream has not ended: %v", err)
			}

			sessions.Close()
			p.want(200, "cart", "GET /v1/jobs", "", "Authorization: Bearer admin")
			if log, _ := os.ReadFile(p.dir + "/access.log"); len(log) == 0 || strings.Contains(string(log), "/ping/") {
				t.Errorf("nginx has logged:\n%s", log)
			}
		})
	}
}
