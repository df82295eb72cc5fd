package txn

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

type Command = apply.Row[*Tx]

// CheckJobVersion rejects a write if the job is not as expected. It compares the job first with want, the
// version that the client asked for (0: any), and then with base, the version that the leader
// computed the write from.
func (tx *Tx) CheckJobVersion(name string, j *Job, want uint64, base *orrerypb.JobBase) *orrerypb.Answer {
	var uid, version uint64
	if j != nil {
		uid, version = j.Uid, j.Version
	}
	switch {
	case want != 0 && j == nil:
		return apply.Refuse(orrery.Conflict, "job %q is gone; the write asked for its version %d", name, want)
	case want != 0 && want != version:
		return apply.Refuse(orrery.Conflict, "job %q is at version %d; the write asked for version %d",
			name, version, want)
	case base.GetUid() != uid || base.GetVersion() != version:
		return apply.Outdated("job %q changed while it was being written: it is at version %d now", name, version)
	}
	return nil
}

// Authorize refuses a command unless its author has the roles that it needs as of this entry, whatever the member or
// leader that accepted it believed.
func (tx *Tx) Authorize(row *Command, body proto.Message) *orrerypb.Answer {
	tx.Rights = access.AllRights
	tx.Scope = ""
	if tx.Author == nil || !tx.Has(feature.Scopes) {
		return nil
	}
	if err := access.Authenticate(&tx.Context, defs.DefinedScopes(tx.State.Catalog)); err != nil {
		return apply.Refusal(err)
	}
	if tx.Author.Way == access.WayWorker {
		return apply.Refusal(tx.permitWorker(body))
	}
	return apply.Refusal(row.Permit(tx, body))
}

// CheckRoleOnJob checks a role in the scope of a job. If there is no such job, it returns nil: the command itself
// reports that.
func (tx *Tx) CheckRoleOnJob(role orrery.Role, name string) error {
	if j := tx.JobNamed(name); j != nil {
		return tx.CheckRole(role, j.Scope, answers.NoJob(name))
	}
	return nil
}

// permitWorker lets a remote worker book a file that matches a trigger of a job that is meant for it, and nothing else.
func (tx *Tx) permitWorker(body proto.Message) error {
	book, _ := body.(*orrerypb.Book)
	w, request := access.LoadWorker(tx.KV, tx.Author.Who), book.GetRequest()
	watches := func(t orrery.Trigger) bool { return t.Kind == orrery.TriggerFile && t.Selects(request.GetSource()) }
	j := tx.JobNamed(request.GetName())
	if j != nil && (tx.Knob("worker-books-any-job") ||
		(slices.ContainsFunc(j.Def.Job.Triggers, watches) &&
			wire.ToRemote(w).Takes(tx.State.Catalog.Placement(&j.Def.Job, tx.State.Config())))) {
		return nil
	}
	return orrery.Errorf(orrery.NotFound, "no job %q watches this file on worker %s", request.GetName(), w.Name)
}
