package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestChainOfAJob(t *testing.T) {
	c := &clients{s: openState(t)}
	defer func() { _ = c.s.Close() }()
	put := func(name string, needs ...string) {
		job := &orrerypb.Job{
			Name:           name,
			Executor:       "shell",
			ExecutorConfig: map[string]string{"command": "true"},
			History:        10,
		}
		for _, need := range needs {
			job.Needs = append(job.Needs, &orrerypb.Need{Job: need})
		}
		if a := c.put(job, 0); a.Code != "" {
			t.Fatal(a)
		}
	}
	put("root")
	put("other")
	put("left", "root")
	put("right", "root")
	put("join", "left", "right")
	put("end", "join")
	for n := range 100 {
		put(fmt.Sprintf("fan-%03d", n), "end")
	}
	chain := func(name string, limit uint64) (string, bool) {
		r := c.s.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_Chain{Chain: &orrerypb.ChainRequest{Name: name, Limit: limit}},
		})
		var names []string
		for _, v := range r.GetJobs() {
			names = append(names, v.GetRecord().GetJob().GetName())
		}
		return strings.Join(names, " ") + r.GetAnswer().GetCode(), r.GetCut()
	}
	for _, test := range []struct {
		name  string
		limit uint64
		want  string
		cut   bool
	}{
		{"other", 500, "other", false},
		{"join", 5, "join left right end root", true},
		{"root", 5, "root left right join end", true},
		{"nobody", 5, "not_found", false},
		{"root", 0, "invalid", false},
	} {
		if got, cut := chain(test.name, test.limit); got != test.want || cut != test.cut {
			t.Errorf("chain of %s up to %d: %q, cut %t", test.name, test.limit, got, cut)
		}
	}
	got, cut := chain("fan-050", 500)
	if cut || len(strings.Fields(got)) != 105 || !strings.HasPrefix(got, "fan-050 end join fan-000") {
		t.Errorf("chain of a job in a crowd: %q, cut %t", got, cut)
	}
}

// An execution of a deleted job does not trigger the dependents of a new job with the same name.
func TestADeletedJobHasNoChildren(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	for _, line := range []string{
		"put a", "run a", "assign 1 on=m1", "delete a", "put a", "put b needs=a", "done 1 ok",
	} {
		s.run(line)
	}
	if owed := s.run("outbox"); owed != "" {
		t.Errorf("a job is to run after it: %s", owed)
	}
	s.run("run a")
	s.run("assign 2 on=m1")
	s.run("done 2 ok")
	if owed := s.run("outbox"); owed == "" {
		t.Error("no job is to run after the new one")
	}
}
