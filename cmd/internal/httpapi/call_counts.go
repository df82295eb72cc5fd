package httpapi

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A member reports to the state which calls it has refused, in the background: the time of a response must not reveal
// whether a job exists, and unknown callers must not be able to fill the log.

const (
	// countCallsEvery is how often a member reports, and so how many writes strangers can cause for a job.
	countCallsEvery = time.Second

	// recountAfter takes its place once a job needs attention for its calls.
	recountAfter = time.Minute

	// maxCounted is how many jobs a report has refused calls of. Those of further jobs are not counted.
	maxCounted = 100

	// maxCountedName bounds the bytes of a name from an unknown caller. No job has a longer one.
	maxCountedName = 1 << 10
)

// callCounts has what this member has not reported yet. The zero value is empty. It is safe for concurrent use.
type callCounts struct {
	mu    sync.Mutex
	byJob map[string]*orrerypb.CountCalls
}

// identifyAndCount authenticates a request that may have the key of a job, and counts the result.
func (a *API) identifyAndCount(c *call) error {
	err := a.Auth.identifyCaller(c)
	a.calls.record(c, err)
	return err
}

// record counts a call by the result of its authentication. Calls with valid tokens do not count.
func (n *callCounts) record(c *call, err error) {
	refusal, _ := errors.AsType[httpError](err)
	job := c.r.PathValue("job")
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byJob == nil {
		n.byJob = map[string]*orrerypb.CountCalls{}
	}
	switch {
	case c.delivery != nil && c.delivery.job != nil:
		n.byJob[job] = &orrerypb.CountCalls{Job: job, Accepted: true}
	case refusal.status != http.StatusUnauthorized:
	case n.byJob[job] != nil:
		n.byJob[job].Refused++
	case len(n.byJob) < maxCounted && len(job) <= maxCountedName && utf8.ValidString(job):
		n.byJob[job] = &orrerypb.CountCalls{Job: job, Refused: 1}
	}
}

func (n *callCounts) take() map[string]*orrerypb.CountCalls {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := n.byJob
	n.byJob = nil
	return all
}

// CountCalls reports refused calls of triggers to the cluster, until ctx ends. A report that fails is not repeated.
func (a *API) CountCalls(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(countCallsEvery):
		}
		for job, count := range a.calls.take() {
			if err := reportCalls(a.gateway.AsMember(ctx), count); err != nil {
				a.log.Debug("cannot count calls", "job", job, "error", err)
			}
		}
	}
}

// reportCalls writes a count if it tells the state something new.
func reportCalls(c *gateway.Client, n *orrerypb.CountCalls) error {
	view, err := c.PeekJob(n.Job)
	if err != nil || gateway.DefinitionOf(view).CallSecrets() == nil {
		return err
	}
	known := view.GetState().GetRefusedCalls()
	listed := known.GetCount() >= attention.ManyRefused && time.Since(wire.Time(known.GetAtNs())) < recountAfter
	if (n.Refused == 0 && known == nil) || (!n.Accepted && listed) {
		return nil
	}
	return c.CountCalls(n)
}
