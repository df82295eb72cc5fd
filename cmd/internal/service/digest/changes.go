package digest

import (
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// maxDigestItems is the maximum number of jobs and executions in a digest, more than a page shows.
	maxDigestItems = 200

	// maxTrackedExecutions is the maximum number of executions tracked for digests of single jobs, twice what the
	// busiest cluster has in a second.
	maxTrackedExecutions = 10_000
)

// changes accumulates events.
type changes struct {
	index      uint64
	at         time.Time
	jobs       map[jobIn]*jobChanges
	written    []jobIn // in the order of their first change; same for executions
	executions []executionIn
	positions  map[string]int // indexes in executions, by id
	more       bool           // some changes are omitted
	cluster    bool
}

// jobIn is a job in a scope, executionIn likewise.
type (
	jobIn       struct{ name, scope string }
	executionIn struct {
		api.ExecutionDigest
		scope string
	}
)

// jobChanges are the changes of a job and its executions.
type jobChanges struct {
	written bool
	counts  api.DigestCounts
}

func newChanges() *changes {
	return &changes{jobs: map[jobIn]*jobChanges{}, positions: map[string]int{}}
}

func (c *changes) empty() bool { return len(c.jobs) == 0 && !c.more && !c.cluster }

func (c *changes) of(name jobIn) *jobChanges {
	job := c.jobs[name]
	if job == nil {
		job = &jobChanges{}
		c.jobs[name] = job
	}
	return job
}

func (c *changes) write(name jobIn) {
	if job := c.of(name); !job.written {
		job.written = true
		c.written = append(c.written, name)
	}
}

// setState records the current state of an execution.
func (c *changes) setState(x executionIn) {
	i, known := c.positions[x.Execution]
	switch {
	case known:
		if x.Attempt == 0 { // keep the known attempt
			x.Attempt = c.executions[i].Attempt
			x.NodeName = c.executions[i].NodeName
		}
		c.executions[i] = x
	case len(c.executions) == maxTrackedExecutions:
		c.more = true
	default:
		c.positions[x.Execution] = len(c.executions)
		c.executions = append(c.executions, x)
	}
}

// event adds an event.
func (c *changes) event(e *orrerypb.Event) {
	c.index = max(c.index, e.GetIndex())
	job, state := jobIn{e.GetJob(), e.GetScope()}, ""
	switch e.GetKind() {
	case store.EventJobPut,
		store.EventJobDeleted,
		store.EventJobRenamed,
		store.EventJobOver,
		store.EventJobEnabled,
		store.EventJobDisabled,
		store.EventDueMoved,
		store.EventDueAgain,
		store.EventRanEarly,
		store.EventHistoryCleared,
		store.EventJobHeld,
		store.EventAcknowledged,
		store.EventBooked,
		store.EventBookingCancelled:
		c.write(job)
	case store.EventPaused,
		store.EventUnpaused,
		store.EventWritesPaused,
		store.EventWritesUnpaused,
		store.EventConfigSet,
		store.EventVersionRaised,
		store.EventSecretSet,
		store.EventSecretRemoved,
		store.EventCalendarPut,
		store.EventCalendarDeleted,
		store.EventPausePut,
		store.EventPauseDeleted,
		store.EventResourcePut,
		store.EventResourceDeleted,
		store.EventScopePut,
		store.EventScopeDeleted,
		store.EventTokensRevoked,
		store.EventWorkerAdmitted,
		placement.EventWorkerChanged,
		store.EventWorkerRemoved:
		c.cluster = true
	case store.EventExecutionCreated:
		c.of(job).counts.Created++
		state = execution.StateQueued.String()
	case store.EventExecutionReady:
		state = execution.StateQueued.String()
	case store.EventAttemptAssigned:
		c.of(job).counts.Started++
		state = execution.StateRunning.String()
	case store.EventAttemptEnded, store.EventAttemptLost: // unless other parts run, another event follows
		if !e.GetLate() {
			state = execution.StateRunning.String()
		}
	case store.EventSlotsHeld, store.EventSlotsStopped, store.EventAttemptResumed:
		state = execution.StateRunning.String()
	case store.EventBackoffSet:
		state = execution.StateBackoff.String()
	case store.EventCancelling:
		if e.GetOutcome() == 0 { // one that has ended keeps its outcome
			state = execution.StateCancelling.String()
		}
	case store.EventExecutionClosed, store.EventSkipped:
		outcome := execution.Outcome(e.GetOutcome())
		c.of(job).close(outcome)
		state = outcome.String()
	}
	if state != "" {
		c.of(job)
		c.setState(executionIn{api.ExecutionDigest{
			Execution: strconv.FormatUint(e.GetExecution(), 10), JobName: e.GetJob(), State: state,
			NodeName: e.GetMember(), Attempt: int(e.GetAttempt().GetN()),
		}, job.scope})
	}
}

func (j *jobChanges) close(outcome execution.Outcome) {
	switch outcome {
	case execution.OutcomeSucceeded:
		j.counts.Succeeded++
	case execution.OutcomeFailed, execution.OutcomeLost:
		j.counts.Failed++
	case execution.OutcomeSkipped:
		j.counts.Skipped++
	}
}

// add appends later changes.
func (c *changes) add(later *changes) {
	c.index = max(c.index, later.index)
	c.at = later.at
	for _, name := range later.written {
		c.write(name)
	}
	for name, job := range later.jobs {
		c.of(name).counts.Add(job.counts)
	}
	for _, x := range later.executions {
		c.setState(x)
	}
	c.more = c.more || later.more
	c.cluster = c.cluster || later.cluster
}

// digest returns the selected changes, or nil if there are none.
func (c *changes) digest(f Filter) *api.Digest {
	d := &api.Digest{
		Index:      c.index,
		At:         c.at,
		Jobs:       []string{},
		Executions: []api.ExecutionDigest{},
		More:       c.more,
		Cluster:    c.cluster,
	}
	found := c.more || c.cluster
	for job, changed := range c.jobs {
		if f.selects(job) {
			d.Counts.Add(changed.counts)
			found = true
		}
	}
	if !found {
		return nil
	}
	for _, job := range c.written {
		if f.selects(job) {
			d.Jobs = append(d.Jobs, job.name)
		}
	}
	for _, x := range c.executions {
		if f.selects(jobIn{x.JobName, x.scope}) {
			d.Executions = append(d.Executions, x.ExecutionDigest)
		}
	}
	d.More = d.More || max(len(d.Jobs), len(d.Executions)) > maxDigestItems
	d.Jobs = d.Jobs[:min(len(d.Jobs), maxDigestItems)]
	d.Executions = d.Executions[:min(len(d.Executions), maxDigestItems)]
	return d
}
