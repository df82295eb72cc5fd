package api

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Execution is one slot of an execution, in Dkron's format: the part that runs on one member, or one item. All slots of
// an execution have the same Group. An execution with items also has an element for the
// whole: see [Execution.HasItems].
type Execution struct {
	ID              string    `json:"id" doc:"execution number, followed by a dot and the slot for one of several members, or for an item"`
	JobName         string    `json:"job_name"`
	StartedAt       time.Time `json:"started_at" doc:"0001-01-01T00:00:00Z if not started"`
	FinishedAt      time.Time `json:"finished_at" doc:"0001-01-01T00:00:00Z if not ended"`
	Success         bool      `json:"success"`
	Output          string    `json:"output" doc:"end of the output"`
	NodeName        string    `json:"node_name"`
	Group           int64     `json:"group" doc:"number of the execution"`
	Attempt         int       `json:"attempt" doc:"latest attempt, from 1; 0 if there is none"`
	OutputTruncated bool      `json:"output_truncated"`

	Cause     string    `json:"cause" enum:"scheduled,catch_up,manual,chain,backfill,boot,booking,repair,ping"`
	State     string    `json:"state" enum:"queued,running,backoff,cancelling,succeeded,failed,lost,cancelled,skipped"`
	Reason    string    `json:"reason,omitempty" doc:"why it ended or did not run"`
	CreatedAt time.Time `json:"created_at"`
	Due       time.Time `json:"due,omitzero"`
	Date      string    `json:"date,omitempty" doc:"the date that the execution is for, such as 2027-05-06"`
	Backfill  string    `json:"backfill,omitempty" doc:"backfill that the execution belongs to"`
	SkippedTo time.Time `json:"skipped_to,omitzero" doc:"end of a skipped span that starts at due"`
	Skips     uint64    `json:"skips,omitempty" doc:"number of skipped due times that this record covers"`
	ExitCode  int       `json:"exit_code"`
	Fence     uint64    `json:"fence,omitempty"`
	Members   []string  `json:"members,omitempty" doc:"members on which the execution runs, by slot"`
	Root      string    `json:"root,omitempty" doc:"first execution of the chain"`
	Scope     string    `json:"scope,omitempty" doc:"scope of the job when it fired"`
	Parents   []Parent  `json:"parents,omitempty"`
	Blocker   string    `json:"blocker,omitempty" doc:"execution that blocked this one, or whose failure has stopped its backfill"`
	Attempts  []Attempt `json:"attempts,omitempty"`
	Warnings  []string  `json:"warnings,omitempty"`

	LeftOut      []string `json:"left_out,omitempty" doc:"with targets: all, the first 100 matching members that were not available when it started. A roll lists them as items instead"`
	LeftOutCount int      `json:"left_out_count,omitempty" doc:"number of all such members"`
	Lacking      []string `json:"lacking,omitempty" doc:"the first 100 members that were left out and have not caught up. Once the execution has succeeded, its retry runs on them"`

	Failure string `json:"failure,omitempty" doc:"with the reasons start_failed and restarted, and for an HTTP call: the cause in the words of its member, such as 'HTTP 500', if that has reported one"`
	Excerpt string `json:"excerpt,omitempty" doc:"plain text that explains a failure better than the end of output: the last lines of stdout and then of stderr, or the status and the start of an HTTP response"`

	OutputHasReason bool `json:"output_has_reason,omitempty" doc:"the first line of output says why it failed, and the job's own output follows"`

	JobVersion uint64    `json:"job_version,omitempty" doc:"version of the job that it runs; edits of the job apply until the execution is assigned to members"`
	Wait       string    `json:"wait,omitempty" enum:"wait_for,disabled,pause,schedule_paused,overlap,backfill,resources,scope,member,retry,ping,turn,approval" doc:"the condition that it waits for"`
	Awaits     []string  `json:"awaits,omitempty" doc:"with the wait wait_for: the jobs that have not ended as required on its date"`
	WaitsFor   string    `json:"waits_for,omitempty" doc:"the wait in words"`
	RetryAt    time.Time `json:"retry_at,omitzero" doc:"time of the next attempt, in state backoff"`
	Children   []Child   `json:"children,omitempty" doc:"executions that this one triggered; only when a single execution is requested"`

	Values     []Value           `json:"values,omitempty" doc:"its parameters; only for a single execution, and in lists with limit"`
	Results    map[string]string `json:"results,omitempty" doc:"results that its last attempt passes to the jobs that need it"`
	Booking    string            `json:"booking,omitempty" doc:"key of its booking"`
	Source     string            `json:"source,omitempty" doc:"the call, file or topic that booked it"`
	Trigger    string            `json:"trigger,omitempty" enum:"webhook,file,message" doc:"the kind of that source"`
	Caller     string            `json:"caller,omitempty" doc:"who called the webhook: the name of the secret with the key, and the address"`
	Repairs    string            `json:"repairs,omitempty" doc:"execution that this one replaces"`
	RepairedBy string            `json:"repaired_by,omitempty"`
	Owed       bool              `json:"owed,omitempty" doc:"its work is owed: no execution for another date, or with other values, makes up for it"`
	Dismissed  bool              `json:"dismissed,omitempty" doc:"a user has dismissed its work"`
	Marked     bool              `json:"marked,omitempty" doc:"it was marked as done, and did not run"`
	By         string            `json:"by,omitempty" doc:"name of the API token that started, booked, retried or marked it"`
	Pause      string            `json:"pause,omitempty" doc:"pause that holds or skipped it, or that began because it failed"`

	Progress *Progress `json:"progress,omitempty" doc:"set once an execution with each, parallel or stop_after has begun. This element then stands for all its items, and has no member or attempts"`
	Item     string    `json:"item,omitempty" doc:"set if this element is one of those items: its text, or the name of its member"`
	Problem  string    `json:"problem,omitempty" doc:"what is wrong with its list or its values, if that has kept all items from starting"`

	Index       *int      `json:"index,omitempty" doc:"of an item: its position in the whole list, from 0"`
	ItemState   string    `json:"item_state,omitempty" enum:"open,succeeded,done,skipped,failed,lost,cancelled,not_started,awaited,away" doc:"of an item: its state, including the effect of earlier executions"`
	Earlier     string    `json:"earlier,omitempty" doc:"of an item that this execution does not run: the id under which it last ran"`
	Chosen      bool      `json:"chosen,omitempty" doc:"a person has chosen its items"`
	ChosenItems []string  `json:"chosen_items,omitempty" doc:"the chosen items or members, until the execution starts; may be absent in lists"`
	PartOfList  bool      `json:"part_of_list,omitempty" doc:"this execution, or the first of its chain, was started for chosen items only"`
	FollowUp    bool      `json:"follow_up,omitempty" doc:"it is an extra execution for items that succeeded later in the upstream job"`
	Completes   bool      `json:"completes,omitempty" doc:"it runs on members that were unavailable for an earlier, successful execution; no downstream job runs after it"`
	Approval    *Approval `json:"approval,omitempty" doc:"absent unless the execution has requested an approval"`

	Cost *Cost `json:"cost,omitempty" doc:"CPU time and memory of all ended attempts, and of all items if this element represents them; absent if none was measured"`
}

// Child is an execution that this one triggered.
type Child struct {
	JobName   string `json:"job_name"`
	Execution string `json:"execution"`
}

// Parent is an execution that triggered this one.
type Parent struct {
	JobName   string `json:"job_name"`
	Execution string `json:"execution"`
	Outcome   string `json:"outcome"`
}

// Attempt is one try of a slot.
type Attempt struct {
	N          int       `json:"n"`
	NodeName   string    `json:"node_name"`
	Fence      uint64    `json:"fence"`
	AssignedAt time.Time `json:"assigned_at"`
	EndedAt    time.Time `json:"ended_at,omitzero"`
	State      string    `json:"state" enum:"running,succeeded,failed,lost,cancelled"`
	Reason     string    `json:"reason,omitempty"`
	ExitCode   int       `json:"exit_code"`
	Late       bool      `json:"late,omitempty" doc:"the result arrived after the attempt was declared lost, and was ignored"`
	Cost       *Cost     `json:"cost,omitempty" doc:"absent unless it ran a command, and its member saw that end"`
}

// HasItems reports whether x stands for all items of an execution. It has no attempts then, and no member.
func (x *Execution) HasItems() bool { return x.Progress != nil }

// Started reports whether the slot, or any item of the whole, has had an attempt.
func (x *Execution) Started() bool {
	return len(x.Attempts) > 0 || (x.HasItems() && !x.StartedAt.IsZero())
}

// Closed reports whether the slot has ended.
func (x *Execution) Closed() bool {
	switch x.State {
	case "queued", "running", "backoff", "cancelling":
		return false
	}
	return true
}

// Ending describes why an execution ended or did not run, such as "exit code 3".
func (x *Execution) Ending() string {
	p := x.Progress
	if p != nil && p.Failed > 0 && x.State != "cancelled" && execution.Reason(x.Reason) != execution.ReasonDeadline {
		return strings.TrimSuffix(
			fmt.Sprintf("%d of %s failed: %s", p.Failed, check.Plural(p.Total, p.Of), p.NameFailures(3)), ": ",
		)
	} else if x.Problem != "" {
		return x.Problem
	} else if p != nil && execution.Reason(x.Reason) == execution.ReasonIncomplete {
		return p.Text
	} else if x.Blocker != "" && execution.Reason(x.Reason) == execution.ReasonUser {
		return "its backfill stopped at the failure of execution " + x.Blocker
	}
	switch reason := execution.Reason(x.Reason); reason {
	case "":
		return x.State
	case execution.ReasonExit:
		return cmp.Or(x.Failure, fmt.Sprintf("exit code %d", x.ExitCode))
	case execution.ReasonStartFailed:
		return strings.TrimSuffix(DescribeReason(reason, "")+": "+x.Failure, ": ")
	default:
		return cmp.Or(x.Failure, DescribeReason(reason, x.NodeName))
	}
}

// FromExecution returns one element for each member of an execution. It returns a single one if the execution has
// items, has no slots yet or was skipped.
func FromExecution(r *orrerypb.ExecutionRecord) []Execution {
	if HasItems(r) || len(r.GetSlots()) == 0 {
		return []Execution{whole(r)}
	}
	return Slots(r)
}

// Slots returns one element for each member or item of an execution. Items lack the Values that they all share.
func Slots(r *orrerypb.ExecutionRecord) []Execution {
	base := common(r)
	if HasItems(r) {
		base = commonToItems(r)
	} else {
		for _, s := range r.GetSlots() {
			base.Members = append(base.Members, s.GetMember())
		}
	}
	all := make([]Execution, len(r.GetSlots()))
	for i := range all {
		all[i] = base
		all[i].setSlot(r, i)
	}
	return all
}

// common returns the fields that all elements of an execution share.
func common(r *orrerypb.ExecutionRecord) Execution {
	base := Execution{
		JobName:     r.GetJobName(),
		Scope:       r.GetScope(),
		Group:       int64(r.GetId()),
		Cause:       execution.CauseKind(r.GetCause()).String(),
		Reason:      r.GetReason(),
		CreatedAt:   wire.Time(r.GetCreatedNs()),
		Due:         wire.Time(r.GetDueNs()),
		SkippedTo:   wire.Time(r.GetSkippedToNs()),
		Blocker:     FormatID(r.GetBlocker()),
		Skips:       r.GetSkips(),
		JobVersion:  r.GetJobVersion(),
		Date:        schedule.Date(r.GetDate()).String(),
		Backfill:    FormatID(r.GetBackfill()),
		Pause:       r.GetPause(),
		By:          r.GetAuthor().GetWho(),
		Repairs:     FormatID(r.GetRepairs()),
		RepairedBy:  FormatID(r.GetRepairedBy()),
		Owed:        r.GetOwed(),
		Dismissed:   r.GetDismissed(),
		Marked:      r.GetMarked(),
		Results:     r.GetResults(),
		Booking:     cmp.Or(r.GetBooking(), r.GetRepairsBooking()),
		Source:      r.GetSource(),
		Chosen:      r.GetChosen(),
		ChosenItems: chosenItems(r),
		PartOfList:  r.GetPartOfList(),
		FollowUp:    r.GetFollowUp(),
		Completes:   r.GetCompletes(),
		Approval:    ApprovalOf(r),
	}
	base.Trigger, base.Caller = TriggerOf(r.GetBooking(), r.GetSource(), r.GetAuthor())
	base.Values = FromValues(r.GetValues())
	if r.GetRoot() != r.GetId() {
		base.Root = FormatID(r.GetRoot())
	}
	for _, p := range r.GetParents() {
		base.Parents = append(base.Parents, Parent{
			p.GetJob(), FormatID(p.GetExecution()), execution.Outcome(p.GetOutcome()).String(),
		})
	}
	return base
}

// whole returns an execution without the data of any slot.
func whole(r *orrerypb.ExecutionRecord) Execution {
	x := common(r)
	x.ID, x.State = FormatID(r.GetId()), StateOf(r)
	x.Success = execution.Outcome(r.GetOutcome()) == execution.OutcomeSucceeded
	x.FinishedAt = wire.Time(r.GetClosedNs())
	wait := gate.WaitOf(r)
	if x.State == "queued" {
		x.Awaits = r.GetWaitsFor()
		x.setHold(wait, r.GetHeldBy())
	}
	x.Problem = r.GetProblem()
	if x.Problem != "" {
		x.Output = x.Problem + "\n"
	}
	if HasItems(r) {
		x.summarizeItems(r)
	}
	return x
}

// setHold sets what an execution waits for. pause is the name of the one that holds it, if any.
func (x *Execution) setHold(wait gate.Wait, pause string) {
	x.Wait = string(wait)
	x.WaitsFor = DescribeWait(wait)
	x.Pause = pause
	switch wait {
	case gate.ForJobs:
		x.WaitsFor = "it waits for " + strings.Join(x.Awaits, ", ") + " of " + x.Date
	case gate.ForPause:
		x.WaitsFor = "the pause " + x.Pause + " holds it"
	}
}

// waits has a clause about an execution for each wait.
var waits = map[gate.Wait]string{
	gate.ForJobs:      "it waits for other jobs",
	gate.ForEnabling:  "its job is disabled",
	gate.ForPause:     "a pause holds it",
	gate.ForSchedule:  "the schedule is paused",
	gate.ForOverlap:   "an earlier execution of the job has not ended",
	gate.ForBackfill:  "it is not yet its turn in the backfill",
	gate.ForResources: "it is in line for resources",
	gate.ForScope:     "its scope allows none of the members",
	gate.ForMember:    "no suitable member is free",
	gate.ForRetry:     "its next attempt is scheduled",
	gate.ForApproval:  "it waits for an approval",
	gate.ForPing:      "no ping has arrived yet",
}

// DescribeWait returns a wait as a clause about an execution, such as "its job is disabled".
func DescribeWait(w gate.Wait) string { return cmp.Or(waits[w], string(w)) }

// setSlot adds the data of one slot.
func (x *Execution) setSlot(r *orrerypb.ExecutionRecord, slot int) {
	s := r.GetSlots()[slot]
	x.ID, x.Item = ExecutionID(r, slot), ItemName(r, slot)
	if HasItems(r) {
		x.setStanding(items.RowOf(r, slot, s))
	}
	x.setLeftOut(r)
	x.NodeName = s.GetMember()
	x.Fence = s.GetFence()
	x.Attempt = int(s.GetN())
	x.Cost = fromCost(s.GetCost())
	x.State = slotState(r, s)
	x.Success = execution.Outcome(s.GetOutcome()) == execution.OutcomeSucceeded
	if x.State == "backoff" && x.Attempt == 0 { // a slot that is pinned to a member begins in this state
		x.State = "queued"
		x.Wait = string(gate.ForMember)
		x.WaitsFor = "it waits for " + x.NodeName
	} else if x.State == "backoff" {
		x.Wait = string(gate.ForRetry)
		x.WaitsFor = fmt.Sprintf("attempt %d failed; the next one is scheduled", x.Attempt)
		x.RetryAt = wire.Time(s.GetBackoffSetNs() + s.GetBackoffForNs())
	}
	for _, a := range s.GetAttempts() {
		x.Attempts = append(x.Attempts, fromAttempt(a))
		if a.GetLate() {
			x.Warnings = append(x.Warnings, fmt.Sprintf("attempt %d was declared lost and ended later: %s",
				a.GetN(), describeResult(a)))
		} else if a.GetResumed() && a.GetOutcome() != uint32(execution.OutcomeLost) {
			x.Warnings = append(x.Warnings, fmt.Sprintf(
				"attempt %d counted as lost until %s reconnected and reported it",
				a.GetN(), a.GetMember()))
		}
	}
	if len(s.GetAttempts()) == 0 {
		if HasItems(r) {
			x.setUnstarted(r, s)
		}
		return
	}
	last := s.GetAttempts()[len(s.GetAttempts())-1]
	result := last.GetResult()
	x.StartedAt = wire.Time(cmp.Or(result.GetStartedNs(), last.GetAssignedNs()))
	x.Output = string(result.GetOutput())
	x.OutputTruncated = result.GetTruncated()
	x.ExitCode = int(result.GetExitCode())
	x.Results = result.GetResults()
	x.Reason = cmp.Or(last.GetReason(), x.Reason)
	switch { // a deadline or a user may have ended it after that attempt
	case s.GetCancelling() && x.State == "cancelled":
		x.Reason = string(execution.ReasonUser)
	case x.Closed() && len(r.GetSlots()) == 1 && execution.Reason(r.GetReason()) != execution.ReasonIncomplete:
		x.Reason = cmp.Or(r.GetReason(), x.Reason)
	}
	if x.Reason == last.GetReason() && (IsVague(execution.Reason(x.Reason)) || CallEnding(last) != "") {
		x.Failure = FailureLine(last)
	} else if x.Reason == last.GetReason() {
		x.Failure = WrongResponse(last)
	}
	x.Excerpt = Excerpt(last)
	if x.Output == "" && execution.Outcome(last.GetOutcome()) == execution.OutcomeLost {
		// The member reported no output.
		x.Output = "lost: " + DescribeReason(execution.Reason(last.GetReason()), last.GetMember()) + "\n"
	}
	if x.Closed() {
		x.FinishedAt = wire.Time(cmp.Or(result.GetFinishedNs(), last.GetEndedNs(), r.GetClosedNs()))
	}
}

// reasons describes each reason as a clause about an execution; %s is its member.
var reasons = map[execution.Reason]string{
	execution.ReasonExit:          "its process failed",
	execution.ReasonTimeout:       "it exceeded its timeout",
	execution.ReasonDeadline:      "it exceeded its deadline",
	execution.ReasonStartDeadline: "it could not start before its start_deadline",
	execution.ReasonUser:          "a user cancelled it",
	execution.ReasonReplaced:      "a newer execution replaced it",
	execution.ReasonOverlap:       "an earlier execution of the job had not ended",
	execution.ReasonQueueFull:     "the job's queue was full",
	execution.ReasonPiledUp:       "too many executions of its job were waiting",
	execution.ReasonMisfire:       "there was no leader to start it in time",
	execution.ReasonUnplaced:      "no matching member was available in time",
	execution.ReasonPaused:        "the schedule was paused",
	execution.ReasonParameters:    "a parameter was missing or wrong",
	execution.ReasonResults:       "its results could not be read",
	execution.ReasonUnmet:         "the jobs that it waits for did not end as required in time",
	execution.ReasonDisabled:      "its job was disabled",
	execution.ReasonEarly:         "its job had not reached its starts_at",
	execution.ReasonDeleted:       "its job was deleted",
	execution.ReasonCutOff:        "%s lost contact with the leader and killed it",
	execution.ReasonSilent:        "%s was unreachable for too long",
	execution.ReasonRestarted:     "%s or its supervisor restarted and lost track of it",
	execution.ReasonRefused:       "%s refused to start it",
	execution.ReasonShutdown:      "%s was stopped or deleted",
	execution.ReasonStartFailed:   "its process could not be started",
	execution.ReasonOver:          "its job had expired or completed",
	execution.ReasonRestored:      "an earlier state was restored or recovered, and it may have run before that",
	execution.ReasonResumed:       "the member reconnected and reported the lost execution that this one was to repeat",
	execution.ReasonNoPing:        "no ping arrived in time",
	reasonStopAfter:               "too many others had failed",
	execution.ReasonElsewhere:     "its job runs elsewhere, so the cluster cannot start it",
	execution.ReasonIncomplete:    "some items are not done",
	execution.ReasonRejected:      "a person rejected it",
	execution.ReasonUnapproved:    "nobody approved it in time",

	execution.Reason(ReasonAwaited): "it has not succeeded in the upstream job",
	execution.Reason(ReasonAway):    "the member was away when the roll started",
	ReasonLeft:                      "it is left from an earlier execution",
	ReasonLetGo:                     "a user has marked it as skipped",
}

// DescribeReason returns a reason as a clause about an execution, such as "a user cancelled it". member is ""
// if the execution has none.
func DescribeReason(reason execution.Reason, member string) string {
	if clause, known := reasons[reason]; known {
		return strings.Replace(clause, "%s", cmp.Or(member, "its member"), 1)
	}
	return strings.ReplaceAll(string(reason), "_", " ") // a reason from a newer release
}

func fromAttempt(a *orrerypb.AttemptRecord) Attempt {
	state := execution.Outcome(a.GetOutcome()).String()
	if execution.Outcome(a.GetOutcome()) == execution.OutcomeNone {
		state = "running"
	}
	return Attempt{
		N:          int(a.GetN()),
		NodeName:   a.GetMember(),
		Fence:      a.GetFence(),
		AssignedAt: wire.Time(a.GetAssignedNs()),
		EndedAt:    wire.Time(a.GetEndedNs()),
		State:      state,
		Reason:     a.GetReason(),
		ExitCode:   int(a.GetResult().GetExitCode()),
		Late:       a.GetLate(),
		Cost:       fromCost(a.GetResult().GetCost()),
	}
}

func describeResult(a *orrerypb.AttemptRecord) string {
	if a.GetResult().GetSucceeded() {
		return "succeeded"
	}
	return fmt.Sprintf("failed with exit code %d", a.GetResult().GetExitCode())
}

// StateOf returns the state of an open execution or the outcome of a closed one.
func StateOf(r *orrerypb.ExecutionRecord) string {
	if execution.State(r.GetState()) == execution.StateClosed {
		return execution.Outcome(r.GetOutcome()).String()
	}
	return execution.State(r.GetState()).String()
}

func slotState(r *orrerypb.ExecutionRecord, s *orrerypb.SlotRecord) string {
	switch state := execution.State(s.GetState()); {
	case state == execution.StateClosed:
		return execution.Outcome(s.GetOutcome()).String()
	case execution.State(r.GetState()) == execution.StateCancelling, s.GetCancelling():
		return execution.StateCancelling.String()
	default:
		return state.String()
	}
}

// ExecutionID returns the id of one slot of an execution.
func ExecutionID(r *orrerypb.ExecutionRecord, slot int) string {
	if len(r.GetSlots()) <= 1 && !HasItems(r) {
		return FormatID(r.GetId())
	}
	return fmt.Sprintf("%d.%d", r.GetId(), slot)
}

// ParseExecutionID reads "<execution>", which means slot 0 or all items, or "<execution>.<slot>".
func ParseExecutionID(text string) (id execution.ID, slot int, err error) {
	executionID, nth, several := strings.Cut(text, ".")
	n, err := strconv.ParseUint(executionID, 10, 64)
	if err == nil && several {
		slot, err = strconv.Atoi(nth)
	}
	if err != nil || n == 0 || slot < 0 {
		return 0, 0, check.Invalidf("execution %q: expected a number such as 17, or 17.1 for one of its parts", text)
	}
	return execution.ID(n), slot, nil
}

// FormatID formats an id, or returns "" for 0.
func FormatID(id uint64) string {
	if id == 0 {
		return ""
	}
	return strconv.FormatUint(id, 10)
}

// Why explains the state of an execution, or what happened to a due time. Package explain produces it.
type Why struct {
	Execution     string      `json:"execution" doc:"empty if the due time has no execution"`
	JobName       string      `json:"job_name"`
	Due           time.Time   `json:"due,omitzero" doc:"requested due time"`
	State         string      `json:"state" doc:"state of the execution"`
	Wait          string      `json:"wait,omitempty" enum:"wait_for,disabled,pause,schedule_paused,overlap,backfill,resources,scope,member,retry,ping,turn,approval" doc:"the condition that it waits for"`
	Text          string      `json:"text" doc:"explanation in one or more sentences"`
	Rule          string      `json:"rule,omitempty" doc:"field of the job that decided this, with its value"`
	RuleIsDefault bool        `json:"unsaid,omitempty" doc:"the rule is the default, not set in the job"`
	Place         string      `json:"place,omitempty" doc:"set if its member does not respond and no other member matches the job"`
	Output        string      `json:"output,omitempty" doc:"excerpt of a failed execution's output, as plain text"`
	IsResponse    bool        `json:"output_is_response,omitempty" doc:"output is the start of an HTTP response, and not the last lines of a command"`
	Members       []MemberWhy `json:"members,omitempty" doc:"alive members, for an execution that waits for one"`

	Sentences [][]Piece `json:"sentences,omitempty" doc:"the sentences of text, each in pieces"`
}

// MemberWhy explains why a member does not run an execution.
type MemberWhy struct {
	Name    string `json:"name"`
	Against string `json:"against" doc:"what prevents it from running the job, a phrase that follows the member's name; empty if nothing does"`
}

// TestRunStart is the first event of a test run.
type TestRunStart struct {
	Job     string  `json:"job"`
	Member  string  `json:"member" doc:"member that runs the test"`
	Timeout float64 `json:"timeout" doc:"timeout in seconds"`
}

// TestRunEnd is the last event of a test run.
type TestRunEnd struct {
	State      string    `json:"state" enum:"succeeded,failed"`
	Reason     string    `json:"reason,omitempty" doc:"why it failed, as in an execution"`
	ExitCode   int       `json:"exit_code"`
	StartedAt  time.Time `json:"started_at,omitzero" doc:"absent if it could not start"`
	FinishedAt time.Time `json:"finished_at"`
}
