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
)

// command executes a command, at most once per request id.
func (c *transaction) command(command *orrerypb.Command) *orrerypb.Answer {
	c.at, c.author = command.AtNs, command.Author
	c.meta.LastAtNs = max(c.meta.LastAtNs, c.at)
	c.s.applied++
	repeatable := command.RequestId != "" && !c.s.knobs["forget-requests"]
	if repeatable {
		if answer := c.answered(command); answer != nil {
			return answer
		}
	}
	answer := c.run(c.s.asProposed(command))
	c.audit(command, answer)
	if repeatable {
		c.remember(command, answer)
	}
	return answer
}

// run executes a command by its kind.
func (c *transaction) run(command *orrerypb.Command) *orrerypb.Answer {
	if refused := c.checkRaised(command); refused != nil {
		return refused
	}
	if refused := c.authorize(command); refused != nil {
		return refused
	}
	if refused := c.checkRevision(command); refused != nil {
		return refused
	}
	var answer *orrerypb.Answer
	switch body := command.Body.(type) {
	case *orrerypb.Command_PutJob:
		answer = c.putJob(body.PutJob)
	case *orrerypb.Command_WriteJobs:
		answer = c.writeJobs(body.WriteJobs)
	case *orrerypb.Command_DeleteJob:
		answer = c.deleteJob(body.DeleteJob)
	case *orrerypb.Command_SetEnabled:
		answer = c.setEnabled(body.SetEnabled)
	case *orrerypb.Command_Fire:
		answer = c.fire(body.Fire)
	case *orrerypb.Command_Trigger:
		answer = c.trigger(body.Trigger, command.RequestId)
	case *orrerypb.Command_Assign:
		answer = c.assign(body.Assign)
	case *orrerypb.Command_Finish:
		answer = c.finish(body.Finish)
	case *orrerypb.Command_Lost:
		answer = c.lost(body.Lost)
	case *orrerypb.Command_Cancel:
		answer = c.cancel(body.Cancel)
	case *orrerypb.Command_Forget:
		answer = c.forget(body.Forget)
	case *orrerypb.Command_SetClusterConfig:
		answer = c.setClusterConfig(body.SetClusterConfig)
	case *orrerypb.Command_SetPaused:
		answer = c.setPaused(body.SetPaused)
	case *orrerypb.Command_RaiseVersion:
		answer = c.raiseVersion(body.RaiseVersion)
	case *orrerypb.Command_Drained:
		answer = c.drained(body.Drained)
	case *orrerypb.Command_ClearHistory:
		answer = c.clearHistory(body.ClearHistory)
	case *orrerypb.Command_PutSecret:
		answer = c.putSecret(body.PutSecret)
	case *orrerypb.Command_RemoveSecret:
		answer = c.removeSecret(body.RemoveSecret)
	case *orrerypb.Command_WriteNamed:
		answer = c.writeNamed(body.WriteNamed)
	case *orrerypb.Command_WriteToken:
		answer = c.writeToken(body.WriteToken)
	case *orrerypb.Command_Note:
		answer = c.note()
	case *orrerypb.Command_MoveDue:
		answer = c.moveDue(body.MoveDue)
	case *orrerypb.Command_SetClock:
		answer = c.setClock(body.SetClock)
	case *orrerypb.Command_Slow:
		answer = c.slow(body.Slow)
	case *orrerypb.Command_StartBackfill:
		answer = c.startBackfill(body.StartBackfill, command.RequestId)
	case *orrerypb.Command_CancelBackfill:
		answer = c.cancelBackfill(body.CancelBackfill)
	case *orrerypb.Command_Book:
		answer = c.book(body.Book)
	case *orrerypb.Command_CancelBooking:
		answer = c.cancelBooking(body.CancelBooking)
	case *orrerypb.Command_Repair:
		answer = c.repair(body.Repair, command.RequestId)
	case *orrerypb.Command_Ping:
		answer = c.ping(body.Ping)
	case *orrerypb.Command_MarkOrphan:
		answer = c.markOrphan(body.MarkOrphan)
	case *orrerypb.Command_RerunEarly:
		answer = c.rerunEarly(body.RerunEarly, command.RequestId)
	case *orrerypb.Command_CheckFinish:
		answer = c.checkFinish(body.CheckFinish)
	default:
		// The entry says which version of Apply it needs, and this server offers it.
		panic(unknownCommand)
	}
	if answer.Changed {
		answer.Index = c.s.index
		c.settleDropped(command)
	}
	return answer
}

// refuse answers a command that has no effect. Unless the code is Unavailable, the answer is
// stored for retries and so enters the state's hash: its text must not change once the command's
// version is released.
func refuse(code orrery.Code, format string, args ...any) *orrerypb.Answer {
	return &orrerypb.Answer{Code: string(code), Text: orrery.Errorf(code, format, args...).Text}
}

// outdated answers a command that was computed from an old state. It had no effect, and only
// matters to the leader's actors, which compute it again.
func outdated(format string, args ...any) *orrerypb.Answer {
	return refuse(orrery.Unavailable, format, args...)
}

// unchanged answers a late or duplicate command.
func unchanged() *orrerypb.Answer { return &orrerypb.Answer{} }

// changedJob answers a command that changed a job.
func changedJob(j *job) *orrerypb.Answer {
	return &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Changed: true}
}

// answered returns the earlier answer to a request, or nil if it is new. Answers below the
// floor may be forgotten, so the outcome is unknown.
func (c *transaction) answered(command *orrerypb.Command) *orrerypb.Answer {
	if record := load[orrerypb.RequestRecord](c.t, requestKey(command.RequestId)); record != nil {
		return record.Answer
	}
	if command.IssuedNs < c.meta.RequestFloorNs {
		return refuse(orrery.Unknown, "request %q was first sent so long ago that its answer may be forgotten; read what became of it", command.RequestId)
	}
	return nil
}

// remember stores the answer to a request for retries. Outdated commands are not stored: they
// are sent again with the same id.
func (c *transaction) remember(command *orrerypb.Command, answer *orrerypb.Answer) {
	if orrery.Code(answer.Code) == orrery.Unavailable {
		return
	}
	c.t.put(requestKey(command.RequestId), encode(&orrerypb.RequestRecord{
		RequestId: command.RequestId, Answer: answer, AtNs: command.AtNs, IssuedNs: command.IssuedNs, Index: c.s.index,
	}))
	c.t.put(askedKey(command.IssuedNs, command.RequestId), "")
	c.meta.Requests++
}

// names returns the names of the given jobs as the author may see them, sorted.
func (c *transaction) names(uids []uint64) []string {
	var names []string
	for _, uid := range uids {
		names = append(names, c.shownName(c.job(uid).Name))
	}
	slices.Sort(names)
	return names
}

// A panic in a command is a bug that every server hits at the same entry, and again at each
// start. So it only costs that command: the entry is rolled back and applied again without it.
// The answer is Internal, and an event reports where it panicked.
//
// If a command covers many executions, only those fail for which it panics.
//
// A server that cannot apply its log still stops: see TooOld and unknown.

// fault is a panic in an entry.
type fault struct {
	at     int // index of the command; len(commands) if the panic came while saving
	reason string
}

// execute executes the commands of an entry as one transaction.
func (s *State) execute(commands []*orrerypb.Command) ([]*orrerypb.Answer, []*orrerypb.Event) {
	answers := make([]*orrerypb.Answer, len(commands))
	c := newTransaction(s, nil)
	if f := c.execute(commands, answers, false); f != nil {
		return s.executeAround(commands, f)
	}
	return answers, c.events
}

// execute executes and saves commands. If one of them panics, the state is unchanged. careful
// saves after each command, which shows whose records cannot be saved.
func (c *transaction) execute(commands []*orrerypb.Command, answers []*orrerypb.Answer, careful bool) (f *fault) {
	at := 0
	if c.s.kv.bare == nil { // a bare state cannot be rolled back
		applied := c.s.applied
		defer func() {
			switch reason := recover().(type) {
			case nil:
			case TooOld, unknown:
				panic(reason)
			default:
				c.s.applied = applied
				c.undo()
				f = &fault{at, fmt.Sprintf("%v, at %s", reason, panicLocation())}
			}
		}()
	}
	c.s.kv.update(func(t *tx) {
		c.t = t
		for at = range commands {
			answers[at] = c.command(commands[at])
			if careful {
				c.flush()
			}
		}
		at = len(commands)
		c.flush()
	})
	c.s.ends.settle()
	c.s.jobIndex.streaks.settle(&c.s.jobIndex)
	return nil
}

// part is a command of an entry, or one item of it: a single job or execution.
type part struct {
	of      int // index of the command
	command *orrerypb.Command
}

// executeAround reapplies an entry that was rolled back because of f, without the parts that
// panic. Each pass finds one more panic, so only bugs pay for it.
func (s *State) executeAround(commands []*orrerypb.Command, f *fault) ([]*orrerypb.Answer, []*orrerypb.Event) {
	parts := make([]part, len(commands))
	for i, command := range commands {
		parts[i] = part{i, command}
	}
	answers := make([]*orrerypb.Answer, len(commands))
	var events, faults []*orrerypb.Event
	for careful := false; f != nil; {
		if f.at == len(parts) && !careful {
			careful = true
		} else {
			i := min(f.at, len(parts)-1)
			failed := parts[i]
			smaller := split(failed)
			if smaller == nil {
				answers[failed.of] = refuse(orrery.Internal, "the command hit a bug and had no effect: %s", f.reason)
				faults = append(faults, s.panicEvent(failed.command, f.reason))
			}
			parts = slices.Replace(parts, i, i+1, smaller...)
		}
		f = nil
		if len(parts) > 0 {
			f, events = s.executeParts(parts, answers, careful)
		}
	}
	for _, e := range faults {
		e.Nth = uint32(len(events))
		events = append(events, e)
		if len(s.faults) < faultsKept {
			s.faults = append(s.faults, fmt.Sprintf("a command of entry %d panicked: %s", e.Index, e.Reason))
		}
	}
	return answers, events
}

// faultsKept is how many panics CheckInvariants reports: the first ones.
const faultsKept = 10

// executeParts executes parts of commands, and answers those commands unless a part panics.
func (s *State) executeParts(parts []part, answers []*orrerypb.Answer, careful bool) (*fault, []*orrerypb.Event) {
	commands := make([]*orrerypb.Command, len(parts))
	for i, p := range parts {
		commands[i] = p.command
	}
	each, c := make([]*orrerypb.Answer, len(parts)), newTransaction(s, nil)
	if f := c.execute(commands, each, careful); f != nil {
		return f, nil
	}
	for i, p := range parts {
		if answers[p.of] == nil || each[i].Changed {
			answers[p.of] = each[i]
		}
	}
	return nil, c.events
}

// split returns one command for each item of a leader's command, or nil if there is at most one.
func split(whole part) (parts []part) {
	add := func() *orrerypb.Command {
		c := &orrerypb.Command{AtNs: whole.command.AtNs, IssuedNs: whole.command.IssuedNs, Author: whole.command.Author, Revision: whole.command.Revision}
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
		Kind: EventCommandPanicked, Index: s.index, AtNs: c.AtNs, Reason: fmt.Sprintf("%s: %s", kind, reason),
		Job: cmp.Or(c.GetPutJob().GetJob().GetName(), c.GetDeleteJob().GetName(), c.GetSetEnabled().GetName(),
			c.GetClearHistory().GetJob(), c.GetBook().GetRequest().GetName(), run.GetManual().GetJob(), run.GetBackfill().GetJob()),
		Uid: cmp.Or(first(c.GetFire().GetItems()).GetUid(), run.GetChain().GetChild(), c.GetCheckFinish().GetUid(), c.GetPing().GetBase().GetUid()),
		Execution: cmp.Or(c.GetCancel().GetExecution(), c.GetRepair().GetExecution(), c.GetSlow().GetExecution(), first(c.GetAssign().GetItems()).GetExecution(),
			first(c.GetFinish().GetItems()).GetAttempt().GetExecution(), first(c.GetLost().GetItems()).GetAttempt().GetExecution()),
	}
	s.kv.view(func(t *tx) {
		if x := loadExecution(t, e.Execution); x != nil {
			e.Job, e.Uid = x.JobName, x.Uid
		} else if j := loadJob(t, e.Uid); j != nil {
			e.Job = j.Name
		}
	})
	return e
}

func first[T any](items []*T) *T {
	if len(items) == 0 {
		return nil
	}
	return items[0]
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
