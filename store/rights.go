package store

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The closed list of Author.way: how a caller was authenticated.
const (
	WayAnonymous     = "anonymous"     // not at all, by a member without tokens
	WayConfiguration = "configuration" // by a token of the member's configuration
	WayToken         = "token"         // by a token of the cluster
	WayLogin         = "login"         // by a person's login
	WayProxy         = "proxy"         // by a proxy that vouches for a person
	WayKey           = "key"           // by the key of a job, which allows only to run that
)

// everything is the rights of the cluster's own actors.
var everything = orrery.Rights{orrery.AllScopes: orrery.RoleAdmin}

// grantsOf returns the roles that an author has at a time; 0 is any time. The error is Forbidden if the
// author is no longer known.
func (s *State) grantsOf(t *tx, author *orrerypb.Author, at int64) ([]*orrerypb.Grant, error) {
	scope, role := orrery.AllScopes, author.GetRole()
	switch author.GetWay() {
	case "":
		role = uint32(orrery.RoleAdmin)
	case WayAnonymous:
		if s.catalog.Scoped() {
			return nil, orrery.Errorf(orrery.Forbidden, "the cluster has scopes, so every request needs a token")
		}
	case WayProxy:
		return s.catalog.grantsOf(author.Groups), nil
	case WayToken, WayLogin:
		token := loadToken(t, author.Token)
		switch {
		case token == nil || token.ExpiresNs <= at:
			return nil, orrery.Errorf(orrery.Forbidden, "the %s has expired or was revoked", author.Way)
		case token.Scope == "":
			return s.catalog.grantsOf(token.Groups), nil
		}
		scope, role = token.Scope, token.Role
	}
	return []*orrerypb.Grant{{Scope: scope, Role: role}}, nil
}

// rightsOf is grantsOf as rights.
func (s *State) rightsOf(t *tx, author *orrerypb.Author, at int64) (orrery.Rights, error) {
	if author.GetWay() == "" {
		return everything, nil
	}
	grants, err := s.grantsOf(t, author, at)
	return wire.ToRights(grants), err
}

// authorize finds the rights of a command's author as of this entry.
func (c *transaction) authorize(command *orrerypb.Command) *orrerypb.Answer {
	c.rights = everything
	if c.author.GetWay() == "" || !c.raisedTo(versionScopes) {
		return nil
	}
	var err error
	if c.rights, err = c.s.rightsOf(c.t, c.author, c.at); err != nil {
		return refusal(err)
	}
	c.author = proto.CloneOf(c.author)
	c.author.Admin, c.author.Groups = c.rights.May(orrery.RoleAdmin, orrery.AllScopes), nil
	return nil
}

// refusal is refuse for an error. It returns nil for nil.
func refusal(err error) *orrerypb.Answer {
	if err == nil {
		return nil
	}
	return refuse(orrery.CodeOf(err), "%v", err)
}
