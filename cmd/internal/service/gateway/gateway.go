// Package gateway reads and writes the replicated state for the callers of one member's API. It is the only part of the
// API that builds requests to the Gateway actor, so it alone sees to it that
//
//   - a caller reads only what its roles allow, and never an older state than it has seen (read.go, caller.go);
//   - a write takes effect once for its idempotency key, and is logged (write.go);
//
// A member has one [Gateway], and each request one [Client]. Errors have the codes of package check.
package gateway

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/access"
)

// Gateway is what the clients of a member share. It is safe for concurrent use.
type Gateway struct {
	member Member
	self   string // the name of the member
	vault  *vault.Vault

	rightsChanged func()
	leaderMembers func(*Client) []api.Member

	confirmedIndex atomic.Uint64 // the highest log index that this member has confirmed to a client
	settingsIndex  atomic.Uint64 // likewise, for changes to the settings and pauses

	lastSettings atomic.Pointer[Settings]
	lastCatalog  atomic.Pointer[Catalog]
	archives     archiveReaders
}

// Options configure a Gateway. The zero value is valid.
type Options struct {
	Vault *vault.Vault // nil: secrets can neither be set nor opened

	// RightsChanged is called after each write of a token or a scope through this member. It may be nil.
	RightsChanged func()

	// LeaderMembers returns the leader's [Client.Members]. nil: it is never asked.
	LeaderMembers func(*Client) []api.Member

	OpenArchive OpenArchive // nil: reads end with the state
}

// New returns the gateway of a member.
func New(m Member, o Options) *Gateway {
	g := &Gateway{
		member:        m,
		self:          m.Self().Name,
		vault:         o.Vault,
		rightsChanged: o.RightsChanged,
		leaderMembers: o.LeaderMembers,
	}
	g.archives.open = o.OpenArchive
	if g.vault == nil {
		g.vault = vault.New(nil)
	}
	if g.rightsChanged == nil {
		g.rightsChanged = func() {}
	}
	return g
}

// Client returns the client of a request. Its reads and writes end with ctx.
func (g *Gateway) Client(ctx context.Context, r Request) *Client {
	if r.Freshness == nil {
		r.Freshness = &Freshness{}
	}
	if r.Listener == nil {
		r.Listener = deaf{}
	}
	role := max(r.Role, access.RoleRead)
	return &Client{
		gateway: g, ctx: ctx, request: r,
		reader: reader{
			author: r.Caller.Author(),
			role:   role,
			within: r.Caller.Within,
			rights: r.Caller.Rights.Narrow(role, r.Caller.Within),
		},
	}
}

// AsMember returns a client for the member's own reads, which see everything.
func (g *Gateway) AsMember(ctx context.Context) *Client { return g.Client(ctx, Request{}).AsMember() }

// Request describes one request of a caller.
type Request struct {
	Caller Caller
	From   string      // the caller's address, for the audit log
	Role   access.Role // reads show only the scopes in which the caller has this role; at least read

	Key    string // writes with the same key take effect once; "": each call counts
	Issued string // RFC 3339: when the write was first sent; equal in every retry. "": now

	Freshness *Freshness // nil: any state that reflects the writes through this member
	Listener  Listener   // nil: none
}

// Listener learns what a client does for its caller. Except for Warn, its methods may be called concurrently.
type Listener interface {
	// Reflects reports the log index of the state that the response shows or, after a write, of that write.
	Reflects(index uint64)

	// Warn reports what the caller should know although the request goes on. job is "" unless it is about one.
	Warn(job, text string)

	// Writing is called before each write, and Wrote after it.
	Writing(action, target string)
	Wrote(action, target, scope string, err error) // scope is "" if there is none, or it is unknown
}

type deaf struct{}

func (deaf) Reflects(uint64)               {}
func (deaf) Warn(_, _ string)              {}
func (deaf) Writing(_, _ string)           {}
func (deaf) Wrote(_, _, _ string, _ error) {}

// Client makes the reads and writes of one request. It never changes, and is safe for concurrent use: methods such as
// [Client.Part] return a variant.
type Client struct {
	gateway *Gateway
	ctx     context.Context
	request Request
	reader  reader

	linearizable bool   // see [Client.Linearizable]
	part         string // see [Client.Part]
	rejection    error  // see [Client.Unless]
}

// Context returns the context of the request.
func (c *Client) Context() context.Context { return c.ctx }

// WithContext returns a client whose reads and writes end with ctx.
func (c Client) WithContext(ctx context.Context) *Client {
	c.ctx = ctx
	return &c
}

// Detached returns a client of the same caller for reads whose result serves other requests too. They end with ctx,
// and tell the listener nothing.
func (c *Client) Detached(ctx context.Context) *Client {
	who := c.request.Caller
	who.Forwarded = false // the leader may still ask other members
	return c.gateway.Client(ctx, Request{Caller: who})
}

// Warn tells the caller something although the request goes on. job is "" unless it is about one.
func (c *Client) Warn(job string, texts ...string) {
	for _, text := range texts {
		c.request.Listener.Warn(job, text)
	}
}

// Err returns [ErrClientGone] if the request has ended, and otherwise nil. Long work should check it.
func (c *Client) Err() error {
	if c.ctx.Err() != nil {
		return ErrClientGone
	}
	return nil
}

// Sleep waits for d. It returns [ErrClientGone] if the request ends sooner.
func (c *Client) Sleep(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-c.ctx.Done():
		return ErrClientGone
	}
}
