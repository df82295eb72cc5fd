//go:build !wasip1

package call

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Executors returns the executors of this package, by name.
func Executors() map[string]task.Planner {
	return map[string]task.Planner{
		option.ExecutorGRPC:     new(grpcExecutor).plan,
		option.ExecutorHTTP:     new(httpExecutor).plan,
		option.ExecutorKafka:    planKafka,
		option.ExecutorNATS:     planNATS,
		option.ExecutorRabbitMQ: planRabbitMQ,
	}
}
