package api_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestAValueThatCountsAsAbsentGivesAWarning(t *testing.T) {
	const dkron = `"command":"true","compat":"dkron"`
	for _, test := range []struct{ fields, want string }{
		{dkron + `,"targets":"one"`, "targets: one is ignored"},
		{dkron + `,"retry":{"max":1,"node":"any"}`, "retry.node: any is ignored"},
		{dkron + `,"dst":{"gap":"shift"}`, "dst: is ignored"},
		{`"executor":"elsewhere","misfire":"once"`, "misfire: once is ignored"},
		{dkron, ""},
		{dkron + `,"targets":"one","tags":{"a":"b:1"},"dst":{"gap":"shift","repeat":"last"}`, ""},
		{`"command":"true","targets":"one","retry":{"max":1,"node":"any"},"dst":{"gap":"shift"},"misfire":"once"`, ""},
	} {
		j := api.Job{Name: "a", Schedule: "0 0 12 * * *"}
		if err := json.Unmarshal([]byte("{"+test.fields+"}"), &j); err != nil {
			t.Fatal(err)
		}
		w, err := j.ToDomain(job.ClusterConfig{})
		got := strings.Join(j.Warnings(w, job.ClusterConfig{}, time.Unix(1.8e9, 0)), "\n")
		if err != nil || !strings.Contains(got, test.want) || (test.want == "" && got != "") {
			t.Errorf("%s: %q, want %q; %v", test.fields, got, test.want, err)
		}
	}
}
