package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var bookingRoutes = []operation{{
	method:   "POST",
	path:     "/v1/jobs/{job}/bookings",
	id:       "book",
	summary:  "book one execution, with the values of its parameters in the body",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyValues,
	response: typeOf[api.Booking](),
	handler:  withParams(book),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/bookings",
	id:       "listBookings",
	summary:  "the bookings of a job that wait, by time",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Booking](),
	handler:  withParams(listBookings),
}, {
	method:   "GET",
	path:     "/v1/bookings",
	id:       "searchBookings",
	summary:  "find bookings of any job by their key, in any state",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Booking](),
	handler:  withParams(searchBookings),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/bookings/{key}",
	id:       "getBooking",
	summary:  "get a booking, until a week after its execution",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Booking](),
	handler:  plain(getBooking),
}, {
	method:   "DELETE",
	path:     "/v1/jobs/{job}/bookings/{key}",
	id:       "cancelBooking",
	summary:  "cancel a booking that waits",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[api.Booking](),
	handler:  plain(cancelBooking),
}, {
	method: "POST",
	path:   "/v1/jobs/{job}/bookings/{key}/retry",
	id:     "retryBooking",
	summary: "retry a booking that did not succeed, even if its execution is no longer in the history; " +
		"the body has the parameter values to change",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyValues,
	response: typeOf[[]api.Execution](),
	handler:  withParams(retryBooking),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/bookings:release",
	id:       "releaseBookings",
	summary:  "release bookings that are held since a restore, so that they run",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[api.Settled](),
	handler:  withParams(settleHeld(true)),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/bookings:discard",
	id:       "discardBookings",
	summary:  "discard bookings that are held since a restore, without running them",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[api.Settled](),
	handler:  withParams(settleHeld(false)),
}}

type bookParams struct {
	wishParams
	At  string `query:"at" doc:"a time, such as 2027-03-03T09:00 in the job's time zone, or a duration, such as 2h; default now"`
	Key string `query:"key" doc:"idempotency key: each key causes one execution. Booking the same key again before it is due replaces the booking. Default: a random key"`
}

func book(c *call, q bookParams) error {
	wish, err := q.wish()
	if err != nil {
		return err
	}
	booking, done, err := runs.Book(c.client(), runs.Booking{
		Job:    c.r.PathValue("job"),
		At:     q.At,
		Key:    q.Key,
		Values: c.values,
		Wish:   wish,
	})
	c.setResultHeaders(done)
	return c.reply(booking, err)
}

type listBookingsParams struct {
	Limit    int      `query:"limit" default:"100" max:"500" doc:"number of bookings; default 100, at most 500"`
	Done     bool     `query:"done" doc:"list ended bookings instead of waiting ones"`
	Failed   bool     `query:"failed" doc:"list bookings whose last execution failed or was lost, instead of waiting ones"`
	Held     bool     `query:"held" doc:"list bookings that are held since a restore, instead of waiting ones"`
	After    api.Time `query:"after" doc:"for the next page: the field at of the last booking"`
	AfterKey string   `query:"after_key" doc:"with after: key of the last booking"`
}

func listBookings(c *call, q listBookingsParams) error {
	return c.replyList(runs.Bookings(c.client(), &orrerypb.ListBookingsRequest{
		Job:      c.r.PathValue("job"),
		Done:     q.Done,
		Failed:   q.Failed,
		Held:     q.Held,
		AfterNs:  wire.Nanos(q.After.Time),
		AfterKey: q.AfterKey,
		Limit:    uint64(q.Limit),
	}))
}

type searchBookingsParams struct {
	Search string `query:"search" doc:"a key, or part of one in any case; required"`
	Limit  int    `query:"limit" default:"100" max:"500" doc:"number of bookings; default 100, at most 500"`
}

func searchBookings(c *call, q searchBookingsParams) error {
	if q.Search == "" {
		return check.Invalidf(
			"search: missing: expected a key or part of one; /v1/jobs/{job}/bookings lists those of a job",
		)
	}
	return c.replyList(runs.SearchBookings(c.client(), q.Search, q.Limit))
}

func getBooking(c *call) error {
	return c.reply(runs.FindBooking(c.client(), c.r.PathValue("job"), c.r.PathValue("key")))
}

func cancelBooking(c *call) error {
	return c.reply(runs.CancelBooking(c.client(), c.r.PathValue("job"), c.r.PathValue("key")))
}

func retryBooking(c *call, q wishParams) error {
	wish, err := q.wish()
	if err != nil {
		return err
	}
	values, err := c.values()
	if err != nil {
		return err
	}
	return c.replyRepair(runs.RetryBooking(c.client(), c.r.PathValue("job"), c.r.PathValue("key"), values, wish))
}

type settleHeldParams struct {
	Key string `query:"key" doc:"key of a single booking; default: the earliest 1,000 bookings"`
}

func settleHeld(run bool) func(*call, settleHeldParams) error {
	return func(c *call, q settleHeldParams) error {
		return c.reply(c.client().SettleHeld(&orrerypb.SettleHeld{Job: c.r.PathValue("job"), Key: q.Key, Run: run}))
	}
}
