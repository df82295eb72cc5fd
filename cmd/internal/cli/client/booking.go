package client

import (
	"context"
	"net/http"
	"strconv"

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
func (c *Client) Book(ctx context.Context, job, at, key string, values map[string]string) (b api.Booking, err error) {
	v := query("at", at)
	set(v, "key", key)
	return b, c.doWith(ctx, http.MethodPost, jobPath(job, "bookings"), v, valuesBody(values), &b)
}

// Bookings returns the first waiting bookings of a job, by time, and the number of all. limit 0 is the server's default.
func (c *Client) Bookings(ctx context.Context, job string, limit int) (all []api.Booking, total int, err error) {
	header, err := c.roundTrip(ctx, public.Request{Path: jobPath(job, "bookings"), Query: query("limit", api.FormatID(uint64(limit)))}, &all)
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
