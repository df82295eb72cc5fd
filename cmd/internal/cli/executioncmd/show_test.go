package executioncmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestAnItemIsShownWithItsPositionInTheList(t *testing.T) {
	repaired := []api.Execution{{ID: "42.0", Item: "acme", Index: new(3), State: "running"}}
	if got := fmt.Sprint(itemTable(repaired)); !strings.Contains(got, "#3") {
		t.Errorf("no #3 in %s", got)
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
