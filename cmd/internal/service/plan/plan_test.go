package plan

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// racks is a member without a state that knows two members.
type racks struct{}

func (racks) Self() gateway.Self         { return gateway.Self{} }
func (racks) Leader() string             { return "db1" }
func (racks) Standing() gateway.Standing { return gateway.Standing{Leader: "db1", CaughtUp: true} }

func (racks) Members() []api.Member {
	return []api.Member{
		{Name: "db1", Status: api.MemberAlive, Tags: map[string]string{"rack": "07"}, Executors: []string{"shell"}},
		{Name: "db2", Status: api.MemberFailed, Tags: map[string]string{"rack": "8"}, Executors: []string{"shell"}},
	}
}

func (racks) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{}, nil
}

func clientOf(ctx context.Context) *gateway.Client {
	return gateway.New(racks{}, gateway.Options{}).AsMember(ctx)
}

func onRack(rack string) job.Job {
	return job.Job{Name: "backup", Executor: "shell", Tags: map[string]string{"rack": rack}}
}

func TestUnmatchedTags(t *testing.T) {
	for name, test := range map[string]struct {
		job  job.Job
		want string
	}{
		"no tags":                  {job.Job{Name: "any", Executor: "shell"}, ""},
		"they match":               {onRack("07"), ""},
		"no alive member has them": {onRack("8"), "no matching member answers: db2"},
		"no member has them":       {onRack("9"), "no member has rack=9; db1 has rack=07"},
		// Reported elsewhere.
		"only the executor is missing": {
			job.Job{Name: "x", Executor: "kafka", Tags: map[string]string{"rack": "07"}}, "",
		},
	} {
		if got := shortfall(rosterOf(clientOf(t.Context())), test.job, job.ClusterConfig{}); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

func TestAnyCounterIsATally(t *testing.T) {
	some := api.Time{Time: time.Unix(1, 0)}
	for _, j := range []api.Job{{SuccessCount: 1}, {ErrorCount: 1}, {LastSuccess: some}, {LastError: some}} {
		got := tallyOf(&j)
		want := &orrerypb.Tally{
			Successes:     j.SuccessCount,
			Errors:        j.ErrorCount,
			LastSuccessNs: wire.Nanos(j.LastSuccess.Time),
			LastErrorNs:   wire.Nanos(j.LastError.Time),
		}
		if !proto.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
	if got := tallyOf(&api.Job{}); got != nil {
		t.Errorf("of nothing: %v", got)
	}
}

// Errors beyond the limit are counted, not listed.
func TestManyMistakesAreCounted(t *testing.T) {
	for n, want := range map[int]string{1: "x", maxListedErrors + 1: "x", maxListedErrors + 2: "and 2 more"} {
		text := strings.Split(joinErrors(slices.Repeat([]error{errors.New("x")}, n)), "\n")
		if len(text) != min(n, maxListedErrors+1) || text[len(text)-1] != want {
			t.Errorf("%d mistakes are %d lines, the last is %s, want %s", n, len(text), text[len(text)-1], want)
		}
	}
}

// For an existing job, @every counts from its creation in a plan too.
func TestAPlanCountsFromTheCreation(t *testing.T) {
	now := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	l := List{
		now:      now,
		next:     1,
		existing: map[string]*existingJob{"old": {createdNs: now.Add(-10 * time.Minute).UnixNano()}},
	}
	for name, want := range map[string]time.Duration{"old": 50 * time.Minute, "new": time.Hour} {
		_, next := l.schedule(job.Job{Name: name, Schedule: "@every 1h"})
		if len(next) != 1 || !next[0].Due.Equal(now.Add(want)) {
			t.Errorf("%s is next due at %v, want in %s", name, next, want)
		}
	}
}

func TestDisconnectStopsReadingAList(t *testing.T) {
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	l := List{client: clientOf(ctx)}
	const job = `,"schedule":"@daily","command":"true"}`
	_, _, err := definition.DecodeJobs(
		[]byte(`[{"name":"a"`+job+`,{"name":"b"`+job+`]`),
		func(read *definition.Definition) error {
			defer disconnect()
			return l.add(read)
		},
	)
	if !errors.Is(l.listError(err), gateway.ErrClientGone) || len(l.wanted.byName) != 1 {
		t.Errorf("%d jobs were read: %v", len(l.wanted.byName), err)
	}
}

// Decoding a megabyte allocates a bounded amount, whatever it contains.
func TestAllocationsOfLists(t *testing.T) {
	var names strings.Builder
	for i := range 60_000 {
		fmt.Fprintf(&names, `"nam%d":1,`, i)
	}
	for name, list := range map[string]string{
		"nothing":       "[{}" + strings.Repeat(",{}", 300_000) + "]",
		"unknown names": "[{" + names.String() + `"name":"a"}]`,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		l := List{client: clientOf(t.Context())}
		_, _, err := definition.DecodeJobs([]byte(list), l.add)
		if len(l.invalid) == 0 {
			t.Errorf("%s: nothing is wrong: %v", name, err)
		}
		runtime.ReadMemStats(&after)
		if after.TotalAlloc-before.TotalAlloc > 50<<20 {
			t.Errorf("%s: it took %d MB", name, (after.TotalAlloc-before.TotalAlloc)>>20)
		}
	}
}
