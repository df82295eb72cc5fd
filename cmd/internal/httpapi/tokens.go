package httpapi

import (
	"cmp"
	"encoding/hex"
	"net/http"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var tokenRoutes = []operation{{
	method:   "GET",
	path:     "/v1/tokens",
	id:       "listTokens",
	summary:  "the tokens and logins of the cluster, without the tokens themselves",
	needs:    adminScope,
	common:   prettyRead,
	response: typeOf[[]api.Token](),
	handler:  plain(listTokens),
}, {
	method:   "POST",
	path:     "/v1/tokens",
	id:       "createToken",
	summary:  "create a token with one role in one scope; it cannot create others",
	needs:    adminScope,
	common:   prettyWrite,
	body:     bodyToken,
	status:   201,
	response: typeOf[api.Token](),
	handler:  plain(createToken),
}, {
	method:   "DELETE",
	path:     "/v1/tokens",
	id:       "revokeTokens",
	summary:  "revoke the logins of a person, and the tokens that the person has created",
	needs:    adminScope,
	common:   prettyWrite,
	response: typeOf[api.Revoked](),
	handler:  withParams(revokeTokensBy),
}, {
	method:   "DELETE",
	path:     "/v1/tokens/{id}",
	id:       "revokeToken",
	summary:  "revoke a token or login",
	needs:    adminScope,
	common:   prettyWrite,
	response: typeOf[api.Revoked](),
	handler:  plain(revokeToken),
}}

// defaultTokenLife is a quarter: long enough for a rotation to be routine, short enough to be remembered.
const defaultTokenLife = 90 * 24 * time.Hour

func listTokens(c *call) error {
	client := c.client()
	all, err := client.TokensWithWorkers()
	if err == nil {
		client.ReportIndex()
	}
	return c.replyList(api.NotNull(all), len(all), err)
}

func createToken(c *call) error {
	var sent api.TokenRequest
	if err := c.decodeBody(&sent); err != nil {
		return err
	}
	role, proxy, err := roleOf(sent)
	if err != nil {
		return err
	}
	if sent.Scope == "" {
		sent.Scope, err = c.who.Rights.Narrow(access.RoleAdmin, "").Home()
		if err != nil {
			return err
		}
	}
	token, secret := &orrerypb.TokenRecord{
		Name:          sent.Name,
		Scope:         cmp.Or(sent.Scope, access.AllScopes),
		Role:          uint32(role),
		Proxy:         proxy,
		Worker:        sent.Role == api.RoleWorker,
		Tags:          sent.Tags,
		ForgetAfterNs: int64(sent.ForgetAfter),
		ExpiresNs: wire.Nanos(
			time.Now().Add(min(cmp.Or(time.Duration(sent.Expires), defaultTokenLife), 2*access.MaxTokenLife)).
				Truncate(time.Second),
		),
	}, ""
	if sent.Hash == "" {
		// A retry would be confirmed, with a token that was not stored.
		secret = auth.NewToken()
		c.params.Key = ""
		sent.Hash = auth.HashOf(secret)
	}
	token.Hash, err = hex.DecodeString(sent.Hash)
	if err != nil || len(token.Hash) != len(auth.Hash{}) || sent.Hash == auth.HashOf("") {
		return check.Invalidf("hash: expected the SHA-256 of the token, 64 hexadecimal digits")
	}
	created, err := c.client().CreateToken(token)
	if err != nil {
		return err
	}
	if token.Worker {
		plan.WarnOfNamedTags(c.client(), created)
	}
	created.Token = secret
	c.w.Header().Set("Cache-Control", "no-store")
	return c.json(http.StatusCreated, created)
}

// roleOf is [auth.ParseRole] for a token of the cluster, which may be one for remote workers. That has no role
// in the API.
func roleOf(sent api.TokenRequest) (role access.Role, proxy bool, err error) {
	if sent.Role == api.RoleWorker {
		err = placement.CheckAbsence("forget_after", time.Duration(sent.ForgetAfter))
		return access.RoleNone, false, cmp.Or(placement.CheckWorkerTags(sent.Tags), err)
	}
	if role, proxy, err = auth.ParseRole(sent.Role); err != nil {
		err = check.Invalidf("%v; or worker", err)
	} else if len(sent.Tags) > 0 {
		err = check.Invalidf("tags: only for the role worker, not for %s", sent.Role)
	} else if sent.ForgetAfter != 0 {
		err = check.Invalidf("forget_after: only for the role worker, not for %s", sent.Role)
	}
	return role, proxy, err
}

func revokeToken(c *call) error {
	id, err := strconv.ParseUint(c.r.PathValue("id"), 10, 64)
	if err != nil {
		return check.Errorf(check.NotFound, "no token %q: expected its id, as in the list of tokens",
			c.r.PathValue("id"))
	}
	return c.reply(c.client().RevokeToken(id))
}

type revokeParams struct {
	By string `query:"by" doc:"any name that a person has had, the person as in the list of tokens, or the name of a token of the configuration; required"`
}

func revokeTokensBy(c *call, q revokeParams) error {
	if q.By == "" {
		return check.Invalidf("by: missing: expected the person whose tokens and logins to revoke")
	}
	revoked, err := c.client().RevokeTokensBy(q.By)
	if !c.who.IsAdmin() {
		c.warn(
			"this revokes only tokens of the scopes that you administer: logins and tokens of other scopes stay valid",
		)
	}
	return c.reply(revoked, err)
}
