//go:build !wasip1

package watch

import "github.com/orrery-scheduler/orrery"

var brokers = map[string]broker{
	orrery.ExecutorKafka:    listenToKafka,
	orrery.ExecutorNATS:     listenToNATS,
	orrery.ExecutorRabbitMQ: listenToRabbitMQ,
}
