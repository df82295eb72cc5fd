package script

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Values returns pairs as a map, nil for none.
func Values(pairs []scenario.Pair) map[string]string {
	return mapOf(pairs, func(p scenario.Pair) (string, string) { return p.Name, p.Value })
}

// Amounts is like Values, for amounts of resources.
func Amounts(pairs []scenario.Pair) map[string]int64 {
	return mapOf(pairs, func(p scenario.Pair) (string, int64) {
		n, _ := placement.ParseAmount(p.Value) // the parser has accepted it
		return p.Name, n
	})
}

// Results returns the results that an attempt of j writes, nil for none. Each value names the attempt: rows@17.0.1.
func Results(j scenario.Job, a execution.AttemptID) map[string]string {
	names := j.Results
	if j.Lists.Name != "" {
		names = append(slices.Clip(names), j.Lists.Name)
	}
	return mapOf(names, func(name string) (string, string) {
		if name == j.Lists.Name {
			return name, j.Lists.Text(uint64(a.Execution), a.Slot, a.N)
		}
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

func paramsOf(params []scenario.Param) job.Params {
	return mapOf(params, func(p scenario.Param) (string, job.Param) {
		if p.Default == "" {
			return p.Name, job.Param{From: p.From}
		}
		return p.Name, job.Param{From: p.From, Default: &p.Default}
	})
}

func triggersOf(j scenario.Job) (all []job.Trigger) {
	if j.Watches != "" {
		all = append(all, job.Trigger{
			Kind: option.TriggerFile,
			Options: map[string]string{
				option.TriggerFile: j.Watches,
				"settle":           cmp.Or(j.Settles, scenario.Settle).String(),
			},
		})
	}
	if j.Listens != "" {
		all = append(all, job.Trigger{
			Kind:    option.ExecutorKafka,
			Options: map[string]string{"brokerAddress": cmp.Or(j.Broker, promise.Broker), "topic": j.Listens},
		})
	}
	return all
}

func givenOf(s scenario.Step) *orrerypb.Values {
	return wire.FromGiven(job.Given{Values: Values(s.Values)})
}
