package store

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestTheLimitOfJobsRefusesOnlyGrowth(t *testing.T) {
	s := newScript()
	defer s.state.Close()
	for _, name := range []string{"a", "b", "c"} {
		begins(t, s.run("put "+name), "done")
	}
	s.wantFills(t, nil, "")

	s.state.data.MaxJobs = 2 // as after an upgrade from a release without the limit
	begins(t, s.run("put d"), "conflict: the cluster would have 4 jobs, and may have 2; delete some")
	begins(t, s.run("put a retries=1"), "done")
	s.wantFills(t, nil, " jobs 3/2 exhausted")
	replace := func(old string, puts ...string) string {
		write := &orrerypb.WriteJobs{
			Deletes: []*orrerypb.DeleteJob{s.command(parseLine("delete " + old)).GetDeleteJob()},
		}
		for _, name := range puts {
			write.Puts = append(write.Puts, s.command(parseLine("put "+name)).GetPutJob())
		}
		return s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_WriteJobs{WriteJobs: write}})
	}
	begins(t, replace("b", "d", "e"), "conflict: the cluster would have 4 jobs")
	begins(t, replace("b", "a", "d"), "done")
	begins(t, s.run("delete c"), "done")
	begins(t, s.run("put e"), "conflict: the cluster would have 3 jobs")
	begins(t, s.run("delete d"), "done")
	begins(t, s.run("put e"), "done")
}

func TestATeamLeavesRoomForTheJobsOfOthers(t *testing.T) {
	s := twoTeams(t) // with a job each
	s.state.data.MaxJobs = 21
	for i := range 17 {
		begins(t, s.run(fmt.Sprint("put j", i, " scope=busy")), "done")
	}
	begins(t, s.run("put more scope=busy"), "conflict: scope busy has 18 of the 21 jobs")
	s.wantFills(t, nil, "busy jobs 18/21")
	begins(t, s.run("put more scope=quiet"), "done")
	begins(t, s.run("put more scope=busy"), "conflict: scope busy has 18 of the 21 jobs")
	begins(t, s.run("put j0 scope=busy retries=1"), "done")
}

func TestATrialInPartsKnowsTheLimitOfJobs(t *testing.T) {
	s := twoTeams(t)
	s.state.data.MaxJobs = 21
	for _, test := range []struct {
		last *orrerypb.TrialRequest
		want string
	}{
		{&orrerypb.TrialRequest{JobsCreated: 19}, ""},
		{&orrerypb.TrialRequest{JobsCreated: 20}, "the cluster would have 22 jobs"},
		{
			&orrerypb.TrialRequest{JobsCreated: 18, JobsAdded: map[string]int64{"busy": 18}},
			"scope busy has 1 of the 21 jobs",
		},
	} {
		test.last.Partial = true
		objections := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Trial{Trial: test.last}}).GetObjections()
		if (len(objections) == 0) != (test.want == "") {
			t.Errorf("%v: %v, want %q", test.last, objections, test.want)
		} else if test.want != "" {
			begins(t, objections[0].Text, test.want)
		}
	}
}
