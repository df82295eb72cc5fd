package call

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// Executors returns the executors that the sandbox supports.
func Executors() map[string]task.Planner {
	return map[string]task.Planner{orrery.ExecutorHTTP: new(httpExecutor).plan}
}
