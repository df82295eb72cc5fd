package store_test

import (
	"bytes"
	"fmt"
	"log"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Create a job and fire its first due time, as a leader would through the log.
func ExampleState_Apply() {
	state, err := store.Open()
	if err != nil {
		log.Fatal(err)
	}
	defer state.Close()

	// The state reads no clock: each command carries its time.
	apply := func(now time.Time, command *orrerypb.Command) {
		const term = 1
		command.AtNs = wire.Nanos(now)
		entry := &orrerypb.Entry{Term: term, Commands: []*orrerypb.Command{command}}
		answers, events := state.Apply(state.Index()+1, term, entry)
		if answers[0].Code != "" {
			fmt.Println("rejected:", answers[0].Code)
		}
		for _, e := range events {
			fmt.Println(e.Kind, e.Job)
		}
	}

	midnight := time.Date(2026, 5, 4, 0, 0, 0, 0, time.UTC)
	job := job.Job{Name: "backup", Schedule: "@daily", Executor: option.ExecutorShell}
	apply(midnight.Add(-time.Hour), &orrerypb.Command{Body: &orrerypb.Command_PutJob{
		PutJob: &orrerypb.PutJob{Job: wire.FromJob(job), NextNs: wire.Nanos(midnight)},
	}})

	due, _ := state.Due(midnight, 10)
	fire := &orrerypb.Fire{}
	for _, j := range due {
		decision := schedule.Decide(j.Schedule, j.Job.MisfirePolicy(state.Config()), j.Head, midnight)
		fire.Items = append(fire.Items, &orrerypb.FireItem{
			Uid: j.Record.Uid, Version: j.Record.Version, Decision: wire.FromDecision(decision),
			Members: []*orrerypb.Place{{Member: "node1", Incarnation: 1}},
		})
	}
	apply(midnight, &orrerypb.Command{Body: &orrerypb.Command_Fire{Fire: fire}})

	// A duplicate is outdated, so the job does not run twice.
	apply(midnight, &orrerypb.Command{Body: &orrerypb.Command_Fire{Fire: fire}})
	// Output:
	// job_put backup
	// decided backup
	// execution_created backup
	// attempt_assigned backup
	// rejected: unavailable
}

// Load a snapshot and list its jobs, without a cluster.
func ExampleState_Restore() {
	state, err := store.Open()
	if err != nil {
		log.Fatal(err)
	}
	defer state.Close()
	if err := state.Restore(snapshotWith("report", "backup")); err != nil {
		log.Fatal(err)
	}

	list := state.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}})
	for _, view := range list.Jobs {
		job := wire.ToJob(view.Record.Job)
		fmt.Println(job.Name, job.Schedule)
	}
	// Output:
	// backup @manually
	// report @manually
}

// snapshotWith returns the snapshot of a state with the named jobs.
func snapshotWith(names ...string) *bytes.Buffer {
	state, err := store.Open()
	if err != nil {
		log.Fatal(err)
	}
	defer state.Close()
	entry := &orrerypb.Entry{Term: 1}
	for _, name := range names {
		job := wire.FromJob(job.Job{Name: name, Schedule: "@manually", Executor: option.ExecutorShell})
		entry.Commands = append(entry.Commands, &orrerypb.Command{
			Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: job}},
		})
	}
	state.Apply(1, 1, entry)

	snapshot := state.Snapshot()
	defer snapshot.Close()
	var out bytes.Buffer
	if _, err := snapshot.WriteTo(&out); err != nil {
		log.Fatal(err)
	}
	return &out
}
