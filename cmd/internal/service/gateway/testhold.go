package gateway

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// CanHoldForTests reports whether the cluster's state knows test runs that hold resources.
func (s Settings) CanHoldForTests() bool {
	return store.CheckRaised(&orrerypb.Command{Body: &orrerypb.Command_HoldForTest{}}, s.version) == nil
}

// HoldForTest takes, renews or releases the resources of a test run. It acts as the member, so that a hold is released
// even if the caller has lost its rights since. The error has code Conflict if they are not free, and NotFound if a
// renewal comes too late.
func (c *Client) HoldForTest(step *orrerypb.HoldForTest) error {
	_, err := c.AsMember().commit(&orrerypb.Request{Body: &orrerypb.Request_HoldForTest{HoldForTest: step}})
	return err
}
