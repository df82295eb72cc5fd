package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// wording has the words for a kind.
type wording struct {
	cause   string // if nothing more is known
	problem string // after the job's name
	more    string // after a number
}

var wordings = map[attention.Kind]wording{
	attention.Late: {"its finish_by cannot be met", "is late", "more jobs are late"},
	attention.Paused: {
		"it has failed pause_after times in a row",
		"was paused by its failures",
		"more jobs were paused by their failures",
	},
	attention.Held: {"they may have run", "has bookings that a restore holds",
		"more jobs have held bookings"},
	attention.Stuck:  {"its execution does not end", "is stuck", "more jobs are stuck"},
	attention.Failed: {"no details are available", "failed", "more jobs failed"},
	attention.Missed: {"it did not start in time", "missed a run", "more jobs missed a run"},
	attention.Unplaced: {
		"no matching member was available", "did not run at its last due time", "more jobs found no member",
	},
	attention.Stranded: {"a job before it has failed", "is stranded", "more jobs are stranded"},
	attention.Disabled: {"a job in the chain is disabled", "is in an interrupted chain",
		"more jobs are in interrupted chains"},
	attention.Waiting: {"it has not started", "has waited too long", "more jobs have waited too long"},
	attention.Approval: {"nobody has approved or rejected it", "waits for an approval",
		"more jobs wait for an approval"},
	attention.Secret: {"a secret that it refers to is not set", "lacks a secret", "more jobs lack secrets"},
	attention.Trigger: {
		"it does not work", "has a trigger that does not work", "more jobs have triggers that do not work",
	},
	attention.Notification: {
		"a receiver does not accept it",
		"has a notification that was not delivered",
		"more jobs have notifications that were not delivered",
	},
}

// maxStranded is how many stranded jobs an entry names. Each also has its own entry in the full list.
const maxStranded = 20

// describe words a concern. With details, it reads the job and the execution.
func (s *survey) describe(k *concern, details bool) api.Attention {
	a := api.Attention{
		Job: k.Job, Scope: k.Scope, Kind: k.Kind, Since: wire.Time(k.SinceNs), At: wire.Time(k.AtNs),
		Execution: api.FormatID(k.Execution), Failing: api.FromStreak(k.Streak), Cure: cureOf(k), Under: k.under,
	}
	if by := k.acknowledged; by != nil {
		a.Acknowledged = fromAcknowledgement(by)
	}
	a.Running = k.Stuck != nil && k.Stuck.Awaited == ""
	if k.Join {
		a.Joins = []string{k.Job}
	}
	for _, other := range k.stranded[:min(len(k.stranded), maxStranded)] {
		a.Stranded = append(a.Stranded, other.Job)
		if other.Join {
			a.Joins = append(a.Joins, other.Job)
		}
	}
	var job job.Job
	var x *orrerypb.ExecutionRecord
	var hasBookings bool
	if details {
		view, _ := s.c.PeekJob(k.Job) // without them, the cause is less exact
		job = gateway.DefinitionOf(view)
		if k.Execution != 0 {
			x, _ = s.c.PeekExecution(k.Execution)
		}
		a.Cure = s.withoutGoneMembers(s.fromArchive(a.Cure, k, job), k, x)
		a.Cure.Advice = cmp.Or(a.Cure.Advice, cautionForValues(x))
		hasBookings = view.GetState().GetBookings() > 0
	}
	if details && a.Cure.Advice == "" && k.Stuck == nil {
		a.Cure.Advice = withDoubts(cmp.Or(s.cautionForBookings(k), s.cautionFor(k, job, x)), k.Standing)
	}
	if hasBookings && a.Cure.Action == api.CureRetry && a.Cure.Advice == "" {
		a.Cure.Advice = s.cautionForBookedRetry(k, x)
	}
	if k.Kind == attention.Held {
		a.Cure.Advice = cmp.Or(s.adviceForHeld(k), a.Cure.Advice)
	}
	a.Owner = job.Owner
	usual := wordings[k.Kind].cause
	if !details && k.Kind == attention.Failed && k.Execution != 0 {
		usual = "the cause is omitted because this list is long: see orrery execution get " + a.Execution
	}
	a.Cause = cmp.Or(whyItemsAreLeft(k, x), whyForgotten(k), s.causeOf(k, job, x), usual)
	addWork(&a, k)
	a.LastLine = lastLine(x, job)
	return a
}

// cautionFor returns what to consider before a job is retried or run again, or "". x is the execution of the concern,
// or nil, and j is its definition.
func (s *survey) cautionFor(k *concern, j job.Job, x *orrerypb.ExecutionRecord) string {
	if k.Broken != 0 && k.Broken != x.GetId() {
		x, _ = s.c.PeekExecution(k.Broken)
	}
	x = s.cluster.LastRepair(x)
	if x == nil || execution.Outcome(x.GetOutcome()) == execution.OutcomeSucceeded {
		return ""
	}
	switch losses := s.cluster.Losses(x); {
	case losses.Away != "":
		return "wait for " + losses.Away + ", which may reconnect and report the result; " +
			"retry only if it will not return"
	case losses.Succeeded.Attempt != nil:
		return fmt.Sprintf("an attempt that was declared lost has succeeded: if it did all the work, "+
			"run orrery execution done %d; otherwise retry", x.GetId())
	case execution.Reason(x.GetReason()) == execution.ReasonRestored && items.HasRows(x):
		return fmt.Sprintf("its items may have run before the restore: mark each item that ran with "+
			"orrery execution done %d --item NAME, which prints the next step; if no item ran, retry", x.GetId())
	case execution.Reason(x.GetReason()) == execution.ReasonRestored:
		return fmt.Sprintf("if it already ran before the restore, run orrery execution done %d; otherwise retry",
			x.GetId())
	case cautionForPods(j, x) != "":
		return cautionForPods(j, x)
	case endedInSilence(x):
		return "its member stopped responding, so the command may have finished; check that before you retry"
	case x.GetProblem() != "" && len(x.GetParents()) > 0 && k.Culprit == k.Job && j.MemberOf == "":
		return fmt.Sprintf("if the list from %s is wrong, correct that job and run orrery execution redo %d; "+
			"otherwise retry",
			x.Parents[0].Job, x.Parents[0].Execution)
	case losses.Deleted != "":
		return "its member was deleted, so the command may have finished or may still be running; " +
			"check that before you retry"
	case callCautions[execution.Reason(x.GetReason())] == "", !work.MayHaveSentCall(x):
		return ""
	}
	if k.Culprit != k.Job {
		view, _ := s.c.PeekJob(k.Culprit) // without it, there is no caution
		j = gateway.DefinitionOf(view)
	}
	if job.CallsWithEffect(j) {
		return callCautions[execution.Reason(x.GetReason())] + "; check that before you retry"
	}
	return ""
}

// withDoubts adds to a caution about how an execution has ended, which may be "", the other doubts for which the state
// would refuse a retry. That includes a doubt that the execution has inherited from those that it repairs.
func withDoubts(caution string, s *orrerypb.Standing) string {
	var clauses []string
	for _, d := range s.GetDoubts() {
		switch kind := work.Doubt(d.Kind); {
		case kind == work.SameValues: // the cure keeps the former values
		case kind.IsAboutEnd() && caution != "":
		default:
			clauses = append(clauses, work.DescribeDoubt(s, d))
		}
	}
	if len(clauses) == 0 {
		return caution
	}
	return strings.Join(append(clauses, cmp.Or(caution, "check that before you retry")), "; ")
}

// endedInSilence reports whether an execution has ended because a member stopped responding. If the execution was being
// cancelled then, it has the reason of the cancel, and only its attempt shows that nobody saw the command end.
func endedInSilence(x *orrerypb.ExecutionRecord) bool {
	isUnseen := func(s *orrerypb.SlotRecord) bool { return work.EndedUnseen(s, execution.ReasonSilent) }
	return execution.Reason(x.GetReason()) == execution.ReasonSilent ||
		(x.GetCancelling() != "" && slices.ContainsFunc(x.GetSlots(), isUnseen))
}

// callCautions has the ends of a call after which its server may have acted on it.
var callCautions = map[execution.Reason]string{
	execution.ReasonTimeout:   "the call has timed out, but may have taken effect",
	execution.ReasonExit:      "if the call has reached its server, it may have taken effect",
	execution.ReasonRestarted: callAborted,
	execution.ReasonShutdown:  callAborted,
	execution.ReasonCutOff:    callAborted,
	execution.ReasonDeadline:  callAborted,
	execution.ReasonUser:      callAborted,
	execution.ReasonReplaced:  callAborted,
}

const callAborted = "the call was aborted, but may have taken effect"

// cautionForBookings returns what to consider before several failed bookings are retried together, or "". It examines a
// page of the oldest.
func (s *survey) cautionForBookings(k *concern) string {
	if k.Kind != attention.Failed || k.Bookings < 2 {
		return ""
	}
	request := &orrerypb.ListBookingsRequest{Job: k.Job, Failed: true}
	failed, _, _, _ := s.c.Bookings(request) // without them, there is no caution
	var lost []string
	for _, b := range failed {
		if execution.Outcome(b.GetOutcome()) == execution.OutcomeLost {
			lost = append(lost, b.GetKey())
		}
	}
	if lost == nil {
		return ""
	}
	return "the execution of " + api.ListNames(lost) + " was lost, but may have done the work; " +
		"check that before you retry"
}

// cautionForBookedRetry names a waiting booking that may be meant as the retry of x, or returns "". x is the execution
// of the concern, or nil. It examines a page of the earliest bookings.
func (s *survey) cautionForBookedRetry(k *concern, x *orrerypb.ExecutionRecord) string {
	if x == nil || x.Id != k.Broken {
		return ""
	}
	request := &orrerypb.ListBookingsRequest{Job: k.Job, Limit: gateway.PageSize}
	waiting, _, _, _ := s.c.Bookings(request) // without them, there is no caution
	i := slices.IndexFunc(waiting, func(b *orrerypb.Booking) bool {
		return b.Dated && b.Execution == 0 && maps.Equal(shownParams(b.Values), shownParams(x.Given))
	})
	if i < 0 {
		return ""
	}
	b := waiting[i]
	standing, _ := s.c.Work(&orrerypb.WorkRequest{Run: &orrerypb.Manual{Job: k.Job, Values: b.Values}, Booked: true})
	if standing.GetExecution() != x.Id {
		return ""
	}
	return fmt.Sprintf("booking %s will run it with the same values at %s: if that is meant as the retry, "+
		"run orrery job dismiss %s --execution %d; otherwise retry",
		b.Key, wire.Time(b.AtNs).UTC().Format(time.RFC3339), shellquote.Join(k.Job), x.Id)
}

// causeOf returns the cause as a clause, or "" if it is unknown. j and x may be missing.
func (s *survey) causeOf(k *concern, j job.Job, x *orrerypb.ExecutionRecord) string {
	switch k.Kind {
	case attention.Late:
		return s.whyLate(k, j)
	case attention.Held:
		return fmt.Sprintf("%d may have run before the restore", k.Bookings)
	case attention.Stuck:
		return explain.Stuck(k.Stuck, s.now)
	case attention.Approval:
		return s.whyUnapproved(k, x)
	case attention.Secret:
		if len(k.Secrets) > 0 {
			return "not set: " + api.ListNames(k.Secrets)
		}
	case attention.Trigger:
		if k.RefusedCalls > 0 {
			return fmt.Sprintf("at least the last %d calls were refused with status 401, "+
				"because the key or signature was wrong or missing", k.RefusedCalls)
		}
	case attention.Stranded:
		return whyStranded(k)
	case attention.Disabled:
		return whyDisabled(k)
	case attention.Failed, attention.Paused:
		if x == nil && k.Bookings > 0 {
			return fmt.Sprintf("failed bookings: %d", k.Bookings)
		}
		if line := explain.FirstPodFailure(x, j); line != "" {
			return endingOf(x) + "; " + line
		}
		return endingOf(x)
	case attention.Missed:
		if cause := endingOf(x); k.Culprit == k.Job || cause == "" {
			return cmp.Or(k.why, cause)
		}
		return "it gave up waiting for " + k.Culprit + ", which has failed"
	}
	return k.why
}

// endingOf says how the first unsuccessful part of an execution has ended; "" for nil.
func endingOf(record *orrerypb.ExecutionRecord) string {
	if record == nil {
		return ""
	}
	for _, x := range api.FromExecution(record) {
		if x.Closed() && !x.Success {
			return x.Ending()
		}
	}
	return ""
}

// finishBy names the promise of a job to end by a time. The job may have been edited since.
func (s *survey) finishBy(j job.Job, by time.Time) string {
	switch {
	case j.FinishBy == "":
		return "its finish_by"
	case !j.FinishAfter(by.Add(-1), job.ClusterConfig{Zone: s.zone}).Equal(by):
		return "its former finish_by"
	}
	return "its finish_by " + j.FinishBy + " " + cmp.Or(j.Timezone, s.zone, "UTC")
}

func (s *survey) whyLate(k *concern, j job.Job) string {
	by := wire.Time(k.Late.GetByNs())
	promise := s.finishBy(j, by) + " for " + schedule.Date(k.Late.GetDate()).String()
	if s.now.Before(by) {
		promise += " cannot be met"
	} else {
		promise += " has passed"
	}
	switch {
	case k.Culprit == k.Job && k.Broken != 0:
		return promise + ", since it has failed"
	case k.Culprit == k.Job:
		return promise
	case k.Broken != 0:
		return promise + ", since " + k.Culprit + " has failed"
	}
	return promise + "; it is held up by " + k.Culprit
}

func whyStranded(k *concern) string {
	switch {
	case k.Execution != 0:
		return "its execution waits for " + k.Culprit + ", which has failed"
	case k.Culprit == k.Job:
		return "its chain ended without running it"
	case k.Broken == 0:
		return "its chain stopped at " + k.Culprit + ", which has failed"
	}
	return fmt.Sprintf("its chain stopped at %s, whose execution %d has failed", k.Culprit, k.Broken)
}

// cureOf returns the one thing to do about a concern.
func cureOf(k *concern) api.Cure {
	cure := func(action, job string, execution uint64, advice string, command ...string) api.Cure {
		return api.Cure{
			Action:    action,
			Job:       job,
			Execution: api.FormatID(execution),
			Advice:    advice,
			Command:   "orrery " + shellquote.Join(command...),
		}
	}
	inspect := func(job, advice string) api.Cure {
		if job == k.Job && k.open {
			return cure(api.CureInspect, job, k.Execution, advice, "execution", "why", api.FormatID(k.Execution))
		}
		return cure(api.CureInspect, job, 0, advice, "execution", "why", job)
	}
	edit := func(advice string) api.Cure { return cure(api.CureEdit, k.Job, 0, advice, "job", "export", k.Job) }
	broken := api.FormatID(k.Broken)
	switch {
	case k.Kind == attention.Held:
		const advice = "mark the bookings that already ran as done, and release or discard the others"
		return cure(api.CureReleaseBookings, k.Job, 0, advice, "booking", "list", k.Job, "--held")
	case k.Kind == attention.Stuck && k.Stuck.GetBeside() > 0:
		const advice = "cancel them all, and give the job a timeout so that they do not pile up again"
		all := cure(api.CureCancel, k.Job, k.Execution, advice, "execution", "cancel", k.Job, "--all")
		all.All = true
		return all
	case k.Kind == attention.Stuck:
		id, advice := api.FormatID(k.Execution), ""
		if k.Stuck.GetAwaited() != "" {
			advice = "start it anyway with orrery execution release " + id + ", or cancel it"
		}
		return cure(api.CureCancel, k.Job, k.Execution, advice, "execution", "cancel", id)
	case k.Kind == attention.Approval:
		return cure(api.CureApprove, k.Job, k.Execution, "", "execution", "approve", api.FormatID(k.Execution))
	case k.Kind == attention.Secret:
		return cureOfSecret(k)
	case k.RefusedCalls > 0:
		return edit("configure the sender with the key that is stored in the trigger's secret, or edit the trigger")
	case k.Kind == attention.Trigger:
		return edit("repair the folder or broker that the trigger watches, or edit the trigger")
	case k.Kind == attention.Notification && k.ownWebhook:
		return edit("repair the receiver, or edit the webhook")
	case k.Kind == attention.Notification:
		test := append([]string{"notify", "test"}, k.receivers...)
		return cure(api.CureInspect, k.Job, 0, "repair the receiver, and test it", test...)
	case k.Kind == attention.Unplaced && k.awaitsUpgrade:
		return inspect(k.Job, "upgrade a member that can run it")
	case k.Kind == attention.Unplaced:
		return edit("start a member that can run it, or edit the job")
	case k.Kind == attention.Waiting:
		return inspect(k.Job, cmp.Or(k.advice,
			"find out what it is waiting for, then cancel the blocking execution or add capacity"))
	case k.Repairing != 0:
		return cure(
			api.CureInspect, k.Culprit, k.Repairing, "a retry is under way",
			"execution", "why", api.FormatID(k.Repairing),
		)
	case k.Foreign && k.Undone.GetBehind() != 0:
		return cureWithoutRepair(k)
	case k.Foreign:
		return inspect(k.Job, "ask the owners of "+k.Culprit)
	case k.Kind == attention.Disabled:
		return cure(api.CureEnable, k.Job, 0, "", "job", "enable", k.Job)
	case k.Elsewhere && k.Broken != 0 && (k.Culprit != k.Job || k.Undone.GetOwed()):
		return cure(
			api.CureDone,
			k.Culprit,
			k.Broken,
			"once "+k.Culprit+" has run on its machine, mark it as done",
			"execution",
			"done",
			broken,
		)
	case k.Elsewhere:
		return inspect(k.Culprit, "check "+k.Culprit+" on its own machine; the next ping that reports a success "+
			"clears this problem")
	case k.Kind == attention.Failed && k.Bookings > 0 && work.StateOf(k.Standing) != work.Done:
		return cure(api.CureRetryBookings, k.Job, 0, "", "booking", "retry", k.Job, "--failed")
	case k.Broken != 0 && k.isOutdated():
		advice := "to run it and the jobs after it again, " +
			"use orrery execution redo " + broken + "; otherwise dismiss it"
		return cure(api.CureDismiss, k.Job, k.Broken, advice, "job", "dismiss", k.Job, "--execution", broken)
	case k.Broken != 0 && isUnwanted(k.Standing):
		return cureOfUnwanted(k)
	case k.Broken != 0 && k.leftMembersOut():
		return cure(api.CureRetry, k.Job, k.Broken,
			"when those members are back, retry the execution to run it on them", "execution", "retry", broken)
	case k.Broken != 0:
		return cureOfBroken(k)
	case k.Culprit == k.Job && (k.Undone.GetOwed() || k.Dropped > 0):
		return cureWithoutRepair(k)
	case k.Kind == attention.Late:
		return inspect(k.Culprit, "see what holds up "+k.Culprit)
	}
	return cure(api.CureRun, k.Culprit, 0, "", "job", "run", k.Culprit)
}

// cureOfBroken returns the cure for a concern that names an execution to repair. That is a retry, unless the retry would
// repeat work, or run with other values.
func cureOfBroken(k *concern) api.Cure {
	cure := api.Cure{Action: api.CureRetry, Job: k.Culprit, Execution: api.FormatID(k.Broken)}
	command := []string{"orrery", "execution", "retry"}
	by := api.FormatID(k.Standing.GetBy())
	switch work.StateOf(k.Standing) {
	case work.UnderWay:
		cure = api.Cure{Action: api.CureInspect, Job: k.Culprit, Execution: by, Advice: "another execution is doing its work"}
		command = []string{"orrery", "execution", "why"}
	case work.Continued:
		cure.Execution = by
	case work.Done:
		cure.Action = api.CureDone
		cure.Advice = "another execution has done its work; to continue its chain, mark it as done"
		command = []string{"orrery", "execution", "done"}
	default:
		cure.NewerSuccess = api.FormatID(k.Standing.GetNewerSuccess())
		cure.Params = work.FormerValues(k.Standing)
		cure.Advice = cautionForRenames(k.Standing)
	}
	command = append(command, cure.Execution)
	for _, value := range assignments(cure.Params) {
		command = append(command, "-p", value)
	}
	cure.Command = shellquote.Join(command...)
	return cure
}

// cautionForRenames says which parameters need a value because an edit has replaced others, or returns "".
func cautionForRenames(s *orrerypb.Standing) string {
	var names []string
	if len(s.GetDropped()) > 0 {
		names = slices.Clone(s.Defaulted)
	}
	for _, later := range s.GetLater() {
		names = append(names, later.Defaulted...)
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return "the job's parameters have been edited since, so check that -p gives the right value to " +
		api.ListNames(slices.Compact(names))
}

// isUnwanted reports whether a retry is probably not what anybody wants: a person has let the work go, or a later run has
// replaced it.
func isUnwanted(s *orrerypb.Standing) bool {
	return work.StateOf(s) == work.LetGo || work.HasDoubt(s, work.Overtaken)
}

// cureOfUnwanted returns the cure for a concern whose execution to repair [isUnwanted].
func cureOfUnwanted(k *concern) api.Cure {
	job, id := k.Culprit, k.Broken
	advice := fmt.Sprintf("a later execution has succeeded, and orrery execution retry %d could undo its work; "+
		"unless you want that, dismiss the failure", id)
	if work.StateOf(k.Standing) == work.LetGo {
		advice = fmt.Sprintf("execution %d of %s was dismissed or replaced, so dismiss this job's work too", id, job)
		job, id = k.Job, cmp.Or(k.Execution, id)
	}
	command := shellquote.Join("orrery", "job", "dismiss", job, "--execution", api.FormatID(id))
	return api.Cure{Action: api.CureDismiss, Job: job, Execution: api.FormatID(id), Advice: advice, Command: command}
}

// cureOfSecret returns the cure for the first secret that a job lacks.
func cureOfSecret(k *concern) api.Cure {
	cure := api.Cure{Action: api.CureSetSecret, Job: k.Job}
	if len(k.Secrets) > 0 {
		cure.Secret = k.Secrets[0]
	}
	command := []string{"orrery", "secret", "set", cmp.Or(cure.Secret, "NAME")}
	if k.Scope != "" {
		command = append(command, "--scope", k.Scope)
	}
	cure.Command = shellquote.Join(command...)
	return cure
}
