package runs

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// AdviseOnAbsent returns a clause for the refusal of a retry, if that may be meant for a member that was left out.
func AdviseOnAbsent(x *txn.Execution) string {
	if len(x.Absent) == 0 {
		return ""
	}
	return fmt.Sprintf("; orrery execution why %d says how to run it on a member that it has left out", x.Id)
}
