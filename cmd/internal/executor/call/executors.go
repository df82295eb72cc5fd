//go:build !wasip1

package call

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// Executors returns the executors of this package, by name.
func Executors() map[string]task.Planner {
	return map[string]task.Planner{
		orrery.ExecutorGRPC:     new(grpcExecutor).plan,
		orrery.ExecutorHTTP:     new(httpExecutor).plan,
		orrery.ExecutorKafka:    planKafka,
		orrery.ExecutorNATS:     planNATS,
		orrery.ExecutorRabbitMQ: planRabbitMQ,
	}
}
