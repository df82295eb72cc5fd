package items

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// FirstAwaited returns the index from which all slots of an execution are late and have no attempt, or the number of
// slots if the last one is not such a slot. A slot is late if its member was out of touch when the execution started.
func FirstAwaited(x *orrerypb.ExecutionRecord) int {
	i := len(x.GetSlots())
	for i > 0 && x.Slots[i-1].GetLate() && x.Slots[i-1].N == 0 {
		i--
	}
	return i
}
