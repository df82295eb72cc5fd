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
func (c *transaction) authorize(command *orrerypb.Command) *orrerypb.Answer {
	c.rights, c.scope = allRights, ""
	if c.author == nil || !c.Has(feature.Scopes) {
		return nil
	}
	var err error
	if c.rights, err = c.s.rightsOf(c.t, c.author, c.at); err != nil {
		return refusal(err)
	}
	if c.author.Way != "" {
		c.author = proto.CloneOf(c.author)
		c.author.Person, c.author.Pipelines = c.personOfAuthor(), nil
		c.author.Admin, c.author.Groups = c.rights.May(orrery.RoleAdmin, orrery.AllScopes), nil
	}
	if c.author.Way == WayWorker {
		return refusal(c.permitWorker(command))
	}
	return refusal(c.permit(command))
}

// permit is the table of what each command needs. A command that is not listed needs admin in the whole cluster.
func (c *transaction) permit(command *orrerypb.Command) (err error) {
	switch body := command.Body.(type) {
	case *orrerypb.Command_PutJob:
		return c.permitPut(body.PutJob.Job)
	case *orrerypb.Command_WriteJobs:
		for _, put := range body.WriteJobs.Puts {
			err = cmp.Or(err, c.permitPut(put.Job))
		}
		for _, d := range body.WriteJobs.Deletes {
			err = cmp.Or(err, c.checkRoleOnJob(orrery.RoleWrite, d.Name))
		}
		return err
	case *orrerypb.Command_DeleteJob:
		return c.checkRoleOnJob(orrery.RoleWrite, body.DeleteJob.Name)
	case *orrerypb.Command_Detach:
		return c.checkRoleOnJob(orrery.RoleWrite, body.Detach.Job)
	case *orrerypb.Command_RenameJob:
		return c.checkRoleOnJob(orrery.RoleWrite, body.RenameJob.Job)
	case *orrerypb.Command_SetEnabled:
		return c.checkRoleOnJob(orrery.RoleWrite, body.SetEnabled.Name)
	case *orrerypb.Command_ClearHistory:
		return c.checkRoleOnJob(orrery.RoleWrite, body.ClearHistory.Job)
	case *orrerypb.Command_Acknowledge:
		return c.checkRoleOnJob(orrery.RoleRun, body.Acknowledge.Job)
	case *orrerypb.Command_RerunEarly:
		return c.checkRoleOnJob(orrery.RoleRun, body.RerunEarly.Job)
	case *orrerypb.Command_Trigger:
		if manual, backfill := body.Trigger.GetManual(), body.Trigger.GetBackfill(); manual != nil || backfill != nil {
			return c.checkRoleOnJob(orrery.RoleRun, manual.GetJob()+backfill.GetJob())
		}
	case *orrerypb.Command_StartBackfill:
		for _, part := range slices.Backward(body.StartBackfill.Jobs) { // the audit row names the first
			err = cmp.Or(err, c.checkRoleOnJob(orrery.RoleRun, part.Job))
		}
		return err
	case *orrerypb.Command_CancelBackfill:
		return c.checkRoleOnBackfill(loadBackfill(c.t, body.CancelBackfill.Id))
	case *orrerypb.Command_Book:
		return c.checkRoleOnJob(orrery.RoleRun, body.Book.Request.GetName())
	case *orrerypb.Command_CancelBooking:
		return c.checkRoleOnJob(orrery.RoleRun, body.CancelBooking.Job)
	case *orrerypb.Command_Ping:
		return c.checkRole(orrery.RolePing, c.scopeOf(body.Ping.Base.GetUid()), nil)
	case *orrerypb.Command_Cancel:
		if x := c.execution(body.Cancel.Execution); x != nil {
			return c.checkRole(orrery.RoleRun, x.Scope, orrery.Errorf(orrery.NotFound, "no execution %d", x.Id))
		}
		return nil
	case *orrerypb.Command_Release:
		if x := c.execution(body.Release.Execution); x != nil {
			return c.checkRole(orrery.RoleRun, x.Scope, noExecution(x.Id))
		}
		return nil
	case *orrerypb.Command_Repair:
		if body.Repair.Booking != "" {
			return cmp.Or(c.checkRoleOnJob(orrery.RoleRun, body.Repair.Job), c.checkRoleOnLastRun(body.Repair))
		}
		if x := c.execution(body.Repair.Execution); x != nil { // it runs the current version, which may have moved
			return cmp.Or(c.checkRole(orrery.RoleRun, x.Scope, noExecution(x.Id)), c.checkRole(orrery.RoleRun, c.scopeOf(x.Uid), nil))
		}
		return nil
	case *orrerypb.Command_PutSecret:
		scope, err := c.scopeOfSecret(body.PutSecret)
		return cmp.Or(err, c.checkRoleOnSecret(body.PutSecret.Name, errNameTaken("secret", body.PutSecret.Name)), c.checkRole(orrery.RoleWrite, scope, nil))
	case *orrerypb.Command_RemoveSecret:
		return c.checkRoleOnSecret(body.RemoveSecret.Name, orrery.Errorf(orrery.NotFound, "no secret %q", body.RemoveSecret.Name))
	case *orrerypb.Command_WriteNamed:
		return c.permitNamed(body.WriteNamed)
	case *orrerypb.Command_SetPaused:
		return c.checkRole(orrery.RoleWrite, "", nil)
	case *orrerypb.Command_WriteToken:
		return c.permitToken(body.WriteToken)
	case *orrerypb.Command_WriteWorker:
		if body.WriteWorker.GetAdmit() != nil {
			return nil // it needs a token without a role, and checks that itself
		}
	case *orrerypb.Command_Note:
		if body.Note.Action == ActionTestJob {
			return c.checkRole(orrery.RoleWrite, body.Note.Scope, nil)
		}
	}
	return c.checkRole(orrery.RoleAdmin, "", nil)
}

// checkRole checks that the author has a role in a scope, and records the scope for the audit log.
// If the author may not even read that scope, it returns errIfInvisible instead, which must not
// reveal the object. A nil errIfInvisible means that there is nothing to conceal.
func (c *transaction) checkRole(role orrery.Role, scope string, errIfInvisible error) error {
	if c.rights.May(role, scope) || c.rights.May(orrery.RoleRead, scope) || errIfInvisible == nil {
		c.scope = scope
		return c.rights.Check(role, scope)
	}
	return errIfInvisible
}

// checkRoleOnJob checks a role in the scope of a job. If there is no such job, it returns nil: the command itself reports that.
func (c *transaction) checkRoleOnJob(role orrery.Role, name string) error {
	if j := c.jobNamed(name); j != nil {
		return c.checkRole(role, j.Scope, noJob(name))
	}
	return nil
}

// checkRoleOnLastRun checks the role run in the scope in which a booking has run: its retry gets that run's values.
func (c *transaction) checkRoleOnLastRun(command *orrerypb.Repair) error {
	if x, _ := c.lastRun(command); x != nil {
		return c.rights.Check(orrery.RoleRun, x.Scope)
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
		err = cmp.Or(err, c.checkRole(orrery.RoleRun, c.scopeOf(part.Uid), nil))
	}
	return err
}

func (c *transaction) checkRoleOnSecret(name string, errIfInvisible error) error {
	switch secret := loadSecret(c.t, name); {
	case secret == nil:
		return nil
	case !c.s.catalog.showsSecret(c.rights, secret):
		return errIfInvisible
	default:
		return c.checkRole(orrery.RoleWrite, secret.Scope, nil)
	}
}

// errNameTaken is the error for writing over something that the author may not see.
func errNameTaken(kind, name string) error {
	return orrery.Errorf(orrery.Conflict, "%s %q: the name is taken, by one of another scope; choose another", kind, name)
}

// permitPut checks the author's role in a job's current scope and in its new scope. The author must also
// be able to read the jobs that it begins to depend on, since it gets their output.
func (c *transaction) permitPut(job *orrerypb.Job) (err error) {
	if j := c.jobNamed(job.GetName()); j != nil {
		err = c.checkRole(orrery.RoleWrite, j.Scope, errNameTaken("job", j.Name))
	}
	for _, need := range c.addedNeeds(job) {
		if parent := c.jobNamed(need.Job); parent != nil && !c.rights.May(orrery.RoleRead, parent.Scope) {
			err = cmp.Or(err, error(orrery.Errorf(orrery.NotFound, "specified parent job not found: %q", need.Job)))
		}
	}
	return cmp.Or(err, c.checkRole(orrery.RoleWrite, scopeOfJob(job), nil))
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
	case named.GetKind() == wire.KindScope && c.author.Way == WayAnonymous:
		return orrery.Errorf(orrery.Forbidden, "once a scope is defined, every request needs a token: add an api-token with the role admin to the configuration, and use that")
	case named.GetKind() == wire.KindScope:
		if former == nil || command.Delete || !sameConfinement(former.Team, named.Team) || !maps.Equal(former.Team.GetQuotas(), named.Team.GetQuotas()) {
			err = c.rights.Check(orrery.RoleAdmin, orrery.AllScopes)
		}
		return cmp.Or(err, c.checkRole(orrery.RoleAdmin, named.Name, nil), c.checkIssuers(named.Team, former.GetTeam()))
	case former == nil:
	case Shows(c.rights, former):
		err = c.checkRole(orrery.RoleWrite, wire.ScopeOf(former), nil)
	case writes:
		return errNameTaken(named.Kind, named.Name)
	default:
		return orrery.Errorf(orrery.NotFound, "no %s %q", named.Kind, named.Name)
	}
	if writes {
		return cmp.Or(err, c.checkRole(orrery.RoleWrite, wire.ScopeOf(named), nil))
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
	switch token, way := command.GetCreate(), c.author.Way; {
	case way == "" || token == nil && command.GetUsed() == 0:
		return nil
	case token.GetScope() == "":
		return orrery.Errorf(orrery.Forbidden, "only members create logins and note the use of tokens")
	case way == WayAnonymous:
		return orrery.Errorf(orrery.Forbidden, "tokens protect nothing while callers need none: add an api-token with the role admin to the configuration, and use that")
	case way == WayToken, way == WayPipeline:
		return orrery.Errorf(orrery.Forbidden, "a token of the cluster cannot create others: log in, or use a token of the configuration")
	case token.Worker && c.Has(feature.Workers) && !c.author.Admin:
		return orrery.Errorf(orrery.Forbidden, "a token for workers decides where the jobs of a scope run, so it needs the role admin in the whole cluster (scope *)")
	default:
		return c.checkRole(orrery.RoleAdmin, token.Scope, nil)
	}
}

// refusal is refuse for an error. It returns nil for nil.
func refusal(err error) *orrerypb.Answer {
	if err == nil {
		return nil
	}
	return refuse(orrery.CodeOf(err), "%v", err)
}
