package client_test

// These tests import only the standard library too: go mod tidy downloads what the tests of a dependency import.
// Those against a real member are in cmd/internal/agent.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/client"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// member gives its replies in order, and repeats the last one. It needs no socket, so tests run in virtual time.
type member struct {
	*client.Client
	conns chan net.Conn

	mu      sync.Mutex
	replies []http.HandlerFunc
	seen    []*http.Request
	bodies  []string
	notices []string
}

// test runs f with a client of a new member.
func test(t *testing.T, opts client.Options, replies []http.HandlerFunc, f func(*testing.T, *member)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := &member{replies: replies, conns: make(chan net.Conn)}
		server := &http.Server{Handler: m}
		go server.Serve(m)
		defer server.Close()
		opts.Notice = func(text string) { m.notices = append(m.notices, text) }
		opts.HTTPClient = &http.Client{
			Transport: &http.Transport{
				DisableKeepAlives: true,
				DialContext: func(context.Context, string, string) (net.Conn, error) {
					near, far := net.Pipe()
					m.conns <- far
					return near, nil
				},
			},
		}
		var err error
		m.Client, err = client.New("member.test", opts)
		if err != nil {
			t.Fatal(err)
		}
		f(t, m)
		synctest.Wait()
	})
}

func (m *member) Addr() net.Addr { return &net.TCPAddr{} }
func (m *member) Close() error   { close(m.conns); return nil }
func (m *member) Accept() (net.Conn, error) {
	if c, ok := <-m.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (m *member) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	m.mu.Lock()
	m.seen = append(m.seen, r)
	m.bodies = append(m.bodies, string(body))
	reply := m.replies[min(len(m.seen), len(m.replies))-1]
	m.mu.Unlock()
	reply(w, r)
}

// sent returns a header of each request.
func (m *member) sent(header string) (all []string) {
	for _, r := range m.seen {
		all = append(all, r.Header.Get(header))
	}
	return all
}

func (m *member) asked() (all []string) {
	for _, r := range m.seen {
		all = append(all, r.Method+" "+r.URL.RequestURI())
	}
	return all
}

type replies = []http.HandlerFunc

// reply answers with a status and a body. headers are names and values.
func reply(status int, body string, headers ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for pair := range slices.Chunk(headers, 2) {
			w.Header().Set(pair[0], pair[1])
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func ok(body string, headers ...string) http.HandlerFunc { return reply(200, body, headers...) }

// cut drops the connection without a response.
func cut(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func equal[T comparable](t *testing.T, got []T, want ...T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got  %#v\nwant %#v", got, want)
	}
}

func wantCode(t *testing.T, err error, code client.Code) {
	t.Helper()
	if client.CodeOf(err) != code {
		t.Errorf("%q: %v; want %q", client.CodeOf(err), err, code)
	}
}

// collect returns a text for each element of a sequence, and its error.
func collect[T any](seq iter.Seq2[T, error], text func(T) string) (all []string, err error) {
	for v, err := range seq {
		if err != nil {
			return all, err
		}
		all = append(all, text(v))
	}
	return all, nil
}

func TestRetriesRepeatTheSameWrite(t *testing.T) {
	all := replies{reply(503, "no leader"), cut, reply(504, "perhaps"), reply(502, ""), ok(`{"name":"a","version":1}`)}
	test(t, client.Options{Token: "secret", Header: http.Header{"x-proxy": {"p"}}}, all, func(t *testing.T, m *member) {
		job, err := m.PutJob(t.Context(), client.Job{Name: "a", SuccessCount: 3})
		if err != nil || job.Version != 1 || len(m.seen) != 5 {
			t.Fatalf("%+v, %v after %d requests", job, err, len(m.seen))
		}
		for _, header := range []string{"Idempotency-Key", "X-Orrery-Issued", "Authorization", "X-Proxy"} {
			if values := slices.Compact(m.sent(header)); len(values) != 1 || values[0] == "" {
				t.Errorf("%s: %q", header, values)
			}
		}
		equal(t, slices.Compact(m.bodies), `{"name":"a"}`)
		m.DeleteJob(t.Context(), "a")
		if m.sent("Idempotency-Key")[5] == m.sent("Idempotency-Key")[0] {
			t.Error("the next write has the same key")
		}
	})
}

func TestHowLongRequestsAreRetried(t *testing.T) {
	for name, c := range map[string]struct{ patience, deadline, want time.Duration }{
		"by default":           {0, 0, 30 * time.Second},
		"until the deadline":   {0, time.Hour, time.Hour},
		"a shorter patience":   {time.Minute, time.Hour, time.Minute},
		"a shorter deadline":   {time.Hour, time.Minute, time.Minute},
		"without any patience": {-1, time.Hour, 0},
	} {
		test(t, client.Options{Patience: c.patience}, replies{reply(503, "no leader")}, func(t *testing.T, m *member) {
			ctx, start := t.Context(), time.Now()
			if c.deadline > 0 {
				var cancel func()
				ctx, cancel = context.WithTimeout(ctx, c.deadline)
				defer cancel()
			}
			_, err := m.Job(ctx, "a")
			took := time.Since(start)
			if took > c.want || took < c.want-3*time.Second ||
				errors.Is(err, context.DeadlineExceeded) != (c.want == c.deadline) {
				t.Errorf("%s: %v after %v, want %v", name, err, took, c.want)
			}
			wantCode(t, err, client.Unavailable)
		})
	}
}

func TestRetryAfter(t *testing.T) {
	test(t, client.Options{}, replies{reply(429, "", "Retry-After", "7"), ok("{}")}, func(t *testing.T, m *member) {
		start := time.Now()
		if _, err := m.Job(t.Context(), "a"); err != nil || time.Since(start) != 7*time.Second {
			t.Errorf("%v after %v", err, time.Since(start))
		}
	})
}

// Unavailable promises that nothing was done, which a later try cannot know of an earlier one.
func TestAnUncertainWriteStaysUnknown(t *testing.T) {
	for _, first := range (replies{cut, reply(504, ""), reply(502, "")}) {
		test(t, client.Options{}, replies{first, reply(503, "no leader")}, func(t *testing.T, m *member) {
			wantCode(t, m.DeleteJob(t.Context(), "a"), client.Unknown)
		})
	}
}

func TestAReaderIsSentOnce(t *testing.T) {
	test(t, client.Options{}, replies{reply(503, "")}, func(t *testing.T, m *member) {
		_, err := m.Do(t.Context(), client.Request{
			Method: "POST",
			Path:   "/v1/snapshot",
			Body:   strings.NewReader("x"),
		}, nil)
		wantCode(t, err, client.Unavailable)
		equal(t, m.bodies, "x")
	})
}

func TestARedirectedWriteIsNoSuccess(t *testing.T) {
	test(
		t,
		client.Options{},
		replies{reply(301, "", "Location", "/new/v1/jobs/a"), ok("{}")},
		func(t *testing.T, m *member) {
			wantCode(t, m.DeleteJob(t.Context(), "a"), client.Invalid)
		},
	)
}

func TestMistakesOfTheCallerSendNothing(t *testing.T) {
	test(t, client.Options{}, nil, func(t *testing.T, m *member) {
		for _, name := range []string{"", ".", ".."} { // /v1/jobs//run would run the job "run"
			_, err := m.Run(t.Context(), name)
			wantCode(t, err, client.Invalid)
		}
		for _, options := range [][]client.RunOption{{client.Key("")}, {client.Key("k"), client.Date("2027-05-06")}} {
			_, err := m.Run(t.Context(), "a", options...)
			wantCode(t, err, client.Invalid)
		}
		_, err := m.Wait(t.Context(), client.Run{Job: "a"})
		wantCode(t, err, client.Invalid)
	})
	_, err := client.New("member.test", client.Options{Token: "secret\n"})
	wantCode(t, err, client.Invalid)
}

func TestEachNoticeComesOnce(t *testing.T) {
	warns := ok("{}", "Warning", `299 orrery "job a: \"x\" is unknown"`)
	test(
		t,
		client.Options{},
		replies{reply(503, "no leader"), reply(503, "no leader"), warns, warns, ok("{}", "Warning", "nonsense")},
		func(t *testing.T, m *member) {
			for range 3 {
				m.Job(t.Context(), "a")
			}
			equal(t, m.notices, "retrying for up to 30s: no leader", `warning: job a: "x" is unknown`)
		},
	)
}

func TestReadsNeverGoBack(t *testing.T) {
	test(
		t,
		client.Options{},
		replies{ok("{}", "X-Orrery-Index", "7"), ok("{}", "X-Orrery-Index", "5")},
		func(t *testing.T, m *member) {
			m.DeleteJob(t.Context(), "a")
			m.Job(t.Context(), "a")
			m.Job(t.Context(), "a")
			equal(t, m.sent("X-Orrery-Index"), "", "7", "7")
		},
	)
}

func TestAListThatBreaksEndsWithAnError(t *testing.T) {
	for body, want := range map[string][]string{
		`[{"name":"a"},{"na`: {"a"},
		`[{"name":"a"}`:      {"a"},
		`{}`:                 nil,
		``:                   nil,
	} {
		test(t, client.Options{}, replies{ok(body)}, func(t *testing.T, m *member) {
			names, err := collect(m.Jobs(t.Context(), client.Query{}), func(j client.Job) string { return j.Name })
			equal(t, names, want...)
			wantCode(t, err, client.Unavailable)
		})
	}
}

func TestExecutionsAreFetchedAsNeeded(t *testing.T) {
	first := ok(`[{"id":"8"},{"id":"7"}]`, "X-Orrery-More", "7")
	test(t, client.Options{}, replies{first, first, ok(`[{"id":"6"}]`)}, func(t *testing.T, m *member) {
		for range m.Executions(t.Context(), "a") {
			break
		}
		ids, err := collect(m.Executions(t.Context(), "a"), func(x client.Execution) string { return x.ID })
		equal(t, ids, "8", "7", "6")
		wantCode(t, err, "")
		equal(t,
			m.asked(),
			"GET /v1/jobs/a/executions?limit=100",
			"GET /v1/jobs/a/executions?limit=100",
			"GET /v1/jobs/a/executions?before=7&limit=100",
		)
	})
}

func TestFieldsOfANewerReleaseSurviveAnEdit(t *testing.T) {
	var job client.Job
	if err := json.Unmarshal([]byte(`{"name":"a","owner":"x","overlap":"new","new":{"n":1},"uses":{"gpu":1,"memory":"2GB"},"history":0,"starts_at":null}`), &job); err != nil {
		t.Fatal(err)
	}
	job.Owner = ""
	text, _ := json.Marshal(job)
	equal(t,
		[]string{string(text)},
		`{"history":0,"name":"a","new":{"n":1},"overlap":"new","uses":{"gpu":"1","memory":"2GB"}}`,
	)
}

func event(name, id, data string) string {
	return fmt.Sprintf("event: %s\nid: %s\ndata: %s\n\n", name, id, data)
}

func TestEvents(t *testing.T) {
	all := replies{
		ok(": a comment\nid: 1\nevent: a\ndata: one\n\ndata: two\ndata:\ndata:  lines\n\nevent: nothing\n\nid: 2\ndata: unfinished"),
		reply(503, "restarting"),
		ok(event("error", "", `{"code":"unavailable","detail":"its member is away"}`)),
		ok(event("b", "2", "three") + event("error", "", `{"code":"not_found","detail":"gone"}`)),
	}
	test(t, client.Options{}, all, func(t *testing.T, m *member) {
		got, err := collect(
			m.Events(t.Context(), client.Request{Path: "/v1/events"}),
			func(e client.Event) string { return e.ID + "|" + e.Name + "|" + e.Data },
		)
		equal(t, got, "1|a|one", "1||two\n\n lines", "2|b|three")
		equal(t, m.sent("Last-Event-ID"), "", "1", "1", "1")
		wantCode(t, err, client.NotFound)
	})
}

func TestAStreamFailsOnlyIfItMakesNoProgress(t *testing.T) {
	n := 0
	for name, c := range map[string]struct {
		reply http.HandlerFunc
		lasts bool
	}{
		"broken": {ok(event("begin", "", "{}")), false},
		"progressing": {
			func(w http.ResponseWriter, _ *http.Request) { n++; io.WriteString(w, event("a", fmt.Sprint(n), "{}")) },
			true,
		},
		"idle": {
			func(w http.ResponseWriter, _ *http.Request) { w.(http.Flusher).Flush(); time.Sleep(10 * time.Second) },
			true,
		},
	} {
		test(t, client.Options{Patience: 3 * time.Second}, replies{c.reply}, func(t *testing.T, m *member) {
			ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
			defer cancel()
			_, err := collect(
				m.Events(ctx, client.Request{Path: "/v1/events"}),
				func(client.Event) string { return "" },
			)
			if errors.Is(err, context.DeadlineExceeded) != c.lasts || client.CodeOf(err) != client.Unavailable {
				t.Errorf("%s: %v", name, err)
			}
			time.Sleep(time.Minute) // lets the last reply end
		})
	}
}

func TestWatchShowsEachAttemptOfEachPart(t *testing.T) {
	part := func(id, state string, attempt int) http.HandlerFunc {
		return ok(fmt.Sprintf(`{"id":%q,"state":%q,"attempt":%d,"members":["a","b"]}`, id, state, attempt))
	}
	end := event("end", "end", "{}")
	all := replies{
		ok(`{"state":"waiting"}`),
		ok(`{"state":"started","execution":"7"}`),
		ok(`{"id":"7","state":"queued"}`),
		part("7.0", "running", 1),
		ok(event("output", "5", `{"stream":"stdout","data":"?","raw":"/w=="}`) + event("new", "", "x")),
		ok(end),
		part("7.0", "backoff", 1),
		part("7.0", "failed", 2),
		ok(event("end", "end", `{"truncated":true}`)),
		ok(`{"id":"7.1","state":"new","finished_at":"2027-01-01T00:00:00Z","attempt":9,"attempts":[{"n":9}]}`),
		ok(event("output", "1", `{"stream":"stderr","data":"x"}`) + end),
	}
	test(t, client.Options{}, all, func(t *testing.T, m *member) {
		got, err := collect(m.Watch(t.Context(), client.Run{Job: "j", Key: "k"}), func(u client.Update) string {
			return strings.TrimSpace(fmt.Sprintf("%s %s %d %s %s", u.Part.ID, u.Kind, u.Attempt, u.Stream, u.Data))
		})
		wantCode(t, err, "")
		equal(t, got, "7.0 attempt_started 1", "7.0 output 1 stdout \xff", "7.0 attempt_started 2",
			"7.0 output_lost 2  execution 7.0 wrote more output than the limit; it is truncated", "7.0 part_ended 0",
			"7.1 attempt_started 9", "7.1 output 9 stderr x", "7.1 part_ended 0")
		equal(t,
			m.asked()[9:],
			"GET /v1/jobs/j/executions/7.1",
			"GET /v1/jobs/j/executions/7.1/output?attempt=9&follow=true",
		)
	})
}

func TestWait(t *testing.T) {
	part := func(id, state string) http.HandlerFunc {
		return ok(fmt.Sprintf(`{"id":%q,"state":%q,"success":%t,"attempt":1,"members":["a","b","c"]}`,
			id, state, state == "succeeded"))
	}
	for want, c := range map[string]struct {
		run client.Run
		all replies
	}{
		"7.0 succeeded true": {
			client.Run{ID: "7"},
			replies{
				part("7.0", "running"), part("7.0", "succeeded"), part("7.1", "succeeded"), part("7.2", "succeeded"),
			},
		},
		"7.1 lost false": {
			client.Run{ID: "7"}, replies{part("7.0", "succeeded"), part("7.1", "lost"), part("7.2", "failed")},
		},
		"7.1 succeeded true": {client.Run{ID: "7.1"}, replies{part("7.1", "succeeded"), part("7.2", "failed")}},
		" skipped false":     {client.Run{Key: "k"}, replies{ok(`{"state":"waiting"}`), ok(`{"state":"skipped"}`)}},
		"7 succeeded true": {
			client.Run{ID: "7", Key: "k"}, replies{reply(404, "gone"), ok(`{"state":"succeeded","execution":"7"}`)},
		},
	} {
		test(t, client.Options{}, c.all, func(t *testing.T, m *member) {
			c.run.Job = "j"
			end, err := m.Wait(t.Context(), c.run)
			equal(t, []string{fmt.Sprint(end.ID, " ", end.State, " ", end.Success)}, want)
			wantCode(t, err, "")
		})
	}
}

func TestFollowSaysWhenTheOutputIsGone(t *testing.T) {
	test(
		t,
		client.Options{},
		replies{reply(404, "gone"), ok(`{"state":"failed","execution":"7"}`)},
		func(t *testing.T, m *member) {
			wantCode(t, m.Follow(t.Context(), client.Run{Job: "j", ID: "7", Key: "k"}, io.Discard), "")
			equal(t, m.notices, "the output of execution 7 is no longer kept")
		},
	)
}

// Each reason is reported once, and none if the execution starts promptly.
func TestWaitSaysWhatDelaysARun(t *testing.T) {
	var start time.Time
	waits := func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"id":"7","state":"queued","waits_for":%q}`,
			[]string{"too early", "no gpu", "", "overlap", "no gpu"}[time.Since(start)/(2*time.Second)%5])
	}
	test(t, client.Options{}, replies{waits}, func(t *testing.T, m *member) {
		start = time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 9900*time.Millisecond)
		defer cancel()
		if _, err := m.Wait(ctx, client.Run{Job: "j", ID: "7"}); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		equal(t, m.notices, "execution 7 is waiting: no gpu", "execution 7 is waiting: overlap")
	})
}
