package httpapi

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
)

// TestAPlanCountsFromTheCreation of a job that exists, as its schedule does.
func TestAPlanCountsFromTheCreation(t *testing.T) {
	now := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	d := declaring{now: now, next: 1, there: map[string]*existing{"old": {createdNs: now.Add(-10 * time.Minute).UnixNano()}}}
	for name, want := range map[string]time.Duration{"old": 50 * time.Minute, "new": time.Hour} {
		wanted := declared{name: name, job: orrery.Job{Name: name, Schedule: "@every 1h"}}
		if d.foresee(&wanted); len(wanted.next) != 1 || !wanted.next[0].Due.Equal(now.Add(want)) {
			t.Errorf("%s is next due at %v, want in %s", name, wanted.next, want)
		}
	}
}

func TestAListIsNotReadOnWithoutItsClient(t *testing.T) {
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	d := declaring{api: New(alone{}, Options{}), ctx: ctx, wanted: map[string]*listed{}}
	const job = `,"schedule":"@daily","command":"true"}`
	_, _, err := definition.DecodeJobs([]byte(`[{"name":"a"`+job+`,{"name":"b"`+job+`]`), func(read *definition.Definition) error {
		defer disconnect()
		return d.take(read)
	})
	if !errors.Is(d.outcome(err), errGone) || len(d.wanted) != 1 {
		t.Errorf("%d jobs were read: %v", len(d.wanted), err)
	}
}
