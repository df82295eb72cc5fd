package store

import (
	"cmp"
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A panic in a command is a bug that every server would hit at the same entry, and again after each restart. To keep
// the cluster alive, only the command fails: the entry is rolled back and applied again without the command. Its answer
// is Internal, and an event reports where it panicked. If the command is a batch for many jobs or executions, only the
// items that panic fail.
//
// A server that is too old for its log still stops; see [TooOld] and [apply.UnknownCommand].

// fault describes a panic that was recovered while an entry was applied.
type fault struct {
	at     int    // index of the command; len(commands) if the panic came while saving
	reason string // the panic's value and source location
}

// part is a whole command of an entry, or a command for a single item that was split off a batch.
type part struct {
	of      int // the index of the original command in the entry
	command *orrerypb.Command
}

// executeWithoutFaults executes an entry again after the fault f has rolled it back. Each pass splits or removes the
// part that panicked, until a pass succeeds. This is slow, but costs nothing for entries that do not panic.
func (s *State) executeWithoutFaults(commands []*orrerypb.Command, f *fault) ([]*orrerypb.Answer, []*orrerypb.Event) {
	parts := make([]part, len(commands))
	for i, command := range commands {
		parts[i] = part{i, command}
	}
	answers := make([]*orrerypb.Answer, len(commands))
	var events, faults []*orrerypb.Event
	for saveEach := false; f != nil; {
		if f.at == len(parts) && !saveEach {
			saveEach = true // the final write panicked, so the next pass must find the command to blame
		} else {
			i := min(f.at, len(parts)-1)
			failed := parts[i]
			smaller := split(failed)
			if smaller == nil {
				answers[failed.of] = apply.Refuse(check.Internal, "the command hit a bug and had no effect: %s",
					f.reason)
				faults = append(faults, s.panicEvent(failed.command, f.reason))
			}
			parts = slices.Replace(parts, i, i+1, smaller...)
		}
		f = nil
		if len(parts) > 0 {
			f, events = s.executeParts(parts, answers, saveEach)
		}
	}
	for _, e := range faults {
		e.Nth = uint32(len(events))
		events = append(events, e)
		if len(s.data.Panics) < faultsKept {
			s.data.Panics = append(s.data.Panics, fmt.Sprintf("a command of entry %d panicked: %s", e.Index, e.Reason))
		}
	}
	return answers, events
}

// faultsKept is the number of panics that a state remembers for [State.CheckInvariants]. Later panics are only reported
// as events.
const faultsKept = 10

// executeParts executes parts as one transaction, and returns either a fault or the events. On success it fills in
// answers, which is indexed by original command. Among the parts of one command, the answer of a part that changed the
// state wins.
func (s *State) executeParts(parts []part, answers []*orrerypb.Answer, saveEach bool) (*fault, []*orrerypb.Event) {
	commands := make([]*orrerypb.Command, len(parts))
	for i, p := range parts {
		commands[i] = p.command
	}
	each, tx := make([]*orrerypb.Answer, len(parts)), txn.New(&s.data, nil)
	if f := executeAll(tx, commands, each, saveEach); f != nil {
		return f, nil
	}
	for i, p := range parts {
		if answers[p.of] == nil || each[i].Changed {
			answers[p.of] = each[i]
		}
	}
	return nil, tx.Events
}

// split divides a batch (Fire, Assign, Finish or Lost) into one command per item. It returns nil if the command is no
// batch, has fewer than two items, or has a request id.
func split(whole part) (parts []part) {
	add := func() *orrerypb.Command {
		c := &orrerypb.Command{
			AtNs:     whole.command.AtNs,
			IssuedNs: whole.command.IssuedNs,
			Author:   whole.command.Author,
			Revision: whole.command.Revision,
		}
		parts = append(parts, part{whole.of, c})
		return c
	}
	switch body := whole.command.Body.(type) {
	case *orrerypb.Command_Fire:
		for _, item := range body.Fire.Items {
			add().Body = &orrerypb.Command_Fire{Fire: &orrerypb.Fire{Items: []*orrerypb.FireItem{item}}}
		}
	case *orrerypb.Command_Assign:
		for _, item := range body.Assign.Items {
			add().Body = &orrerypb.Command_Assign{Assign: &orrerypb.Assign{Items: []*orrerypb.AssignItem{item}}}
		}
	case *orrerypb.Command_Finish:
		for _, item := range body.Finish.Items {
			add().Body = &orrerypb.Command_Finish{Finish: &orrerypb.Finish{Items: []*orrerypb.FinishItem{item}}}
		}
	case *orrerypb.Command_Lost:
		for _, item := range body.Lost.Items {
			add().Body = &orrerypb.Command_Lost{Lost: &orrerypb.Lost{Items: []*orrerypb.LostItem{item}}}
		}
	}
	if len(parts) < 2 || whole.command.RequestId != "" {
		return nil
	}
	return parts
}

// panicEvent returns the event that reports a panic in a command. The event names the command's job or execution where
// possible.
func (s *State) panicEvent(c *orrerypb.Command, reason string) *orrerypb.Event {
	body := c.ProtoReflect()
	kind := body.WhichOneof(body.Descriptor().Oneofs().ByName("body")).Name()
	run := c.GetTrigger()
	e := &orrerypb.Event{
		Kind: EventCommandPanicked, Index: s.data.Index, AtNs: c.AtNs, Reason: fmt.Sprintf("%s: %s", kind, reason),
		Job: cmp.Or(c.GetPutJob().GetJob().GetName(), c.GetDeleteJob().GetName(), c.GetSetEnabled().GetName(),
			c.GetClearHistory().GetJob(), c.GetRenameJob().GetJob(), c.GetBook().GetRequest().GetName(),
			run.GetManual().GetJob(), run.GetBackfill().GetJob()),
		Uid: cmp.Or(
			pick.First(c.GetFire().GetItems()).GetUid(),
			run.GetChain().GetChild(),
			c.GetCheckFinish().GetUid(),
			c.GetPing().GetBase().GetUid(),
		),
		Execution: cmp.Or(c.GetCancel().GetExecution(), c.GetRepair().GetExecution(),
			c.GetSlow().GetExecution(), pick.First(c.GetAssign().GetItems()).GetExecution(),
			pick.First(c.GetFinish().GetItems()).GetAttempt().GetExecution(),
			pick.First(c.GetLost().GetItems()).GetAttempt().GetExecution()),
	}
	s.data.KV.View(func(t *kv.Tx) {
		if x := load.Execution(t, e.Execution); x != nil {
			e.Job = x.JobName
			e.Uid = x.Uid
		} else if j := load.Job(t, e.Uid); j != nil {
			e.Job = j.Name
		}
	})
	return e
}

// panicFrames is the number of stack frames that [panicLocation] reports.
const panicFrames = 4

// panicLocation returns the source lines that led to the current panic, innermost first. Unlike a full
// stack trace, they are the same on all servers.
func panicLocation() string {
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	var lines []string
	for more := true; more && len(lines) < panicFrames; {
		var f runtime.Frame
		f, more = frames.Next()
		switch {
		case f.Function == "runtime.gopanic": // earlier frames belong to the recovery
			lines = nil
		case !strings.HasPrefix(f.Function, "runtime."):
			lines = append(lines, fmt.Sprintf("%s:%d", path.Base(f.File), f.Line))
		}
	}
	return strings.Join(lines, ", ")
}
