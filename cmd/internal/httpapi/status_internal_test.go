package httpapi

import (
	"context"
	"testing"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// roll is a backend with members and one job.
type roll struct {
	Backend
	members []api.Member
	job     orrery.Job
}

func (r roll) Members() []api.Member { return r.members }

func (r roll) Standing() Standing { return Standing{Leader: "a", CaughtUp: true} }

func (r roll) Ask(_ context.Context, request *orrerypb.Request) (*orrerypb.Response, error) {
	response := &orrerypb.Response{Answer: &orrerypb.Answer{}}
	if request.GetGetJob().GetName() == r.job.Name {
		response.Jobs = []*orrerypb.JobView{{Record: &orrerypb.JobRecord{Job: wire.FromJob(r.job)}}}
	}
	return response, nil
}

func onRack(rack string) orrery.Job {
	return orrery.Job{Name: "backup", Executor: "shell", Tags: map[string]string{"rack": rack}}
}

func rollOf(job orrery.Job) *API {
	return &API{backend: roll{job: job, members: []api.Member{
		{Name: "db1", Status: api.MemberAlive, Tags: map[string]string{"rack": "07"}, Executors: []string{"shell"}},
		{Name: "db2", Status: api.MemberFailed, Tags: map[string]string{"rack": "8"}, Executors: []string{"shell"}},
	}}}
}

func TestUnmatchedTags(t *testing.T) {
	for name, test := range map[string]struct {
		job  orrery.Job
		want string
	}{
		"no tags":                      {orrery.Job{Name: "any", Executor: "shell"}, ""},
		"they match":                   {onRack("07"), ""},
		"no alive member has them":     {onRack("8"), "no member has rack=8; db1 has rack=07"},
		"only the executor is missing": {orrery.Job{Name: "x", Executor: "kafka", Tags: map[string]string{"rack": "07"}}, ""}, // reported elsewhere
	} {
		if got := rollOf(test.job).shortfall(test.job, orrery.ClusterConfig{}); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

func TestAnExecutionThatWaitsSaysWhy(t *testing.T) {
	for rack, want := range map[string]string{"7": "waits: no member has rack=7; db1 has rack=07", "07": "waits: all matching members are full"} {
		records := []*orrerypb.ExecutionRecord{{Id: 1, JobName: "backup", Ready: true}, {Id: 2, JobName: "backup"}}
		var list []api.Execution
		for _, r := range records {
			list = append(list, api.FromExecution(r)...)
		}
		rollOf(onRack(rack)).explainWaits(t.Context(), records, list)
		if list[0].Reason != want || list[1].Reason != "" {
			t.Errorf("rack %s: %q and %q", rack, list[0].Reason, list[1].Reason)
		}
	}
	if got := rollOf(orrery.Job{Name: "x", Executor: "kafka"}).waitReason(t.Context(), "x", catalog{}, rollOf(onRack("7")).candidates()); got != "no matching member offers the executor kafka: db1" {
		t.Errorf("for another executor: %s", got)
	}
}
