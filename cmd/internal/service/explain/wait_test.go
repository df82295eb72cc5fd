package explain

import (
	"context"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// racks is a member that knows two members and one job.
type racks struct{ job job.Job }

func (racks) Self() gateway.Self         { return gateway.Self{} }
func (racks) Leader() string             { return "db1" }
func (racks) Standing() gateway.Standing { return gateway.Standing{Leader: "db1", CaughtUp: true} }

func (racks) Members() []api.Member {
	return []api.Member{
		{Name: "db1", Status: api.MemberAlive, Tags: map[string]string{"rack": "07"}, Executors: []string{"shell"}},
		{Name: "db2", Status: api.MemberFailed, Tags: map[string]string{"rack": "8"}, Executors: []string{"shell"}},
	}
}

func (r racks) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{Jobs: []*orrerypb.JobView{{Record: &orrerypb.JobRecord{Job: wire.FromJob(r.job)}}}}, nil
}

func TestAnExecutionThatWaitsSaysWhy(t *testing.T) {
	for want, job := range map[string]job.Job{
		"waits: no member has rack=7; db1 has rack=07": {
			Executor: "shell",
			Tags:     map[string]string{"rack": "7"},
		},
		"waits: all matching members are full": {
			Executor: "shell",
			Tags:     map[string]string{"rack": "07"},
		},
		"waits: no matching member offers the executor kafka: db1": {Executor: "kafka"},
	} {
		records := []*orrerypb.ExecutionRecord{{Id: 1, JobName: "backup", Ready: true}, {Id: 2, JobName: "backup"}}
		list := slices.Concat(api.FromExecution(records[0]), api.FromExecution(records[1]))
		AddWaits(gateway.New(racks{job}, gateway.Options{}).AsMember(t.Context()), records, list)
		if list[0].Reason != want || list[1].Reason != "" {
			t.Errorf("%q and %q, want only %q", list[0].Reason, list[1].Reason, want)
		}
	}
}

// Waiting for a resource is in order, unless no member could run the job anyway.
func TestOnlyAJobThatFitsIsInLine(t *testing.T) {
	cluster := Cluster{Members: gateway.CandidatesOf(racks{}.Members()), Capacities: map[string]int64{"db": 1}}
	for executor, want := range map[string]bool{"shell": true, "kafka": false} {
		wait := cluster.WaitOf(job.Job{Executor: executor, Uses: map[string]int64{"db": 1}})
		if wait.InLine() != want {
			t.Errorf("with the executor %s: %v", executor, wait)
		}
	}
}

// A resource of the cluster is nothing that a member could lack, for why as for status.
func TestWhyAndStatusAgreeOnASharedResource(t *testing.T) {
	cluster := Cluster{
		Members:    []placement.Candidate{{Member: "db1", Has: map[string]int64{"cpu": 2}}},
		Capacities: map[string]int64{"db": 1},
	}
	job := job.Job{Executor: "shell", Uses: map[string]int64{"db": 1}}
	why := cluster.describe(&orrerypb.ExecutionRecord{State: uint32(execution.StateQueued), Ready: true}, job)
	wait := cluster.WaitOf(job)
	if wait.Shortfall != "" || why.Text != "It is waiting for a member: all matching members are full." {
		t.Errorf("status finds the shortfall %q, and why says %q", wait.Shortfall, why.Text)
	}
}

func TestAnIdleSickMemberIsNotCalledFull(t *testing.T) {
	cluster := Cluster{Members: []placement.Candidate{
		{Member: "db1"}, {Member: "db2", Sick: true}, {Member: "db3", Sick: true, Drains: true},
	}}
	job := job.Job{Executor: "shell"}
	const want = "all matching members are full or sick (sick: db2)"
	why := cluster.describe(&orrerypb.ExecutionRecord{State: uint32(execution.StateQueued), Ready: true}, job)
	if wait := cluster.WaitOf(job); wait.String() != want || why.Text != "It is waiting for a member: "+want+"." {
		t.Errorf("status says %q, and why says %q", wait, why.Text)
	}
}

func TestARefusedStartIsNotSimplyRunning(t *testing.T) {
	const running = uint32(execution.StateRunning)
	slot := &orrerypb.SlotRecord{
		State: running, Member: "db2", N: 1, Refusals: 2, Attempts: []*orrerypb.AttemptRecord{{N: 1}},
	}
	cluster := Cluster{Members: []placement.Candidate{{Member: "db2", Sick: true}}}
	why := cluster.describe(&orrerypb.ExecutionRecord{State: running, Slots: []*orrerypb.SlotRecord{slot}}, job.Job{})
	const want = "It counts as running on db2, but that member is sick, and the start was refused in 2 of at most " +
		"6 tries. For the cause: orrery status."
	if why.Text != want {
		t.Errorf("why says %q", why.Text)
	}
}

func TestASickMemberIsNotCalledAvailable(t *testing.T) {
	sick, healthy := placement.Candidate{Member: "db2", Sick: true}, placement.Candidate{Member: "db1"}
	drained := placement.Candidate{Member: "db3", Drains: true}
	for want, members := range map[string][]placement.Candidate{
		"every matching member is sick: db2": {sick, drained},
		"":                                   {sick, healthy},
	} {
		if got := (Cluster{Members: members}).OnlySick(job.Job{Executor: "shell"}); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestAJobWithinAChainIsRepeatedByARetry(t *testing.T) {
	date, _ := schedule.ParseDate("2027-01-01")
	advice := howToRepeat(job.Job{Name: "load", Needs: []job.Need{{Job: "export"}}}, date)
	const want = "to repeat it, find its id with orrery execution list load --date 2027-01-01, and pass that to " +
		"orrery execution retry"
	if advice != want {
		t.Error(advice)
	}
}

func TestAFailedMemberIsNotSaidToLackItsTag(t *testing.T) {
	web, db := map[string]string{"role": "web"}, map[string]string{"role": "db"}
	cluster := Cluster{
		Members: []placement.Candidate{{Member: "web1", Tags: web}},
		Failed:  []placement.Candidate{{Member: "web2", Tags: web}, {Member: "db1", Tags: db}},
	}
	if got := cluster.WaitOf(job.Job{Executor: "shell", Tags: db}).String(); got != "no matching member answers: db1" {
		t.Error(got)
	}
}
