package edits

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// During a rolling upgrade, a job must not use a feature that some servers lack. The functions in this file find the
// newest feature that a write uses, or 0 if it uses none. [apply.Command] explains the three ways of using one: Fields,
// Texts and PassedOn.

// featureOfFields returns the newest feature that introduced a field which the write sets.
func featureOfFields(put *orrerypb.PutJob) feature.Feature {
	switch j := put.GetJob(); {
	case usesFanOut(j):
		return feature.FanOut
	case j.GetCompat() != 0:
		return feature.Compat
	case usesDates(j):
		return feature.Dates
	case usesValues(j):
		return feature.Values
	case j.GetHistory() < 0:
		return feature.NoHistory
	case len(put.GetSecrets()) > 0:
		return feature.Secrets
	case put.GetTally() != nil:
		return feature.Tally
	}
	return 0
}

// featureOfPassedOn returns the newest feature among the fields that a leader of an earlier release would copy into the
// log without understanding them. These fields include the number of the job's rules.
func featureOfPassedOn(put *orrerypb.PutJob) feature.Feature {
	j := put.GetJob()
	if j.GetNotify().GetOutput() {
		return feature.OutputMail
	}
	for _, need := range slices.Concat(j.GetNeeds(), j.GetWaitFor()) {
		if need.GetOn() == uint32(job.NeedFailureOrLoss) {
			return feature.FailureOrLoss
		}
	}
	if j.GetNotify().GetAlertAfterFailures() != 0 || j.GetNotify().GetAlertAfterNs() != 0 {
		return feature.DelayedAlerts
	}
	if j.GetLatestOnly() {
		return feature.Work
	}
	if j.GetApproval() != nil {
		return feature.Approvals
	}
	if len(j.GetCanary()) > 0 || j.GetStopAfterPercent() != 0 || j.GetMemberOf() != "" {
		return feature.ItemRows
	}
	choosesRules := j.GetFormerRules() != 0 || j.GetResourceQueue() != 0
	for _, params := range []map[string]*orrerypb.Param{j.GetParams(), j.GetEach().GetParams()} {
		for _, p := range params {
			choosesRules = choosesRules || p.GetSlash() != 0
		}
	}
	if choosesRules {
		return feature.Rules
	}
	return min(feature.Of(j.GetRules()), feature.Rules) // validation refuses rules with a higher number
}

// featureOfPutTexts returns [FeatureOfTexts] for the job that a command writes.
func featureOfPutTexts(put *orrerypb.PutJob) feature.Feature { return FeatureOfTexts(put.GetJob()) }

// FeatureOfTexts returns the newest feature that gives a meaning to a text in a job, such as a variable in a template,
// a working day in the schedule or the name of an executor. Earlier releases accept such a text without giving it that
// meaning. The result is 0 if the job has no such text, or is nil.
func FeatureOfTexts(j *orrerypb.Job) feature.Feature {
	if j == nil {
		return 0
	}
	switch schedule := strings.ToUpper(j.Schedule); {
	case job.NamesLink(wire.ToWebhook(j.GetNotify().GetBefore())),
		job.NamesLink(wire.ToWebhook(j.GetNotify().GetAfter())):
		return feature.Approvals
	case job.Job{Executor: j.Executor, ExecutorConfig: j.ExecutorConfig, Legacy: j.Legacy}.HasArguments():
		return feature.Arguments
	case wire.ToWebhook(j.GetNotify().GetBefore()).NamesOrigin(),
		wire.ToWebhook(j.GetNotify().GetAfter()).NamesOrigin():
		return feature.NoticeOrigin
	case j.Executor == option.ExecutorElsewhere:
		return feature.Pings
	case strings.Contains(schedule, "W#"), strings.Contains(schedule, "LW-"):
		return feature.Dates
	case job.Job{ExecutorConfig: j.ExecutorConfig}.TakesParams():
		return feature.Values
	}
	return 0
}

// newestInList turns a function that finds the feature of one write into a function that finds the newest feature of
// all writes in a list.
func newestInList(of func(*orrerypb.PutJob) feature.Feature) func(*orrerypb.WriteJobs) feature.Feature {
	return func(list *orrerypb.WriteJobs) (needs feature.Feature) {
		for _, put := range list.GetPuts() {
			needs = max(needs, of(put))
		}
		return needs
	}
}

// usesDates reports whether a job sets a key of [feature.Dates], which a leader without that feature would ignore.
func usesDates(j *orrerypb.Job) bool {
	return j.GetDays() != nil || j.GetForDate() != 0 || len(j.GetWaitFor()) > 0 || j.GetFinishBy() != ""
}

// usesValues reports whether a job sets a key of [feature.Values]: params, triggers, uses or pause_after.
func usesValues(j *orrerypb.Job) bool {
	return len(j.GetParams())+len(j.GetTriggers())+len(j.GetUses()) > 0 || j.GetPauseAfter() != 0
}

// usesFanOut reports whether a job sets a key of [feature.FanOut]: each, parallel or stop_after.
func usesFanOut(j *orrerypb.Job) bool {
	return j.GetEach() != nil || j.GetParallel() != 0 || j.GetStopAfter() != 0
}
