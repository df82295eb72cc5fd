package leader

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Lined returns the executions that are in line for resources: they use resources, and wait for their
// first members. It returns up to limit of them, by id, after the given one. [Waiting] leaves them
// out, so that they delay no other execution.
func Lined(s *txn.State, after orrery.ExecutionID, limit int) []JobExecution {
	return indexed(s, records.InLine.Prefix, uint64(after), limit)
}
