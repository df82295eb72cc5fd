package edits

import (
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// These functions return the newest feature that the write of a job needs, or 0: see [apply.Command].

func putFieldsNeed(put *orrerypb.PutJob) feature.Feature {
	switch j := put.GetJob(); {
	case fansOut(j):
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

// listNeeds returns the newest feature that any write of a list needs.
func listNeeds(of func(*orrerypb.PutJob) feature.Feature) func(*orrerypb.WriteJobs) feature.Feature {
	return func(list *orrerypb.WriteJobs) (needs feature.Feature) {
		for _, put := range list.GetPuts() {
			needs = max(needs, of(put))
		}
		return needs
	}
}

// putRulesNeed is for the rules that a job names, and for the keys that a leader of 1.1.0 would pass on unread.
func putRulesNeed(put *orrerypb.PutJob) feature.Feature {
	j := put.GetJob()
	if j.GetApproval() != nil {
		return feature.Approvals
	}
	if len(j.GetCanary()) > 0 || j.GetStopAfterPercent() != 0 || j.GetMemberOf() != "" {
		return feature.ItemRows
	}
	chooses := j.GetFormerRules() != 0 || j.GetResourceQueue() != 0
	for _, params := range []map[string]*orrerypb.Param{j.GetParams(), j.GetEach().GetParams()} {
		for _, p := range params {
			chooses = chooses || p.GetSlash() != 0
		}
	}
	if chooses {
		return feature.Rules
	}
	return min(feature.Of(j.GetRules()), feature.Rules) // validation refuses a later number
}

// putTextsNeed is for what earlier releases accept as mere text: a template, a working day, the name of an executor.
func putTextsNeed(put *orrerypb.PutJob) feature.Feature { return TextsNeed(put.GetJob()) }

func TextsNeed(j *orrerypb.Job) feature.Feature {
	if j == nil {
		return 0
	}
	switch schedule := strings.ToUpper(j.Schedule); {
	case jobs.NamesLink(wire.ToWebhook(j.GetNotify().GetBefore())), jobs.NamesLink(wire.ToWebhook(j.GetNotify().GetAfter())):
		return feature.Approvals
	case orrery.Job{Executor: j.Executor, ExecutorConfig: j.ExecutorConfig, Legacy: j.Legacy}.HasArguments():
		return feature.Arguments
	case wire.ToWebhook(j.GetNotify().GetBefore()).NamesOrigin(),
		wire.ToWebhook(j.GetNotify().GetAfter()).NamesOrigin():
		return feature.NoticeOrigin
	case j.Executor == orrery.ExecutorElsewhere:
		return feature.Pings
	case strings.Contains(schedule, "W#"), strings.Contains(schedule, "LW-"):
		return feature.Dates
	case orrery.Job{ExecutorConfig: j.ExecutorConfig}.TakesParams():
		return feature.Values
	}
	return 0
}

// usesDates reports whether a job has keys that a leader before version 6 would ignore.
func usesDates(j *orrerypb.Job) bool {
	return j.GetDays() != nil || j.GetForDate() != 0 || len(j.GetWaitFor()) > 0 || j.GetFinishBy() != ""
}

// usesValues is like usesDates, for parameters and what builds on them.
func usesValues(j *orrerypb.Job) bool {
	return len(j.GetParams())+len(j.GetTriggers())+len(j.GetUses()) > 0 || j.GetPauseAfter() != 0
}

// fansOut reports whether a job has keys that a leader before version 7 would ignore.
func fansOut(j *orrerypb.Job) bool {
	return j.GetEach() != nil || j.GetParallel() != 0 || j.GetStopAfter() != 0
}
