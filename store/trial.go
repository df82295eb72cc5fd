package store

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// A trial answers whether writes would be refused, by the very checks that Apply makes, so a plan cannot disagree with
// the write that follows it. It is a read: its transaction cannot write, and supposes named definitions in a copy of
// the catalog. It leaves out what passes with time: the pause of writes, versions and due times.

// maxObjections bounds the answer to a trial.
const maxObjections = 100

// trial returns the objections to the first of these that has any: a named definition, each job, the jobs together.
func (q query) trial(req *orrerypb.TrialRequest, author *orrerypb.Author) (all []*orrerypb.Objection) {
	defer func(stored *Catalog) { q.s.catalog = stored }(q.s.catalog)
	c := newTransaction(q.s, q.t)
	c.trial, c.Meta = true, proto.CloneOf(c.Meta)
	c.Meta.WritesPaused = false
	try := func(kind, name string, command *orrerypb.Command, check func() *orrerypb.Answer) {
		c.Author = author
		row, body := commands.Find(command)
		answer := c.authorize(row, body)
		if req.ForWriter {
			answer = c.authorizeWriter(row, body, access.Homes(q.t, author))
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
			func() *orrerypb.Answer { return c.writeNamed(write) },
		)
	}
	if all != nil {
		return all
	}
	list := c.based(req.Jobs)
	for _, put := range list.Puts {
		name := put.Job.GetName()
		try(
			"",
			name,
			&orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: put}},
			func() *orrerypb.Answer { return c.checkPut(c.jobNamed(name), put) },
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
			func() *orrerypb.Answer { return c.checkList(list) },
		)
	}
	added := maps.Clone(req.JobsAdded)
	maps.DeleteFunc(added, func(scope string, _ int64) bool { return !q.sees(scope) })
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		if refused := c.checkQuota(scope, orrery.QuotaJobs, added[scope]); refused != nil && len(all) < maxObjections {
			all = append(all, &orrerypb.Objection{Code: refused.Code, Text: refused.Text})
		}
	}
	if refused := c.checkJobLimit(req.JobsCreated, added); refused != nil && len(all) < maxObjections {
		all = append(all, &orrerypb.Objection{Code: refused.Code, Text: refused.Text})
	}
	return all
}

// authorizeWriter repeats authorize as if the author were an admin in its homes or, without any, wherever it may read.
func (c *transaction) authorizeWriter(row *commandRow, body proto.Message, homes []string) *orrerypb.Answer {
	if c.Author.GetWay() == "" {
		return nil
	}
	c.Rights, c.Author = maps.Clone(c.Rights), proto.CloneOf(c.Author)
	for _, scope := range c.Rights.Where(orrery.RoleRead) {
		if homes == nil || slices.Contains(homes, scope) {
			c.Rights[scope] = orrery.RoleAdmin
		}
	}
	c.Author.Admin = true // such a writer may be one
	return apply.Refusal(row.Permit(c, body))
}

// based returns a list as the leader would compute it from the current jobs.
func (c *transaction) based(list *orrerypb.WriteJobs) *orrerypb.WriteJobs {
	base := func(name string) *orrerypb.JobBase {
		if j := c.jobNamed(name); j != nil {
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

// suppose makes a definition current for the rest of a trial.
func (c *transaction) suppose(record *orrerypb.NamedRecord) *orrerypb.Answer {
	c.s.catalog = c.s.catalog.with(c.Meta, record.Named.Kind, record.Named.Name, []namedVersion{parseVersion(record)})
	return apply.Unchanged()
}
