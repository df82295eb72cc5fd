package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// forward forwards the request to another member and copies its response. A request is forwarded only once.
func (a *API) forward(c *call, member, why string) error {
	switch {
	case c.who.forwarded:
		return orrery.Errorf(orrery.Unavailable, "the request was forwarded to %s, but %s", a.self, why)
	case member == "":
		return orrery.Errorf(orrery.Unavailable, "%s, and no other member can answer now", why)
	}
	var failed error
	proxy := httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: "member"})
			r.Out.Host = "member"
			r.Out.Header.Del("Authorization") // only for this member
			r.Out.Header.Del("Cookie")
			a.addCaller(r.Out, c)
		},
		Transport:      a.backend.RoundTripper(member),
		FlushInterval:  -1, // send events immediately
		ModifyResponse: func(r *http.Response) error { removeOwnHeaders(r.Header); return nil },
		ErrorHandler:   func(_ http.ResponseWriter, _ *http.Request, err error) { failed = err },
	}
	proxy.ServeHTTP(slowWriter{c.w, c}, c.r)
	if failed == nil {
		return nil
	}
	code := orrery.Unavailable
	if c.r.Method != http.MethodGet {
		code = orrery.Unknown
	}
	return orrery.Errorf(code, "%s, and forwarding to %s failed: %v", why, member, failed)
}

// removeOwnHeaders removes the headers that this member sets itself: browsers ignore duplicates of some.
func removeOwnHeaders(h http.Header) {
	for _, name := range []string{headerMember, "X-Content-Type-Options", "Cross-Origin-Resource-Policy", "Access-Control-Allow-Origin", "Access-Control-Expose-Headers"} {
		h.Del(name)
	}
}

// slowWriter writes a long response, extending the deadline as long as it makes progress.
type slowWriter struct {
	http.ResponseWriter
	c *call
}

func (w slowWriter) Write(p []byte) (int, error) {
	w.c.extendDeadline(time.Minute)
	return w.ResponseWriter.Write(p)
}

func (w slowWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// toServer forwards to the leader, or to any server if there is none.
func (a *API) toServer(c *call) error {
	why := a.self + " is not a server"
	if leader := a.backend.Leader(); leader != "" {
		return a.forward(c, leader, why)
	}
	for _, m := range a.backend.Members() {
		if m.Server && m.Status == api.MemberAlive && m.Name != a.self {
			return a.forward(c, m.Name, why)
		}
	}
	return a.forward(c, "", why)
}

// toLeader forwards a request that only the leader can handle. done is false on the leader itself.
func (a *API) toLeader(c *call) (done bool, err error) {
	if a.isLeader() {
		return false, nil
	}
	return true, a.forward(c, a.backend.Leader(), a.self+" is not the leader")
}

// getFrom sends a request to another member on behalf of the client.
func (a *API) getFrom(ctx context.Context, c *call, member, path string) (*http.Response, error) {
	if c.who.forwarded {
		return nil, errors.New("it was already forwarded")
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member"+path, nil)
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"Accept", "Last-Event-ID"} {
		r.Header[name] = c.r.Header[name]
	}
	a.addCaller(r, c)
	return a.backend.RoundTripper(member).RoundTrip(r)
}

// addCaller adds the caller and the required log index to a request to another member.
func (a *API) addCaller(r *http.Request, c *call) {
	c.who.setHeaders(r.Header)
	if index := freshnessOf(c.r.Context()).minIndex.Load(); index > 0 {
		r.Header.Set(headerIndex, strconv.FormatUint(index, 10))
	}
}

// fetch reads a text of at most most bytes from another member.
func (a *API) fetch(ctx context.Context, c *call, member, path string, limit int) (string, error) {
	response, err := a.getFrom(ctx, c, member, path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answered %s", member, response.Status)
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, int64(limit)))
	return string(text), err
}

// Reads reflect all writes that have been confirmed to the client. Each member serves reads from its own state, which
// lags a few milliseconds behind the leader's. So each read has a minimum log index: the higher of the index that the
// client sends back from an earlier response (headerIndex) and the highest that this member has confirmed to any
// client. If the local state is older, the leader serves the read. It also does so on request, and while a restarted
// server is catching up.

// freshness is the minimum state that the reads of a request must reflect.
type freshness struct {
	minIndex     atomic.Uint64 // log index; grows with each response, so that all parts of a call are consistent
	linearizable bool          // linearizable: reflect all completed writes
}

type freshnessKey struct{}

// setFreshness stores the request's freshness in its context.
func (c *call) setFreshness() error {
	h := &freshness{linearizable: c.params.Consistent}
	if seen := c.params.MinIndex; seen != "" {
		index, err := strconv.ParseUint(seen, 10, 64)
		if err != nil {
			return orrery.Invalidf("%s %q: expected the value from an earlier response", headerIndex, seen)
		}
		h.minIndex.Store(index)
	}
	c.r = c.r.WithContext(context.WithValue(c.r.Context(), freshnessKey{}, h))
	return nil
}

// freshnessOf returns the freshness of the request with this context.
func freshnessOf(ctx context.Context) *freshness {
	if h, ok := ctx.Value(freshnessKey{}).(*freshness); ok {
		return h
	}
	return &freshness{}
}

// Raise atomically sets number to n if it is lower.
func Raise(number *atomic.Uint64, n uint64) {
	for {
		current := number.Load()
		if current >= n || number.CompareAndSwap(current, n) {
			return
		}
	}
}

// ask sends a request to the Gateway and returns a rejection as an error.
func (a *API) ask(ctx context.Context, body *orrerypb.Request) (*orrerypb.Response, error) {
	if leaderField(body) == nil {
		return a.askWrite(ctx, body)
	}
	h := freshnessOf(ctx)
	switch standing := a.backend.Standing(); {
	case !standing.CaughtUp && standing.Leader == "", h.linearizable && standing.Leader == "" && time.Since(standing.Since) > electionWait:
		return nil, orrery.Errorf(orrery.Unavailable, "%s may not have the latest state: %s", a.self, standing.Waits)
	case !standing.CaughtUp, h.linearizable:
		return a.askLeader(ctx, body)
	}
	response, err := a.send(ctx, body)
	mayLackToken := orrery.CodeOf(err) == orrery.Forbidden && a.backend.Leader() != ""
	if response != nil && response.GetIndex() < max(h.minIndex.Load(), a.reportedIndex.Load()) || mayLackToken {
		return a.askLeader(ctx, body)
	}
	Raise(&h.minIndex, response.GetIndex())
	return response, err
}

// askWrite is ask for writes. Later reads reflect them.
func (a *API) askWrite(ctx context.Context, body *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := a.send(ctx, body)
	index := response.GetAnswer().GetIndex()
	Raise(&a.reportedIndex, index)
	Raise(&freshnessOf(ctx).minIndex, index)
	if body.GetConfig() != nil || body.GetPause() != nil || body.GetWriteNamed() != nil {
		Raise(&a.settingsIndex, index)
	}
	if body.GetWriteToken() != nil || body.GetWriteNamed().GetNamed().GetKind() == api.KindScope {
		a.known.forget()
	}
	return response, a.explainNoLeader(err)
}

// cachedStatus is a cached status response with its time.
type cachedStatus struct {
	*orrerypb.Response
	at time.Time
}

// recentStatus is a cached status for writes, which the leader validates again. It may be up to a second old, but
// reflects what the client has seen and all changes to the settings made through this member.
func (a *API) recentStatus(ctx context.Context) (*orrerypb.Response, error) {
	h := freshnessOf(ctx)
	if cached := a.statusCache.Load(); cached != nil && time.Since(cached.at) < time.Second && !h.linearizable && cached.GetIndex() >= max(h.minIndex.Load(), a.settingsIndex.Load()) {
		return cached.Response, nil
	}
	status, err := a.status(ctx)
	if err != nil {
		return nil, err
	}
	a.statusCache.Store(&cachedStatus{status, time.Now()})
	return status, nil
}

// askLeader sends a read to the leader. Its response is authoritative: a higher index than the leader's belongs to
// another cluster that used the address before.
func (a *API) askLeader(ctx context.Context, body *orrerypb.Request) (*orrerypb.Response, error) {
	body = proto.CloneOf(body)
	leaderField(body)(true)
	reported := a.reportedIndex.Load()
	response, err := a.send(ctx, body)
	if index := response.GetIndex(); index > 0 {
		if index < reported {
			a.reportedIndex.CompareAndSwap(reported, index)
		}
		freshnessOf(ctx).minIndex.Store(index)
	}
	return response, err
}

// explainNoLeader adds to an error caused by a missing leader what the member is waiting for.
func (a *API) explainNoLeader(err error) error {
	if orrery.CodeOf(err) != orrery.Unavailable {
		return err
	}
	standing := a.backend.Standing()
	if standing.Leader != "" {
		return err
	}
	return orrery.Errorf(orrery.Unavailable, "%v: %s", err, standing.Waits)
}

// electionWait is how long a read waits for a new leader.
const electionWait = 2 * time.Second

// leaderField returns a function that sets the field for linearizable reads, or nil if r is not a read.
func leaderField(r *orrerypb.Request) (set func(bool)) {
	m := r.ProtoReflect()
	which := m.WhichOneof(m.Descriptor().Oneofs().ByName("body"))
	if which == nil {
		return nil
	}
	field := which.Message().Fields().ByName("consistent")
	if field == nil {
		return nil
	}
	return func(yes bool) { m.Mutable(which).Message().Set(field, protoreflect.ValueOfBool(yes)) }
}

// send sends a request to the Gateway once. Unless it has an author, it is that of the context's reader.
func (a *API) send(ctx context.Context, body *orrerypb.Request) (*orrerypb.Response, error) {
	if r := readerOf(ctx); r.author != nil && body.GetAuthor() == nil {
		body = &orrerypb.Request{Body: body.GetBody(), Author: r.author, Role: uint32(r.role), Scope: r.within}
	}
	response, err := a.backend.Ask(ctx, body)
	if err != nil {
		return nil, orrery.Errorf(orrery.Unknown, "it may or may not have happened: %v", err)
	}
	return response, answerError(response.GetAnswer())
}
