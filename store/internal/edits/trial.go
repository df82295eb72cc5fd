package edits

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A trial answers whether writes would be refused, by the very checks that Apply makes, so a plan cannot disagree with
// the write that follows it. It is a read: its transaction cannot write, and supposes named definitions in a copy of
// the catalog. It leaves out what passes with time: the pause of writes, versions and due times.

// maxObjections bounds the answer to a trial.
const maxObjections = 100

// Trial returns the objections to the first of these that has any: a named definition, each job, the jobs together.
func Trial(q txn.Query, req *orrerypb.TrialRequest, author *orrerypb.Author) (all []*orrerypb.Objection) {
	defer func(stored *defs.Catalog) { q.State.Catalog = stored }(q.State.Catalog)
	tx := txn.New(q.State, q.KV)
	tx.Trial, tx.Meta = true, proto.CloneOf(tx.Meta)
	tx.Meta.WritesPaused = false
	try := func(kind, name string, command *orrerypb.Command, check func() *orrerypb.Answer) {
		tx.Author = author
		row, body := editTable.Find(command)
		answer := tx.Authorize(row, body)
		if req.ForWriter {
			answer = authorizeWriter(tx, row, body, access.Homes(q.KV, author))
		}
		if answer == nil {
			answer = check()
		}
		if answer.GetCode() != "" && len(all) < maxObjections {
			all = append(all, &orrerypb.Objection{Kind: kind, Name: name, Code: answer.Code, Text: answer.Text})
		}
	}
	for _, named := range req.Named {
		write := &orrerypb.WriteNamed{Named: named}
		try(
			named.Kind,
			named.Name,
			&orrerypb.Command{Body: &orrerypb.Command_WriteNamed{WriteNamed: write}},
			func() *orrerypb.Answer { return writeNamed(tx, write) },
		)
	}
	if all != nil {
		return all
	}
	list := based(tx, req.Jobs)
	for _, put := range list.Puts {
		name := put.Job.GetName()
		try(
			"",
			name,
			&orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: put}},
			func() *orrerypb.Answer { return checkPut(tx, tx.JobNamed(name), put) },
		)
	}
	for _, d := range list.Deletes {
		try("", d.Name, &orrerypb.Command{Body: &orrerypb.Command_DeleteJob{DeleteJob: d}}, apply.Unchanged)
	}
	if all == nil && !req.Partial {
		try(
			"",
			"",
			&orrerypb.Command{Body: &orrerypb.Command_WriteJobs{WriteJobs: list}},
			func() *orrerypb.Answer { return checkList(tx, list) },
		)
	}
	added := maps.Clone(req.JobsAdded)
	maps.DeleteFunc(added, func(scope string, _ int64) bool { return !q.Sees(scope) })
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		if refused := tx.CheckQuota(scope, orrery.QuotaJobs, added[scope]); refused != nil && len(all) < maxObjections {
			all = append(all, &orrerypb.Objection{Code: refused.Code, Text: refused.Text})
		}
	}
	if refused := limits.CheckJobLimit(tx, req.JobsCreated, added); refused != nil && len(all) < maxObjections {
		all = append(all, &orrerypb.Objection{Code: refused.Code, Text: refused.Text})
	}
	return all
}

// authorizeWriter repeats authorize as if the author were an admin in its homes or, without any, wherever it may read.
func authorizeWriter(tx *txn.Tx, row *txn.Command, body proto.Message, homes []string) *orrerypb.Answer {
	if tx.Author.GetWay() == "" {
		return nil
	}
	tx.Rights, tx.Author = maps.Clone(tx.Rights), proto.CloneOf(tx.Author)
	for _, scope := range tx.Rights.Where(orrery.RoleRead) {
		if homes == nil || slices.Contains(homes, scope) {
			tx.Rights[scope] = orrery.RoleAdmin
		}
	}
	tx.Author.Admin = true // such a writer may be one
	return apply.Refusal(row.Permit(tx, body))
}

// based returns a list as the leader would compute it from the current jobs.
func based(tx *txn.Tx, list *orrerypb.WriteJobs) *orrerypb.WriteJobs {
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
