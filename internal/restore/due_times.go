package restore

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// dueTimes says which of a job's due times since a snapshot are accounted for. The zero value has none.
type dueTimes struct {
	dates       []int32        // for which a due time has an end
	occurrences map[int64]bool // the due times with an end that stand for themselves, and not for their dates
	paused      [][2]int64     // the first and the last of due times that a pause has skipped
}

// add takes note of an execution, if it is for a due time. Other spans of skipped due times than those of a pause
// account for nothing: the work that they have left undone is in no row.
func (d *dueTimes) add(x *orrerypb.ExecutionRecord) {
	switch {
	case !work.IsForDueTime(x):
	case x.Pause != "":
		d.paused = append(d.paused, [2]int64{x.DueNs, max(x.DueNs, x.SkippedToNs)})
	case x.SkippedToNs != 0:
	case x.Occurrence != 0:
		if d.occurrences == nil {
			d.occurrences = map[int64]bool{}
		}
		d.occurrences[x.Occurrence] = true
	case !slices.Contains(d.dates, x.Date):
		d.dates = append(d.dates, x.Date)
	}
}

// KnowsDueTime is like [JobEvidence.HasEndOf], but the guess of an earlier restore counts too. j may be nil.
func (j *JobEvidence) KnowsDueTime(due *orrerypb.FireTime) bool {
	return j != nil && (j.HasEndOf(due) || j.guessed.has(due))
}

// HasEndOf reports whether the evidence has a true end for the work of a due time, or shows that a pause has skipped it.
func (j *JobEvidence) HasEndOf(due *orrerypb.FireTime) bool { return j.dueTimes.has(due) }

func (d *dueTimes) has(due *orrerypb.FireTime) bool {
	isPaused := func(span [2]int64) bool { return span[0] <= due.DueNs && due.DueNs <= span[1] }
	switch {
	case slices.ContainsFunc(d.paused, isPaused):
		return true
	case due.SharesDate:
		return d.occurrences[due.DueNs]
	}
	return slices.Contains(d.dates, due.Date)
}
