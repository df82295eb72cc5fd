package notify

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	routing "github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestMain(m *testing.M) {
	// The goroutine of a closed state ends only at its next tick.
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/tidwall/buntdb.(*DB).backgroundManager"))
}

// timeout is far beyond what any test needs on any machine.
const timeout = 2 * time.Minute

// harness is a Sender with its results and its log.
type harness struct {
	*Sender
	t    *testing.T
	done chan any
	log  witness.Log

	surveyed time.Duration // after ended, the time of the latest survey
}

func open(
	t *testing.T, hooks Hooks, ask func(context.Context, *orrerypb.Request) (*orrerypb.Response, error),
) *harness {
	h := &harness{t: t, done: make(chan any, 1000)}
	if ask == nil {
		_, record := failed("the \"disk\" is full")
		ask = func(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
			return &orrerypb.Response{Answer: &orrerypb.Answer{}, Executions: []*orrerypb.ExecutionRecord{record}}, nil
		}
	}
	h.Sender = New(Config{
		Self: "m3", Network: network.System(), Hooks: hooks, Ask: ask,
		Log:     slog.New(slog.NewTextHandler(&h.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		Deliver: func(msg any) { h.done <- msg },
	})
	t.Cleanup(h.Close)
	return h
}

func (h *harness) next() actors.NotifyDone {
	h.t.Helper()
	return h.nextAnswer().(actors.NotifyDone)
}

func (h *harness) nextAnswer() any {
	h.t.Helper()
	select {
	case answer := <-h.done:
		return answer
	case <-time.After(timeout):
		h.t.Fatal("nothing was delivered")
		return nil
	}
}

// routes returns the receivers of a notification.
func (h *harness) routes(n *orrerypb.Notification) []routing.Route {
	h.t.Helper()
	h.Notify(n)
	return h.nextAnswer().(routing.Routed).Routes
}

// notify tries a notification once at each of its receivers. It returns the first failure, if there is one.
func (h *harness) notify(n *orrerypb.Notification, others ...*orrerypb.Notification) (first actors.NotifyDone) {
	h.t.Helper()
	h.Notify(n)
	answer := h.nextAnswer()
	routed, isRouted := answer.(routing.Routed)
	if !isRouted {
		return answer.(actors.NotifyDone)
	}
	for _, route := range routed.Routes {
		n := proto.CloneOf(n)
		n.Delivery = &orrerypb.Delivery{Receiver: route.Receiver, Others: others}
		h.Notify(n)
		done := h.next()
		if first.Err == "" {
			first = done
		}
	}
	return first
}

// post sends a notification to a webhook and returns what is delivered.
func (h *harness) post(hook job.Webhook) actors.NotifyDone {
	h.t.Helper()
	n, _ := failed("")
	n.Webhook = &orrerypb.Webhook{Url: hook.URL, Headers: hook.Headers, Payload: hook.Payload}
	h.Notify(n)
	done := h.next()
	if done.ID != n.GetId() {
		h.t.Fatalf("delivered %v of %d", done, n.GetId())
	}
	return done
}

// received is a request as a receiver got it.
type received struct {
	method, path, host, body string
	header                   http.Header
}

// listen starts a receiver that answers requests and keeps them.
func listen(t *testing.T, answer func(w http.ResponseWriter, r *http.Request)) (url string, got func() []received) {
	var mu sync.Mutex
	var all []received
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		all = append(all, received{r.Method, r.URL.Path, r.Host, string(body), r.Header})
		mu.Unlock()
		if answer != nil {
			answer(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, func() []received {
		mu.Lock()
		defer mu.Unlock()
		return append([]received(nil), all...)
	}
}

func TestJobWebhook(t *testing.T) {
	url, got := listen(t, nil)
	h := open(t, Hooks{}, nil)
	done := h.post(job.Webhook{
		URL: url + "/hook", Headers: map[string]string{"X-Token": "s3cret", "Host": "receiver.test"},
		Payload: `{"text": "{{.JobName}}: {{.Output}}"}`,
	})
	if done.Err != "" || len(got()) != 1 {
		t.Fatalf("delivered %+v, received %v", done, got())
	}
	r := got()[0]
	if r.method != "POST" || r.path != "/hook" || r.host != "receiver.test" ||
		r.body != `{"text": "backup: the \"disk\" is full"}` {
		t.Errorf("received %+v", r)
	}
	for key, want := range map[string]string{
		"X-Token": "s3cret", "Content-Type": "application/json", "User-Agent": "orrery", "Idempotency-Key": "42-after",
		"X-Orrery-Notification": "7",
	} {
		if r.header.Get(key) != want {
			t.Errorf("header %s is %q, want %q", key, r.header.Get(key), want)
		}
	}
}

func TestConfiguredWebhooks(t *testing.T) {
	url, got := listen(t, nil)
	hooks := Hooks{
		Before: job.Webhook{URL: url + "/before", Payload: "x"},
		After:  job.Webhook{URL: url + "/after", Payload: "x"},
	}
	h := open(t, hooks, nil)
	notify := func(kind string) {
		n, _ := failed("")
		n.Kind = kind
		if done := h.notify(n); done.Err != "" {
			t.Fatal(done.Err)
		}
	}
	notify("before")
	notify("after")
	notify("closed") // of version 1
	hooks.After.URL = url + "/elsewhere"
	h.Reload(hooks)
	notify("after")
	h.Reload(Hooks{}) // no receivers any more
	notify("after")
	var paths []string
	for _, r := range got() {
		paths = append(paths, r.path)
	}
	if diff := cmp.Diff([]string{"/before", "/after", "/after", "/elsewhere"}, paths); diff != "" {
		t.Error(diff)
	}
}

func TestWants(t *testing.T) {
	hook := job.Webhook{URL: "http://h"}
	for name, test := range map[string]struct {
		hooks Hooks
		want  job.ClusterNotify
	}{
		"nothing": {Hooks{OnlyFailure: true}, job.ClusterNotify{}},
		"all": {
			Hooks{Before: hook, After: hook}, job.ClusterNotify{Before: true, After: job.NotifyEndsAll},
		},
		"only failures": {Hooks{After: hook, OnlyFailure: true}, job.ClusterNotify{After: job.NotifyEndsFailure}},
	} {
		if got := test.hooks.Wants(); got != test.want {
			t.Errorf("%s: wants %+v, want %+v", name, got, test.want)
		}
	}
}

func TestParseHeaders(t *testing.T) {
	got, err := ParseHeaders([]string{"Content-Type:application/json", " X-Url : http://h:80 "})
	want := map[string]string{"Content-Type": "application/json", "X-Url": "http://h:80"}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("read %v, %v", got, err)
	}
	for line, want := range map[string]string{
		"s3cret":                   `header 2: expected "Name: value"`,
		"X-Token: s3cret\nEvil: 1": `header 2: ["X-Token"]: the value contains a line break or another control character`,
		"X Token: s3cret":          `header 2:  "X Token": expected a name of letters, digits and '-'`,
		"X-Job: {{.Job}}":          `header 2: ["X-Job"]: {{.Job}} is not a field of an execution`,
	} {
		if _, err := ParseHeaders([]string{"A: b", line}); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: error %v, want %s", line, err, want)
		}
	}
}

// A receiver gets no request during the pause that it has asked for, but its callers keep asking.
func TestRetryAfter(t *testing.T) {
	for name, test := range map[string]struct {
		status int
		after  string
		pause  time.Duration
	}{
		"too many requests":      {429, "300", 5 * time.Minute},
		"until a date":           {429, time.Now().Add(time.Hour).UTC().Format(http.TimeFormat), time.Hour},
		"for longer than it may": {429, "1e9", time.Hour},
		"a host that is busy":    {503, "600.5", 10 * time.Minute},
		"no word of how long":    {429, "", 0},
		"not a time":             {429, "soon", 0},
	} {
		url, got := listen(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/busy" {
				w.Header().Set("Retry-After", test.after)
				w.WriteHeader(test.status)
			}
		})
		h, busy := open(t, Hooks{}, nil), job.Webhook{URL: url + "/busy"}
		h.post(busy)
		done := h.post(busy)
		isHeld := len(got()) == 1 && done.Wait == askAgainAfter && strings.Contains(done.Err, "asked for a pause until")
		left := max(0, time.Until(h.holds.byURL[busy.URL].until))
		if done.Err == "" || done.Final || isHeld != (test.pause > 0) || (left-test.pause).Abs() > timeout {
			t.Errorf("%s: delivered %+v after %d requests, and %s are left", name, done, len(got()), left)
		}
		if done := h.post(job.Webhook{URL: url + "/other"}); done.Err != "" {
			t.Errorf("%s: another address there: %+v", name, done)
		}
	}
}

func TestASuccessfulTestEndsAPause(t *testing.T) {
	var isBusy atomic.Bool
	url, _ := listen(t, func(w http.ResponseWriter, _ *http.Request) {
		if isBusy.Swap(false) {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
	h := open(t, Hooks{Services: services(t, "webhook "+url)}, state(owned("")))
	isBusy.Store(true)
	h.notify(end(1, execution.OutcomeFailed))
	before := h.notify(end(1, execution.OutcomeFailed))
	result, err := h.Test(t.Context(), "config:1", "", job.NewsFailure)
	if after := h.notify(end(1, execution.OutcomeFailed)); before.Err == "" || err != nil || after.Err != "" {
		t.Errorf("%+v, then the test %+v, %v, then %+v", before, result, err, after)
	}
}

// A header value that ends with a newline is sent without it.
func TestHeaderWithTrailingNewline(t *testing.T) {
	url, got := listen(t, nil)
	done := open(t, Hooks{}, nil).post(job.Webhook{
		URL:     url + "/{{.ExitCode}}",
		Headers: map[string]string{"Authorization": "Bearer x\n", "Title": "{{.JobName}} {{.Output}}"},
	})
	if done.Err != "" {
		t.Fatal(done.Err)
	}
	r := got()[0]
	if r.path != "/3" || r.header.Get("Authorization") != "Bearer x" ||
		r.header.Get("Title") != `backup the "disk" is full` {
		t.Errorf("received %+v", r)
	}
}

// The status of the response decides whether a notification is retried.
func TestStatusDecidesRetry(t *testing.T) {
	for status, want := range map[int]struct{ err, final bool }{
		200: {}, 204: {},
		302: {err: true},
		400: {err: true, final: true}, 413: {err: true, final: true}, 410: {err: true, final: true},
		401: {err: true}, 403: {err: true}, 404: {err: true}, 408: {err: true}, 429: {err: true},
		500: {err: true}, 503: {err: true},
	} {
		url, got := listen(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
		})
		done := open(t, Hooks{}, nil).post(job.Webhook{URL: url})
		if (done.Err != "") != want.err || done.Final != want.final || len(got()) != 1 {
			t.Errorf("%d: delivered %+v after %d requests", status, done, len(got()))
		}
	}
}

func TestRedirects(t *testing.T) {
	other, gotOther := listen(t, nil)
	var url string
	url, got := listen(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, "/here", http.StatusPermanentRedirect)
		case "/abroad":
			http.Redirect(w, r, other, http.StatusTemporaryRedirect)
		case "/round":
			http.Redirect(w, r, "/round", http.StatusTemporaryRedirect)
		}
	})
	h := open(t, Hooks{}, nil)
	done := h.post(job.Webhook{URL: url + "/moved", Payload: "x"})
	if done.Err != "" || got()[1].path != "/here" || got()[1].body != "x" {
		t.Errorf("to the same host: %+v, received %v", done, got())
	}
	if done := h.post(job.Webhook{URL: url + "/abroad"}); !strings.Contains(done.Err, "307") ||
		len(gotOther()) != 0 {
		t.Errorf("to another host, which must not see the headers: %+v", done)
	}
	before := len(got())
	if done := h.post(job.Webhook{URL: url + "/round"}); done.Err == "" || len(got())-before != 1+maxRedirects {
		t.Errorf("in a circle: %+v after %d requests", done, len(got())-before)
	}
}

// No text that leaves the Sender, or is logged, shows what may be a secret.
func TestSecretsAreNotShown(t *testing.T) {
	url, _ := listen(t, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(w, r.Header.Get("X-Token"))
	})
	gone := "http://" + networktest.Address(t)
	h := open(t, Hooks{}, nil)
	for _, base := range []string{url, gone} {
		done := h.post(job.Webhook{
			URL:     strings.Replace(base, "://", "://me:s3cret@", 1) + "/s3cret?key=s3cret",
			Headers: map[string]string{"X-Token": "s3cret"},
		})
		if done.Err == "" || strings.Contains(done.Err, "s3cret") || !strings.Contains(done.Err, base) {
			t.Errorf("delivered %q, want an error that names %s alone", done.Err, base)
		}
	}
	if log := h.log.String(); strings.Contains(log, "s3cret") || log == "" {
		t.Errorf("logged %s", log)
	}
}

// An untrusted certificate is refused.
func TestCertificatesAreVerified(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	done := open(t, Hooks{}, nil).post(job.Webhook{URL: server.URL})
	if !strings.Contains(done.Err, "certificate") || done.Final {
		t.Errorf("delivered %+v", done)
	}
}

func TestAHangingReceiverTimesOut_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	url, _ := listen(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	done := open(t, Hooks{}, nil).post(job.Webhook{URL: url})
	if !strings.Contains(done.Err, "no answer within 8s") || done.Final {
		t.Errorf("delivered %+v", done)
	}
}

// A state that cannot be read is retried; an execution that is gone is reported without its record.
func TestStateErrors(t *testing.T) {
	url, got := listen(t, nil)
	answer := func(r *orrerypb.Response, err error) actors.NotifyDone {
		return open(t, Hooks{}, func(_ context.Context, request *orrerypb.Request) (*orrerypb.Response, error) {
			if request.GetGetExecution().GetId() != 42 {
				t.Errorf("asked %v", request)
			}
			return r, err
		}).post(job.Webhook{URL: url, Payload: "{{.Outcome}} {{.Output}}"})
	}
	if done := answer(nil, check.Invalidf("no")); done.Err != "read execution 42: no" || done.Final {
		t.Errorf("an error: %+v", done)
	}
	done := answer(&orrerypb.Response{Answer: &orrerypb.Answer{Code: "unavailable", Text: "busy"}}, nil)
	if done.Err != "read execution 42: busy" || done.Final {
		t.Errorf("a refusal: %+v", done)
	}
	if done := answer(&orrerypb.Response{Answer: &orrerypb.Answer{Code: "not_found"}}, nil); done.Err != "" ||
		got()[0].body != "failed " {
		t.Errorf("one that is gone: %+v, received %v", done, got())
	}
}

func TestInvalidPayloadIsFinal(t *testing.T) {
	url, got := listen(t, nil)
	done := open(t, Hooks{}, nil).post(job.Webhook{URL: url, Payload: "{{.Rapport}}"})
	if !done.Final || len(got()) != 0 {
		t.Errorf("delivered %+v after %d requests", done, len(got()))
	}
}

// Concurrent requests are bounded, and Close cancels them without a result.
func TestBoundAndClose(t *testing.T) {
	asked := make(chan struct{}, 2*maxInFlight)
	h := open(t, Hooks{}, func(ctx context.Context, _ *orrerypb.Request) (*orrerypb.Response, error) {
		asked <- struct{}{}
		<-ctx.Done()
		return nil, ctx.Err()
	})
	n, _ := failed("")
	n.Webhook = &orrerypb.Webhook{Url: "http://127.0.0.1:1"}
	for range maxInFlight + 1 {
		h.Notify(n)
	}
	if done := h.next(); done.Err != "too many notifications in progress (128)" || done.Final {
		t.Errorf("delivered %+v", done)
	}
	h.Close()
	h.Notify(n)
	h.Close()
	if len(h.done) != 0 || len(asked) > maxInFlight {
		t.Errorf("%d were delivered after the end, %d asked", len(h.done), len(asked))
	}
}
