// Package pairs finds out what has happened to work in which state, so that a search can say what it has not tried.
// The states come from the table of package gate, and the events from the wire format and the scenario language. So one
// that is added there is listed here as unreached.
package pairs

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// Pair is an event that has met an open execution in a state, such as "edit timeout_ns" and "booking waits for approval".
type Pair struct{ State, Event string }

// States lists the states that an open execution can be in.
func States() (all []string) {
	for source := range gate.Sources {
		if source == gate.TestRun {
			continue
		}
		rules := gate.Of(source)
		all = append(all, stateOf(source, ""))
		for _, wait := range waits {
			if slices.Contains([]gate.Effect{gate.Waits, gate.Overlap, gate.Misfire, gate.Inherits}, wait.effect(rules)) {
				all = append(all, stateOf(source, wait.reason))
			}
		}
	}
	return append(all, stateOf(gate.Retry, gate.ForRetry))
}

var waits = []struct {
	reason gate.Wait
	effect func(gate.Rules) gate.Effect
}{
	{gate.ForPause, func(r gate.Rules) gate.Effect { return r.Pause }},
	{gate.ForSchedule, func(r gate.Rules) gate.Effect { return r.SchedulePaused }},
	{gate.ForEnabling, func(r gate.Rules) gate.Effect { return r.Disabled }},
	{gate.ForJobs, func(r gate.Rules) gate.Effect { return r.WaitFor }},
	{gate.ForApproval, func(r gate.Rules) gate.Effect { return r.Approval }},
	{gate.ForOverlap, func(r gate.Rules) gate.Effect { return r.Overlap }},
	{gate.ForResources, func(r gate.Rules) gate.Effect { return r.Resources }},
	{gate.ForScope, func(r gate.Rules) gate.Effect { return r.Scope }},
	{gate.ForMember, func(r gate.Rules) gate.Effect { return r.Member }},
}

func stateOf(source gate.Source, wait gate.Wait) string {
	if wait == "" {
		return gate.Of(source).Name + " runs"
	}
	return gate.Of(source).Name + " waits: " + string(wait)
}

// leftOut has the commands that no client of a scenario sends, and the keys that change nothing in a simulation.
var leftOut = []protoreflect.Name{
	"fire", "assign", "finish", "lost", "forget", "raise_version", "drained", "note", "move_due", "slow", "set_clock",
	"check_finish", "mark_orphan", "holds", "copy_history", "seal", "archived", "hold_for_test", "stuck", "count_calls",
	"resume", "learn", "record_told",

	"name", "display_name", "description", "owner", "owner_email", "labels", "executor", "executor_config", "processors",
	"legacy", "former_rules", "former_until",
}

var (
	commands = new(orrerypb.Command).ProtoReflect().Descriptor().Oneofs().ByName("body")
	keys     = new(orrerypb.Job).ProtoReflect().Descriptor().Fields()
)

// Events lists what can happen: the commands of clients, the edit of each key of a job, the faults, and a restore.
func Events() (all []string) {
	for prefix, fields := range map[string]protoreflect.FieldDescriptors{"command ": commands.Fields(), "edit ": keys} {
		for i := range fields.Len() {
			if name := fields.Get(i).Name(); !slices.Contains(leftOut, name) {
				all = append(all, prefix+string(name))
			}
		}
	}
	for _, verb := range scenario.FaultVerbs() {
		all = append(all, "fault "+string(verb))
	}
	slices.Sort(all)
	return append(all, restore)
}

const restore = "restore"

// Reached returns the pairs of a run, up to its first restore. It replays the log.
func Reached(h *promise.History) (map[Pair]bool, error) {
	state, err := store.Open()
	if err != nil {
		return nil, err
	}
	defer state.Close()
	r := replay{state: state, reached: map[Pair]bool{}}
	faults := h.Faults
	for _, c := range h.Until(0).Commits {
		for ; len(faults) > 0 && faults[0].From < c.At; faults = faults[1:] {
			r.meet("fault "+faults[0].Verb, "")
		}
		for _, command := range c.Entry.GetCommands() {
			r.meetCommand(command)
		}
		state.Apply(c.Index, c.Term, c.Entry)
	}
	if len(h.Breaks) > 0 {
		r.meet(restore, "")
	}
	return r.reached, nil
}

type replay struct {
	state   *store.State
	reached map[Pair]bool
}

func (r replay) meetCommand(command *orrerypb.Command) {
	body := command.ProtoReflect().WhichOneof(commands)
	if body == nil || command.GetRequestId() == "" || slices.Contains(leftOut, body.Name()) {
		return
	}
	r.meet("command "+string(body.Name()), r.jobOf(command.ProtoReflect().Get(body).Message()))
	edited := command.GetPutJob().GetJob()
	former, _ := r.state.InForce(edited.GetName())
	for i := 0; former != nil && i < keys.Len(); i++ {
		key := keys.Get(i)
		if !former.Record.GetJob().ProtoReflect().Get(key).Equal(edited.ProtoReflect().Get(key)) {
			r.meet("edit "+string(key.Name()), edited.GetName())
		}
	}
}

// jobOf returns the job that the body of a command is about, or "" if it is about all or does not say.
func (r replay) jobOf(body protoreflect.Message) string {
	switch b := body.Interface().(type) {
	case *orrerypb.PutJob:
		return b.GetJob().GetName()
	case *orrerypb.Trigger:
		return b.GetManual().GetJob()
	case interface{ GetJob() string }:
		return b.GetJob()
	case interface{ GetExecution() uint64 }:
		get := &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: b.GetExecution()}}
		for _, x := range r.state.Answer(&orrerypb.Request{Body: get}).GetExecutions() {
			return x.GetJobName()
		}
	}
	return ""
}

// meet notes an event for the open executions of a job, or of all jobs if that is "".
func (r replay) meet(event, job string) {
	open := &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Job: job, Open: true}}
	for _, x := range r.state.Answer(&orrerypb.Request{Body: open}).GetExecutions() {
		wait := r.waitOf(x)
		for _, source := range sourcesOf(x) {
			r.reached[Pair{stateOf(source, wait), event}] = true
		}
	}
}

// waitOf is [gate.WaitOf], with the definition's word on what a run lacks that is ready to start.
func (r replay) waitOf(x *orrerypb.ExecutionRecord) gate.Wait {
	wait := gate.WaitOf(x)
	switch def, _ := r.state.InForce(x.GetJobName()); {
	case wait != gate.ForMember || def == nil:
	case len(def.Job.Uses) > 0:
		return gate.ForResources
	case def.Job.Scope() != "":
		return gate.ForScope
	}
	return wait
}

// sourcesOf returns where an execution has come from. Its items and retries have sources of their own.
func sourcesOf(x *orrerypb.ExecutionRecord) []gate.Source {
	all := []gate.Source{gate.SourceOf(x)}
	if x.GetProgress() != nil {
		all = append(all, gate.Item)
	}
	isRetried := func(s *orrerypb.SlotRecord) bool { return s.GetN() > 1 }
	if gate.WaitOf(x) == gate.ForRetry || slices.ContainsFunc(x.GetSlots(), isRetried) {
		all = append(all, gate.Retry)
	}
	return all
}
