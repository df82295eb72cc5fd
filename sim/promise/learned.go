package promise

import (
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A restore that could not read the archive is completed later, by the commands Learn. They rewrite executions and
// bookings as the restore did, so each entry with one is a break too, and belongs to no epoch.

// learns reports whether an entry has a command Learn.
func (c *Commit) learns() bool {
	return slices.ContainsFunc(c.Entry.GetCommands(), func(k *orrerypb.Command) bool { return k.GetLearn() != nil })
}

// beginLesson is called before the replica applies an entry. It returns the function to call once that is recorded.
func (h *History) beginLesson(replica *store.State, c *Commit) (end func()) {
	isUnread := func() bool { return replica.Meta().GetRestored().GetUnread() != nil }
	if len(h.Breaks) == 0 || !isUnread() || !admitted(c) || !c.learns() {
		return func() {}
	}
	restore := h.Breaks[len(h.Breaks)-1].Restore
	before := h.stoppedAt(c.At)
	before.Finish(replica)
	return func() {
		h.Panics = slices.Clone(before.Panics)
		if !isUnread() {
			restore.learnedAt = c.At
		}
		h.addBreak(Break{At: c.At, Restore: restore, before: before, isLesson: true}, replica)
	}
}

// aftermath is what owed-visible needs of a break. It is apart so that a Break stays comparable.
type aftermath struct {
	concerns map[uint64][]*orrerypb.Concern // of the opening, by job
	earlier  []Break
}

// addBreak records a break, with the state that follows it.
func (h *History) addBreak(b Break, next *store.State) {
	b.opening = OpeningOf(next, b.At)
	for _, x := range openOf(next) {
		b.opening.Executions = append(b.opening.Executions, proto.CloneOf(x))
	}
	b.opening.Bookings = storedBookings(next)
	for _, row := range next.Notifications(0, math.MaxInt) {
		b.opening.outbox = append(b.opening.outbox, proto.CloneOf(row))
	}
	b.aftermath = &aftermath{concerns: undoneIn(next, h.stamp(b.At)), earlier: slices.Clip(h.Breaks)}
	h.Breaks = append(h.Breaks, b)
}

// firstCommit returns the position of the first commit in the epoch after a break.
func (b *Break) firstCommit() int {
	if b.isLesson {
		return len(b.before.Commits) + 1
	}
	return len(b.before.Commits)
}

// Restores notes the state of the snapshot, before it is adapted.
func (r *Restore) Restores(snapshot *store.State) {
	r.Snapshot = BookingsOf(snapshot)
	r.state = OpeningOf(snapshot, r.Saved)
}

// rows returns the rows of the archive that the restored state has been told by a time.
func (r *Restore) rows(at time.Duration) []*orrerypb.ArchiveRow {
	if r.learnedAt != 0 && r.learnedAt <= at {
		return r.Learned
	}
	return r.Archived
}

// rowsSinceSnapshot is like [Restore.rows], without those that the snapshot is newer than.
func (r *Restore) rowsSinceSnapshot(at time.Duration) []*orrerypb.ArchiveRow {
	return slices.DeleteFunc(slices.Clone(r.rows(at)), func(row *orrerypb.ArchiveRow) bool {
		return row.Number <= r.state.Meta.GetArchive().GetLastRow()
	})
}
