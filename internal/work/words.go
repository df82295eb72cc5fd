package work

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Warnings returns all that speaks against starting the work with the given standing, as clauses in lower case. It is
// for a request that has started anyway. s may be nil.
func Warnings(s *orrerypb.Standing, isRetry bool) []string {
	return slices.Concat(repeats(s), doubts(s), changes(s, isRetry))
}

// repeats says what a new execution would certainly do a second time.
func repeats(s *orrerypb.Standing) []string {
	var clause string
	old, by := s.GetExecution(), s.GetBy()
	switch state := StateOf(s); {
	case state == UnderWay && s.TakesOver:
		clause = fmt.Sprintf("execution %d is doing the same work; a new run ends its retries, "+
			"and does not continue its chain", by)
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
			check.Plural(int(s.RepeatedCount), "item"), old, nameItems(s))
	default:
		return nil
	}
	return []string{clause}
}

// nameItems lists the first of the items that would repeat.
func nameItems(s *orrerypb.Standing) string {
	var names []string
	for _, text := range s.RepeatedItems {
		names = append(names, check.Shorten(text))
	}
	if len(names) < int(s.RepeatedCount) {
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}

// doubts says why work that is listed as undone may have happened.
func doubts(s *orrerypb.Standing) []string {
	if StateOf(s) != InDoubt {
		return nil
	}
	clause := fmt.Sprintf("execution %d %s", cmp.Or(s.By, s.Execution), doubtClauses[Doubt(s.Doubt)])
	switch Doubt(s.Doubt) {
	case SameValues:
		clause = fmt.Sprintf("execution %d has succeeded with the values that this retry would have; "+
			"if that was the work of execution %d, use orrery execution done %[2]d", s.By, s.Execution)
	case Twin:
		clause = fmt.Sprintf("execution %d was booked or started by hand for the same date; "+
			"if that is the work of execution %d, dismiss %[2]d instead", s.By, s.Execution)
	case LaterJobRan:
		clause = fmt.Sprintf("a later job of the chain was run by hand for this date, as execution %d, "+
			"and would run again unless you disable it meanwhile, or first mark its item as done", s.By)
	}
	return []string{clause}
}

var doubtClauses = map[Doubt]string{
	Unseen:        "may have done its work, because nobody saw its command end",
	LateSuccess:   "has an attempt that succeeded after it was given up as lost",
	BeforeRestore: "may have run before the restore",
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
func changes(s *orrerypb.Standing, isRetry bool) (clauses []string) {
	for _, e := range s.GetEdited() {
		clauses = append(clauses, fmt.Sprintf(
			"execution %d had %s=%s, but the default is now %s, so give the value that you mean with -p",
			s.Execution, e.Name, check.Shorten(e.Before), check.Shorten(e.After)))
	}
	for _, later := range s.GetLater() {
		clauses = append(clauses, fmt.Sprintf(
			"the chain has %s, which the later job %s no longer takes since an edit, so give %s with -p",
			nameValues(later.Dropped), later.Job, strings.Join(later.Defaulted, ", ")))
	}
	if len(s.GetDropped()) == 0 {
		return clauses
	}
	clause := fmt.Sprintf("execution %d had %s, which ", s.Execution, nameValues(s.Dropped))
	switch {
	case !isRetry:
		clause += fmt.Sprintf("a new run lacks and orrery execution retry %d keeps", s.Execution)
	case len(s.Defaulted) > 0:
		clause += fmt.Sprintf("the edited job no longer takes, so give %s with -p", strings.Join(s.Defaulted, ", "))
	default:
		clause += "the edited job no longer takes"
	}
	return append(clauses, clause)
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
