package httpapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// quiet is a backend without events. As an agent, it gets them from another member.
type quiet struct {
	alone
	agent  bool
	events chan *orrerypb.Event
}

func (q quiet) Events(uint64, uint32) (<-chan *orrerypb.Event, bool, func()) {
	if q.agent {
		return nil, true, func() {}
	}
	return q.events, true, func() {}
}

// RoundTripper responds with a line every few seconds, for ten minutes.
func (q quiet) RoundTripper(string) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		reader, writer := io.Pipe()
		go func() {
			for range 60 {
				time.Sleep(10 * time.Second)
				io.WriteString(writer, ":\n\n")
			}
			io.WriteString(writer, "data: at last\n\n")
			writer.Close()
		}()
		return &http.Response{
			StatusCode: 200,
			Header:     http.Header{"Content-Type": {sse}},
			Body:       reader,
			Request:    r,
		}, nil
	})
}

func (quiet) Leader() string { return "other" }

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A stream survives ten silent minutes, over each HTTP version, whether or not it is forwarded.
func TestStreamsSurviveSilence(t *testing.T) {
	for name, test := range map[string]struct{ agent, http2 bool }{
		"HTTP/1":            {},
		"HTTP/2":            {http2: true},
		"HTTP/1, passed on": {agent: true},
		"HTTP/2, passed on": {agent: true, http2: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				member := quiet{agent: test.agent, events: make(chan *orrerypb.Event)}
				conn := dialWith(t, New(member, Options{}), test.http2)
				var speaks http.Protocols
				speaks.SetHTTP1(!test.http2)
				speaks.SetUnencryptedHTTP2(test.http2)
				transport := &http.Transport{
					Protocols:   &speaks,
					DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
				}
				defer transport.CloseIdleConnections()
				response, err := (&http.Client{Transport: transport}).Get("http://localhost/v1/events")
				if err != nil {
					t.Fatal(err)
				}
				defer response.Body.Close()
				if !test.agent {
					if got := response.Header.Get("X-Accel-Buffering"); got != "no" {
						t.Errorf("X-Accel-Buffering %q, want no", got)
					}
					go func() {
						time.Sleep(10 * time.Minute)
						member.events <- &orrerypb.Event{Job: "at last"}
						close(member.events)
					}()
				}
				for lines := bufio.NewScanner(response.Body); lines.Scan(); {
					if strings.Contains(lines.Text(), "at last") {
						return
					}
				}
				t.Error("the stream ended before something happened")
			})
		})
	}
}

// stored is a backend whose state has one execution, which ran on another member.
type stored struct {
	alone
	attempt *orrerypb.AttemptRecord
	spool   string // an empty folder
}

func (s stored) Spool() output.Spool {
	return spool.Open(s.spool, func(execution.AttemptID) bool { return false })
}

func (stored) Members() []api.Member {
	return []api.Member{{Name: "a", Status: api.MemberAlive}, {Name: "away", Status: api.MemberFailed}}
}

func (stored) RoundTripper(string) http.RoundTripper {
	return roundTrip(func(*http.Request) (*http.Response, error) { return nil, errors.New("no answer") })
}

func (s stored) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	state := uint32(execution.StateClosed)
	if s.attempt.EndedNs == 0 {
		state = uint32(execution.StateRunning)
	}
	slot := &orrerypb.SlotRecord{Member: s.attempt.Member, N: 1, Attempts: []*orrerypb.AttemptRecord{s.attempt}}
	return &orrerypb.Response{
		Executions: []*orrerypb.ExecutionRecord{
			{Id: 7, JobName: "job", State: state, Slots: []*orrerypb.SlotRecord{slot}},
		},
	}, nil
}

// hesitant is a backend whose peer has the output, and sends an event in two halves.
type hesitant struct{ stored }

func (hesitant) RoundTripper(string) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		reader, writer := io.Pipe()
		go func() {
			io.WriteString(writer, "event: output\ndata: he")
			time.Sleep(2 * heartbeatInterval)
			io.WriteString(writer, "llo\n\n")
			writer.Close()
		}()
		return &http.Response{StatusCode: 200, Header: http.Header{}, Body: reader, Request: r}, nil
	})
}

// Heartbeats never split a relayed event.
func TestRelayedEventsStayWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(hesitant{stored{attempt: &orrerypb.AttemptRecord{N: 1, Member: "away"}}}, Options{})
		r := httptest.NewRequest("GET", "/v1/jobs/job/executions/7/output?follow", nil)
		r.Host = "localhost"
		w := httptest.NewRecorder()
		a.ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), "event: output\ndata: hello\n\n") ||
			!strings.Contains(w.Body.String(), ":\n\n") {
			t.Errorf("%q", w.Body)
		}
	})
}

// Deleted output is reported as deleted, not shown as empty.
func TestDeletedOutput(t *testing.T) {
	ended := func(member string, result *orrerypb.Result) *orrerypb.AttemptRecord {
		return &orrerypb.AttemptRecord{
			N:       1,
			Member:  member,
			EndedNs: 1,
			Outcome: uint32(execution.OutcomeFailed),
			Result:  result,
		}
	}
	tail := &orrerypb.Result{Output: []byte("the tail"), Truncated: true}
	const noMember = "the output was on gone, which is no longer a member"
	for name, test := range map[string]struct {
		attempt       *orrerypb.AttemptRecord
		status        int
		body, warning string
		followed      int
		event         string
	}{
		"the state has the whole output": {
			ended("gone", &orrerypb.Result{Output: []byte("all")}), 200, "all", "", 200, `"data":"all"`,
		},
		"and its tail": {
			ended("gone", tail), 200, "the tail", noMember, 200, `"missing":"` + noMember,
		},
		"and nothing": {
			ended("gone", nil), 404, noMember, "", 200, `"missing":"` + noMember,
		},
		"its member is unreachable": {
			ended("away", nil), 503, "forwarding to away failed", "", 200, "cannot be reached",
		},
		"its member is unreachable while it runs": {
			&orrerypb.AttemptRecord{N: 1, Member: "away"},
			503,
			"forwarding to away failed",
			"",
			503,
			"cannot be reached",
		},
		"who had it cleaned up": {
			ended("a", tail), 200, "the tail", "no longer kept", 200, "no longer kept",
		},
		"and the state has nothing": {ended("a", nil), 404, "no longer kept", "", 200, "no longer kept"},
	} {
		a := New(stored{attempt: test.attempt, spool: t.TempDir()}, Options{})
		ask := func(query string) *httptest.ResponseRecorder {
			r := httptest.NewRequest("GET", "/v1/jobs/job/executions/7/output"+query, nil)
			r.Host = "localhost"
			w := httptest.NewRecorder()
			a.ServeHTTP(w, r)
			return w
		}
		w := ask("")
		if w.Code != test.status ||
			!strings.Contains(w.Body.String(), test.body) ||
			!strings.Contains(w.Header().Get("Warning"), test.warning) ||
			(test.warning == "" && w.Header().Get("Warning") != "") {
			t.Errorf("%s: %d %s %q", name, w.Code, w.Body, w.Header().Get("Warning"))
		}
		if w := ask("?follow"); w.Code != test.followed || !strings.Contains(w.Body.String(), test.event) {
			t.Errorf("%s, followed: %d %s", name, w.Code, w.Body)
		}
	}
}

// waiting is a backend without a leader, whose state has an execution that does not start.
type waiting struct{ alone }

func (waiting) Leader() string          { return "" }
func (waiting) Lags() map[string]uint64 { return nil }
func (waiting) Standing() gateway.Standing {
	return gateway.Standing{CaughtUp: true, Waits: "missing: s2, s3", Since: time.Now().Add(-time.Hour)}
}

func (waiting) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	now := time.Now().UnixNano()
	switch {
	case r.GetGetJob().GetName() == "render":
		return &orrerypb.Response{
			Jobs: []*orrerypb.JobView{
				{Record: &orrerypb.JobRecord{Job: &orrerypb.Job{Tags: map[string]string{"gpu": "yes"}}}},
			},
		}, nil
	case r.GetGetJob() != nil:
		return &orrerypb.Response{Jobs: []*orrerypb.JobView{{}}}, nil
	case r.GetGetExecution() != nil:
		id := r.GetGetExecution().GetId()
		return &orrerypb.Response{Executions: []*orrerypb.ExecutionRecord{{Id: id, Ready: id == 9}}}, nil
	case r.GetAttention() != nil:
		return &orrerypb.Response{Concerns: []*orrerypb.Concern{
			{
				Job:       "long",
				Kind:      "waiting",
				Execution: 7,
				SinceNs:   now - int64(3*time.Hour+time.Second),
				AtNs:      r.GetAttention().GetNowNs(),
			},
			{
				Job:       "render",
				Kind:      "waiting",
				Execution: 9,
				SinceNs:   now - int64(2*time.Hour+time.Second),
				AtNs:      r.GetAttention().GetNowNs(),
			},
		}}, nil
	case r.GetListExecutions() != nil:
		return &orrerypb.Response{Total: 2}, nil
	}
	return &orrerypb.Response{}, nil
}

func TestStatusWithoutALeader(t *testing.T) {
	r := httptest.NewRequest("GET", "/v1/status", nil)
	r.Host = "localhost"
	w := httptest.NewRecorder()
	New(waiting{}, Options{}).ServeHTTP(w, r)
	for _, part := range []string{
		"knows no leader: missing: s2, s3",
		"execution 7 of long has waited for 3h0m: an earlier execution of the job has not ended", `"open":2`,
		"execution 9 of render has waited for 2h0m: no member is alive",
	} {
		if !strings.Contains(w.Body.String(), part) {
			t.Errorf("%d %s, want %s", w.Code, w.Body, part)
		}
	}
	if strings.Contains(w.Body.String(), "of new") {
		t.Errorf("a new execution is reported as a problem: %s", w.Body)
	}
}

// crowd is a backend with many members, which records those that are probed.
type crowd struct {
	waiting
	members []api.Member
	asked   *sync.Map
}

func (c crowd) Members() []api.Member { return c.members }
func (c crowd) RoundTripper(name string) http.RoundTripper {
	c.asked.Store(name, true)
	return http.NewFileTransport(http.Dir("."))
}

// If there are too many members to probe, servers come first.
func TestServersAreProbedFirst(t *testing.T) {
	const maxProbed = 100
	c := crowd{asked: &sync.Map{}}
	for i := range 2 * maxProbed {
		c.members = append(c.members, api.Member{Name: fmt.Sprint(i), Status: api.MemberAlive, Server: i%40 == 0})
	}
	r := httptest.NewRequest("GET", "/v1/status", nil)
	r.Host = "localhost"
	New(c, Options{}).ServeHTTP(httptest.NewRecorder(), r)
	n := 0
	c.asked.Range(func(any, any) bool { n++; return true })
	for _, m := range c.members {
		if _, was := c.asked.Load(m.Name); m.Server && !was {
			t.Errorf("server %s is not asked", m.Name)
		}
	}
	if n != maxProbed {
		t.Errorf("%d of %d are asked, want %d", n, len(c.members), maxProbed)
	}
}

// starting is a server without a leader that has not caught up.
type starting struct{ waiting }

func (starting) Self() gateway.Self         { return gateway.Self{Name: "a", Server: true} }
func (starting) Standing() gateway.Standing { return gateway.Standing{Waits: "missing: s2, s3"} }

// knowing is a server without a leader that had caught up.
type knowing struct{ waiting }

func (knowing) Self() gateway.Self { return gateway.Self{Name: "a", Server: true} }
func (knowing) Backup(_ context.Context, to io.Writer) error {
	_, err := io.WriteString(to, "the state")
	return err
}

// A server that has not caught up refuses snapshots: restoring an empty one would wipe the cluster.
func TestNoSnapshotBeforeCatchUp(t *testing.T) {
	r := httptest.NewRequest("GET", "/v1/snapshot", nil)
	r.Host = "localhost"
	w := httptest.NewRecorder()
	New(starting{}, Options{}).ServeHTTP(w, r)
	if w.Code != 503 || !strings.Contains(w.Body.String(), "missing: s2, s3") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	w = httptest.NewRecorder()
	New(knowing{}, Options{}).ServeHTTP(w, r)
	if w.Code != 200 || w.Body.String() != "the state" ||
		!strings.Contains(w.Header().Get("Warning"), "a knows no leader: this answer may be outdated") {
		t.Errorf("from a server that had caught up: %d %s, warning %q", w.Code, w.Body, w.Header().Get("Warning"))
	}
}

// listened is a backend that counts its event subscribers.
type listened struct {
	alone
	listeners *atomic.Int64
}

func (l listened) Events(uint64, uint32) (<-chan *orrerypb.Event, bool, func()) {
	l.listeners.Add(1)
	return make(chan *orrerypb.Event), true, func() { l.listeners.Add(-1) }
}

// A closed or rejected stream leaks no subscriber, no active call and no goroutine, which the bubble would wait for.
func TestClosedStreamsLeakNothing(t *testing.T) {
	for name, path := range map[string]string{
		"all events": "/v1/events",
		"of a job":   "/v1/events?job=x",
		"digests":    "/v1/events?digest",
	} {
		for _, last := range []string{"", "no id"} {
			t.Run(name+last, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					member := listened{listeners: new(atomic.Int64)}
					a := New(member, Options{})
					for range 3 {
						ctx, leave := context.WithCancel(t.Context())
						r := httptest.NewRequest("GET", path, nil).WithContext(ctx)
						r.Host = "localhost"
						r.Header.Set("Last-Event-ID", last)
						w := httptest.NewRecorder()
						go a.ServeHTTP(w, r)
						time.Sleep(time.Hour)
						if current := member.listeners.Load(); (last == "") != (current == 1) {
							t.Fatalf("%d subscribers after an hour; the response is %d %s", current, w.Code, w.Body)
						}
						leave()
						synctest.Wait()
						if current := member.listeners.Load(); current != 0 {
							t.Fatalf("%d subscribers without a client", current)
						}
						if calls := len(a.Auth.active.calls); calls != 0 {
							t.Fatalf("%d calls are active without a client", calls)
						}
					}
				})
			})
		}
	}
}
