// Package logprobe names what a log has recorded, so that a scenario can expect it like any probe. The state needs no
// code for these probes:
//
//	log.KIND                an event, such as log.passed_over
//	log.KIND.DETAIL         with a reason, cause or outcome, or late, such as log.skipped.queue_full
//	log.command.NAME        a command that has changed the state, such as log.command.repair
//	log.command.NAME.CODE   one that was refused, such as log.command.repair.conflict
package logprobe

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const prefix = "log."

// Is reports whether a name has the form of such a probe.
func Is(name string) bool { return strings.HasPrefix(name, prefix) }

var bodies = new(orrerypb.Command).ProtoReflect().Descriptor().Oneofs().ByName("body")

// Add adds the probes of an applied entry to a set. entry is nil for an internal entry of the log.
func Add(set map[string]bool, entry *orrerypb.Entry, answers []*orrerypb.Answer, events []*orrerypb.Event) {
	for i, command := range entry.GetCommands() {
		body := command.ProtoReflect().WhichOneof(bodies)
		switch {
		case body == nil || i >= len(answers):
		case answers[i].GetCode() != "":
			set[prefix+"command."+string(body.Name())+"."+answers[i].GetCode()] = true
		case answers[i].GetChanged():
			set[prefix+"command."+string(body.Name())] = true
		}
	}
	for _, e := range events {
		set[prefix+e.GetKind()] = true
		for _, detail := range detailsOf(e) {
			set[prefix+e.GetKind()+"."+detail] = true
		}
	}
}

func detailsOf(e *orrerypb.Event) (all []string) {
	if e.GetReason() != "" {
		all = append(all, e.GetReason())
	}
	if e.GetCause() != 0 {
		all = append(all, execution.CauseKind(e.GetCause()).String())
	}
	if e.GetOutcome() != 0 {
		all = append(all, execution.Outcome(e.GetOutcome()).String())
	}
	if e.GetLate() {
		all = append(all, "late")
	}
	return all
}
