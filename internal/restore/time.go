package restore

import "time"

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
