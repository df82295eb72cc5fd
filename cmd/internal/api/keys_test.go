package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

var optionTexts = rapid.OneOf(texts, rapid.SampledFrom([]string{
	"true", "false", "1", "auto", "/bin/bash", "A=b,C=d", "A=1\nB=x,y", `{"A":"b"}`, `["Accept: a"]`, "ls | wc",
}))

// withAnyExecutor draws an executor, and options that it may not even have: earlier releases stored any.
func withAnyExecutor(t *rapid.T, j job.Job) job.Job {
	j.Executor = option.ExecutorShell
	if rapid.Bool().Draw(t, "another executor") {
		j.Executor = rapid.SampledFrom(append(api.ExecutorKeys(), "a plugin")).Draw(t, "executor")
	}
	if set, known := option.OfExecutor(j.Executor); known {
		for _, o := range set.Options {
			if o.Required || rapid.Bool().Draw(t, "has "+o.Name) {
				j.ExecutorConfig[o.Name] = optionTexts.Draw(t, o.Name)
			}
		}
	}
	return j
}

func TestReadingTheShownKeysGivesTheSameJob(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shown := api.FromDomain(withAnyExecutor(t, anyJob(t)))
		shown.Compat = rapid.SampledFrom([]string{"", "none", "dkron"}).Draw(t, "compat")
		if shown.Needs == nil && rapid.Bool().Draw(t, "child, perhaps with an ignored schedule") {
			shown.ParentJob = "parent"
		}
		want, _ := shown.ToDomain(job.ClusterConfig{})
		for isYAML, marshal := range map[bool]func(any) ([]byte, error){true: yaml.Marshal, false: json.Marshal} {
			text, err := marshal(shown.AsWritten())
			if err != nil {
				t.Fatal(err)
			}
			read, err := definition.DecodeJob(text, isYAML)
			if err != nil || read.Errors != nil || read.Unknown != nil {
				t.Fatalf("%v, %+v of\n%s", err, read, text)
			}
			got, _ := read.Job.ToDomain(job.ClusterConfig{})
			if diff := cmp.Diff(want, got, sameJob); diff != "" || got.Name == "" {
				t.Fatalf("(- want, + got):\n%s\nof\n%s", diff, text)
			}
		}
	})
}

func TestTheQuotaOfExecutions(t *testing.T) {
	written := api.Named{Scope: "shop", Quotas: map[string]api.Amount{"executions": "4"}}
	scope, err := written.ToScope()
	if err != nil || scope.Quotas[access.QuotaRuns] != 4 {
		t.Fatalf("got %v, %v", scope.Quotas, err)
	}
	for keys, want := range map[api.Keys]string{api.KeysOrrery: "map[executions:4]", api.KeysDkron: "map[runs:4]"} {
		if got := fmt.Sprint(keys.Named(api.FromScope(scope)).Quotas); got != want {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
	written.Quotas["runs"] = "5"
	if _, err := written.ToScope(); !strings.Contains(fmt.Sprint(err), "executions and runs disagree") {
		t.Errorf("with both spellings: %v", err)
	}
}
