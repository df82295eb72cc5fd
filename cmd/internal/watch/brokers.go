//go:build !wasip1

package watch

import "github.com/orrery-scheduler/orrery/internal/option"

var brokers = map[string]broker{
	option.ExecutorKafka:    listenToKafka,
	option.ExecutorNATS:     listenToNATS,
	option.ExecutorRabbitMQ: listenToRabbitMQ,
}
