package actors

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A remote worker has a session like any member, but may lie, and there may be a thousand. So it has no say in the time
// or in who leads, only its own jobs wait for it, and the work that it can cause is bounded.

const (
	// renewalsPerBeat is how many quorum checks the heartbeats of all remote workers cause in one interval.
	renewalsPerBeat = 10

	// claimsPerBeat is how many attempts a remote worker can have looked up in one interval that are not known to be
	// its own. After an outage, these are the ones that were declared lost.
	claimsPerBeat = 64

	// maxStrays bounds the cancellations that each tick repeats for a remote worker. Further strays run to their end;
	// those that must not overlap with another start have ended with its lease.
	maxStrays = 1024

	// stragglerBeats is how long after the first worker the last one returns from an outage: each pauses for up to 2 s
	// between dials, and then needs a session.
	stragglerBeats = 5

	// maxProblem is how much is shown of what a remote worker reports about a folder.
	maxProblem = 1000
)

// renewalTurn is a timer of the Dispatcher: check the quorum for the heartbeats of remote workers.
type renewalTurn struct{ term uint64 }

// admission is 0 unless a remote worker has the member's name.
func (m *member) admission() uint64 { return m.roster.Remote.Admission }

func (m *member) remote() bool { return !m.roster.Remote.IsZero() }

func (m *member) removed() bool { return m.remote() && m.roster.Status == MemberLeft }

// holds reports whether the sender with an admission has the name of a member, which may be nil.
func (m *member) holds(admission uint64) bool {
	if m == nil {
		return admission == 0 // gossip may be slower than a heartbeat
	}
	return m.admission() == admission && !m.removed()
}

// fromRemote reports whether a message is from a remote worker.
func fromRemote(msg any) bool {
	m, stamped := msg.(interface{ GetAdmission() uint64 })
	return stamped && m.GetAdmission() != 0
}

// changeHolder forgets the session of a name that passes to or from a remote worker. The attempts of the former holder
// become orphans, or are lost in silence.
func (d *Dispatcher) changeHolder(m *member) {
	d.endSession(m)
	m.incarnation = 0
	m.seq = 0
	m.link = link{}
	m.watches = nil
	m.recordedBootID = ""
	d.watches.handedOutTo = ""
}

// mayClaim counts an attempt that a member names although it is not known to have it, and reports whether to
// look it up.
func (m *member) mayClaim() bool {
	m.claims++
	return !m.remote() || m.claims <= claimsPerBeat
}

// checkSoon has a heartbeat share its quorum check with those that arrive shortly after it.
func (d *Dispatcher) checkSoon() {
	if !d.checks.planned {
		d.checks.planned = true
		d.env.After(d.config.HeartbeatEvery/renewalsPerBeat, renewalTurn{d.term})
	}
}

// awaitsWorker reports whether work for several members must wait, because this leader is new, and a remote worker that
// it is meant for has yet to open its session. Its link may be down: it may have led through the former leader.
func (d *Dispatcher) awaitsWorker(p orrery.Placement) bool {
	if d.env.Boot()-d.ledAt >= d.config.HeartbeatEvery {
		return false
	}
	return slices.ContainsFunc(d.membersByName(), func(m *member) bool {
		return m.remote() && !m.removed() && !m.confirmed && m.roster.Incarnation != 0 && m.meantFor(p)
	})
}

// awaitsStragglers reports whether a run on all members must wait, because its remote workers are returning from an
// outage that has cut off all of them. It would otherwise run on the first one only, and succeed.
func (d *Dispatcher) awaitsStragglers(p orrery.Placement) bool {
	settled := d.env.Boot() - stragglerBeats*d.config.HeartbeatEvery
	if p.Targets != orrery.TargetsAll || d.workerReturnedAt == 0 {
		return false
	}
	missing := false
	for _, m := range d.membersByName() {
		switch {
		case m.removed() || !m.meantFor(p):
		case !d.eligible(m):
			missing = missing || m.remote()
		case m.returnedAt == 0 || m.returnedAt <= settled:
			return false
		}
	}
	return missing
}

// checkStragglers has the queue served in each tick in which such a wait may end.
func (d *Dispatcher) checkStragglers() {
	if d.workerReturnedAt == 0 {
		return
	}
	d.capacityFreed = true
	if d.env.Boot()-d.workerReturnedAt >= stragglerBeats*d.config.HeartbeatEvery {
		d.workerReturnedAt = 0
	}
}

// meantFor reports whether the tags of some work select a member.
func (m *member) meantFor(p orrery.Placement) bool {
	return p.Matches(m.roster.Tags) && m.roster.Remote.Takes(p)
}

// takes reports whether a member may learn of a job. A scope that named a remote worker when an attempt was placed may
// have been edited since.
func (d *Dispatcher) takes(m *member, job *orrery.Job) bool {
	return !m.remote() || m.roster.Remote.Takes(d.catalog.Placement(job, d.config)) || d.env.Knob(KnobPlaceOnAnyWorker)
}

// askAbout sends an order without its job. The member cannot start it, and answers whether it has before.
func (d *Dispatcher) askAbout(a *attempt, m *member) {
	d.send(m, &orrerypb.RunAttempt{
		Term: d.term, Session: m.session, Incarnation: a.incarnation, Admission: a.admission, Attempt: a.ref(),
		Confinement: wire.FromConfinement(placement.Nowhere()),
	})
}

// ownProblems returns what a member reports about triggers. A remote worker is believed only about those that
// it was given.
func (m *member) ownProblems(reported map[string]string) map[string]string {
	if !m.remote() || len(reported) == 0 {
		return reported
	}
	own := map[string]string{}
	for _, w := range m.watches.GetWatches() {
		if problem, has := reported[w.GetJob()]; has {
			own[w.GetJob()] = fmt.Sprintf("%.*s", maxProblem, problem)
		}
	}
	return own
}
