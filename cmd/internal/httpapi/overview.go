package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	maxOverviewFailures = 20  // jobs in an overview
	maxLastLine         = 300 // bytes of a last line
	periodMinutes       = 10  // long enough to show a trend even with few failures
	overviewMaxAge      = time.Second
	overviewTimeout     = 10 * time.Second // time limit for an overview
)

// overview returns the leader's overview if possible, like showStatus.
func (a *API) overview(c *call) error {
	find, from := a.buildOverview, a.self
	if leader := a.backend.Leader(); leader != "" && !a.isLeader() && !c.who.forwarded {
		find, from = func(c *call) api.Overview { return a.overviewOf(c, leader) }, leader
	}
	o, err := a.overviews.of(fmt.Sprint(from, readerOf(c.r.Context()).rights)).get(c.r.Context(), func() api.Overview {
		ctx, cancel := context.WithTimeout(context.Background(), overviewTimeout) // other callers share the result, so it must outlive this request
		defer cancel()
		r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "/v1/overview", nil)
		shared, who := &call{api: a, r: r}, c.who
		who.forwarded = false // the leader may still ask members
		shared.become(who)
		return find(shared)
	})
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, o)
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

// overviewOf returns the overview of the leader, or this member's own if that fails.
func (a *API) overviewOf(c *call, leader string) (o api.Overview) {
	if err := a.fetchJSON(c, leader, "/v1/overview", &o); err != nil {
		o = a.buildOverview(c)
		reportLeaderError(&o.Status, leader, err)
		o.Well = len(o.Problems) == 0
	}
	return o
}

// buildOverview creates this member's own overview.
func (a *API) buildOverview(c *call) api.Overview {
	o := api.Overview{At: time.Now(), Waits: []api.Wait{}}
	o.Status = a.buildStatus(c, true)
	if !o.JobsUnknown {
		if err := a.addCounts(c, &o); err != nil {
			o.JobsUnknown = true
			o.Problem("the state of jobs is unknown: %v", err)
		}
	}
	o.Well = len(o.Problems) == 0
	return o
}

func (a *API) addCounts(c *call, o *api.Overview) error {
	response, err := c.askUpgraded(&orrerypb.Request{Body: &orrerypb.Request_Count{Count: &orrerypb.CountRequest{NowNs: wire.Nanos(o.At)}}})
	if err != nil {
		return err
	}
	n := response.GetCount()
	o.Disabled, o.Running, o.Retrying, o.Waiting = int(n.GetDisabled()), int(n.GetRunning()), int(n.GetRetrying()), int(n.GetHeld()+n.GetReady()+n.GetAwaiting()+n.GetBackfills())
	ended := func(outcome orrery.Outcome) int { return int(n.GetEnds()[outcome]) }
	o.LastHour = api.Ends{
		Succeeded: ended(orrery.OutcomeSucceeded), Failed: ended(orrery.OutcomeFailed), Lost: ended(orrery.OutcomeLost),
		Cancelled: ended(orrery.OutcomeCancelled), Skipped: ended(orrery.OutcomeSkipped), Cut: n.GetCut(),
	}
	o.Waits, o.Failures = a.waits(c, n), failurePeriods(n.GetFailures(), o.At)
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

// failingJobs lists the enabled jobs that are failing, newest first. An overview sorts by the start of the streak,
// so that further failures do not change the order.
func (c *call) failingJobs(limit int, overview bool) (*orrerypb.Response, error) {
	by := func(order string) (*orrerypb.Response, error) {
		return c.firstJobs(limit, &orrerypb.ListJobsRequest{Status: "failed", Disabled: onlyEnabled, Sort: order, Descending: true})
	}
	if overview {
		if failed, err := by("failing_since"); orrery.CodeOf(err) != orrery.Invalid { // a server of an older release does not know this order
			return failed, err
		}
	}
	return by("last_error")
}

// waits counts the reasons why executions have not started.
func (a *API) waits(c *call, n *orrerypb.Count) []api.Wait {
	why := map[string]int{
		"an earlier execution of the job has not ended": int(n.GetHeld()), "it waits for other jobs": int(n.GetAwaiting()), "it is not yet its turn in the backfill": int(n.GetBackfills()),
	}
	rest := int(n.GetReady())
	if k, err := a.catalog(c.r.Context()); err == nil {
		members := a.candidates()
		for _, job := range n.GetReadyJobs()[:min(len(n.GetReadyJobs()), maxExplained)] {
			if reason := a.waitReason(c.r.Context(), job.GetName(), k, members); reason != "" {
				why[reason] += int(job.GetCount())
				rest -= int(job.GetCount())
			}
		}
	}
	why["other reasons"] = rest
	waits := []api.Wait{}
	for reason, count := range why {
		if count > 0 {
			waits = append(waits, api.Wait{Why: reason, Count: count})
		}
	}
	slices.SortFunc(waits, func(x, y api.Wait) int { return cmp.Or(cmp.Compare(y.Count, x.Count), strings.Compare(x.Why, y.Why)) })
	return waits
}

// controls matches terminal escape sequences and other control characters.
var controls = regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(\x07|\x1b\\)?|[ -/]*[0-~])|[\x00-\x08\x0b-\x1f\x7f]`)

// lastLine returns the last non-blank line of a failed execution's output, without colors.
func lastLine(x *orrerypb.ExecutionRecord) string {
	line := ""
	for _, wrote := range slices.Backward(strings.Split(explain.LastLines(x), "\n")) {
		wrote = strings.TrimRight(wrote, "\r")
		wrote = wrote[strings.LastIndexByte(wrote, '\r')+1:] // progress bars overwrite themselves
		if line = strings.TrimSpace(controls.ReplaceAllString(wrote, "")); line != "" {
			break
		}
	}
	return text.Shorten(line, maxLastLine)
}

// cached caches a value for a second and computes it for one caller at a time.
type cached[T any] struct {
	lock  semaphore // a mutex that honors contexts
	value T
	at    time.Time
}

func newCached[T any]() *cached[T] { return &cached[T]{lock: make(semaphore, 1)} }

func (s *cached[T]) get(ctx context.Context, find func() T) (value T, err error) {
	if err := s.lock.acquire(ctx); err != nil {
		return value, err
	}
	defer s.lock.release()
	if time.Since(s.at) >= overviewMaxAge {
		s.value = find()
		s.at = time.Now()
	}
	return s.value, nil
}
