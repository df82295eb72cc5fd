package script

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Values returns pairs as a map, nil for none.
func Values(pairs []scenario.Pair) map[string]string {
	return mapOf(pairs, func(p scenario.Pair) (string, string) { return p.Name, p.Value })
}

// Amounts is like Values, for amounts of resources.
func Amounts(pairs []scenario.Pair) map[string]int64 {
	return mapOf(pairs, func(p scenario.Pair) (string, int64) {
		n, _ := orrery.ParseAmount(p.Value) // the parser has accepted it
		return p.Name, n
	})
}

// Results returns the results that an attempt of j writes, nil for none. Each value names the attempt: rows@17.0.1.
func Results(j scenario.Job, a orrery.AttemptID) map[string]string {
	return mapOf(j.Results, func(name string) (string, string) {
		return name, fmt.Sprintf("%s@%d.%d.%d", name, a.Execution, a.Slot, a.N)
	})
}

// mapOf returns a map with an entry for each element, or nil if there are none.
func mapOf[T, V any](all []T, entry func(T) (string, V)) map[string]V {
	if len(all) == 0 {
		return nil
	}
	m := make(map[string]V, len(all))
	for _, one := range all {
		name, value := entry(one)
		m[name] = value
	}
	return m
}

func paramsOf(params []scenario.Param) orrery.Params {
	return mapOf(params, func(p scenario.Param) (string, orrery.Param) {
		if p.Default == "" {
			return p.Name, orrery.Param{From: p.From}
		}
		return p.Name, orrery.Param{From: p.From, Default: &p.Default}
	})
}

func triggersOf(j scenario.Job) (all []orrery.Trigger) {
	if j.Watches != "" {
		all = append(all, orrery.Trigger{Kind: orrery.TriggerFile, Options: map[string]string{orrery.TriggerFile: j.Watches, "settle": scenario.Settle.String()}})
	}
	if j.Listens != "" {
		all = append(all, orrery.Trigger{Kind: orrery.ExecutorKafka, Options: map[string]string{"brokerAddress": "broker.test:9092", "topic": j.Listens}})
	}
	return all
}

func givenOf(s scenario.Step) *orrerypb.Values {
	return wire.FromGiven(orrery.Given{Values: Values(s.Values)})
}

// run returns the request for a manual run or a booking.
func run(s scenario.Step, start time.Time) *orrerypb.Request {
	switch {
	case s.Key != "" || s.Due > 0:
		book := &orrerypb.BookRequest{Name: s.Job, Key: s.Key, AtNs: wire.Nanos(timeOf(s.Due, start)), Values: givenOf(s)}
		return &orrerypb.Request{Body: &orrerypb.Request_Book{Book: book}}
	case s.Date != "" || len(s.Values) > 0:
		return &orrerypb.Request{Body: &orrerypb.Request_RunForDate{RunForDate: &orrerypb.RunRequest{Name: s.Job, Date: dateOf(s.Date), Values: givenOf(s)}}}
	}
	return &orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: s.Job}}}
}

func pingOf(s scenario.Step) *orrerypb.PingRequest {
	p := &orrerypb.PingRequest{Name: s.Job, RunId: s.Key, From: "outside", Signal: &orrerypb.PingRequest_ExitCode{ExitCode: uint32(s.Exit)}}
	if s.Start {
		p.Signal = &orrerypb.PingRequest_Start{Start: true}
	} else if s.Log {
		p.Signal = &orrerypb.PingRequest_Log{Log: true}
	}
	return p
}

// Lookup returns the read that finds the backfill or execution that a step is about, or nil if it needs none. [Found] continues
// with its response.
func Lookup(s scenario.Step) *orrerypb.Request {
	const latest = 20 // executions, among which is a closed one unless the job is stuck
	switch s.Verb {
	case scenario.StepCancelBackfill:
		return &orrerypb.Request{Body: &orrerypb.Request_ListBackfills{ListBackfills: &orrerypb.ListBackfillsRequest{Job: s.Job, Consistent: true}}}
	case scenario.StepRepair:
		return &orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Job: s.Job, Limit: latest, Consistent: true}}}
	}
	return nil
}

// Found returns the request of a step for the response to its [Lookup], or nil if that found nothing.
func Found(s scenario.Step, r *orrerypb.Response) *orrerypb.Request {
	if all := r.GetBackfills(); len(all) > 0 && all[0].GetOpen() > 0 {
		return &orrerypb.Request{Body: &orrerypb.Request_CancelBackfill{CancelBackfill: &orrerypb.CancelBackfill{Id: all[0].GetId(), Running: s.Running}}}
	}
	i := slices.IndexFunc(r.GetExecutions(), func(x *orrerypb.ExecutionRecord) bool {
		return orrery.State(x.GetState()) == orrery.StateClosed && orrery.Outcome(x.GetOutcome()) != orrery.OutcomeSkipped
	})
	if i < 0 {
		return nil
	}
	return &orrerypb.Request{Body: &orrerypb.Request_Repair{Repair: &orrerypb.Repair{Execution: r.GetExecutions()[i].GetId(), Done: s.Done, Results: Values(s.Values)}}}
}
