package notify

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
)

// retryRefusedEvery is how often a receiver is offered an incident that it has refused.
const retryRefusedEvery = time.Minute

// refusals has the open incidents whose messages a receiver has refused, as with the status 400. The fault may be the
// message's, so they must hold up no others. It may also be the receiver's, so they are offered again. The zero value has none.
type refusals struct {
	at     map[string]time.Time // by id, the latest refusal
	latest time.Time
}

// split returns the changes that were not refused, and the others with the longest wait first. It forgets the refusals of
// incidents that have ended, or have no change any more.
func (r *refusals) split(changes []incident.Change) (fresh, refused []incident.Change) {
	kept := map[string]time.Time{}
	for _, change := range changes {
		if at, wasRefused := r.at[change.ID()]; wasRefused && change.Told != nil {
			kept[change.ID()] = at
			refused = append(refused, change)
		} else {
			fresh = append(fresh, change)
		}
	}
	r.at = kept
	slices.SortStableFunc(refused, func(a, b incident.Change) int { return kept[a.ID()].Compare(kept[b.ID()]) })
	return fresh, refused
}

// isDue reports whether refused changes may be offered again.
func (r *refusals) isDue(now time.Time) bool { return now.Sub(r.latest) >= retryRefusedEvery }

// note records the answer to some changes. It must follow a call of split.
func (r *refusals) note(changes []incident.Change, isRefused bool, now time.Time) {
	for _, change := range changes {
		delete(r.at, change.ID())
		if isRefused {
			r.at[change.ID()] = now
			r.latest = now
		}
	}
}
