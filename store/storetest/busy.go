// Package storetest generates large states for benchmarks. It is not part of any program.
package storetest

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// batch is how many executions one entry fires or ends.
const batch = 1000

// Chained is how many jobs form one chain, starting with chain-000.
const Chained = 100

// Busy returns a state with the given number of jobs and runs per job, one a minute, the last
// just before now; every tenth failed. It also has Chained jobs that never ran.
func Busy(jobs, runs int, now time.Time) (*store.State, error) {
	s, err := store.Open()
	if err != nil {
		return nil, err
	}
	b := busy{state: s, at: now.Add(-time.Duration(runs+1) * time.Minute)}
	b.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	keep := &orrerypb.ClusterConfig{HistoryMaxBytes: 1 << 40} // otherwise a leader would drop most of it
	b.apply(&orrerypb.Command{
		Body: &orrerypb.Command_SetClusterConfig{SetClusterConfig: &orrerypb.SetClusterConfig{Config: keep}},
	})
	for i := range jobs {
		b.put(job(i, runs), b.at.Add(time.Duration(i%60)*time.Second))
	}
	for i := range Chained {
		j := &orrerypb.Job{Name: fmt.Sprintf("chain-%03d", i), Executor: option.ExecutorShell, History: 20}
		if i > 0 {
			j.Needs = []*orrerypb.Need{{Job: fmt.Sprintf("chain-%03d", i-1)}}
		}
		b.put(j, time.Time{})
	}
	for range runs {
		b.at = b.at.Add(time.Minute)
		for {
			due, _ := s.Due(b.at, batch)
			if len(due) == 0 {
				break
			}
			b.run(due)
		}
	}
	return s, nil
}

// job is a definition as users write them.
func job(i, history int) *orrerypb.Job {
	return &orrerypb.Job{
		Name:           fmt.Sprintf("team-%d.report-%06d", i%50, i),
		DisplayName:    fmt.Sprintf("Report %d", i),
		Owner:          fmt.Sprintf("team %d", i%50),
		Schedule:       "0 * * * * *",
		Timezone:       "UTC",
		Tags:           map[string]string{"role": "worker"},
		History:        int64(history),
		Executor:       option.ExecutorShell,
		ExecutorConfig: map[string]string{"command": fmt.Sprintf("/usr/local/bin/report --team %d --format csv", i%50)},
		Retry:          &orrerypb.Retry{InitialNs: 5e9, Factor: 2000, MaxNs: 300e9, Jitter: 100},
	}
}

type busy struct {
	state *store.State
	at    time.Time
}

func (b *busy) apply(c *orrerypb.Command) {
	c.AtNs = wire.Nanos(b.at)
	answers, _ := b.state.Apply(b.state.Index()+1, 1, &orrerypb.Entry{
		NeedsVersion: store.FirstVersion,
		Term:         1,
		Commands:     []*orrerypb.Command{c},
	})
	if answers[0].Code != "" {
		panic("storetest: " + answers[0].Text)
	}
}

func (b *busy) put(j *orrerypb.Job, next time.Time) {
	b.apply(&orrerypb.Command{
		Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: j, NextNs: wire.Nanos(next)}},
	})
}

var written = []byte(strings.Repeat("a line of what the report wrote\n", 8))

// run runs the jobs that are due.
func (b *busy) run(due []store.DueJob) {
	fire := &orrerypb.Fire{}
	for _, d := range due {
		fire.Items = append(fire.Items, &orrerypb.FireItem{
			Uid: d.Record.Uid, Version: d.Record.Version, Members: []*orrerypb.Place{{Member: "m1", Incarnation: 1}},
			Decision: &orrerypb.Decision{
				DueNs:  wire.Nanos(d.Head),
				NextNs: wire.Nanos(d.Head.Add(time.Minute)),
				Fires:  []*orrerypb.FireTime{{DueNs: wire.Nanos(d.Head)}},
			},
		})
	}
	b.apply(&orrerypb.Command{Body: &orrerypb.Command_Fire{Fire: fire}})
	b.finish(len(due))
}

// finish ends the most recently started executions.
func (b *busy) finish(n int) {
	meta, finish := b.state.Meta(), &orrerypb.Finish{}
	for i := range uint64(n) {
		id := meta.LastExecution - i
		result := &orrerypb.Result{
			Succeeded:  id%10 != 0,
			StartedNs:  wire.Nanos(b.at),
			FinishedNs: wire.Nanos(b.at.Add(time.Second)),
			Output:     written,
		}
		finish.Items = append(finish.Items, &orrerypb.FinishItem{
			Attempt: &orrerypb.AttemptRef{Execution: id, N: 1, Fence: meta.LastFence - i},
			Result:  result,
		})
	}
	b.apply(&orrerypb.Command{Body: &orrerypb.Command_Finish{Finish: finish}})
}
