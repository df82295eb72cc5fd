package agent

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// An older snapshot of an archive arrives with the ids of a later cluster skipped.
func TestEvidenceBeginsWhereTheSnapshotWasTaken(t *testing.T) {
	s, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	job := &orrerypb.Job{Name: "a", Schedule: "@manually", Executor: "shell"}
	run := &orrerypb.Trigger{Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: "a"}}}
	s.Apply(1, 1, &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{
		{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}}},
		{AtNs: 1, Author: &orrerypb.Author{}, Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: job}}},
		{AtNs: 2, Author: &orrerypb.Author{}, Body: &orrerypb.Command_Trigger{Trigger: run}},
	}})
	s.SkipIDs(1 << 40)
	if got := countersOf(s); got.GetLastExecution() != 1 || got.GetLastAudit() != 2 {
		t.Errorf("the counters are %v", got)
	}
}
