package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// This file is what an operator and the leader do with snapshots. It follows cmd/internal/cluster/raftlog/backup.go and
// cmd/internal/agent/restore.go. rebuild.go loses the machines.

// operator has the latest saved snapshot, and restores one at a time.
type operator struct {
	cluster    int    // how often the cluster was lost
	snapshot   []byte // nil: none was saved yet
	savedAt    time.Duration
	savedIndex uint64
	job        *restoreJob // nil: none is in progress
}

// restoreJob is a restore that has not been committed yet. The operator repeats it until then.
type restoreJob struct {
	fault     scenario.Fault
	ends      []func()  // of its fault in the history, and of those that it has superseded
	asked     time.Time // by the operator's clock, which is right; zero: no request waits at a leader
	isDelayed bool      // a leader's time was behind

	// Of the latest try, which is an entry in a leader's log.
	index, term uint64 // 0: none yet
	state       []byte
	record      promise.Restore
}

// restoredNote marks the record of a restore in the trace.
type restoredNote struct{}

// operatorPolls is how often the operator looks for a leader, and the leader for the end of its proposals.
const operatorPolls = 20 * time.Millisecond

// clusterID returns the id of the cluster that follows n lost ones. It has no dash, which would mark a recovery.
func clusterID(n int) string { return "cluster" + strconv.Itoa(n+1) }

// workingLeader returns the agent of the leader, or nil if there is none or it cannot act now.
func (w *World) workingLeader() *modelAgent {
	if m := w.leader(); m != nil && m.lane.ready() {
		return m.agent.(*modelAgent)
	}
	return nil
}

// saveSnapshot saves the leader's state, once there is one and no restore is in progress. done may be nil.
func (w *World) saveSnapshot(done func(*orrerypb.Response)) {
	l := w.workingLeader()
	if l == nil || w.operator.job != nil || l.state.Term() != l.raft.Term() {
		w.after(operatorPolls, func() { w.saveSnapshot(done) })
		return
	}
	var named bytes.Buffer
	must(snapshotfile.NameCluster(&named, bytes.NewReader(bytesOf(l.state)), clusterID(w.operator.cluster)))
	w.operator.snapshot = named.Bytes()
	w.operator.savedAt = w.now
	w.operator.savedIndex = l.state.Index()
	w.note(Noted, l.member.name, "snapshot", restoredNote{}, "a snapshot is saved")
	if done != nil {
		done(&orrerypb.Response{})
	}
}

func bytesOf(state *store.State) []byte {
	var all bytes.Buffer
	snapshot := state.Snapshot()
	defer snapshot.Close()
	_, _ = snapshot.WriteTo(&all) // writes to a buffer cannot fail
	return all.Bytes()
}

// must panics if the simulator cannot read a snapshot that it has just written.
func must(err error) {
	if err != nil {
		panic("sim: a snapshot: " + err.Error())
	}
}

// restoreSnapshot begins a restore or a rebuild. A rebuild supersedes one that is in progress.
func (x executor) restoreSnapshot(f scenario.Fault) {
	former := x.operator.job
	switch {
	case x.operator.snapshot == nil:
		x.nemesis.Skip("no snapshot has been saved yet")
		return
	case former != nil && f.Verb == scenario.Restore:
		x.nemesis.Skip("another restore is in progress")
		return
	}
	job := &restoreJob{fault: f, ends: []func(){x.Record(f, x.Members())}}
	if former != nil {
		job.ends = append(job.ends, former.ends...)
	}
	x.operator.job = job
	if f.Verb == scenario.Rebuild {
		x.loseCluster(f.KeepWorkers)
		x.nemesis.EndAfter(max(f.For.Hi, script.RestartTakes), x.startNewCluster)
	}
	x.pursue(job)
}

// pursue tries a restore whenever a leader is ready for it, and no earlier try can still be committed.
func (w *World) pursue(job *restoreJob) {
	if w.operator.job != job {
		return
	}
	if l := w.workingLeader(); l != nil && w.replica.Index() >= job.index && l.hasTimeFor(job) {
		if last, applied := l.raft.Freeze(); applied && last == w.replica.Index() {
			l.lane.run(func() { l.adapt(job, last+1) })
		}
	}
	w.after(operatorPolls, func() { w.pursue(job) })
}

// restoreTime returns the time that a restore would have now.
func (l *modelAgent) restoreTime() time.Time {
	return restore.Time(l.member.wall(), l.clock.At(l.member.boot()))
}

// hasTimeFor reports whether the leader's time has reached that of the operator's request. If the leader refuses to
// wait for that, the operator asks again.
func (l *modelAgent) hasTimeFor(job *restoreJob) bool {
	w := l.member.world
	if job.asked.IsZero() {
		job.asked = w.wall()
	}
	wait, err := restore.Wait(l.restoreTime(), job.asked, "the operator's clock")
	if err != nil {
		w.probe(probeSlowRestore)
		job.asked = time.Time{}
	}
	isReady := err == nil && wait == 0
	job.isDelayed = job.isDelayed || !isReady
	return isReady
}

// keepsClientsAway reports whether a new cluster waits for its clocks before it gets the snapshot. The operator lets
// nobody use it meanwhile: a job that is written to an empty cluster would know nothing of what has run.
func (w *World) keepsClientsAway() bool {
	job := w.operator.job
	if job == nil || job.fault.Verb != scenario.Rebuild {
		return false
	}
	isSlow := func(m *member) bool { return w.wall().Sub(m.wall()) > time.Second }
	return job.isDelayed || slices.ContainsFunc(w.members, isSlow)
}

// adapt adapts the saved snapshot to the leader's state, and appends it to the log at an index.
func (l *modelAgent) adapt(job *restoreJob, index uint64) {
	w := l.member.world
	backup, err := store.Open()
	must(err)
	defer backup.Close()
	w.applyKnobs(backup)
	must(backup.Restore(bytes.NewReader(w.operator.snapshot)))
	is, err := store.ReadReplaced(bytes.NewReader(bytesOf(l.state)))
	must(err)
	job.record = promise.Restore{
		Saved:      w.operator.savedAt,
		SavedIndex: w.operator.savedIndex,
		RunMissed:  job.fault.RunMissed,
		Archived:   w.readArchive(),
	}
	job.record.Restores(backup)
	with := restore.Options{Cluster: clusterID(w.operator.cluster)}
	if w.scenario.UsesArchive() && !w.knobs[knobIgnoreArchive] {
		with.Archived = restore.NewEvidence(backup.Meta(), backup.OpenIDs())
		for _, row := range job.record.Archived {
			with.Archived.Add(row)
		}
		if w.isBucketAway() {
			restore.MarkUnread(with.Archived, &orrerypb.ArchiveLocation{Url: bucketURL})
		} else if unread := backup.Meta().GetRestored().GetUnread(); unread != nil {
			with.Unread = w.readUnread(unread)
		}
	}
	job.index = index
	job.term = l.raft.Term()
	now := l.restoreTime()
	job.record.Time = now
	if now.Sub(w.wall()) > l.state.Config().MaxClockSkew {
		w.probe(probeFastRestore)
	}
	done := backup.Adapt(store.Raised{
		Index: job.index, Term: job.term, Floor: now, SkipMissed: !job.fault.RunMissed, With: with,
		Above: is.Counters, Audit: is.Audit, Pauses: is.Pauses, Work: is.Work,
	})
	for _, c := range done.Plan.Changes() {
		job.record.Plan = append(job.record.Plan, promise.Planned{
			Effect: string(c.Effect), Kind: c.Kind, Reason: string(c.Reason), Job: c.Job, Names: c.Names,
		})
	}
	job.state = bytesOf(backup)
	l.raft.Replace(job.state)
}

// noteClock keeps the clock that a message gives to an actor of the leader.
func (l *modelAgent) noteClock(msg any) {
	switch m := msg.(type) {
	case actors.LeadershipGained:
		l.clock = actors.Clock{Wall: m.Wall, Boot: m.Boot}
	case actors.ClockSet:
		l.clock = m.Clock
	}
}

// readArchive returns the rows that the bucket has now; none while it is away.
func (w *World) readArchive() (rows []*orrerypb.ArchiveRow) {
	if w.isBucketAway() {
		return nil
	}
	for _, file := range w.history.Archive.Writes {
		if file.Stored {
			rows = append(rows, file.Rows...)
		}
	}
	return rows
}

// stateDelivered handles a state that the log delivers to a server. The first to get that of a restore commits it.
func (w *World) stateDelivered(index, term uint64) {
	job := w.operator.job
	if job == nil || job.index != index || job.term != term {
		return
	}
	w.operator.job = nil
	w.history.Break(w.replica, w.now, &job.record, func() *store.State {
		must(w.replica.RestoreAt(index, term, bytes.NewReader(job.state)))
		return w.replica
	})
	for _, end := range job.ends {
		end()
	}
	w.note(Noted, "", "snapshot", restoredNote{}, "the snapshot of %s is restored%s",
		Clock(job.record.Saved), planText(job.record.Plan))
	isOff := w.replica.Meta().GetArchive().GetLocation() == nil // as in every new cluster
	if isOff && w.scenario.UsesArchive() && w.now >= w.scenario.Cluster.ArchiveAt {
		w.after(0, func() { w.whenBucketIsBack(job, func() { w.nemesis.user.askForArchive(nil) }) })
	}
	if w.replica.Meta().GetRestored().GetUnread() != nil {
		reader := w.newClient("archive-reader-"+strconv.Itoa(len(w.history.Breaks)), 2*time.Second)
		w.after(unreadCheckEvery, func() { w.whenBucketIsBack(job, func() { w.learnFromArchive(job, reader) }) })
	}
}

// planText returns how many things of each kind a plan affects, as a clause.
func planText(plan []promise.Planned) string {
	var labels []string
	counts := map[string]int{}
	for _, p := range plan {
		label := p.Effect + " %d " + p.Kind
		if !slices.Contains(labels, label) {
			labels = append(labels, label)
		}
		counts[label] += len(p.Names)
	}
	for i, label := range labels {
		labels[i] = fmt.Sprintf(label, counts[label])
		if counts[label] > 1 && !strings.HasSuffix(label, "s") {
			labels[i] += "s"
		}
	}
	if labels == nil {
		return ""
	}
	return ": " + strings.Join(labels, ", ")
}
