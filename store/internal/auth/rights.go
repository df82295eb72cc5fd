// Package auth decides which roles the author of a request has, and keeps what proves who that is: tokens, logins and
// the keys of remote workers. Only their hashes are stored.
//
// Which role a command needs is declared with that command: see [apply.Command].
package auth

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// The closed list of Author.way: how a caller was authenticated.
const (
	WayAnonymous     = "anonymous"
	WayConfiguration = "configuration"
	WayToken         = "token"
	WayLogin         = "login"
	WayProxy         = "proxy"
	WayPipeline      = "pipeline"
	WayKey           = "key"
	WayWorker        = "worker"
)

// AllRights are the rights of the cluster's own actors. They must not be modified.
var AllRights = access.Rights{access.AllScopes: access.RoleAdmin}

// Directory looks up the roles of authors in a state.
type Directory struct {
	KV      *kv.Tx
	Version uint32 // of the state
	Scopes  *Scopes
}

// Rights returns the roles that an author has at a time, in Unix nanoseconds; 0 is any time. A nil author is the
// cluster itself. The error is Forbidden if the author is no longer known.
func (d Directory) Rights(author *orrerypb.Author, at int64) (access.Rights, error) {
	if author.GetWay() == "" {
		return AllRights, nil
	}
	grants, err := d.grants(author, at)
	return wire.ToRights(grants), err
}

// grants is [Directory.Rights] as a list.
func (d Directory) grants(author *orrerypb.Author, at int64) ([]*orrerypb.Grant, error) {
	role := author.GetRole()
	switch author.GetWay() {
	case "":
		role = uint32(access.RoleAdmin)
	case WayAnonymous:
		if d.Scopes.Scoped() {
			return nil, check.Errorf(check.Forbidden, "the cluster has scopes, so every request needs a token")
		}
	case WayProxy:
		checksProxy := author.Proxy != 0
		if checksProxy && loadToken(d.KV, author.Proxy).GetExpiresNs() <= at {
			return nil, check.Errorf(check.Forbidden, "the token of the proxy has expired or was revoked")
		}
		return d.grantsOfPerson(author.Who, author.Groups), nil
	case WayWorker:
		w := LoadWorker(d.KV, author.Who)
		if !IsMember(w) || w.Admission != author.Token {
			return nil, check.Errorf(check.Forbidden, "worker %s was removed", author.Who)
		}
		// The store lets it only book files.
		return []*orrerypb.Grant{{Scope: w.Scope, Role: uint32(access.RoleRun)}}, nil
	case WayPipeline:
		return d.Scopes.grantsOfPipelines(author.Pipelines)
	case WayToken, WayLogin:
		token := loadToken(d.KV, author.Token)
		switch {
		case token == nil || token.ExpiresNs <= at:
			return nil, check.Errorf(check.Forbidden, "the %s has expired or was revoked", author.Way)
		case token.Worker && token.Role == 0:
			return nil, nil
		case token.Scope == "":
			return d.grantsOfPerson(token.Name, token.Groups), nil
		}
		return d.Scopes.grantsOfToken(token), nil
	}
	return []*orrerypb.Grant{{Scope: access.AllScopes, Role: role}}, nil
}

// Identify fills in the Scoped, Tokens and Grants of a response: the token with a hash, even if it has expired, and its
// roles. Without a hash, it returns the roles of the author. The error is that of [Directory.Rights].
func (d Directory) Identify(hash []byte, author *orrerypb.Author, r *orrerypb.Response) (err error) {
	r.Scoped = d.Scopes.Scoped()
	if id, ok := d.KV.Get(HashKey(hash)); ok {
		token := loadToken(d.KV, records.ParseNumber(id))
		token.Hash = nil
		r.Tokens = append(r.Tokens, token)
		author = &orrerypb.Author{Way: WayToken, Token: token.Id}
	} else if len(hash) > 0 {
		return nil
	}
	r.Grants, err = d.grants(author, 0)
	return err
}

// Authenticate sets the rights of a command's author, and replaces the author by the form in which it is stored. The
// error is that of [Directory.Rights].
func Authenticate(c *apply.Context, scopes *Scopes) (err error) {
	c.Rights, err = Directory{c.KV, c.Meta.Version, scopes}.Rights(c.Author, c.At)
	if err != nil || c.Author.GetWay() == "" {
		return err
	}
	author := proto.CloneOf(c.Author)
	if author.Way == WayLogin { // the person of a login is in the state
		author.Person = loadToken(c.KV, author.Token).GetAuthor().GetPerson()
	}
	if author.Way == WayToken {
		author.Maker = makerOf(loadToken(c.KV, author.Token))
	}
	author.Admin = c.Rights.May(access.RoleAdmin, access.AllScopes)
	author.Pipelines = nil
	author.Groups = nil
	c.Author = author
	return nil
}

// makerOf returns the person who has created a token, or nil if a token of the configuration has.
func makerOf(token *orrerypb.TokenRecord) *orrerypb.Author {
	if way := token.Author.GetWay(); way != WayLogin && way != WayProxy {
		return nil
	}
	return &orrerypb.Author{Who: token.Author.Who, Person: token.Author.Person}
}

// Homes returns the scopes to which a token or the token of pipelines belongs, or nil for other authors.
func Homes(t *kv.Tx, author *orrerypb.Author) (scopes []string) {
	if scope := loadToken(t, author.GetToken()).GetScope(); scope != "" {
		return []string{scope}
	}
	for _, reference := range author.GetPipelines() {
		scopes = append(scopes, strings.Split(reference, "/")[0])
	}
	return scopes
}

// Writer applies the [Commands].
type Writer struct {
	*apply.Context
	Scopes *Scopes
	Teams  teams.Teams
	Log    audit.Log

	// CheckQuota refuses to add to a scope beyond its quota, or returns nil.
	CheckQuota func(scope string, q access.Quota, added int64) *orrerypb.Answer
}

// Commands are the commands for tokens, logins and remote workers.
var Commands = []apply.Row[Writer]{writeTokenCommand, writeWorkerCommand}

// The actions of their audit rows, besides those of logins, and the kinds of their events.
const (
	ActionCreateToken  = "create_token"
	ActionRevokeToken  = "revoke_token"
	ActionAdmitWorker  = "admit_worker"
	ActionRemoveMember = "remove_member"

	EventTokensRevoked  = "tokens_revoked"
	EventWorkerAdmitted = "worker_admitted"
	EventWorkerRemoved  = "worker_removed"
)
