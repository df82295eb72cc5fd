package sim

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// This file is what the leader does after a restore that could not read the archive. It follows
// cmd/internal/agent/archive_unread.go.

// unreadCheckEvery is how often the leader tries the bucket, as in the agent.
const unreadCheckEvery = 2 * time.Second

// isBucketAway reports whether the bucket can be neither read nor written now.
func (w *World) isBucketAway() bool {
	away := w.scenario.Cluster.ArchiveAway
	return away.Lo <= w.now && w.now < away.Hi
}

// whenBucketIsBack calls f as soon as the bucket can be read, unless the state of a restore has been replaced by then.
func (w *World) whenBucketIsBack(job *restoreJob, f func()) {
	switch breaks := w.history.Breaks; {
	case breaks[len(breaks)-1].Restore != &job.record:
	case w.isBucketAway():
		w.after(unreadCheckEvery, func() { w.whenBucketIsBack(job, f) })
	default:
		f()
	}
}

// learnFromArchive gives the state of a restore the evidence that it lacks. After a failure it starts over.
func (w *World) learnFromArchive(job *restoreJob, c *client) {
	restored := w.replica.Meta().GetRestored()
	if restored.GetUnread() == nil {
		return
	}
	job.record.Learned = w.readArchive()
	c.teach(restore.Lessons(w.readUnread(restored.Unread), restored.AtNs), func() {
		w.after(unreadCheckEvery, func() { w.whenBucketIsBack(job, func() { w.learnFromArchive(job, c) }) })
	})
}

// readUnread returns what the bucket knows now that a restore could not read.
func (w *World) readUnread(unread *orrerypb.UnreadArchive) *restore.Evidence {
	evidence := restore.NewEvidence(restore.SnapshotOf(unread))
	for _, row := range w.readArchive() {
		if !w.knobs[knobIgnoreLateArchive] {
			evidence.Add(row)
		}
	}
	return evidence
}

// teach sends lessons in order, up to the first that changes nothing, and then calls done.
func (c *client) teach(lessons []*orrerypb.Learn, done func()) {
	c.ask(&orrerypb.Request{
		Author: &orrerypb.Author{Who: c.name, Admin: true},
		Body:   &orrerypb.Request_Learn{Learn: lessons[0]},
	}, script.Patience, func(r *orrerypb.Response) {
		switch {
		case !r.GetAnswer().GetChanged():
			done()
		case len(lessons) == 1:
			c.world.probe(probeLateArchive)
			done()
		default:
			c.teach(lessons[1:], done)
		}
	})
}
