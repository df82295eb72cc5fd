package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Each server has its own links, and forgets them when it restarts. So the leader keeps in the state since when a
// remote worker is away, and from where it has connected. Each tick proposes what differs, in one command, however
// often workers come and go. It also forgets those that have been away for as long as their token allows.

const (
	// returnGrace is how long a leader waits for a worker whose absence began before it led. It may have been the
	// cluster that was away.
	returnGrace = time.Minute

	// forgetsPerBeat bounds the removals in one entry, since each reads the records of all workers.
	forgetsPerBeat = 8
)

// presence is the part of a worker's record that the leader keeps up to date.
type presence struct {
	awaySinceNs int64
	address     string
	trustEndsNs int64
}

// workerLife is what the Roster knows about a remote worker, besides what it knows of any member.
type workerLife struct {
	recorded    presence      // in the state
	linked      presence      // by its latest link to this server
	forgetAfter time.Duration // 0: never
	drained     bool
}

func (l *workerLife) adopt(record *orrerypb.WorkerRecord) {
	l.recorded = presence{record.GetAwaySinceNs(), record.GetAddress(), record.GetTrustEndsNs()}
	l.drained = record.GetDrained()
	if record.GetForgetAfterNs() != 0 {
		l.forgetAfter = time.Duration(max(record.GetForgetAfterNs(), record.GetAwayUpToNs()))
	}
}

// absence is this leader's view of the latest absence of a remote worker.
type absence struct {
	noticedAt time.Duration // by Boot
	inherited bool          // this leader has never seen the worker connected
	sinceNs   int64         // noticedAt by the cluster's time; 0: not computed yet
	final     bool          // it is proposed that the worker be forgotten
}

// trackAbsence must be called before an update from the Roster replaces m.roster.
func (d *Dispatcher) trackAbsence(m *member, about Member) {
	switch {
	case about.Remote.Admission != m.admission():
		m.absence = absence{noticedAt: d.env.Boot(), inherited: true}
	case m.remote() && m.roster.Status == MemberAlive:
		m.absence = absence{noticedAt: d.env.Boot(), final: m.absence.final}
	case m.remote() && about.Status == MemberAlive:
		m.returnedAt = d.env.Boot()
		d.workerReturnedAt = m.returnedAt
	}
}

// offered returns the executors for which a member takes new work.
func (m *member) offered() []string {
	if m.roster.life.drained || m.absence.final {
		return noExecutor
	}
	return m.executors
}

// recordWorkers proposes what the records of remote workers lack.
func (d *Dispatcher) recordWorkers() {
	if d.recordingWorkers || d.stepping || d.phase != dispatcherPlacing || !feature.Has(d.version, feature.WorkerLives) {
		return
	}
	var seen orrerypb.SeenWorkers
	var forgotten []*member
	for _, m := range d.membersByName() {
		if !m.remote() || m.removed() || len(seen.Workers) == maxItems {
			continue
		}
		stepped := d.dateAbsence(&m.absence)
		if stepped {
			continue // the step has moved its record too, which the Roster may not have reported yet
		}
		p := d.presenceOf(m)
		forget := len(forgotten) < forgetsPerBeat && d.mayForget(m)
		if forget {
			m.absence.final = true
			forgotten = append(forgotten, m)
		}
		if forget || p != m.roster.life.recorded {
			seen.Workers = append(seen.Workers, &orrerypb.SeenWorker{
				Name:        m.name,
				Admission:   m.admission(),
				AwaySinceNs: p.awaySinceNs,
				Address:     p.address,
				TrustEndsNs: p.trustEndsNs,
				Forget:      forget,
			})
		}
	}
	if len(seen.Workers) == 0 {
		return
	}
	d.recordingWorkers = true
	write := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Seen{Seen: &seen}}
	d.propose(&orrerypb.Command{Body: &orrerypb.Command_WriteWorker{WriteWorker: write}}, workersProposed{forgotten})
}

// dateAbsence sets a.sinceNs once, and again if the cluster's time has stepped since, which it reports.
func (d *Dispatcher) dateAbsence(a *absence) (stepped bool) {
	sinceNs := wire.Nanos(d.clock.now().Add(a.noticedAt - d.env.Boot()))
	stepped = a.sinceNs != 0 && time.Duration(sinceNs-a.sinceNs).Abs() > d.config.MaxClockSkew
	if a.sinceNs == 0 || stepped {
		a.sinceNs = sinceNs
	}
	return stepped
}

// presenceOf returns what the record of a worker should say. It dates an absence once that has lasted a heartbeat: a
// link that is replaced at once is not worth an entry.
func (d *Dispatcher) presenceOf(m *member) presence {
	life, a := m.roster.life, &m.absence
	watched := d.env.Boot() - a.noticedAt
	switch {
	case m.roster.Status == MemberAlive:
		return life.linked
	case watched < d.config.HeartbeatEvery, a.inherited && life.recorded.awaySinceNs != 0:
		return life.recorded
	}
	p := life.linked
	if a.inherited {
		p = life.recorded
	}
	p.awaySinceNs = a.sinceNs
	return p
}

// mayForget reports whether a worker has been away for long enough. One with open attempts stays until they are lost by
// the rules of their jobs, since its removal would end even those that wait for it.
func (d *Dispatcher) mayForget(m *member) bool {
	life := m.roster.life
	watched := d.env.Boot() - m.absence.noticedAt
	busy := len(m.attempts) > 0 || m.reserved > 0
	switch {
	case life.forgetAfter == 0, m.roster.Status == MemberAlive, busy && !d.env.Knob(knobForgetBusyWorker):
		return false
	case watched >= life.forgetAfter, d.env.Knob(knobForgetEarly):
		return true
	case !m.absence.inherited, watched < returnGrace, life.recorded.awaySinceNs == 0:
		return false
	}
	return d.clock.now().Sub(wire.Time(life.recorded.awaySinceNs)) >= life.forgetAfter
}

type workersProposed struct{ forgotten []*member }

// settle leaves what was not applied to the next tick.
func (w workersProposed) settle(d *Dispatcher, p Proposed) {
	d.recordingWorkers = false
	if tookEffect(p) && p.Answer.GetCode() == "" {
		return
	}
	for _, m := range w.forgotten {
		m.absence.final = false
	}
}
