package attempts

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// leaderWithMember returns the pieces of a leader whose cluster has an archive and the scope shop, and a member with a
// session.
func leaderWithMember() (*actortest.Env, Parts, *members.Member) {
	env := actortest.NewEnv("s1", instrument.Knobs{{Name: actor.KnobLostAtOnce}, {Name: actor.KnobAckBeforeCommit}})
	gained := actor.LeadershipGained{Term: 1, Wall: env.Wall, Boot: env.Uptime, Archives: true}
	lead := leadership.New(env, nil)
	lead.Begin(gained)
	shop := wire.FromScope(access.Scope{Name: "shop", RunAs: []string{"shop"}})
	lead.Catalog = store.NewCatalog(&orrerypb.Catalog{Records: []*orrerypb.NamedRecord{{Named: shop}}})

	all := members.NewTable(lead)
	m := all.FindOrAdd("m1")
	m.Session.ID = 1
	keeper := clocks.NewKeeper(lead, all)
	keeper.Begin(gained)
	keeper.Observe(m, &orrerypb.Heartbeat{})
	return env, New(lead, leadership.NewReads(lead), all, keeper), m
}

// RunAttempt carries everything that an attempt needs, including its parents' output. A new field
// must get a value here.
func TestRunAttemptSetsEveryField(t *testing.T) {
	env, p, m1 := leaderWithMember()
	parents := []*orrerypb.Parent{
		{Job: "first", Execution: 6, Outcome: uint32(execution.OutcomeFailed), Output: []byte("output")},
	}
	p.Orders.sendRun(&Attempt{
		id:          execution.AttemptID{Execution: 7, N: 1},
		fence:       8,
		member:      m1,
		incarnation: 1,
		restartable: true,
		item:        &orrerypb.Item{Index: 1},
		job: &job.Job{
			Timeout:        time.Minute,
			KillGrace:      time.Second,
			StartDeadline:  time.Minute,
			Delivery:       job.DeliveryExclusive,
			ExecutorConfig: map[string]string{"command": "true"},
			Params:         job.Params{"n": {Default: new("1"), Slash: job.SlashAllow}},
			Metadata:       map[string]string{job.ScopeKey: "shop"},
		},
		admission: 12,
		execution: &orrerypb.ExecutionRecord{
			JobName:   "job",
			Uid:       9,
			DueNs:     10,
			CreatedNs: 13,
			Date:      11,
			Cause:     uint32(execution.CauseChain),
			Parents:   parents,
			HandOver:  &orrerypb.HandOver{},
			Total:     2,
		},
		record: &orrerypb.JobRecord{Job: &orrerypb.Job{
			Executor: "shell", Processors: map[string]*orrerypb.Processor{"log": {}},
		}},
	}, map[string][]byte{"token": {1}})
	runs := actortest.OfType[*orrerypb.RunAttempt](env.Taken())
	if len(runs) != 1 {
		t.Fatalf("m1 was sent %v, want one attempt", runs)
	}
	order := runs[0].ProtoReflect()
	elsewhere := []protoreflect.Name{
		"traceparent", "cluster", // the agent adds them on the way
		"lost_before", // only for pods: see TestAnOrderNamesTheLostPodWhoseTurnItTakes
	}
	for fields, i := order.Descriptor().Fields(), 0; i < fields.Len(); i++ {
		if field := fields.Get(i); !order.Has(field) && !slices.Contains(elsewhere, field.Name()) {
			t.Errorf("the order has no %s", field.Name())
		}
	}
	if got := runs[0].GetParents(); len(got) != 1 || !proto.Equal(got[0], parents[0]) {
		t.Errorf("the parents are %v", got)
	}
}

func TestValuesThatDoNotFitEndTheAttemptUnsent(t *testing.T) {
	_, p, m1 := leaderWithMember()
	p.Orders.sendRun(&Attempt{
		id: execution.AttemptID{Execution: 7, N: 1}, fence: 8, member: m1,
		job: &job.Job{Params: job.Params{"customer": {}}}, execution: &orrerypb.ExecutionRecord{},
	}, nil)
	queue := p.Results.queue
	if len(queue) != 1 || queue[0].Result.Reason != string(execution.ReasonParameters) ||
		!strings.Contains(string(queue[0].Result.Output), "customer") {
		t.Fatalf("results to propose: %v", queue)
	}
}
