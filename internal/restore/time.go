package restore

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// clockTolerance is how far a correct clock may differ from the cluster's time, which lags by the delay of messages.
const clockTolerance = time.Second

// Time returns the time of a restore: that of the leader's own clock, unless the cluster's time shows it to be wrong.
// cluster is zero if the leader does not know it yet.
func Time(own, cluster time.Time) time.Time {
	if cluster.IsZero() || own.Sub(cluster).Abs() <= clockTolerance {
		return own
	}
	return cluster
}

// maxWait is the longest that a restore waits for the cluster's time. It covers clocks that are only set roughly.
const maxWait = 10 * time.Second

// Wait returns how long a restore must wait until the cluster's time, now, has reached a time that has passed according
// to witness, such as "your clock". The error has the code Conflict if that would take too long.
//
// A restore holds the work that may have run until its own time. Under a slow clock, work that has run would seem to
// lie in the future, and run again. A fast clock only holds too much.
func Wait(now, passed time.Time, witness string) (time.Duration, error) {
	lag := max(0, passed.Sub(now))
	if lag > maxWait {
		return 0, check.Errorf(check.Conflict,
			"the cluster's time is %s behind %s, so finished work could run again: correct the clocks of the members "+
				"and wait a minute, or add --ignore-clock if they are right", lag.Round(time.Second), witness)
	}
	return lag, nil
}
