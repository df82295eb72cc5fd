package httpapi

import (
	"context"
	"reflect"
	"strconv"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// digestEvery is the minimum interval between digests.
	digestEvery = time.Second

	// debounce is how long a digest waits for related events after a quiet period: one step of an
	// execution causes several.
	debounce = 50 * time.Millisecond
)

// digests creates digests once for all readers, and only while there are any.
type digests struct {
	api *API

	mu      sync.Mutex
	readers int
	next    *link // the digest in progress
	end     context.CancelFunc
}

// link is a digest in a linked list that each reader follows at its own pace. Links that all readers have
// passed are garbage collected. A slow reader gets several links merged into one. The write timeout limits
// how far a reader can fall behind.
type link struct {
	done    chan struct{} // closed once the other fields are set
	changes *changes
	text    func() string // the digest of all jobs
	next    *link
}

// join returns the digest in progress, or nil if this member has no events. The caller must call leave
// once.
func (d *digests) join() (next *link, leave func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.readers == 0 {
		events, _, stop := d.api.backend.Events(0, 0)
		if events == nil {
			stop()
			return nil, nil
		}
		var ctx context.Context
		ctx, d.end = context.WithCancel(context.Background())
		d.next = &link{done: make(chan struct{})}
		m := &digestMaker{digests: d, events: events, stop: stop, next: d.next, changes: newChanges()}
		m.leader, m.members = m.cluster()
		go m.run(ctx)
	}
	d.readers++
	return d.next, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.readers--; d.readers == 0 {
			d.end()
			d.next = nil
		}
	}
}

// digestMaker creates the linked list of digests.
type digestMaker struct {
	*digests
	events  <-chan *orrerypb.Event
	stop    func()
	next    *link
	changes *changes
	leader  string
	members []api.Member
}

func (m *digestMaker) run(ctx context.Context) {
	defer func() { m.stop() }()
	poll := time.NewTicker(digestEvery)
	defer poll.Stop()
	var due <-chan time.Time
	var last time.Time
	for {
		select {
		case e, more := <-m.events:
			if more {
				m.changes.event(e)
			} else { // the subscription was dropped, for example while the process was suspended
				m.stop()
				m.events, _, m.stop = m.api.backend.Events(0, 0)
				m.changes.more, m.changes.cluster = true, true
			}
		case <-poll.C:
			leader, members := m.cluster()
			m.changes.cluster = m.changes.cluster || leader != m.leader || !reflect.DeepEqual(members, m.members)
			m.leader, m.members = leader, members
		case <-due:
			m.publish(ctx)
			due, last = nil, time.Now()
		case <-ctx.Done():
			return
		}
		if due == nil && !m.changes.empty() {
			due = time.After(max(debounce, digestEvery-time.Since(last)))
		}
	}
}

// cluster returns the leader and members, which are not part of the state and have no events.
func (m *digestMaker) cluster() (leader string, members []api.Member) {
	return m.api.backend.Leader(), m.api.backend.Members()
}

// publish completes the current link.
func (m *digestMaker) publish(ctx context.Context) {
	current, all := m.next, m.changes
	all.at = time.Now().UTC()
	current.changes, current.next = all, &link{done: make(chan struct{})}
	current.text = sync.OnceValue(func() string { return digestText(all, digestFilter{}) })
	m.next, m.changes = current.next, newChanges()
	m.changes.index = all.index
	m.mu.Lock()
	if ctx.Err() == nil { // otherwise a new list may have started
		m.digests.next = m.next
	}
	m.mu.Unlock()
	close(current.done)
}

// digestFilter selects the changes for one reader. The zero value selects all.
type digestFilter struct {
	job    string
	rights orrery.Rights // nil: all scopes
}

func (f digestFilter) selects(j jobIn) bool {
	return (f.job == "" || f.job == j.name) && (f.rights == nil || f.rights.May(orrery.RoleRead, j.scope))
}

func digestText(c *changes, f digestFilter) string {
	d := c.digest(f)
	if d == nil {
		return ""
	}
	return eventText("digest", strconv.FormatUint(d.Index, 10), d)
}

// read returns the text for a reader that has reached a completed link and the next link to wait for.
func (l *link) read(f digestFilter) (text string, next *link) {
	if next = l.next; !next.isDone() && f.job == "" && f.rights == nil {
		return l.text(), next
	}
	all := l.changes
	if next.isDone() {
		all = newChanges()
		for next = l; next.isDone(); next = next.next {
			all.add(next.changes)
		}
	}
	return digestText(all, f), next
}

func (l *link) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// streamDigests sends changes, at most once a second.
func (a *API) streamDigests(c *call, q eventParams) error {
	if len(q.Kinds) > 0 {
		return orrery.Invalidf("kind and digest: expected only one of them")
	}
	at, leave := a.digests.join()
	if at == nil {
		return a.toServer(c)
	}
	defer leave()
	s := c.events()
	missed := q.LastEventID != "" // digests are not replayed
	if err := a.beginEvents(c, s, q, missed); err != nil {
		return err
	}
	defer s.startHeartbeats()()
	filter := digestFilter{job: q.Job}
	if !c.sees(orrery.AllScopes) {
		filter.rights = readerOf(c.r.Context()).rights
	}
	for {
		select {
		case <-at.done:
		case <-c.r.Context().Done():
			return nil
		}
		text, next := at.read(filter)
		mayHaveLostRights := at.changes.cluster || next != at.next
		if mayHaveLostRights && !a.keepsRights(c.r.Context(), c.who) || text != "" && s.write(text) != nil {
			return nil
		}
		at = next
	}
}

const (
	// maxDigestItems is the maximum number of jobs and executions in a digest, more than a page shows.
	maxDigestItems = 200

	// maxTrackedExecutions is the maximum number of executions tracked for digests of single jobs, twice what the busiest
	// cluster has in a second.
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

func (c *changes) job(name jobIn) *jobChanges {
	job := c.jobs[name]
	if job == nil {
		job = &jobChanges{}
		c.jobs[name] = job
	}
	return job
}

func (c *changes) write(name jobIn) {
	if job := c.job(name); !job.written {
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
			x.Attempt, x.NodeName = c.executions[i].Attempt, c.executions[i].NodeName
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
	case store.EventJobPut, store.EventJobDeleted, store.EventJobOver, store.EventJobEnabled, store.EventJobDisabled, store.EventDueMoved, store.EventDueAgain, store.EventRanEarly, store.EventHistoryCleared, store.EventJobHeld,
		store.EventBooked, store.EventBookingCancelled:
		c.write(job)
	case store.EventPaused, store.EventUnpaused, store.EventWritesPaused, store.EventWritesUnpaused, store.EventConfigSet, store.EventVersionRaised,
		store.EventSecretSet, store.EventSecretRemoved, store.EventCalendarPut, store.EventCalendarDeleted, store.EventPausePut, store.EventPauseDeleted,
		store.EventResourcePut, store.EventResourceDeleted, store.EventScopePut, store.EventScopeDeleted, store.EventTokensRevoked:
		c.cluster = true
	case store.EventExecutionCreated:
		c.job(job).counts.Created++
		state = orrery.StateQueued.String()
	case store.EventExecutionReady:
		state = orrery.StateQueued.String()
	case store.EventAttemptAssigned:
		c.job(job).counts.Started++
		state = orrery.StateRunning.String()
	case store.EventAttemptEnded, store.EventAttemptLost: // unless other parts run, another event follows
		if !e.GetLate() {
			state = orrery.StateRunning.String()
		}
	case store.EventBackoffSet:
		state = orrery.StateBackoff.String()
	case store.EventCancelling:
		state = orrery.StateCancelling.String()
	case store.EventExecutionClosed, store.EventSkipped:
		outcome := orrery.Outcome(e.GetOutcome())
		c.job(job).close(outcome)
		state = outcome.String()
	}
	if state != "" {
		c.job(job)
		c.setState(executionIn{api.ExecutionDigest{
			Execution: strconv.FormatUint(e.GetExecution(), 10), JobName: e.GetJob(), State: state,
			NodeName: e.GetMember(), Attempt: int(e.GetAttempt().GetN()),
		}, job.scope})
	}
}

func (j *jobChanges) close(outcome orrery.Outcome) {
	switch outcome {
	case orrery.OutcomeSucceeded:
		j.counts.Succeeded++
	case orrery.OutcomeFailed, orrery.OutcomeLost:
		j.counts.Failed++
	case orrery.OutcomeSkipped:
		j.counts.Skipped++
	}
}

// add appends later changes.
func (c *changes) add(later *changes) {
	c.index, c.at = max(c.index, later.index), later.at
	for _, name := range later.written {
		c.write(name)
	}
	for name, job := range later.jobs {
		c.job(name).counts.Add(job.counts)
	}
	for _, x := range later.executions {
		c.setState(x)
	}
	c.more, c.cluster = c.more || later.more, c.cluster || later.cluster
}

// digest returns the selected changes, or nil if there are none.
func (c *changes) digest(f digestFilter) *api.Digest {
	d := &api.Digest{Index: c.index, At: c.at, Jobs: []string{}, Executions: []api.ExecutionDigest{}, More: c.more, Cluster: c.cluster}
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
	d.Jobs, d.Executions = d.Jobs[:min(len(d.Jobs), maxDigestItems)], d.Executions[:min(len(d.Executions), maxDigestItems)]
	return d
}
