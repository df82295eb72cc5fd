package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	periodMinutes   = 10 // long enough to show a trend even with few failures
	overviewMaxAge  = time.Second
	overviewTimeout = 10 * time.Second
)

// Overview is Status with counts and more failed jobs. Callers with the same rights share one for a second.
func (r *Reporter) Overview(c *gateway.Client) (api.Overview, error) {
	leader := r.leaderFor(c)
	return r.overviews.of(fmt.Sprint(leader, c.ReadRights())).get(c.Context(), func() (o api.Overview) {
		// Other callers share the result, so it must outlive this request.
		ctx, cancel := context.WithTimeout(context.Background(), overviewTimeout)
		defer cancel()
		shared := c.Detached(ctx)
		var err error
		if leader != "" {
			o, err = r.peers.Overview(shared, leader)
		}
		if leader == "" || err != nil {
			o = r.buildOverview(shared)
			reportLeaderError(&o.Status, leader, err)
			r.settle(shared, &o.Status)
		}
		o.AllProblems = o.CountProblems()
		o.AllEntries = o.CountEntries()
		o.Well = len(o.Problems) == 0
		return o
	})
}

// buildOverview returns this member's own overview.
func (r *Reporter) buildOverview(c *gateway.Client) api.Overview {
	o := api.Overview{At: time.Now(), Waits: []api.Wait{}}
	o.Status = r.build(c, true)
	if !o.JobsUnknown {
		if err := addCounts(c, &o); err != nil {
			o.JobsUnknown = true
			unknownState.report(&o.Status, subject{}, "the state of jobs is unknown: %v", err)
		}
	}
	return o
}

func addCounts(c *gateway.Client, o *api.Overview) error {
	n, err := c.Count(o.At)
	if err != nil {
		return err
	}
	o.Disabled = int(n.GetDisabled())
	o.Running = int(n.GetRunning())
	o.Retrying = int(n.GetRetrying())
	o.Waiting = int(n.GetHeld() + n.GetReady() + n.GetAwaiting() + n.GetBackfills() + n.GetPaused() + n.GetUnapproved())
	ended := func(outcome execution.Outcome) int { return int(n.GetEnds()[outcome]) }
	o.LastHour = api.Ends{
		Succeeded: ended(execution.OutcomeSucceeded), Failed: ended(execution.OutcomeFailed),
		Lost:      ended(execution.OutcomeLost),
		Cancelled: ended(execution.OutcomeCancelled), Skipped: ended(execution.OutcomeSkipped), Cut: n.GetCut(),
	}
	o.Waits, o.Failures = countWaits(c, n), failurePeriods(n.GetFailures(), o.At)
	return nil
}

// failurePeriods groups failure counts, given by minute with the current one first, into periods, oldest first. The
// periods end with the current minute, not at round times, so that the latest is comparable to the others.
func failurePeriods(byMinute []uint64, now time.Time) (all []api.Failures) {
	to := now.UTC().Truncate(time.Minute).Add(time.Minute)
	for minutes := range slices.Chunk(byMinute, periodMinutes) {
		period := api.Failures{From: to.Add(-time.Duration(len(minutes)) * time.Minute), To: to}
		for _, n := range minutes {
			period.Count += int(n)
		}
		all, to = append(all, period), period.From
	}
	slices.Reverse(all)
	return all
}

// countWaits counts the reasons why executions have not started.
func countWaits(c *gateway.Client, n *orrerypb.Count) []api.Wait {
	why := map[string]int{
		api.DescribeWait(gate.ForOverlap):  int(n.GetHeld()),
		api.DescribeWait(gate.ForJobs):     int(n.GetAwaiting()),
		api.DescribeWait(gate.ForApproval): int(n.GetUnapproved()),
		api.DescribeWait(gate.ForBackfill): int(n.GetBackfills()),
		"its job is paused or disabled":    int(n.GetPaused()),
	}
	var ready []string
	for _, job := range n.GetReadyJobs() {
		ready = append(ready, job.GetName())
	}
	waits, rest := explain.Waits(c, ready), int(n.GetReady())
	for _, job := range n.GetReadyJobs() {
		if wait, known := waits[job.GetName()]; known {
			why[wait.String()] += int(job.GetCount())
			rest -= int(job.GetCount())
		}
	}
	why["other reasons"] = rest
	all := []api.Wait{}
	for reason, count := range why {
		if count > 0 {
			all = append(all, api.Wait{Why: reason, Count: count})
		}
	}
	slices.SortFunc(all, func(x, y api.Wait) int {
		return cmp.Or(cmp.Compare(y.Count, x.Count), strings.Compare(x.Why, y.Why))
	})
	return all
}

// overviews caches an overview for each member that it comes from and each set of rights: its sentences name jobs.
type overviews struct {
	mu    sync.Mutex
	byKey map[string]*cached[api.Overview]
}

// maxOverviews is far more than the kinds of callers within a second.
const maxOverviews = 256

func (o *overviews) of(key string) *cached[api.Overview] {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byKey[key] == nil {
		if o.byKey == nil || len(o.byKey) == maxOverviews {
			o.byKey = map[string]*cached[api.Overview]{}
		}
		o.byKey[key] = newCached[api.Overview]()
	}
	return o.byKey[key]
}

// cached caches a value for a second and computes it for one caller at a time.
type cached[T any] struct {
	lock  *semaphore.Weighted // a mutex that honors contexts
	value T
	at    time.Time
}

func newCached[T any]() *cached[T] { return &cached[T]{lock: semaphore.NewWeighted(1)} }

func (s *cached[T]) get(ctx context.Context, find func() T) (value T, err error) {
	if s.lock.Acquire(ctx, 1) != nil {
		return value, gateway.ErrClientGone
	}
	defer s.lock.Release(1)
	if time.Since(s.at) >= overviewMaxAge {
		s.value = find()
		s.at = time.Now()
	}
	return s.value, nil
}
