package sim

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// bucketURL is the address of the archive.
const bucketURL = "s3://bucket/cluster"

// archivePort simulates a bucket. Until the final heal, two writes in five go wrong: they fail, their answer is lost or
// says that they failed, or they are applied minutes later, whatever has become of their server.
type archivePort struct{ agent *modelAgent }

func (p archivePort) Write(file actors.WriteArchive) {
	l, w := p.agent, p.agent.member.world
	chance, n := w.chance("archive"), len(w.history.Archive.Writes)
	w.history.Archive.Writes = append(w.history.Archive.Writes, promise.ArchiveWrite{
		At:   w.now,
		Name: file.Name,
		Rows: file.Rows,
	})
	apply := func() {
		w.history.Archive.Writes[n].Stored = true
		w.note(Noted, l.member.name, "archive", nil, "%s is stored, with %d rows", file.Name, len(file.Rows))
	}
	answer := func(err string) {
		l.lane.run(func() { l.host.post(actors.ArchiverName, actors.ArchiveWritten{Ref: file.Ref, Err: err}) })
	}
	hang := func() { w.whenHealed(func() { answer("the connection was reset") }) }
	const failure = "the bucket answers 503"
	w.after(netsim.Between(chance, time.Millisecond, 200*time.Millisecond), func() {
		fate := netsim.Below(chance, 40)
		switch isAway := w.isBucketAway(); {
		case w.nemesis.Stopped(), !isAway && fate >= 16:
			apply()
			w.history.Archive.Writes[n].Confirmed = true
			answer("")
		case isAway && fate < 10:
			hang()
		case isAway, fate < 5:
			answer(failure)
		case fate < 10:
			apply()
			answer(failure)
		case fate < 15:
			w.after(netsim.Between(chance, time.Second, 2*time.Minute), apply)
			answer(failure)
		default: // rare, as it costs a minute
			apply()
			hang()
		}
	})
}

// whenHealed calls f within a second of the final heal.
func (w *World) whenHealed(f func()) {
	if w.nemesis.Stopped() {
		f()
		return
	}
	w.after(time.Second, func() { w.whenHealed(f) })
}

// flushEvery is how often the admin flushes the archive after the heal. A flush also ends the pause after a failure.
const flushEvery = 5 * time.Second

// setArchive has an admin set the archive once the state supports it, and flush it after the heal.
func (w *World) setArchive() {
	c, admin := w.newClient("archive", 2*time.Second), &orrerypb.Author{Who: "admin"}
	var flush func()
	flush = func() {
		c.ask(&orrerypb.Request{
			Author: admin,
			Body:   &orrerypb.Request_FlushArchive{FlushArchive: &orrerypb.FlushArchive{}},
		}, script.Patience,
			func(*orrerypb.Response) { w.after(flushEvery, flush) })
	}
	c.askForArchive(func(*orrerypb.Response) { w.whenHealed(flush) })
}

// askForArchive sets the archive as an admin. done may be nil.
func (c *client) askForArchive(done func(*orrerypb.Response)) {
	set := c.world.archiveSetting()
	c.ask(&orrerypb.Request{Author: &orrerypb.Author{Who: "admin"}, Body: &orrerypb.Request_SetArchive{SetArchive: set}},
		script.Patience+c.world.scenario.Lasts, done)
}

// archiveSetting returns the command that a member computes from the bucket. Each new cluster takes it over.
func (w *World) archiveSetting() *orrerypb.SetArchive {
	set := &orrerypb.SetArchive{Location: &orrerypb.ArchiveLocation{Url: bucketURL}}
	lost := w.operator.cluster
	set.Location.Identity = &orrerypb.ArchiveIdentity{Id: "history", Writer: clusterID(lost), Term: uint64(lost) + 1}
	for _, file := range w.history.Archive.Writes {
		if last := file.Rows[len(file.Rows)-1].Number; file.Stored && last > set.LastRow {
			set.LastFile = file.Name
			set.LastRow = last
		}
	}
	return set
}
