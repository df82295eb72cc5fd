package client

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/check"
)

const patience = 2 * time.Minute

func connect(t *testing.T, handler http.Handler) *Client { return connectWith(t, handler, patience) }

func connectWith(t *testing.T, handler http.Handler, patience time.Duration) *Client {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	c, err := New(Config{Address: server.URL, Token: "secret", Patience: patience})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// replies serves its handlers in order, and repeats the last one.
type replies struct {
	mu   sync.Mutex
	all  []func(http.ResponseWriter)
	seen []*http.Request
}

func (r *replies) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen = append(r.seen, q)
	r.all[min(len(r.seen), len(r.all))-1](w)
}

func status(code int, text string) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) {
		w.WriteHeader(code)
		fmt.Fprint(w, text)
	}
}

// cut drops the connection without a response.
func cut(w http.ResponseWriter) { panic(http.ErrAbortHandler) }

func TestCallsWithoutKeyAreNotRetried(t *testing.T) {
	for name, ask := range map[string]func(*Client) error{
		"leave":    func(c *Client) error { _, err := c.Leave(context.Background(), false); return err },
		"join":     func(c *Client) error { _, err := c.Join(context.Background()); return err },
		"transfer": func(c *Client) error { return c.TransferLeader(context.Background()) },
		"restore": func(c *Client) error {
			return c.RestoreSnapshot(context.Background(), strings.NewReader("x"), api.RestoreOptions{})
		},
	} {
		r := &replies{all: []func(http.ResponseWriter){status(503, "no leader")}}
		if err := ask(connect(t, r)); check.CodeOf(err) != check.Unavailable || len(r.seen) != 1 {
			t.Errorf("%s: %v after %d requests, want unavailable after one", name, err, len(r.seen))
		}
	}
}

func TestErrorsHaveTheCodeOfTheirStatus(t *testing.T) {
	problem, _ := json.Marshal(api.Problem{Detail: "job \"a\": no such job", Code: check.NotFound})
	for code, c := range map[int]struct {
		body string
		code check.Code
		text string
	}{
		400: {"Job validation failed: name", check.Invalid, "Job validation failed: name"},
		401: {"no token", Denied, "no token"},
		403: {"scope", Denied, "scope"},
		404: {string(problem), check.NotFound, `job "a": no such job`},
		405: {"", check.Invalid, "405 Method Not Allowed"},
		409: {"changed", check.Conflict, "changed"},
		412: {"changed", check.Conflict, "changed"},
		413: {"long", check.Invalid, "long"},
		500: {"a bug", check.Internal, "a bug"},
	} {
		_, err := connect(t, &replies{all: []func(http.ResponseWriter){status(code, c.body)}}).
			Job(context.Background(), "a")
		if check.CodeOf(err) != c.code || err.Error() != c.text {
			t.Errorf("%d: %s %q, want %s %q", code, check.CodeOf(err), err, c.code, c.text)
		}
	}
}

// A 404 for an unknown route must not look like a missing job.
func TestUnknownRouteIsNotNotFound(t *testing.T) {
	_, err := connect(t, http.NotFoundHandler()).Status(context.Background())
	if check.CodeOf(err) != check.Invalid || !strings.HasPrefix(err.Error(), "/v1/status is unknown to this member") {
		t.Errorf("%s %v", check.CodeOf(err), err)
	}
}

func TestRetriesTimeOut(t *testing.T) {
	c, err := New(Config{Address: networktest.Address(t), Patience: 300 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Toggle(context.Background(), "a"); check.CodeOf(err) != check.Unavailable ||
		!errors.Is(err, ErrNoAgent) {
		t.Errorf("a write that was never sent: %v, want unavailable", err)
	}
	server := httptest.NewServer(&replies{all: []func(http.ResponseWriter){cut}})
	defer server.Close()
	if c, err = New(Config{Address: server.URL, Patience: 300 * time.Millisecond}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Toggle(context.Background(), "a"); check.CodeOf(err) != check.Unknown {
		t.Errorf("a write whose answers were lost: %v, want unknown", err)
	}
	if _, err := c.Job(context.Background(), "a"); check.CodeOf(err) != check.Unavailable {
		t.Errorf("a read whose answers were lost: %v, want unavailable", err)
	}
}

func TestNamesAndQueriesAreEscaped(t *testing.T) {
	r := &replies{all: []func(http.ResponseWriter){status(200, "[]")}}
	c := connect(t, r)
	_, err := c.Jobs(context.Background(), JobQuery{Text: "a&b", Metadata: map[string]string{"k": "v=1"}, Desc: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Next(context.Background(), "a/b ?", 3); err != nil {
		t.Fatal(err)
	}
	want := []string{"/v1/jobs?_order=DESC&metadata%5Bk%5D=v%3D1&q=a%26b", "/v1/jobs/a%2Fb%20%3F/next?count=3"}
	if diff := cmp.Diff(want, []string{r.seen[0].URL.RequestURI(), r.seen[1].URL.RequestURI()}); diff != "" {
		t.Error("(-want +got):\n" + diff)
	}
}

func TestBadAddresses(t *testing.T) {
	for _, address := range []string{"", "ftp://a", "http://", "http://a b"} {
		if _, err := New(Config{Address: address}); check.CodeOf(err) != check.Invalid {
			t.Errorf("%q: %v, want invalid", address, err)
		}
	}
}

func TestAnUntrustedServerIsDenied(t *testing.T) {
	server := httptest.NewUnstartedServer(&replies{all: []func(http.ResponseWriter){status(200, "[]")}})
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	c, err := New(Config{Address: server.URL, Patience: patience})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Jobs(context.Background(), JobQuery{}); check.CodeOf(err) != Denied {
		t.Errorf("%v, want denied", err)
	}
	own, other := filepath.Join(t.TempDir(), "ca.pem"), filepath.Join(t.TempDir(), "other.pem")
	for path, kind := range map[string]string{own: "CERTIFICATE", other: "PUBLIC KEY"} {
		err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: server.Certificate().Raw}), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, test := range map[string]struct {
		cfg  Config
		code check.Code
	}{
		"unchecked":              {Config{SkipVerify: true}, ""},
		"trusted":                {Config{CAFile: own}, ""},
		"trusted by its name":    {Config{CAFile: own, ServerName: "example.com"}, ""},
		"of another name":        {Config{CAFile: own, ServerName: "example.org"}, Denied},
		"an invalid file":        {Config{CAFile: own + "x"}, check.Invalid},
		"a file of other things": {Config{CAFile: other}, check.Invalid},
	} {
		test.cfg.Address = server.URL
		test.cfg.Patience = patience
		c, err := New(test.cfg)
		if err == nil {
			_, err = c.Jobs(t.Context(), JobQuery{})
		}
		if check.CodeOf(err) != test.code {
			t.Errorf("%s: %v, want %q", name, err, test.code)
		}
	}
}

// The error for a missing token does not depend on the server's message.
func TestNoToken(t *testing.T) {
	server := httptest.NewServer(&replies{all: []func(http.ResponseWriter){status(401, "no token")}})
	defer server.Close()
	c, err := New(Config{Address: strings.TrimPrefix(server.URL, "http://")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Jobs(t.Context(), JobQuery{}); !errors.Is(err, ErrNoToken) || check.CodeOf(err) != Denied {
		t.Errorf("%v, want that a token is required", err)
	}
	if _, err := connect(t, server.Config.Handler).Jobs(t.Context(), JobQuery{}); errors.Is(err, ErrNoToken) ||
		check.CodeOf(err) != Denied {
		t.Errorf("%v, want that the token is denied", err)
	}
}

func TestFollowResumes(t *testing.T) {
	output := func(id, data string) string {
		return fmt.Sprintf("event: output\nid: %s\ndata: {\"stream\":\"stdout\",\"data\":%q}\n\n", id, data)
	}
	r := &replies{all: []func(http.ResponseWriter){
		func(w http.ResponseWriter) { fmt.Fprint(w, output("5", "one ")); w.(http.Flusher).Flush(); cut(w) },
		status(503, "the member is away"),
		status(
			200,
			output("9", "two")+
				"event: end\ndata: {\"truncated\":true,\"execution\":{\"id\":\"7\",\"state\":\"failed\"}}\n\n",
		),
	}}
	var got string
	end, err := connect(t, r).Follow(context.Background(), "a", "7", 1, "", func(o api.OutputEvent) error {
		got += o.Data
		return nil
	})
	if err != nil || got != "one two" || !end.Truncated || end.Execution.State != "failed" {
		t.Errorf("%q, %+v, %v", got, end, err)
	}
	if len(r.seen) != 3 || r.seen[2].Header.Get("Last-Event-ID") != "5" {
		t.Errorf("%d requests; the last resumes from %q, want 5",
			len(r.seen), r.seen[len(r.seen)-1].Header.Get("Last-Event-ID"))
	}
	r = &replies{
		all: []func(http.ResponseWriter){
			status(200, "event: error\ndata: {\"code\":\"not_found\",\"detail\":\"it is gone\"}\n\n"),
		},
	}
	if _, err := connect(t, r).Follow(
		context.Background(), "a", "7", 1, "", nil,
	); check.CodeOf(err) != check.NotFound {
		t.Errorf("%v, want the server's error", err)
	}
	r = &replies{all: []func(http.ResponseWriter){status(200, "")}}
	if _, err := connectWith(t, r, 0).Follow(
		context.Background(), "a", "7", 1, "", nil,
	); check.CodeOf(err) != check.Unavailable {
		t.Errorf("a stream that always breaks: %v, want unavailable", err)
	}
}

func TestPauses(t *testing.T) {
	got, err := connect(t, &replies{
		all: []func(http.ResponseWriter){status(200, `{"paused":true}`), status(200, `{"paused":false}`)},
	}).Pauses(t.Context())
	if want := (Pauses{Schedule: true}); got != want || err != nil {
		t.Errorf("%+v, %v", got, err)
	}
}

// No more executions are fetched than requested.
func TestExecutionsComeInPages(t *testing.T) {
	for limit, want := range map[int][]string{
		0: {"limit=1000", "before=7&limit=1000", "before=5&limit=1000"},
		3: {"limit=3", "before=7&limit=1"},
	} {
		two := `[{"id":"8"},{"id":"7"}]`
		r := &replies{
			all: []func(http.ResponseWriter){
				with("X-Orrery-More", "7", status(200, two)),
				with("X-Orrery-More", "5", status(200, `[{"id":"6"}]`)),
				status(200, "[]"),
			},
		}
		found, err := connect(t, r).Executions(t.Context(), ExecutionQuery{Limit: limit})
		var asked []string
		for _, q := range r.seen {
			asked = append(asked, q.URL.RawQuery)
		}
		if diff := cmp.Diff(want, asked); diff != "" || err != nil || len(found) != 3 || found[2].ID != "6" {
			t.Errorf("at most %d: %+v, %v, asked for (-want +got):\n%s", limit, found, err, diff)
		}
	}
}

// A malformed response is Unavailable for a read, and Unknown for a write.
func TestMalformedResponse(t *testing.T) {
	for _, text := range []string{"", `{"name":`} {
		c := connect(t, &replies{all: []func(http.ResponseWriter){status(200, text)}})
		if _, err := c.Job(t.Context(), "a"); check.CodeOf(err) != check.Unavailable {
			t.Errorf("a read that is answered %q: %v", text, err)
		}
		if _, err := c.Toggle(t.Context(), "a"); check.CodeOf(err) != check.Unknown {
			t.Errorf("a write that is answered %q: %v", text, err)
		}
	}
	run := &replies{all: []func(http.ResponseWriter){with("X-Orrery-Execution", "7", status(200, "")), status(200, "")}}
	c := connect(t, run)
	if id, err := c.Run(t.Context(), "a"); id != "7" || err != nil {
		t.Errorf("%q, %v", id, err)
	}
	if _, err := c.Run(t.Context(), "a"); check.CodeOf(err) != check.Internal {
		t.Errorf("an execution without a number: %v", err)
	}
}

// noticing returns a client that collects its notices.
func noticing(t *testing.T, latest bool, answers ...func(http.ResponseWriter)) (*Client, *replies, *[]string) {
	t.Helper()
	r := &replies{all: answers}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	heard := new([]string)
	c, err := New(Config{
		Address:  server.URL,
		Patience: patience,
		Latest:   latest,
		Notice:   func(text string) { *heard = append(*heard, text) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return c, r, heard
}

func list(w http.ResponseWriter) { fmt.Fprint(w, "[]") }

func with(header, value string, response func(http.ResponseWriter)) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) { w.Header().Set(header, value); response(w) }
}

// Latest reads from the leader. Without one, it returns the last known state with a notice.
func TestLinearizableReads(t *testing.T) {
	c, r, heard := noticing(t, true, list, status(503, "nobody leads"), with("X-Whom", "one", list))
	for range 2 {
		if _, err := c.Jobs(context.Background(), JobQuery{}); err != nil {
			t.Fatal(err)
		}
	}
	var asked []string
	for _, q := range r.seen {
		asked = append(asked, q.URL.RawQuery)
	}
	if diff := cmp.Diff([]string{"consistent=", "consistent=", ""}, asked); diff != "" {
		t.Error("(-want +got):\n" + diff)
	}
	if diff := cmp.Diff([]string{"warning: nobody leads; this is the last state known to one"}, *heard); diff != "" {
		t.Error("(-want +got):\n" + diff)
	}
}
