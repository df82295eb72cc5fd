package call

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// Executors is what the sandbox's supervisor has.
func Executors() map[string]task.Planner {
	return map[string]task.Planner{orrery.ExecutorHTTP: newHTTPExecutor().plan}
}
