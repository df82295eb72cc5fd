package rehearse

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func uses(name string, amount int64) func(*job.Job) {
	return func(j *job.Job) { j.Uses = map[string]int64{name: amount} }
}

func TestResourcesAreRehearsed(t *testing.T) {
	for name, c := range map[string]struct {
		resource string
		amount   int64
		want     string
	}{
		"enough":                 {"db1", 1, "All 3 runs start within 1m."},
		"a lock":                 {"db1", 2, "2 of 3 runs start more than 1m late. 2 of them use db1."},
		"more than the capacity": {"db1", 4, "3 of 3 runs are still waiting at the end. 3 of them use db1."},
		"heavy": {
			"slots", 4, "1 of 3 runs starts more than 1m late. All members are full from 13:00 to 13:10.",
		},
		"of the member": {
			"gpu", 1, "2 of 3 runs start more than 1m late. All members are full from 13:00 to 13:20.",
		},
		"of unknown size": {"memory", 1 << 36, "All 3 runs start within 1m."},
	} {
		r := hours(2, 1, 8)
		r.Resources = []placement.Resource{{Name: "db1", Capacity: 3}}
		r.Members[0].Resources = map[string]int64{"gpu": 1}
		for _, name := range []string{"a", "b", "c"} {
			r.Jobs = append(r.Jobs, shellJob(name, "0 13 * * *", 10*time.Minute, uses(c.resource, c.amount)))
		}
		report, _ := rehearsed(t, r, 1)
		if report.Sentence() != c.want || (c.resource == "slots" && report.Members[0].Peak != 8) {
			t.Errorf("%s: %s %+v", name, report.Sentence(), report.Members)
		}
	}
}

// Bookings are read page by page, start in order, and need no values.
func TestBookingsAreRehearsed(t *testing.T) {
	remind := shellJob("remind", "", 10*time.Minute, func(j *job.Job) {
		j.Params = job.Params{"customer": {}}
		j.Overlap = job.OverlapSkip
	})
	r := hours(2, 1, 8, remind)
	one := noon.Add(time.Hour)
	waiting := []*orrerypb.Booking{}
	for i, at := range []time.Time{
		noon.Add(-5 * time.Hour), one, one, one, noon.Add(3 * time.Hour), noon.Add(4 * time.Hour),
	} {
		waiting = append(waiting, &orrerypb.Booking{Key: string(rune('a' + i)), AtNs: wire.Nanos(at)})
	}
	stored := Stored{
		Views:  []*orrerypb.JobView{{State: &orrerypb.JobState{Bookings: 6}}},
		client: gateway.New(booked{waiting: waiting}, gateway.Options{}).AsMember(t.Context()),
	}
	read, err := stored.Jobs(r.To)
	r.Jobs[0].Booked = read[0].Booked
	if err != nil || len(r.Jobs[0].Booked) != 5 {
		t.Fatalf("%v: read %v", err, r.Jobs[0].Booked)
	}
	report, fates := rehearsed(t, r, 1)
	for i, f := range fates {
		if !f.Due.Equal(one) || f.Started.Sub(one).Round(time.Second) != time.Duration(i)*10*time.Minute {
			t.Errorf("run %d: %+v", i, f)
		}
	}
	if len(fates) != 3 || report.Late != 2 {
		t.Error(report.Sentence())
	}
}

// booked is a member that returns one booking a page.
type booked struct {
	gateway.Member
	waiting []*orrerypb.Booking
}

func (booked) Self() gateway.Self         { return gateway.Self{} }
func (booked) Standing() gateway.Standing { return gateway.Standing{CaughtUp: true} }

func (m booked) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	i := slices.IndexFunc(m.waiting, func(b *orrerypb.Booking) bool {
		return b.GetKey() > r.GetListBookings().GetAfterKey()
	})
	return &orrerypb.Response{Bookings: m.waiting[i : i+1], Cut: i+1 < len(m.waiting)}, nil
}
