package job

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestTheKeysOfAPipelineGetAdvice(t *testing.T) {
	for want, edit := range map[string]func(*Job){
		"<nil> []": func(j *Job) {
			j.Params = Params{"file": {}}
			j.ExecutorConfig["command"] = "cat $file"
		},
		"write parallel: 4":                   func(j *Job) { j.MaxParallel = 4 },
		"reads the parameter extract":         func(j *Job) { j.Params = Params{"extract": {}} },
		"only followed with on: success":      func(j *Job) { j.Needs[0].On = NeedFailure },
		`"other": expected a job in needs`:    func(j *Job) { j.MemberOf = "other" },
		"a canary needs a last step":          func(j *Job) { j.Canary = []Parallel{{N: 1}} },
		"101%: expected a percentage from 1%": func(j *Job) { j.StopAfterPercent = 101 },
		"set parallel too":                    func(j *Job) { j.StopAfterPercent = 10 },
		"approval.role":                       func(j *Job) { j.Approval = Approval{Required: true, Role: 9} },
	} {
		j := Job{
			Name: "load", Needs: []Need{{Job: "extract"}}, Each: Each{Name: "tenant", From: "extract"},
			Executor: "shell", ExecutorConfig: map[string]string{"command": "./load.sh"},
		}
		edit(&j)
		got := fmt.Sprint(j.Validate(ClusterConfig{}), j.Warnings(ClusterConfig{}, time.Unix(1e9, 0)))
		if !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
