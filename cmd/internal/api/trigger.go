package api

import (
	"maps"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Trigger books runs of a job. It has exactly one of Call, File and the brokers.
type Trigger struct {
	Call     string  `json:"call,omitempty" doc:"key of the callers, as 'secret://NAME'"`
	File     string  `json:"file,omitempty" doc:"pattern of files, such as '/srv/in/*.csv'"`
	Settle   Scalar  `json:"settle,omitempty" doc:"with file: how long it must stay unchanged to count as complete"`
	MinSize  Scalar  `json:"min_size,omitempty" doc:"with file: size below which it is not complete"`
	Kafka    Options `json:"kafka,omitempty" doc:"the topic, and how to connect"`
	NATS     Options `json:"nats,omitempty" doc:"the subject of a JetStream stream, and how to connect"`
	RabbitMQ Options `json:"rabbitmq,omitempty" doc:"the queue, and how to connect"`
}

func (c *conversion) triggers(all []Trigger) (w []job.Trigger) {
	for _, t := range all {
		file := Options{option.TriggerFile: t.File, "settle": string(t.Settle), "min_size": string(t.MinSize)}
		var kinds []job.Trigger
		for kind, options := range map[string]Options{
			option.TriggerCall: {option.TriggerCall: t.Call}, option.TriggerFile: file,
			option.ExecutorKafka: t.Kafka, option.ExecutorNATS: t.NATS, option.ExecutorRabbitMQ: t.RabbitMQ,
		} {
			options = maps.Clone(options)
			maps.DeleteFunc(options, func(_, value string) bool { return value == "" })
			if len(options) > 0 {
				kinds = append(kinds, job.Trigger{Kind: kind, Options: options})
			}
		}
		if len(kinds) != 1 {
			c.fail(check.Fieldf(
				"triggers",
				"expected one of call, file, kafka, nats and rabbitmq in each entry; only file has settle and min_size",
			))
			continue
		}
		w = append(w, kinds[0])
	}
	return w
}

func fromTriggers(w []job.Trigger) (all []Trigger) {
	for _, t := range w {
		of := map[string]Options{t.Kind: t.Options}
		file := of[option.TriggerFile]
		all = append(all, Trigger{
			Call:     of[option.TriggerCall][option.TriggerCall],
			File:     file[option.TriggerFile],
			Settle:   Scalar(file["settle"]),
			MinSize:  Scalar(file["min_size"]),
			Kafka:    of[option.ExecutorKafka],
			NATS:     of[option.ExecutorNATS],
			RabbitMQ: of[option.ExecutorRabbitMQ],
		})
	}
	return all
}

// Accepted is the response to a job's call trigger. It has all that the caller may know.
type Accepted struct {
	Execution string `json:"execution" doc:"empty while the booking waits"`
}
