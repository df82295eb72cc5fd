package store

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
)

// The latest twenty versions are kept with their authors, or fewer if they are large.
func TestFormerVersionsAreKept(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	look := func() *orrerypb.JobView {
		r := s.state.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "a", Former: true}},
		})
		if len(r.GetJobs()) != 1 {
			t.Fatalf("the state answers %v", r)
		}
		if err := s.state.CheckInvariants(); err != nil {
			t.Fatal(err)
		}
		return r.GetJobs()[0]
	}
	s.run("put a")
	s.run("put a by=ann")
	s.run("run a")
	for range 30 {
		s.run("put a by=ann")
	}
	s.run("disable a by=bob")
	v := look()
	n := len(v.GetFormer())
	if n != catalog.VersionsKept-1 || v.GetFormer()[0].GetVersion() != 32 || v.GetFormer()[n-1].GetVersion() != 14 {
		t.Fatalf("%d former versions of %d are kept: %v", n, v.GetState().GetVersion(), v.GetFormer())
	}
	who := v.GetRecord().GetAuthor().GetWho() + " after " + v.GetFormer()[0].GetAuthor().GetWho()
	if who != "bob after ann" {
		t.Errorf("written by %s", who)
	}

	large := &orrerypb.Job{
		Name:        "a",
		Schedule:    "@manually",
		Executor:    "shell",
		Description: strings.Repeat("x", catalog.VersionBytesKept),
	}
	for range 3 {
		_, state := s.state.InForce("a")
		command := &orrerypb.Command{AtNs: s.now.Nanoseconds(), Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
			Job: large, Base: &orrerypb.JobBase{Uid: state.Uid, Version: state.Version},
		}}}
		output := s.propose(&orrerypb.Entry{Term: s.term, Commands: []*orrerypb.Command{command}})
		if !strings.HasPrefix(output, "done") {
			t.Fatal(output)
		}
	}
	if v := look(); len(v.GetFormer()) != 1 {
		t.Errorf("of large versions %d are kept beside the one in force", len(v.GetFormer()))
	}
	s.run("delete a")
	s.run("assign 1 on=m1")
	s.run("done 1 ok")
	if err := s.state.CheckInvariants(); err != nil {
		t.Error(err)
	}
	r := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "a"}}})
	if check.Code(r.GetAnswer().GetCode()) != check.NotFound {
		t.Errorf("the deleted job is %v", r)
	}
}
