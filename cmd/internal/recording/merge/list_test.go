package merge

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Jobs that were written at once are told like others.
func TestAListOfJobsIsTold(t *testing.T) {
	w := &writer{history: &promise.History{Opening: &promise.Opening{}}, s: &scenario.Scenario{}, jobs: map[string]bool{"old": true}, seen: map[string]*behavior{}}
	list := &orrerypb.WriteJobs{
		Puts:    []*orrerypb.PutJob{{Job: &orrerypb.Job{Name: "a", Schedule: "@hourly"}}, {Job: &orrerypb.Job{Name: "b", Schedule: "@hourly"}}},
		Deletes: []*orrerypb.DeleteJob{{Name: "old"}},
	}
	w.commit(&promise.Commit{
		At: time.Hour, Answers: []*orrerypb.Answer{{Changed: true}},
		Entry: &orrerypb.Entry{Commands: []*orrerypb.Command{{Body: &orrerypb.Command_WriteJobs{WriteJobs: list}}}},
	})
	var told string
	for _, s := range w.s.Steps {
		told += string(s.Verb) + " " + s.Job + "\n"
	}
	if want := "put a\nput b\ndelete old\n"; told != want {
		t.Errorf("told %q, want %q", told, want)
	}
}
