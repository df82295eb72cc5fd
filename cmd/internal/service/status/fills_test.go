package status

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestWhatIsSaidOfAFullTable(t *testing.T) {
	for want, f := range map[string]*orrerypb.Fill{
		"problem: the cluster has 10 tokens, which is the maximum": {
			Of:        store.TableTokens,
			Used:      10,
			Limit:     10,
			Exhausted: true,
		},
		"problem: scope shop has 9 of the cluster's 10 bookings that wait": {
			Of:    store.TableBookings,
			Scope: "shop",
			Used:  9,
			Limit: 10,
		},
		"warning: the audit log is full, with 10 changes, so the oldest entries are": {
			Of:    store.TableAudit,
			Used:  10,
			Limit: 10,
		},
		"warning: the history of executions is full, so the oldest entries of scope a,": {
			Of:    store.TableHistory,
			Scope: "a",
			Used:  6,
			Limit: 10,
		},
		"warning: the queue of undelivered notifications has reached its limit of 10, so the oldest ": {
			Of:    store.TableNotifications,
			Used:  6,
			Limit: 10,
		},
		"warning: the cluster has reached its limit of 10 logins": {
			Of:    store.TableLogins,
			Used:  10,
			Limit: 10,
		},
	} {
		var s api.Status
		reportFills(&s, nil, []*orrerypb.Fill{f})
		word(&s)
		got := "warning: " + strings.Join(s.Warnings, "")
		if len(s.Problems) > 0 {
			got = "problem: " + s.Problems[0]
		}
		if !strings.HasPrefix(got, want) || len(s.Problems)+len(s.Warnings) != 1 {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAQuotaIsReportedWhenItHoldsSomethingBack(t *testing.T) {
	for use, want := range map[api.QuotaUse]int{
		{Quota: "jobs", Used: 1, Limit: 2}:             0,
		{Quota: "jobs", Used: 2, Limit: 2}:             1,
		{Quota: "tokens", Used: 0, Limit: 0}:           0,
		{Quota: "runs", Used: 2, Limit: 2}:             0,
		{Quota: "runs", Used: 1, Limit: 2, Waiting: 1}: 0,
		{Quota: "runs", Used: 0, Limit: 0, Waiting: 1}: 1,
	} {
		var s api.Status
		reportFills(&s, map[string][]api.QuotaUse{"shop": {use}}, nil)
		word(&s)
		if len(s.Warnings) != want || len(s.Problems) > 0 {
			t.Errorf("%v: %q %q", use, s.Warnings, s.Problems)
		}
	}
}
