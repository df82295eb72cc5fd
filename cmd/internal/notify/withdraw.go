package notify

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A receiver that is deleted, or gets another address, would never hear the end of its open incidents. So its courier
// withdraws them at the former address, which only that courier still has in memory. The address may have been revoked, so
// the messages only repeat the titles that it already has, and do not say whether the problems are over.

const (
	// withdrawFor is how long a former address is tried.
	withdrawFor = 10 * time.Minute

	// formerKept is how long the incidents of a receiver are kept that could not be withdrawn. The receiver may only be
	// missing from one server's configuration.
	formerKept = 7 * 24 * time.Hour
)

// whyWithdrawn is the [incident.Change.Why] of a withdrawal.
const whyWithdrawn = "Incidents are no longer sent to this address. The problem may still exist."

// formerAddress returns where the courier of a receiver that is gone withdraws its incidents, or the zero value.
func (c *courier) formerAddress(receivers roster, now time.Time) Service {
	if receivers.mayHave(c.last) {
		c.lastSeen = now
		return Service{}
	}
	if now.Sub(c.lastSeen) > withdrawFor {
		return Service{}
	}
	return c.last.service
}

// retire withdraws what a receiver that is gone was told. Without an address, it forgets what is old.
func (c *courier) retire(ctx context.Context, a assignment, told []*orrerypb.Told) error {
	if a.former.kind == nil {
		c.forgetOld(ctx, a, told)
		return nil
	}
	var changes []incident.Change
	for _, one := range told {
		change := incident.End(one)
		change.Why = whyWithdrawn
		changes = append(changes, change)
	}
	for len(changes) > 0 && c.isValid() {
		n, _ := a.former.nextRequest(changes)
		err := c.sender.sendNews(ctx, a.former, news{changes[:n], a.survey.At, "", c.sender.cfg.Self})
		if err != nil && ctx.Err() == nil {
			c.sender.cfg.Log.Warn("cannot close incidents at the former address of a receiver",
				"service", a.former.Name, "open", len(changes), "error", err)
		}
		if err != nil && check.CodeOf(err) != check.Invalid {
			return err
		}
		c.hasWithdrawn.Store(true)
		c.unstored.write(ctx, a.ledger, a.to.id, changes[:n])
		changes = changes[n:]
	}
	return nil
}

// forgetOld drops what a receiver that is gone was told long ago.
func (c *courier) forgetOld(ctx context.Context, a assignment, told []*orrerypb.Told) {
	var ended []incident.Change
	for _, one := range told {
		if a.survey.At.UnixNano()-one.ToldNs > int64(formerKept) {
			ended = append(ended, incident.End(one))
		}
	}
	for batch := range slices.Chunk(ended, alertsPerRequest) {
		c.unstored.write(ctx, a.ledger, a.to.id, batch)
	}
}

// noteWithdrawals has the pagers and webhooks on the host of a withdrawal reminded of their open incidents. Two addresses
// can lead to one list of incidents, such as two keys of one service at PagerDuty, and the withdrawal has then closed them.
func (team couriers) noteWithdrawals(now time.Time) {
	for _, gone := range team {
		if !gone.hasWithdrawn.Swap(false) || gone.last.service.kind.forPeople() {
			continue
		}
		for _, other := range team {
			if other.last.service.kind == gone.last.service.kind && hostOf(other.last.service) == hostOf(gone.last.service) {
				other.doubtedAt = now
			}
		}
	}
}

// hostOf returns the host of a service, even if a secret holds its URL.
func hostOf(s Service) string { return job.Webhook{URL: s.url}.Receiver() }

// withDoubts returns what a receiver was told, with a reminder due for all that is from before a time.
func withDoubts(told []*orrerypb.Told, doubtedAt time.Time) []*orrerypb.Told {
	all := slices.Clone(told)
	for i, one := range all {
		if time.Unix(0, one.ToldNs).Before(doubtedAt) {
			all[i] = proto.CloneOf(one)
			all[i].ToldNs = doubtedAt.Add(-incident.RemindEvery).UnixNano()
		}
	}
	return all
}
