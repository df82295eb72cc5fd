package gateway

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Bookings returns a page of a job's bookings, and their number. cut reports that another page follows.
func (c *Client) Bookings(r *orrerypb.ListBookingsRequest) (page []*orrerypb.Booking, total int, cut bool, err error) {
	response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_ListBookings{ListBookings: r}})
	c.reflects(response.GetIndex())
	return response.GetBookings(), int(response.GetTotal()), response.GetCut(), err
}

// LatestBooking returns a booking from the leader, with its body.
func (c *Client) LatestBooking(job, key string) (*orrerypb.Booking, error) {
	response, err := c.readFromLeader(&orrerypb.Request{
		Body: &orrerypb.Request_ListBookings{
			ListBookings: &orrerypb.ListBookingsRequest{Job: job, Key: key, Body: true},
		},
	})
	if err != nil {
		return nil, err
	}
	return response.GetBookings()[0], nil
}

// KeepBody is [vault.Vault.KeepBody].
func (c *Client) KeepBody(body []byte, params job.Params, found int) *orrerypb.Body {
	return c.gateway.vault.KeepBody(body, params, found)
}

// OpenBody is [vault.Vault.OpenBody].
func (c *Client) OpenBody(b *orrerypb.Body) ([]byte, error) { return c.gateway.vault.OpenBody(b) }

// Book books a run. The answer has the key of the booking, which for a retry is that of the first try.
func (c *Client) Book(r *orrerypb.BookRequest) (Written, error) {
	return c.write(change{
		action: actionBookJob, target: r.GetName(),
		body: &orrerypb.Request{Body: &orrerypb.Request_Book{Book: r}},
		fits: func(a *orrerypb.Answer) bool { return a.GetKey() != "" || c.request.Key == "" },
	})
}

// CancelBooking cancels a booking that waits.
func (c *Client) CancelBooking(job, key string) error {
	_, err := c.write(change{
		action: store.ActionCancelBooking, target: job,
		body: &orrerypb.Request{
			Body: &orrerypb.Request_CancelBooking{CancelBooking: &orrerypb.CancelBooking{Job: job, Key: key}},
		},
	})
	return err
}

// SettleHeld releases or discards bookings that a restore holds.
func (c *Client) SettleHeld(command *orrerypb.SettleHeld) (api.Settled, error) {
	action := restore.ActionDiscard
	if command.GetRun() {
		action = restore.ActionRelease
	}
	done, err := c.write(change{
		action: action, target: command.GetJob(),
		body: &orrerypb.Request{Body: &orrerypb.Request_SettleHeld{SettleHeld: command}},
	})
	return api.Settled{Settled: int(done.GetSettled()), Held: int(done.GetStillHeld())}, err
}
