package orrery

import (
	"testing"
	"time"
)

func TestReceiversOfMissedRuns(t *testing.T) {
	hook := Webhook{URL: "http://h/"}
	for name, c := range map[string]struct {
		notify       Notify
		deadline     time.Duration
		cluster      News
		own, members bool
	}{
		"by default":                     {notify: Notify{After: hook}, members: true},
		"with a deadline":                {notify: Notify{After: hook}, deadline: time.Minute, own: true, members: true},
		"on failure":                     {notify: Notify{On: NotifyFailure, After: hook}},
		"on failure, with a deadline":    {notify: Notify{On: NotifyFailure, After: hook}, deadline: time.Minute, own: true, members: true},
		"never":                          {notify: Notify{On: NotifyNever, After: hook}, deadline: time.Minute},
		"left out of the job's list":     {notify: Notify{When: NewsFailure, After: hook}, deadline: time.Minute},
		"left out of the cluster's list": {deadline: time.Minute, cluster: NewsFailure},
	} {
		own, members := Job{Notify: c.notify, StartDeadline: c.deadline}.Receivers(ClusterNotify{After: NotifyEndsAll, When: c.cluster}, Occasion{News: NewsMissed})
		if own != c.own || (members == AudienceAll) != c.members {
			t.Errorf("%s: own %t, members %d", name, own, members)
		}
	}
}
