package gateway

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestAJobThatRunsAsTheUserOfAScopeIsNamed(t *testing.T) {
	k := Catalog{Scopes: access.NewScopes([]access.Scope{{Name: "shop", RunAs: []string{"shop"}}})}
	for runAs, want := range map[string]string{"shop": "has no defined scope, so on m1 it runs as shop", "jobs,shop": ""} {
		got := k.Intrusion(&job.Job{Executor: option.ExecutorShell}, []placement.Candidate{{Member: "m1", RunAs: runAs}})
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("run-as %s: got %q, want %q", runAs, got, want)
		}
	}
}
