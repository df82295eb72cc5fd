package plan

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// leftOutWarnings says what follows from the keys that a write leaves out, where a list of changed keys would not: a guard
// stays, or the job gets a default that can make it fail. j has inherited from stored.
func leftOutWarnings(stored, j job.Job, omitted job.Omitted) (all []string) {
	warn := func(applies bool, text string) {
		if applies {
			all = append(all, text)
		}
	}
	warn(omitted&job.OmittedWorkingDays != 0 && j.WorkingDays != schedule.WorkingDates,
		"working_days: is left out, so it stays "+j.WorkingDays.String()+"; write that, or working_days: dates for the default")
	warn(omitted&job.OmittedApproval != 0 && j.Approval.Required,
		"approval: is left out, so it stays; write approval: false to remove it")
	warn(omitted&job.OmittedDisabled != 0 && j.Disabled,
		"disabled: is left out, so the job stays disabled; write disabled: false, or run orrery job enable "+j.Name)
	warn(stored.Approval.Required && !j.Approval.Required, "approval: is removed, so executions now start without one")
	if stored.Executor != j.Executor {
		return all
	}
	was, is := stored.ExecutorConfig, j.ExecutorConfig
	switch j.Executor {
	case option.ExecutorShell:
		warn(was["shell"] == "true" && is["shell"] == option.ShellScript && !option.IsPlain(is["command"]),
			"shell: is left out, so the command now obeys a #! line, or else stops at the first step or pipe that fails; "+
				"write shell: true to keep it in /bin/sh")
	case option.ExecutorHTTP:
		warn(was["method"] == "GET" && is["method"] == "" && is["body"] != "",
			"method: is left out, so the body is now sent with POST; write method: GET to keep that")
	case option.ExecutorKubernetes:
		warn(was["ends_with"] == "first" && is["ends_with"] == "",
			"ends_with: is left out, so all containers must now succeed; write ends_with: first to keep that")
	case option.ExecutorNATS:
		warn(was["mandatory"] == "" && is["mandatory"] == "true",
			"mandatory: the job now fails if its subject has neither a stream nor a subscriber; write mandatory: false to keep that")
	}
	params := j.AllParams()
	for _, name := range check.SortedKeys(stored.AllParams()) {
		warn(stored.AllParams()[name].Slash == job.SlashAllow && params[name].Slash == job.SlashDefault,
			"params."+name+".slash: is left out, so a value with / now fails its execution; write slash: allow to keep that")
	}
	return all
}
