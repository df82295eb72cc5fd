package httpapi

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
)

// For an existing job, @every counts from its creation in a plan too.
func TestAPlanCountsFromTheCreation(t *testing.T) {
	now := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	d := planner{now: now, next: 1, existing: map[string]*existingJob{"old": {createdNs: now.Add(-10 * time.Minute).UnixNano()}}}
	for name, want := range map[string]time.Duration{"old": 50 * time.Minute, "new": time.Hour} {
		wanted := jobChange{name: name, job: orrery.Job{Name: name, Schedule: "@every 1h"}}
		if d.addSchedule(&wanted); len(wanted.next) != 1 || !wanted.next[0].Due.Equal(now.Add(want)) {
			t.Errorf("%s is next due at %v, want in %s", name, wanted.next, want)
		}
	}
}

func TestDisconnectStopsReadingAList(t *testing.T) {
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	d := planner{api: New(alone{}, Options{}), ctx: ctx, wanted: map[string]*listedJob{}}
	const job = `,"schedule":"@daily","command":"true"}`
	_, _, err := definition.DecodeJobs([]byte(`[{"name":"a"`+job+`,{"name":"b"`+job+`]`), func(read *definition.Definition) error {
		defer disconnect()
		return d.add(read)
	})
	if !errors.Is(d.listError(err), errClientGone) || len(d.wanted) != 1 {
		t.Errorf("%d jobs were read: %v", len(d.wanted), err)
	}
}
