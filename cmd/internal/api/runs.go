package api

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Param declares a parameter of a job.
type Param struct {
	Type    string  `json:"type,omitempty" enum:"text,number,boolean,date" doc:"type of the value"`
	Choices Words   `json:"choices,omitempty" doc:"the accepted values"`
	Default *Scalar `json:"default,omitempty" doc:"without it, a value is required; '\"\"' makes any type optional"`
	From    string  `json:"from,omitempty" doc:"path to the value in a call, a message or the results of a needed job, such as 'head_commit.id' or 'import.rows'; '.' is the whole body. Default: the name"`
	Secret  bool    `json:"secret,omitempty" doc:"encrypt the value, and mask it wherever it is shown"`
	About   string  `json:"about,omitempty" doc:"description, shown in forms"`
}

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

// Scalar is a string that may also be written as a number or a boolean. It keeps its spelling.
type Scalar string

func (s *Scalar) UnmarshalJSON(data []byte) error {
	switch data[0] {
	case '[', '{':
		return orrery.Invalidf("%s: expected a string, a number or a boolean", excerpt(data))
	case '"', 'n':
		return json.Unmarshal(data, (*string)(s))
	}
	*s = Scalar(data)
	return nil
}

func (s *Scalar) UnmarshalText(text []byte) error {
	*s = Scalar(text)
	return nil
}

// Amount is a whole number, or a size such as 2GB.
type Amount string

func (a *Amount) UnmarshalJSON(data []byte) error { return (*Scalar)(a).UnmarshalJSON(data) }

func (a Amount) MarshalJSON() ([]byte, error) {
	if n, err := strconv.ParseInt(string(a), 10, 64); err == nil {
		return json.Marshal(n)
	}
	return json.Marshal(string(a))
}

func (Amount) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{AnyOf: []*huma.Schema{{Type: huma.TypeInteger}, {Type: huma.TypeString}}}
}

// convertMap converts the values of a map, in the order of the keys. An empty map becomes nil.
func convertMap[From, To any](from map[string]From, convert func(key string, value From) To) (to map[string]To) {
	if len(from) == 0 {
		return nil
	}
	to = make(map[string]To, len(from))
	for _, key := range slices.Sorted(maps.Keys(from)) {
		to[key] = convert(key, from[key])
	}
	return to
}

func (c *conversion) param(name string, p Param) orrery.Param {
	w := orrery.Param{Choices: p.Choices, Default: (*string)(p.Default), From: p.From, Secret: p.Secret, About: p.About}
	if w.Type.UnmarshalText([]byte(p.Type)) != nil {
		c.fail(orrery.Invalidf("params.%s.type %q: expected text, number, boolean or date", name, p.Type))
	}
	return w
}

func fromParam(_ string, w orrery.Param) Param {
	return Param{Type: enumName(w.Type), Choices: w.Choices, Default: (*Scalar)(w.Default), From: w.From, Secret: w.Secret, About: w.About}
}

func (c *conversion) amount(field string, a Amount) int64 {
	n, err := orrery.ParseAmount(string(a))
	if err != nil {
		c.fail(orrery.Invalidf("%s %v", field, err))
		return 1 // valid, so that the error is reported once
	}
	return n
}

func (c *conversion) use(resource string, a Amount) int64 { return c.amount("uses."+resource, a) }

func fromAmount(resource string, n int64) Amount { return Amount(orrery.FormatAmount(resource, n)) }

func (c *conversion) triggers(all []Trigger) (w []orrery.Trigger) {
	for _, t := range all {
		file := Options{orrery.TriggerFile: t.File, "settle": string(t.Settle), "min_size": string(t.MinSize)}
		var kinds []orrery.Trigger
		for kind, options := range map[string]Options{
			orrery.TriggerCall: {orrery.TriggerCall: t.Call}, orrery.TriggerFile: file,
			orrery.ExecutorKafka: t.Kafka, orrery.ExecutorNATS: t.NATS, orrery.ExecutorRabbitMQ: t.RabbitMQ,
		} {
			options = maps.Clone(options)
			if maps.DeleteFunc(options, func(_, value string) bool { return value == "" }); len(options) > 0 {
				kinds = append(kinds, orrery.Trigger{Kind: kind, Options: options})
			}
		}
		if len(kinds) != 1 {
			c.fail(orrery.Invalidf("triggers: expected one of call, file, kafka, nats and rabbitmq in each entry; only file has settle and min_size"))
			continue
		}
		w = append(w, kinds[0])
	}
	return w
}

func fromTriggers(w []orrery.Trigger) (all []Trigger) {
	for _, t := range w {
		of := map[string]Options{t.Kind: t.Options}
		file := of[orrery.TriggerFile]
		all = append(all, Trigger{
			Call: of[orrery.TriggerCall][orrery.TriggerCall], File: file[orrery.TriggerFile], Settle: Scalar(file["settle"]), MinSize: Scalar(file["min_size"]),
			Kafka: of[orrery.ExecutorKafka], NATS: of[orrery.ExecutorNATS], RabbitMQ: of[orrery.ExecutorRabbitMQ],
		})
	}
	return all
}

// Value is the value of a parameter in a run.
type Value struct {
	Name      string `json:"name"`
	Text      string `json:"text" doc:"[redacted] if it is secret"`
	Secret    bool   `json:"secret,omitempty"`
	Source    string `json:"source" enum:"given,result,root,default" doc:"given for this run, a result of a needed job, a parameter of the chain's first run, or the default"`
	Job       string `json:"job,omitempty" doc:"of a result"`
	Execution string `json:"execution,omitempty" doc:"of a result"`
}

// FromValues converts values and masks the secret ones.
func FromValues(values []*orrerypb.Value) (all []Value) {
	for _, v := range values {
		value := Value{v.GetName(), v.GetValue(), v.GetSecret(), cmp.Or(v.GetSource(), string(orrery.SourceGiven)), v.GetJob(), FormatID(v.GetExecution())}
		if value.Secret {
			value.Text = orrery.Redacted
		}
		all = append(all, value)
	}
	return all
}

// Booking asks for one run of a job.
type Booking struct {
	Job       string    `json:"job"`
	Key       string    `json:"key"`
	At        time.Time `json:"at" doc:"when it is due; once it has ended, when it ended"`
	State     string    `json:"state" enum:"waiting,started,succeeded,failed,lost,cancelled,skipped"`
	Execution string    `json:"execution,omitempty" doc:"absent while it waits, or if it was cancelled"`
	Values    []Value   `json:"values,omitempty" doc:"only while it waits; afterwards its execution has them"`
	Source    string    `json:"source,omitempty" doc:"the call, file or topic; absent if a user booked it"`
	Member    string    `json:"member,omitempty" doc:"member that has the file"`
	By        string    `json:"by,omitempty" doc:"name of the API token"`
}

// Accepted is the response to a call: all that its caller may know.
type Accepted struct {
	Execution string `json:"execution" doc:"empty while the booking waits"`
}

// Usage says who holds a resource, and who waits for it.
type Usage struct {
	Capacity   int64   `json:"capacity"`
	Used       int64   `json:"used"`
	Holders    []Claim `json:"holders" nullable:"false" doc:"the first 100"`
	Waiting    []Claim `json:"waiting" nullable:"false" doc:"the first 100, in turn"`
	AllWaiting int     `json:"all_waiting"`
}

// Claim is what an execution holds of a resource, or needs.
type Claim struct {
	Job       string `json:"job"`
	Execution string `json:"execution"`
	Amount    int64  `json:"amount"`
}
