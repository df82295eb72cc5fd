package work

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// Overdue is a due time that has passed without a decision, as in a pause. A person may do its work meanwhile.
type Overdue struct {
	Date int32
	Due  int64 // in Unix nanoseconds

	// Until is the next due time if that is for the same date, so that one run makes up for one due time. Otherwise it
	// is 0.
	Until int64
}

// IsMadeUpBy reports whether a person's run for a date, created at a time in Unix nanoseconds, stands for the due time.
// The run must satisfy [DoesWholeDate].
func (o Overdue) IsMadeUpBy(date int32, created int64) bool {
	return date == o.Date && created >= o.Due && (o.Until == 0 || created < o.Until)
}

// DoesWholeDate reports whether x does all that a due time of its date would do.
func DoesWholeDate(x *orrerypb.ExecutionRecord) bool {
	return KeyOf(x).Covers(Key{Date: x.Date}) && len(x.Parents) == 0 && !x.PartOfList && !x.Completes && !x.Redoes
}
