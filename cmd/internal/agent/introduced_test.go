package agent

import (
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/telemetry"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// starts is a Supervisor that records the last start.
type starts struct {
	actors.Supervisor
	run *orrerypb.RunAttempt
}

func (s *starts) Start(p actors.StartProcess) { s.run = p.Run }

// Attempts carry their cluster's id on every member, without changing the actors' copy.
func TestAttemptsNameTheirCluster(t *testing.T) {
	m := &member{name: "m1", file: &memberFile{state: memberState{Cluster: "c1"}}, telemetry: telemetry.New(telemetry.Config{})}
	run := &orrerypb.RunAttempt{Job: "a"}
	if sent, is := m.traced(run).(*orrerypb.RunAttempt); !is || sent.Cluster != "c1" || sent.Job != "a" || run.Cluster != "" {
		t.Errorf("to another member: %v, of %v", sent, run)
	}
	m.leader.update(1, "m1")
	here := &starts{}
	tracingSupervisor{here, m}.Start(actors.StartProcess{Run: run})
	if here.run.GetCluster() != "c1" || run.Cluster != "" {
		t.Errorf("here: %v, of %v", here.run, run)
	}
}
