package call

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Executors returns the executors that the sandbox supports.
func Executors() map[string]task.Planner {
	return map[string]task.Planner{option.ExecutorHTTP: new(httpExecutor).plan}
}
