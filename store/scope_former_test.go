package store

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/formerscope"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var (
	clusterAdmin = &orrerypb.Author{Who: "root", Way: WayConfiguration, Role: uint32(access.RoleAdmin)}
	shopWriter   = &orrerypb.Author{Who: "bob", Way: WayProxy, Groups: []string{"devs"}}
)

// formerTeam returns a state in which the scope shop has run a job before it was defined.
func formerTeam(s *storing) *storing {
	s.set("s3://one")
	s.as(clusterAdmin, "put a scope=shop")
	s.ran("a")
	s.define("shop", "devs")
	return s
}

func (s *storing) deleteScope(name string) {
	s.t.Helper()
	s.now += time.Second
	s.run("delete a")
	command := writeNamed(options{}, wire.FromScope(access.Scope{Name: name}), &orrerypb.WriteNamed{Delete: true})
	begins(s.t, s.send(clusterAdmin, command), "done")
}

// wantFirstRun checks whether a reader finds the first run and the first audit entry of shop, in state and outbox.
func (s *storing) wantFirstRun(reader *orrerypb.Author, want bool) {
	s.t.Helper()
	for _, req := range []*orrerypb.Request{
		{Body: &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: 1}}},
		{Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{}}},
		{Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{Job: "a"}}},
		{Body: &orrerypb.Request_ListArchiveRows{ListArchiveRows: &orrerypb.ListArchiveRowsRequest{}}},
		{Body: &orrerypb.Request_ListArchiveRows{ListArchiveRows: &orrerypb.ListArchiveRowsRequest{Audit: true}}},
	} {
		req.Author = reader
		req.Scope = "shop"
		r := s.state.Answer(req)
		if found := len(r.Executions)+len(r.Audit)+len(r.ArchiveRows) > 0; found != want {
			s.t.Errorf("%v gets %v", req, r)
		}
	}
}

func TestANewScopeDoesNotReadTheDeletedOne(t *testing.T) {
	s := formerTeam(newStoring(t))
	s.wantFirstRun(shopWriter, true)
	s.deleteScope("shop")
	s.define("shop", "devs")
	s.wantFirstRun(shopWriter, false)
	s.wantFirstRun(clusterAdmin, true)
	begins(t, s.as(shopWriter, "cancel 1"), "not_found")

	s.as(shopWriter, "put a scope=shop")
	s.ran("a")
	r := s.list(shopWriter, &orrerypb.ListArchiveRowsRequest{})
	if describeRows(r.ArchiveRows) != "a 2 succeeded" || len(r.FormerScopes) != 1 {
		t.Errorf("the new team gets %v", r)
	}
}

func TestAForgottenScopeStaysClosed(t *testing.T) {
	s := formerTeam(newStoring(t))
	s.deleteScope("shop")
	s.state.data.KV.Update(func(t *kv.Tx) { catalog.TrimFormerScopes(txn.New(&s.state.data, t), 0) })
	s.define("shop", "devs")
	s.wantFirstRun(shopWriter, false)
}

func TestARestoreUndoesADeletionUnlessTheNameIsReused(t *testing.T) {
	for _, reused := range []bool{false, true} {
		s := formerTeam(newStoring(t))
		r := backUp(t, s.script)
		s.deleteScope("shop")
		if reused {
			s.define("shop", "devs")
		}
		s.restoreInto(r, "OLD", s.script)
		s.define("shop", "devs")
		s.wantFirstRun(shopWriter, !reused)
	}
}

func TestARebuildKnowsTheScopesThatWereDeletedSince(t *testing.T) {
	s := newStoring(t)
	r := backUp(t, s.script)
	formerTeam(s).deleteScope("shop")
	s.write()
	s.restoreInto(r, "NEW", scripted(t))
	s.define("shop", "devs")
	former := formerscope.List(s.list(shopWriter, &orrerypb.ListArchiveRowsRequest{}).FormerScopes)
	wantLines(t, linesOf(s.rows), "create_job", "a 1 succeeded", "delete_scope")
	wantLines(t, linesOf(slices.DeleteFunc(s.rows, former.Hides)))
}
