package store

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/concerns"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/leader"
)

// The values of Notification.kind.
const (
	NotificationBefore = alerts.NotificationBefore // the first attempt of an execution was assigned
	NotificationAfter  = alerts.NotificationAfter  // an execution that was not skipped has closed
	NotificationClosed = alerts.NotificationClosed // version 1 only: like NotificationAfter, even if unwanted
	NotificationMissed = alerts.NotificationMissed // an execution did not start in time
	NotificationSlow   = alerts.NotificationSlow   // an execution is taking too long
	NotificationLate   = alerts.NotificationLate   // a job will miss its finish_by; names no execution
)

// MissedAgain is the interval at which a job that keeps missing its runs is reported again, so that
// a job that is due every minute does not send a message every minute. It is shorter than a day,
// so that each miss of a daily job is reported and alerts that expire after a day are renewed.
const MissedAgain = alerts.MissedAgain

// Notifications returns up to limit undelivered notifications with ids greater than after, oldest first.
func (s *State) Notifications(after uint64, limit int) (notes []*orrerypb.Notification) {
	return leader.Notifications(&s.data, after, limit)
}

// TroubleOf returns the kinds of problems that a job has had since it last recovered, including failures from before
// version 5.
func TroubleOf(j *orrerypb.JobState) job.News { return facts.TroubleOf(j) }

// ConcernOf returns a concern of the given kind about a job, for a problem that still exists at now. Only the fields
// that all kinds share are set, and the job itself is named as the cause (Culprit).
func ConcernOf(j *orrerypb.JobState, kind attention.Kind, now time.Time) *orrerypb.Concern {
	return concerns.New(j, kind, now)
}

// FailurePause returns the name of the pause that a job's pause_after has created. If there is no such pause, it
// returns the default name for one, such as "failing-backup" for the job "backup".
func FailurePause(job *orrerypb.JobState) string { return facts.FailurePauseName(job) }
