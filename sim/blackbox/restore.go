package blackbox

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// snapshot is a copy of the reference, from when an operator saved a snapshot, with the numbers that it had.
type snapshot struct {
	state    *reference.Snapshot
	jobs     map[uint64]*reference.Job
	runs     map[uint64]*reference.Run
	parts    map[uint64]*reference.Part
	requests map[string]bool
	cluster  int  // that took it; see restores
	isEarly  bool // the state still lacked its settings, or the latest version
}

// restores is what a judge keeps about restores and rebuilds.
type restores struct {
	saved   map[time.Duration]*snapshot // by the times at which they were saved
	cluster int                         // how many were lost
	isEmpty bool                        // the cluster is new, and has not been restored yet
	lastID  uint64                      // no execution since the latest restore has an id up to this

	unknown, unknownOpen map[uint64]bool   // executions; see unknown.go
	inDoubt              map[uint64]string // the keys of held bookings, by the executions that stand for them

	// How many the history or the reference had when the epoch or the cluster began.
	epochRuns, epochEffects, epochNotices, clusterProcesses int
}

func newRestores() restores {
	return restores{
		saved:       map[time.Duration]*snapshot{},
		unknown:     map[uint64]bool{},
		unknownOpen: map[uint64]bool{},
		inDoubt:     map[uint64]string{},
	}
}

// saveBefore copies the reference for the snapshots of this epoch that lack the log's entry with an index.
func (j *judge) saveBefore(index uint64, breaks []promise.Break) {
	for _, b := range breaks {
		r := b.Restore
		if r == nil || r.Saved >= breaks[0].At || r.SavedIndex >= index || j.restores.saved[r.Saved] != nil {
			continue
		}
		j.restores.saved[r.Saved] = &snapshot{
			state:    j.ref.Save(),
			jobs:     maps.Clone(j.jobs),
			runs:     maps.Clone(j.runs),
			parts:    maps.Clone(j.attempts.parts),
			requests: maps.Clone(j.requests),
			cluster:  j.restores.cluster,
			isEarly:  j.recall.unconfigured,
		}
	}
}

// cross takes the reference through a break. next is the history up to the end of the epoch that follows.
func (j *judge) cross(b promise.Break, next *promise.History) {
	j.restores.epochEffects = len(j.history.Effects)
	j.restores.epochNotices = len(j.ref.Notices)
	if b.Restore == nil || j.restores.isEmpty {
		j.restores.clusterProcesses = len(j.history.Processes)
	}
	j.judged = 0
	j.seen = nil
	maps.DeleteFunc(j.clients.undecided, func(_ string, r *promise.Request) bool { return r.Sent <= b.At })
	switch {
	case b.Restore == nil:
		j.loseCluster()
	case b.IsLesson():
		j.stopFor(j.learn(b, &next.Commits[len(j.history.Commits)]))
	default:
		j.stopFor(j.restore(b))
	}
	j.history = next
	j.restores.epochRuns = len(j.ref.Runs)
	j.clock.exact = !slices.ContainsFunc(next.Faults, hitsClock)
	j.attempts.follow(next.Processes[j.restores.clusterProcesses:], b.At)
	if j.going() {
		j.tryTakeOver()
	}
}

// stopFor ends the comparison, because the reference lacks the rules for something after a restore, unless what is nil.
func (j *judge) stopFor(what error) {
	if what != nil && j.going() {
		j.unreadable = fmt.Errorf("the reference scheduler stops at %s: it cannot restore %w", promise.Moment(j.now), what)
	}
}

func (j *judge) loseCluster() {
	j.ref.LoseCluster()
	j.restores.cluster++
	j.restores.isEmpty = true
	j.term = 0
	j.recall = recall{on: true}
	clear(j.jobs)
	clear(j.runs)
	clear(j.requests)
	clear(j.restores.unknown)
	clear(j.restores.unknownOpen)
	clear(j.restores.inDoubt)
	j.restores.lastID = 0
	clear(j.attempts.parts)
	clear(j.attempts.lost)
}

func (j *judge) restore(b promise.Break) error {
	saved, opening := j.restores.saved[b.Restore.Saved], b.Opening()
	switch {
	case saved.isEarly:
		return errors.New("a snapshot from before the settings")
	case !j.clock.exact:
		return errors.New("a state after a clock was wrong")
	}
	how := reference.Restore{
		Own:          !j.restores.isEmpty,
		SawAll:       saved.cluster == j.restores.cluster,
		RunMissed:    b.Restore.RunMissed,
		VersionFloor: opening.Meta.GetRestored().GetVersionFloor(),
	}
	if !how.Own {
		j.jobs = maps.Clone(saved.jobs)
		j.runs = maps.Clone(saved.runs)
		clear(j.attempts.parts)
		clear(j.attempts.lost)
	}
	clear(j.restores.unknownOpen)
	how.Open = j.survivors(opening.Executions, saved, how.Own)
	j.requests = maps.Clone(saved.requests)
	j.restores.isEmpty = false
	j.restores.lastID = opening.Meta.GetLastExecution()
	j.ref.Now = j.time(b.Restore.Time.UnixNano())
	if err := j.ref.Restore(saved.state, how); err != nil {
		return err
	}
	for _, o := range how.Open {
		if o.Run.Phase == reference.Closed {
			j.noteUnknown(j.ids[o.Run])
		}
	}
	maps.DeleteFunc(j.attempts.parts, func(_ uint64, p *reference.Part) bool { return p.Run.Phase == reference.Closed })
	j.recall = recall{on: true}
	j.restoreJobs(opening.Jobs, how)
	return j.recallWork(b, func(job *reference.Job) bool { return !job.KeptBookings })
}

// learn takes the entry of a lesson, in which the archive replaces the guesses of a restore.
func (j *judge) learn(b promise.Break, c *promise.Commit) error {
	if slices.ContainsFunc(c.Entry.GetCommands(), func(k *orrerypb.Command) bool { return k.GetLearn() == nil }) {
		return errors.New("a state that learns from the archive in an entry with other commands")
	}
	j.restores.lastID = b.Opening().Meta.GetLastExecution()
	j.ref.RecallLesson()
	return j.recallWork(b, func(*reference.Job) bool { return true })
}

// recallWork gives the reference what it takes over from a state: the bookings of some jobs, and the verdicts of all.
func (j *judge) recallWork(b promise.Break, lacksBookings func(*reference.Job) bool) error {
	j.ref.ArchiveUnread = b.Opening().Meta.GetRestored().GetUnread() != nil && !b.Restore.RunMissed
	hasPause := func(name string) bool {
		return slices.ContainsFunc(b.Opening().Named, func(record *orrerypb.NamedRecord) bool {
			return record.GetNamed().GetPause() != nil && record.GetNamed().GetName() == name
		})
	}
	for _, view := range b.Opening().Jobs {
		state := view.GetState()
		if job := j.ref.Job(state.GetName()); job != nil {
			j.ref.RecallVerdict(job, int(state.GetFailures()), state.GetOver())
			j.ref.RecallFailurePause(job, hasPause)
			if lacksBookings(job) {
				j.ref.RecallBookings(job, j.recalledBookings(b.Opening().Bookings, job.Name))
			}
		}
	}
	for _, known := range b.Opening().Bookings {
		if id := known.Record.GetContinues(); id != 0 {
			j.restores.inDoubt[id] = known.Key
		}
		if job := j.ref.Job(known.Job); known.Interrupted && job != nil && job.HasSeveralParts() {
			return errors.New("a booking with items or members, some of which may have succeeded")
		}
	}
	return nil
}

// survivors finds the runs of the executions that are open after a restore, where the reference has them.
func (j *judge) survivors(open []*orrerypb.ExecutionRecord, saved *snapshot, isOwn bool) (all []reference.Survivor) {
	for _, x := range open {
		r := j.runs[x.GetId()]
		if r != nil && j.jobs[x.GetUid()] == nil && isOwn { // the snapshot lacks its job
			j.jobs[x.GetUid()] = r.Job
		}
		if r == nil || j.jobs[x.GetUid()] != r.Job || (!isOwn && x.GetCarriedOver()) {
			j.noteUnknown(x.GetId())
			continue
		}
		for fence, p := range saved.parts {
			if p.Run == r && r.Phase == reference.Closed {
				j.attempts.parts[fence] = p
			}
		}
		all = append(all, reference.Survivor{
			Run: r, Phase: phaseOf(x), Version: x.GetJobVersion(), Stopping: x.GetCancelling(),
			InBackfill: x.GetBackfill() != 0,
		})
	}
	slices.SortFunc(all, func(a, b reference.Survivor) int { return cmp.Compare(j.ids[a.Run], j.ids[b.Run]) })
	return all
}

func phaseOf(x *orrerypb.ExecutionRecord) reference.Phase {
	switch {
	case len(x.GetSlots()) > 0, x.GetProgress() != nil:
		return reference.Started
	case len(x.GetWaitsFor()) > 0:
		return reference.Waiting
	case x.GetHeld() != "":
		return reference.Held
	case x.GetReady():
		return reference.Ready
	}
	return reference.Queued
}

// restoreJobs requires that a restore has brought back the jobs of the snapshot, with the right due times.
func (j *judge) restoreJobs(views []*orrerypb.JobView, how reference.Restore) {
	j.ref.RecallSpent(func(name string) bool {
		return !slices.ContainsFunc(views, func(v *orrerypb.JobView) bool { return v.GetState().GetName() == name })
	})
	if want := j.ref.JobCount(); len(views) != want {
		j.breach("the restore has left %d jobs instead of %d", len(views), want)
	}
	for _, view := range views {
		state := view.GetState()
		j.recall.outbox += int(state.GetOutbox())
		job := j.ref.Job(state.GetName())
		if job == nil || job != j.jobs[state.GetUid()] || job.Number != state.GetVersion() {
			j.breach("%s: the restore has left version %d, which the snapshot does not have",
				state.GetName(), state.GetVersion())
			return
		}
		next := cmp.Or(j.time(state.GetNextNs()), reference.Never)
		j.check(j.ref.ResumeSchedule(job, next, how, j.restores.epochRuns),
			"%s: after the restore, its next due time was %s", job.Name, promise.Moment(next))
	}
}

func (j *judge) recalledBookings(known []promise.StoredBooking, job string) (all []reference.RecalledBooking) {
	for _, b := range known {
		if b.Job != job {
			continue
		}
		w := b.Record
		all = append(all, reference.RecalledBooking{
			Booking: reference.Booking{
				Key: b.Key, At: j.time(w.GetAtNs()), Values: w.GetValues().GetPlain(), Member: w.GetMember(),
				AwaitsArchive: w.GetAwaitsArchive(),
			},
			Date:        dateOf(w.GetDate()),
			Author:      w.GetAuthor().GetWho(),
			SeenBy:      w.GetSeenBy(),
			Waits:       w != nil && w.GetOutcome() == 0 && w.GetExecution() == 0,
			Held:        w.GetHeld(),
			Discarded:   w.GetOutcome() != 0 && w.GetExecution() == 0,
			Interrupted: b.Interrupted,
		})
	}
	return all
}

// recallDiscards discards the held bookings of a job that a dismissal has settled.
func (j *judge) recallDiscards(c *promise.Commit, job uint64) {
	for _, e := range c.Events {
		if e.GetKind() == "booking_cancelled" && e.GetUid() == job {
			j.ref.SettleHeld(j.jobs[job], e.GetName(), false)
		}
	}
}
