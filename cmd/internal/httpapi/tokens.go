package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file has the tokens and logins of the state. Those of the configuration are in auth.go.

const (
	// rememberFor is how long an agent trusts what a server said about a token, and how often the rights of a
	// long call are checked again.
	rememberFor = 5 * time.Second

	// defaultTokenLife is a quarter: long enough for a rotation to be routine, short enough to be remembered.
	defaultTokenLife = 90 * 24 * time.Hour
)

// tokenPrefix lets scanners recognize a token that has leaked.
const tokenPrefix = "orrery_"

// NewToken returns a random token.
func NewToken() string { return tokenPrefix + rand.Text() + rand.Text() }

// knownTokens is what a member remembers about the tokens of the state. Each map has at most one entry for each.
type knownTokens struct {
	mu      sync.Mutex
	callers map[tokenHash]caller // on agents
	since   time.Time            // when callers was emptied
	used    map[uint64]bool      // those whose use is being noted
}

func (k *knownTokens) get(hash tokenHash) (who caller, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if time.Since(k.since) >= rememberFor {
		k.callers, k.since = map[tokenHash]caller{}, time.Now()
	}
	who, ok = k.callers[hash]
	return who, ok
}

// put remembers an answer to a question that was asked at a time.
func (k *knownTokens) put(who caller, asked time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !asked.Before(k.since) {
		k.callers[who.token] = who
	}
}

// forget makes a change through this member count at once.
func (k *knownTokens) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.callers, k.since = map[tokenHash]caller{}, time.Now()
}

// markUsed sets whether the use of a token is being noted, and returns the previous value.
func (k *knownTokens) markUsed(id uint64, noting bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	was := k.used[id]
	if delete(k.used, id); noting {
		k.used[id] = true
	}
	return was
}

// lookUp returns the caller that has a token or login of the state, even an expired one, or the zero value. With
// latest, it asks the leader about one that the local state lacks, which may be a moment old.
func (a *API) lookUp(ctx context.Context, hash tokenHash, latest bool) (caller, error) {
	who, ok := a.known.get(hash)
	if ok || a.opts.Out != nil {
		return who, nil
	}
	ctx, cancel := context.WithTimeout(asMember(ctx), electionWait)
	defer cancel()
	asked, request := time.Now(), &orrerypb.Request{Body: &orrerypb.Request_Identify{Identify: &orrerypb.IdentifyRequest{Hash: hash[:]}}}
	response, err := a.ask(ctx, request)
	if err == nil && len(response.GetTokens()) == 0 && latest && a.backend.Leader() != "" {
		response, _ = a.askLeader(ctx, request)
	}
	if err != nil && a.scoped.Load() { // without scopes, it is far more likely to be wrong
		return who, errCannotVerify
	}
	for _, token := range response.GetTokens() {
		who = caller{
			name: api.TokenName(token), way: store.WayToken, id: token.GetId(), token: hash, proxy: token.GetProxy(),
			rights: wire.ToRights(response.GetGrants()), grants: response.GetGrants(), expires: wire.Time(token.GetExpiresNs()),
		}
		if token.GetScope() == "" {
			who.way = store.WayLogin
		}
		if !a.backend.Self().Server {
			a.known.put(who, asked)
		}
		if time.Since(wire.Time(token.GetUsedNs())) >= 24*time.Hour && time.Now().Before(who.expires) && !a.known.markUsed(who.id, true) {
			go a.noteUse(who.id)
		}
	}
	return who, nil
}

// noteUse records that a token was used today. If that fails, a later request tries again.
func (a *API) noteUse(id uint64) {
	_, _ = a.send(context.Background(), tokenRequest(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_Used{Used: id}}))
	time.AfterFunc(time.Minute, func() { a.known.markUsed(id, false) }) // the leader's day may begin later
}

func tokenRequest(w *orrerypb.WriteToken) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_WriteToken{WriteToken: w}}
}

// grantsOf returns the roles that the state gives a caller now. The error is Forbidden if it no longer knows the caller.
func (a *API) grantsOf(ctx context.Context, who caller) ([]*orrerypb.Grant, error) {
	response, err := a.ask(asMember(ctx), &orrerypb.Request{Author: who.author(), Body: &orrerypb.Request_Identify{Identify: &orrerypb.IdentifyRequest{}}})
	return response.GetGrants(), err
}

// vouchedFor returns the caller for a person whom a proxy has authenticated.
func (a *API) vouchedFor(c *call, person string, groups []string) (who caller, err error) {
	who = caller{name: person, way: store.WayProxy, groups: groups}
	who.grants, err = a.grantsOf(c.r.Context(), who)
	who.rights = wire.ToRights(who.grants)
	return who, err
}

// createLogin stores the login of a person whom the member has authenticated.
func (a *API) createLogin(c *call, hash tokenHash, person string, groups []string, until time.Time) error {
	request := tokenRequest(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_Create{Create: &orrerypb.TokenRecord{
		Hash: hash[:], Name: person, Groups: groups, ExpiresNs: wire.Nanos(until),
	}}})
	request.Author = &orrerypb.Author{Who: person, From: c.author().GetFrom(), Member: a.self}
	_, err := a.askWrite(c.r.Context(), request)
	return err
}

// endLogin ends the caller's login on all members. Other callers have none.
func (a *API) endLogin(c *call) (err error) {
	if c.who.way == store.WayLogin {
		_, err = c.write("", tokenRequest(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_Revoke{Revoke: c.who.id}}))
	}
	return err
}

// tokensOf reads the tokens and logins that the reader of a context administers.
func (a *API) tokensOf(ctx context.Context) (all []api.Token, err error) {
	for after := uint64(0); ; {
		response, err := a.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListTokens{ListTokens: &orrerypb.ListTokensRequest{After: after}}})
		for _, token := range response.GetTokens() {
			all, after = append(all, api.FromToken(token)), token.GetId()
		}
		if err != nil || !response.GetCut() {
			return all, err
		}
	}
}

func (a *API) listTokens(c *call) error {
	all, err := a.tokensOf(c.r.Context())
	if err != nil {
		return err
	}
	c.setIndex(freshnessOf(c.r.Context()).minIndex.Load())
	return c.list(len(all), emptyNotNull(all))
}

func (a *API) createToken(c *call) error {
	var sent api.TokenRequest
	if err := c.decodeBody(&sent); err != nil {
		return err
	}
	role, proxy, err := parseTokenRole(sent.Role)
	if err != nil {
		return err
	}
	if sent.Scope == "" {
		if sent.Scope, err = c.who.rights.Narrow(orrery.RoleAdmin, "").Home(); err != nil {
			return err
		}
	}
	token, secret := &orrerypb.TokenRecord{
		Name: sent.Name, Scope: cmp.Or(sent.Scope, orrery.AllScopes), Role: uint32(role), Proxy: proxy,
		ExpiresNs: wire.Nanos(time.Now().Add(min(cmp.Or(time.Duration(sent.Expires), defaultTokenLife), 2*orrery.MaxTokenLife)).Truncate(time.Second)),
	}, ""
	if sent.Hash == "" {
		secret, c.params.Key = NewToken(), "" // a retry would be confirmed, with a token that was not stored
		sent.Hash = HashOf(secret)
	}
	if token.Hash, err = hex.DecodeString(sent.Hash); err != nil || len(token.Hash) != len(tokenHash{}) || sent.Hash == HashOf("") {
		return orrery.Invalidf("hash: expected the SHA-256 of the token, 64 hexadecimal digits")
	}
	answer, err := c.write("", tokenRequest(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_Create{Create: token}}))
	if err != nil {
		return err
	}
	if len(answer.GetTokens()) != 1 {
		return errKeyReused
	}
	token.Id, token.Author, token.CreatedNs = answer.GetTokens()[0], c.author(), wire.Nanos(time.Now())
	created := api.FromToken(token)
	created.Token = secret
	c.w.Header().Set("Cache-Control", "no-store")
	return c.json(http.StatusCreated, created)
}

func (a *API) revokeToken(c *call) error {
	id, err := strconv.ParseUint(c.r.PathValue("id"), 10, 64)
	if err != nil {
		return orrery.Errorf(orrery.NotFound, "no token %q: expected its id, as in the list of tokens", c.r.PathValue("id"))
	}
	return c.revokeTokens(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_Revoke{Revoke: id}})
}

type revokeParams struct {
	By string `query:"by" doc:"a person, or the name of a token of the configuration; required"`
}

func (a *API) revokeTokensBy(c *call, q revokeParams) error {
	if q.By == "" {
		return orrery.Invalidf("by: missing: expected the person whose tokens and logins to revoke")
	}
	return c.revokeTokens(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_RevokeBy{RevokeBy: q.By}})
}

func (c *call) revokeTokens(w *orrerypb.WriteToken) error {
	answer, err := c.write("", tokenRequest(w))
	if err != nil {
		return err
	}
	revoked := api.Revoked{IDs: []string{}}
	for _, id := range answer.GetTokens() {
		revoked.IDs = append(revoked.IDs, api.FormatID(id))
	}
	return c.json(http.StatusOK, revoked)
}
