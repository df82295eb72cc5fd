package store

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// The closed list of Author.way: how a caller was authenticated.
const (
	WayAnonymous     = "anonymous"     // not at all, by a member without tokens
	WayConfiguration = "configuration" // by a token of the member's configuration
	WayToken         = "token"         // by a token of the cluster
	WayLogin         = "login"         // by a person's login
	WayProxy         = "proxy"         // by a proxy that vouches for a person
	WayPipeline      = "pipeline"      // by the ID token of a CI system
	WayKey           = "key"           // by the key of a job, which allows only to run or ping that
	WayWorker        = "worker"        // by the key of a remote worker, which allows only to book its files
)

// allRights are the rights of the cluster's own actors.
var allRights = orrery.Rights{orrery.AllScopes: orrery.RoleAdmin}

// grantsOf returns the roles that an author has at a time; 0 is any time. The error is Forbidden if the
// author is no longer known.
func (s *State) grantsOf(t *tx, author *orrerypb.Author, at int64) ([]*orrerypb.Grant, error) {
	role := author.GetRole()
	switch author.GetWay() {
	case "":
		role = uint32(orrery.RoleAdmin)
	case WayAnonymous:
		if s.catalog.Scoped() {
			return nil, orrery.Errorf(orrery.Forbidden, "the cluster has scopes, so every request needs a token")
		}
	case WayProxy:
		if author.Proxy != 0 && s.has(feature.People) && loadToken(t, author.Proxy).GetExpiresNs() <= at {
			return nil, orrery.Errorf(orrery.Forbidden, "the token of the proxy has expired or was revoked")
		}
		return s.grantsOfPerson(author.Who, author.Groups), nil
	case WayWorker:
		if w := loadWorker(t, author.Who); isMember(w) && w.Admission == author.Token {
			return []*orrerypb.Grant{{Scope: w.Scope, Role: uint32(orrery.RoleRun)}}, nil // of which permitWorker leaves little
		}
		return nil, orrery.Errorf(orrery.Forbidden, "worker %s was removed", author.Who)
	case WayPipeline:
		return s.catalog.grantsOfPipelines(author.Pipelines)
	case WayToken, WayLogin:
		token := loadToken(t, author.Token)
		switch {
		case token == nil || token.ExpiresNs <= at:
			return nil, orrery.Errorf(orrery.Forbidden, "the %s has expired or was revoked", author.Way)
		case token.Worker && token.Role == 0:
			return nil, nil
		case token.Scope == "":
			return s.grantsOfPerson(token.Name, token.Groups), nil
		}
		return s.catalog.grantsOfToken(token), nil
	}
	return []*orrerypb.Grant{{Scope: orrery.AllScopes, Role: role}}, nil
}

// rightsOf is grantsOf as rights.
func (s *State) rightsOf(t *tx, author *orrerypb.Author, at int64) (orrery.Rights, error) {
	if author.GetWay() == "" {
		return allRights, nil
	}
	grants, err := s.grantsOf(t, author, at)
	return wire.ToRights(grants), err
}

// authorize refuses a command unless its author has the roles that it needs as of this entry, whatever
// the member or leader that accepted it believed.
func (c *transaction) authorize(row *commandRow, body proto.Message) *orrerypb.Answer {
	c.Rights, c.Scope = allRights, ""
	if c.Author == nil || !c.Has(feature.Scopes) {
		return nil
	}
	var err error
	if c.Rights, err = c.s.rightsOf(c.Tx, c.Author, c.At); err != nil {
		return apply.Refusal(err)
	}
	if c.Author.Way != "" {
		c.Author = proto.CloneOf(c.Author)
		c.Author.Person, c.Author.Pipelines = c.personOfAuthor(), nil
		c.Author.Admin, c.Author.Groups = c.Rights.May(orrery.RoleAdmin, orrery.AllScopes), nil
	}
	if c.Author.Way == WayWorker {
		return apply.Refusal(c.permitWorker(body))
	}
	return apply.Refusal(row.Permit(c, body))
}

// checkRoleOnJob checks a role in the scope of a job. If there is no such job, it returns nil: the command itself reports that.
func (c *transaction) checkRoleOnJob(role orrery.Role, name string) error {
	if j := c.jobNamed(name); j != nil {
		return c.CheckRole(role, j.Scope, noJob(name))
	}
	return nil
}

// permitRepair checks the role run where an execution has run, and where its job is now: a repair runs the current
// version.
func (c *transaction) permitRepair(command *orrerypb.Repair) error {
	if command.Booking != "" {
		return cmp.Or(c.checkRoleOnJob(orrery.RoleRun, command.Job), c.checkRoleOnLastRun(command))
	}
	x := c.execution(command.Execution)
	if x == nil {
		return nil
	}
	then := c.CheckRole(orrery.RoleRun, x.Scope, noExecution(x.Id))
	now := c.CheckRole(orrery.RoleRun, c.scopeOf(x.Uid), nil)
	return cmp.Or(then, now)
}

// checkRoleOnLastRun checks the role run in the scope in which a booking has run: its retry gets that run's values.
func (c *transaction) checkRoleOnLastRun(command *orrerypb.Repair) error {
	if x, _ := c.lastRun(command); x != nil {
		return c.Rights.Check(orrery.RoleRun, x.Scope)
	}
	return nil
}

// checkRoleOnBackfill checks the role run for the jobs that a backfill was started for. Their dependents need
// none: see [transaction.cancelBackfill].
func (c *transaction) checkRoleOnBackfill(b *orrerypb.BackfillRecord) (err error) {
	if b == nil {
		return nil
	}
	for _, part := range slices.Backward(b.Jobs[:max(1, len(b.Request.GetNames()))]) {
		err = cmp.Or(err, c.CheckRole(orrery.RoleRun, c.scopeOf(part.Uid), nil))
	}
	return err
}

func (c *transaction) checkRoleOnSecret(name string, errIfInvisible error) error {
	switch secret := loadSecret(c.Tx, name); {
	case secret == nil:
		return nil
	case !c.s.catalog.showsSecret(c.Rights, secret):
		return errIfInvisible
	default:
		return c.CheckRole(orrery.RoleWrite, secret.Scope, nil)
	}
}

// permitPut checks the author's role in a job's current scope and in its new scope. The author must also
// be able to read the jobs that it begins to depend on, since it gets their output.
func (c *transaction) permitPut(put *orrerypb.PutJob) (err error) {
	job := put.GetJob()
	if j := c.jobNamed(job.GetName()); j != nil {
		err = c.CheckRole(orrery.RoleWrite, j.Scope, apply.NameTaken("job", j.Name))
	}
	for _, need := range c.addedNeeds(job) {
		if parent := c.jobNamed(need.Job); parent != nil && !c.Rights.May(orrery.RoleRead, parent.Scope) {
			err = cmp.Or(err, error(orrery.Errorf(orrery.NotFound, "specified parent job not found: %q", need.Job)))
		}
	}
	return cmp.Or(err, c.CheckRole(orrery.RoleWrite, scopeOfJob(job), nil))
}

// addedNeeds returns the needs and waits of a job that its stored version lacks. In another scope, all are new.
func (c *transaction) addedNeeds(job *orrerypb.Job) []*orrerypb.Need {
	stored := c.stored(job.GetName())
	if !c.Has(feature.KeptNeeds) || scopeOfJob(stored) != scopeOfJob(job) {
		stored = nil
	}
	return slices.Concat(without(job.GetNeeds(), namesOfNeeds(stored.GetNeeds())...), without(job.GetWaitFor(), namesOfNeeds(stored.GetWaitFor())...))
}

// without returns a copy of needs without those of some jobs.
func without(needs []*orrerypb.Need, jobs ...string) []*orrerypb.Need {
	return slices.DeleteFunc(slices.Clone(needs), func(need *orrerypb.Need) bool { return slices.Contains(jobs, need.Job) })
}

func (c *transaction) permitNamed(command *orrerypb.WriteNamed) (err error) {
	named, writes := command.Named, !command.Delete && !command.Resume
	former := c.s.catalog.current(refOf(named.GetKind(), named.GetName())).GetNamed()
	switch {
	case named.GetKind() == wire.KindScope && c.Author.Way == WayAnonymous:
		return orrery.Errorf(orrery.Forbidden, "once a scope is defined, every request needs a token: add an api-token with the role admin to the configuration, and use that")
	case named.GetKind() == wire.KindScope:
		if former == nil || command.Delete || !sameConfinement(former.Team, named.Team) || !maps.Equal(former.Team.GetQuotas(), named.Team.GetQuotas()) {
			err = c.Rights.Check(orrery.RoleAdmin, orrery.AllScopes)
		}
		return cmp.Or(err, c.CheckRole(orrery.RoleAdmin, named.Name, nil), c.checkIssuers(named.Team, former.GetTeam()))
	case former == nil:
	case Shows(c.Rights, former):
		err = c.CheckRole(orrery.RoleWrite, wire.ScopeOf(former), nil)
	case writes:
		return apply.NameTaken(named.Kind, named.Name)
	default:
		return orrery.Errorf(orrery.NotFound, "no %s %q", named.Kind, named.Name)
	}
	if writes {
		return cmp.Or(err, c.CheckRole(orrery.RoleWrite, wire.ScopeOf(named), nil))
	}
	return err
}

// sameConfinement reports whether two definitions of a scope give its jobs the same members, users and secrets.
func sameConfinement(a, b *orrerypb.Scope) bool {
	return maps.Equal(a.GetMembers(), b.GetMembers()) && slices.Equal(a.GetRunAs(), b.GetRunAs()) && slices.Equal(a.GetSecrets(), b.GetSecrets())
}

// permitToken lets only members create logins and note uses. Whether the author may revoke a token is
// checked later, for each token.
func (c *transaction) permitToken(command *orrerypb.WriteToken) error {
	switch token, way := command.GetCreate(), c.Author.Way; {
	case way == "" || token == nil && command.GetUsed() == 0:
		return nil
	case token.GetScope() == "":
		return orrery.Errorf(orrery.Forbidden, "only members create logins and note the use of tokens")
	case way == WayAnonymous:
		return orrery.Errorf(orrery.Forbidden, "tokens protect nothing while callers need none: add an api-token with the role admin to the configuration, and use that")
	case way == WayToken, way == WayPipeline:
		return orrery.Errorf(orrery.Forbidden, "a token of the cluster cannot create others: log in, or use a token of the configuration")
	case token.Worker && c.Has(feature.Workers) && !c.Author.Admin:
		return orrery.Errorf(orrery.Forbidden, "a token for workers decides where the jobs of a scope run, so it needs the role admin in the whole cluster (scope *)")
	default:
		return c.CheckRole(orrery.RoleAdmin, token.Scope, nil)
	}
}
