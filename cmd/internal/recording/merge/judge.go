package merge

import (
	"maps"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// unseen lists the promises that recordings do not show, with the reason.
var unseen = map[string]string{
	"acked-is-durable":  "what clients were told is not recorded",
	"jobs-linearizable": "what clients were told is not recorded",
	"nothing-forged":    "frames are not recorded",
	"clocks-do-no-harm": "how wrong the clocks were is not recorded",
	"timely":            "what slowed the machines and the network down is not recorded",
	"calm":              "when the last fault ended is not recorded",
	"bounded":           "the lengths of queues are not recorded",
	"notified":          "whether receivers got their notifications is not recorded",
}

// Judge judges the run. Verdicts that a recording cannot give have a note instead.
func (r *Run) Judge() *sim.Result {
	h, missing := r.History()
	result := &sim.Result{History: h, Virtual: r.end(), Steps: uint64(r.Steps), Messages: uint64(r.Steps), Faults: len(h.Faults), Probes: map[string]uint64{}}
	unknown := maps.Clone(unseen)
	if why := r.retagged(); why != "" {
		unknown["targets-respected"] = why
	}
	result.Verdicts, result.Kept = script.Judge(&scenario.Scenario{}, nil, h, unknown)
	for i := range result.Verdicts {
		if v := &result.Verdicts[i]; missing != "" && unknown[v.Promise] == "" {
			v.Notes = append(v.Notes, missing)
		}
	}
	return result
}

// retagged says why it is not known which members an execution had to choose from.
func (r *Run) retagged() string {
	for _, m := range r.Members() {
		if r.member(m.Name).retagged {
			return "the tags of " + m.Name + " changed while it was recorded"
		}
	}
	return ""
}
