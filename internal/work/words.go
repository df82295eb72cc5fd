package work

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Warnings returns all that speaks against a request for the work with the given standing, as clauses in lower case.
// It ignores the request's intent and confirmation. s may be nil.
func Warnings(s *orrerypb.Standing, r Request) []string {
	switch r.Way {
	case Redo:
		return againstRedo(s, r.Reverted)
	case Mark:
		return againstMark(s, r.Unfinished)
	case Booking:
		return againstBooking(s)
	}
	return slices.Concat(repeats(s), doubts(s), changes(s, r.Way))
}

// againstRedo says which values a redo would get from an edit, and which decisions of people it would not keep.
func againstRedo(s *orrerypb.Standing, reverted []Reverted) (clauses []string) {
	if ChangesValues(s) {
		clauses = changes(s, Redo)
	}
	for _, r := range reverted {
		clause := fmt.Sprintf("%s would not keep the values that were corrected in execution %d", r.Job, r.Execution)
		if len(r.Skipped) > 0 {
			clause = fmt.Sprintf("%s would also run the items that were skipped: %s", r.Job, nameSome(r.Skipped, len(r.Skipped)))
		}
		clauses = append(clauses, clause)
	}
	return clauses
}

// againstMark says why the jobs that follow a mark as done may run twice, or with wrong values. That the work itself may
// have happened does not speak against a mark.
func againstMark(s *orrerypb.Standing, unfinished []string) []string {
	clauses := laterChanges(s)
	if StateOf(s) == UnderWay {
		clauses = append(clauses, fmt.Sprintf("execution %d is doing the same work, and would not stop", s.By))
	}
	for _, d := range s.GetDoubts() {
		if Doubt(d.Kind) == LaterJobRan {
			clauses = append(clauses, DescribeDoubt(s, d))
		}
	}
	if len(unfinished) > 0 {
		clauses = append(clauses, fmt.Sprintf(
			"the jobs that follow would get what an unsuccessful attempt has written for %s, "+
				"so give the true results with -p", nameSome(unfinished, len(unfinished))))
	}
	return clauses
}

// againstBooking names the retry that would run beside a booking.
func againstBooking(s *orrerypb.Standing) []string {
	if s.GetExecution() == 0 {
		return nil
	}
	cure := "dismiss"
	if StateOf(s) == UnderWay {
		cure = "cancel"
	}
	return []string{fmt.Sprintf("a booking is work of its own, and does not replace the retry of execution %d; "+
		"if it is meant to, %s that execution", s.Execution, cure)}
}

// repeats says what a new execution would certainly do a second time.
func repeats(s *orrerypb.Standing) []string {
	var clause string
	old, by := s.GetExecution(), s.GetBy()
	switch state := StateOf(s); {
	case state == UnderWay && s.Replaces:
		clause = fmt.Sprintf("execution %d waits for a member to do the same work; a new run replaces it", by)
	case state == UnderWay && s.TakesOver:
		clause = fmt.Sprintf("execution %d is doing the same work; a new run ends its retries, "+
			"and does not continue its chain", by)
	case state == UnderWay && old != 0: // a retry leaves out the items that are done when it starts
		clause = fmt.Sprintf("execution %d is doing the same work, and has not ended, so it may be done twice", by)
	case state == UnderWay:
		clause = fmt.Sprintf("execution %d is doing the same work, and has not ended, so both would run", by)
	case state == Continued:
		clause = fmt.Sprintf("execution %d has continued the work of execution %d, so retry %[1]d instead", by, old)
	case state == Done && old == 0:
		clause = fmt.Sprintf("execution %d has succeeded for the same date and values", by)
	case state == Done && by != 0:
		clause = fmt.Sprintf("execution %d has done the work of execution %d", by, old)
	case state == Done:
		clause = fmt.Sprintf("the work of execution %d has been done or dismissed since", old)
	case state == LetGo:
		clause = fmt.Sprintf("the work of execution %d was dismissed", old)
	case s.GetRepeatedCount() > 0:
		clause = fmt.Sprintf("a new run may repeat %s that succeeded in execution %d (%s), "+
			"whereas orrery execution retry %[2]d runs only the rest",
			check.Plural(int(s.RepeatedCount), "item"), old, nameSome(s.RepeatedItems, int(s.RepeatedCount)))
	default:
		return nil
	}
	return []string{clause}
}

// namedAtMost is how many items or results a clause names.
const namedAtMost = 5

// nameSome lists the first texts of a list that has total entries.
func nameSome(texts []string, total int) string {
	var names []string
	for _, text := range texts[:min(len(texts), namedAtMost)] {
		names = append(names, check.Shorten(text))
	}
	if len(names) < total {
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}

// doubts says why work that is listed as undone may have happened, with a clause for each reason.
func doubts(s *orrerypb.Standing) (clauses []string) {
	for _, d := range s.GetDoubts() {
		clauses = append(clauses, DescribeDoubt(s, d))
	}
	return clauses
}

// DescribeDoubt words one of the doubts of s, as a clause in lower case.
func DescribeDoubt(s *orrerypb.Standing, d *orrerypb.Doubt) string {
	switch Doubt(d.Kind) {
	case SameValues:
		return fmt.Sprintf("execution %d has succeeded with the values that this retry would have; "+
			"if that was the work of execution %d, use orrery execution done %[2]d", d.Execution, s.Execution)
	case Twin:
		return fmt.Sprintf("execution %d was booked or started by hand for the same date; "+
			"if that is the work of execution %d, dismiss %[2]d instead", d.Execution, s.Execution)
	case LaterJobRan:
		return fmt.Sprintf("a later job of the chain was run by hand for this date, as execution %d, "+
			"and would run again unless you disable it meanwhile, or first mark its item as done", d.Execution)
	}
	return fmt.Sprintf("execution %d %s", d.Execution, doubtClauses[Doubt(d.Kind)])
}

var doubtClauses = map[Doubt]string{
	Unseen:        "may have done its work, because nobody saw its command end",
	LateSuccess:   "has an attempt that succeeded after it was given up as lost",
	BeforeRestore: "may have run before the restore",
	Unwitnessed:   "is from before a restore, and its work may have been done since the snapshot",
	CallSent:      "got no response, but its call may have taken effect",
	RedoFailed:    "has failed to redo an earlier job, so this input is outdated; retry that execution instead",
	Overtaken:     "is older than a run that has succeeded, and a retry may undo that run",
}

// overwrites says that the values of a retry match no undone work, and would replace those of the latest.
func overwrites(s *orrerypb.Standing) []string {
	if len(s.GetOverwritten()) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("no failure was given these values, so they would replace %s in execution %d, "+
		"and that work would no longer be listed", nameValues(s.Overwritten), s.Execution)}
}

// changes says how the values of a new execution differ from those of the execution that has left the work.
func changes(s *orrerypb.Standing, way Way) (clauses []string) {
	for _, e := range s.GetEdited() {
		clauses = append(clauses, fmt.Sprintf(
			"execution %d had %s=%s, but the default is now %s, so give the value that you mean with -p",
			s.Execution, e.Name, check.Shorten(e.Before), check.Shorten(e.After)))
	}
	clauses = append(clauses, laterChanges(s)...)
	if len(s.GetDropped()) == 0 {
		return clauses
	}
	clause := fmt.Sprintf("execution %d had %s, which ", s.Execution, nameValues(s.Dropped))
	switch {
	case way == NewRun:
		clause += fmt.Sprintf("a new run lacks and orrery execution retry %d keeps", s.Execution)
	case len(s.Defaulted) > 0:
		clause += fmt.Sprintf("the edited job no longer takes, so give %s with -p", strings.Join(s.Defaulted, ", "))
	default:
		clause += "the edited job no longer takes"
	}
	return append(clauses, clause)
}

// laterChanges says which values of the chain its later jobs have lost to an edit.
func laterChanges(s *orrerypb.Standing) (clauses []string) {
	for _, later := range s.GetLater() {
		clauses = append(clauses, fmt.Sprintf(
			"the chain has %s, which the later job %s no longer takes since an edit, so give %s with -p",
			nameValues(later.Dropped), later.Job, strings.Join(later.Defaulted, ", ")))
	}
	return clauses
}

// nameValues lists values as name=value. Of a secret value, it gives only the name.
func nameValues(values []*orrerypb.Value) string {
	var names []string
	for _, v := range values {
		if v.Secret {
			names = append(names, "a secret value of "+v.Name)
		} else {
			names = append(names, v.Name+"="+check.Shorten(v.Value))
		}
	}
	return strings.Join(names, ", ")
}
