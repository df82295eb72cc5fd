package httpapi

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/idtoken"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// A run of a CI system exchanges its ID token for a pass: a token that the member signs, and that nobody stores. So no
// number of runs fills a table. A pass only names pipelines; the state says at each request what they may do.

var pipelineRoutes = []operation{{
	method:   "POST",
	path:     "/v1/tokens:exchange",
	id:       "exchangeToken",
	summary:  "exchange the ID token of a CI system for a token of 15 minutes, if a scope lists its pipeline",
	body:     bodyExchange,
	response: typeOf[api.Exchanged](),
	handler:  plain(exchangeToken),
}}

const (
	// passLasts outlasts listTimeout, and is soon over if a pass ends up in a log.
	passLasts = 15 * time.Minute

	// passPrefix lets scanners find a pass, like any token.
	passPrefix = auth.TokenPrefix + "ci."

	// maxMatches keeps a pass within the 8 KiB that proxies allow a header.
	maxMatches = 32

	// Anyone can ask for an exchange, so each address is limited. The runners of a company may share one.
	exchangesPerSecond, exchangeBurst = 20, 200
)

// pass is the content of an exchanged token.
type pass struct {
	Name      string          `json:"name"`
	Pipelines []string        `json:"pipelines"` // see [access.Pipeline.Reference]
	Expires   time.Time       `json:"expires"`
	Run       api.PipelineRun `json:"run,omitzero"`
}

// exchangeToken responds with a pass for all pipelines that an ID token matches. It is recorded in the
// member's audit log.
func exchangeToken(c *call) error {
	c.w.Header().Set("Cache-Control", "no-store")
	if !c.api.exchanges.limiter(sourceOf(c.r)).Allow() {
		return c.overloaded("too many exchanges from %s: retry soon", sourceOf(c.r))
	}
	var sent api.Exchange
	if err := c.decodeBody(&sent); err != nil {
		return err
	}
	p, err := admitRun(c, sent.IDToken)
	c.who.Name = p.Name
	c.who.Run = p.Run
	c.who.Way = store.WayPipeline
	if err != nil {
		c.errorText = err.Error()
	}
	c.logSession("exchange_token")
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, api.Exchanged{
		Token:     c.api.Auth.sessions.sealPass(p),
		Name:      p.Name,
		ExpiresAt: p.Expires,
		ExpiresIn: int(passLasts.Seconds()),
	})
}

// admitRun returns the pass for an ID token. It connects to no issuer that a scope does not name. Errors quote the
// token's claims, never those that a scope expects: anyone can get a token of a public issuer.
func admitRun(c *call, raw string) (p pass, err error) {
	token, err := idtoken.Parse(raw)
	if err != nil {
		return p, err
	}
	expecting, err := c.api.gateway.AsMember(c.r.Context()).PipelinesExpecting(token.IDToken)
	if err != nil {
		return p, errCannotVerify
	} else if len(expecting) == 0 {
		return p, check.Errorf(check.Forbidden, "no scope has a pipeline with %s", token.Addressing())
	}
	if err := c.api.idTokens.Verify(c.r.Context(), token); err != nil {
		return p, err
	}
	p.Name, p.Expires = token.Run(), time.Now().Add(passLasts).UTC().Truncate(time.Second)
	p.Run = api.PipelineRun{
		Actor:  cmp.Or(token.Show("actor"), token.Show("user_login")),
		ID:     cmp.Or(token.Show("run_id"), token.Show("pipeline_id")),
		Commit: token.Show("sha"),
	}
	var highest access.Role
	for _, pipeline := range expecting {
		if pipeline.Mismatch(token.IDToken) != "" {
			continue
		}
		p.Pipelines = append(p.Pipelines, pipeline.Reference(pipeline.Scope))
		if pipeline.Role > highest {
			highest, p.Name = pipeline.Role, fmt.Sprintf("%s/%s (%s)", pipeline.Scope, pipeline.Name, token.Run())
		}
	}
	switch n := len(p.Pipelines); {
	case n == 0:
		return p, check.Errorf(check.Forbidden, "no pipeline of a scope matches %s%s",
			token.Run(), whyUnmatched(token, expecting))
	case n > maxMatches:
		return p, check.Errorf(
			check.Conflict,
			"%d pipelines match %s: expected at most %d; give them different audiences",
			n,
			token.Run(),
			maxMatches,
		)
	}
	return p, nil
}

// whyUnmatched tells a run which of its claims differs, if a pipeline is for its repository.
func whyUnmatched(token idtoken.Token, expecting []gateway.Pipeline) string {
	for _, p := range expecting {
		claim := p.Mismatch(token.IDToken)
		if p.IsForRepositoryOf(token.IDToken) {
			return fmt.Sprintf(": %s/%s expects another %s than %q", p.Scope, p.Name, claim, token.Show(claim))
		}
	}
	return ": no pipeline names the token's repository"
}

// sealPass returns a pass as a token, which is valid on all members that have the cluster's secret.
func (s sessions) sealPass(p pass) string {
	content, _ := json.Marshal(p) // strings and a time never fail
	return s.signPass(passPrefix + base64.RawURLEncoding.EncodeToString(content))
}

func (s sessions) signPass(unsigned string) string {
	mac := hmac.New(sha256.New, s.key)
	mac.Write([]byte("pass\x00" + unsigned)) // no cookie begins like that
	return unsigned + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// openPass is the inverse of sealPass. It reports false for any other token.
func (s sessions) openPass(token string) (p pass, ok bool) {
	rest, isPass := strings.CutPrefix(token, passPrefix)
	encoded, _, _ := strings.Cut(rest, ".")
	if !isPass || !hmac.Equal([]byte(token), []byte(s.signPass(passPrefix+encoded))) {
		return p, false
	}
	content, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil {
		return p, false
	}
	err = json.Unmarshal(content, &p)
	return p, err == nil
}

// holderOf returns the caller that has a pass.
func (a *Authenticator) holderOf(c *call, p pass) (caller, error) {
	if !time.Now().Before(p.Expires) {
		return caller{}, c.challenge(fmt.Sprintf("the token of %s expired at %s: exchange an ID token again",
			p.Name, p.Expires.Format(time.RFC3339)))
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), gateway.ElectionWait)
	defer cancel()
	who := caller{
		Caller:  gateway.Caller{Name: p.Name, Way: store.WayPipeline, Pipelines: p.Pipelines, Run: p.Run},
		expires: p.Expires,
	}
	grants, err := a.gateway.AsMember(ctx).GrantsOf(who.Caller)
	switch {
	case check.CodeOf(err) == check.Forbidden:
		return caller{}, c.challenge(err.Error())
	case err != nil:
		return caller{}, errCannotVerify
	}
	who.grants, who.Rights = grants, wire.ToRights(grants)
	return who, nil
}
