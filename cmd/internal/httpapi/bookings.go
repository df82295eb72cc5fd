package httpapi

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// latestJob reads a job from the leader. Values must be sealed by its latest definition: an older one may not know that
// a parameter is secret.
func (c *call) latestJob(name string) (*orrerypb.JobView, error) {
	view, _, err := jobOf(c.api.askLeader(c.r.Context(), getRequest(name)))
	return view, err
}

// values reads a body with the values of parameters or results.
func (c *call) values() (map[string]string, error) {
	body, err := c.body()
	if err != nil {
		return nil, err
	}
	return orrery.ParseValues(body)
}

// seal checks values and encrypts the secret ones, which the leader can no longer check.
func (a *API) seal(params orrery.Params, values map[string]string) (*orrerypb.Values, error) {
	if err := params.Check(orrery.Given{Values: values}); err != nil {
		return nil, err
	}
	given, err := params.Seal(values, a.opts.Vault.Seal)
	return wire.FromGiven(given), err
}

// sealBody is seal for the values in the body.
func (c *call) sealBody(params orrery.Params) (*orrerypb.Values, error) {
	values, err := c.values()
	if err != nil {
		return nil, err
	}
	return c.api.seal(params, values)
}

// parseWhen parses a time, which is in zone unless it has an offset, or a duration from now. It returns the zero time for
// anything else.
func parseWhen(text string, now time.Time, zone *time.Location) time.Time {
	if d, err := orrery.ParseDuration(text); err == nil && text != "" {
		return now.Add(d)
	}
	var at api.Time
	_ = at.UnmarshalText([]byte(text))
	return at.In(zone)
}

type bookParams struct {
	At  string `query:"at" doc:"a time, such as 2027-03-03T09:00 in the job's time zone, or a duration, such as 2h; default now"`
	Key string `query:"key" doc:"a key makes one execution. Before its time, booking it again replaces the booking. Default: a random one"`
}

func (a *API) book(c *call, q bookParams) error {
	name := c.r.PathValue("job")
	book, err := c.bookRequest(name, q)
	done, err := c.submitUnless(err, &orrerypb.Request{Body: &orrerypb.Request_Book{Book: book}})
	if err != nil {
		return err
	}
	answer := done.GetAnswer()
	if answer.GetKey() == "" {
		return errKeyReused
	}
	c.setResultHeaders(answer)
	booking, err := c.booking(answer.GetKey()) // a retry has made another random key
	if orrery.CodeOf(err) == orrery.NotFound { // it was cancelled since, or its job deleted
		booking = fromBooking(name, &orrerypb.Booking{Key: answer.GetKey(), AtNs: book.GetAtNs(), Values: book.GetValues(), Execution: answer.GetExecution()})
	} else if err != nil {
		return orrery.Errorf(orrery.Unknown, "booking %q was made, but could not be read afterwards: %v", answer.GetKey(), err)
	}
	return c.json(http.StatusOK, booking)
}

// bookRequest checks a booking against the latest definition of its job.
func (c *call) bookRequest(name string, q bookParams) (*orrerypb.BookRequest, error) {
	view, err := c.latestJob(name)
	if err != nil {
		return nil, err
	}
	k, err := c.api.catalogFrom(c.r.Context(), c.api.recentStatus)
	if err != nil {
		return nil, err
	}
	job := wire.ToJob(view.GetRecord().GetJob())
	zone, err := job.Location(k.cfg)
	if err != nil {
		return nil, err
	}
	at := parseWhen(q.At, time.Now(), zone)
	if q.At != "" && (at.Year() < 1971 || at.Year() >= 2200) {
		return nil, orrery.Invalidf("at %q: expected a time such as 2027-03-03T09:00, or a duration such as 2h", q.At)
	}
	values, err := c.sealBody(job.Params)
	return &orrerypb.BookRequest{Name: name, Uid: view.GetState().GetUid(), Key: cmp.Or(q.Key, rand.Text()), AtNs: wire.Nanos(at), Values: values}, err
}

// bookings reads bookings of the job in the path.
func (c *call) bookings(r *orrerypb.ListBookingsRequest) (all []api.Booking, total int, err error) {
	r.Job = c.r.PathValue("job")
	response, err := c.askUpgraded(&orrerypb.Request{Body: &orrerypb.Request_ListBookings{ListBookings: r}})
	c.setIndex(response.GetIndex())
	for _, b := range response.GetBookings() {
		all = append(all, fromBooking(r.Job, b))
	}
	return emptyNotNull(all), int(response.GetTotal()), err
}

func (c *call) booking(key string) (b api.Booking, err error) {
	all, _, err := c.bookings(&orrerypb.ListBookingsRequest{Key: key})
	if err != nil {
		return b, err
	}
	return all[0], nil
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

type listBookingsParams struct {
	Limit    int      `query:"limit" default:"100" max:"500" doc:"number of bookings; default 100, at most 500"`
	Done     bool     `query:"done" doc:"those that have ended, instead of those that wait"`
	After    api.Time `query:"after" doc:"for the next page: at of the last booking"`
	AfterKey string   `query:"after_key" doc:"with after: key of the last booking"`
}

func (a *API) listBookings(c *call, q listBookingsParams) error {
	all, total, err := c.bookings(&orrerypb.ListBookingsRequest{Done: q.Done, AfterNs: wire.Nanos(q.After.Time), AfterKey: q.AfterKey, Limit: uint64(q.Limit)})
	if err != nil {
		return err
	}
	return c.list(total, all)
}

func (a *API) getBooking(c *call) error {
	booking, err := c.booking(c.r.PathValue("key"))
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, booking)
}

func (a *API) cancelBooking(c *call) error {
	job, key := c.r.PathValue("job"), c.r.PathValue("key")
	booking, err := c.booking(key)
	if err != nil && orrery.CodeOf(err) != orrery.NotFound { // the leader may know it, or this may be a retry
		return err
	}
	if _, err := c.write("", &orrerypb.Request{Body: &orrerypb.Request_CancelBooking{CancelBooking: &orrerypb.CancelBooking{Job: job, Key: key}}}); err != nil {
		return err
	}
	booking.Job, booking.Key, booking.State = job, key, orrery.OutcomeCancelled.String()
	return c.json(http.StatusOK, booking)
}
