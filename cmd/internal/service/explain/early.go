package explain

import (
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// DueTimes names a range of due times, or a single one.
func DueTimes(first, last time.Time) string { return unmarked(formatRange(first, last)) }

func formatRange(first, last time.Time) string {
	if first.Equal(last) {
		return formatTime(first)
	}
	return formatTime(first) + " to " + formatTime(last)
}

// aboutEarly returns sentences, with a leading space, on an execution that ran while the cluster's time was
// ahead, or "".
func (c Cluster) aboutEarly(r *orrerypb.ExecutionRecord, job *orrerypb.JobState) string {
	if !r.GetEarly() || len(r.GetSlots()) == 0 {
		return ""
	}
	if first, _ := store.EarlyRuns(job, c.Now); first.IsZero() || !store.RanEarly(job, r.GetDueNs()) {
		return " The cluster's time was later set back to before its due time, so it may have run early."
	}
	return " It ran early, because the cluster's time was ahead. " + howToRerun(job)
}

// aboutEarlyRuns returns sentences, with a leading space, on a job's recent early runs, or "" if it has none or
// if they include the due time that has been explained.
func (c Cluster) aboutEarlyRuns(job *orrerypb.JobState, explained time.Time) string {
	first, last := store.EarlyRuns(job, c.Now)
	if first.IsZero() || store.RanEarly(job, wire.Nanos(explained)) {
		return ""
	}
	return " It ran early for " + formatRange(first, last) +
		", because the cluster's time was ahead. " + howToRerun(job)
}

func howToRerun(job *orrerypb.JobState) string {
	return "A due time is not repeated automatically: to repeat it, run orrery job rerun-early " + job.GetName() + "."
}
