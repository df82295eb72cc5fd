package job

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestReceiversOfMissedRuns(t *testing.T) {
	hook := Webhook{URL: "http://h/"}
	for name, c := range map[string]struct {
		notify       Notify
		deadline     time.Duration
		cluster      News
		own, members bool
	}{
		"by default": {notify: Notify{After: hook}, members: true},
		"with a deadline": {
			notify:   Notify{After: hook},
			deadline: time.Minute,
			own:      true,
			members:  true,
		},
		"on failure": {notify: Notify{On: NotifyFailure, After: hook}},
		"on failure, with a deadline": {
			notify:   Notify{On: NotifyFailure, After: hook},
			deadline: time.Minute,
			own:      true,
			members:  true,
		},
		"never":                          {notify: Notify{On: NotifyNever, After: hook}, deadline: time.Minute},
		"left out of the job's list":     {notify: Notify{When: NewsFailure, After: hook}, deadline: time.Minute},
		"left out of the cluster's list": {deadline: time.Minute, cluster: NewsFailure},
	} {
		own, members := Job{Notify: c.notify, StartDeadline: c.deadline}.Receivers(
			ClusterNotify{After: NotifyEndsAll, When: c.cluster}, Occasion{News: NewsMissed},
		)
		if own != c.own || (members == AudienceAll) != c.members {
			t.Errorf("%s: own %t, members %d", name, own, members)
		}
	}
}

// The full table: for each job and cluster setting, which webhooks are notified of the start and of
// each outcome.
func TestNotifiesStartAndEnd(t *testing.T) {
	type notified struct{ own, members bool }
	start := func(on NotifyOn, c ClusterNotify) (w notified) {
		n := Notify{On: on, Before: Webhook{URL: "http://h"}}
		w.own, w.members = n.NotifiesStart(c)
		return w
	}
	end := func(on NotifyOn, c ClusterNotify, how execution.Outcome) (w notified) {
		n := Notify{On: on, After: Webhook{URL: "http://h"}}
		w.own, w.members = n.NotifiesEnd(c, how)
		return w
	}
	failures := ClusterNotify{Before: true, After: NotifyEndsFailure}
	all := ClusterNotify{Before: true, After: NotifyEndsAll}
	both := notified{true, true}
	own := notified{own: true}
	nobody := notified{}
	for name, test := range map[string]struct{ got, want notified }{
		"a start":                          {start(NotifyDefault, all), both},
		"a start without webhooks":         {start(NotifyDefault, ClusterNotify{After: NotifyEndsAll}), own},
		"a start, always":                  {start(NotifyAlways, all), both},
		"a start, of interest if it fails": {start(NotifyFailure, all), nobody},
		"a start, never":                   {start(NotifyNever, all), nobody},
		"a success":                        {end(NotifyDefault, all, execution.OutcomeSucceeded), both},
		"a success among failures":         {end(NotifyDefault, failures, execution.OutcomeSucceeded), own},
		"a success, always":                {end(NotifyAlways, failures, execution.OutcomeSucceeded), both},
		"a success without webhooks": {
			end(NotifyAlways, ClusterNotify{Before: true}, execution.OutcomeSucceeded), own,
		},
		"a success, of interest if it fails": {end(NotifyFailure, all, execution.OutcomeSucceeded), nobody},
		"a failure":                          {end(NotifyDefault, failures, execution.OutcomeFailed), both},
		"a failure, of interest":             {end(NotifyFailure, failures, execution.OutcomeFailed), both},
		"a failure, never":                   {end(NotifyNever, all, execution.OutcomeFailed), nobody},
		"a loss":                             {end(NotifyFailure, failures, execution.OutcomeLost), both},
		"a cancellation":                     {end(NotifyDefault, failures, execution.OutcomeCancelled), own},
		"a cancellation, among all":          {end(NotifyDefault, all, execution.OutcomeCancelled), both},
	} {
		if test.got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, test.got, test.want)
		}
	}
	if own, _ := (Notify{On: NotifyAlways}).NotifiesEnd(all, execution.OutcomeFailed); own {
		t.Error("a job without a webhook notifies one")
	}
}

func TestPayloadWarnings(t *testing.T) {
	asJSON := map[string]string{"content-type": "application/json"}
	for payload, test := range map[string]struct {
		headers map[string]string
		want    string
	}{
		`{"text": "{{.JobName}}"}`:  {asJSON, ""},
		"":                          {asJSON, ""},
		"{{.JobName}} failed":       {nil, ""},
		"{{.JobName}} has  failed":  {asJSON, "notify.after.payload: is sent as application/json but is not valid JSON: invalid character 'a' looking for beginning of value"},
		`{"text": "{{.JobName}}",}`: {nil, "notify.after.payload: is sent as application/json but is not valid JSON: invalid character '}' looking for beginning of object key string"},
	} {
		n := Notify{After: Webhook{URL: "http://h", Headers: test.headers, Payload: payload}}
		if got := strings.Join(n.Warnings(), "\n"); got != test.want {
			t.Errorf("%q: %s, want %s", payload, got, test.want)
		}
	}
}

// A job's When overrides the cluster's.
func TestReceivers(t *testing.T) {
	all, failures := ClusterNotify{After: NotifyEndsAll}, ClusterNotify{After: NotifyEndsFailure}
	failed := Occasion{News: NewsFailure, Ended: execution.OutcomeFailed}
	succeeded := Occasion{Ended: execution.OutcomeSucceeded}
	again := Occasion{Recovers: NewsFailure, Ended: execution.OutcomeSucceeded}
	missed, slow := Occasion{News: NewsMissed}, Occasion{News: NewsSlow}
	late := Occasion{News: NewsFailure | NewsMissed, Ended: execution.OutcomeFailed}
	when := func(c ClusterNotify, news News) ClusterNotify { c.When = news; return c }
	for name, test := range map[string]struct {
		notify  Notify
		cluster ClusterNotify
		about   Occasion
		own     bool
		members Audience
	}{
		"a failure":                         {Notify{}, all, failed, true, AudienceAll},
		"a success":                         {Notify{}, all, succeeded, true, AudienceRegular},
		"a recovery":                        {Notify{}, all, again, true, AudienceAll},
		"an unrequested one":                {Notify{}, all, slow, false, AudienceNone},
		"one that the cluster asks for":     {Notify{}, when(all, NewsSlow), slow, false, AudienceAll},
		"a failure that it does not":        {Notify{}, when(all, NewsSlow), failed, true, AudienceRegular},
		"a recovery, where failures matter": {Notify{}, failures, again, true, AudienceNone},
		"a job that wants failures": {
			Notify{On: NotifyFailure}, when(all, NewsAll), missed, false, AudienceNone,
		},
		"a job that wants nothing": {Notify{On: NotifyNever}, when(all, NewsAll), slow, false, AudienceNone},
		"a job that wants all":     {Notify{On: NotifyAlways}, all, succeeded, true, AudienceAll},

		"a job that says when": {Notify{When: NewsMissed}, all, missed, true, AudienceAll},
		"and of what it does not say": {
			Notify{When: NewsMissed}, when(all, NewsAll), failed, false, AudienceWatchers,
		},
		"and that did not end": {
			Notify{When: NewsMissed}, when(all, NewsAll), slow, false, AudienceNone,
		},
		"and that is both": {Notify{When: NewsMissed}, all, late, true, AudienceAll},
		"recovery from a reported problem": {
			Notify{When: NewsFailure | NewsRecovery}, all, again, true, AudienceAll,
		},
		"recovery from an unreported problem": {
			Notify{When: NewsSlow | NewsRecovery}, all, again, false, AudienceWatchers,
		},
		"no receiver of the members":         {Notify{When: NewsSlow}, ClusterNotify{}, slow, true, AudienceNone},
		"one of them that wants failures":    {Notify{When: NewsSlow}, failures, slow, true, AudienceAll},
		"that hears of no recovery, however": {Notify{When: NewsAll}, failures, again, true, AudienceNone},
	} {
		test.notify.After.URL = "http://h"
		if own, members := test.notify.Receivers(test.cluster, test.about); own != test.own || members != test.members {
			t.Errorf("%s: got %t and %d, want %t and %d", name, own, members, test.own, test.members)
		}
	}
}

func TestSlowThreshold(t *testing.T) {
	for name, test := range map[string]struct {
		notify  Notify
		longest time.Duration
		after   time.Duration
		usual   bool
	}{
		"nobody knows": {},
		"seconds":      {longest: 2 * time.Second, after: 10 * time.Minute, usual: true},
		"hours":        {longest: 2 * time.Hour, after: 4 * time.Hour, usual: true},
		"the job says": {notify: Notify{SlowAfter: time.Minute}, longest: time.Hour, after: time.Minute},
	} {
		if after, usual := test.notify.Slow(test.longest); after != test.after || usual != test.usual {
			t.Errorf("%s: slow after %s, usual %t; want %s, %t", name, after, usual, test.after, test.usual)
		}
	}
}

func TestLateIsWantedByDefault(t *testing.T) {
	hook, cluster := Webhook{URL: "https://example.org"}, ClusterNotify{After: NotifyEndsFailure, When: NewsFailure}
	for _, test := range []struct {
		notify Notify
		want   bool
	}{
		{Notify{}, true},
		{Notify{On: NotifyFailure}, true},
		{Notify{When: NewsLate}, true},
		{Notify{When: NewsSlow}, false},
		{Notify{On: NotifyNever}, false},
	} {
		test.notify.After = hook
		own, members := test.notify.Receivers(cluster, Occasion{News: NewsLate})
		if own != test.want || (members == AudienceAll) != test.want {
			t.Errorf("%+v: own %t, members %d", test.notify, own, members)
		}
	}
}
