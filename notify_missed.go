package orrery

import "cmp"

// Receivers is [Notify.Receivers] with the defaults for missed runs, which apply from version 7 of Apply on. j must
// have its defaults. A When of the job or the cluster keeps its meaning. Without one:
//
//   - NewsMissed is among the cluster's events.
//   - A job with a StartDeadline has said that a missed run is as bad as a failure. So its own webhook is
//     notified too, and NotifyFailure includes it.
func (j Job) Receivers(c ClusterNotify, o Occasion) (own bool, members Audience) {
	n := j.Notify
	c.When = cmp.Or(c.When, defaultNews|NewsMissed)
	if o != (Occasion{News: NewsMissed}) || j.StartDeadline == 0 || n.When != 0 || n.On == NotifyNever {
		return n.Receivers(c, o)
	}
	n.On = NotifyDefault
	_, members = n.Receivers(c, o)
	return n.After.URL != "", members
}
