package api

import (
	"testing"

	"github.com/orrery-scheduler/orrery"
)

func TestWhichEditsKeepTheRules(t *testing.T) {
	file := orrery.Job{
		Name:     "pay",
		Schedule: "0 2 LW * *",
		ForDate:  orrery.ForPrevious,
		Days:     orrery.Days{Except: []string{"01-01"}},
		Executor: "shell",
	}
	stored := file.WithDefaults(orrery.ClusterConfig{})
	stored.Rules = 6
	stored.History = 0
	for name, c := range map[string]struct {
		edit func(*orrery.Job)
		want orrery.Rules
	}{
		"none":         {func(*orrery.Job) {}, 6},
		"disabled":     {func(j *orrery.Job) { j.Disabled = true }, 6},
		"a scope":      {func(j *orrery.Job) { SetScope(j, "shop", true) }, 6},
		"the schedule": {func(j *orrery.Job) { j.Schedule = "0 3 LW * *" }, 0},
		"named rules":  {func(j *orrery.Job) { j.Rules = 8 }, 8},
	} {
		job := file
		c.edit(&job)
		if got := WithKeptRules(job, stored, orrery.ClusterConfig{}).Rules; got != c.want {
			t.Errorf("%s: rules %d, want %d", name, got, c.want)
		}
	}
}
