package gateway

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// HoldForTest takes, renews or releases the resources of a test run. It acts as the member, so that a hold is released
// even if the caller has lost its rights since. The error has code Conflict if they are not free, and NotFound if a
// renewal comes too late.
func (c *Client) HoldForTest(step *orrerypb.HoldForTest) error {
	_, err := c.AsMember().commit(&orrerypb.Request{Body: &orrerypb.Request_HoldForTest{HoldForTest: step}})
	return err
}
