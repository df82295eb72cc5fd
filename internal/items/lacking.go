package items

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// ReasonLeftOut is the reason of undone work that consists of the [Lacking] members of an execution.
const ReasonLeftOut = "left_out"

// Lacking returns the members that a run on all members, other than a roll, has left out, and that have not caught up.
// x may be nil.
func Lacking(x *orrerypb.ExecutionRecord) (members []string) {
	for _, item := range x.GetLacking() {
		members = append(members, item.Text)
	}
	return members
}
