package store

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// trust writes a scope with a pipeline that may write, and returns a run of it with the answer.
func (s *script) trust(scope string) (run *orrerypb.Author, answer string) {
	p := orrery.Pipeline{
		Name:     "deploy",
		Issuer:   "https://ci.invalid",
		Audience: "a",
		Claims:   map[string]string{"repository": "a/b"},
		Role:     orrery.RoleWrite,
	}
	named := wire.FromScope(orrery.Scope{Name: scope, RunAs: []string{scope}, Pipelines: []orrery.Pipeline{p}})
	return &orrerypb.Author{
		Way:       WayPipeline,
		Pipelines: []string{p.Reference(scope)},
	}, s.send(nil, writeNamed(options{}, named, &orrerypb.WriteNamed{}))
}

func detach(job string) *orrerypb.Command {
	return &orrerypb.Command{Body: &orrerypb.Command_Detach{Detach: &orrerypb.Detach{Job: job}}}
}

func TestARestoreRevivesNoPipeline(t *testing.T) {
	s := scripted(t, "put a scope=shop", "put b scope=old")
	kept, _ := s.trust("shop")
	removed, _ := s.trust("old")
	begins(t, s.as(removed, "run b"), "done")
	s.run("work 1 ok")
	backup := written(s.state, 1000)
	s.do(t, "delete b", "drop scope old")
	state, _ := restored(t, backup, s.state, false)
	after := &script{state: state, now: s.now, index: 1000, term: 2}
	begins(t, after.as(kept, "run a"), "done")
	begins(t, after.as(removed, "run b"), "forbidden")
}

func TestVersion6KnowsNeitherPipelinesNorKeptNeeds(t *testing.T) {
	s := newScript()
	defer s.state.Close()
	s.do(t,
		fmt.Sprint("raise-version ", feature.Scopes.Version()),
		"put parent scope=shop",
		"put child scope=data needs=parent",
	)
	s.define("data")
	ci := s.writer("ci", "data")
	_, answer := s.trust("shop")
	begins(t, answer, "conflict: the command needs version 7")
	begins(t, s.send(nil, detach("parent")), "conflict: the command needs version 7")
	begins(t, s.as(ci, "put child scope=data needs=parent"), "not_found")
	s.run(fmt.Sprint("raise-version ", feature.KeptNeeds.Version()))
	begins(t, s.as(ci, "put child scope=data needs=parent"), "done")
}

func TestDetachStartsNothingThatReliedOnTheParent(t *testing.T) {
	s := scripted(t,
		"put parent scope=shop",
		"put chained scope=data needs=parent",
		"put late scope=data waits=parent next=1m",
		"run parent",
		"work 1 ok",
		"at 2m",
	)
	s.define("shop")
	begins(t, s.send(s.writer("ci", "shop"), detach("parent")), "done")
	s.run("chain 1 chained") // it was decided before
	s.do(t, "delete parent")
	for _, name := range []string{"chained", "late"} {
		if _, j := s.state.InForce(name); !j.Disabled || j.Open > 0 || j.NextNs != 0 || j.Kept != 1 {
			t.Errorf("%s: %v", name, j)
		}
	}
	if broken := s.check(); broken != "" {
		t.Error(broken)
	}
}

func TestATrialChangesNothing(t *testing.T) {
	s := scripted(t, "put a scope=shop next=1m", "at 2m")
	hash, catalog := s.state.Hash(), s.state.Catalog()
	scope := wire.FromScope(orrery.Scope{Name: "shop", RunAs: []string{"shop"}})
	r := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Trial{Trial: &orrerypb.TrialRequest{
		Named: []*orrerypb.Named{scope}, Jobs: &orrerypb.WriteJobs{Deletes: []*orrerypb.DeleteJob{{Name: "a"}}},
	}}})
	if len(r.Objections) > 0 || s.state.Hash() != hash || s.state.Catalog() != catalog || s.check() != "" {
		t.Errorf("objections %v, or the state has changed", r.Objections)
	}
}
