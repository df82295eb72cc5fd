package job

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Unset fields get Dkron's defaults, whether the job or the cluster sets compat.
func TestDefaultsAsInDkron(t *testing.T) {
	for name, c := range map[string]struct {
		job  Job
		want map[string]string
	}{
		"a command": {
			Job{Executor: option.ExecutorShell, ExecutorConfig: map[string]string{"command": "echo a; echo b"}},
			map[string]string{"command": "echo a", "shell": "false", "keep_children": "true"},
		},
		"not a boolean in Dkron": {
			Job{Executor: option.ExecutorShell, ExecutorConfig: map[string]string{"command": `a "\t"`, "shell": "yes"}},
			map[string]string{"command": "a '\t'", "shell": "false", "keep_children": "true"},
		},
		"a command for a shell": {
			Job{
				Executor:       option.ExecutorShell,
				ExecutorConfig: map[string]string{"command": "echo a; echo b", "shell": "1", "keep_children": "false"},
			},
			map[string]string{"command": "echo a; echo b", "shell": "1", "keep_children": "false"},
		},
		"quotes in variables": {
			Job{
				Executor:       option.ExecutorShell,
				ExecutorConfig: map[string]string{"command": "env", "env": `A="a b",B=it's,C='c'`},
			},
			map[string]string{
				"command":       "env",
				"env":           `{"A":"\"a b\"","B":"it's","C":"'c'"}`,
				"shell":         "false",
				"keep_children": "true",
			},
		},
		"any answer is a success": {
			Job{Executor: option.ExecutorHTTP, ExecutorConfig: map[string]string{"url": "http://a", "expectCode": ""}},
			map[string]string{"url": "http://a", "expectCode": "100-599", "redirectPost": "true"},
		},
		"but not if it says which": {
			Job{
				Executor:       option.ExecutorHTTP,
				ExecutorConfig: map[string]string{"url": "http://a", "expectCode": "200"},
			},
			map[string]string{"url": "http://a", "expectCode": "200", "redirectPost": "true"},
		},
		"another executor": {
			Job{Executor: "kafka", ExecutorConfig: map[string]string{"topic": "a"}}, map[string]string{"topic": "a"},
		},
	} {
		written := maps.Clone(c.job.ExecutorConfig)
		own, dkron := c.job, c.job
		own.Compat = schedule.CompatNone
		dkron.Compat = schedule.CompatDkron
		for how, j := range map[string]Job{
			"the job's":     dkron.WithDefaults(ClusterConfig{}),
			"the cluster's": c.job.WithDefaults(ClusterConfig{Compat: schedule.CompatDkron}),
			"twice":         dkron.WithDefaults(ClusterConfig{}).WithDefaults(ClusterConfig{}),
		} {
			if !maps.Equal(j.ExecutorConfig, c.want) {
				t.Errorf("%s, %s: %q, want %q", name, how, j.ExecutorConfig, c.want)
			}
			if j.Retry.Node != RetrySame || j.History != 100 {
				t.Errorf("%s, %s: retries on %v, history %d", name, how, j.Retry.Node, j.History)
			}
		}
		j := own.WithDefaults(ClusterConfig{Compat: schedule.CompatDkron})
		if !maps.Equal(j.ExecutorConfig, written) || j.Retry.Node != RetryAny {
			t.Errorf("%s, by our rules in a cluster with Dkron's: %q, retries on %v",
				name, j.ExecutorConfig, j.Retry.Node)
		}
	}
}

func TestSchedulesAsInDkron(t *testing.T) {
	berlin := ClusterConfig{Zone: "Europe/Berlin"}
	for name, c := range map[string]struct {
		job          Job
		after        string
		dkron, other string // the next due time
	}{
		"an invoice on the day that Dkron draws": {
			Job{Name: "invoice", Schedule: "0 0 6 ~ * *"},
			"2027-03-01T00:00:00Z",
			"2027-03-22T05:00:00Z",
			"2027-03-12T05:00:00Z",
		},
		"every 15 minutes from that one on": {
			Job{Name: "invoice", Schedule: "0 ~/15 * * * *"},
			"2027-03-01T00:00:00Z",
			"2027-03-01T00:29:00Z",
			"2027-03-01T00:07:00Z",
		},
		"a descriptor ignores the job's zone": {
			Job{Name: "a", Schedule: "@daily", Timezone: "Asia/Tokyo"},
			"2027-03-01T00:00:00Z",
			"2027-03-01T23:00:00Z",
			"2027-03-01T15:00:00Z",
		},
		"fields do not": {
			Job{Name: "a", Schedule: "0 0 0 * * *", Timezone: "Asia/Tokyo"},
			"2027-03-01T00:00:00Z",
			"2027-03-01T15:00:00Z",
			"2027-03-01T15:00:00Z",
		},
		"a time that the clock skips": {
			Job{Name: "a", Schedule: "0 30 2 * * *"},
			"2027-03-27T12:00:00Z",
			"2027-03-29T00:30:00Z",
			"2027-03-28T01:00:00Z",
		},
		"a time that it repeats": {
			Job{Name: "a", Schedule: "0 30 2 * * *"},
			"2027-10-31T00:30:00Z",
			"2027-10-31T01:30:00Z",
			"2027-11-01T01:30:00Z",
		},
	} {
		after, err := time.Parse(time.RFC3339, c.after)
		if err != nil {
			t.Fatal(err)
		}
		for compat, want := range map[schedule.Compat]string{
			schedule.CompatDkron: c.dkron,
			schedule.CompatNone:  c.other,
		} {
			c.job.Compat = compat
			s, err := schedule.Parse(c.job.ScheduleSpec(berlin, after))
			if err != nil {
				t.Errorf("%s: %v", name, err)
				continue
			}
			if next := s.Next(after).Format(time.RFC3339); next != want {
				t.Errorf("%s: compat %v is next due at %s, want %s", name, compat, next, want)
			}
		}
	}
	for _, j := range []Job{
		{Name: "a", Schedule: "? ? 3 * * *"},
		{Name: "a", Schedule: "TZ=Asia/Tokyo 0 0 3 * * *", Timezone: "Europe/Berlin"}, // the prefix wins
	} {
		if _, err := schedule.Parse(j.ScheduleSpec(ClusterConfig{}, time.Time{})); err == nil {
			t.Errorf("%s is accepted", j.Schedule)
		}
		_, err := schedule.Parse(j.ScheduleSpec(ClusterConfig{Compat: schedule.CompatDkron}, time.Time{}))
		if err != nil {
			t.Error(err)
		}
	}
}

// Options that Dkron ignores are ignored with a warning.
func TestOptionsThatDkronIgnores(t *testing.T) {
	j := Job{
		Executor:       option.ExecutorShell,
		ExecutorConfig: map[string]string{"command": "a", "colour": "red", "shell": "perhaps"},
	}
	if j.CheckOptions() == nil {
		t.Error("accepted without compat")
	}
	j.Compat = schedule.CompatDkron
	if err := j.CheckOptions(); err != nil {
		t.Error(err)
	}
	want := []string{
		`executor_config: "colour" is ignored, as in Dkron: shell has no such option or value`,
		`executor_config: "shell" is ignored, as in Dkron: shell has no such option or value`,
	}
	if got := j.OptionWarnings(); !slices.Equal(got[:min(2, len(got))], want) {
		t.Errorf("warnings %q, want %q", got, want)
	}
	j.ExecutorConfig["timeout"] = "soon"
	if j.CheckOptions() == nil {
		t.Error("accepted a value that Dkron refuses")
	}
}

// A command with shell syntax runs without a shell in Dkron, and the warning says so.
func TestDkronCommandWithShellSyntaxWarns(t *testing.T) {
	j := Job{
		Name:           "a",
		Schedule:       "@manually",
		Executor:       option.ExecutorShell,
		ExecutorConfig: map[string]string{"command": "echo a; echo b"},
	}
	want := []string{
		"executor_config: command: contains ; but runs without a shell, as in Dkron; write shell: true to use one",
	}
	if got := j.Warnings(ClusterConfig{Compat: schedule.CompatDkron}, time.Now()); !slices.Equal(got, want) {
		t.Errorf("warnings %q, want %q", got, want)
	}
	j.ExecutorConfig["shell"] = "true"
	if got := j.Warnings(ClusterConfig{Compat: schedule.CompatDkron}, time.Now()); len(got) != 0 {
		t.Errorf("warnings %q with a shell", got)
	}
}
