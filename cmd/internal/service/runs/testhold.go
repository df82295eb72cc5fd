package runs

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// renewEvery is how often a test run renews its hold. Each renewal is an entry of the log.
	renewEvery = 3 * time.Second

	// renewWithin is how long it continues without a renewal: enough for several elections.
	renewWithin = 15 * time.Second

	// holdMargin is what a hold lasts longer than the test can, for a slow machine.
	holdMargin = 5 * time.Second
)

// ErrHoldLost is the cause with which the context of [Test.Hold] ends if the hold could not be renewed.
var ErrHoldLost = check.Errorf(
	check.Unavailable, "the test run was stopped: it could not renew its hold on the cluster's resources",
)

// Hold takes the cluster's resources that the test uses, for a run on this member. The error has code Conflict if they
// are not free. The run must end with ctx. Call release afterwards, with whether its process has certainly ended:
// otherwise the hold is left to expire.
//
// If the agent dies, the member's lease ends the process. So a hold outlasts its last renewal by the time in which the
// agent would have stopped the test, that lease, and the process's grace.
func (t *Test) Hold(c *gateway.Client, member string) (ctx context.Context, release func(ended bool), err error) {
	if len(t.shared) == 0 {
		return c.Context(), func(bool) {}, nil
	}
	hold := &orrerypb.TestHold{
		Id: rand.Text(), Job: t.job.Name, Scope: t.job.Scope(), Member: member, Uses: t.shared,
		ForNs: int64(renewWithin + t.lostAfter + t.job.KillGrace + holdMargin),
	}
	giveBack := func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context()), renewEvery)
		defer cancel()
		// If this fails, the hold expires.
		_ = c.WithContext(ctx).HoldForTest(&orrerypb.HoldForTest{Step: &orrerypb.HoldForTest_Release{Release: hold.Id}})
	}
	ctx, stop := context.WithCancelCause(c.Context())
	lapse := time.AfterFunc(renewWithin, func() { stop(ErrHoldLost) })
	if err := c.WithContext(ctx).HoldForTest(&orrerypb.HoldForTest{
		Step: &orrerypb.HoldForTest_Take{Take: hold},
	}); err != nil {
		lapse.Stop()
		stop(nil)
		if check.CodeOf(err) == check.Unknown {
			giveBack()
		}
		return nil, nil, err
	}
	go renew(c.WithContext(ctx), hold.Id, lapse)
	return ctx, func(ended bool) {
		stop(nil)
		if ended {
			giveBack()
		}
	}, nil
}

// renew renews a hold until the client's context ends, and puts off lapse each time.
func renew(c *gateway.Client, id string, lapse *time.Timer) {
	defer lapse.Stop()
	for {
		select {
		case <-c.Context().Done():
			return
		case <-time.After(renewEvery):
		}
		sent := time.Now()
		switch err := c.HoldForTest(&orrerypb.HoldForTest{Step: &orrerypb.HoldForTest_Renew{Renew: id}}); {
		case err == nil:
			lapse.Reset(renewWithin - time.Since(sent))
		case check.CodeOf(err) == check.NotFound:
			lapse.Reset(0)
		}
	}
}
