package client

import (
	"context"
	"net/http"
	"strconv"
	"time"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// valuesBody returns the body for parameters or results, or nil if there are none.
func valuesBody(values map[string]string) any {
	if len(values) == 0 {
		return nil
	}
	return values
}

// Book books a run. at is a time or a duration as the user typed it, "" for now. Without a key the server makes one.
func (c *Client) Book(
	ctx context.Context, job, at, key string, values map[string]string, wish Wish,
) (b api.Booking, err error) {
	v := wish.query()
	set(v, "at", at)
	set(v, "key", key)
	return b, c.doWith(ctx, http.MethodPost, jobPath(job, "bookings"), v, valuesBody(values), &b)
}

// BookingQuery selects a page of a job's bookings. Its zero value is the first page of those that wait.
type BookingQuery struct {
	Failed bool        // those whose last run has failed or was lost instead
	Held   bool        // those that a restore holds instead
	After  api.Booking // the last of the previous page
	Limit  int         // 0: the server's default
}

// Bookings returns a page of a job's bookings, by time, and the number of all.
func (c *Client) Bookings(ctx context.Context, job string, q BookingQuery) (all []api.Booking, total int, err error) {
	v := query("limit", api.FormatID(uint64(q.Limit)))
	if q.Failed {
		v.Set("failed", "true")
	}
	if q.Held {
		v.Set("held", "true")
	}
	if q.After.Key != "" {
		v.Set("after", q.After.At.Format(time.RFC3339Nano))
		v.Set("after_key", q.After.Key)
	}
	header, err := c.roundTrip(ctx, public.Request{Path: jobPath(job, "bookings"), Query: v}, &all)
	total, _ = strconv.Atoi(header.Get("X-Total-Count"))
	return all, total, err
}

// Booking reads a booking in any state.
func (c *Client) Booking(ctx context.Context, job, key string) (b api.Booking, err error) {
	return b, c.get(ctx, jobPath(job, "bookings", key), nil, &b)
}

// CancelBooking cancels a booking that waits, and returns it.
func (c *Client) CancelBooking(ctx context.Context, job, key string) (b api.Booking, err error) {
	return b, c.do(ctx, http.MethodDelete, jobPath(job, "bookings", key), nil, &b)
}

// SettleHeld releases or discards a booking that a restore holds or, without a key, a batch of a job's earliest.
func (c *Client) SettleHeld(ctx context.Context, job, key string, run bool) (s api.Settled, err error) {
	path := jobPath(job) + "/bookings:discard"
	if run {
		path = jobPath(job) + "/bookings:release"
	}
	return s, c.doWith(ctx, http.MethodPost, path, query("key", key), nil, &s)
}

// RetryBooking runs a booking again, with values in the place of those of their names, and returns the repair.
func (c *Client) RetryBooking(
	ctx context.Context, job, key string, values map[string]string, wish Wish,
) (parts []api.Execution, err error) {
	path := jobPath(job, "bookings", key, "retry")
	return parts, c.doWith(ctx, http.MethodPost, path, wish.query(), valuesBody(values), &parts)
}
