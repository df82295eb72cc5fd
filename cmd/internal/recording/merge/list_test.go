package merge

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Jobs from a bulk write appear in the scenario like any others.
func TestBulkWritesBecomeSteps(t *testing.T) {
	w := &writer{
		history: &promise.History{Opening: &promise.Opening{}},
		s:       &scenario.Scenario{},
		jobs:    map[string]bool{"old": true},
		seen:    map[string]*behavior{},
	}
	list := &orrerypb.WriteJobs{
		Puts: []*orrerypb.PutJob{
			{Job: &orrerypb.Job{Name: "a", Schedule: "@hourly"}},
			{Job: &orrerypb.Job{Name: "b", Schedule: "@hourly"}},
		},
		Deletes: []*orrerypb.DeleteJob{{Name: "old"}},
	}
	w.commit(&promise.Commit{
		At: time.Hour, Answers: []*orrerypb.Answer{{Changed: true}},
		Entry: &orrerypb.Entry{Commands: []*orrerypb.Command{{Body: &orrerypb.Command_WriteJobs{WriteJobs: list}}}},
	})
	var got string
	for _, s := range w.s.Steps {
		got += string(s.Verb) + " " + s.Job + "\n"
	}
	if want := "put a\nput b\ndelete old\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
