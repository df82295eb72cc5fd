package facts

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
)

// IsEnabled reports whether a job may have due times: it is not disabled, not deleted, and not an ephemeral job that is
// done.
func IsEnabled(j *orrerypb.JobState) bool { return !j.Disabled && !j.Deleted && !j.Over }

// NextDue returns a job's first due time that has been neither fired nor skipped. It returns 0 if there is no such
// time, or if the job is disabled or deleted.
func NextDue(j *orrerypb.JobState) int64 {
	if j.Disabled || j.Deleted {
		return 0
	}
	return j.NextNs
}

// WakeTime returns when the Scheduler must next examine a job's schedule: at the next due time, or at the end of the
// pause that holds that due time. 0 means never.
func WakeTime(j *orrerypb.JobState) int64 {
	if NextDue(j) == 0 {
		// PausedUntilNs may still be set, if a pause holds the job's bookings. Bookings have their own index.
		return 0
	}
	return max(j.NextNs, j.PausedUntilNs)
}

// HasWorkToHold reports whether a job is enabled and has something that a pause could delay: a due time, or a waiting
// booking that is not already held by a restore.
func HasWorkToHold(j *orrerypb.JobState) bool {
	return IsEnabled(j) && (j.NextNs != 0 || j.Bookings > j.BookingsHeld)
}

// RanEarly reports whether a job fired a due time too early, because the cluster's time was ahead and has since stepped
// back. j may be nil.
func RanEarly(j *orrerypb.JobState, due int64) bool { return fired.Spans(j.GetEarly()).Has(due) }

// TroubleOf returns the kinds of problems that a job has had since its last recovery. States before version 5 did not
// record problems, so a job without any whose last run failed or was lost counts as having a failure.
func TroubleOf(j *orrerypb.JobState) job.News {
	if j.Trouble == 0 && IsFailure(j.LastOutcome) {
		return job.NewsFailure
	}
	return job.News(j.Trouble)
}

// FailurePauseName returns the name of the pause that a job's pause_after has created after repeated failures. If there
// is no such pause, it returns the default name, such as "failing-backup".
func FailurePauseName(job *orrerypb.JobState) string {
	name := "failing-" + job.Name
	if len(name) > 128 { // the maximum length of a pause's name
		name = fmt.Sprintf("failing-%d-%.16s", job.Uid, job.Name)
	}
	return cmp.Or(job.FailurePause, name)
}

// HadName reports whether name is among the recorded former names of a renamed job. state may be nil.
func HadName(state *orrerypb.JobState, name string) bool {
	return slices.ContainsFunc(state.GetFormerNames(), func(former *orrerypb.FormerName) bool {
		return former.Name == name
	})
}

// ScopeOfJob returns the scope that a job's definition names, or "" if it names none or j is nil.
func ScopeOfJob(j *orrerypb.Job) string { return j.GetMetadata()[job.ScopeKey] }

// WithDisabled returns a deep copy of a job's definition in which Disabled has the given value.
func WithDisabled(definition *orrerypb.Job, disabled bool) *orrerypb.Job {
	changed := proto.CloneOf(definition)
	changed.Disabled = disabled
	return changed
}

// NamesOfNeeds returns the job names in a list of needs or wait_for entries, in order, or nil for an empty list.
func NamesOfNeeds(needs []*orrerypb.Need) (names []string) {
	for _, need := range needs {
		names = append(names, need.Job)
	}
	return names
}
