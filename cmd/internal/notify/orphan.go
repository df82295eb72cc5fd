package notify

import (
	"context"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Only the server that has sent the alert about a lost leader has a record of it. If that server never returns, the alert
// is an orphan, and no leader can find out whether it exists. So a leader resolves it on suspicion: after its election, and
// after each change of the servers, because the sender may only have been cut off.
//
// That suits only PagerDuty, which ignores the end of an unknown incident, and would fold the next such alert into the
// orphan. Alertmanager lets the orphan expire. Chats, mailboxes and webhooks would show the end of what has mostly never begun.

// orphanedAfter is how long a leader waits before it resolves the alert that the cluster had no leader. The server that has
// sent the alert should resolve it first. Otherwise that server would believe that it is still open, and would not page again
// if the new leader is lost at once.
const orphanedAfter = 3 * incident.ResolveAfter

// orphanedAlert says when a courier resolves the orphan.
type orphanedAlert struct {
	servers string    // of the latest survey
	due     time.Time // zero: it was resolved since the servers have last changed
}

// resolveOrphan resolves the alert about a lost leader at a pager of the cluster, if that is due.
func (c *courier) resolveOrphan(ctx context.Context, a assignment) error {
	if a.to.service.Name != "pagerduty" || a.to.destination.scope != "" {
		return nil
	}
	if a.survey.Servers != c.orphan.servers {
		c.orphan = orphanedAlert{servers: a.survey.Servers, due: a.survey.At.Add(orphanedAfter)}
	}
	if c.orphan.due.IsZero() || a.survey.At.Before(c.orphan.due) || !c.isValid() {
		return nil
	}
	suspected := &orrerypb.Told{Incident: incident.NoLeader, SinceNs: c.orphan.due.UnixNano()}
	if err := c.send(ctx, a, []incident.Change{incident.End(suspected)}); err != nil {
		return err
	}
	c.orphan.due = time.Time{}
	return nil
}
