package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Boot jobs run once per boot of a machine, on that member. Members report their machine's boot id;
// the state records the ids already handled.

// checkBoots queries the state about all members whose boot id may not be recorded yet, until it
// is. Members are included once gossip has reported their tags.
func (d *Dispatcher) checkBoots() {
	if d.phase != dispatcherPlacing || d.bootsRef != 0 || d.env.Knob(KnobIgnoreStarts) {
		return
	}
	starts, left := make(map[string]string), false
	for _, m := range d.members {
		if d.eligible(m) && !m.tagsLost() && m.bootID != "" && m.bootID != m.recordedBootID {
			starts[m.name] = m.bootID
		}
		m.bootIDRemoved = m.bootIDRemoved && m.roster.Status == MemberLeft
		left = left || (m.roster.Status == MemberLeft && !m.bootIDRemoved)
	}
	if len(starts) > 0 || left {
		d.bootsRef = d.query(func(ref uint64) any {
			return ReadStarts{ReplyTo: DispatcherName, Ref: ref, Starts: starts}
		})
		d.bootsAsked = starts
	}
}

func (d *Dispatcher) startsRead(m StartsRead) {
	asked := d.bootsAsked
	d.bootsRef = 0
	d.bootsAsked = nil
	due := d.dueOnBoot(m.Jobs)
	for _, member := range d.membersByName() {
		start, noted := asked[member.name], slices.Contains(m.Noted, member.name)
		switch {
		case member.roster.Status == MemberLeft:
			if !member.bootIDRemoved && noted {
				d.recordBoot(member, "", nil)
			}
			member.bootIDRemoved = true
		case start == "" || start != member.bootID: // not asked about, or it restarted in the meantime
		case !m.News[member.name]:
			if noted {
				member.recordedBootID = start
			}
		case len(due) > 0 && slices.Equal(member.offered(), noExecutor): // the jobs run after the drain
		case !m.Paused && !d.paused(member, d.memberPauses(time.Time{})): // otherwise the jobs run after the pause
			d.recordBoot(member, start, due)
		}
	}
}

// awaitsBoot reports whether a slot runs for a boot of a member that may have booted again. If so, recording the new
// boot ends it, and the job runs only for that one.
func (d *Dispatcher) awaitsBoot(w *waiter) bool {
	if orrery.CauseKind(w.Work.read.Execution.GetCause()) != orrery.CauseBoot {
		return false
	}
	m := d.members[w.Work.previous]
	return m != nil && m.bootID != "" && m.bootID != m.recordedBootID
}

// dueOnBoot returns the boot jobs that are currently in force.
func (d *Dispatcher) dueOnBoot(jobs []*store.Definition) []*store.Definition {
	return slices.DeleteFunc(jobs, func(def *store.Definition) bool {
		return def.Schedule == nil || !def.Schedule.OnBoot() || !d.inForce(&def.Job)
	})
}

// inForce reports whether the current time is within the job's start and end.
func (d *Dispatcher) inForce(job *orrery.Job) bool {
	now := d.clock.now()
	return !now.Before(job.StartsAt) && (job.ExpiresAt.IsZero() || now.Before(job.ExpiresAt))
}

// recordBoot records a boot id, and runs those of the due jobs that may run on the member, however
// busy it is.
func (d *Dispatcher) recordBoot(m *member, start string, due []*store.Definition) {
	boot := &orrerypb.Boot{
		Place: &orrerypb.Place{Member: m.name, Incarnation: m.incarnation, Admission: m.admission()},
		Boot:  start,
	}
	for _, def := range due {
		if d.placement(&def.Job).Suits(m.candidate()) {
			boot.Jobs, boot.Dates = append(boot.Jobs, def.Base()), append(boot.Dates,
				int32(def.Job.DateAt(d.config, d.clock.now())))
		}
	}
	d.propose(
		&orrerypb.Command{
			Body: &orrerypb.Command_Trigger{Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Boot{Boot: boot}}},
		},
		startProposed{m, start},
	)
}

type startProposed struct {
	member *member
	start  string
}

func (s startProposed) settle(_ *Dispatcher, p Proposed) {
	switch done := tookEffect(p) && p.Answer.GetCode() == ""; {
	case s.start == "":
		s.member.recordedBootID = ""
		s.member.bootIDRemoved = done
	case done:
		s.member.recordedBootID = s.start
	}
}
