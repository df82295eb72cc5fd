// Package httpapi implements the HTTP API: Dkron's paths, status codes, headers and formats, with our
// additions. It does not decide anything about jobs: it turns each request into messages to the member's
// Gateway and forwards what only another member can answer.
//
// The table [operations] defines both the routes and the OpenAPI document. The package uses huma's types
// for OpenAPI and JSON Schema, but not its handlers, whose errors and status codes differ from Dkron's.
//
// Errors are one line of plain text, as in Dkron, or application/problem+json for clients that accept it.
// Each code of package orrery has one status: invalid 400, not found 404, conflict 409 (412 with If-Match),
// unavailable 503, unknown 504, internal 500.
package httpapi

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/vault"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Options configure the API.
type Options struct {
	Tokens      []Token  // none: everyone may do everything
	Hosts       []string // accepted host names in addition to those of members; see [CheckHost]
	CORSOrigins []string // allowed origins of web pages; "*" is all, if there are tokens; none: only the API's own origin
	MaxBody     int64    // bytes; 0 is 1 MiB
	MaxRestore  int64    // maximum length of a list of jobs, in bytes; 0 is 256 MiB, some hundred thousand jobs
	Rate        int      // maximum requests per second from one client; 0: unlimited
	Pages       bool     // there is a web interface

	Out error // why the member is not part of a cluster: the response to all but health requests; nil: it is part of one

	Metrics     http.Handler // nil: none
	OpenMetrics bool         // serve metrics without a token
	Log         *slog.Logger // nil: no log; each write is logged in the group audit
	Vault       *vault.Vault // nil: secrets cannot be set
	Rehearse    Rehearse     // nil: the member cannot rehearse
	TestRun     TestRun      // nil: the member cannot start test runs
	Key         []byte       // the cluster's secret, which makes session cookies valid on all members; nil: they are valid on this one only
}

// API serves HTTP requests.
type API struct {
	backend Backend
	self    string // the name of this member
	opts    Options
	log     *slog.Logger
	mux     *http.ServeMux
	tokens  atomic.Pointer[[]Token]
	hosts   atomic.Pointer[[]string]
	pages   atomic.Bool // there is a web interface
	rates   *rates
	guesses *guesses

	sessions sessions
	open     room // all requests
	lists    room // long lists of jobs
	yamls    room // YAML bodies being parsed
	calendar *calendar
	foreign  *http.CrossOriginProtection

	told     atomic.Uint64 // highest log index that this member has reported as done
	settled  atomic.Uint64 // same, for changes of the settings and pauses
	recent   atomic.Pointer[knownStatus]
	underWay underWay
	digests  *digests
	refusals *rate.Limiter // limits the log lines about refused requests

	ownOverview, leadersOverview *shared[api.Overview]

	rehearsals rehearsals
	testRuns   room
	picks      recentPicks

	document func() ([]byte, error) // the OpenAPI document, created on first use
}

// New returns the API of a member.
func New(b Backend, o Options) *API {
	if o.MaxBody == 0 {
		o.MaxBody = maxBody
	}
	if o.MaxRestore == 0 {
		o.MaxRestore = maxList
	}
	if o.Vault == nil {
		o.Vault = vault.New(nil)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	a := &API{
		backend: b, self: b.Self().Name, opts: o, log: o.Log, mux: http.NewServeMux(), foreign: http.NewCrossOriginProtection(),
		rates: newRates(o.Rate, 2*o.Rate), guesses: newGuesses(), sessions: newSessions(o.Key), open: make(room, maxRequests), lists: make(room, maxLists),
		yamls: make(room, maxLists), calendar: newCalendar(), rehearsals: newRehearsals(), testRuns: make(room, maxTestRuns),
		ownOverview: newShared[api.Overview](), leadersOverview: newShared[api.Overview](),
		underWay: underWay{calls: map[*call]context.CancelFunc{}}, refusals: rate.NewLimiter(rate.Every(time.Minute), 5),
	}
	a.digests = &digests{api: a}
	a.document = sync.OnceValues(func() ([]byte, error) { return marshalDocument(b.Self().Version) })
	a.SetTokens(o.Tokens)
	a.SetHosts(o.Hosts)
	a.SetPages(o.Pages)
	for _, op := range operations {
		if op.id == "metrics" && o.OpenMetrics {
			op.scope = ScopeNone
		}
		for _, pattern := range op.patterns() {
			a.mux.Handle(op.method+" "+pattern, a.handle(op))
		}
	}
	for _, origin := range o.CORSOrigins {
		if origin != "*" {
			_ = a.foreign.AddTrustedOrigin(origin) // an invalid origin matches no page
		}
	}
	return a
}

// ServeHTTP handles requests from clients.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for _, name := range []string{headerWho, headerScope} {
		r.Header.Del(name) // only members may send these
	}
	a.serve(w, r)
}

// Members handles requests forwarded by other members. It trusts their claims about the caller and must not
// be reachable by anyone else.
func (a *API) Members() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a.serve(w, r.WithContext(withCaller(r.Context(), passedOn(r))))
	})
}

func (a *API) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("X-Whom", a.self)
	h.Set("X-Content-Type-Options", "nosniff")           // browsers must not interpret job output as a page
	h.Set("Cross-Origin-Resource-Policy", "same-origin") // nor may other sites embed it
	if a.cors(w, r) {
		return
	}
	if path := r.URL.Path; len(path) > 1 && strings.HasSuffix(path, "/") && !strings.HasSuffix(path, "//") {
		if _, pattern := a.mux.Handler(r); pattern == "" {
			a.withoutSlash(w, r)
			return
		}
	}
	a.mux.ServeHTTP(w, r)
}

// withoutSlash redirects to the path without the trailing slash, preserving the method.
func (a *API) withoutSlash(w http.ResponseWriter, r *http.Request) {
	u := *r.URL
	u.Path, u.RawPath = "/"+strings.Trim(u.Path, "/"), ""
	u.Host, u.Scheme = "", ""
	status := http.StatusMovedPermanently
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		status = http.StatusTemporaryRedirect
	}
	http.Redirect(w, r, u.String(), status)
}

// handle wraps an operation with everything that all operations have in common.
func (a *API) handle(op operation) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began := time.Now()
		c := &call{api: a, op: op, w: newAnswer(w, r), r: r}
		defer c.w.release()
		if op.scope > ScopeRead {
			defer func() { c.logAfter(time.Since(began)) }() // also when the connection is cut
		}
		err := a.admit(c)
		if err == nil {
			defer a.begin(c)()
			err = c.outcome(a.answer(c))
		}
		if err != nil {
			c.refuseAll(err)
		}
		c.w.end()
	})
}

// answer runs the operation if there is capacity. Health checks and requests forwarded by other members are
// always served.
func (a *API) answer(c *call) error {
	if a.opts.Out != nil && !c.op.out {
		return a.opts.Out
	}
	if c.op.scope != ScopeNone && !c.who.passedOn {
		if !a.open.enter() {
			return c.full("%s is already serving %d requests, the maximum: try another member or retry soon", a.self, maxRequests)
		}
		defer a.open.leave()
	}
	if c.r.Method == http.MethodHead && c.takesLong() {
		if kind := c.op.media; c.has("follow") {
			c.w.Header().Set("Content-Type", sse)
		} else if kind != anything {
			c.w.Header().Set("Content-Type", kind)
		}
		c.w.WriteHeader(http.StatusOK)
		return nil
	}
	if err := c.note(); err != nil {
		return err
	}
	return c.op.serve(a, c)
}

// takesLong reports whether a response is a stream or expensive. HEAD requests get only its headers.
func (c *call) takesLong() bool {
	return c.op.media == sse || c.op.media == octets || c.op.media == anything || c.op.media == plainText && c.has("follow")
}

// admit checks the limits and origin before a request is processed.
func (a *API) admit(c *call) error {
	if err := a.identify(c); err != nil {
		return err
	}
	if err := a.rates.admit(c); err != nil {
		return err
	}
	if err := c.noteHorizon(); err != nil {
		return err
	}
	return a.limit(c)
}

// Server returns an http.Server with timeouts that protect it from slow clients. Longer operations extend
// their deadlines.
func Server(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: headersWithin,
		ReadTimeout:       stillFor,
		WriteTimeout:      answerWithin,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    maxHeaders,
		ConnState:         connections(maxConnections),
	}
}

// health returns the response to a health check and its status.
func (a *API) health() (api.Health, int) {
	h := api.Health{Status: "healthy", Leader: a.leads()}
	err := a.backend.Ready()
	if why := a.backend.Standing().Unwritable; why != "" {
		err = errors.New(a.self + cannotWrite + why)
	}
	if err != nil {
		h.Status, h.Reason = "unhealthy", err.Error()
		return h, http.StatusServiceUnavailable
	}
	return h, http.StatusOK
}

// What is in the reason of a member that needs help, by which others know it.
const (
	cannotWrite = " cannot write to its disk: "
	outdated    = " needs a new certificate: "
)

// needsHelp reports whether the reason of a member is a problem of its own, which does not pass by itself.
func needsHelp(reason string) bool {
	return strings.Contains(reason, cannotWrite) || strings.Contains(reason, outdated)
}

func (a *API) leads() bool { return a.backend.Leader() == a.self }

// Backend is the member behind the API. Its errors have codes of package orrery.
type Backend interface {
	Self() Self

	// Ask sends a request to the Gateway, and calls [Sent] when it is behind those sent before. The error
	// is that of the context.
	Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error)

	// Members returns all members, sorted by name.
	Members() []api.Member

	// Leader returns the name of the leader, or "" if this member knows none.
	Leader() string

	// Ready returns why this member cannot serve, or nil if it can.
	Ready() error

	// Standing returns this member's current view of the cluster.
	Standing() Standing

	// Spool returns the output of attempts that ran on this member.
	Spool() Spool

	// Events subscribes to the events of the state. The channel is closed if the reader falls too far behind,
	// or if the state is replaced. It is nil on members without a state.
	//
	// The first event is the one after an earlier event, the nth of the log entry with that index. If the
	// member no longer has all events since then, all is false, and the first is the next one. So it is
	// with index 0, where all is true.
	Events(index uint64, nth uint32) (events <-chan *orrerypb.Event, all bool, stop func())

	// RoundTripper sends requests to [API.Members] of another member, which trusts what they say about the
	// caller.
	RoundTripper(member string) http.RoundTripper

	// Leave makes this member leave the cluster once its running jobs have ended; with now it ends them. It
	// returns before the agent exits, so the client gets a response.
	Leave(ctx context.Context, now bool) error
	// Join cancels a leave or makes this member rejoin. The error is Conflict if it neither left nor was
	// leaving.
	Join(context.Context) error
	// Drain stops or resumes new work on this member. The setting survives restarts.
	Drain(ctx context.Context, yes bool) error
	// Leaves reports whether a member that gets no new work will leave the cluster when its attempts have ended.
	Leaves(member string) bool
	// Remove removes a member that will not return.
	Remove(ctx context.Context, member string) error

	// Servers only: the raft servers and, on the leader, their removal and the transfer of leadership.
	Peers() ([]api.Peer, error)
	RemovePeer(ctx context.Context, id string) error

	// Lags returns how many log entries each other voting server is missing, or Silent. It is nil on members other
	// than the leader.
	Lags() map[string]uint64
	TransferLeadership(context.Context) error

	// Backup is only called on servers, Restore and PlanRestore only on the leader. Restore leaves out the
	// work that was missed since the snapshot, unless runMissed is set. PlanRestore changes nothing.
	Backup(context.Context, io.Writer) error
	Restore(ctx context.Context, snapshot io.Reader, runMissed bool) error
	PlanRestore(ctx context.Context, snapshot io.Reader) (store.Restoration, error)

	// Recording describes the recording of this member's latest decisions.
	Recording() (api.Recording, error)

	// SaveRecording writes the recording. With masked, commands and output of jobs are left out.
	SaveRecording(ctx context.Context, w io.Writer, masked bool) error
}

// Standing is a member's view of its cluster.
type Standing struct {
	Leader string    // the leader last heard of; "": none is known
	Since  time.Time // when the member learned of Leader; without a leader, when it lost the last one or started

	// CaughtUp reports that the state has reached everything committed before this agent started. Until
	// then its answers may be outdated. It is always true on members without a state, which ask others.
	CaughtUp bool

	// Waits describes in one sentence what the member is waiting for while it knows no leader: the servers
	// that are present, missing and unreachable. "": it knows a leader.
	Waits string

	// Bugs describes the commands that met a bug in this server's release. "": there were none.
	Bugs string

	// Unwritable says why the member cannot write to its disk. "": it can. It ends with [OutOfMajority]
	// if that includes its log.
	Unwritable string

	// TooOld lists, on the leader, the servers whose release is too old for the state.
	TooOld []string

	// Certificate says which certificate of the member ends soon or has ended, when, and what to do. "": none.
	Certificate string

	// ClockAhead is how far the member's clock is ahead of the cluster's time; negative if it is behind.
	ClockAhead time.Duration
}

// OutOfMajority is how other members recognize a server that takes no part in the majority.
const OutOfMajority = "; it does not count for the majority"

// Self describes a member.
type Self struct {
	Name    string
	Version string
	Server  bool
	Serf    map[string]string // numbers of the gossip
	Tags    map[string]string
}

// Silent is the lag of a server that does not respond to the leader.
const Silent = math.MaxUint64

// Spool is [spool.Spool].
type Spool interface {
	Read(a orrery.AttemptID, stream spool.Stream, offset int64, each func(spool.Record) error) (spool.End, error)
	Follow(ctx context.Context, a orrery.AttemptID, stream spool.Stream, offset int64, each func(spool.Record) error) (spool.End, error)
	Tail(a orrery.AttemptID, stream spool.Stream, n int) ([]byte, error)
	Text(a orrery.AttemptID, stream spool.Stream) (*spool.Text, error)
}
