package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// Remote workers are many, far away and not trusted. Only the servers' word that one is not connected is a problem.
// What a worker says about itself is at most a warning, in our words.

const (
	// How long a status waits for all workers together: a round trip to another continent.
	complaintsWait = 300 * time.Millisecond

	complaintsLast = 10 * time.Minute // older answers are not shown
	fewWorkers     = 10               // so many are asked for each status, while they answer in time
)

// troubles are what the health of a remote worker can say. Each warning takes a list of names.
var troubles = []struct {
	has     func(api.Health) bool
	warning string
}{
	{cannotWrite, "remote workers that cannot write to their disk: %s; their logs have the cause"},
	{cannotStart, "remote workers that cannot start jobs: %s; their logs have the cause"},
	{func(h api.Health) bool { return h.ClockAhead != 0 }, "remote workers whose clock is wrong: %s; synchronize it"},
	{func(h api.Health) bool { return h.Memory != nil }, "remote workers that are near their memory limit: %s; raise it"},
	{
		func(h api.Health) bool { return h.LinkAtRisk },
		"remote workers that may be unable to reconnect: %s; run orrery health on them to see the cause",
	},
	{
		func(h api.Health) bool { return h.Unsent != nil && time.Duration(h.Unsent.Waited) >= outputPatience },
		"remote workers whose output waits to be archived: %s; their logs have the cause",
	},
	{
		func(h api.Health) bool { return h.Unsent != nil && h.Unsent.Dropped > 0 },
		"remote workers that have dropped output before it was archived: %s; " +
			"raise their spool-max-bytes or spool-max-age",
	},
	{
		func(h api.Health) bool { return h.PodsError != "" },
		"remote workers that cannot list their pods: %s; their logs have the cause; " + cureForPodAccess,
	},
	{
		func(h api.Health) bool { return h.EngineError != "" },
		"remote workers that cannot reach their container engine: %s; " + cureForEngine,
	},
}

// complaint is a trouble that a worker has reported.
type complaint struct {
	admission uint64
	trouble   int // index in troubles
	at        time.Time
}

// askWorkers asks the connected remote workers for their health. It is a scan of [sharedScan].
func (r *Reporter) askWorkers(ctx context.Context) (all []complaint, reuse bool, err error) {
	workers := slices.DeleteFunc(slices.Clone(r.member.Members()), func(m api.Member) bool {
		return m.Remote == nil || m.Status != api.MemberAlive
	})
	found, began := make([][]complaint, len(workers)), time.Now()
	gateway.InParallel(workers, func(i int, m api.Member) error {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		health, _ := r.livenessOf(ctx, m.Name) // its link shows whether it is alive
		for k, trouble := range troubles {
			if trouble.has(health) {
				found[i] = append(found[i], complaint{m.Remote.Admission, k, began})
			}
		}
		return nil
	})
	return slices.Concat(found...), len(workers) > fewWorkers ||
		(len(workers) > 0 && time.Since(began) > complaintsWait), nil
}

// addWorkers adds the remote workers among some members, in a few sentences however many they are.
func addWorkers(s *api.Status, members []api.Member, complaints []complaint, withPods map[string]bool) {
	var drained []string
	connected := map[uint64]string{} // by admission
	for _, m := range members {
		if m.Remote == nil || m.Status == api.MemberLeft {
			continue
		}
		switch {
		case m.Remote.Expected:
			s.Away = append(s.Away, api.AwayWorker{Name: m.Name, Since: m.Remote.AwaySince})
		case m.Status == api.MemberFailed:
			s.Members++
			s.Failed = append(s.Failed, m.Name)
			reportAbsence(s, m, withPods[m.Name], time.Now())
		default:
			s.Members++
			connected[m.Remote.Admission] = m.Name
		}
		if m.Draining {
			drained = append(drained, m.Name)
		}
		reportCopy(s, m, time.Now())
	}
	warnOfCertificates(s, members, time.Now())
	warn := func(format string, names []string) {
		if len(names) > 0 {
			s.Warnings = append(s.Warnings, fmt.Sprintf(format, api.ListNames(names)))
		}
	}
	warn("remote workers that are drained and get no new work: %s; to undo, run orrery member drain --undo NAME",
		drained)
	names := make([][]string, len(troubles))
	for _, c := range complaints {
		if name, ok := connected[c.admission]; ok && time.Since(c.at) < complaintsLast {
			names[c.trouble] = append(names[c.trouble], name)
		}
	}
	for k, trouble := range troubles {
		warn(trouble.warning, names[k])
	}
}

// describeAbsent returns one sentence about several remote workers that are not connected.
func describeAbsent(names []string) string {
	return "remote workers " + api.ListNames(names) + " are not connected: check their agents, " +
		"whose logs have the cause, and their connect address; " +
		"orrery member list shows how long they have been away; " +
		"if one is gone for good, run orrery member delete NAME, " +
		"but see its entry in orrery problem list first"
}
