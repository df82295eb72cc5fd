package placing

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/queue"
)

// Parts holds the pieces of this package for one leadership. Each piece refers only to the pieces above it.
type Parts struct {
	Reservations *Reservations // the capacity that pending proposals have claimed on members
	Resources    *Resources    // what holds resources, besides open attempts
	Assigns      *Assigns      // the items of the next Assign command
	Backlog      *Backlog      // the sweeps over the runs that wait in the state
	Attendance   *Attendance   // which members a run on several members waits for, or leaves out
	Affinity     *Affinity     // which member a single slot goes to
	Slots        *Slots        // the single slots that wait
	Unplaced     *Unplaced     // the timeouts of runs that find no member
	Holds        *Holds        // the pauses that the state must know before anything starts
	Rounds       *Rounds       // gives what is free to the work that waits
	Fires        *Fires        // the Scheduler's decisions
	Tracker      *Tracker      // keeps the pieces in step with the state
}

// New returns the pieces for a leadership in which nothing waits yet.
func New(
	lead *leadership.State, reads *leadership.Reads, all *members.Table, keeper *clocks.Keeper, open attempts.Parts,
) Parts {
	var p Parts
	waiting := queue.New[work]()
	p.Reservations = &Reservations{lead: lead, members: all, offers: open.Offers}
	p.Resources = &Resources{
		lead: lead, reads: reads, members: all, attempts: open.Table, reservations: p.Reservations,
		grants: make(map[execution.ID][]*grant),
		rolls:  make(map[execution.ID]*job.Job),
	}
	p.Assigns = &Assigns{lead: lead, reservations: p.Reservations}
	p.Backlog = &Backlog{lead: lead, members: all, queue: waiting}
	p.Attendance = &Attendance{lead: lead, members: all, eligibility: open.Eligibility}
	p.Affinity = &Affinity{lead: lead, members: all, queue: waiting, eligibility: open.Eligibility}
	p.Slots = &Slots{
		lead: lead, reads: reads, members: all, attempts: open.Table, eligibility: open.Eligibility,
		queue: waiting, assigns: p.Assigns, attendance: p.Attendance, affinity: p.Affinity,
	}
	p.Unplaced = &Unplaced{
		lead: lead, reads: reads, clocks: keeper, queue: waiting, resources: p.Resources, assigns: p.Assigns,
		checkAt: make(map[execution.ID]actor.Uptime),
		expired: make(map[execution.ID]bool),
		calls:   make(map[execution.ID]bool),
	}
	p.Holds = &Holds{lead: lead}
	p.Rounds = &Rounds{
		lead: lead, members: all, attempts: open.Table, eligibility: open.Eligibility,
		queue: waiting, reservations: p.Reservations, resources: p.Resources, assigns: p.Assigns,
		backlog: p.Backlog, attendance: p.Attendance, affinity: p.Affinity,
	}
	p.Fires = &Fires{
		lead: lead, members: all, clocks: keeper, eligibility: open.Eligibility, results: open.Results,
		queue: waiting, reservations: p.Reservations, attendance: p.Attendance,
		unplaced: p.Unplaced, holds: p.Holds, rounds: p.Rounds,
	}
	p.Tracker = &Tracker{
		lead: lead, reads: reads, members: all,
		queue: waiting, reservations: p.Reservations, resources: p.Resources, assigns: p.Assigns,
		backlog: p.Backlog, slots: p.Slots, unplaced: p.Unplaced,
	}
	return p
}
