// Package httpapi serves the API over HTTP: Dkron's paths, status codes, headers and formats, with Orrery's additions.
// A handler decodes a request, calls a package below service, and encodes the result. It forwards requests that only
// another member can answer.
//
// Each subject has a file with its routes and their handlers; operation.go explains routes, and params.go parameters.
// Both define the OpenAPI document too. The package uses huma's types for OpenAPI and JSON Schema, but not its
// handlers, whose errors and status codes differ from Dkron's.
//
// Errors are one line of plain text, as in Dkron, or application/problem+json for clients that accept it.
// Each code of package check has one status: invalid 400, not found 404, conflict 409 (412 with If-Match),
// unavailable 503, unknown 504, internal 500.
package httpapi

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/idtoken"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/digest"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/withheld"
	"github.com/orrery-scheduler/orrery/cmd/internal/web"
)

// Options configure the API.
type Options struct {
	OpenArchive gateway.OpenArchive // nil: reads end with the state

	Tokens   []auth.Token // none: every caller is admin, until a scope is defined
	Scoped   bool         // see [Authenticator.SetScoped]
	Vouching Vouching     // how a token of the role proxy describes people
	Hosts    []string     // accepted host names in addition to those of members; see [auth.CheckHost]

	// Allowed origins of web pages; "*" is all, if there are tokens; none: only the API's own origin.
	CORSOrigins []string

	MaxBody    int64 // bytes; 0 is 1 MiB
	MaxRestore int64 // maximum size of a list of jobs, in bytes; 0 is 256 MiB, a few hundred thousand jobs
	Rate       int   // maximum requests per second from one client; 0: unlimited
	Pages      bool  // serve the web interface

	Manual web.Manual // a part of the web interface; nil: none

	TrustedProxies []netip.Prefix // whose X-Forwarded-For names the client

	Withheld []string // names of the agent's variables that jobs do not inherit

	NoCluster error // why the member is not part of a cluster, returned by most operations; nil: it is part of one

	Network network.Network // on which the issuers of pipelines are reached; nil: the system's

	Links http.Handler // answers the GET requests of remote workers; nil: the member takes none

	Metrics     http.Handler  // nil: none
	OpenMetrics bool          // serve metrics without a token
	Log         *slog.Logger  // nil: no log; each write is logged in the group audit
	Vault       *vault.Vault  // nil: secrets cannot be set
	Rehearse    Rehearse      // nil: the member cannot rehearse
	TestRun     TestRun       // nil: the member cannot start test runs
	Alerts      status.Alerts // nil: the member is no server
	Notifier    Notifier      // only asked while the member leads; nil: it sends no notifications

	// The cluster's secret, which makes session cookies valid on all members; nil: they are valid on this one only.
	Key []byte

	ArchivedOutput *offload.Reader // nil: the member cannot read output from the archive
}

// API serves HTTP requests.
type API struct {
	Auth *Authenticator // decides who calls

	backend Backend
	self    string // the name of this member
	opts    Options
	log     *slog.Logger
	mux     *http.ServeMux
	pages   atomic.Bool // the web interface is enabled

	gateway  *gateway.Gateway
	agenda   *agenda.Agenda
	planner  *plan.Planner
	reporter *status.Reporter
	outputs  *output.Reader
	searcher *output.Searcher
	digests  *digest.Feed
	idTokens *idtoken.Verifier

	calls callCounts

	// Limits on concurrent work.
	rates      *rates
	exchanges  *rates
	admissions admissionLimits
	shares     shares
	requests   *pool
	longLists  *pool
	exports    *pool
	testRuns   *pool
	rehearsals rehearsals

	document func() ([]byte, error) // the OpenAPI document, created on first use
}

// New returns the API of a member.
func New(b Backend, o Options) *API {
	o.MaxBody = cmp.Or(o.MaxBody, maxBody)
	o.MaxRestore = cmp.Or(o.MaxRestore, maxList)
	if o.Vault == nil {
		o.Vault = vault.New(nil)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	a := &API{
		Auth: newAuthenticator(b, o), backend: b, self: b.Self().Name, opts: o, log: o.Log, mux: http.NewServeMux(),
		rates: newRates(o.Rate, 2*o.Rate), shares: shares{open: map[string]int{}}, rehearsals: newRehearsals(),
		requests: newPool(maxRequests), longLists: newPool(maxLists), testRuns: newPool(maxTestRuns),
		exports:  newPool(maxExports),
		document: sync.OnceValues(func() ([]byte, error) { return marshalDocument(b.Self().Version) }),
	}
	a.gateway = gateway.New(b, gateway.Options{
		Vault:         o.Vault,
		RightsChanged: a.Auth.known.forget,
		OpenArchive:   o.OpenArchive,
		LeaderMembers: peers{b}.members,
	})
	a.Auth.gateway = a.gateway
	variables := withheld.New(a.self, o.Withheld, peers{b}.withheld)
	a.agenda = agenda.New()
	a.planner = plan.New(plan.Options{
		Agenda:         a.agenda,
		Withheld:       variables,
		MaxYAML:        o.MaxBody,
		Members:        peers{b}.members,
		CheckReceivers: checkReceivers,
	})
	a.reporter = status.New(b, peers{b}, variables)
	a.outputs = output.NewReader(b, peers{b}, o.ArchivedOutput)
	a.searcher = output.NewSearcher()
	a.digests = digest.New(b, digestEvent)
	a.idTokens = idtoken.NewVerifier(cmp.Or(o.Network, network.System()))
	a.exchanges = newRates(exchangesPerSecond, exchangeBurst)
	a.SetPages(o.Pages)
	for _, op := range operations {
		if op.id == "metrics" && o.OpenMetrics {
			op.needs = public
		}
		for _, pattern := range op.patterns() {
			a.mux.Handle(op.method+" "+pattern, a.handle(op))
		}
	}
	a.serveWorkers()
	return a
}

func checkReceivers(lines []string) error {
	_, err := notify.ParseScopeServices(lines)
	return err
}

// SetPages enables or disables the web interface. It may be called while requests are served.
func (a *API) SetPages(enabled bool) { a.pages.Store(enabled) }

// Measure reports the metrics of calendars, pauses and resources, and of at most jobs jobs that need attention.
func (a *API) Measure(jobs int, set func(name, help string, counter bool, value float64, labels ...string)) {
	ctx, cancel := context.WithTimeout(context.Background(), peerTimeout)
	defer cancel()
	status.Measure(a.gateway.AsMember(ctx), set)
	a.reporter.MeasureAttention(a.gateway.AsMember(ctx), jobs, set)
	a.reporter.MeasureProblems(set)
}

// Monitor looks for problems while this member leads, until ctx ends: see [status.Reporter.Monitor].
func (a *API) Monitor(ctx context.Context) {
	a.reporter.Monitor(a.gateway.AsMember(ctx), a.opts.Alerts, a.log)
}

func (a *API) isLeader() bool { return a.backend.Leader() == a.self }
