package runs

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Booking asks for one run of a job.
type Booking struct {
	Job    string
	At     string // see [api.ParseWhen]; "": now
	Key    string // "": a random one
	Values Values
}

// Book books a run. done is set whenever the booking was made, even with an error.
func Book(c *gateway.Client, b Booking) (booking api.Booking, done gateway.Written, err error) {
	request, invalid := b.request(c)
	if done, err = c.Unless(invalid).Book(request); err != nil {
		return booking, gateway.Written{}, err
	}
	booking, err = FindBooking(c, b.Job, done.GetKey()) // a retry has made another random key
	if orrery.CodeOf(err) == orrery.NotFound {          // it was cancelled since, or its job deleted
		return fromBooking(b.Job, &orrerypb.Booking{Key: done.GetKey(), AtNs: request.GetAtNs(), Values: request.GetValues(), Execution: done.GetExecution()}), done, nil
	} else if err != nil {
		err = orrery.Errorf(orrery.Unknown, "booking %q was made, but could not be read afterwards: %v", done.GetKey(), err)
	}
	return booking, done, err
}

// request checks a booking against the latest definition of its job.
func (b Booking) request(c *gateway.Client) (*orrerypb.BookRequest, error) {
	view, err := c.LatestJob(b.Job)
	if err != nil {
		return nil, err
	}
	k, err := c.RecentCatalog()
	if err != nil {
		return nil, err
	}
	job := gateway.DefinitionOf(view)
	zone, err := job.Location(k.Config)
	if err != nil {
		return nil, err
	}
	at := api.ParseWhen(b.At, time.Now(), zone)
	if b.At != "" && (at.Year() < 1971 || at.Year() >= 2200) {
		return nil, orrery.Invalidf("at %q: expected a time such as 2027-03-03T09:00, or a duration such as 2h", b.At)
	}
	values, err := seal(c, job.Params, b.Values)
	return &orrerypb.BookRequest{Name: b.Job, Uid: view.GetState().GetUid(), Key: cmp.Or(b.Key, rand.Text()), AtNs: wire.Nanos(at), Values: values}, err
}

// BookCall books the run for a verified call of a job's trigger, and returns its execution, or 0 if it has none yet.
// delivery is the same in each repetition of the call, so the client needs no idempotency key; "": the sender has none.
func BookCall(c *gateway.Client, verified *orrerypb.JobView, delivery string, body []byte) (execution uint64, err error) {
	view, err := c.LatestJob(verified.GetState().GetName())
	if err != nil {
		return 0, err
	}
	params := gateway.DefinitionOf(view).Params
	// The prefix keeps callers from replacing the bookings of users.
	book := &orrerypb.BookRequest{Name: view.GetState().GetName(), Uid: verified.GetState().GetUid(), Key: "call:" + cmp.Or(delivery, rand.Text()), Source: orrery.TriggerCall}
	if orrery.CheckBookingKey(book.Key) != nil {
		book.Key = fmt.Sprintf("call:%x", sha256.Sum256([]byte(delivery)))
	}
	if book.Values, err = seal(c, params, func() (map[string]string, error) { return params.Extract(body) }); err != nil {
		return 0, err
	}
	done, err := c.Book(book)
	if code := orrery.CodeOf(err); code == orrery.Unavailable || code == orrery.Unknown {
		err = orrery.Errorf(code, "the call is not confirmed: send it again with the same id")
	}
	return done.GetExecution(), err
}

// Bookings returns a page of a job's bookings, and their number.
func Bookings(c *gateway.Client, r *orrerypb.ListBookingsRequest) ([]api.Booking, int, error) {
	page, total, _, err := c.Bookings(r)
	all := []api.Booking{}
	for _, b := range page {
		all = append(all, fromBooking(r.Job, b))
	}
	return all, total, err
}

// FindBooking returns a booking, until a week after its run. The error is NotFound if there is none.
func FindBooking(c *gateway.Client, job, key string) (b api.Booking, err error) {
	all, _, err := Bookings(c, &orrerypb.ListBookingsRequest{Job: job, Key: key})
	if err != nil {
		return b, err
	}
	return all[0], nil
}

// CancelBooking cancels a booking that waits, and returns it.
func CancelBooking(c *gateway.Client, job, key string) (api.Booking, error) {
	booking, err := FindBooking(c, job, key)
	if err != nil && orrery.CodeOf(err) != orrery.NotFound { // the leader may know it, or this may be a retry
		return booking, err
	}
	booking.Job, booking.Key, booking.State = job, key, orrery.OutcomeCancelled.String()
	return booking, c.CancelBooking(job, key)
}

func fromBooking(job string, b *orrerypb.Booking) api.Booking {
	booking := api.Booking{
		Job: job, Key: b.GetKey(), At: wire.Time(b.GetAtNs()), State: "waiting", Execution: api.FormatID(b.GetExecution()),
		Source: b.GetSource(), Member: b.GetMember(), By: b.GetAuthor().GetWho(),
	}
	if outcome := orrery.Outcome(b.GetOutcome()); outcome != orrery.OutcomeNone {
		booking.State = outcome.String()
	} else if booking.Execution != "" {
		booking.State = "started"
	}
	var values []*orrerypb.Value
	plain, sealed := b.GetValues().GetPlain(), b.GetValues().GetSealed()
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(plain)), slices.Sorted(maps.Keys(sealed))) {
		values = append(values, &orrerypb.Value{Name: name, Value: plain[name], Secret: sealed[name] != nil})
	}
	booking.Values = api.FromValues(values)
	return booking
}
