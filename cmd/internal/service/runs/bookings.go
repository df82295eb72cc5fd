package runs

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Booking asks for one run of a job.
type Booking struct {
	Job    string
	At     string // see [api.ParseWhen]; "": now
	Key    string // "": a random one
	Values Values
	Wish   Wish
}

// Book books a run. done is set whenever the booking was made, even with an error.
func Book(c *gateway.Client, b Booking) (booking api.Booking, done gateway.Written, err error) {
	var request *orrerypb.BookRequest
	var v verdict
	view, invalid := c.LatestJob(b.Job)
	if invalid == nil {
		request, invalid = b.request(c, view)
	}
	if invalid == nil && view.GetState().GetUndone()+view.GetState().GetOpen() > 0 {
		run := &orrerypb.Manual{Job: b.Job, Values: request.Values}
		v, invalid = b.Wish.ask(c, work.Booking, &orrerypb.WorkRequest{Run: run, Booked: true})
	}
	if done, err = c.Unless(invalid).Book(request); err != nil {
		return booking, gateway.Written{}, err
	}
	v.warn(c)
	booking, err = FindBooking(c, b.Job, done.GetKey()) // a retry has made another random key
	if check.CodeOf(err) == check.NotFound {            // it was cancelled since, or its job deleted
		return fromBooking(b.Job, &orrerypb.Booking{
			Key:       done.GetKey(),
			AtNs:      request.GetAtNs(),
			Values:    request.GetValues(),
			Execution: done.GetExecution(),
		}), done, nil
	} else if err != nil {
		err = check.Errorf(check.Unknown, "booking %q was made, but could not be read afterwards: %v",
			done.GetKey(), err)
	}
	return booking, done, err
}

// request checks a booking against the latest definition of its job.
func (b Booking) request(c *gateway.Client, view *orrerypb.JobView) (*orrerypb.BookRequest, error) {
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
		return nil, check.Invalidf("at %q: expected a time such as 2027-03-03T09:00, or a duration such as 2h", b.At)
	}
	values, err := seal(c, job.Params, b.Values)
	return &orrerypb.BookRequest{
		Name:   b.Job,
		Uid:    view.GetState().GetUid(),
		Key:    cmp.Or(b.Key, rand.Text()),
		AtNs:   wire.Nanos(at),
		Values: values,
		IsNew:  b.Key == "",
	}, err
}

// Call is a verified call of a job's trigger.
type Call struct {
	Job  *orrerypb.JobView
	ID   string // the same in each repetition, so the client needs no idempotency key; "": the sender has none
	Body []byte

	// Fixed means that the sender cannot change the body. Values that do not fit then fail the run, and not the call.
	Fixed bool
}

// BookCall books the run for a call, and returns its execution, or 0 if it has none yet.
func BookCall(c *gateway.Client, call Call) (execution uint64, err error) {
	view, err := c.LatestJob(call.Job.GetState().GetName())
	if err != nil {
		return 0, err
	}
	// The prefix keeps callers from replacing the bookings of users.
	book := &orrerypb.BookRequest{
		Name:   view.GetState().GetName(),
		Uid:    call.Job.GetState().GetUid(),
		Key:    "call:" + cmp.Or(call.ID, rand.Text()),
		Source: option.TriggerCall,
		IsNew:  call.ID == "",
	}
	if job.CheckBookingKey(book.Key) != nil {
		book.Key = fmt.Sprintf("call:%x", sha256.Sum256([]byte(call.ID)))
	}
	params := gateway.DefinitionOf(view).Params
	values, err := params.Extract(call.Body)
	if err == nil {
		book.Values, err = c.Seal(params, values)
	} else if call.Fixed {
		book.Values = wire.FromGiven(job.Unfit(err))
		book.Unchecked = true
		err = nil
	}
	if err != nil {
		return 0, err
	}
	book.Body = c.KeepBody(call.Body, params, len(values))
	done, err := c.Book(book)
	execution = done.GetExecution()
	if err == nil && !done.GetChanged() && !book.Unchecked {
		execution, err = redelivered(c, book, execution)
	}
	if code := check.CodeOf(err); code == check.Unavailable || code == check.Unknown {
		err = check.Errorf(code, "the call is not confirmed: send it again with the same id")
	}
	return execution, err
}

// redelivered retries the run of a call whose values did not fit when it first came. It returns the
// call's latest execution.
func redelivered(c *gateway.Client, book *orrerypb.BookRequest, execution uint64) (uint64, error) {
	b, err := c.LatestBooking(book.Name, book.Key)
	if err == nil && b.GetOutcome() != 0 && wire.ToGiven(b.GetValues()).Unfit() != "" {
		var done gateway.Written
		done, err = c.Repair(&orrerypb.Repair{
			Job:     book.Name,
			Booking: book.Key,
			Values:  cmp.Or(book.Values, &orrerypb.Values{}),
		})
		execution = cmp.Or(done.GetExecution(), execution)
	}
	if code := check.CodeOf(err); code == check.Conflict || code == check.NotFound { // somebody else was faster
		err = nil
	}
	return execution, err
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

// SearchBookings returns up to limit bookings of any job whose key is a text or contains it, and their number. That is
// -1 if there are too many keys to examine them all; a whole key is found even then.
func SearchBookings(c *gateway.Client, text string, limit int) ([]api.Booking, int, error) {
	page, total, cut, err := c.Bookings(&orrerypb.ListBookingsRequest{Search: text, Limit: uint64(limit)})
	all := []api.Booking{}
	for _, b := range page {
		all = append(all, fromBooking(b.GetJob(), b))
	}
	if cut {
		total = -1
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
	if err != nil && check.CodeOf(err) != check.NotFound { // the leader may know it, or this may be a retry
		return booking, err
	}
	booking.State = execution.OutcomeCancelled.String()
	booking.Job = job
	booking.Key = key
	return booking, c.CancelBooking(job, key)
}

func fromBooking(job string, b *orrerypb.Booking) api.Booking {
	given := wire.ToGiven(b.GetValues())
	booking := api.Booking{
		Job:       job,
		Key:       b.GetKey(),
		At:        wire.Time(b.GetAtNs()),
		State:     "waiting",
		Execution: api.FormatID(b.GetExecution()),
		Source:    b.GetSource(),
		Member:    b.GetMember(),
		By:        b.GetAuthor().GetWho(),
		Reason:    b.GetReason(),
		Error:     given.Unfit(),
	}
	if outcome := execution.Outcome(b.GetOutcome()); outcome != execution.OutcomeNone {
		booking.State = outcome.String()
	} else if booking.Execution != "" {
		booking.State = "started"
	} else if b.GetHeld() {
		booking.State = "held"
	}
	booking.Interrupted = api.FormatID(b.GetContinues())
	booking.Trigger, booking.Caller = api.TriggerOf(b.GetKey(), b.GetSource(), b.GetAuthor())
	booking.Values = api.FromValues(store.ShowValues(given.List()))
	return booking
}
