// Package httpapi implements the HTTP API: Dkron's paths, status codes, headers and formats, with Orrery's
// additions. It makes no decisions about jobs: it turns each request into messages to the member's Gateway, and
// forwards requests that only another member can answer.
//
// Start at the table [operations], which defines both the routes and the OpenAPI document; params.go explains how
// parameters are declared. The package uses huma's types for OpenAPI and JSON Schema, but not its handlers, whose
// errors and status codes differ from Dkron's.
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
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/vault"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Options configure the API.
type Options struct {
	Tokens      []Token  // none: every caller is admin, until a scope is defined
	Scoped      bool     // see [API.SetScoped]
	Hosts       []string // accepted host names in addition to those of members; see [CheckHost]
	CORSOrigins []string // allowed origins of web pages; "*" is all, if there are tokens; none: only the API's own origin
	MaxBody     int64    // bytes; 0 is 1 MiB
	MaxRestore  int64    // maximum size of a list of jobs, in bytes; 0 is 256 MiB, a few hundred thousand jobs
	Rate        int      // maximum requests per second from one client; 0: unlimited
	Pages       bool     // serve the web interface

	TrustedProxies []netip.Prefix // whose X-Forwarded-For names the client

	Withheld []string // names of the agent's variables that jobs do not inherit

	Out error // why the member is not part of a cluster, returned by most operations; nil: it is part of one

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
	scoped  atomic.Bool
	known   knownTokens
	hosts   atomic.Pointer[[]string]
	proxies atomic.Pointer[[]netip.Prefix]
	pages   atomic.Bool // the web interface is enabled
	rates   *rates
	guesses *guesses

	logins      atomic.Pointer[logins] // nil: there is no identity provider
	sessions    sessions
	requests    semaphore // limits concurrent requests
	shares      shares
	longLists   semaphore // limits long lists of jobs
	yamlParsers semaphore // limits YAML bodies being parsed
	unverified  semaphore // limits calls whose key is not yet verified
	agenda      *agenda
	crossOrigin *http.CrossOriginProtection

	reportedIndex atomic.Uint64 // highest log index that this member has confirmed to a client
	settingsIndex atomic.Uint64 // likewise, for changes to the settings and pauses
	statusCache   atomic.Pointer[cachedStatus]
	lastCatalog   atomic.Pointer[catalog]
	active        activeCalls
	digests       *digests
	hostWarnings  *rate.Limiter // limits log lines about rejected host names

	overviews overviews
	withheld  withheldNames
	scan      jobScan

	rehearsals rehearsals
	testRuns   semaphore
	selections selectionCache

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
		backend: b, self: b.Self().Name, opts: o, log: o.Log, mux: http.NewServeMux(), crossOrigin: http.NewCrossOriginProtection(),
		rates: newRates(o.Rate, 2*o.Rate), guesses: newGuesses(), sessions: newSessions(o.Key), requests: make(semaphore, maxRequests), longLists: make(semaphore, maxLists),
		yamlParsers: make(semaphore, maxLists), unverified: make(semaphore, maxUnverified), agenda: newAgenda(), rehearsals: newRehearsals(), testRuns: make(semaphore, maxTestRuns),
		known:  knownTokens{used: map[uint64]bool{}},
		active: activeCalls{calls: map[*call]context.CancelFunc{}}, shares: shares{open: map[string]int{}}, hostWarnings: rate.NewLimiter(rate.Every(time.Minute), 5),
	}
	a.digests = &digests{api: a}
	a.withheld = newWithheldNames()
	a.document = sync.OnceValues(func() ([]byte, error) { return marshalDocument(b.Self().Version) })
	a.SetTokens(o.Tokens)
	a.SetScoped(o.Scoped)
	a.SetHosts(o.Hosts)
	a.SetPages(o.Pages)
	a.SetTrustedProxies(o.TrustedProxies)
	for _, op := range operations {
		if op.id == "metrics" && o.OpenMetrics {
			op.needs = public
		}
		for _, pattern := range op.patterns() {
			a.mux.Handle(op.method+" "+pattern, a.handle(op))
		}
	}
	for _, origin := range o.CORSOrigins {
		if origin != "*" {
			_ = a.crossOrigin.AddTrustedOrigin(origin) // an invalid origin matches no page
		}
	}
	return a
}

// ServeHTTP handles requests from clients.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for _, name := range []string{headerCaller, headerWho, headerScope} {
		r.Header.Del(name) // only members may send these
	}
	if a.isOpen() {
		w.Header().Set(headerMember, a.self)
	}
	a.serve(w, a.resolveClient(r))
}

// isOpen reports whether the API needs no token. Otherwise only known callers learn the names and the troubles of members.
func (a *API) isOpen() bool { return len(*a.tokens.Load()) == 0 && !a.scoped.Load() }

// Members handles requests forwarded by other members. It trusts their claims about the caller and must not
// be reachable by anyone else.
func (a *API) Members() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == withheldPath {
			a.serveWithheld(w)
			return
		}
		a.serve(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, forwardedCaller(r.Header))))
	})
}

func (a *API) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")           // browsers must not interpret job output as a page
	h.Set("Cross-Origin-Resource-Policy", "same-origin") // nor may other sites embed it
	if a.cors(w, r) {
		return
	}
	if path := r.URL.Path; len(path) > 1 && strings.HasSuffix(path, "/") && !strings.HasSuffix(path, "//") {
		if _, pattern := a.mux.Handler(r); pattern == "" {
			a.redirectWithoutSlash(w, r)
			return
		}
	}
	a.mux.ServeHTTP(w, r)
}

// redirectWithoutSlash redirects to the path without the trailing slash, preserving the method.
func (a *API) redirectWithoutSlash(w http.ResponseWriter, r *http.Request) {
	u := *r.URL
	u.Path, u.RawPath = "/"+strings.Trim(u.Path, "/"), ""
	u.Host, u.Scheme = "", ""
	status := http.StatusMovedPermanently
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		status = http.StatusTemporaryRedirect
	}
	http.Redirect(w, r, u.String(), status)
}

// handle wraps an operation with authentication, limits, audit logging and error responses.
func (a *API) handle(op operation) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		c := &call{api: a, op: op, w: newResponseWriter(w, r), r: r, query: r.URL.Query()}
		_ = parseParams(&c.params, c.query, r.Header) // flags and strings cannot be invalid
		defer c.w.release()
		err := a.admit(c)
		if op.needs.role > orrery.RoleRead || orrery.CodeOf(err) == orrery.Forbidden {
			defer func() { c.logAfter(time.Since(start)) }() // also if the connection is aborted
		}
		if err == nil {
			defer a.track(c)()
			err = c.checkRevoked(a.dispatch(c))
		}
		if err != nil {
			c.rejectAndDrain(err)
		}
		c.w.end()
	})
}

// dispatch runs the operation if there is capacity. Health checks and requests forwarded by other members are
// always served.
func (a *API) dispatch(c *call) error {
	if a.opts.Out != nil && !c.op.standalone {
		return a.opts.Out
	}
	if c.op.needs != public && !c.who.forwarded {
		if !a.requests.tryAcquire() {
			return c.overloaded("%s is already serving %d requests, the maximum: try another member or retry soon", a.self, maxRequests)
		}
		defer a.requests.release()
		if !a.shares.take(c.who) {
			return c.overloaded("%s already has %d open requests on %s, the maximum for one token: close some, or use another token", c.who.name, maxShare, a.self)
		}
		defer a.shares.give(c.who)
	}
	if c.r.Method == http.MethodHead && c.isLongRunning() {
		if kind := c.op.media; isSet(c.query["follow"]) {
			c.w.Header().Set("Content-Type", sse)
		} else if kind != anything {
			c.w.Header().Set("Content-Type", kind)
		}
		c.w.WriteHeader(http.StatusOK)
		return nil
	}
	if err := c.auditBefore(); err != nil {
		return err
	}
	return c.op.handler.run(a, c)
}

// isLongRunning reports whether a response is a stream or expensive, so that HEAD requests should not compute it.
func (c *call) isLongRunning() bool {
	return c.op.media == sse || c.op.media == octets || c.op.media == anything || c.op.media == plainText && isSet(c.query["follow"])
}

// admit authenticates a request and applies the limits on rate and size.
func (a *API) admit(c *call) error {
	identify := a.identify
	if c.op.takesCalls {
		identify = a.identifyCaller
	}
	if err := identify(c); err != nil {
		return err
	}
	if c.who.name != "" && c.delivery == nil {
		c.w.Header().Set(headerMember, a.self)
	}
	if err := a.rates.admit(c); err != nil {
		return err
	}
	if err := c.setFreshness(); err != nil {
		return err
	}
	return a.limit(c)
}

// Server returns an http.Server with timeouts that protect it from slow clients. Longer operations extend
// their deadlines.
func Server(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       stallTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    maxHeaders,
		ConnState:         limitConnections(maxConnections),
	}
}

// health returns the response to a health check and its status.
func (a *API) health() (api.Health, int) {
	standing := a.backend.Standing()
	h := api.Health{Status: "healthy", Leader: a.isLeader(), Comparison: standing.Comparison}
	err := a.backend.Ready()
	if why := standing.Unwritable; why != "" {
		err = errors.New(a.self + markUnwritable + why)
	}
	if err != nil {
		h.Status, h.Reason = "unhealthy", err.Error()
		return h, http.StatusServiceUnavailable
	}
	return h, http.StatusOK
}

// Other members look for these phrases in the reason of a health response, so they must not change.
const (
	markUnwritable  = " cannot write to its disk: "
	markCertificate = " needs a new certificate: "
)

// needsOperator reports whether a member's health reason is a local problem that only an operator can fix.
func needsOperator(reason string) bool {
	return strings.Contains(reason, markUnwritable) || strings.Contains(reason, markCertificate)
}

func (a *API) isLeader() bool { return a.backend.Leader() == a.self }

// Backend is the member behind the API. Its errors have codes of package orrery.
type Backend interface {
	Self() Self

	// Ask sends a request to the Gateway, and calls [Sent] once it is queued behind earlier ones. The only error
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
	// The subscription starts after event nth of the log entry index. If the member no longer has all events since
	// then, it starts with the next new event and all is false. Index 0 also starts with the next new event, but
	// all is true.
	Events(index uint64, nth uint32) (events <-chan *orrerypb.Event, all bool, stop func())

	// RoundTripper sends requests to [API.Members] of another member, which trusts their claims about the caller.
	RoundTripper(member string) http.RoundTripper

	// Leave makes this member leave the cluster once its running jobs have ended, or kills them if now is set. It
	// returns before the agent exits, so the client gets a response.
	Leave(ctx context.Context, now bool) error
	// Join cancels a leave or makes this member rejoin. The error is Conflict if it neither left nor was
	// leaving.
	Join(context.Context) error
	// Drain stops or resumes new work on this member. The setting survives restarts.
	Drain(ctx context.Context, yes bool) error
	// Leaves reports whether a draining member will leave the cluster when its attempts have ended.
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

	// ChooseState makes the other servers rebuild their states from this one's. The error is Conflict unless
	// the states differ and none has a majority.
	ChooseState() error

	// Backup is only called on servers, Restore and PlanRestore only on the leader. Restore skips the work that
	// was missed since the snapshot, unless runMissed is set. PlanRestore changes nothing.
	Backup(context.Context, io.Writer) error
	Restore(ctx context.Context, snapshot io.Reader, runMissed bool) error
	PlanRestore(ctx context.Context, snapshot io.Reader) (store.Restoration, error)

	// Recording describes the recording of this member's latest decisions.
	Recording() (api.Recording, error)

	// SaveRecording writes the recording. If masked is set, it omits the commands and output of jobs.
	SaveRecording(ctx context.Context, w io.Writer, masked bool) error
}

// Standing is a member's view of its cluster.
type Standing struct {
	Leader string    // the last known leader; "": none
	Since  time.Time // when the member learned of Leader; without a leader, when it lost the last one or started

	// CaughtUp reports that the state has reached everything committed before this agent started. Until
	// then its answers may be outdated. It is false while the state has diverged, and always true on members
	// without a state, which ask others.
	CaughtUp bool

	// Comparison is what a server has found by comparing its state. nil: nothing needs attention.
	Comparison *api.Comparison

	// Waits describes in one sentence what the member is waiting for while it knows no leader: the servers
	// that are present, missing and unreachable. "": it knows a leader.
	Waits string

	// Bugs describes the commands that triggered a bug on this server. "": none did.
	Bugs string

	// Unwritable says why the member cannot write to its disk, and ends with [OutOfMajority] if its log is
	// affected. "": it can.
	Unwritable string

	// TooOld lists, on the leader, the servers whose release is too old for the state.
	TooOld []string

	// Certificate describes a certificate of the member that has expired or soon will, and what to do. "": none.
	Certificate string

	// ClockAhead is how far the member's clock is ahead of the cluster's time; negative if it is behind.
	ClockAhead time.Duration

	// Reports has, on the leader, what each member last reported about its resources and triggers.
	Reports map[string]actors.MemberReported
}

// OutOfMajority marks the health reason of a server that does not count towards the quorum. Other members look for
// it, so it must not change.
const OutOfMajority = "; it does not count for the majority"

// Self describes a member.
type Self struct {
	Name    string
	Version string
	Server  bool
	Serf    map[string]string // serf's statistics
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
