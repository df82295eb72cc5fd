package status

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The attempts of a deleted member are lost only when its lease has run out, and another server may lead by then. So
// the deletion is recorded as a sighting, until the member is back or no open execution has had an attempt on it.

// deletionPrefix, followed by the name of a member, is the id of that sighting. It is stored.
const deletionPrefix = "deleted:"

// Abandoner is a [Member] that can end the wait for another member.
type Abandoner interface {
	// GiveUp has a member's attempts declared lost when its lease has run out, even with on_lost: wait. It only works
	// on the leader, and ends with its term or the member's return.
	GiveUp(member string)
}

// RecordDeletion has later leaders give up a deleted member.
func RecordDeletion(c *gateway.Client, member string) error {
	deletion := &orrerypb.Sighting{Id: deletionPrefix + member, SinceNs: wire.Nanos(time.Now())}
	return c.RecordSightings([]*orrerypb.Sighting{deletion}, nil)
}

// giveUpDeleted gives up the members whose deletion is recorded, and ends the records that are no longer needed.
func (r *Reporter) giveUpDeleted(c *gateway.Client, m memory) (err error) {
	leader, ok := r.member.(Abandoner)
	if !ok {
		return nil
	}
	for _, seen := range m.sightings() {
		name, isDeletion := strings.CutPrefix(seen.Id, deletionPrefix)
		if !isDeletion {
			continue
		}
		switch awaited, failure := c.HasOpenExecution(name); {
		case failure != nil:
			err = errors.Join(err, failure)
		case awaited && !r.isInUse(name):
			leader.GiveUp(name)
		default:
			err = errors.Join(err, c.RecordSightings(nil, []string{seen.Id}))
		}
	}
	return err
}

// isInUse reports whether a deleted member has come back, or another has taken its name. A server that has missed the
// deletion still lists the member as failed.
func (r *Reporter) isInUse(name string) bool {
	return slices.ContainsFunc(r.member.Members(), func(m api.Member) bool {
		return m.Name == name && (m.Status == api.MemberAlive || m.Remote != nil)
	})
}
