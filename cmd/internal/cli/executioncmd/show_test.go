package executioncmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestPeopleSeeThePositionOfAnItemAndScriptsItsID(t *testing.T) {
	repaired := []api.Execution{{ID: "42.0", Item: "acme", Index: new(3), State: "running"}}
	for forPeople, want := range map[bool]string{true: "#3", false: "42.0"} {
		if got := fmt.Sprint(itemTable(repaired, forPeople)); !strings.Contains(got, want) {
			t.Errorf("want %s in %s", want, got)
		}
	}
}

func TestAQuestionShowsTheArgumentsThatTheJobHides(t *testing.T) {
	job := job.Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "pay ACME-4711"}}
	x := api.Execution{Approval: &api.Approval{ExecutorConfig: job.ExecutorConfig}}
	versions := []api.Version{{Job: api.FromDomain(job.ForReaders())}}
	if got := fmt.Sprintf("%s", definitionOf(x, versions)); !strings.Contains(got, "pay ACME-4711") {
		t.Error(got)
	}
}
