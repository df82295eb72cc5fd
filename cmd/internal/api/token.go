package api

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// RoleProxy is the role of a token that may vouch for people. It counts as admin in the whole cluster.
const RoleProxy = "proxy"

// RoleWorker is the role of a token that admits remote workers. It has no rights in the API.
const RoleWorker = "worker"

// Token is a token of the cluster, or a person's login.
type Token struct {
	ID        string    `json:"id"`
	Name      string    `json:"name" doc:"unique in its scope; of a login, the person"`
	Scope     string    `json:"scope,omitempty" doc:"* is the whole cluster; absent for a login"`
	Role      string    `json:"role,omitempty" enum:"ping,read,run,write,admin,proxy,worker" doc:"absent for a login, whose roles follow from its groups"`
	Groups    []string  `json:"groups,omitempty" doc:"for a login: the person's groups"`
	By        string    `json:"by" doc:"who created it"`
	Person    string    `json:"person,omitempty" doc:"whose login it is, or who created it: the provider's iss and sub, joined by #"`
	CreatedAt time.Time `json:"created_at"`
	ExpiresAt time.Time `json:"expires_at"`
	LastUsed  string    `json:"last_used,omitempty" doc:"the date of its last use, in UTC; absent if there was none"`
	Token     string    `json:"token,omitempty" doc:"the token itself: only in the response that creates it"`

	Tags    map[string]string `json:"tags,omitempty" doc:"with the role worker: the tags of the workers that it admits"`
	Workers []string          `json:"workers,omitempty" doc:"with the role worker: the members that it has admitted"`

	ForgetAfter Duration `json:"forget_after,omitempty" doc:"with the role worker: its workers are removed once they have been away this long"`
}

// FromToken converts a token to its JSON form.
func FromToken(w *orrerypb.TokenRecord) Token {
	t := Token{
		ID:        FormatID(w.GetId()),
		Name:      w.GetName(),
		Scope:     w.GetScope(),
		Groups:    w.GetGroups(),
		By:        w.GetAuthor().GetWho(),
		Person:    w.GetAuthor().GetPerson(),
		CreatedAt: wire.Time(w.GetCreatedNs()),
		ExpiresAt: wire.Time(w.GetExpiresNs()),
	}
	switch {
	case w.GetWorker():
		t.Role = RoleWorker
		t.Tags = w.GetTags()
		t.ForgetAfter = Duration(w.GetForgetAfterNs())
	case w.GetProxy():
		t.Role = RoleProxy
	case w.GetRole() != 0:
		t.Role = access.Role(w.GetRole()).String()
	}
	if w.GetUsedNs() != 0 {
		t.LastUsed = wire.Time(w.GetUsedNs()).UTC().Format(time.DateOnly)
	}
	return t
}

// TokenName returns what the audit log calls the caller with a token: scope/name, or the person of a login.
func TokenName(w *orrerypb.TokenRecord) string {
	if w.GetScope() == "" {
		return w.GetName()
	}
	return w.GetScope() + "/" + w.GetName()
}

// TokenRequest is the request body that creates a token.
type TokenRequest struct {
	Name    string   `json:"name" doc:"name of the token, with the same rules as for jobs; it appears in the audit log"`
	Role    string   `json:"role" enum:"ping,read,run,write,admin,proxy,worker"`
	Scope   string   `json:"scope,omitempty" doc:"a defined scope, or * for the whole cluster. Default: the only one that the caller administers"`
	Expires Duration `json:"expires,omitempty" doc:"how long it is valid, at most a year; default 90d"`
	Hash    string   `json:"hash,omitempty" doc:"SHA-256 of a token that the client has generated, in hexadecimal; only then can the request be repeated safely. Default: the member generates the token"`

	Tags map[string]string `json:"tags,omitempty" doc:"only with the role worker, which needs at least one: its workers have these tags, and run the jobs that name one of the tags"`

	ForgetAfter Duration `json:"forget_after,omitempty" doc:"only with the role worker: its workers are removed once they have been away this long, at least 10s. Default: never"`
}

// Revoked lists the tokens and logins that a request has revoked.
type Revoked struct {
	IDs        []string `json:"ids" nullable:"false"`
	LoginsLeft int      `json:"logins_left,omitempty" doc:"logins of the person that still have a role in the caller's scopes: only an admin of the whole cluster can end them"`
	Workers    []string `json:"workers,omitempty" doc:"remote workers that these tokens have admitted; they stay members until they are removed"`
}

// Grant is a role of the caller.
type Grant struct {
	Scope string `json:"scope" doc:"* is the whole cluster"`
	Role  string `json:"role" enum:"ping,read,run,write,admin"`
	Group string `json:"group,omitempty" doc:"the group or address that gives it to a person; * is everyone who logs in"`
}
