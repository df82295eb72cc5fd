package txn

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

// Authorize sets tx.Rights to the rights of the current command's author. It returns a refusal if the author may not
// send the command, and otherwise nil. The state as of this entry decides: a token that was revoked after a member
// accepted the request is refused. The cluster's own commands, which have no author, have all rights, as do all
// commands in a state from before scopes.
func (tx *Tx) Authorize(row *Command, body proto.Message) *orrerypb.Answer {
	tx.Rights = auth.AllRights
	tx.Scope = ""
	if tx.Author == nil {
		return nil
	}
	if err := auth.Authenticate(&tx.Context, defs.DefinedScopes(tx.State.Catalog)); err != nil {
		return apply.Refusal(err)
	}
	if tx.Author.Way == auth.WayWorker {
		return apply.Refusal(tx.permitWorker(body))
	}
	return apply.Refusal(row.Permit(tx, body))
}

// permitWorker returns an error for every command of a remote worker but one: the worker may book a job for a file, if
// the file matches one of the job's triggers and the job may run on that worker. The error is NotFound, so that it does
// not reveal which jobs exist.
func (tx *Tx) permitWorker(body proto.Message) error {
	book, _ := body.(*orrerypb.Book)
	w, request := auth.LoadWorker(tx.KV, tx.Author.Who), book.GetRequest()
	watches := func(t job.Trigger) bool { return t.Kind == option.TriggerFile && t.Selects(request.GetSource()) }
	j := tx.JobNamed(request.GetName())
	if j != nil && (tx.Knob("worker-books-any-job") ||
		(slices.ContainsFunc(j.Def.Job.Triggers, watches) &&
			wire.ToRemote(w).Takes(tx.State.Catalog.Placement(&j.Def.Job, tx.State.Config())))) {
		return nil
	}
	return check.Errorf(check.NotFound, "no job %q watches this file on worker %s", request.GetName(), w.Name)
}

// CheckRoleOnJob returns an error unless the author has a role in the scope of the named job. If the author may not
// even see the job, the error says that the job does not exist. If the job really does not exist, the result is nil,
// and the command itself must report the missing job.
func (tx *Tx) CheckRoleOnJob(role access.Role, name string) error {
	if j := tx.JobNamed(name); j != nil {
		return tx.CheckRole(role, j.Scope, answers.NoJob(name))
	}
	return nil
}

// Reach is the sorted set of scopes in which a command may act. An empty Reach stands for all scopes.
//
// A command is authorized for the job or execution that it names. But chains and backfills can span scopes, and a job
// that has moved has executions in several scopes. Such a command only affects the scopes in which its author has the
// required role.
type Reach []string

// Has reports whether the command may act in a scope.
func (r Reach) Has(scope string) bool { return len(r) == 0 || slices.Contains(r, scope) }

// AuthorsReach returns the scopes in which the author has the role run. The caller must have checked that there is at
// least one, because an empty result stands for all scopes.
func (tx *Tx) AuthorsReach() Reach {
	if tx.Rights.May(access.RoleRun, access.AllScopes) {
		return nil
	}
	return tx.Rights.Where(access.RoleRun)
}

// ShownName returns a job's name for use in an answer. If the author may not see the job, it returns a phrase that
// names only the job's scope. A name that no job has is returned unchanged.
func (tx *Tx) ShownName(name string) string {
	if j := tx.JobNamed(name); j != nil && !tx.Rights.May(access.RoleRead, j.Scope) {
		return answers.ForeignJob(j.Scope)
	}
	return name
}

// ShownNames returns [Tx.ShownName] for each of the jobs, sorted. The jobs must exist.
func (tx *Tx) ShownNames(uids []uint64) []string {
	var names []string
	for _, uid := range uids {
		names = append(names, tx.ShownName(tx.Job(uid).Name))
	}
	slices.Sort(names)
	return names
}
