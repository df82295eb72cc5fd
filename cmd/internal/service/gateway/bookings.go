package gateway

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Bookings returns a page of a job's bookings, and their number. cut reports that another page follows.
func (c *Client) Bookings(r *orrerypb.ListBookingsRequest) (page []*orrerypb.Booking, total int, cut bool, err error) {
	response, err := c.readUpgraded(&orrerypb.Request{Body: &orrerypb.Request_ListBookings{ListBookings: r}})
	c.reflects(response.GetIndex())
	return response.GetBookings(), int(response.GetTotal()), response.GetCut(), err
}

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
		body: &orrerypb.Request{Body: &orrerypb.Request_CancelBooking{CancelBooking: &orrerypb.CancelBooking{Job: job, Key: key}}},
	})
	return err
}
