package kube

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// server is a server with HTTP/2, and a folder that has its certificate as ca.crt.
type server struct {
	*httptest.Server
	t      *testing.T
	folder string
}

func serve(t *testing.T, handler http.HandlerFunc) server {
	s := server{httptest.NewUnstartedServer(handler), t, t.TempDir()}
	s.EnableHTTP2 = true
	s.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	s.Config.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: 100} // as kube-apiserver
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	s.write("ca.crt", s.authority())
	return s
}

func (s server) authority() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

func (s server) write(name, content string) (path string) {
	path = filepath.Join(s.folder, name)
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// trusting are the keys of a cluster that reach a server.
const trusting = "server: $URL, certificate-authority: ca.crt"

// kubeconfig writes a file whose current context has a cluster and a user with these keys.
func (s server) kubeconfig(cluster, user string) (path string) {
	return s.write("config", fmt.Sprintf(`current-context: ours
contexts:
- {name: other, context: {cluster: other, user: other}}
- {name: ours, context: {cluster: c, user: u, namespace: jobs, extensions: [{name: note, extension: {a: b}}]}}
clusters:
- {name: c, cluster: {%s}}
users:
- {name: other, user: {auth-provider: {name: oidc}}}
- {name: u, user: {%s}}
`, strings.ReplaceAll(cluster, "$URL", s.URL), user))
}

func (s server) connect(cluster, user string) *Client {
	s.t.Helper()
	c, err := Connect(s.kubeconfig(cluster, user))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(c.Close)
	return c
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got the error %v, want one with %q and without the secret", err, part)
	}
}

func TestCallSendsTheRequest(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, `"%s %s %s %s %s %s"`, r.Proto, r.Method, r.URL, r.Header["Content-Type"], r.Header["Accept"], body)
	}).connect("server: $URL/k8s/c%2F1/, certificate-authority: ca.crt", "")
	for want, r := range map[string]Request{
		"GET /k8s/c%2F1/a%3Fb?s=x%3Dy [] [*/*] ": {Path: "/a?b", Query: url.Values{"s": {"x=y"}}, Accept: "*/*"},

		"POST /k8s/c%2F1/a [application/json] [application/json] [1]": {Method: "POST", Path: "/a", Body: []int{1}},

		"PATCH /k8s/c%2F1/a [a/b] [application/json] 1": {Method: "PATCH", Path: "/a", Body: 1, ContentType: "a/b"},
	} {
		var got string
		if err := c.Call(t.Context(), r, &got); err != nil || got != "HTTP/2.0 "+want {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	for body, want := range map[string]Refusal{
		`{"reason":"AlreadyExists","message":"it exists"}`: {409, "AlreadyExists", "it exists"},
		`{"message":"Unauthorized"}`:                       {401, "", "renew it"},
		"no healthy\nupstream\n":                           {502, "", "502 Bad Gateway: no healthy upstream"},
		"":                                                 {307, "", "redirects are not followed"},
	} {
		c := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(want.Code)
			fmt.Fprint(w, body)
		}).connect(trusting, "")
		_, err := c.Open(t.Context(), Request{})
		wantError(t, err, want.Message)
		if got, _ := errors.AsType[*Refusal](err); CodeOf(err) != want.Code || got.Reason != want.Reason {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
}

func TestAWriteWithoutAnAnswerIsNotRepeated(t *testing.T) {
	var writes atomic.Int32
	var s server
	s = serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			writes.Add(1)
			s.CloseClientConnections()
		}
	})
	c := s.connect(trusting, "")
	if err := c.Call(t.Context(), Request{}, nil); err != nil {
		t.Fatal(err)
	}
	err := c.Call(t.Context(), Request{Method: "POST", Body: 1}, nil)
	if err == nil || CodeOf(err) != 0 || writes.Load() != 1 {
		t.Errorf("got %v after %d writes, want no answer after one", err, writes.Load())
	}
}

func TestOnlyTheHeadersOfAStreamHaveATimeLimit(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/headers" {
			w.(http.Flusher).Flush()
		}
		select {
		case <-finish:
			fmt.Fprint(w, "late")
		case <-r.Context().Done():
		}
	}).connect(trusting, "")
	c.timeout = 3 * time.Second
	log, err := c.Open(t.Context(), Request{Path: "/headers"})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	_, err = c.Open(t.Context(), Request{Path: "/silent"})
	wantError(t, err, "no answer within 3s")
	c.timeout = 50 * time.Millisecond
	if err := c.Call(t.Context(), Request{Path: "/headers"}, nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a call with an endless body: %v", err)
	}
	close(finish)
	if got, err := io.ReadAll(log); string(got) != "late" {
		t.Errorf("the stream has %q and %v", got, err)
	}
}

func TestUnreadStreamsBlockNoCall(t *testing.T) {
	output := make([]byte, 2*streamBuffer)
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Write(output)
		if r.URL.Path == "/log" {
			<-r.Context().Done()
		}
	}).connect(trusting, "")
	for range 500 {
		log, err := c.Open(t.Context(), Request{Path: "/log"})
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
	}
	if err := c.Call(t.Context(), Request{Method: "POST"}, nil); err != nil {
		t.Error(err)
	}
}

func TestListReadsAllPages(t *testing.T) {
	pages := map[string]string{
		"limit=250&resourceVersion=0&s=1": `{"metadata":{"resourceVersion":"7","continue":"a"},"items":[1,2]}`,
		"continue=a&limit=250&s=1":        `{"metadata":{"resourceVersion":"7","continue":"b"},"items":[]}`,
		"continue=b&limit=250&s=1":        `{"metadata":{"resourceVersion":"7"},"items":[3]}`,
		"continue=loop&limit=250":         `{"metadata":{"continue":"loop"}}`,
		"limit=250":                       "<html>",
	}
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, pages[r.URL.RawQuery])
	}).connect(trusting, "")
	items, version, err := List[int](t.Context(), c, "/pods", url.Values{"s": {"1"}, "resourceVersion": {"0"}})
	if err != nil || version != "7" || !slices.Equal(items, []int{1, 2, 3}) {
		t.Errorf("got %v at %q, and %v", items, version, err)
	}
	_, _, err = List[int](t.Context(), c, "/pods", url.Values{"continue": {"loop"}})
	wantError(t, err, "more than 600 pages")
	_, _, err = List[int](t.Context(), c, "/pods", nil)
	wantError(t, err, "check the server's address")
}

func TestRetryAfterHoldsBackTheNextRequest(t *testing.T) {
	var requests atomic.Int32
	c := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusTooManyRequests)
	}).connect(trusting, "token: a")
	if err := c.Call(t.Context(), Request{Path: "/"}, nil); CodeOf(err) != http.StatusTooManyRequests {
		t.Fatal(err)
	}
	if left := time.Until(*c.busyUntil.Load()); left > maxBusy {
		t.Errorf("it would wait for %v", left)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := c.Call(ctx, Request{Path: "/"}, nil); !errors.Is(err, context.DeadlineExceeded) || requests.Load() != 1 {
		t.Errorf("%v after %d requests", err, requests.Load())
	}
}
