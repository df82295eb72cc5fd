package rehearse

import (
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ReadBookings sets Booked of the jobs: up to To, unless that is zero. views says which have any.
func (r *Rehearsal) ReadBookings(views []*orrerypb.JobView, ask func(*orrerypb.Request) (*orrerypb.Response, error)) error {
	booked := map[string]bool{}
	for _, v := range views {
		booked[v.GetState().GetName()] = v.GetState().GetBookings() > 0
	}
	for i := range r.Jobs {
		j := &r.Jobs[i]
		for last, more := (*orrerypb.Booking)(nil), booked[j.Name]; more; {
			list := &orrerypb.ListBookingsRequest{Job: j.Name, AfterNs: last.GetAtNs(), AfterKey: last.GetKey()}
			page, err := ask(&orrerypb.Request{Body: &orrerypb.Request_ListBookings{ListBookings: list}})
			if err != nil {
				return err
			}
			for _, last = range page.GetBookings() {
				j.Booked = append(j.Booked, wire.Time(last.GetAtNs()))
			}
			more = page.GetCut() && (r.To.IsZero() || wire.Time(last.GetAtNs()).Before(r.To))
		}
	}
	return nil
}

// book writes the bookings of a job from after a time to the end of the day.
func (w *world) book(j *Job, after time.Time) error {
	for i, at := range j.Booked {
		if !at.After(after) || !at.Before(w.day.To) {
			continue
		}
		def, _ := w.state.InForce(j.Name)
		request := &orrerypb.BookRequest{Name: j.Name, Key: strconv.Itoa(i), AtNs: wire.Nanos(at)}
		book := &orrerypb.Book{Request: request, Base: def.Base(), Date: int32(j.DateAt(w.day.Config, at))}
		if answer := w.apply(&orrerypb.Command{Body: &orrerypb.Command_Book{Book: book}}); answer.GetCode() != "" {
			return orrery.Invalidf("job %q: %s", j.Name, answer.GetText())
		}
	}
	return nil
}
