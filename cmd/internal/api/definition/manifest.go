package definition

import "github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"

const importCronJob = "found a CronJob of Kubernetes: convert it with `orrery job import kubernetes FILE`"

// hasCronJob reports whether a value is a CronJob of Kubernetes, or a List with one. With the key name it is a job.
func hasCronJob(v *yaml.Value) bool {
	kind := child(v, "kind")
	if kind == nil || child(v, "name") != nil {
		return false
	}
	if items := child(v, "items"); items != nil {
		for _, item := range items.Items() {
			if hasCronJob(item) {
				return true
			}
		}
	}
	return kind.Text == "CronJob" || kind.Text == "CronJobList"
}
