package actors

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// snapshotChunk is how much of a snapshot is read between two messages: about a millisecond's
// work, so applies are barely delayed.
const snapshotChunk = 256 << 10

// smallChunk holds a few records: it makes a snapshot last for many applies, as that of a large
// state does.
const smallChunk = 256

// StateHash is emitted for each applied entry: servers that applied the same entries have the
// same hash.
type StateHash struct {
	Index    uint64
	Hash     uint64
	Restored bool // after a snapshot, not an entry
}

// SnapshotRefused is emitted if a state offered by the log could not be read. The state is
// unchanged; the log handles the error.
type SnapshotRefused struct {
	Index uint64
	Err   error
}

// Store is the only writer of its server's state, and the only reader of the log. It applies
// committed entries in order. It sends the answers to its own Proposer and, while this server
// leads, the events to the leader's actors.
//
// It also keeps the cluster's time: a follower's from the leader's grants, a leader's for its actors.
//
//	following ──store.LeadershipGained──▶ leading
//	          ◀─store.LeadershipLost─────
//
// While its state has diverged it only follows; see store_compare.go.
type Store struct {
	env   Env
	log   store.Log
	state *store.State

	term   uint64   // of the current leadership; 0: none
	active []string // actors that were notified of the leadership
	clock  Clock

	converting bool // see store.LeadershipGained, also for the following
	converted  time.Duration

	hasWorkers  bool // some were published
	hasArchiver bool
	archiveWork store.ArchiveWork // as the Archiver was last notified of

	diverged      bool
	leader        string              // according to the log
	declined      uint64              // the term in which the log leads, but the actors do not; 0: none
	hashQuestions []*orrerypb.AskHash // for entries that are not applied yet

	reads        []*pendingRead // oldest first; see store_read.go
	readTimerSet bool
	favorsShort  bool // in the latest stepNextRead

	snapshot      *store.Snapshot // being read by the log; nil: none
	snapshotID    uint64
	snapshotIndex uint64
	chunkSize     int // bytes read between two messages
}

// NewStore returns the Store of a server with its state: empty, or as restored before the log
// began.
func NewStore(env Env, log store.Log, state *store.State) *Store {
	return &Store{env: env, log: log, state: state}
}

// Receive handles one message.
func (s *Store) Receive(msg any) {
	if s.stale(msg) {
		return
	}
	switch m := msg.(type) {
	case Start:
		s.publishWorkers("")
	case store.Committed:
		s.apply(m)
	case store.LeadershipGained:
		s.lead(m)
	case store.LeadershipLost:
		s.declined = 0
		s.stepDown()
	case ReadHash:
		s.readHash(m.Asked)
	case SetDiverged:
		s.setDiverged(m.Diverged)
	case store.LeaderChanged:
		s.leader = m.Leader
		s.env.Send(Address{Actor: RosterName}, m)
	case ClockHeard:
		s.clock = m.Clock
	case SetClock:
		s.clock = m.Clock
		s.publishClock()
	case store.SnapshotWanted:
		s.openSnapshot(m.ID)
	case store.NextChunk:
		s.sendChunk()
	case store.Restore:
		s.restore(m)
	case Read:
		s.readForClient(m)
	case ReadSealed:
		s.readSealed(m)
	case readTurn:
		s.stepNextRead()
	case AbandonRead:
		s.abandonRead(m)
	default:
		s.answer(msg)
	}
}

// stale reports whether the message belongs to a past snapshot or leadership.
func (s *Store) stale(msg any) bool {
	switch m := msg.(type) {
	case store.NextChunk:
		return s.snapshot == nil || m.ID != s.snapshotID
	case store.LeadershipLost:
		return m.Term != s.term && m.Term != s.declined
	case ClockHeard: // a leader has its own time, and a time from before a step is wrong
		return s.term != 0 || m.Index != s.state.Meta().GetClockSet()
	case SetClock:
		return s.term == 0 || m.Term != s.term
	}
	return false
}

func (s *Store) apply(m store.Committed) {
	if m.Index != s.state.Index()+1 {
		panic(fmt.Sprintf("actors: store was given entry %d after %d", m.Index, s.state.Index()))
	}
	entry := s.decode(m)
	s.emitProbes(m, entry)
	catalog, stamped := s.state.Catalog(), s.state.Meta().GetLastAtNs()
	answers, events := s.state.Apply(m.Index, m.Term, s.withPlantedBug(entry))
	s.noteHash()
	s.log.Applied(m.Index)
	s.publishCatalog(catalog, s.active)
	for _, e := range events {
		if !s.diverged { // they may be wrong, and are repeated after a rebuild
			s.env.Emit(e)
		}
		switch e.GetKind() {
		case store.EventClockSet:
			s.clock = actor.StepClock(s.clock, time.Duration(e.GetForNs()))
			s.publishClock()
		case store.EventWorkerAdmitted, placement.EventWorkerChanged:
			s.publishWorkers(e.GetMember())
		case store.EventWorkerRemoved:
			if !s.env.Knob(KnobKeepRemovedWorker) {
				s.publishWorkers("") // the oldest removal may have been forgotten
			}
		}
	}
	s.env.Emit(StateHash{Index: m.Index, Hash: s.state.Hash()})
	s.publishArchiveWork()
	if t := entry.GetTicket(); s.isOwn(t) {
		s.env.Send(Address{Actor: ProposerName}, Applied{
			Index: m.Index, Seq: t.GetSeq(), Answers: answers, Jobs: s.jobViews(entry.GetCommands(), answers),
		})
	}
	if s.term != 0 {
		s.publish(m.Index, events)
		s.checkStamp(stamped)
	}
}

// checkStamp tells the Dispatcher if the state's latest stamp has leapt into the future: a command that was computed
// before the time stepped back was applied after it.
func (s *Store) checkStamp(former int64) {
	latest, skew := s.state.Meta().GetLastAtNs(), s.state.Config().MaxClockSkew
	if time.Duration(latest-former) > skew && s.clock.Known() &&
		wire.Time(latest).Sub(s.clock.At(s.env.Boot())) > skew {
		s.env.Send(Address{Actor: DispatcherName}, StampedAhead{At: wire.Time(latest)})
	}
}

// jobViews returns the jobs that clients wrote or ran, so that they need not ask for the result.
func (s *Store) jobViews(commands []*orrerypb.Command, answers []*orrerypb.Answer) (jobs []*orrerypb.JobView) {
	for i, c := range commands {
		if uid := answers[i].GetUid(); uid != 0 && returnsJob(c) {
			if jobs == nil {
				jobs = make([]*orrerypb.JobView, len(commands))
			}
			jobs[i] = s.state.ViewFor(c.GetAuthor(), uid)
		}
	}
	return jobs
}

func returnsJob(c *orrerypb.Command) bool {
	return c.GetPutJob() != nil || c.GetSetEnabled() != nil ||
		c.GetClearHistory() != nil || c.GetTrigger().GetManual() != nil
}

// isOwn reports whether this incarnation of the agent proposed an entry.
func (s *Store) isOwn(t *orrerypb.Ticket) bool {
	return t.GetMember() == s.env.Self() && t.GetIncarnation() == s.env.Incarnation()
}

// emitProbes emits probes for rare entries.
func (s *Store) emitProbes(m store.Committed, entry *orrerypb.Entry) {
	if s.snapshot != nil {
		s.env.Emit(ProbeSnapshotSpannedEntries)
	}
	if entry.GetTerm() != m.Term {
		s.env.Emit(ProbeEntryOfOtherTerm)
	}
	if t := entry.GetTicket(); t.GetMember() == s.env.Self() && !s.isOwn(t) {
		s.env.Emit(ProbeEntryOfFormerLife)
	}
}

// decode decodes an entry. A committed entry cannot be refused: a server that cannot read it
// stops, rather than skip what others applied.
func (s *Store) decode(m store.Committed) *orrerypb.Entry {
	switch {
	case m.Local != nil:
		return m.Local
	case len(m.Entry) == 0:
		return &orrerypb.Entry{Term: m.Term}
	}
	entry, err := wire.DecodeEntry(m.Entry)
	if err != nil {
		panic(fmt.Sprintf("actors: store was given entry %d that cannot be read: %v", m.Index, err))
	}
	return entry
}

// publish sends events to the leader's actors that need them.
func (s *Store) publish(index uint64, events []*orrerypb.Event) {
	for _, name := range s.active {
		var concerned []*orrerypb.Event
		for _, e := range events {
			if slices.Contains(actor.Interested(e), name) {
				concerned = append(concerned, e)
			}
		}
		if concerned != nil {
			s.env.Send(Address{Actor: name}, Happened{
				Index:    index,
				Events:   concerned,
				Archives: s.state.Meta().GetArchive().GetLocation() != nil,
			})
		}
	}
}

func (s *Store) lead(m store.LeadershipGained) {
	if s.term != 0 {
		s.env.Emit(ProbeGainedBeforeLost)
	}
	s.stepDown()
	s.declined = 0
	if s.diverged {
		s.decline(m.Term)
		return
	}
	boot := s.env.Boot()
	s.term, s.clock = m.Term, Clock{Wall: s.clock.At(boot), Boot: boot}
	s.converting, s.converted = m.Converting, m.Converted
	if m.Converting {
		s.clock = Clock{} // it may be from before a step of the time, which only the state knows
	}
	if s.clock.Known() {
		s.activate(s.leaderActors())
	} else {
		s.env.Emit(ProbeTimeUnknown)
		s.activate(leaderActors[:numUntimed])
	}
}

// activate activates actors of the leader, in addition to those that are active.
func (s *Store) activate(names []string) {
	meta := s.state.Meta()
	gained := LeadershipGained{
		Term:      s.term,
		Wall:      s.clock.Wall,
		Boot:      s.clock.Boot,
		LastAt:    wire.Time(meta.GetLastAtNs()),
		ClockSet:  meta.GetClockSet(),
		Config:    s.state.Config(),
		Newest:    execution.ID(meta.GetLastExecution()),
		LastFence: execution.Fence(meta.GetLastFence()),
	}
	gained.Lined, gained.Watches = s.state.Pending()
	if holds := meta.GetTestHolds(); len(holds) > 0 {
		gained.Tests = &orrerypb.StateMeta{TestHolds: holds}
	}
	gained.Holds = s.state.HasHolds()
	gained.Archives = meta.GetArchive().GetLocation() != nil
	gained.Silence = s.state.Silence(later(gained.Wall, gained.LastAt))
	gained.Converting, gained.Converted = s.converting, s.converted
	if s.converted > 0 { // the leases that were granted meanwhile had the default length
		gained.Silence = max(gained.Silence, job.ClusterConfig{}.WithDefaults().LostAfter)
	}
	for _, name := range names {
		s.env.Send(Address{Actor: name}, gained)
	}
	s.publishCatalog(nil, names)
	s.active = s.leaderActors()[:len(s.active)+len(names)]
	s.archiveWork = store.ArchiveWork{}
	s.publishArchiveWork()
}

// leaderActors returns those of the leader's actors that this server has.
func (s *Store) leaderActors() []string {
	if s.hasArchiver {
		return slices.Concat(leaderActors, []string{ArchiverName})
	}
	return leaderActors
}

// publishArchiveWork notifies an active Archiver if its work has changed.
func (s *Store) publishArchiveWork() {
	if !s.hasArchiver || len(s.active) <= numUntimed {
		return
	}
	if work := s.state.ArchiveWork(); work != s.archiveWork {
		s.archiveWork = work
		s.env.Send(Address{Actor: ArchiverName}, ArchiveWorkChanged{work})
	}
}

// publishCatalog sends the catalog to the named actors that use it, unless it equals known.
func (s *Store) publishCatalog(known *store.Catalog, names []string) {
	for _, name := range names {
		if catalog := s.state.Catalog(); catalog != known && (name == SchedulerName || name == DispatcherName) {
			s.env.Send(Address{Actor: name}, CatalogChanged{Catalog: catalog})
		}
	}
}

// publishWorkers reports the remote worker with a name, or all if that is "". The Roster comes first: it must know a
// worker before the host accepts its link.
func (s *Store) publishWorkers(name string) {
	changed := WorkersChanged{Workers: s.state.Workers(name), All: name == ""}
	s.hasWorkers = s.hasWorkers || len(changed.Workers) > 0
	if s.hasWorkers {
		s.env.Send(Address{Actor: RosterName}, changed)
		s.env.Emit(changed)
	}
}

// publishClock sends the clock to the leader's actors, and activates those that waited for it.
func (s *Store) publishClock() {
	for _, name := range s.active {
		if name != ProposerName {
			s.env.Send(Address{Actor: name}, ClockSet{Clock: s.clock, Index: s.state.Meta().GetClockSet()})
		}
	}
	if len(s.active) == numUntimed && s.clock.Known() {
		s.activate(s.leaderActors()[numUntimed:])
	}
}

// clockReset handles a restored state whose time was stepped. A follower may have missed the step,
// so it waits for the next grant.
func (s *Store) clockReset() {
	if s.term == 0 {
		s.clock = Clock{}
	}
	s.publishClock()
}

func (s *Store) stepDown() {
	for _, name := range s.active {
		s.env.Send(Address{Actor: name}, LeadershipLost{Term: s.term})
	}
	s.term = 0
	s.active = nil
}

// leaderActors are notified of leadership in this order: the Proposer must know the term before
// anyone proposes under it. The first numUntimed of them do not need the cluster's time.
var leaderActors = []string{
	ProposerName, DispatcherName, GatewayName, SchedulerName, ChainName, JanitorName, NotifierName,
}

const numUntimed = 2

func (s *Store) openSnapshot(id uint64) {
	s.dropSnapshot()
	s.snapshot = s.state.Snapshot()
	s.snapshotID = id
	s.snapshotIndex = s.state.Index()
	s.chunkSize = snapshotChunk
	if s.env.Chance("store-small-chunks") {
		s.chunkSize = smallChunk
	}
	s.sendChunk()
}

func (s *Store) sendChunk() {
	chunk, last := s.snapshot.Next(s.chunkSize)
	s.log.SnapshotChunk(s.snapshotID, s.snapshotIndex, chunk, last)
	if last {
		s.closeSnapshot()
	}
}

// dropSnapshot ends an unfinished snapshot, if there is one.
func (s *Store) dropSnapshot() {
	if s.snapshot != nil {
		s.env.Emit(ProbeSnapshotDropped)
		s.closeSnapshot()
	}
}

func (s *Store) closeSnapshot() {
	s.snapshot.Close()
	s.snapshot = nil
}

// restore replaces the state. A snapshot in progress ends without its last chunk; the log knows
// that, as it sent the Restore.
func (s *Store) restore(m store.Restore) {
	s.dropSnapshot()
	replaces := s.state.Index() > 0
	set := s.state.Meta().GetClockSet()
	catalog := s.state.Catalog()
	err := s.state.RestoreAt(m.Index, m.Term, m.From)
	s.publishCatalog(catalog, s.active)
	if err != nil {
		s.env.Emit(SnapshotRefused{m.Index, err})
	} else {
		if replaces {
			s.env.Emit(ProbeStateReplaced)
		}
		s.env.Emit(StateHash{Index: s.state.Index(), Hash: s.state.Hash(), Restored: true})
		s.noteHash()
		s.publishArchiveWork()
		s.publishWorkers("")
		if s.state.Meta().GetClockSet() != set {
			s.clockReset()
		}
	}
	s.log.Restored(m.ID, err)
}

// answer answers a query of bounded cost about the current state.
func (s *Store) answer(msg any) {
	to, answer := s.read(msg)
	s.env.Send(Address{Actor: to}, answer)
}

func (s *Store) read(msg any) (replyTo string, answer any) {
	switch m := msg.(type) {
	case ReadDue:
		return m.ReplyTo, s.readDue(m)
	case ReadBurst:
		return m.ReplyTo, BurstRead{Ref: m.Ref, Jobs: s.state.DueAt(m.At, m.After, m.Limit)}
	case ReadNextDues:
		jobs, last := s.state.NextDues(m.After, m.Limit)
		return m.ReplyTo, NextDuesRead{Ref: m.Ref, Jobs: jobs, Last: last}
	case ReadReady:
		return m.ReplyTo, ReadyRead{Ref: m.Ref, Executions: s.state.Waiting(store.TurnOf(m.Rank, m.After), m.Limit)}
	case ReadOpen:
		if m.Lined {
			return m.ReplyTo, OpenRead{Ref: m.Ref, Executions: s.state.Lined(m.After, m.Limit)}
		}
		return m.ReplyTo, OpenRead{Ref: m.Ref, Executions: s.state.Assigned(m.After, m.Limit)}
	case ReadExecutions:
		return m.ReplyTo, ExecutionsRead{Ref: m.Ref, Executions: s.state.ExecutionsWith(m.IDs, m.Slots)}
	case ReadWatches:
		return m.ReplyTo, WatchesRead{Ref: m.Ref, Watches: s.state.Watches()}
	case ReadOutbox:
		return m.ReplyTo, OutboxRead{Ref: m.Ref, Rows: s.state.Outbox(m.Limit)}
	case ReadNotifications:
		return m.ReplyTo, NotificationsRead{Ref: m.Ref, Notifications: s.state.Notifications(m.After, m.Limit)}
	case ReadStarts:
		update, jobs, noted := s.state.NewStarts(m.Starts)
		return m.ReplyTo, StartsRead{Ref: m.Ref, News: update, Jobs: jobs, Noted: noted, Paused: s.state.Paused()}
	case ReadRetention:
		filling := s.state.Meta().GetHistoryBytes() > s.state.Config().HistoryMaxBytes/4
		return m.ReplyTo, RetentionRead{Ref: m.Ref, Forget: s.state.Retention(m.Now), Filling: filling}
	case ReadSecrets:
		return m.ReplyTo, SecretsRead{Ref: m.Ref, Sealed: s.state.SecretsIn(m.Scope, m.Names, m.Admin)}
	case ReadJob:
		return m.ReplyTo, s.readJob(m)
	default:
		actor.Unexpected(StoreName, msg)
		return
	}
}

func (s *Store) readDue(m ReadDue) DueRead {
	jobs, nextDue := s.state.Due(m.Now, m.Limit)
	if m.Overtake {
		var first []store.DueJob
		first, m.Searched = s.state.Overtaking(m.Now, m.Limit, m.Searched)
		jobs = append(first, jobs...)
	}
	nextBurst := nextDue.Add(time.Second - 1).Truncate(time.Second)
	if nextDue.IsZero() || !nextBurst.After(m.Now) || !s.state.IsBurst(nextBurst) {
		nextBurst = time.Time{}
	}
	booked, nextBooked := s.state.Booked(m.Now, m.Limit)
	if !nextBooked.IsZero() && (nextDue.IsZero() || nextBooked.Before(nextDue)) {
		nextDue = nextBooked
	}
	timers, nextTimer := s.state.Timers(m.Timers, m.Limit)
	return DueRead{
		Ref:        m.Ref,
		Jobs:       jobs,
		Timers:     timers,
		NextDue:    nextDue,
		NextTimer:  nextTimer,
		Walk:       s.state.Walk(walkPage),
		Booked:     booked,
		Searched:   m.Searched,
		NextBurst:  nextBurst,
		Paused:     s.state.Paused(),
		Config:     s.state.Config(),
		OtherZones: !s.state.FollowsZones(schedule.ZoneRelease()),
		ZoneSet:    cmp.Or(s.state.Meta().GetHeadsWanted(), s.state.Meta().GetZoneSet()),
	}
}

func (s *Store) readJob(m ReadJob) JobRead {
	if m.UUID != "" {
		m.Name = s.state.NameOfUUID(m.UUID)
	}
	if m.UID != 0 {
		m.Name = s.state.NameOfUID(m.UID)
	}
	def, state := s.state.InForce(m.Name)
	if s.state.Hides(m.Author, state.GetScope()) {
		def, state = nil, nil
	}
	read := JobRead{
		Ref:        m.Ref,
		Definition: def,
		State:      state,
		Catalog:    s.state.Catalog(),
		Paused:     s.state.Paused(),
		Config:     s.state.Config(),
		Done:       s.state.Done(m.Request),
	}
	if def != nil {
		read.Record = def.Record
	}
	return read
}
