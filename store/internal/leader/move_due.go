package leader

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// FollowsZones reports whether all next due times were computed with a release of the zone
// data. It is true if the state's version does not track this.
func FollowsZones(s *txn.State, release string) bool {
	meta := s.Meta
	return !feature.Has(meta.GetVersion(), feature.MoveDue) || meta.GetZones() == release
}
