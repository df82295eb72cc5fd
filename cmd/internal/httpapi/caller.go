package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The API only checks that a caller has the role of an operation somewhere. Each request to the state carries the
// caller, and the state decides about each job, execution and definition: see store/rights.go.

// caller is the identity and the rights of a client.
type caller struct {
	name   string
	way    string   // one of the Way constants of package store
	id     uint64   // of a token or login of the state
	groups []string // of a person behind a proxy
	rights orrery.Rights
	grants []*orrerypb.Grant // what the rights of a person come from
	proxy  bool              // it may vouch for people

	token     tokenHash // zero if it presented none
	forwarded bool      // by another member, which has authenticated the caller
	within    string    // the only scope that it asks about; "": all

	expires time.Time // of a token or login of the state
	until   time.Time // expiry of the session cookie; zero: authenticated otherwise
}

// everywhere returns the rights of a role in the whole cluster.
func everywhere(role orrery.Role) orrery.Rights { return orrery.Rights{orrery.AllScopes: role} }

var anonymous = caller{name: api.Anonymous, way: store.WayAnonymous, rights: everywhere(orrery.RoleAdmin)}

// fromState reports whether the caller's rights are those that the state gives it.
func (who caller) fromState() bool { return who.id != 0 || who.way == store.WayProxy }

// key keeps the idempotency keys of callers apart. The names of the configuration have no colon.
func (who caller) key() string {
	switch {
	case who.id != 0:
		return fmt.Sprint("token:", who.id)
	case who.way == store.WayProxy:
		return fmt.Sprintf("person:%q", who.name)
	}
	return who.name
}

// author returns the caller as the state knows it.
func (who caller) author() *orrerypb.Author {
	author := &orrerypb.Author{Who: who.name, Way: who.way, Token: who.id, Groups: who.groups, Admin: who.rights.May(orrery.RoleAdmin, orrery.AllScopes)}
	if !who.fromState() {
		author.Role = uint32(who.rights[orrery.AllScopes])
	}
	return author
}

// describe lists the caller's roles, for a refusal.
func (who caller) describe() string {
	var roles []string
	for _, scope := range who.rights.Where(orrery.RolePing) {
		roles = append(roles, fmt.Sprintf("%s in %s", who.rights[scope], scope))
	}
	return fmt.Sprintf("%q has %s", who.name, cmp.Or(strings.Join(roles, ", "), "no role"))
}

// access is what an operation asks of its caller. The zero value asks nothing.
type access struct {
	role  orrery.Role
	reach reach
}

// reach says where a role is needed.
type reach uint8

const (
	anyone    reach = iota // nowhere, and no token
	anyCaller              // nowhere
	someScope              // in the scope of the object that the operation reads or changes
	allScopes              // in the whole cluster
)

var (
	public       = access{}
	knownCaller  = access{reach: anyCaller}
	readScope    = access{orrery.RoleRead, someScope}
	runScope     = access{orrery.RoleRun, someScope}
	writeScope   = access{orrery.RoleWrite, someScope}
	adminScope   = access{orrery.RoleAdmin, someScope}
	readCluster  = access{orrery.RoleRead, allScopes}
	writeCluster = access{orrery.RoleWrite, allScopes}
	adminCluster = access{orrery.RoleAdmin, allScopes}
)

// narrowParams are those of every operation that reads in some scope.
type narrowParams struct {
	Scope string `query:"scope" doc:"only what belongs to this scope"`
}

func (op operation) narrows() bool { return op.method == http.MethodGet && op.needs.reach == someScope }

// identify authenticates the caller, and checks that it can have what the operation needs.
func (a *API) identify(c *call) (err error) {
	who, forwarded := c.r.Context().Value(callerKey{}).(caller)
	if !forwarded && c.op.needs != public {
		if who, err = a.authenticate(c); who.proxy && err == nil {
			who, err = a.behindProxy(c, who)
		}
	}
	if err != nil {
		return err
	}
	if c.op.narrows() {
		who.within = cmp.Or(c.query.Get("scope"), who.within)
	}
	if isSet(c.r.Header.Values(headerReadOnly)) {
		who.rights = maps.Clone(who.rights)
		for scope, role := range who.rights {
			who.rights[scope] = min(role, orrery.RoleRead)
		}
	}
	c.become(who)
	return c.require(c.op.needs)
}

// require refuses a caller that lacks a role.
func (c *call) require(needs access) error {
	where := "the whole cluster (scope *)"
	switch rights := c.who.rights.Narrow(needs.role, c.who.within); {
	case needs.reach < someScope, rights.May(needs.role, orrery.AllScopes), needs.reach == someScope && len(rights) > 0:
		return nil
	case c.who.within != "":
		where = "scope " + c.who.within
	case needs.reach == someScope:
		where = "some scope"
	}
	return orrery.Errorf(orrery.Forbidden, "%s %s needs the role %s in %s; %s", c.r.Method, c.op.path, needs.role, where, c.who.describe())
}

// reader is whose rights filter the reads that are sent with a context.
type reader struct {
	author *orrerypb.Author
	role   orrery.Role // only scopes in which it has this
	within string
	rights orrery.Rights // that remain
}

type readerKey struct{}

// become makes a caller that of the call, and the reader of its context.
func (c *call) become(who caller) {
	r := reader{author: who.author(), role: orrery.RoleRead, within: who.within}
	if c.op.narrows() {
		r.role = c.op.needs.role
	}
	r.rights = who.rights.Narrow(r.role, r.within)
	c.who, c.r = who, c.r.WithContext(context.WithValue(c.r.Context(), readerKey{}, r))
}

// readerOf returns the reader of a context: the caller of a request, or else the member, which sees everything.
func readerOf(ctx context.Context) reader {
	if r, ok := ctx.Value(readerKey{}).(reader); ok {
		return r
	}
	return reader{rights: everywhere(orrery.RoleAdmin)}
}

// asMember returns a context whose reads are not filtered. Their results are not for the caller.
func asMember(ctx context.Context) context.Context { return context.WithValue(ctx, readerKey{}, nil) }

// sees reports whether the call shows what belongs to a scope.
func (c *call) sees(scope string) bool {
	return readerOf(c.r.Context()).rights.May(orrery.RoleRead, scope)
}

// seesSecrets reports whether the caller sees possible secrets in the definitions of a scope. Callers that may write
// jobs do: they could print the values anyway, and they need them for comparisons.
func (c *call) seesSecrets(scope string) bool { return c.who.rights.May(orrery.RoleWrite, scope) }

// seesAllSecrets is seesSecrets for every job that the call shows.
func (c *call) seesAllSecrets() bool {
	for scope := range readerOf(c.r.Context()).rights {
		if !c.seesSecrets(scope) {
			return false
		}
	}
	return true
}

// Headers in which a forwarding member describes the caller.
const (
	headerCaller = "Orrery-Caller"
	headerWho    = "Orrery-Who"   // for members of older releases, as is the following
	headerScope  = "Orrery-Scope" // the role in the whole cluster
)

// callerHeader is the value of headerCaller.
type callerHeader struct {
	Way    string
	ID     uint64
	Groups []string
	Rights orrery.Rights
	Within string
}

type callerKey struct{}

// setHeaders describes the caller in a request to another member.
func (who caller) setHeaders(h http.Header) {
	text, _ := json.Marshal(callerHeader{who.way, who.id, who.groups, who.rights, who.within}) // strings and numbers never fail
	h.Set(headerCaller, string(text))
	h.Set(headerWho, who.name)
	h.Set(headerScope, who.rights[orrery.AllScopes].String())
}

// forwardedCaller is the inverse of setHeaders.
func forwardedCaller(h http.Header) caller {
	var sent callerHeader
	if json.Unmarshal([]byte(h.Get(headerCaller)), &sent) != nil {
		role, _ := orrery.ParseRole(h.Get(headerScope)) // none if invalid
		sent = callerHeader{Way: store.WayConfiguration, Rights: everywhere(role)}
	}
	return caller{name: h.Get(headerWho), way: sent.Way, id: sent.ID, groups: sent.Groups, rights: sent.Rights, within: sent.Within, forwarded: true}
}
