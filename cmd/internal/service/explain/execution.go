package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Lines formats an explanation for a terminal.
func Lines(w api.Why) []string {
	lines := []string{w.Text}
	switch {
	case w.RuleIsDefault:
		lines = append(lines, "The default is "+w.Rule+".")
	case w.Rule != "":
		lines = append(lines, "The job sets "+w.Rule+".")
	}
	if w.Place != "" {
		lines = append(lines, w.Place)
	}
	switch {
	case w.IsResponse:
		lines = append(lines, "The response begins with:")
	case w.Output != "":
		lines = append(lines, "Its output ends with:")
	}
	for line := range strings.Lines(w.Output) {
		lines = append(lines, "  "+strings.TrimRight(line, "\r\n"))
	}
	for _, m := range w.Members {
		if m.Against != "" {
			lines = append(lines, m.Name+" "+m.Against+".")
		}
	}
	if !w.Due.IsZero() && w.Execution != "" {
		lines = append(lines, "This is execution "+w.Execution+".")
	}
	return lines
}

// rule is the field of a job that decided an outcome, formatted as in a definition.
type rule struct {
	text      string
	isDefault bool // the job does not set the field
}

func ruleOf(field string, value any, isDefault bool) rule {
	if d, is := value.(time.Duration); is {
		value = text.FormatDuration(d)
	}
	return rule{fmt.Sprintf("%s: %v", field, value), isDefault}
}

// FromRecord explains an execution from its record alone, without current members or the audit log. j is the
// version that the execution was created from.
func FromRecord(r *orrerypb.ExecutionRecord, j job.Job) api.Why {
	return finish(Cluster{}.describe(r, j))
}

// describe explains an execution from its record, its version of the job and the current members. Its text has marks.
func (c Cluster) describe(r *orrerypb.ExecutionRecord, j job.Job) api.Why {
	w := api.Why{Execution: api.FormatID(r.GetId()), JobName: r.GetJobName(), State: api.StateOf(r)}
	c = c.about(r)
	where, paused := c.placement(j), c.drainPaused()
	var decided rule
	wait, lacking := gate.WaitOf(r), c.aboutResources(r, j)
	w.Wait = string(wait)
	if WaitsForMember(r) && len(c.Members) > 0 {
		w.Wait = string(c.WaitOf(j).Kind)
	}
	switch {
	case r.GetMarked():
		w.Text = "It was marked as done, and did not run."
	case lacksApproval(r):
		w.Text, decided = whyUnapproved(r, j)
	case api.HasItems(r):
		w.Text, decided = c.whyItems(r, j)
		w.Wait = r.GetProgress().GetHeld()
	case r.GetProblem() != "":
		w.Text = "Nothing was started: " + r.GetProblem() + "."
	case lacking != "":
		w.Text = lacking
	case execution.Outcome(r.GetOutcome()) == execution.OutcomeSkipped:
		w.Text, decided = whySkipped(r, j)
	case r.GetElsewhere() && (r.GetReady() || len(r.GetSlots()) > 0):
		w.Text, decided = whyElsewhere(r, j)
	case wait.Held():
		w.Text, decided = c.whyHeld(r, j)
	case WaitsForMember(r) && c.lacksFile(r, j) != "":
		w.Text = "It is waiting for a member: " + c.lacksFile(r, j) + "."
	case WaitsForMember(r):
		w.Text, w.Members = c.whyUnplaced(where, paused)
	case wait == gate.ForJobs:
		w.Text = "It is waiting for " + awaited(r) + "."
	case wait == gate.ForOverlap, wait == gate.ForBackfill:
		w.Text, decided = whyQueued(r, j)
	case r.GetBlocker() != 0 && execution.Reason(r.GetReason()) == execution.ReasonUser:
		w.Text = "It never started: its backfill stopped at the failure of " + formatExecution(r.GetBlocker()) + "."
	case work.CancelledParent(r) != nil:
		w.Text = fmt.Sprintf(
			"It never started, because a user had cancelled %s, which finished before the cancel could reach it. "+
				"To continue the chain: orrery execution retry %d.", work.CancelledParent(r).GetJob(), r.GetId())
	case len(r.GetSlots()) == 0 && execution.Reason(r.GetReason()) == execution.ReasonRestored:
		w.Text = "It is not known whether it started," + because(r.GetReason(), "") + "."
	case len(r.GetSlots()) == 0:
		w.Text = "It never started" + because(r.GetReason(), "") + "."
		decided = ruleForReason(execution.Reason(r.GetReason()), j)
	default:
		w.Text, decided = c.whySlots(r, j)
		if c.hasNoAlternative(r, where) {
			w.Place = "No other member matches the job."
		}
		lacks := c.lacksFile(r, j)
		if lacks != "" && execution.State(r.GetSlots()[0].GetState()) == execution.StateBackoff {
			w.Text += " Its next attempt has to wait: " + lacks + "."
		}
	}
	w.Text += c.pods.describe(r) + c.aboutOnlyPod(r, j) + c.aboutUnattended(j, r.GetSlots()...) + aboutLeftOut(r)
	w.Rule = decided.text
	w.RuleIsDefault = decided.isDefault
	if r.GetPause() != "" && execution.Outcome(r.GetOutcome()) != execution.OutcomeSkipped {
		w.Text += " After this failure, pause_after began the pause " +
			r.GetPause() + ", which lasts until an execution succeeds or it is resumed."
	}
	if gate.ApprovalStateOf(r) == gate.Approved {
		w.Text += " " + describeAnswer(r)
	}
	if r.GetForced() && (wait == gate.ForJobs || wait == gate.ForApproval || gate.Wait(w.Wait).Held()) {
		w.Text += " A user released it earlier, but that release does not apply to this wait."
	} else if r.GetForced() {
		w.Text += " A user has released it."
	}
	for _, sentence := range c.aboutLosses(r) {
		w.Text += " " + sentence
	}
	if late := c.whyLate(r, j); late != "" {
		w.Text += " " + late
	}
	short := cmp.Or(c.lacksWorker(where), where.Shortfall(c.Members))
	if short != "" && len(c.Members) > 0 && endedUnplaced(r) {
		w.Text += " Now " + short + "."
	}
	return w
}

// whyUnplaced explains why an execution waits for a member. paused has a phrase for each member in a pause; these
// count as draining.
func (c Cluster) whyUnplaced(
	where placement.Placement, paused map[string]string,
) (sentence string, members []api.MemberWhy) {
	for _, m := range c.Members {
		if !m.Remote.Takes(where) { // there may be hundreds, and the sentence names one that comes close
			continue
		}
		o := placement.ObstacleOf(where, m)
		if o.Kind == placement.Draining {
			o.Phrase = cmp.Or(paused[m.Member], o.Phrase)
		}
		if m.Sick {
			o.Phrase = cmp.Or(o.Phrase, "is sick")
		}
		members = append(members, api.MemberWhy{Name: m.Member, Against: o.Phrase})
	}
	short := placement.ShortfallOf(where, c.Members)
	if short.Kind == placement.Draining && len(paused) > 0 {
		short.Summary = "every matching member is paused or draining: " + short.Members
	}
	return "It is waiting for a member: " +
		cmp.Or(c.lacksWorker(where), short.Summary, whyFull(c.sickMembers(where))) + ".", members
}

// JobThen returns the version of the job that an execution was created from, or the current one if that version
// is no longer kept.
func JobThen(v *orrerypb.JobView, x *orrerypb.ExecutionRecord) job.Job {
	record := v.GetRecord()
	for _, former := range v.GetFormer() {
		if former.GetUid() == x.GetUid() && former.GetVersion() == x.GetJobVersion() {
			record = former
		}
	}
	return wire.ToJob(record.GetJob())
}

// endedUnplaced reports whether an execution ended unassigned, possibly because no member matched.
func endedUnplaced(r *orrerypb.ExecutionRecord) bool {
	reason := execution.Reason(r.GetReason())
	return execution.State(r.GetState()) == execution.StateClosed && len(r.GetSlots()) == 0 &&
		(reason == execution.ReasonUnplaced || reason == execution.ReasonStartDeadline)
}

// hasNoAlternative reports whether an execution runs on an unresponsive member and no other member matches its job.
func (c Cluster) hasNoAlternative(r *orrerypb.ExecutionRecord, where placement.Placement) bool {
	slots := r.GetSlots()
	return len(slots) == 1 && c.silent(slots[0]) &&
		!slices.ContainsFunc(c.Members, func(m placement.Candidate) bool { return where.Against(m) == "" })
}

// whyQueued explains an execution that waits for other executions of its job.
func whyQueued(r *orrerypb.ExecutionRecord, j job.Job) (sentence string, decided rule) {
	sentence = "It is waiting for an earlier execution of the job to end"
	decided = concurrencyRule(j)
	switch kind := execution.CauseKind(r.GetCause()); {
	case r.GetBackfill() != 0:
		return "It is waiting for its turn: the job's other executions go first, " +
				"and so do earlier executions of its backfill.",
			rule{}
	case r.GetReplacing() != 0:
		return "It is waiting for " + formatExecution(r.GetReplacing()) + ", which it replaces, to end.", decided
	case isOwedInChain(r) && (j.Overlap == job.OverlapSkip || j.Overlap == job.OverlapReplace):
		differences := "dates or parameter values"
		if j.Each.From != "" {
			differences = "dates, parameter values or items"
		}
		return sentence + ": the two have different " + differences + ", so overlap does not skip or replace " +
			"either of them.", decided
	case decided != overlapRule(j) || j.Overlap != job.OverlapAllow:
	case kind == execution.CauseChain && j.Each.From != "":
		return "It is waiting for the job's execution in another chain to end: " +
			"the two share items, and each of those runs only once.", rule{}
	case kind == execution.CauseCatchUp:
		return sentence + ": missed due times run one at a time.", misfireRule(j)
	case kind == execution.CauseRepair:
		return sentence + ": repairs run one at a time.", rule{}
	case kind == execution.CauseBackfill:
		return sentence + ": the due times of a backfill run one at a time.", rule{}
	}
	return sentence + ".", decided
}

func isOwedInChain(r *orrerypb.ExecutionRecord) bool {
	return r.GetOwed() && execution.CauseKind(r.GetCause()) == execution.CauseChain
}

// minDelay is the shortest delay that an explanation mentions.
const minDelay = time.Second

// whyLate explains the delay between the due time and the first start, or returns "" if it is negligible.
func (c Cluster) whyLate(r *orrerypb.ExecutionRecord, j job.Job) string {
	due, created := wire.Time(r.GetDueNs()), wire.Time(r.GetCreatedNs())
	started := wire.Time(r.GetStartedNs())
	switch early := due.Sub(started); {
	case due.IsZero() || created.IsZero() || started.IsZero() || early.Abs() < minDelay ||
		r.GetBackfill() != 0 || r.GetRepairs() != 0 || r.GetElsewhere():
		return ""
	case early > 0:
		return fmt.Sprintf("It started %s early according to its member's clock: that clock or the leader's was wrong.",
			text.FormatDuration(early.Round(time.Second/10)))
	}
	assigned := started
	if slots := r.GetSlots(); len(slots) > 0 && len(slots[0].GetAttempts()) > 0 {
		if first := slots[0].GetAttempts()[0]; first.GetN() == 1 {
			assigned = wire.Time(first.GetAssignedNs())
		}
	}
	first, released := "for a leader", wire.Time(max(r.GetReleasedNs(), r.GetCreatedNs()))
	if r.GetBooking() != "" {
		first = "as a booking"
	} else if _, paused := c.Pauses.OfJob(j.Name, j.Scope()).At(due); paused {
		first = "for the end of a pause"
	}
	second := "for the jobs in wait_for"
	if r.GetApproval() != nil {
		second = "until it was approved and free to start"
	} else if r.GetWasHeld() && len(j.WaitFor) > 0 {
		second += " or the end of a pause"
	} else if r.GetWasHeld() {
		second = "while its job was paused or disabled"
	}
	var held []string
	for _, part := range []struct {
		took  time.Duration
		until string
	}{
		{created.Sub(due), first},
		{released.Sub(created), second},
		{assigned.Sub(released), "for its turn or a free member"},
		{started.Sub(assigned), "for its process to start"}, // by the member's clock
	} {
		if part.took >= minDelay {
			held = append(held, part.took.Round(time.Second/10).String()+" "+part.until)
		}
	}
	sentence := "It started " + started.Sub(due).Round(time.Second/10).String() + " late"
	if len(held) == 0 {
		return sentence + "."
	}
	return sentence + ": it waited " + check.AndList(held) + "."
}

func because(reason, member string) string {
	if reason == "" {
		return ""
	}
	return ": " + api.DescribeReason(execution.Reason(reason), member)
}

func overlapRule(j job.Job) rule {
	return ruleOf("overlap", j.Overlap, j.Overlap == job.OverlapAllow)
}

func misfireRule(j job.Job) rule {
	return ruleOf("misfire", j.Misfire, j.Misfire == schedule.MisfireOnce)
}

func onLostRule(j job.Job) rule {
	return ruleOf("on_lost", j.OnLost, j.OnLost == job.DefaultOnLost(&j))
}

func retriesRule(j job.Job) rule { return ruleOf("retries", j.Retry.Max, j.Retry.Max == 0) }

// concurrencyRule returns the field that limits concurrent executions of a job.
func concurrencyRule(j job.Job) rule {
	switch {
	case j.Overlap != job.OverlapAllow:
	case j.Ephemeral: // otherwise two executions could succeed
		return ruleOf("ephemeral", true, false)
	case j.MaxParallel > 0:
		return ruleOf("max_parallel", j.MaxParallel, false)
	}
	return overlapRule(j)
}

// ruleForReason returns the field responsible for a reason, if there is one.
func ruleForReason(reason execution.Reason, j job.Job) rule {
	switch reason {
	case execution.ReasonDeadline:
		return ruleOf(
			"deadline",
			j.WithDefaults(job.ClusterConfig{}).Deadline,
			j.Elsewhere() && j.Deadline == 0,
		)
	case execution.ReasonNoPing:
		return ruleOf("start_deadline", j.WithDefaults(job.ClusterConfig{}).StartDeadline, j.StartDeadline == 0)
	case execution.ReasonStartDeadline:
		return ruleOf("start_deadline", j.StartDeadline, false)
	case execution.ReasonTimeout:
		if job.RunsPods(&j) && j.Timeout == 0 && j.ExecutorConfig["timeout"] == "" {
			return rule{} // the cause names the limit, such as start_timeout
		}
		return timeoutRule(j)
	case execution.ReasonReplaced:
		return overlapRule(j)
	case execution.ReasonOverlap:
		return concurrencyRule(j)
	case execution.ReasonQueueFull:
		if j.QueueKeep == job.QueueKeepLatest {
			return ruleOf("queue_keep", j.QueueKeep, false)
		}
		return ruleOf("queue_limit", max(j.QueueLimit, 1), j.QueueLimit <= 1)
	case execution.ReasonMisfire, execution.ReasonUnplaced:
		return misfireRule(j)
	case execution.ReasonDisabled:
		return ruleOf("disabled", true, false)
	case execution.ReasonEarly:
		return ruleOf("starts_at", j.StartsAt.Format(time.RFC3339), false)
	case execution.ReasonOver:
		if j.Ephemeral {
			return ruleOf("ephemeral", true, false)
		}
		return expiryRule(j)
	}
	return rule{}
}

// timeoutRule returns the shorter of the job's timeout and its executor's.
func timeoutRule(j job.Job) rule {
	const name = "timeout"
	set, known := option.OfExecutor(j.Executor)
	if known && slices.ContainsFunc(set.Options, func(o option.Option) bool { return o.Name == name }) {
		o := set.Read(j.ExecutorConfig)
		limit := o.Duration(name)
		if j.Timeout == 0 || (o.Has(name) && limit > 0 && limit < j.Timeout) {
			return ruleOf("executor_config."+name, limit, !o.Has(name))
		}
	}
	return ruleOf(name, j.Timeout, false)
}

// whySkipped explains why a due time or a request did not run.
func whySkipped(r *orrerypb.ExecutionRecord, j job.Job) (sentence string, decided rule) {
	reason := execution.Reason(r.GetReason())
	decided = ruleForReason(reason, j)
	sentence = "It was skipped because "
	if r.GetElsewhere() && (reason == execution.ReasonMisfire || reason == execution.ReasonStartDeadline) {
		return sentence + "the cluster could not take pings at that time. Whether it ran is unknown.", rule{}
	}
	switch reason {
	case execution.ReasonNone:
		return "It was skipped.", decided
	case execution.ReasonOverlap:
		return sentence + formatExecution(r.GetBlocker()) + " of the job had not ended.", decided
	case execution.ReasonQueueFull:
		return sentence + "the job's queue was full.", decided
	case execution.ReasonUnmet:
		if r.GetBackfill() == 0 {
			decided = ruleOf("start_deadline", j.WaitLimit(), j.StartDeadline == 0)
		}
		return sentence + "it gave up waiting for " + awaited(r) + ".", decided
	case execution.ReasonReplaced:
		if by := r.GetTakenOverBy(); by != 0 {
			return sentence + formatExecution(by) + " has taken over its work.", rule{}
		}
		if len(r.GetWaitsFor()) > 0 {
			return sentence + "a newer execution replaced it while it waited for " + awaited(r) + ".", rule{}
		}
		return sentence + "a newer execution replaced it.", decided
	case execution.ReasonMisfire:
		last := wire.Time(max(r.GetDueNs(), r.GetSkippedToNs()))
		if j.Misfire != schedule.MisfireSkip && j.MisfireWindow > 0 &&
			wire.Time(r.GetCreatedNs()).Sub(last) > j.MisfireWindow {
			return sentence +
					"its due time was missed, and was too old to catch up on.", ruleOf(
					"misfire_window", j.MisfireWindow, false,
				)
		}
		return sentence + "its due time was missed. " + describeCatchUp(j), decided
	case execution.ReasonPaused:
		if r.GetPause() != "" {
			return sentence + "it was due in the pause " + r.GetPause() + ".", decided
		}
		return sentence + "the job was edited while the schedule was paused.", decided
	case execution.ReasonDisabled:
		return sentence + "the job was disabled at the time.", decided
	case execution.ReasonPiledUp:
		if r.GetBlocker() == 0 {
			return sentence +
				fmt.Sprintf("a pause holds only the latest %d chained executions of a job.", gate.MaxHeld), decided
		}
		if isOwedInChain(r) {
			return sentence + fmt.Sprintf("%d executions of the job with their own date or values were "+
				"already waiting.",
				max(gate.MaxOwed, j.QueueLimit)), rule{}
		}
		return sentence + fmt.Sprintf(
			"%d due times of the job were already waiting for resources. To let more wait, set start_deadline.",
			gate.MaxInLine,
		), decided
	case execution.ReasonStartDeadline:
		if held := gate.Wait(r.GetHeld()); held != "" {
			return sentence + "it could not start in time: " + describeHold(held, r.GetHeldBy()) + ".", decided
		}
		return sentence + "it could not start in time.", decided
	}
	return sentence + api.DescribeReason(reason, "") + ".", decided
}

// describeCatchUp describes which missed due times the job catches up on.
func describeCatchUp(j job.Job) string {
	switch j.Misfire {
	case schedule.MisfireSkip:
		return "The job does not catch up on missed due times."
	case schedule.MisfireAll:
		return fmt.Sprintf("The job catches up on the latest %d missed due times only.",
			j.MisfirePolicy(job.ClusterConfig{}).Max)
	}
	return "The job catches up on the latest missed due time only."
}

// maxSlotsExplained limits how many slots are explained. Beyond it, only unsuccessful ones are.
const maxSlotsExplained = 4

// whySlots explains an execution that has been assigned to members.
func (c Cluster) whySlots(r *orrerypb.ExecutionRecord, j job.Job) (sentence string, decided rule) {
	slots := r.GetSlots()
	var parts []string
	if len(slots) > maxSlotsExplained {
		bad := slices.DeleteFunc(slices.Clone(slots), func(s *orrerypb.SlotRecord) bool {
			return execution.Outcome(s.GetOutcome()) == execution.OutcomeSucceeded
		})
		parts = append(parts, fmt.Sprintf("It succeeded on %d of %d members.", len(slots)-len(bad), len(slots)))
		slots = bad[:min(len(bad), maxSlotsExplained)]
	}
	for _, s := range slots {
		sentence, of := c.whySlot(r, s, j)
		parts = append(parts, sentence)
		if decided.text == "" {
			decided = of
		}
	}
	if len(r.GetSlots()) == 1 {
		parts = append(parts, whyRetried(slots[0], j)...)
	}
	return strings.Join(parts, " "), decided
}

// whySlot explains the state of an execution on one member.
func (c Cluster) whySlot(
	r *orrerypb.ExecutionRecord, s *orrerypb.SlotRecord, j job.Job,
) (sentence string, decided rule) {
	if len(s.GetAttempts()) == 0 {
		return whyUnstarted(r, s, j)
	}
	last := s.GetAttempts()[len(s.GetAttempts())-1]
	// The job may have been deleted, or have fewer retries by now.
	attempt := attemptCount{n: int(s.GetN()), of: max(int(s.GetN()), j.Retry.Max+1)}
	ended := attempt.format("Attempt", "It") + " " + describeFailure(last, j)
	cancelReason := execution.Reason(r.GetCancelling())
	switch execution.State(s.GetState()) {
	case execution.StateRunning:
		if store.IsOrphaned(s) {
			return "It " + describeOrphan(r, s.GetMember(), j) + ".", onLostRule(j)
		}
		if cancelReason != "" {
			sentence = fmt.Sprintf("It is being stopped on %s%s.", s.GetMember(), because(r.GetCancelling(), s.GetMember()))
			if c.isSick(s.GetMember()) {
				sentence += " That member is sick, so the command may already have ended. For the cause: orrery status."
			}
			return sentence, ruleForReason(cancelReason, j)
		}
		if len(c.pods.of(r, s).causes) > 0 {
			return fmt.Sprintf("It counts as running on %s%s, since %s, but is waiting for Kubernetes.",
				s.GetMember(), attempt.format(", attempt", ""), formatNanos(last.GetAssignedNs())), rule{}
		}
		if c.silent(s) {
			sentence, decided = c.whySilent(s, j)
		} else if c.isSick(s.GetMember()) {
			return whyOnSickMember(s), rule{}
		}
		return fmt.Sprintf("It is running on %s%s, since %s%s.",
			s.GetMember(), attempt.format(", attempt", ""), formatNanos(last.GetAssignedNs()), sentence), decided
	case execution.StateBackoff:
		next := wire.Time(s.GetBackoffSetNs() + s.GetBackoffForNs())
		if c.Now.After(next.Add(minDelay)) {
			return fmt.Sprintf("%s; the next one has been waiting for a member since %s.",
				ended, formatTime(next)), retriesRule(j)
		}
		return fmt.Sprintf("%s; the next attempt starts at %s.", ended, formatTime(next)), retriesRule(j)
	}
	switch outcome := execution.Outcome(s.GetOutcome()); {
	case outcome == execution.OutcomeSucceeded:
		return fmt.Sprintf("It succeeded on %s%s.", s.GetMember(), attempt.format(" with attempt", "")), rule{}
	case cancelReason != "" && execution.Reason(last.GetReason()) == execution.ReasonRefused:
		// Cancelled before the member accepted it.
		return "It never started" + because(string(cancelReason), s.GetMember()) + ".", ruleForReason(cancelReason, j)
	case cancelReason != "" && last.GetReason() != string(cancelReason) &&
		execution.Outcome(last.GetOutcome()) != execution.OutcomeNone:
		return fmt.Sprintf("%s; then %s.",
			ended, api.DescribeReason(cancelReason, s.GetMember())), ruleForReason(cancelReason, j)
	case cancelReason != "" || outcome == execution.OutcomeCancelled:
		reason := cmp.Or(string(cancelReason), r.GetReason())
		return fmt.Sprintf("It was stopped on %s%s.",
			s.GetMember(), because(reason, s.GetMember())), ruleForReason(execution.Reason(reason), j)
	case execution.Reason(last.GetReason()) == execution.ReasonParameters:
		return "It did not start" + because(last.GetReason(), "") + ". That is never retried.", rule{}
	case s.GetTakenOverBy() != 0:
		return fmt.Sprintf("%s. It was not retried, because %s has taken over its work.",
			ended, formatExecution(s.GetTakenOverBy())), rule{}
	case s.GetFinal() && outcome == execution.OutcomeFailed && int(s.GetN()) <= j.Retry.Max:
		return ended + ". It had already ended as lost, so it was not retried.", onLostRule(j)
	case outcome == execution.OutcomeLost && j.OnLost == job.OnLostFail:
		return ended + ".", onLostRule(j)
	case j.OnLost == job.OnLostWait && isLostFor(s, execution.ReasonShutdown):
		return ended + ". Such an attempt is never retried automatically.", onLostRule(j)
	case int(s.GetN()) <= j.Retry.Max && j.Retry.On != job.RetryOnAny:
		return ended + ".", ruleOf("retry.on", j.Retry.On, false)
	case outcome == execution.OutcomeLost && int(s.GetN()) > j.Retry.Max:
		return ended + ". No retries were left.", retriesRule(j)
	case execution.Reason(last.GetReason()) == execution.ReasonTimeout:
		return ended + ".", timeoutRule(j)
	}
	return ended + ".", retriesRule(j)
}

// whyUnstarted explains a slot that was assigned to a member but never started.
func whyUnstarted(r *orrerypb.ExecutionRecord, s *orrerypb.SlotRecord, j job.Job) (sentence string, decided rule) {
	if execution.State(s.GetState()) != execution.StateClosed && len(r.GetMembers()) > 0 {
		return "It is waiting for " + s.GetMember() + ", where it has to run.", rule{}
	}
	if execution.State(s.GetState()) != execution.StateClosed {
		return "It is waiting for a member: " + s.GetMember() + " did not start it.", rule{}
	}
	reason := cmp.Or(r.GetCancelling(), r.GetReason())
	return "It never started" + because(reason, s.GetMember()) + ".", ruleForReason(execution.Reason(reason), j)
}

// silent reports whether an attempt runs on a member that is not alive.
func (c Cluster) silent(s *orrerypb.SlotRecord) bool {
	return len(c.Members) > 0 && execution.State(s.GetState()) == execution.StateRunning &&
		!slices.ContainsFunc(c.Members, func(m placement.Candidate) bool { return m.Member == s.GetMember() })
}

// wasRemoved reports whether the silent member of a slot is a remote worker that is no longer listed.
func (c Cluster) wasRemoved(s *orrerypb.SlotRecord) bool {
	remote := slices.ContainsFunc(s.GetAttempts(), func(a *orrerypb.AttemptRecord) bool {
		return a.GetN() == s.GetN() && a.GetAdmission() != 0
	})
	return remote &&
		!slices.ContainsFunc(c.Disconnected, func(m placement.Candidate) bool { return m.Member == s.GetMember() })
}

// isUnlisted reports whether the list of members is known, and lacks the member of a slot.
func (c Cluster) isUnlisted(s *orrerypb.SlotRecord) bool {
	return c.IsListed != nil && !c.IsListed(s.GetMember())
}

// whySilent describes what will happen to an attempt on a member that is not alive.
func (c Cluster) whySilent(s *orrerypb.SlotRecord, j job.Job) (sentence string, decided rule) {
	lostAfter := text.FormatDuration(c.Config.WithDefaults().LostAfter)
	if c.wasRemoved(s) {
		return fmt.Sprintf(", but %s was removed: the attempt will be declared lost within %s",
			s.GetMember(), lostAfter), rule{}
	}
	// Gossip drops a member that was deleted, but also one that failed long ago. Only a deletion ends the wait.
	if j.OnLost == job.OnLostWait && c.isUnlisted(s) {
		return fmt.Sprintf(", but %s is no longer listed: if it was deleted, the attempt will be declared lost "+
			"within %s; otherwise the job waits for it to return", s.GetMember(), lostAfter), onLostRule(j)
	}
	sentence = fmt.Sprintf(", but %s does not respond", s.GetMember())
	if j.OnLost == job.OnLostWait {
		return sentence + ", and the job waits for it to return", onLostRule(j)
	}
	return sentence + fmt.Sprintf(": the attempt will be declared lost after %s without contact",
		lostAfter), onLostRule(j)
}

// Orphan says where the orphaned attempt of a member may run, and how its execution ends. The phrase follows the
// execution's name. view is nil if the job was deleted.
func Orphan(r *orrerypb.ExecutionRecord, member string, view *orrerypb.JobView) string {
	if view == nil {
		return describeOrphan(r, member, job.Job{OnLost: job.OnLostWait}) // a cancel is right for any job
	}
	return describeOrphan(r, member, JobThen(view, r))
}

func describeOrphan(r *orrerypb.ExecutionRecord, member string, j job.Job) string {
	where, first := "on", "make sure that machine is off"
	if job.RunsPods(&j) {
		where, first = "as a pod of", "a server or worker with that namespace reports the pod's end; if kubectl get pods shows none"
	}
	phrase := fmt.Sprintf("may still run %s the machine that was formerly named %s: ", where, member)
	if j.OnLost != job.OnLostWait {
		return phrase + "it counts as lost when that machine's lease expires"
	}
	return phrase + fmt.Sprintf("%s, then run orrery execution cancel %d", first, r.GetId())
}

// whyRetried explains why a running or successful attempt is a retry.
func whyRetried(s *orrerypb.SlotRecord, j job.Job) []string {
	all := s.GetAttempts()
	if len(all) < 2 ||
		(execution.State(s.GetState()) != execution.StateRunning &&
			execution.Outcome(s.GetOutcome()) != execution.OutcomeSucceeded) {
		return nil
	}
	before, last := all[len(all)-2], all[len(all)-1]
	because := "because"
	if waited := wire.Time(last.GetAssignedNs()).Sub(wire.Time(before.GetEndedNs())); waited >= minDelay {
		because = waited.Round(time.Second/10).String() + " after"
	}
	return []string{fmt.Sprintf("It was retried %s attempt %d %s.", because, before.GetN(), describeFailure(before, j))}
}

func capitalize(sentence string) string { return strings.ToUpper(sentence[:1]) + sentence[1:] }

// describeFailure describes how and where an unsuccessful attempt ended.
func describeFailure(a *orrerypb.AttemptRecord, j job.Job) string {
	if text := describePodFailure(a, j); text != "" {
		return text
	}
	switch {
	case execution.Outcome(a.GetOutcome()) == execution.OutcomeLost:
		return "was lost" + because(a.GetReason(), a.GetMember()) + aboutUnseenEnd(a, j)
	case work.CallNotSent(a):
		return "failed on " + a.GetMember() + " before its call was sent"
	case work.CallUnanswered(a):
		return "failed on " + a.GetMember() + " without a response to its call"
	case api.HTTPStatus(a) != "":
		return "failed on " + a.GetMember() + " with " + api.WrongResponse(a)
	case api.WrongResponse(a) != "":
		return "failed on " + a.GetMember() + " because the " + api.WrongResponse(a)
	case execution.Reason(a.GetReason()) == execution.ReasonExit:
		return fmt.Sprintf("failed on %s with exit code %d", a.GetMember(), a.GetResult().GetExitCode())
	case execution.Reason(a.GetReason()) == execution.ReasonTimeout:
		return fmt.Sprintf("timed out on %s", a.GetMember())
	}
	return "failed on " + a.GetMember() + because(a.GetReason(), a.GetMember())
}
