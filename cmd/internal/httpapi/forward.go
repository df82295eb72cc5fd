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
	case c.who.passedOn:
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
			a.introduce(r.Out, c)
		},
		Transport:      a.backend.RoundTripper(member),
		FlushInterval:  -1, // send events immediately
		ModifyResponse: func(r *http.Response) error { withoutCommon(r.Header); return nil },
		ErrorHandler:   func(_ http.ResponseWriter, _ *http.Request, err error) { failed = err },
	}
	proxy.ServeHTTP(lasting{c.w, c}, c.r)
	if failed == nil {
		return nil
	}
	code := orrery.Unavailable
	if c.r.Method != http.MethodGet {
		code = orrery.Unknown
	}
	return orrery.Errorf(code, "%s, and forwarding to %s failed: %v", why, member, failed)
}

// withoutCommon removes the headers that this member sets itself: browsers ignore duplicates of some.
func withoutCommon(h http.Header) {
	for _, name := range []string{"X-Whom", "X-Content-Type-Options", "Cross-Origin-Resource-Policy", "Access-Control-Allow-Origin", "Access-Control-Expose-Headers"} {
		h.Del(name)
	}
}

// lasting is a response that may take any time as long as it makes progress.
type lasting struct {
	http.ResponseWriter
	c *call
}

func (w lasting) Write(p []byte) (int, error) {
	w.c.stay(time.Minute)
	return w.ResponseWriter.Write(p)
}

func (w lasting) Unwrap() http.ResponseWriter { return w.ResponseWriter }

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
	if a.leads() {
		return false, nil
	}
	return true, a.forward(c, a.backend.Leader(), a.self+" is not the leader")
}

// pass sends a request to another member on behalf of the client.
func (a *API) pass(ctx context.Context, c *call, member, path string) (*http.Response, error) {
	if c.who.passedOn {
		return nil, errors.New("it was already forwarded")
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member"+path, nil)
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"Accept", "Last-Event-ID"} {
		r.Header[name] = c.r.Header[name]
	}
	a.introduce(r, c)
	return a.backend.RoundTripper(member).RoundTrip(r)
}

// introduce adds the caller and the required log index to a request to another member.
func (a *API) introduce(r *http.Request, c *call) {
	r.Header.Set(headerWho, c.who.name)
	r.Header.Set(headerScope, c.who.scope.String())
	if index := horizonOf(c.r.Context()).index.Load(); index > 0 {
		r.Header.Set(headerIndex, strconv.FormatUint(index, 10))
	}
}

// fetch reads a text of at most most bytes from another member.
func (a *API) fetch(ctx context.Context, c *call, member, path string, most int) (string, error) {
	response, err := a.pass(ctx, c, member, path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answered %s", member, response.Status)
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, int64(most)))
	return string(text), err
}

// Reads reflect all writes that the client knows to be done. Each member answers reads from its own state,
// which lags some milliseconds behind the leader's. So each read has a minimum log index: the higher of
// what the client sends back from an earlier response (headerIndex) and what this member has reported as
// done to any client. If the state is older, the leader answers. It also does on request, and while a
// restarted server is catching up.

// horizon is the minimum state that a response must reflect.
type horizon struct {
	index  atomic.Uint64 // log index; grows with each response, so that all parts of a call are consistent
	latest bool          // linearizable: reflect all completed writes
}

type horizonKey struct{}

// noteHorizon reads the minimum state from the request.
func (c *call) noteHorizon() error {
	h := &horizon{latest: c.has("consistent")}
	if seen := c.r.Header.Get(headerIndex); seen != "" {
		index, err := strconv.ParseUint(seen, 10, 64)
		if err != nil {
			return orrery.Invalidf("%s %q: expected the value from an earlier response", headerIndex, seen)
		}
		h.index.Store(index)
	}
	c.r = c.r.WithContext(context.WithValue(c.r.Context(), horizonKey{}, h))
	return nil
}

// horizonOf returns the horizon of the request with this context.
func horizonOf(ctx context.Context) *horizon {
	if h, ok := ctx.Value(horizonKey{}).(*horizon); ok {
		return h
	}
	return &horizon{}
}

// Raise atomically sets number to n if it is lower.
func Raise(number *atomic.Uint64, n uint64) {
	for {
		is := number.Load()
		if is >= n || number.CompareAndSwap(is, n) {
			return
		}
	}
}

// ask sends a request to the Gateway and returns its refusal as an error.
func (a *API) ask(ctx context.Context, body *orrerypb.Request) (*orrerypb.Response, error) {
	if leaderField(body) == nil {
		return a.askToChange(ctx, body)
	}
	h := horizonOf(ctx)
	switch is := a.backend.Standing(); {
	case !is.CaughtUp && is.Leader == "", h.latest && is.Leader == "" && time.Since(is.Since) > electionTakes:
		return nil, orrery.Errorf(orrery.Unavailable, "%s may not have the latest state: %s", a.self, is.Waits)
	case !is.CaughtUp, h.latest:
		return a.askLeader(ctx, body)
	}
	response, err := a.tell(ctx, body)
	if response != nil && response.GetIndex() < max(h.index.Load(), a.told.Load()) {
		return a.askLeader(ctx, body)
	}
	Raise(&h.index, response.GetIndex())
	return response, err
}

// askToChange is ask for writes. Later reads reflect them.
func (a *API) askToChange(ctx context.Context, body *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := a.tell(ctx, body)
	index := response.GetAnswer().GetIndex()
	Raise(&a.told, index)
	Raise(&horizonOf(ctx).index, index)
	if body.GetConfig() != nil || body.GetPause() != nil {
		Raise(&a.settled, index)
	}
	return response, a.withWaits(err)
}

// knownStatus is a cached status response with its time.
type knownStatus struct {
	*orrerypb.Response
	at time.Time
}

// recentStatus is status for bulk writes, which the leader validates again. It may be up to a second old,
// but reflects what the client has seen and all changes of the settings made through this member.
func (a *API) recentStatus(ctx context.Context) (*orrerypb.Response, error) {
	h := horizonOf(ctx)
	if is := a.recent.Load(); is != nil && time.Since(is.at) < time.Second && !h.latest && is.GetIndex() >= max(h.index.Load(), a.settled.Load()) {
		return is.Response, nil
	}
	status, err := a.status(ctx)
	if err != nil {
		return nil, err
	}
	a.recent.Store(&knownStatus{status, time.Now()})
	return status, nil
}

// askLeader lets the leader answer a read. Its answer is final: an index that it does not know belongs to
// another cluster that used the address before.
func (a *API) askLeader(ctx context.Context, body *orrerypb.Request) (*orrerypb.Response, error) {
	body = proto.CloneOf(body)
	leaderField(body)(true)
	told := a.told.Load()
	response, err := a.tell(ctx, body)
	if index := response.GetIndex(); index > 0 {
		if index < told {
			a.told.CompareAndSwap(told, index)
		}
		horizonOf(ctx).index.Store(index)
	}
	return response, err
}

// withWaits adds to an error for lack of a leader what the member is waiting for.
func (a *API) withWaits(err error) error {
	if orrery.CodeOf(err) != orrery.Unavailable {
		return err
	}
	is := a.backend.Standing()
	if is.Leader != "" {
		return err
	}
	return orrery.Errorf(orrery.Unavailable, "%v: %s", err, is.Waits)
}

// electionTakes is how long a read waits for a new leader.
const electionTakes = 2 * time.Second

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

// tell sends a request to the Gateway once.
func (a *API) tell(ctx context.Context, body *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := a.backend.Ask(ctx, body)
	if err != nil {
		return nil, orrery.Errorf(orrery.Unknown, "it may or may not have happened: %v", err)
	}
	return response, answered(response.GetAnswer())
}
