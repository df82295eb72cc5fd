package httpapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/memserver"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// patience is longer than anything here takes, even on a loaded machine.
const patience = 2 * time.Minute

// world is a cluster of one server, "a", with all its actors, and an agent, "b", that has no state and asks a. Jobs
// behave as in [memserver.Machine].
type world struct {
	*memserver.Server
	t testing.TB

	mu      sync.Mutex
	started []*orrerypb.RunAttempt // only those with parameters
	calls   []string               // of Admin and Snapshots

	workers []*remoteWorker // guarded by mu

	a, b *member
}

// member is the backend of one member.
type member struct {
	planned atomic.Pointer[api.RestoreOptions] // of the latest plan of a restore

	further []api.Member // that it knows beside the usual ones

	*world
	name   string
	server bool
	api    *httpapi.API
	inner  *httptest.Server
	outer  *httptest.Server
	ready  error
	tags   map[string]string // of a, in the list of members
	lags   map[string]uint64
	clock  time.Duration // clock offset

	// behind means that the member's state has no job yet.
	behind bool

	// between, if set, is called once, after the member gets the response to a write and before it returns it. Later
	// reads fail with its result.
	between func() error

	// before, if set, is called once, just before the member sends a write.
	before func()
	deaf   error
}

func newWorld(t testing.TB, options ...func(*httpapi.Options)) *world {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	return newWorldOn(t, state, options...)
}

// newWorldOn returns a world that takes over a state.
func newWorldOn(t testing.TB, state *store.State, options ...func(*httpapi.Options)) *world {
	// The end of a date, and the due times of the tests' usual schedules.
	longtest.Avoid(t, "0,30 * * * *", 10*time.Second)
	w := &world{t: t}
	w.Server = memserver.Start(t, state, w.start)
	w.a, w.b = w.member("a", true, options), w.member("b", false, options)
	return w
}

func (w *world) member(name string, server bool, options []func(*httpapi.Options)) *member {
	m := &member{world: w, name: name, server: server}
	o := httpapi.Options{Notifier: fakeNotifier{}}
	for _, option := range options {
		option(&o)
	}
	m.api = httpapi.New(m, o)
	m.inner = httptest.NewServer(m.api.Members())
	m.outer = httptest.NewUnstartedServer(nil)
	m.outer.Config = httpapi.Server(m.api)
	m.outer.Start()
	w.t.Cleanup(func() {
		m.outer.CloseClientConnections()
		m.outer.Close()
		m.inner.CloseClientConnections()
		m.inner.Close()
	})
	return m
}

// start notes a process that has parameters.
func (w *world) start(run *orrerypb.RunAttempt) {
	if run.GetParams() != nil {
		w.mu.Lock()
		w.started = append(w.started, run)
		w.mu.Unlock()
	}
}

// running waits until an execution runs, and returns its attempt.
func (w *world) running(id string) (run *orrerypb.RunAttempt) {
	w.t.Helper()
	eventually(w.t, "execution "+id+" runs", func() bool {
		all := w.Machine.Running()
		i := slices.IndexFunc(all, func(r *orrerypb.RunAttempt) bool {
			return api.FormatID(r.GetAttempt().GetExecution()) == id
		})
		if i >= 0 {
			run = all[i]
		}
		return run != nil
	})
	return run
}

// The backend.

func (m *member) Self() gateway.Self {
	return gateway.Self{
		Name:    m.name,
		Version: "1.2.3",
		Server:  m.server,
		Serf:    map[string]string{"members": "2"},
		Tags:    map[string]string{"dc": "dc1"},
	}
}
func (m *member) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	read := r.GetGetJob() != nil || r.GetStatus() != nil
	if read && m.deaf != nil {
		return &orrerypb.Response{
			Answer: &orrerypb.Answer{Code: string(check.CodeOf(m.deaf)), Text: m.deaf.Error()},
		}, nil
	}
	if get := r.GetGetJob(); get != nil && m.behind && !get.GetConsistent() {
		return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.NotFound), Text: "no such job yet"}}, nil
	}
	if before := m.before; before != nil && !read && !actors.IsLocalRead(r) {
		m.before = nil
		before()
	}
	response, err := m.Host.AskInOrder(ctx, r, func() { gateway.Sent(ctx) })
	if status := r.GetStatus(); status != nil && m.behind && !status.GetConsistent() && err == nil {
		response.Revision = 0 // no calendar yet
	}
	if between := m.between; between != nil && !read {
		m.between = nil
		m.deaf = between()
	}
	return response, err
}
func (m *member) Members() []api.Member {
	tags := map[string]string{}
	maps.Copy(tags, m.tags)
	return append([]api.Member{
		{
			Name:       "a",
			ID:         "a",
			Addr:       "127.0.0.1",
			Port:       8946,
			Status:     1,
			StatusText: "alive",
			Server:     true,
			Tags:       tags,
			Executors:  []string{"http", "shell"},
		},
		{
			Name:       "b",
			ID:         "b",
			Addr:       "127.0.0.1",
			Port:       8947,
			Status:     1,
			StatusText: "alive",
			Tags:       map[string]string{},
			Executors:  []string{"grpc"},
		},
		{
			Name:       "gone",
			ID:         "gone",
			Addr:       "127.0.0.1",
			Port:       8948,
			Status:     4,
			StatusText: "failed",
			Server:     true,
			Tags:       map[string]string{},
			Executors:  []string{"magic"},
		},
	}, append(m.remoteMembers(), m.further...)...)
}
func (m *member) Leader() string { return "a" }
func (m *member) Ready() error   { return m.ready }
func (m *member) Standing() gateway.Standing {
	s := gateway.Standing{Leader: m.Leader(), CaughtUp: true, ClockAhead: m.clock}
	if m.server {
		s.Reports = m.Observer.Reports()
	}
	return s
}
func (m *member) Spool() output.Spool {
	if !m.server {
		return spool.Open(m.t.TempDir(), func(execution.AttemptID) bool { return false })
	}
	return m.Output.Reader()
}
func (m *member) Events(index uint64, nth uint32) (<-chan *orrerypb.Event, bool, func()) {
	if !m.server {
		return nil, true, func() {}
	}
	l, all := m.Observer.Stream.Listen(index, nth)
	return l.C, all, l.Close
}
func (m *member) RoundTripper(name string) http.RoundTripper {
	if worker := m.remoteWorker(name); worker != nil {
		return worker
	}
	other := map[string]*member{"a": m.a, "b": m.b}[name]
	return roundTripper(func(r *http.Request) (*http.Response, error) {
		if other == nil {
			return nil, errors.New("no such member")
		}
		r = r.Clone(r.Context())
		r.URL.Host = strings.TrimPrefix(other.inner.URL, "http://")
		return http.DefaultTransport.RoundTrip(r)
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func (m *member) called(format string, args ...any) {
	m.mu.Lock()
	m.calls = append(m.calls, m.name+": "+fmt.Sprintf(format, args...))
	m.mu.Unlock()
}
func (m *member) wantCalled(what string) {
	m.t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Contains(m.calls, what) {
		m.t.Errorf("%q is not among the calls: %q", what, m.calls)
	}
}
func (m *member) Leave(_ context.Context, now bool) error { m.called("leave %t", now); return nil }
func (m *member) Join(context.Context) error              { m.called("join"); return nil }
func (m *member) Drain(_ context.Context, yes bool) error {
	m.called("drain %t", yes)
	return nil
}
func (m *member) Remove(_ context.Context, name string) error {
	m.called("remove %s", name)
	return nil
}
func (m *member) RemovePeer(_ context.Context, id string) error {
	if id == "x" {
		return check.Errorf(check.NotFound, "no such server")
	}
	m.called("remove peer %s", id)
	return nil
}
func (m *member) TransferLeadership(context.Context) error { m.called("transfer"); return nil }
func (m *member) ChooseState() error                       { m.called("choose"); return nil }
func (m *member) Recording() (api.Recording, error) {
	return api.Recording{Member: m.name, Bytes: 9, Limit: 64}, nil
}

func (m *member) SaveRecording(_ context.Context, w io.Writer, masked bool) error {
	_, err := fmt.Fprintf(w, "recording of %s, masked %t", m.name, masked)
	return err
}

func (m *member) Backup(_ context.Context, w io.Writer) error {
	_, err := io.WriteString(w, "the state")
	return err
}
func (m *member) Leaves(name string) bool { return name == "b2" }
func (m *member) Stops(string) bool       { return false }
func (m *member) Lags() map[string]uint64 { return m.lags }
func (m *member) Peers() ([]api.Peer, error) {
	return []api.Peer{{Node: "a", ID: "a", Address: "127.0.0.1:6868", Leader: true, Voter: true}}, nil
}
func (m *member) Restore(_ context.Context, r io.Reader, how api.RestoreOptions) error {
	text, err := io.ReadAll(r)
	if how.RunMissed {
		text = append(text, " and run what was missed"...)
	}
	m.called("restore %s", text)
	return err
}
func (m *member) PlanRestore(_ context.Context, r io.Reader, how api.RestoreOptions) (restore.Result, error) {
	m.planned.Store(&how)
	text, err := io.ReadAll(r)
	missed := []restore.Missed{{Job: string(text), Open: 1, Runs: 1}}
	return restore.Result{Missed: missed, Plan: restore.Plan{Access: "cluster"}}, err
}

// reply is a recorded response.
type reply struct {
	t      testing.TB
	status int
	header http.Header
	body   string
}

// ask sends a request; headers are "Name: value". It validates a JSON response against the OpenAPI document.
func (m *member) ask(method, path, body string, headers ...string) reply {
	m.t.Helper()
	r, err := http.NewRequest(method, m.outer.URL+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	return m.send(r)
}

var noRedirects = &http.Client{
	Timeout:       patience,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func (m *member) send(r *http.Request) reply {
	m.t.Helper()
	response, err := noRedirects.Do(r)
	if err != nil {
		m.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		m.t.Fatal(err)
	}
	answer := reply{m.t, response.StatusCode, response.Header, string(text)}
	m.holdAgainstDocument(r.Method, r.URL.EscapedPath(), answer)
	return answer
}

// want fails the test unless the response has the status and contains part.
func (r reply) want(status int, part string) reply {
	r.t.Helper()
	if r.status != status || !strings.Contains(r.body, part) {
		r.t.Fatalf("answered %d: %s\nwant %d: …%s…", r.status, r.body, status, part)
	}
	return r
}

func as[T any](r reply) (v T) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.body), &v); err != nil {
		r.t.Fatalf("%v in %d: %s", err, r.status, r.body)
	}
	return v
}

// jobJSON returns the definition of a manual job that runs a command.
func jobJSON(name, command string, more ...string) string {
	return fmt.Sprintf(`{"name":%q,"schedule":"@manually","executor":"shell","executor_config":{"command":%q}%s}`,
		name, command, strings.Join(append([]string{""}, more...), ","))
}

// eventually waits until a condition holds.
func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out after %v waiting until: %s", patience, what)
		}
	}
}

// holdAgainstDocument validates a response against its schema in the document.
func (m *member) holdAgainstDocument(method, path string, r reply) {
	m.t.Helper()
	doc := httpapi.Document()
	kind := r.header.Get("Content-Type")
	if !strings.Contains(kind, "json") || strings.Contains(kind, "ndjson") ||
		path == "/openapi.json" || path == "/definitions.schema.json" {
		return
	}
	for template, item := range doc.Paths {
		op := map[string]*huma.Operation{
			"GET":    item.Get,
			"POST":   item.Post,
			"PUT":    item.Put,
			"PATCH":  item.Patch,
			"DELETE": item.Delete,
		}[method]
		if op == nil || !matches(template, path) {
			continue
		}
		described := op.Responses[strconv.Itoa(r.status)]
		if described == nil && r.status < 400 {
			m.t.Errorf("%s %s: %d is not in the document", method, path, r.status)
			return
		}
		if described == nil {
			described = op.Responses[fmt.Sprintf("%dXX", r.status/100)]
		}
		media := described.Content[strings.Split(kind, ";")[0]]
		if media == nil { // a 404 or 503 with a JSON body, as in Dkron
			media = op.Responses["200"].Content["application/json"]
		}
		var v any
		if err := json.Unmarshal([]byte(r.body), &v); err != nil {
			m.t.Errorf("%s %s: %v in %s", method, path, err, r.body)
			return
		}
		found := &huma.ValidateResult{}
		huma.Validate(
			doc.Components.Schemas, media.Schema, huma.NewPathBuffer(nil, 0), huma.ModeReadFromServer, v, found,
		)
		if len(found.Errors) > 0 {
			m.t.Errorf("%s %s: does not match the document: %v\n%s", method, path, found.Errors, r.body)
		}
		return
	}
	m.t.Errorf("%s %s is not in the document", method, path)
}

// matches reports whether a path matches a template; a literal segment beats a variable.
func matches(template, path string) bool {
	t, p := strings.Split(template, "/"), strings.Split(strings.TrimSuffix(path, "/"), "/")
	if len(t) != len(p) {
		return false
	}
	for i := range t {
		if t[i] != p[i] && !strings.HasPrefix(t[i], "{") {
			return false
		}
	}
	return true
}
