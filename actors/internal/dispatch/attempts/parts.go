package attempts

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
)

// Parts holds the pieces of this package for one leadership. Each piece refers only to the pieces above it.
type Parts struct {
	Table       *Table       // the open attempts, and the load that they put on members
	Losses      *Losses      // the attempts that are to be declared lost
	Strays      *Strays      // the attempts that members hold although the state has declared them lost
	Eligibility *Eligibility // which members may get new attempts
	Results     *Results     // the results on their way into the log
	Orders      *Orders      // the next step of each attempt
	Offers      *Offers      // the check that a member is there before an attempt is sent to it
	Edits       *Edits       // the effect of a job's edit on its running attempts
	Mirror      *Mirror      // keeps the Table equal to the state and to what members report
}

// New returns the pieces for a leadership that knows no attempts yet.
func New(lead *leadership.State, reads *leadership.Reads, all *members.Table, keeper *clocks.Keeper) Parts {
	table := newTable(lead, all)
	losses := &Losses{lead: lead, table: table}
	strays := newStrays(lead, reads, all, table)
	eligibility := newEligibility(lead, all, strays)
	results := &Results{
		lead: lead, members: all, table: table, strays: strays, eligibility: eligibility,
		known: make(map[resultKey]bool),
	}
	orders := &Orders{
		lead: lead, members: all, clocks: keeper,
		table: table, losses: losses, strays: strays, eligibility: eligibility, results: results,
		resends: make(actor.Resends),
	}
	offers := &Offers{lead: lead, members: all, table: table, eligibility: eligibility, orders: orders}
	edits := &Edits{lead: lead, table: table, orders: orders, wanted: make(map[string]bool)}
	mirror := &Mirror{
		lead: lead, reads: reads, members: all, table: table, strays: strays, orders: orders, edits: edits,
	}
	return Parts{table, losses, strays, eligibility, results, orders, offers, edits, mirror}
}

// Forget discards what the pieces know about a member that has no attempts.
func (p *Parts) Forget(m *members.Member) {
	p.Table.forget(m)
	p.Strays.forget(m)
	p.Eligibility.forget(m)
	p.Offers.forget(m)
}
