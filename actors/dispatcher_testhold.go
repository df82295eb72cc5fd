package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// testHold mirrors what a test run holds of the cluster's resources.
type testHold struct {
	hold      *orrerypb.TestHold
	expiresAt time.Duration // by Boot. It counts from when this leader learned of the renewal, so it is never early
}

// testHolds notes a hold that was taken or renewed, or that predates this leadership.
func (d *Dispatcher) testHolds(h *orrerypb.TestHold) {
	d.testReleased(h)
	expiresAt := max(d.env.Boot(), d.oldLeasesEnd) + time.Duration(h.GetForNs())
	d.holders.tests = append(d.holders.tests, testHold{h, expiresAt})
}

func (d *Dispatcher) testReleased(h *orrerypb.TestHold) {
	d.holders.tests = slices.DeleteFunc(d.holders.tests, func(t testHold) bool { return t.hold.GetId() == h.GetId() })
	d.capacityFreed = true
}

// expireTestHolds proposes to release the holds that were not renewed. Each tick repeats that until it is applied.
func (d *Dispatcher) expireTestHolds() {
	for _, t := range d.holders.tests {
		if d.env.Boot() >= t.expiresAt {
			expire := &orrerypb.HoldForTest{Step: &orrerypb.HoldForTest_Expire{Expire: t.hold}}
			d.propose(&orrerypb.Command{Body: &orrerypb.Command_HoldForTest{HoldForTest: expire}}, expiryProposed{})
		}
	}
}

type expiryProposed struct{}

func (expiryProposed) settle(*Dispatcher, Proposed) {}
