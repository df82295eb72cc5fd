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
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxWorkLabel is how many characters of a run's values or key a cause shows: enough to recognize them.
const maxWorkLabel = 80

// Dismiss lets undone work of a job go, and returns what the job still needs attention for. The error is Conflict if
// the request selects nothing.
func (r *Reporter) Dismiss(c *gateway.Client, job string, request api.Dismiss) ([]api.Attention, error) {
	var id execution.ID
	var date schedule.Date
	var invalidID, invalidDate error
	if request.Execution != "" {
		id, _, invalidID = api.ParseExecutionID(request.Execution)
	}
	if request.Date != "" {
		date, invalidDate = schedule.ParseDate(request.Date)
	}
	command := &orrerypb.Dismiss{Job: job, Execution: uint64(id), Date: int32(date), Note: request.Note}
	if err := c.Unless(cmp.Or(invalidID, invalidDate)).Dismiss(command); err != nil {
		return nil, err
	}
	left, err := r.Attention(c, job)
	if check.CodeOf(err) == check.NotFound { // it was deleted before a repetition of the request
		return []api.Attention{}, nil
	}
	return left, err
}

// addWork adds to an entry which work it is about, also at the start of its cause.
func addWork(a *api.Attention, k *concern) {
	work := k.GetUndone()
	a.Owed = attention.IsOwed(k.Concern)
	a.Bookings = int(k.Bookings)
	a.More = int(k.More)
	switch k.Kind {
	case attention.Late:
		a.Date = schedule.Date(k.Late.GetDate()).String()
		a.Dismissible = true
	case attention.Stranded:
		a.Behind = api.FormatID(work.GetBehind())
		a.Dismissible = a.Behind != ""
	default:
		a.Dismissible = work != nil || a.Owed
	}
	a.Execution = cmp.Or(a.Execution, api.FormatID(work.GetExecution()))
	if work.GetOwed() && work.Date != 0 {
		a.Date = schedule.Date(work.Date).String()
		a.Booking = work.Booking
		a.Params = shownParams(work.Values)
		a.Due = wire.Time(work.Occurrence)
		a.Cause = workLabel(*a) + ": " + a.Cause
	}
	if k.Kind == attention.Failed && k.Bookings > 1 && k.Execution != 0 {
		a.Cause += fmt.Sprintf("; %d bookings have failed", k.Bookings)
	}
}

// shownParams returns values by name, with secret ones masked; nil if there are none.
func shownParams(values *orrerypb.Values) map[string]string {
	if len(values.GetPlain())+len(values.GetSealed()) == 0 {
		return nil
	}
	shown := map[string]string{}
	maps.Copy(shown, values.Plain)
	for name := range values.Sealed {
		shown[name] = option.Redacted
	}
	return shown
}

// workLabel returns a phrase such as "for 2027-03-01, customer=acme".
func workLabel(a api.Attention) string {
	own := []rune(cmp.Or(strings.Join(assignments(a.Params), " "), a.Booking))
	if len(own) > maxWorkLabel {
		own = append(own[:maxWorkLabel], '…')
	}
	when := a.Date
	if !a.Due.IsZero() {
		when += " (due " + a.Due.UTC().Format(time.RFC3339) + ")"
	}
	return strings.TrimSuffix("for "+when+", "+string(own), ", ")
}

// assignments returns each value as name=value, sorted.
func assignments(params map[string]string) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(params)) {
		all = append(all, name+"="+params[name])
	}
	return all
}

// whyForgotten returns the cause of undone work whose run has left the history, or "" for any other concern.
func whyForgotten(k *concern) string {
	switch work := k.GetUndone(); {
	case k.Dropped > 0:
		return fmt.Sprintf("%d older executions have left work undone, too many to list", k.Dropped)
	case work.GetReason() != "" && k.Execution == 0:
		return fmt.Sprintf("execution %d ended with the reason %s, and is no longer in the history", work.Execution,
			work.Reason)
	}
	return ""
}

// cureWithoutRepair returns the cure for owed work that has no execution to retry.
func cureWithoutRepair(k *concern) api.Cure {
	work := k.GetUndone()
	date := schedule.Date(work.GetDate()).String()
	cure, command := api.Cure{Action: api.CureDismiss, Job: k.Job}, []string{"orrery", "job", "dismiss", k.Job}
	switch {
	case work == nil:
		cure.Advice = "find them with orrery execution list, and retry them as well as the executions listed here; " +
			"then dismiss the rest"
	case canRunAgain(work) && !k.leftMembersOut(): // a new run would repeat the work of the other members
		cure = api.Cure{Action: api.CureRun, Job: k.Job, Date: date, Params: shownParams(work.Values)}
		switch {
		case work.Missed:
		case work.Execution == 0: // the reader may not see it
			cure.Advice = "ask a user with the role run in the job's former scope too for a retry, " +
				"because a new execution repeats any parts that succeeded; or else start over"
		default:
			cure.Advice = "it can only be run again from the start, which repeats the parts that succeeded"
		}
		command = []string{"orrery", "job", "run", k.Job, "--date", date}
		for _, value := range assignments(cure.Params) {
			command = append(command, "-p", value)
		}
	case work.Execution == 0 && work.Behind == 0:
		cure.Advice = "do its work by hand, and then dismiss it"
		command = append(command, "--date", date)
	default:
		cure.Advice = "do its work by hand, and then dismiss it"
		cure.Execution = api.FormatID(cmp.Or(work.Execution, work.Behind))
		command = append(command, "--execution", cure.Execution)
	}
	if work.GetBooking() != "" && !work.Chained {
		retry := shellquote.Join("orrery", "booking", "retry", k.Job, work.Booking)
		cure.Advice = "run " + retry + "; if the booking is no longer kept, " + cure.Advice
	}
	cure.Command = shellquote.Join(command...)
	return cure
}

// fromArchive returns a retry instead of the given cure if the failed execution of a concern has left the history, and
// can be retried from the archive. It does not read the archive, which may be slow or away.
func (s *survey) fromArchive(cure api.Cure, k *concern, j job.Job) api.Cure {
	work := k.GetUndone()
	isForgotten := k.Kind == attention.Failed && k.Execution == 0 && work.GetExecution() != 0 && k.Culprit == k.Job
	if !isForgotten || (cure.Action != api.CureRun && cure.Action != api.CureDismiss) {
		return cure
	}
	hasSecrets := len(work.Values.GetSealed()) > 0
	isUnarchived := func(need job.Need) bool { return gateway.TakesUnarchived(j, need.Job) }
	lacksInput := work.Chained && (hasSecrets || slices.ContainsFunc(j.Needs, isUnarchived))
	isOfBooking := work.Booking != "" && !work.Chained // its cure begins with orrery booking retry
	if lacksInput || isOfBooking {
		return cure
	}
	settings, _ := s.c.Settings() // without them, the given cure holds
	completeSince := settings.Archive.GetCompleteSinceNs()
	if settings.Archive.GetLocation() == nil || work.AtNs < completeSince {
		return cure
	}
	advice := "retry it from the archive, which runs only what has not succeeded"
	if hasSecrets {
		advice += ", and give its secret values again with -p"
	}
	if completeSince != 0 { // that is a time of creation, and only the end of the execution is known
		advice = "if the archive lacks it, use " + cure.Command + "; otherwise " + advice
	}
	id := api.FormatID(work.Execution)
	return api.Cure{Action: api.CureRetry, Job: k.Job, Execution: id, Advice: advice, Command: "orrery execution retry " + id}
}

// canRunAgain reports whether a new run can have the same date and values as some work.
func canRunAgain(work *orrerypb.Undone) bool {
	hasValues := work.Values != nil && len(work.Values.Sealed) == 0
	if work.Occurrence != 0 || work.Origin != 0 {
		return false
	}
	return work.Subject == 0 || (hasValues && work.Booking == "" && !work.Chained)
}

// whyDisabled returns the cause of a chain that stops at a disabled job.
func whyDisabled(k *concern) string {
	if k.Foreign {
		return "its chain stops at " + k.Culprit + ", which is disabled"
	}
	shown := min(len(k.Behind), maxItems)
	cause := "its chain stops at this job, and does not reach " + strings.Join(k.Behind[:shown], ", ")
	if more := len(k.Behind) - shown; more > 0 {
		cause += fmt.Sprintf(" and %d more", more)
	}
	return cause
}
