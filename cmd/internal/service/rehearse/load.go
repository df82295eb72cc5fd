package rehearse

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Stored is what a state says about a day: that of a live cluster, or of a snapshot.
type Stored struct {
	// Day has the settings, calendars, pauses, resources and scopes. Its period, members and jobs are unset.
	Day Rehearsal

	// Views has all jobs, in the order of their creation.
	Views []*orrerypb.JobView

	client *gateway.Client
}

// Load reads a state, as far as the client sees it. The methods of the result read on through that client.
func Load(c *gateway.Client) (*Stored, error) {
	k, err := c.Catalog()
	if err != nil {
		return nil, err
	}
	s := &Stored{Day: Rehearsal{Config: k.Config}, client: c}
	for _, p := range k.Pauses {
		s.Day.Pauses = append(s.Day.Pauses, p.Pause)
	}
	for _, name := range k.Resources() {
		s.Day.Resources = append(s.Day.Resources, placement.Resource{Name: name, Capacity: k.Capacities[name]})
	}
	for _, name := range k.ScopeNames() {
		s.Day.SetScope(*k.Scope(name))
		s.Day.SharesUsers = !k.Scopes.Named(name).ReservesUsers
	}
	s.Views, err = c.AllJobs()
	slices.SortFunc(s.Views, func(a, b *orrerypb.JobView) int {
		return cmp.Compare(a.GetState().GetUid(), b.GetState().GetUid())
	})
	return s, err
}

// Jobs returns the jobs that may still run, with their bookings: at least those before until, or all if it is zero.
func (s *Stored) Jobs(until time.Time) (jobs []Job, err error) {
	for _, v := range s.Views {
		if v.GetState().GetOver() {
			continue
		}
		j := JobOf(v)
		if v.GetState().GetBookings() > 0 {
			j.Booked, err = s.bookings(j.Name, until)
			if err != nil {
				return nil, err
			}
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

func (s *Stored) bookings(job string, until time.Time) (times []time.Time, err error) {
	for last := (*orrerypb.Booking)(nil); ; {
		page, _, cut, err := s.client.Bookings(&orrerypb.ListBookingsRequest{
			Job:      job,
			AfterNs:  last.GetAtNs(),
			AfterKey: last.GetKey(),
		})
		for _, last = range page {
			times = append(times, wire.Time(last.GetAtNs()))
		}
		if !cut || (!until.IsZero() && !wire.Time(last.GetAtNs()).Before(until)) {
			return times, err
		}
	}
}

// JobsAt returns the jobs as they were at a time in the past, without the run times that h has from later.
func (s *Stored) JobsAt(at time.Time, h History) ([]Job, error) {
	return h.JobsAt(at, s.Views, s.client.JobWithFormer)
}
