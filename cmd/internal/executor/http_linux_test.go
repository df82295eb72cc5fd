package executor_test

import (
	"bufio"
	"compress/gzip"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// sink starts a server whose response depends on the path.
func sink(t testing.TB) *httptest.Server {
	over := make(chan struct{})
	mux := http.NewServeMux()
	mux.HandleFunc("/ok", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "all is well") })
	mux.HandleFunc("/status/{code}", func(w http.ResponseWriter, r *http.Request) {
		var code int
		fmt.Sscan(r.PathValue("code"), &code)
		w.WriteHeader(code)
	})
	mux.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/echo", http.StatusTemporaryRedirect)
	})
	mux.HandleFunc("/found", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/echo", http.StatusFound)
	})
	mux.HandleFunc("/round", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/round", http.StatusFound)
	})
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		h := r.Header
		fmt.Fprintf(w, "%s %s host=%s key=%s job=%s due=%s fence=%s own=%s: %s",
			r.Method, r.URL.Path, r.Host, h.Get("Idempotency-Key"),
			h.Get("X-Orrery-Job"), h.Get("X-Orrery-Due"), h.Get("X-Orrery-Fence"), h.Get("X-Own"), body)
	})
	mux.HandleFunc("/slow", func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-over:
		}
	})
	mux.HandleFunc("/huge", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "the first word; ")
		w.(http.Flusher).Flush() // this part arrives alone, and would fit into the record
		chunk := []byte(strings.Repeat("x", 1<<16))
		for range hugeAnswer / len(chunk) {
			_, _ = w.Write(chunk)
		}
		fmt.Fprint(w, "; the last word")
	})
	s := httptest.NewServer(mux)
	t.Cleanup(func() { close(over); s.Close() })
	return s
}

func TestHTTPResults(t *testing.T) {
	t.Parallel()
	m, s := newMember(t), sink(t)
	gone := networktest.Address(t)
	for name, c := range map[string]struct {
		config map[string]string // url is relative to the sink's
		reason execution.Reason
		output string
	}{
		"a success": {map[string]string{"url": "/ok"}, "", "all is well"},
		"not found": {
			map[string]string{"url": "/status/404"}, "exit", "answered 404 Not Found: expected 200 to 299",
		},
		"a code of 200 to 299": {map[string]string{"url": "/status/204"}, "", ""},
		"an expected code":     {map[string]string{"url": "/status/404", "expectCode": "200, 404"}, "", ""},
		"another code": {
			map[string]string{"url": "/status/201", "expectCode": "200,404"},
			"exit",
			"answered 201 Created: expected 200,404",
		},
		"an expected body": {map[string]string{"url": "/ok", "expectBody": "is w.ll$"}, "", "all is well"},
		"another body": {
			map[string]string{"url": "/ok", "expectBody": "^is"}, "exit", `response does not match "^is"`,
		},
		"everything is redirected": {
			map[string]string{"url": "/moved", "method": "PUT", "body": "b:c", "headers": `["X-Own: a:b", "Host: me"]`},
			"",
			"PUT /echo host=me key=%[1]d.0 job=backup due=2026-03-01T02:00:00Z fence=%[1]d own=a:b: b:c",
		},
		"a POST, redirected": {
			map[string]string{"url": "/found", "method": "POST", "body": "b"}, "exit", "where a POST is not repeated",
		},
		"a POST that continues as a GET": {
			map[string]string{"url": "/found", "method": "POST", "body": "b", "redirectPost": "true"}, "", "GET /echo",
		},
		"a circle": {
			map[string]string{"url": "/round"}, "exit", "call failed: stopped after 10 redirects",
		},
		"too slow": {
			map[string]string{"url": "/slow", "timeout": "1"}, "timeout", "aborted after its timeout of 1s",
		},
		"unreachable": {
			map[string]string{"url": "http://" + gone + "/?password=hidden"}, "exit", "connection refused",
		},
		"no url": {
			map[string]string{}, "start_failed", `url "": expected a URL such as https://host/path`,
		},
		"a url of a file": {
			map[string]string{"url": "file:///etc/passwd"}, "start_failed", "expected a URL such as https://host/path",
		},
		"no such method": {
			map[string]string{"url": "/ok", "method": "GE T"}, "start_failed", `method "GE T": expected`,
		},
		"headers as lines": {map[string]string{"url": "/echo", "headers": "X-Own: y"}, "", "own=y"},
		"a header, no name": {
			map[string]string{"url": "/ok", "headers": `[": y"]`},
			"start_failed",
			"headers: entry 1 has no valid header name",
		},
		"a duration": {map[string]string{"url": "/ok", "timeout": "10s"}, "", "all is well"},
		"timeout, no span": {
			map[string]string{"url": "/ok", "timeout": "soon"}, "start_failed", `timeout "soon": expected a duration`,
		},
		"a class of codes": {map[string]string{"url": "/status/404", "expectCode": "2xx,404"}, "", ""},
		"code, no number": {
			map[string]string{"url": "/ok", "expectCode": "ok"}, "start_failed", `expectCode "ok": expected codes`,
		},
		"body, no pattern": {
			map[string]string{"url": "/ok", "expectBody": "("},
			"start_failed",
			`expectBody "(": expected a regular expression`,
		},
		"no certificate": {
			map[string]string{"url": "/ok", "tlsCertificateFile": "/no/such", "tlsCertificateKeyFile": "/no"},
			"start_failed",
			"tlsCertificateFile, tlsCertificateKeyFile: open /no/such",
		},
		"no authorities": {
			map[string]string{"url": "/ok", "tlsRootCAsFile": "/etc/passwd"},
			"start_failed",
			"tlsRootCAsFile: /etc/passwd contains no PEM certificate",
		},
		"debug": {
			map[string]string{"url": "/ok?token=hidden", "debug": "true", "headers": `["Authorization: hidden"]`},
			"",
			"response: HTTP/1.1 200 OK",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if strings.HasPrefix(c.config["url"], "/") {
				c.config["url"] = s.URL + c.config["url"]
			}
			fence := nextFence()
			m.Start(order(fence, "http", c.config))
			r := m.wait(execution.Fence(fence))
			if r.Reason != c.reason || r.Succeeded != (c.reason == "") {
				t.Errorf("ended %+v, want %q", r, c.reason)
			}
			if strings.Contains(c.output, "%[1]d") {
				c.output = fmt.Sprintf(c.output, fence)
			}
			if !strings.Contains(string(r.Output), c.output) || (c.output == "" && len(r.Output) != 0) {
				t.Errorf("output %q, want %q", r.Output, c.output)
			}
			if strings.Contains(string(r.Output), "hidden") {
				t.Errorf("output shows a secret: %q", r.Output)
			}
		})
	}
}

func TestCancelHTTPCall(t *testing.T) {
	t.Parallel()
	m, s := newMember(t), sink(t)
	m.Start(order(1, "http", map[string]string{"url": s.URL + "/slow"}))
	m.waitStarted(1)
	m.End(1, execution.ReasonUser)
	if r := m.wait(1); r.Reason != execution.ReasonUser {
		t.Error(r)
	}
}

func TestACancelledPostMayHaveTakenEffect(t *testing.T) {
	t.Parallel()
	var arrived atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		arrived.Store(true)
		<-r.Context().Done()
	}))
	t.Cleanup(server.Close)
	m := newMember(t)
	m.Start(order(1, "http", map[string]string{"method": "POST", "url": server.URL}))
	eventually(t, "the request", arrived.Load)
	m.End(1, execution.ReasonUser)
	r := m.wait(1)
	attempt := &orrerypb.AttemptRecord{Reason: string(r.Reason), Result: wire.FromResult(r)}
	slot := &orrerypb.SlotRecord{N: 1, Attempts: []*orrerypb.AttemptRecord{attempt}}
	if doubt := work.DoubtOfSlot(slot, true); r.Reason != execution.ReasonUser || doubt != work.CallSent {
		t.Errorf("%q with the doubt %q: %s", r.Reason, doubt, r.Output)
	}
}

// A call outlives the agent as a process does.
func TestHTTPCallOutlivesAgent(t *testing.T) {
	t.Parallel()
	m, s := newMember(t), sink(t)
	m.Start(order(1, "http", map[string]string{"url": s.URL + "/slow"}))
	m.waitStarted(1)
	m.Close()
	again := boot(t, m.dir, "r1")
	if len(again.found) != 1 || again.found[0].Ended != nil {
		t.Fatal(again.found)
	}
	again.End(1, execution.ReasonUser)
	again.wait(1)
}

const hugeAnswer = 5 << 20

// A response is read to its end, which often has the important part.
func TestHugeResponse(t *testing.T) {
	t.Parallel()
	m, s := newMember(t), sink(t)
	r := m.run(order(1, "http", map[string]string{"url": s.URL + "/huge", "expectBody": "x; the last word$"}))
	if !r.Succeeded || len(r.Output) != execution.MaxChainOutput || !r.Truncated ||
		!strings.HasSuffix(string(r.Output), "x; the last word") {
		t.Error(r.Succeeded, len(r.Output), r.Truncated)
	}
	all, err := m.Spool().Tail(idOf(1), spool.Stdout, 1<<30)
	if err != nil || len(all) != len("the first word; ")+hugeAnswer+len("; the last word") {
		t.Error(len(all), err)
	}
}

// A short response is stored in the record, without a file.
func TestShortResponseNeedsNoFile(t *testing.T) {
	t.Parallel()
	m, s := newMember(t), sink(t)
	m.run(order(1, "http", map[string]string{"url": s.URL + "/ok"}))
	m.run(shellOf(2, map[string]string{"command": "true"}))
	if names, err := os.ReadDir(filepath.Join(m.dir, "spool")); err != nil || len(names) != 0 {
		t.Error(names, err)
	}
	p := order(3, "http", map[string]string{"url": s.URL + "/ok"})
	p.Run.Processors = map[string]*orrerypb.Processor{"log": {}} // it reads from the spool
	if r := m.run(p); string(r.Output) != "output in the agent's log" {
		t.Errorf("%q", r.Output)
	}
	if names, err := os.ReadDir(filepath.Join(m.dir, "spool")); err != nil || len(names) != 1 {
		t.Error(names, err)
	}
}

func TestCallsOverTLS(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // some handshakes are meant to fail
	s.StartTLS()
	t.Cleanup(s.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		option, value string
		ok            bool
	}{
		"a stranger":       {"", "", false},
		"its authority":    {"tlsRootCAsFile", ca, true},
		"unverified":       {"tlsNoVerifyPeer", "true", true},
		"explicitly known": {"tlsNoVerifyPeer", "false", false},
	} {
		t.Run(name, func(t *testing.T) {
			fence := nextFence()
			m.Start(order(fence, "http", map[string]string{"url": s.URL, c.option: c.value}))
			if r := m.wait(execution.Fence(fence)); r.Succeeded != c.ok {
				t.Errorf("%+v: %s", r, r.Output)
			}
		})
	}
}

// BenchmarkCalls measures http calls to a local sink through client and supervisor.
func BenchmarkCalls(b *testing.B) {
	s := sink(b)
	benchmark(b, func(fence uint64) (string, map[string]string) {
		return "http", map[string]string{"url": s.URL + "/ok"}
	})
}

// BenchmarkTrue measures processes through client and supervisor.
func BenchmarkTrue(b *testing.B) {
	benchmark(b, func(uint64) (string, map[string]string) { return "shell", map[string]string{"command": "true"} })
}

// BenchmarkEcho is BenchmarkTrue with a line of output.
func BenchmarkEcho(b *testing.B) {
	benchmark(b, func(uint64) (string, map[string]string) { return "shell", map[string]string{"command": "echo done"} })
}

// cpuOf returns the CPU time of a process, without its children.
func cpuOf(pid int) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(int32(^pid<<3|2), &t) // as clock_getcpuclockid
	return time.Duration(t.Nano())
}

// benchmark runs as many concurrent attempts as a member with two cores has slots.
func benchmark(b *testing.B, attempt func(fence uint64) (string, map[string]string)) {
	dir := b.TempDir()
	ended := make(chan execution.Fence, 1<<10)
	m := boot(b, dir, "r1", func(c *executor.Config) { c.Deliver = func(msg any) { noteEnd(b, ended, msg) } })
	fence := uint64(0)
	start := func() {
		fence++
		kind, config := attempt(fence)
		m.Start(order(fence, kind, config))
	}
	pids := map[string]int{"agent": os.Getpid(), "supervisor": supervisorPID(dir)}
	for name, pid := range pids {
		before := cpuOf(pid)
		defer func() { b.ReportMetric(float64((cpuOf(pid)-before).Microseconds())/float64(b.N), name+"-µs/op") }()
	}
	began := time.Now()
	b.ResetTimer()
	for range min(b.N, 64) {
		start()
	}
	for range b.N {
		m.Forget(<-ended)
		if fence < uint64(b.N) {
			start()
		}
	}
	b.ReportMetric(float64(b.N)/time.Since(began).Seconds(), "attempts/s")
}

func noteEnd(b *testing.B, ended chan<- execution.Fence, msg any) {
	if e, ok := msg.(actors.ProcessEnded); ok {
		if !e.Result.Succeeded {
			b.Errorf("%+v: %s", e.Result, e.Result.Output)
		}
		ended <- e.Fence
	}
}

// An unsafe request is sent only once, even if its connection breaks.
func TestPostIsSentOnce(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	var mu sync.Mutex
	requests := 0
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				for r := bufio.NewReader(conn); ; {
					request, err := http.ReadRequest(r)
					if err != nil {
						return
					}
					_, _ = io.Copy(io.Discard, request.Body)
					mu.Lock()
					requests++
					breaks := requests == 2
					mu.Unlock()
					if breaks {
						return
					}
					fmt.Fprint(conn, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
				}
			}()
		}
	}()
	m := newMember(t)
	post := map[string]string{"url": "http://" + l.Addr().String(), "method": "post", "body": "payment"}
	if r := m.run(order(1, "http", post)); !r.Succeeded {
		t.Errorf("%+v: %q", r, r.Output)
	}
	r := m.run(order(2, "http", post))
	if string(r.Output) != "call failed: the server closed the connection without a response\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
	mu.Lock()
	defer mu.Unlock()
	if requests != 2 {
		t.Errorf("two calls made %d requests", requests)
	}
}

// redirecting starts a server that redirects with the status and target in the path; "away" is a
// second such server. Other paths echo the request.
func redirecting(t *testing.T) *httptest.Server {
	var here, away *httptest.Server
	handle := func(w http.ResponseWriter, r *http.Request) {
		var code int
		if n, _ := fmt.Sscanf(r.URL.Path, "/%d/", &code); n == 1 {
			host, rest := "http://"+r.Host, strings.TrimPrefix(r.URL.Path, fmt.Sprintf("/%d", code))
			if next, ok := strings.CutPrefix(rest, "/away"); ok {
				host, rest = away.URL, next
			} else if next, ok := strings.CutPrefix(rest, "/back"); ok {
				host, rest = here.URL, next
			}
			http.Redirect(w, r, host+rest, code)
			return
		}
		if r.URL.Path == "/denied" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s %s", r.Method, body)
		for _, name := range []string{
			"Authorization", "Cookie", "X-Own", "Referer", "Accept", "X-Orrery-Job", "Idempotency-Key",
		} {
			if value := r.Header.Get(name); value != "" {
				fmt.Fprintf(w, " %s=%s", name, value)
			}
		}
	}
	here, away = httptest.NewServer(http.HandlerFunc(handle)), httptest.NewServer(http.HandlerFunc(handle))
	t.Cleanup(here.Close)
	t.Cleanup(away.Close)
	return here
}

func TestRedirects(t *testing.T) {
	t.Parallel()
	m, s := newMember(t), redirecting(t)
	for _, c := range []struct {
		method, path, expect string
		ok                   bool
		output               string
	}{
		{"GET", "/302/end", "", true, "GET  Authorization=x Cookie=x X-Own=x Accept=x"},
		{"GET", "/302/away/end", "", true, "GET  Accept=x"},
		{"GET", "/302/away/302/back/end", "", true, "GET  Accept=x"},
		{"POST", "/307/end", "", true, "POST b Authorization=x Cookie=x X-Own=x Accept=x"},
		{"POST", "/308/away/end", "", true, "POST b Accept=x"},
		{
			"POST",
			"/301/end",
			"",
			false,
			"answered 301 Moved Permanently to " + s.URL + "/end, where a POST is not repeated: expected 200 to 299\n",
		},
		{
			"DELETE",
			"/302/end",
			"",
			false,
			"answered 302 Found to " + s.URL + "/end, where a DELETE is not repeated: expected 200 to 299",
		},
		{"POST", "/302/end", "2xx,302", true, ""},
		{
			"POST",
			"/303/end",
			"",
			true,
			"orrery: answered 303 See Other; the output is the response to GET " + s.URL + "/end\nGET  Authorization=x",
		},
		{"GET", "/302/away/denied", "", false, "answered 401 Unauthorized by "},
		{
			"GET",
			"/302/away/denied",
			"",
			false,
			", a redirect target that did not get the job's headers: expected 200 to 299\n",
		},
	} {
		fence := nextFence()
		m.Start(order(fence, "http", map[string]string{
			"url": s.URL + c.path + "?token=hidden", "method": c.method, "body": "b", "expectCode": c.expect,
			"headers": `{"Authorization": "x", "Cookie": "x", "X-Own": "x", "Accept": "x"}`,
		}))
		r := m.wait(execution.Fence(fence))
		if r.Succeeded != c.ok || !strings.Contains(string(r.Output), c.output) ||
			strings.Contains(string(r.Output), "hidden") || strings.Contains(string(r.Output), "Referer") {
			t.Errorf("%s %s: %+v: %q, want %q", c.method, c.path, r, r.Output, c.output)
		}
		if !strings.Contains(c.path, "away") || !c.ok {
			continue
		}
		if got := string(r.Output); strings.Contains(got, "X-Own") || strings.Contains(got, "Authorization") {
			t.Errorf("%s %s: another host got the job's headers: %q", c.method, c.path, got)
		}
		if got := string(r.Output); !strings.Contains(got, "Idempotency-Key=") {
			t.Errorf("%s %s: another host cannot recognize a repeated request: %q", c.method, c.path, got)
		}
	}
}

// A redirect that repeats the request forwards the body, unless that would drop encryption or send a
// secret to another host.
func TestRedirectBodies(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m, plain := boot(t, dir, "r1", withVault(io.Discard)), redirecting(t)
	safe := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, plain.URL+"/end?token=hidden", http.StatusPermanentRedirect)
	}))
	defer safe.Close()
	const secret = `{{secret "db"}}`
	for _, c := range []struct {
		url, body string
		ok        bool
		output    string
	}{
		{plain.URL + "/307/away/end", "b", true, "POST b"},
		{plain.URL + "/307/end", secret, true, "POST [redacted]"},
		{
			plain.URL + "/307/away/end",
			secret,
			false,
			"/end, another host, which must not get the secrets in the body: expected 200 to 299",
		},
		{
			safe.URL,
			"b",
			false,
			"answered 308 Permanent Redirect to " + plain.URL +
				"/end?token=[redacted], where the body would be sent unencrypted: expected",
		},
		{safe.URL, "", true, "POST "},
	} {
		r := m.run(withSecret(t, order(nextFence(), "http", map[string]string{
			"url": c.url, "method": "POST", "body": c.body, "tlsNoVerifyPeer": "true",
		}), password))
		if r.Succeeded != c.ok || !strings.Contains(string(r.Output), c.output) {
			t.Errorf("%s with %q: %+v: %q, want %q", c.url, c.body, r, r.Output, c.output)
		}
	}
}

// Responses may be compressed, empty, truncated, or use other versions of HTTP.
func TestResponseEncodings(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	mux := http.NewServeMux()
	mux.HandleFunc("/packed", func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			return
		}
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		defer z.Close()
		fmt.Fprint(z, "unpacked")
	})
	mux.HandleFunc("/empty", func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusNoContent) })
	mux.HandleFunc("/half", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "10")
		fmt.Fprint(w, "half")
	})
	mux.HandleFunc("/types", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header["Content-Type"], " ", r.Header["X-Own"])
	})
	mux.HandleFunc("/version", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Method, " ", r.Proto) })
	s := httptest.NewUnstartedServer(mux)
	s.EnableHTTP2 = true
	s.StartTLS()
	t.Cleanup(s.Close)
	for _, c := range []struct {
		name   string
		config map[string]string
		ok     bool
		output string
	}{
		{"packed", map[string]string{"url": "/packed", "expectBody": "^unpacked$"}, true, "unpacked"},
		{
			"packed, by a copied header",
			map[string]string{
				"url":        "/packed",
				"headers":    "Accept-Encoding: gzip, deflate, br",
				"expectBody": "^unpacked$",
			},
			true,
			"unpacked",
		},
		{"empty", map[string]string{"url": "/empty"}, true, ""},
		{
			"empty, not as expected",
			map[string]string{"url": "/empty", "expectBody": "."},
			false,
			"response does not match \".\"\n",
		},
		{
			"a header twice",
			map[string]string{"url": "/types", "headers": "Content-Type: a/a\nX-Own: 1\ncontent-type: b/b\nX-Own: 2"},
			true,
			"[b/b] [1 2]",
		},
		{"no body asked for", map[string]string{"url": "/version", "method": "HEAD"}, true, ""},
		{"in part", map[string]string{"url": "/half"}, false, "answered 200 OK, but the body was cut short: "},
		{"HTTP/2", map[string]string{"url": "/version"}, true, "GET HTTP/2.0"},
		{"HTTP/2, alone", map[string]string{"url": "/version", "method": "POST"}, true, "POST HTTP/2.0"},
	} {
		c.config["url"] = s.URL + c.config["url"]
		c.config["tlsNoVerifyPeer"] = "yes"
		fence := nextFence()
		m.Start(order(fence, "http", c.config))
		r := m.wait(execution.Fence(fence))
		if r.Succeeded != c.ok || !strings.HasPrefix(string(r.Output), c.output) ||
			(c.output == "" && len(r.Output) > 0) {
			t.Errorf("%s: %+v: %q, want %q", c.name, r, r.Output, c.output)
		}
	}
}

// Calls use the proxy from the member's environment.
func TestProxyFromEnvironment(t *testing.T) {
	proxy := httptest.NewServer(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "for ", r.URL) }),
	)
	t.Cleanup(proxy.Close)
	t.Setenv("http_proxy", proxy.URL)
	m := newMember(t)
	r := m.run(order(1, "http", map[string]string{"url": "http://outside.invalid/x"}))
	if string(r.Output) != "for http://outside.invalid/x" {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

// certificateOf writes a self-signed certificate for a name and for this machine, and its key.
func certificateOf(t *testing.T, name string) (certificate, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	about := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: name},
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(24 * time.Hour),
		BasicConstraintsValid: true,
		IsCA:                  true,
	}
	public, err := x509.CreateCertificate(rand.Reader, about, about, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write := func(name, kind string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return write("cert.pem", "CERTIFICATE", public), write("key.pem", "PRIVATE KEY", secret)
}

// A call presents the job's client certificate to a server that requires one.
func TestClientCertificate(t *testing.T) {
	t.Parallel()
	certificate, key := certificateOf(t, "backup")
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.TLS.PeerCertificates[0].Subject.CommonName)
	}))
	s.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	s.StartTLS()
	t.Cleanup(s.Close)
	r := newMember(t).run(order(1, "http", map[string]string{
		"url": s.URL, "tlsNoVerifyPeer": "true",
		"tlsCertificateFile": certificate, "tlsCertificateKeyFile": key,
	}))
	if !r.Succeeded || string(r.Output) != "backup" {
		t.Errorf("%+v: %s", r, r.Output)
	}
}
