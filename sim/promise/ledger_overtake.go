package promise

import "slices"

// isOvertakenBy reports whether a new version rightly begins in time that was decided early: by a ping, or before the
// time stepped back.
func (j *jobFacts) isOvertakenBy(v *version) bool {
	if v.next <= v.stamp {
		return false
	}
	for _, d := range slices.Backward(j.decisions) {
		if d.undone && d.last() < v.next { // the head may have moved back only as far as the decided time
			continue
		}
		claimed := d.version != nil && d.version.def.Elsewhere() && v.next < d.last()
		stepped := d.back < v.back || d.term != v.term // a new leader's time may be slightly earlier
		reopened := stepped || d.seq < j.rerun.seq
		return claimed || (reopened && v.next <= d.last())
	}
	return v.next <= j.initial.GetLastDecidedNs()
}
