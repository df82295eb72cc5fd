package restore

import "github.com/orrery-scheduler/orrery/internal/check"

// Guard calls use, which must work only on a state that was read from a snapshot, and turns its panic into an error
// with the code Invalid. The store takes records that contradict each other for a bug, but a snapshot is input.
func Guard(use func()) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = check.Invalidf("the snapshot is damaged, or Orrery has a bug: its records do not fit together: %v", cause)
		}
	}()
	use()
	return nil
}
