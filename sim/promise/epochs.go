package promise

import (
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Most checkers assume one log that never goes back. So a history with restores is checked in epochs: up to the first
// break like a run that was stopped there, and after each like a recording that begins with the restored state.

// Break is a moment at which the state did not continue.
type Break struct {
	At      time.Duration
	Restore *Restore // nil: the cluster was lost, and an empty one follows

	before  *History // all of it until then
	opening *Opening

	*aftermath
	isLesson bool // it only completes its Restore; see learned.go
}

// IsLesson reports whether a break only completes its restore, by the commit after the epoch before.
func (b Break) IsLesson() bool { return b.isLesson }

// Opening returns the state that follows.
func (b Break) Opening() *Opening { return b.opening }

// Restore is what an operator has restored, and was told.
type Restore struct {
	Saved     time.Duration // when the snapshot was saved
	Snapshot  []Booking     // its bookings
	RunMissed bool
	Archived  []*orrerypb.ArchiveRow // that could be read
	Learned   []*orrerypb.ArchiveRow // that were read later, because the bucket was away
	Plan      []Planned

	SavedIndex uint64    // of the last entry of the log that the snapshot has
	Time       time.Time // by the leader's clock

	state     *Opening      // of the snapshot
	at        time.Duration // when it was committed
	learnedAt time.Duration // when the state had got all of Learned; 0: never
}

// Planned is an effect that the plan of a restore has named, in the words of the API.
type Planned struct {
	Effect, Kind, Reason string
	Job                  string // of bookings and executions
	Names                []string
}

// Booking is a key that a state knows.
type Booking struct {
	Job, Key string
	Pending  bool // it waits, is held, or has an open execution
}

// StoredBooking is the record of a key in a state.
type StoredBooking struct {
	Job, Key    string
	Record      *orrerypb.Booking // nil if it has an open execution
	Interrupted bool              // it waits again, because a restore has cancelled its execution
}

// BookingsOf returns the bookings of all jobs in a state.
func BookingsOf(state *store.State) (all []Booking) {
	for _, b := range storedBookings(state) {
		all = append(all, Booking{Job: b.Job, Key: b.Key, Pending: b.Record.GetOutcome() == 0})
	}
	return all
}

func storedBookings(state *store.State) (all []StoredBooking) {
	for _, view := range jobsOf(state) {
		job := view.GetRecord().GetJob().GetName()
		for _, list := range []*orrerypb.ListBookingsRequest{{}, {Held: true}, {Failed: true}, {Done: true}} {
			list.Job = job
			for more := true; more; {
				page := state.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListBookings{ListBookings: list}})
				for _, b := range page.GetBookings() {
					all = append(all, StoredBooking{
						Job: job, Key: b.GetKey(), Record: proto.CloneOf(b), Interrupted: wasInterrupted(state, b),
					})
					list.AfterNs = b.GetAtNs()
					list.AfterKey = b.GetKey()
				}
				more = page.GetCut()
			}
		}
	}
	for _, x := range openOf(state) {
		if key := store.BookingKeyOf(x); key != "" {
			all = append(all, StoredBooking{Job: x.GetJobName(), Key: key})
		}
	}
	return all
}

func wasInterrupted(state *store.State, b *orrerypb.Booking) bool {
	if b.GetContinues() == 0 {
		return false
	}
	get := &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: b.GetContinues()}}
	return !slices.ContainsFunc(state.Answer(&orrerypb.Request{Body: get}).GetExecutions(),
		func(x *orrerypb.ExecutionRecord) bool {
			return execution.Outcome(x.GetOutcome()) == execution.OutcomeSkipped
		})
}

// OpeningOf returns the opening of a history that begins with a state, at a time. It shares nothing that Apply changes.
func OpeningOf(state *store.State, at time.Duration) *Opening {
	o := &Opening{At: at, Meta: proto.CloneOf(state.Meta())}
	if catalog := state.Catalog(); catalog != nil {
		o.Named = catalog.Source().Records
	}
	for _, view := range jobsOf(state) {
		o.Jobs = append(o.Jobs, proto.CloneOf(view))
	}
	for _, x := range openOf(state) {
		o.Open = append(o.Open, execution.ID(x.GetId()))
	}
	return o
}

func openOf(state *store.State) []*orrerypb.ExecutionRecord {
	open := &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Open: true}}
	return state.Answer(&orrerypb.Request{Body: open}).GetExecutions()
}

func jobsOf(state *store.State) []*orrerypb.JobView {
	list := &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}
	return state.Answer(&orrerypb.Request{Body: list}).GetJobs()
}

// Break records that the replica's state ends now. replace returns the state that follows: the restored one, or without
// a restore an empty one.
func (h *History) Break(replica *store.State, now time.Duration, r *Restore, replace func() *store.State) {
	before := h.stoppedAt(now)
	before.Finish(replica)
	h.Panics = slices.Clone(before.Panics)
	next := replace()
	h.addBreak(Break{At: now, Restore: r, before: before}, next)
	if r == nil {
		return
	}
	r.at = now
	h.Hashes = append(h.Hashes, StateHash{At: now, Member: replay, Index: next.Index(), Hash: next.Hash()})
	if err := next.CheckInvariants(); err != nil {
		h.Panics = append(h.Panics, Panic{At: now, Member: replay, Actor: "restored state", Reason: err.Error()})
	}
}

// stoppedAt returns the history of a run that is stopped now. It shares only what never changes.
func (h *History) stoppedAt(now time.Duration) *History {
	stopped := *h
	stopped.End = now
	stopped.Stopped = true
	stopped.Breaks = nil
	stopped.compared = nil
	stopped.Processes = slices.Clone(h.Processes)
	stopped.Requests = slices.Clone(h.Requests)
	stopped.Leaders = slices.Clone(h.Leaders)
	stopped.Faults = slices.Clone(h.Faults)
	stopped.Panics = slices.Clone(h.Panics)
	stopped.Peaks = slices.Clone(h.Peaks)
	stopped.Files = slices.Clone(h.Files)
	stopped.Archive.Writes = slices.Clone(h.Archive.Writes)
	stopped.Messages = slices.Clone(h.Messages)
	for i, m := range h.Messages {
		stopped.Messages[i].Acked = maps.Clone(m.Acked)
	}
	return &stopped
}

// wasLost reports whether a cluster was lost within a period.
func (h *History) wasLost(from, to time.Duration) bool {
	return slices.ContainsFunc(h.Breaks, func(b Break) bool { return b.Restore == nil && from <= b.At && b.At <= to })
}

// Until returns the history up to the break with an index, or all of it after the last one.
func (h *History) Until(i int) *History {
	if i < len(h.Breaks) {
		return h.Breaks[i].before
	}
	return h
}

// clusters returns the history of each cluster, for the checkers of the log itself.
func (h *History) clusters() (all []*History) {
	from := &History{}
	for i := range len(h.Breaks) + 1 {
		if i < len(h.Breaks) && h.Breaks[i].Restore != nil {
			continue
		}
		to := h.Until(i)
		all = append(all, &History{
			Commits: to.Commits[len(from.Commits):], Leaders: to.Leaders[len(from.Leaders):],
			Logged: to.Logged[len(from.Logged):], Hashes: to.Hashes[len(from.Hashes):],
		})
		from = to
	}
	return all
}

// withDistinctIDs returns a history whose processes and answers tell executions with the same id apart. Two clusters
// that are built from one snapshot issue the same ids, unless the archive prevents it.
func (h *History) withDistinctIDs() *History {
	const apart = 1 << 56 // above all real ids
	created := map[execution.ID][]time.Duration{}
	for i := range h.Commits {
		for _, e := range h.Commits[i].Events {
			if e.GetKind() == store.EventExecutionCreated {
				id := execution.ID(e.GetExecution())
				created[id] = append(created[id], h.Commits[i].At)
			}
		}
	}
	distinct := func(id execution.ID, at time.Duration) execution.ID {
		uses, _ := slices.BinarySearch(created[id], at+1)
		return id + apart*execution.ID(max(uses-1, 0))
	}
	all := *h
	all.Processes = slices.Clone(h.Processes)
	for i := range all.Processes {
		p := &all.Processes[i]
		p.Attempt.Execution = distinct(p.Attempt.Execution, p.Started)
		p.Parents = slices.Clone(p.Parents)
		for n, parent := range p.Parents {
			p.Parents[n] = distinct(parent, p.Started)
		}
	}
	all.Requests = slices.Clone(h.Requests)
	for i, r := range h.Requests {
		if id := execution.ID(r.Response.GetAnswer().GetExecution()); id != 0 {
			all.Requests[i].Response = proto.CloneOf(r.Response)
			all.Requests[i].Response.Answer.Execution = uint64(distinct(id, r.Answered))
		}
	}
	return &all
}

// epoch returns the history between the break with an index and the next. It leaves out the processes of executions
// that are older, and the answers to older requests.
func (h *History) epoch(i int) *History {
	b, e := h.Breaks[i], *h.Until(i + 1)
	e.log = nil
	e.Breaks = nil
	e.compared = h.comparison().after(i)
	e.Opening = b.opening
	e.began = &b
	e.Archive.Writes = slices.Clone(e.Archive.Writes)
	for n, earlier := range h.Breaks[:i+1] {
		if earlier.Restore == nil {
			e.founded = earlier.At
			e.Archive.leaveOutLate(earlier.before.Archive.Writes, h.Breaks[min(n+1, i)].before.Archive.Writes)
		}
	}
	e.earlier = e.Commits[:b.firstCommit()]
	e.Commits = e.Commits[b.firstCommit():]
	e.Logged = e.Logged[len(b.before.Logged):]
	e.Disclosures = e.Disclosures[len(b.before.Disclosures):]
	e.Refusals = e.Refusals[len(b.before.Refusals):]
	e.Forged = e.Forged[len(b.before.Forged):]
	former := execution.ID(b.opening.Meta.GetLastExecution())
	e.Processes = slices.DeleteFunc(slices.Clone(e.Processes[len(b.before.Processes):]), func(p Process) bool {
		return p.Attempt.Execution <= former || p.Stray
	})
	e.Effects = slices.DeleteFunc(slices.Clone(e.Effects), func(n Effect) bool {
		return n.At < b.At && n.Execution > former // a cluster from the same snapshot uses those ids again
	})
	e.Requests = slices.Clone(e.Requests)
	for n := range b.before.Requests {
		e.Requests[n].Response = nil
		e.Requests[n].Answered = -1
	}
	return &e
}

// jumpedAfterRestore reports whether a write follows the version that a restored job had when the epoch began, and has
// a number that the job has never had in this cluster.
func (h *History) jumpedAfterRestore(write *orrerypb.Event, former uint64) bool {
	if h.Opening == nil || h.Opening.Meta.GetRestored() == nil || write.GetVersion() <= former {
		return false
	}
	isRestored := slices.ContainsFunc(h.Opening.Jobs, func(j *orrerypb.JobView) bool {
		return j.GetRecord().GetUid() == write.GetUid() && j.GetRecord().GetVersion() == former
	})
	return isRestored && !h.wasIssued(write)
}

// wasIssued reports whether the cluster has used the version of a write, or a higher one, before the epoch.
func (h *History) wasIssued(write *orrerypb.Event) bool {
	return slices.ContainsFunc(h.earlier, func(c Commit) bool {
		return c.At > h.founded && slices.ContainsFunc(c.Events, func(e *orrerypb.Event) bool {
			isWrite := slices.Contains([]string{store.EventJobPut, store.EventJobEnabled, store.EventJobDisabled}, e.GetKind())
			return isWrite && e.GetUid() == write.GetUid() && e.GetVersion() >= write.GetVersion()
		})
	})
}

// leaveOutLate takes the writes of a lost cluster as the restore of the next one saw them. Nobody can know the ids in a
// file that reaches the bucket later.
func (a *Archive) leaveOutLate(ofLost, atRestore []ArchiveWrite) {
	for n := range ofLost {
		a.Writes[n].Stored = a.Writes[n].Stored && atRestore[n].Stored
	}
}

// reach is how far a checker can follow a history with breaks.
type reach int

const (
	eachEpoch   reach = iota // without what was open when the epoch began
	wholeRun                 // it needs no log, or knows breaks
	outside                  // it sees only processes and requests
	eachCluster              // it is about the log, which only a new cluster interrupts
	firstEpoch               // it needs the whole past of a job
)

// reaches has the promises that are not checked in each epoch.
var reaches = map[string]reach{
	"never-twice": wholeRun, "no-starvation": wholeRun, "own-promises": outside, "calm": wholeRun, "bounded": wholeRun,

	"states-agree": eachCluster, "one-leader-per-term": eachCluster, "log-matching": eachCluster,

	"jobs-linearizable": firstEpoch, "workers-tracked": firstEpoch,
}

// alsoLeftOut has what else a checker leaves out in the epochs after the first.
var alsoLeftOut = map[string]string{
	"every-due-decided-once": "the due times that a restore skips, and @reboot after it",
	"timely":                 "what a restore itself decides about earlier work, and the retries of that work",
	"booked":                 "the search for files and messages that were never booked after a restore",
	"chain-once":             "the search for missing decisions after a restore",
	"archived":               "the rows that a new cluster writes again, and those of a lost one that arrive after the rebuild",
}

// InEpochs returns the verdict of a promise's checker on a history that may have breaks, with notes on what could not
// be checked. Without breaks, that is check(h).
func (h *History) InEpochs(name string, check func(*History) Verdict) Verdict {
	r := reaches[name]
	if len(h.Breaks) == 0 || r == wholeRun {
		return check(h)
	}
	h.Breaks[0].before.compared = h.comparison()
	parts := []*History{h.Breaks[0].before}
	switch r {
	case outside:
		return check(h.withDistinctIDs())
	case eachCluster:
		parts = h.clusters()
	case eachEpoch:
		for i := range h.Breaks {
			parts = append(parts, h.epoch(i))
		}
	}
	var found []Evidence
	var notes []string
	judged := 0
	for _, part := range parts {
		v := check(part)
		judged += v.Judged
		found = append(found, v.Evidence...)
		notes = append(notes, v.Notes...)
	}
	switch {
	case r == firstEpoch:
		notes = append(notes, "the checker stops at the first restore or rebuild")
	case r == eachEpoch && judged > 0:
		notes = append(notes, "without the executions and requests that were open at a restore or rebuild")
	}
	if what := alsoLeftOut[name]; what != "" && judged > 0 {
		notes = append(notes, "without "+what)
	}
	return Verdict{Promise: name, Judged: judged, Evidence: found, Notes: slices.Compact(notes)}
}
