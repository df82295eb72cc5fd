package restore

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MaxChanged is how many changed jobs and pauses a restored state names. With that many, every job counts as changed.
const MaxChanged = 50

// HasChanged reports whether the lost cluster has changed a job since the snapshot of a restore. restored may be nil.
func HasChanged(restored *orrerypb.Restored, job string) bool {
	changed := restored.GetChanged()
	return len(changed) >= MaxChanged || slices.Contains(changed, KindJob+" "+job)
}
