package actors

import (
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// fleet is the number of jobs for which the goals are stated.
const fleet = 100_000

// filledState holds jobs that are due within an hour from actortest.Epoch on, evenly.
func filledState(b *testing.B) *store.State {
	state, err := store.Open()
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = state.Close() })
	for i := range fleet {
		job := job.Job{
			Name: fmt.Sprintf("team-%d.report-%06d", i%50, i), Executor: "shell",
			Schedule:       fmt.Sprintf("%d %d * * * *", i%60, i/60%60),
			ExecutorConfig: map[string]string{"command": "/usr/local/bin/report"},
		}.WithDefaults(job.ClusterConfig{})
		due := actortest.Epoch.Add(time.Duration(i%3600+1) * time.Second)
		state.Apply(uint64(i+1), 1, &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{{
			AtNs: actortest.Epoch.UnixNano(),
			Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: wire.FromJob(job), NextNs: due.UnixNano()}},
		}}})
	}
	return state
}

// BenchmarkTakeover measures the time from LeadershipGained to the first proposed fire, with 100,000
// jobs. Nothing is cached, and 30 s worth of jobs, more than one page, are due. The goal is 50 ms.
func BenchmarkTakeover(b *testing.B) {
	state := filledState(b)
	for b.Loop() {
		var queue []actortest.Message
		env := func() *actortest.Env {
			e := newFakeEnv("m1")
			e.Sleep(30 * time.Second)
			e.OnSend = func(m actortest.Message) { queue = append(queue, m) }
			return e
		}
		log := &sinkLog{}
		actors := map[string]Actor{
			StoreName:      NewStore(env(), log, state),
			SchedulerName:  NewScheduler(env()),
			DispatcherName: NewDispatcher(env(), log),
		}
		actors[StoreName].Receive(store.LeadershipGained{Term: 2})
		fired := 0
		for len(queue) > 0 && fired == 0 {
			m := queue[0]
			queue = queue[1:]
			if p, ok := m.Msg.(Propose); ok {
				fired = len(p.Command.GetFire().GetItems())
			} else if a := actors[m.To.Actor]; a != nil {
				a.Receive(m.Msg)
			}
		}
		if fired == 0 {
			b.Fatal("nothing was fired")
		}
	}
}
