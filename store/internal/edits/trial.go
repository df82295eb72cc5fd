package edits

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// maxObjections limits the size of a trial's answer. Further objections are left out.
const maxObjections = 100

// editTable lets a trial look up a command's declaration, which says who may send the command.
var editTable = apply.NewTable(Commands)

// Trial is a dry run: it returns the reasons why the writes in req would be refused if author sent them, or nil if they
// would be accepted. It runs the checks of the real commands, so a plan cannot disagree with the write that follows.
// It ignores transient obstacles: the pause of writes, version conflicts and undecided due times.
//
// Trial checks the named definitions, then each job alone, then the jobs together, and stops after a stage that has
// objections. Unless a named definition was refused, it also checks the totals of a plan that is sent in several parts.
func Trial(q txn.Query, req *orrerypb.TrialRequest, author *orrerypb.Author) []*orrerypb.Objection {
	// Jobs must be checked against the named definitions of the same request. Those definitions go into a copy of the
	// catalog, which stands in for the real catalog until the trial ends.
	defer func(stored *defs.Catalog) { q.State.Catalog = stored }(q.State.Catalog)
	tx := txn.New(q.State, q.KV)
	tx.IsTrial = true
	tx.Meta = proto.CloneOf(tx.Meta)
	tx.Meta.WritesPaused = false

	var objections []*orrerypb.Objection
	objectIfRefused := func(kind, name string, answer *orrerypb.Answer) {
		if answer.GetCode() != "" && len(objections) < maxObjections {
			objection := &orrerypb.Objection{Kind: kind, Name: name, Code: answer.Code, Text: answer.Text}
			objections = append(objections, objection)
		}
	}
	try := func(kind, name string, command *orrerypb.Command, check func() *orrerypb.Answer) {
		tx.Author = author
		row, body := editTable.Find(command)
		answer := tx.Authorize(row, body)
		if req.ForWriter {
			answer = authorizeAsWriter(tx, row, body, auth.Homes(q.KV, author))
		}
		if answer == nil {
			answer = check()
		}
		objectIfRefused(kind, name, answer)
	}

	for _, named := range req.Named {
		write := &orrerypb.WriteNamed{Named: named}
		command := &orrerypb.Command{Body: &orrerypb.Command_WriteNamed{WriteNamed: write}}
		try(named.Kind, named.Name, command, func() *orrerypb.Answer { return writeNamed(tx, write) })
	}
	if objections != nil {
		return objections
	}

	list := withCurrentBases(tx, req.Jobs)
	for _, put := range list.Puts {
		name := put.Job.GetName()
		command := &orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: put}}
		try("", name, command, func() *orrerypb.Answer { return checkPut(tx, tx.JobNamed(name), put) })
	}
	for _, d := range list.Deletes {
		try("", d.Name, &orrerypb.Command{Body: &orrerypb.Command_DeleteJob{DeleteJob: d}}, apply.Unchanged)
	}
	if objections == nil && !req.Partial {
		command := &orrerypb.Command{Body: &orrerypb.Command_WriteJobs{WriteJobs: list}}
		try("", "", command, func() *orrerypb.Answer { return checkList(tx, list) })
	}

	// The last part of a large plan says how many jobs all its parts add.
	added := maps.Clone(req.JobsAdded)
	maps.DeleteFunc(added, func(scope string, _ int64) bool { return !q.Sees(scope) })
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		objectIfRefused("", "", tx.CheckQuota(scope, access.QuotaJobs, added[scope]))
	}
	objectIfRefused("", "", limits.CheckJobLimit(tx, req.JobsCreated, added))
	return objections
}

// authorizeAsWriter authorizes a command for an author who may only read, and who asks what would happen if somebody
// else made the write. It treats the author as an admin of the scopes that the author may read. homes, unless nil,
// narrows these to the scopes that the author's token belongs to. tx.Authorize must have set the author's real rights
// before.
func authorizeAsWriter(tx *txn.Tx, row *txn.Command, body proto.Message, homes []string) *orrerypb.Answer {
	if tx.Author.GetWay() == "" {
		return nil
	}
	tx.Rights, tx.Author = maps.Clone(tx.Rights), proto.CloneOf(tx.Author)
	for _, scope := range tx.Rights.Where(access.RoleRead) {
		if homes == nil || slices.Contains(homes, scope) {
			tx.Rights[scope] = access.RoleAdmin
		}
	}
	tx.Author.Admin = true // the eventual writer may be an admin of the whole cluster
	return apply.Refusal(row.Permit(tx, body))
}

// withCurrentBases returns a copy of a list in which each entry names the job's current version as its base, as the
// leader does when it computes a command. The entries then pass the check for version conflicts.
func withCurrentBases(tx *txn.Tx, list *orrerypb.WriteJobs) *orrerypb.WriteJobs {
	base := func(name string) *orrerypb.JobBase {
		if j := tx.JobNamed(name); j != nil {
			return &orrerypb.JobBase{Uid: j.Uid, Version: j.Version}
		}
		return nil
	}
	based := new(orrerypb.WriteJobs)
	for _, put := range list.GetPuts() {
		based.Puts = append(based.Puts, &orrerypb.PutJob{
			Job:     put.Job,
			Secrets: put.Secrets,
			Base:    base(put.Job.GetName()),
		})
	}
	for _, d := range list.GetDeletes() {
		based.Deletes = append(based.Deletes, &orrerypb.DeleteJob{Name: d.Name, Base: base(d.Name)})
	}
	return based
}
