package facts

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
)

// TroubleOf returns the problems of a job since its last recovery. Failures from before version
// 5 count too.
func TroubleOf(j *orrerypb.JobState) orrery.News {
	if j.Trouble == 0 && IsFailure(j.LastOutcome) {
		return orrery.NewsFailure
	}
	return orrery.News(j.Trouble)
}

// RanEarly reports whether a due time is among the early runs of a job.
func RanEarly(j *orrerypb.JobState, due int64) bool { return fired.Spans(j.GetEarly()).Has(due) }

// DueOf returns the next due time for the scheduler to decide, or 0.
func DueOf(j *orrerypb.JobState) int64 {
	if j.Disabled || j.Deleted {
		return 0
	}
	return j.NextNs
}

// WakeOf returns when the scheduler must examine a job: at its next due time, or at the end of the
// pause that holds it; 0 is never.
func WakeOf(j *orrerypb.JobState) int64 {
	if DueOf(j) == 0 {
		return 0 // it may be held for its bookings
	}
	return max(j.NextNs, j.PausedUntilNs)
}

// IsEnabled reports whether a job may have due times.
func IsEnabled(j *orrerypb.JobState) bool { return !j.Disabled && !j.Deleted && !j.Over }

// WithDisabled returns a copy of a definition with disabled set.
func WithDisabled(definition *orrerypb.Job, disabled bool) *orrerypb.Job {
	changed := proto.CloneOf(definition)
	changed.Disabled = disabled
	return changed
}

// Holdable reports whether a job has anything that a pause could hold back.
func Holdable(j *orrerypb.JobState) bool {
	return IsEnabled(j) && (j.NextNs != 0 || j.Bookings > j.BookingsHeld)
}

// FailurePause returns the name of the pause that a job's pause_after has begun or, without one, its usual name.
func FailurePause(job *orrerypb.JobState) string {
	name := "failing-" + job.Name
	if len(name) > 128 { // the longest name
		name = fmt.Sprintf("failing-%d-%.16s", job.Uid, job.Name)
	}
	return cmp.Or(job.FailurePause, name)
}

// HadName reports whether a job had a name before it was renamed. state may be nil.
func HadName(state *orrerypb.JobState, name string) bool {
	return slices.ContainsFunc(state.GetFormerNames(), func(former *orrerypb.FormerName) bool {
		return former.Name == name
	})
}

func ScopeOfJob(job *orrerypb.Job) string { return job.GetMetadata()[orrery.ScopeKey] }
