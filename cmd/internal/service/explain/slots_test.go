package explain

import (
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// oneList is a state in which only the items of one execution run.
type oneList struct {
	oneJob
	x *orrerypb.ExecutionRecord
}

func (s oneList) PeekExecution(uint64) (*orrerypb.ExecutionRecord, error) { return s.x, nil }

func (s oneList) ResourceUse(req *orrerypb.ResourceUseRequest) (all []*orrerypb.ResourceUse, _ error) {
	n := int64(s.x.Progress.Running)
	by := []*orrerypb.ResourceUser{{Job: "shards", Execution: s.x.Id, Amount: n}}
	for _, name := range req.Names {
		all = append(all, &orrerypb.ResourceUse{Name: name, Cluster: true, Capacity: 4, Used: n, Holders: by})
	}
	return append(all, &orrerypb.ResourceUse{Name: placement.ResourceSlots, Used: n, Holders: by}), nil
}

func TestWhyNamesWhatFillsTheSlots(t *testing.T) {
	for name, tt := range map[string]struct {
		parallel, running, due uint32
		quota, other           bool
		want                   string
	}{
		"a list with room": {parallel: 2, running: 2},
		"a list leaves slots": {running: 6, due: 2, want: " In use: 6 of the 8 slots of m1, by shards 1 (6)." +
			" Its items leave 2 free for other executions; set parallel to use more."},
		"a list leaves a quota": {
			running: 3, due: 5, quota: true,
			want: " In use: 3 of the 4 runs in the quota of scope shop, by shards 1 (3)." +
				" Its items leave 1 free for other executions; set parallel to use more.",
		},
		"a list takes all": {
			parallel: 8, running: 8,
			want: " With parallel: 8, its items can take all of the 8 slots of m1, and other executions then wait.",
		},
		"a run beside that": {
			parallel: 8, running: 8, other: true,
			want: " In use: 8 of the 8 slots of m1, by shards 1 (8)." +
				" The job shards sets parallel: 8, so its items leave none free.",
		},
		"a lower priority": {
			running: 6, due: 2, other: true,
			want: " In use: 6 of the 8 slots of m1, by shards 1 (6)." +
				" While items of shards wait, the remaining capacity is reserved for executions of priority 0 or higher.",
		},
	} {
		j := job.Job{Name: "shards", Executor: option.ExecutorShell, Each: job.Each{Shards: 8}}
		j.Parallel.N = int(tt.parallel)
		x := &orrerypb.ExecutionRecord{Id: 1, Scope: "shop", UnderQuota: tt.quota}
		x.Progress = &orrerypb.Progress{Items: true, Parallel: tt.parallel, Running: tt.running, Due: tt.due}
		c := Cluster{
			State:   oneList{oneJob{&orrerypb.JobView{Record: &orrerypb.JobRecord{Job: wire.FromJob(j)}}}, x},
			Members: []placement.Candidate{{Member: "m1", Slots: 8}, {Member: "m2", Slots: 8, Drains: true}},
		}
		if tt.other {
			j = job.Job{Executor: option.ExecutorShell}
			x = &orrerypb.ExecutionRecord{Id: 2, Rank: 1, Ready: true, State: uint32(execution.StateQueued)}
		}
		if got := c.aboutRoom(x, j); got != tt.want {
			t.Errorf("%s:\n got %q\nwant %q", name, got, tt.want)
		}
	}
}

// oneHost is a state in which calls to one host fill all slots.
type oneHost struct{ oneJob }

func (oneHost) ResourceUse(*orrerypb.ResourceUseRequest) ([]*orrerypb.ResourceUse, error) {
	pings := slices.Repeat([]*orrerypb.ResourceUser{{Job: "ping"}}, 100)
	return []*orrerypb.ResourceUse{
		{Name: placement.ResourceSlots, Used: 8, Holders: pings, Holding: 256, Host: "api:8443", HostUsed: 7},
	}, nil
}

func TestWhyAndStatusNameTheHostThatFillsTheSlots(t *testing.T) {
	c := Cluster{State: oneHost{}, Members: []placement.Candidate{{Member: "m1", Slots: 8}}}
	job := job.Job{Executor: option.ExecutorShell}
	x := &orrerypb.ExecutionRecord{Id: 2, Ready: true, State: uint32(execution.StateQueued)}
	if got := c.aboutRoom(x, job); !strings.HasSuffix(got, ". Calls to api:8443 hold 7 of them.") {
		t.Errorf("why: %q", got)
	}
	if got := new(Fillers).Of(c, job); got != "calls to api:8443 hold 7 of the 8 slots of m1" {
		t.Errorf("status: %q", got)
	}
}
