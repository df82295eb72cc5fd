package gateway

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The API only checks that a caller has the role of an operation somewhere. Each request to the state carries the
// caller, and the state decides about each job, execution and definition: see each command's Permit.

// Caller is the identity and the rights of a client. The zero value may do nothing.
type Caller struct {
	Name   string
	Way    string   // one of the Way constants of package store
	ID     uint64   // of a token or login of the state; 0: it has none
	Person string   // the provider's iss and sub; "": it is no person, or only a name is known
	Groups []string // of a person behind a proxy
	Proxy  uint64   // the id of that proxy's token, if it is one of the state
	Rights access.Rights

	Pipelines []string        // the references of those whose ID token it has exchanged
	Run       api.PipelineRun // what that token says; it is recorded, and gives no rights

	Within    string // the only scope that it asks about; "": all
	Forwarded bool   // by another member, which has authenticated the caller
}

// Everywhere returns the rights of a role in the whole cluster.
func Everywhere(role access.Role) access.Rights { return access.Rights{access.AllScopes: role} }

// FromState reports whether the caller's rights are those that the state gives it.
func (who Caller) FromState() bool {
	return who.ID != 0 || who.Way == store.WayProxy || who.Way == store.WayPipeline
}

// IsAdmin reports whether the caller has the role admin in the whole cluster.
func (who Caller) IsAdmin() bool { return who.Rights.May(access.RoleAdmin, access.AllScopes) }

// MayWrite reports whether the caller has the role write in some scope.
func (who Caller) MayWrite() bool { return len(who.Rights.Where(access.RoleWrite)) > 0 }

// Describe lists the caller's roles, for a refusal.
func (who Caller) Describe() string {
	var roles []string
	for _, scope := range who.Rights.Where(access.RolePing) {
		roles = append(roles, fmt.Sprintf("%s in %s", who.Rights[scope], scope))
	}
	return fmt.Sprintf("%q has %s", who.Name, cmp.Or(strings.Join(roles, ", "), "no role"))
}

// keySpace keeps the idempotency keys of callers apart. The names of the configuration have no colon.
func (who Caller) keySpace() string {
	switch {
	case who.ID != 0:
		return fmt.Sprint("token:", who.ID)
	case who.Way == store.WayPipeline:
		return fmt.Sprintf("pipeline:%x", sha256.Sum256(fmt.Append(nil, who.Name, who.Pipelines)))
	case who.Way == store.WayProxy:
		return fmt.Sprintf("person:%q", cmp.Or(who.Person, who.Name))
	}
	return who.Name
}

// Author returns the caller's identity in the form that commands carry, from which the replicated state derives the
// caller's rights.
func (who Caller) Author() *orrerypb.Author {
	author := &orrerypb.Author{
		Who:       who.Name,
		Way:       who.Way,
		Token:     who.ID,
		Person:    who.Person,
		Groups:    who.Groups,
		Proxy:     who.Proxy,
		Pipelines: who.Pipelines,
		Run:       who.Run.ToWire(),
		Admin:     who.IsAdmin(),
	}
	if !who.FromState() {
		author.Role = uint32(who.Rights[access.AllScopes])
	}
	return author
}

// reader says whose rights filter reads.
type reader struct {
	author *orrerypb.Author // nil: the member, which sees everything
	role   access.Role      // only scopes in which the author has this role
	within string           // only this scope; "": all
	rights access.Rights    // that remain
}

// Caller returns who makes the request.
func (c *Client) Caller() Caller { return c.request.Caller }

// AsMember returns a client whose reads are not filtered. Their results are not for the caller.
func (c Client) AsMember() *Client {
	c.reader = reader{rights: Everywhere(access.RoleAdmin)}
	return &c
}

// ReadRights returns the rights that filter the client's reads. They must not be modified.
func (c *Client) ReadRights() access.Rights { return c.reader.rights }

// Sees reports whether reads show what belongs to a scope.
func (c *Client) Sees(scope string) bool { return c.reader.rights.May(access.RoleRead, scope) }

// SeesJob reports whether the caller may learn the name of a job.
func (c *Client) SeesJob(name string) bool {
	if c.Sees(access.AllScopes) {
		return true
	}
	_, err := c.PeekJob(name)
	return err == nil
}

// SeesSecrets reports whether the caller sees possible secrets in the definitions of a scope. Callers that may write
// jobs do: they could print the values anyway, and they need them for comparisons.
func (c *Client) SeesSecrets(scope string) bool {
	return c.Caller().Rights.May(access.RoleWrite, scope)
}

// SeesAllSecrets is SeesSecrets for every job that reads show.
func (c *Client) SeesAllSecrets() bool {
	for scope := range c.reader.rights {
		if !c.SeesSecrets(scope) {
			return false
		}
	}
	return true
}
