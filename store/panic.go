package store

import (
	"cmp"
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A panic in a command is a bug that every server hits at the same entry, and again at each start.
// So only that command fails: the entry is rolled back and applied again without it. The answer is
// Internal, and an event reports where it panicked.
//
// If a command covers many executions, only the executions on which it panics fail.
//
// A server that cannot apply its log still stops: see TooOld and apply.UnknownCommand.

// fault describes a panic while an entry was applied.
type fault struct {
	at     int // index of the command; len(commands) if the panic came while saving
	reason string
}

// execute executes the commands of an entry as one transaction.
func (s *State) execute(commands []*orrerypb.Command) ([]*orrerypb.Answer, []*orrerypb.Event) {
	answers := make([]*orrerypb.Answer, len(commands))
	tx := txn.New(&s.data, nil)
	if f := executeAll(tx, commands, answers, false); f != nil {
		return s.executeAround(commands, f)
	}
	return answers, tx.Events
}

// executeAll executes and saves commands. If one of them panics, the state is unchanged. With saveEach
// it saves after each command, which shows which command's records cannot be saved.
func executeAll(tx *txn.Tx, commands []*orrerypb.Command, answers []*orrerypb.Answer, saveEach bool) (f *fault) {
	tx.Scratch = &tx.State.Scratch
	defer tx.Scratch.Release()
	at := 0
	if tx.State.KV.CanRollBack() { // a bare state cannot be rolled back
		applied := tx.State.Applied
		defer func() {
			switch reason := recover().(type) {
			case nil:
			case TooOld, apply.UnknownCommand:
				panic(reason)
			default:
				tx.State.Applied = applied
				tx.RollBackCaches()
				f = &fault{at, fmt.Sprintf("%v, at %s", reason, panicLocation())}
			}
		}()
	}
	tx.State.KV.Update(func(t *kv.Tx) {
		tx.KV = t
		for at = range commands {
			answers[at] = applyOnce(tx, commands[at])
			if saveEach {
				tx.Flush()
			}
		}
		at = len(commands)
		tx.Flush()
	})
	tx.State.EndCounts.Settle()
	tx.State.JobIndex.Streaks.Settle(&tx.State.JobIndex)
	return nil
}

// part is a command of an entry, or one item of it: a single job or execution.
type part struct {
	of      int // index of the command
	command *orrerypb.Command
}

// executeAround reapplies an entry that was rolled back because of f, without the parts that panic.
// Each pass finds one more panic, so entries without a bug cost nothing extra.
func (s *State) executeAround(commands []*orrerypb.Command, f *fault) ([]*orrerypb.Answer, []*orrerypb.Event) {
	parts := make([]part, len(commands))
	for i, command := range commands {
		parts[i] = part{i, command}
	}
	answers := make([]*orrerypb.Answer, len(commands))
	var events, faults []*orrerypb.Event
	for saveEach := false; f != nil; {
		if f.at == len(parts) && !saveEach {
			saveEach = true
		} else {
			i := min(f.at, len(parts)-1)
			failed := parts[i]
			smaller := split(failed)
			if smaller == nil {
				answers[failed.of] = apply.Refuse(orrery.Internal, "the command hit a bug and had no effect: %s",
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
		if len(s.data.Faults) < faultsKept {
			s.data.Faults = append(s.data.Faults, fmt.Sprintf("a command of entry %d panicked: %s", e.Index, e.Reason))
		}
	}
	return answers, events
}

// faultsKept is how many panics CheckInvariants reports: the first ones.
const faultsKept = 10

// executeParts executes parts of commands, and answers those commands unless a part panics.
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

// split returns one command for each item of a leader's command, or nil if there is at most one.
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

// panicEvent returns the event for a command that panicked, with its job or execution.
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

// panicFrames is how many stack frames locate a panic.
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
