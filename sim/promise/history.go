// Package promise checks a run. It defines the history of the run, and one checker for each
// promise of the scheduler: a function that looks for the shortest evidence in the history
// that the promise was broken.
//
// Checkers use only facts from the simulated world: what the processes did and when, the
// answers that clients got, and the committed log. What the system says about its own state is
// only checked against those. They know nothing of actors, networks or how faults work.
package promise

import (
	"hash/crc64"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// History is the record of a run. Times are virtual, since the start of the world; no
// member's clock shows them. Stamps are times by a leader's clock. Slices are in the order
// of events. Commits and Processes must not be changed after the first promise was checked.
type History struct {
	Start  time.Time     // the world's wall clock at 0
	End    time.Duration // when the run ended
	Healed time.Duration // when the last fault ended and clients stopped
	Config job.ClusterConfig

	Opening   *Opening // the state before the first commit; nil: empty
	Members   []Member
	Commits   []Commit  // the log, ordered by index
	Processes []Process // processes that really ran
	Requests  []Request // requests of clients and their answers
	Leaders   []Leadership
	Hashes    []StateHash
	Crashes   []Crash
	Stalls    []Stall
	Samples   []Sample // taken at Healed and after it
	Panics    []Panic
	Faults    []Fault   // injected faults, by start
	Clocks    []Clock   // every change of a machine's clock; the first for each member is at 0
	Forged    []Forgery // altered or foreign frames that arrived
	Logged    []Logged  // entries as written by servers, each variant once
	Peaks     []Peak    // the maximum of everything that has a bound
	Effects   []Effect  // notifications that were sent
	Monitored bool      // a monitor is to get whatever the members' webhook gets
	Files     []File
	Messages  []Message
	Counters  []Counter      // of the jobs that existed at the end
	Retained  []execution.ID // in the state at the end, if the history may exceed its limits
	Core      []string       // members that are healthy from Healed on, as are the links among them; empty: all

	Stopped  bool // ended early, so nothing was due at the end
	RealTime bool // it ran on real machines, whose load and clocks nobody controls
	API      bool // clients used the HTTP API; see FillIn

	log *ledger // the parsed commits, for the checkers

	reference Reference   // see CompareWith
	compared  *Comparison // its result; nil: it was not asked yet

	watched  map[job.UID]*watchedJob
	listings []listing    // of attention, at the end
	waiting  []waitingRun // at the end
	resting  []string     // the members that a pause has covered just before the end, if anything waits

	// Of an epoch after a break.
	founded time.Duration // when the cluster before its own was lost; 0: there was none
	earlier []Commit
	began   *Break

	Archive   Archive
	Incidents Incidents

	Breaks   []Break   // where the state was lost or replaced. After a loss, indexes and terms count from 1 again
	Bookings []Booking // in the state at the end, if there are breaks or MayBreak is set
	MayBreak bool      // the scenario has restores, even if all were skipped

	SourceFaults []time.Duration // when a folder or a broker misbehaved, ascending

	// What crossed the links of remote workers. Only the model sees it.
	Disclosures  []Disclosure
	Lies         []Lie
	Refusals     []Refusal
	WorkerEvents []WorkerEvent

	Workers   []WorkerState // each change of the record of a remote worker
	RunsOnAll []RunOnAll    // only with remote workers
}

// Member is a member as the scenario defined it.
type Member struct {
	Name   string
	Server bool
	Tags   map[string]string
	Slots  int // concurrent attempts; 0: no limit

	HasSpare  bool             // Slots is the agent's default, so a job that holds them all keeps no other job out
	Resources map[string]int64 // that it has besides slots
	RunAs     string           // its users, comma-separated
	Remote    *Remote          // nil unless it is a remote worker
}

// File is a file in a folder that jobs may watch. Writing it again deletes it, and begins a new File.
type File struct {
	Members  []string // that see it
	Path     string
	Size     int64 // once it is complete
	Begun    time.Duration
	Complete time.Duration // < 0: never
	Deleted  time.Duration // < 0: never
}

// Message is a message in a broker.
type Message struct {
	Topic     string
	Key       string // of its bookings
	Values    map[string]string
	Published time.Duration
	Acked     map[string]time.Duration // by job: the first acknowledgement that the broker got
}

// Commit is one entry of the log, with its effects on a replica that no fault affects.
type Commit struct {
	At      time.Duration // when the first server applied it
	Index   uint64
	Term    uint64
	Entry   *orrerypb.Entry // nil for internal entries of the log
	Answers []*orrerypb.Answer
	Events  []*orrerypb.Event

	EntryHash uint64 // of its content, as in Logged; 0: unknown

	Doers map[uint64]Doer // by the executions that it marks as done

	takers   []taker   // of the executions that it closes
	listings []listing // of attention, after it
}

// MembersOf returns the members that the entry chose for the execution of an event, when it gave it its first attempt.
// Those that become due later have no event yet.
func (c *Commit) MembersOf(e *orrerypb.Event) (members []string) {
	for _, place := range c.placesOf(e) {
		members = append(members, place.GetMember())
	}
	return members
}

// AwayOf is like [Commit.MembersOf], for the members that a roll has left out because they were absent.
func (c *Commit) AwayOf(e *orrerypb.Event) []string {
	if places := c.placesOf(e); len(places) > 0 {
		return places[0].GetAway()
	}
	return nil
}

// ExpectedOf is like [Commit.AwayOf], for the absent members that a run on all members expects back.
func (c *Commit) ExpectedOf(e *orrerypb.Event) []string {
	if places := c.placesOf(e); len(places) > 0 {
		return places[0].GetExpected()
	}
	return nil
}

// FollowsUp reports whether an event creates a repair that nobody has asked for. Those that a retry creates are the
// first things that happen in their tree, and a follow-up comes after an end.
func (c *Commit) FollowsUp(e *orrerypb.Event) bool {
	asked := slices.ContainsFunc(c.Answers, func(a *orrerypb.Answer) bool { return a.GetExecution() == e.GetExecution() })
	return e.GetRepairs() != 0 && !asked && slices.ContainsFunc(c.Events, func(end *orrerypb.Event) bool {
		ends := end.GetKind() == store.EventExecutionClosed || end.GetKind() == store.EventSkipped
		return ends && end.GetRoot() == e.GetRoot() && end.GetAtNs() == e.GetAtNs() && end.GetNth() < e.GetNth()
	})
}

func (c *Commit) placesOf(e *orrerypb.Event) []*orrerypb.Place {
	for i, command := range c.Entry.GetCommands() {
		var places []*orrerypb.Place
		for _, item := range command.GetFire().GetItems() {
			if item.GetUid() == e.GetUid() &&
				slices.ContainsFunc(item.GetDecision().GetFires(), func(f *orrerypb.FireTime) bool {
					return f.GetDueNs() == e.GetDueNs()
				}) {
				places = item.GetMembers()
			}
		}
		for _, item := range command.GetAssign().GetItems() {
			if item.GetExecution() == e.GetExecution() &&
				(item.GetJobVersion() == 0 || item.GetJobVersion() == e.GetVersion()) && places == nil {
				for _, slot := range item.GetSlots() {
					places = append(places, slot.GetPlace())
				}
			}
		}
		if places != nil && effective(c, i) {
			return places
		}
	}
	return nil
}

// Process is one start of a command on a member.
type Process struct {
	Member       string
	Incarnation  uint64
	Attempt      execution.AttemptID
	Fence        execution.Fence
	Job          string
	UID          job.UID
	Due          time.Duration       // the due time that it was given; 0: none
	Parents      []execution.ID      // likewise
	Date         schedule.Date       // likewise
	Params       map[string]string   // likewise
	Cause        execution.CauseKind // likewise
	Index, Total int                 // likewise: of its item or member; 0 and 0 if that is not known
	User         string              // that it ran as; "": the agent's
	Exclusive    bool
	Started      time.Duration
	Ended        time.Duration    // < 0: still running at the end of the run
	Result       execution.Result // what the process did, with times by the member's clock
	Stray        bool             // its cluster had been lost when it started
	PowerLost    bool             // the power failed before its end could be reported
	Abandoned    time.Duration    // when its machine lost the member's name, before its end was acknowledged; 0: never
}

// Request is a request of a client, from the first try to the final answer.
type Request struct {
	Client   string
	Member   string // that got the last try
	Request  *orrerypb.Request
	Sent     time.Duration // first try
	Answered time.Duration // < 0: never
	Response *orrerypb.Response
	Tries    int
	Doubtful bool // some try had no answer or an unknown result, so the final answer may not cover it
}

// Leadership is a time during which a server believed it was the leader.
type Leadership struct {
	Member string
	Term   uint64
	From   time.Duration
	To     time.Duration // < 0: to the end of the run
}

// StateHash is the hash of a server's state after it applied an entry or restored a
// snapshot.
type StateHash struct {
	At       time.Duration
	Member   string
	Index    uint64
	Hash     uint64
	Restored bool
}

// Stall is the moment at which a narrow link stops, because a frame is too large for it. Only the model records these.
type Stall struct {
	At       time.Duration
	From, To string // members
}

// Crash is the end of an agent, or of its whole machine.
type Crash struct {
	Member    string
	At        time.Duration
	PowerLost bool
}

// Sample is the state of the cluster at a time after the last fault.
type Sample struct {
	At         time.Duration
	Leaders    []string // servers that believe they lead in the newest term, without paused ones outside the core
	Term       uint64   // highest
	MinApplied uint64   // among the servers of the core
	MaxApplied uint64
	Undecided  time.Duration // age of the oldest undecided due time; 0: none
	Unreported int           // processes that ended a few heartbeats ago without a committed result
	Stale      int           // results that supervisors still hold several heartbeats after the end of their processes
	Orphans    int           // attempts that are running in the state but have had no process for as long
	Mailboxes  int           // messages in all mailboxes
}

// Panic is a panic of an actor.
type Panic struct {
	At     time.Duration
	Member string
	Actor  string
	Reason string
}

// Fault is a time during which something was broken on purpose. For instant faults, such as
// a jump of a clock or a transfer of leadership, From equals To.
type Fault struct {
	Verb string // of the scenario: crash, partition, skew, …
	Text string // complete: "crash m1", "partition m1 | m2, m3"

	// Affected members: both sides of a partition; for noise none, or after a heal core those whose links keep it.
	Members []string

	Others []string      // of a partition or a clog: those on its second side
	Chance uint32        // in millionths, of noise
	Amount time.Duration // the longest delay that it adds
	From   time.Duration
	To     time.Duration // < 0: it never ended, because of a heal core
}

// Restarts reports whether the fault ends the agents of its members, which may start again.
func (f Fault) Restarts() bool {
	return slices.Contains([]string{
		"crash", "power-loss", "tear", "leave", "out-of-memory", "upgrade", "rolling-restart", "rekey", Replaced,
	}, f.Verb)
}

// Clock is the error of a machine's clocks from a given time on. At virtual time t, the wall
// clock shows Start + t + Offset + (t − At)·PPM/10⁶. The boot-time clock has the same PPM
// and no offset.
type Clock struct {
	Member string
	At     time.Duration
	Offset time.Duration // of the wall clock at At, including earlier drift
	PPM    int64         // error of both clocks in millionths; positive is fast
}

// Forgery is a frame that was corrupted in transit or sent by another cluster.
type Forgery struct {
	At       time.Duration // of its arrival
	From, To string
	What     string // the original message
	Kind     string // "corrupt": a bit was flipped; "foreign": sealed by another cluster
	Accepted bool   // the receiver accepted it
}

// Logged is an entry as a server wrote it to its log. Servers that wrote the same entry at
// (index, term) share one Logged; each other variant has its own.
type Logged struct {
	At        time.Duration // first
	Member    string        // the first to write it
	Index     uint64
	Term      uint64
	PrevTerm  uint64 // of the entry before it
	EntryHash uint64 // of its content
}

// Effect is one attempt to send a notification. A notification may be sent more than once.
type Effect struct {
	Had       bool // it was received
	At        time.Duration
	ID        uint64 // of the row in the outbox
	Execution execution.ID
	Job       string // that it is about
	Start     bool   // it is about the start of the execution; otherwise see Kind
	Kind      string // as in package store; "" is the start or the end, according to Start
	Own       bool   // to the job's own webhook instead of the members'
	Corrects  bool   // it is about another end of an execution that was reopened
	Monitor   bool   // to the members' monitor instead of their webhook
	Failed    bool   // the sender got an error or no answer; it may have been received all the same
}

// key identifies the notification: the start or the end of an execution, or a problem with it.
func (e *Effect) key() notificationKey {
	kind := e.Kind
	switch {
	case e.Start:
		kind = store.NotificationBefore
	case e.Corrects:
		kind = notificationCorrected
	case kind == "", kind == store.NotificationClosed:
		kind = store.NotificationAfter
	}
	return notificationKey{e.Execution, kind, e.Own}
}

// Counter is a job's count of its outcomes since its history was cleared.
type Counter struct {
	Job       string
	UID       job.UID
	Successes uint64
	Errors    uint64
}

// Peak is the maximum of something during the run.
type Peak struct {
	What   string // one of the names in bounded.go: "mailbox", "held frames", …
	Member string // "": the world
	At     time.Duration
	N      int
}

// Verdict is the result of a checker. Evidence is empty if the promise was kept. Each piece
// is a sentence with names, times and numbers.
type Verdict struct {
	Promise  string // its Name; see Title
	Judged   int    // number of checks; 0: the run had nothing to check
	Evidence []Evidence
	Notes    []string // what could not be checked, and why

	headline string // see Summarize
}

// Kept reports whether the promise was kept.
func (v Verdict) Kept() bool { return len(v.Evidence) == 0 }

// Evidence is one violation, as short as possible.
type Evidence struct {
	At   time.Duration
	Text string
}

// Params are a scenario's parameters for a promise.
type Params struct {
	Jobs   []string      // check only these; empty: all
	Within time.Duration // the limit for cluster-settles and timely; 0: the default
}

// The functions below record a history. Their replica is a state that applies each committed entry
// once, unaffected by faults.

var contents = crc64.MakeTable(crc64.ECMA)

// EntryHash returns the hash of the content of a log entry.
func EntryHash(content []byte) uint64 { return crc64.Checksum(content, contents) }

// Commit applies an entry to the replica and records it. Internal entries of the log have no content.
func (h *History) Commit(
	replica *store.State, at time.Duration, index, term uint64, content []byte,
) (events []*orrerypb.Event, err error) {
	c := Commit{At: at, Index: index, Term: term, EntryHash: EntryHash(content)}
	if len(content) > 0 {
		c.Entry, err = wire.DecodeEntry(content)
		if err != nil {
			return nil, err
		}
	}
	defer h.beginLesson(replica, &c)()
	c.askDoers(replica)
	c.Answers, c.Events = replica.Apply(index, term, c.Entry)
	c.askTakers(replica)
	c.listings = h.askAttention(replica, &c)
	h.Commits = append(h.Commits, c)
	h.Hashes = append(h.Hashes, StateHash{At: at, Member: "replay", Index: index, Hash: replica.Hash()})
	return c.Events, nil
}

// BeginFault records the start of a fault and returns its index in Faults.
func (h *History) BeginFault(f Fault, now time.Duration) int {
	f.From = now
	f.To = -1
	h.Faults = append(h.Faults, f)
	return len(h.Faults) - 1
}

// EndFault records the end of a fault, unless it has already ended.
func (h *History) EndFault(fault int, now time.Duration) {
	if f := &h.Faults[fault]; f.To < 0 {
		f.To = now
	}
}

// EndFaults records the end of all faults that affected only healed members.
func (h *History) EndFaults(now time.Duration, healed func(member string) bool) {
	for i, f := range h.Faults {
		if !slices.ContainsFunc(f.Members, func(m string) bool { return !healed(m) }) {
			h.EndFault(i, now)
		}
	}
}

// FillSample adds to a sample what the replica and the processes show at its time: the age of the oldest due
// time without a committed decision, and disagreements between state and processes that last longer
// than a few heartbeats.
func (h *History) FillSample(replica *store.State, s *Sample) {
	wall := h.Start.Add(s.At)
	const page = 512
	due, _ := replica.Due(wall, page)
	for _, d := range due {
		// The promise paused checks what they hold.
		pauses := replica.Catalog().Pauses().OfJob(d.Job.Name, d.Job.Scope())
		_, paused := pauses.At(wall)
		if _, just := pauses.At(wall.Add(-time.Second)); !paused && !just && !replica.Paused() {
			s.Undecided = max(s.Undecided, wall.Sub(d.Head))
		}
	}
	grace := 5 * h.Config.HeartbeatEvery
	processes := h.processesAt(s.At, grace)
	slots := func(job string) int {
		if def, _ := replica.InForce(job); def != nil {
			return int(def.Job.Uses[placement.ResourceSlots])
		}
		return 0
	}
	for after, more := execution.ID(0), true; more; {
		batch := replica.Assigned(after, page)
		for _, e := range batch {
			for _, slot := range e.Execution.GetSlots() {
				attempts := slot.GetAttempts()
				if execution.State(slot.GetState()) != execution.StateRunning || len(attempts) == 0 ||
					!h.InCore(slot.GetMember()) || e.Execution.GetElsewhere() {
					continue
				}
				old := wall.UnixNano()-attempts[len(attempts)-1].GetAssignedNs() > int64(grace)
				switch processes[slot.GetFence()] {
				case overdue:
					s.Unreported++
				case absent:
					awaitsPerson := slot.GetOrphaned() && e.Definition.Job.OnLost == job.OnLostWait // no lease will end it
					if old && !awaitsPerson && !h.full(slot.GetMember(), s.At, slots) && !h.inPause(replica, slot.GetMember(), wall) {
						s.Orphans++
					}
				}
			}
			after = execution.ID(e.Execution.GetId())
		}
		more = len(batch) == page
	}
}

// inPause reports whether a member was in a pause at a time, or just before. Its parts of jobs wait for the end.
func (h *History) inPause(replica *store.State, member string, wall time.Time) bool {
	pauses := replica.Catalog().Pauses().OfMember(h.member(member).Tags)
	_, now := pauses.At(wall)
	_, just := pauses.At(wall.Add(-2 * h.Config.HeartbeatEvery))
	return now || just
}

// full reports whether all slots of a member were taken by processes at a time, or just before. Jobs that run on
// every member wait there for a slot. slots returns how many a job asks for, or 0.
func (h *History) full(member string, at time.Duration, slots func(job string) int) bool {
	i := slices.IndexFunc(h.Members, func(m Member) bool { return m.Name == member })
	if i < 0 || h.Members[i].Slots == 0 {
		return false
	}
	taken := 0
	for _, p := range h.Processes {
		if p.Member == member && p.Started <= at && (p.Ended < 0 || p.Ended > at-time.Second) {
			taken += max(1, slots(p.Job))
		}
	}
	return taken >= h.Members[i].Slots
}

// presence is the state of an attempt's process.
type presence uint8

const (
	absent presence = iota
	running
	reporting // it ended a moment ago, and its result is on the way
	overdue   // it ended, and its result should have arrived
)

// processesAt returns the processes at a time, by the fences of their attempts.
func (h *History) processesAt(now, grace time.Duration) map[uint64]presence {
	all := map[uint64]presence{}
	for i := range h.Processes {
		fence := uint64(h.Processes[i].Fence)
		switch p := &h.Processes[i]; {
		case p.Started > now, p.Stray, h.wasLost(p.Started, now): // a new cluster may use the fence again
		case p.Ended < 0 || p.Ended > now:
			all[fence] = running
		case p.PowerLost:
			delete(all, fence)
		case p.Ended >= now-grace:
			all[fence] = reporting
		default:
			all[fence] = overdue
		}
	}
	return all
}

// Finish records the end of the run, with the final counts of outcomes and any violated invariant of
// the replica.
func (h *History) Finish(replica *store.State) {
	list := replica.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}})
	for _, j := range list.GetJobs() {
		h.Counters = append(h.Counters, Counter{
			Job: j.GetRecord().GetJob().GetName(), UID: job.UID(j.GetRecord().GetUid()),
			Successes: j.GetState().GetSuccessCount(), Errors: j.GetState().GetErrorCount(),
		})
	}
	h.listings = h.askAllAttention(replica)
	h.noteWaiting(replica)
	h.Retained = h.retained(replica)
	h.Archive.finish(replica)
	if len(h.Breaks) > 0 || h.MayBreak {
		h.Bookings = BookingsOf(replica)
	}
	if err := replica.CheckInvariants(); err != nil {
		h.Panics = append(h.Panics, Panic{At: h.End, Member: "replay", Actor: "state", Reason: err.Error()})
	}
}

// The functions below are for histories whose clients used the HTTP API, which exposes less than
// members know: no job uids, and little about the effects of writes.

// FillIn adds facts from the log that the API does not return, and the requests that members made
// for their operators. It must be called once, before the history is checked. Linearizability is
// checked only against the answers that clients really got.
func (h *History) FillIn() {
	h.API = true
	answers := h.answers()
	h.Requests = append(h.Requests, h.agentRequests()...)
	for i := range h.Requests {
		r := &h.Requests[i]
		answer, reported := answers[r.Request.GetRequestId()], r.Response.GetAnswer()
		if reported == nil || reported.GetCode() != "" || answer == nil {
			continue
		}
		reported.Uid = answer.GetUid()
		reported.Changed = answer.GetChanged()
		if reported.GetVersion() == 0 {
			reported.Version = answer.GetVersion()
		}
		if reported.GetExecution() == 0 {
			reported.Execution = answer.GetExecution()
		}
		if reported.GetIndex() == 0 {
			reported.Index = answer.GetIndex()
		}
	}
}

// answers returns the log's answer to each request: the one with an effect, or else the
// first.
func (h *History) answers() map[string]*orrerypb.Answer {
	answers := map[string]*orrerypb.Answer{}
	for i := range h.Commits {
		c := &h.Commits[i]
		if !admitted(c) {
			continue
		}
		for i, command := range c.Entry.GetCommands() {
			id := command.GetRequestId()
			if known := answers[id]; id != "" && (known == nil || (c.Answers[i].GetChanged() && !known.GetChanged())) {
				answers[id] = c.Answers[i]
			}
		}
	}
	return answers
}

// agentRequests returns the requests that agents made themselves: the leader's configuration
// becomes the cluster's settings.
func (h *History) agentRequests() (own []Request) {
	for _, c := range h.Commits {
		for _, command := range c.Entry.GetCommands() {
			set := command.GetSetClusterConfig()
			member, _, _ := strings.Cut(command.GetRequestId(), "/")
			if set == nil || !slices.ContainsFunc(h.Members, func(m Member) bool { return m.Name == member }) {
				continue
			}
			own = append(own, Request{
				Client:   member,
				Member:   member,
				Answered: -1,
				Tries:    1,
				Request: &orrerypb.Request{
					RequestId: command.GetRequestId(), Body: &orrerypb.Request_Config{Config: set},
				},
			})
		}
	}
	return own
}

// asAPIResponse returns a request as a client of the API sees it, without the job's uid.
func asAPIResponse(r Request) Request {
	if a := r.Response.GetAnswer(); a.GetUid() != 0 {
		r.Response = &orrerypb.Response{
			Answer: &orrerypb.Answer{Code: a.Code, Version: a.Version, Changed: a.Changed},
			Jobs:   r.Response.Jobs, Total: r.Response.Total,
		}
	}
	return r
}
