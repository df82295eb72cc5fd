package job

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestWhichEditsKeepTheRules(t *testing.T) {
	file := Job{
		Name:     "pay",
		Schedule: "0 2 LW * *",
		ForDate:  schedule.ForPrevious,
		Days:     schedule.Days{Except: []string{"01-01"}},
		Executor: "shell",
	}
	stored := file.WithDefaults(ClusterConfig{})
	stored.Rules = 6
	for name, c := range map[string]struct {
		edit func(*Job)
		want schedule.Rules
	}{
		"none":         {func(*Job) {}, 6},
		"a holiday":    {func(j *Job) { j.Days.Except = []string{"01-02"} }, 6},
		"a new limit":  {func(j *Job) { j.MaxParallel = 2 }, 6},
		"the schedule": {func(j *Job) { j.Schedule = "0 3 LW * *" }, 0},
		"named rules":  {func(j *Job) { j.Rules = 8 }, 8},
	} {
		job := file
		c.edit(&job)
		if got := InheritedRules(job, slices.Values([]Job{stored}), 0); got != c.want {
			t.Errorf("%s: rules %d, want %d", name, got, c.want)
		}
	}
}
