package job_test

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Lint a job without a cluster, for example in CI.
func ExampleJob_Problems() {
	j := job.Job{
		Name:           "backup",
		Schedule:       "@daily",
		Timezone:       "Europe/Berln",
		Executor:       option.ExecutorShell,
		ExecutorConfig: map[string]string{"cmd": "backup.sh"},
	}
	for _, err := range append(j.Problems(job.ClusterConfig{}), j.OptionProblems()...) {
		fmt.Println(err)
	}
	// Output:
	// timezone: unknown time zone "Europe/Berln": expected an IANA name such as Europe/Berlin
	// executor_config: "cmd": shell has no such option; did you mean command?
}

func ExampleJob_Redacted() {
	j := job.Job{ExecutorConfig: map[string]string{"command": "pg_dump postgres://app:hunter2@db/shop"}}
	fmt.Println(j.Redacted().ExecutorConfig["command"])
	// Output:
	// pg_dump postgres://[redacted]@db/shop
}
