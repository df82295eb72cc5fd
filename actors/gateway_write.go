package actors

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// maxTries is how often a write is recomputed because the job changed before it was
	// applied.
	maxTries = 8

	// firstRecomputeDelay is the pause before the second try, doubled for each further one, so that the
	// Scheduler gets its turn.
	firstRecomputeDelay = 5 * time.Millisecond
)

// pendingWrite is the progress of a write at the leader's Gateway.
type pendingWrite struct {
	term     uint64           // in which it is computed
	ref      uint64           // of the pending query
	settings uint64           // [settingsWrites.ended] when it began
	written  *orrerypb.Answer // the job is written and should now run; nil: not yet
	date     schedule.Date    // of that run
	list     *pendingList     // nil: it is a write of a single object
}

// beginWrite starts a write. It checks nothing that the state can check: the state must first look
// for a stored answer to the request id.
func (g *Gateway) beginWrite(r *clientRequest) {
	if g.queues.isDuplicate(r) {
		g.drop(r)
		return
	}
	if !g.queues.enter(r) {
		return
	}
	r.write = &pendingWrite{term: g.term, settings: g.settings.ended}
	if name, wanted := jobWanted(r.body); wanted {
		r.write.ref = g.newRef(r)
		g.env.Send(Address{Actor: StoreName}, ReadJob{
			ReplyTo: GatewayName,
			Ref:     r.write.ref,
			Name:    name,
			UUID:    r.body.GetPing().GetUuidHash(),
			Author:  r.body.GetAuthor(),
			Request: r.body.GetRequestId(),
		})
		return
	}
	switch b := r.body.GetBody().(type) {
	case *orrerypb.Request_WriteJobs:
		if names := namesIn(b.WriteJobs); len(names) > 0 {
			g.beginList(r, names)
			return
		}
	case *orrerypb.Request_StartBackfill:
		if n := len(b.StartBackfill.GetNames()); n == 0 || n > schedule.MaxFires {
			g.finish(r, refusalOf(check.Invalidf("backfill of %d jobs: expected 1 to %d", n, schedule.MaxFires)))
			return
		}
		g.beginList(r, b.StartBackfill.GetNames())
		return
	}
	command, err := g.commandOf(r.body)
	if err != nil {
		g.finish(r, refusalOf(err))
		return
	}
	g.propose(r, command, g.clock.Now())
}

func runCommand(job string, date schedule.Date) *orrerypb.Command_Trigger {
	return &orrerypb.Command_Trigger{Trigger: &orrerypb.Trigger{
		Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: job, Date: int32(date)}},
	}}
}

// jobWanted returns the job that a write is computed from.
func jobWanted(r *orrerypb.Request) (name string, wanted bool) {
	switch b := r.GetBody().(type) {
	case *orrerypb.Request_Run:
		return b.Run.GetName(), true
	case *orrerypb.Request_RunForDate:
		return b.RunForDate.GetName(), true
	case *orrerypb.Request_RunItems:
		return b.RunItems.GetName(), true
	case *orrerypb.Request_Backfill:
		return b.Backfill.GetName(), true
	case *orrerypb.Request_ClearHistory:
		return b.ClearHistory.GetName(), true
	case *orrerypb.Request_RerunEarly:
		return b.RerunEarly.GetName(), true
	case *orrerypb.Request_Book:
		return b.Book.GetName(), true
	case *orrerypb.Request_Ping:
		return b.Ping.GetName(), true
	case *orrerypb.Request_WriteNamed:
		return actor.ConfigOnly, true
	}
	return contended(r)
}

// writeFor returns the write that a query was for, or nil if it no longer waits.
func (g *Gateway) writeFor(ref uint64) *clientRequest {
	r := g.takeRef(ref)
	if r == nil || !r.write.awaits(ref) {
		return nil
	}
	if r.write.term != g.term {
		g.env.Emit(ProbeTermPassedReading)
		g.route(r)
		return nil
	}
	return r
}

// jobRead computes the command for a write of a job.
func (g *Gateway) jobRead(m JobRead) {
	r := g.writeFor(m.Ref)
	if r == nil {
		return
	}
	if r.write.list != nil {
		g.listRead(r, m)
		return
	}
	edit := g.edit(m, g.clock.Now())
	command := &orrerypb.Command{Revision: m.Catalog.Revision()}
	var err error
	switch b := r.body.GetBody().(type) {
	case *orrerypb.Request_PutJob:
		command.Body, err = edit.put(b.PutJob)
		if b.PutJob.GetRunOnCreate() {
			r.write.date = wire.ToJob(b.PutJob.GetJob()).DateAt(m.Config, edit.at)
		}
	case *orrerypb.Request_Run:
		command.Body, err = edit.run(&orrerypb.RunRequest{Name: b.Run.GetName()})
	case *orrerypb.Request_RunForDate:
		command.Body, err = edit.run(b.RunForDate)
	case *orrerypb.Request_RunItems:
		command.Body, err = edit.run(b.RunItems)
		command.GetTrigger().GetManual().Items = b.RunItems.GetItems()
		err = cmp.Or(checkChosen(b.RunItems.GetItems()), err)
	case *orrerypb.Request_DeleteJob:
		command.Body = edit.delete(b.DeleteJob)
	case *orrerypb.Request_RenameJob:
		command.Body, err = edit.rename(b.RenameJob)
	case *orrerypb.Request_Toggle:
		command.Body, err = edit.toggle(b.Toggle)
	case *orrerypb.Request_Backfill:
		command.Body, err = edit.backfill(b.Backfill)
	case *orrerypb.Request_RerunEarly:
		command.Body, err = edit.rerunEarly(b.RerunEarly)
	case *orrerypb.Request_Book:
		command.Body, err = edit.book(r.body, g.env)
	case *orrerypb.Request_Ping:
		command.Body, err = edit.ping(b.Ping)
	case *orrerypb.Request_WriteNamed:
		command.Body, err = writeNamed(b.WriteNamed, m.Config)
	case *orrerypb.Request_ClearHistory:
		command.Body = edit.clear(b.ClearHistory)
	}
	if err != nil {
		g.refuse(r, m, err)
		return
	}
	if g.waitsForSettings(r) {
		return
	}
	if command.GetTrigger().GetManual() != nil && g.edits.changeDate(edit) {
		r.refusal = refusal(check.Unavailable, "job %q is being edited", edit.Job.Name)
		g.retryAfter(r, retryRefusedAfter)
		return
	}
	if settlesDues(command) {
		g.env.Emit(ProbeEditSettled)
	}
	g.propose(r, command, edit.at)
}

// refuse rejects a write because of the job that was read. If the same request has succeeded before,
// it returns that answer instead: the job may have changed since.
func (g *Gateway) refuse(r *clientRequest, m JobRead, err error) {
	if m.Done != nil {
		g.decided(r, &orrerypb.Response{Answer: m.Done})
		return
	}
	g.finish(r, refusalOf(err))
}

// settlesDues reports whether a write also decides due times.
func settlesDues(c *orrerypb.Command) bool {
	return c.GetPutJob().GetSettle().GetDueNs() != 0 ||
		c.GetDeleteJob().GetSettle().GetDueNs() != 0 ||
		c.GetSetEnabled().GetSettle().GetDueNs() != 0
}

// propose submits a command with the leader's stamp and the client's request id.
func (g *Gateway) propose(r *clientRequest, command *orrerypb.Command, at time.Time) {
	command.RequestId = r.body.GetRequestId()
	command.AtNs = wire.Nanos(at)
	command.IssuedNs = g.issued(r, at)
	command.Author = r.body.GetAuthor()
	if r.write.written != nil {
		command.RequestId += "/run"
	}
	r.proposed = true
	ref := g.newRef(r)
	g.edits.add(ref, command)
	if command.GetSetClusterConfig() != nil {
		g.settings.pending = append(g.settings.pending, ref)
	}
	g.env.Send(Address{Actor: ProposerName}, Propose{
		ReplyTo: GatewayName, Ref: ref, Term: r.write.term, Command: command,
	})
}

// issued returns when the client first sent a request or, if it did not say, when the request
// reached its first gateway, which reports that as an age.
func (g *Gateway) issued(r *clientRequest, at time.Time) int64 {
	if r.body.GetIssuedNs() != 0 {
		return r.body.GetIssuedNs()
	}
	return wire.Nanos(at.Add(r.since.Sub(actor.UptimeOf(g.env))))
}

func (g *Gateway) proposed(m Proposed) {
	delete(g.edits, m.Ref)
	g.settings.end(m.Ref)
	r := g.takeRef(m.Ref)
	if r == nil {
		return
	}
	r.proposed = false
	switch m.Fate {
	case FateApplied:
		g.applied(r, m.Answer, m.Job)
	case FateRefused:
		g.retryWrite(r, "the leader did not take it")
	case FateUnknown:
		r.maybeApplied = true
		g.retryWrite(r, "the leader lost its lead while it was decided")
	}
}

// retryWrite routes a write again: immediately if there is another leader, or after a delay if this
// one may still accept it.
func (g *Gateway) retryWrite(r *clientRequest, why string) {
	r.refusal = refusal(check.Unavailable, "%s", why)
	if g.term != r.write.term {
		g.route(r)
		return
	}
	g.retryAfter(r, retryRefusedAfter)
}

// applied handles the answer to an applied command. The client also receives the resulting job, so
// it need not read it.
func (g *Gateway) applied(r *clientRequest, answer *orrerypb.Answer, job *orrerypb.JobView) {
	g.emitAnswerProbes(r, answer)
	done := &orrerypb.Response{Answer: answer}
	if job != nil {
		done.Jobs = []*orrerypb.JobView{job}
	}
	put, isPut := r.body.GetBody().(*orrerypb.Request_PutJob)
	switch {
	case answer.GetWritesPaused(), answer.GetNoRoom():
		g.refusedByPause(r, answer)
	case check.Code(answer.GetCode()) == check.Unavailable:
		g.recompute(r, answer)
	case r.write.written != nil:
		done.Answer = withExecution(r.write.written, answer)
		g.decided(r, done)
	case isPut && put.PutJob.GetRunOnCreate() && answer.GetChanged() && answer.GetVersion() == 1:
		r.write.written = answer
		r.maybeApplied = true // from here on it is partly done
		g.propose(r, &orrerypb.Command{Body: runCommand(put.PutJob.GetJob().GetName(), r.write.date)}, g.clock.Now())
	default:
		g.decided(r, done)
	}
}

// decided answers a write and the copies of the same request.
func (g *Gateway) decided(r *clientRequest, response *orrerypb.Response) {
	for _, same := range g.queues.copies(r) {
		g.finish(same, response)
	}
	g.finish(r, response)
}

// emitAnswerProbes emits probes for rare answers of the state.
func (g *Gateway) emitAnswerProbes(r *clientRequest, answer *orrerypb.Answer) {
	switch check.Code(answer.GetCode()) {
	case check.Unavailable:
		g.env.Emit(ProbeWriteThwarted)
	case check.Conflict:
		g.env.Emit(ProbeWriteRefused)
	}
}

// recompute recomputes a write whose job changed in the meantime. After too many tries the
// answer is Unavailable, not Conflict, which would be final: another copy of the request may
// still succeed.
func (g *Gateway) recompute(r *clientRequest, answer *orrerypb.Answer) {
	r.tries++
	if r.tries == maxTries {
		g.finish(r, &orrerypb.Response{Answer: answer})
		return
	}
	r.refusal = answer
	g.retryAfter(r, firstRecomputeDelay<<r.tries)
}

// withExecution returns the answer to a write that also ran the job.
func withExecution(written, run *orrerypb.Answer) *orrerypb.Answer {
	return &orrerypb.Answer{
		Uid: written.GetUid(), Version: written.GetVersion(), Changed: true, Index: written.GetIndex(),
		Execution: run.GetExecution(),
	}
}

// refusalOf returns the answer to an invalid request.
func refusalOf(err error) *orrerypb.Response {
	return &orrerypb.Response{Answer: refusal(check.CodeOf(err), "%s", err)}
}

// commandOf returns the command for a write that is computed from nothing in the state.
func (g *Gateway) commandOf(request *orrerypb.Request) (command *orrerypb.Command, err error) {
	command = &orrerypb.Command{}
	switch b := request.GetBody().(type) {
	case *orrerypb.Request_Cancel:
		command.Body = &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{
			Execution: b.Cancel.GetExecution(), Reason: string(execution.ReasonUser),
		}}
	case *orrerypb.Request_Pause:
		command.Body = setPaused(b.Pause.GetPaused(), b.Pause.GetWrites())
	case *orrerypb.Request_Config:
		command.Body = &orrerypb.Command_SetClusterConfig{SetClusterConfig: b.Config}
		err = checkConfig(wire.ToConfig(b.Config.GetConfig()))
	case *orrerypb.Request_PutSecret:
		command.Body = &orrerypb.Command_PutSecret{PutSecret: b.PutSecret}
		err = checkSecret(b.PutSecret)
	case *orrerypb.Request_RemoveSecret:
		command.Body = &orrerypb.Command_RemoveSecret{RemoveSecret: b.RemoveSecret}
	case *orrerypb.Request_WriteJobs: // without jobs, only to remember its memo
		command.Body = &orrerypb.Command_WriteJobs{WriteJobs: &orrerypb.WriteJobs{Memo: b.WriteJobs.GetMemo()}}
	case *orrerypb.Request_CancelBooking:
		command.Body = &orrerypb.Command_CancelBooking{CancelBooking: b.CancelBooking}
	case *orrerypb.Request_SettleHeld:
		command.Body = &orrerypb.Command_SettleHeld{SettleHeld: b.SettleHeld}
	case *orrerypb.Request_Repair:
		command.Body = &orrerypb.Command_Repair{Repair: b.Repair}
		err = job.CheckResults(b.Repair.GetResults())
	case *orrerypb.Request_RepairItems:
		repair := b.RepairItems
		command.Body = &orrerypb.Command_Repair{Repair: repair}
		err = cmp.Or(
			checkChosen(repair.GetItems()), job.CheckResults(repair.GetResults()),
		)
	case *orrerypb.Request_CancelItems:
		command.Body = &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{
			Execution: b.CancelItems.GetExecution(),
			Reason:    string(execution.ReasonUser),
			Items:     b.CancelItems.GetItems(),
		}}
		err = checkChosen(b.CancelItems.GetItems())
	case *orrerypb.Request_Approve:
		command.Body = &orrerypb.Command_Approve{Approve: b.Approve}
	case *orrerypb.Request_Detach:
		command.Body = &orrerypb.Command_Detach{Detach: b.Detach}
	case *orrerypb.Request_SetArchive:
		command.Body = &orrerypb.Command_SetArchive{SetArchive: b.SetArchive}
	case *orrerypb.Request_RecordTold:
		command.Body = &orrerypb.Command_RecordTold{RecordTold: b.RecordTold}
	case *orrerypb.Request_Learn:
		command.Body = &orrerypb.Command_Learn{Learn: b.Learn}
	case *orrerypb.Request_FlushArchive:
		command.Body = &orrerypb.Command_FlushArchive{FlushArchive: b.FlushArchive}
	case *orrerypb.Request_Release:
		command.Body = &orrerypb.Command_Release{Release: b.Release}
	case *orrerypb.Request_HoldForTest:
		command.Body = &orrerypb.Command_HoldForTest{HoldForTest: b.HoldForTest}
	case *orrerypb.Request_Acknowledge:
		command.Body = &orrerypb.Command_Acknowledge{Acknowledge: b.Acknowledge}
	case *orrerypb.Request_Dismiss:
		command.Body = &orrerypb.Command_Dismiss{Dismiss: b.Dismiss}
	case *orrerypb.Request_Stuck:
		command.Body = &orrerypb.Command_Stuck{Stuck: b.Stuck}
	case *orrerypb.Request_CountCalls:
		command.Body = &orrerypb.Command_CountCalls{CountCalls: b.CountCalls}
	case *orrerypb.Request_AcknowledgeProblem:
		command.Body = &orrerypb.Command_AcknowledgeProblem{AcknowledgeProblem: b.AcknowledgeProblem}
	case *orrerypb.Request_CancelBackfill:
		command.Body = &orrerypb.Command_CancelBackfill{CancelBackfill: b.CancelBackfill}
	case *orrerypb.Request_WriteToken:
		command.Body = &orrerypb.Command_WriteToken{WriteToken: b.WriteToken}
	case *orrerypb.Request_WriteWorker:
		command.Body = g.writeWorker(b.WriteWorker)
	case *orrerypb.Request_Note:
		command.Body = &orrerypb.Command_Note{Note: b.Note}
	}
	return command, err
}

// checkChosen rejects a request for single items that names none: its command would act on all.
func checkChosen(items []string) error {
	if len(items) == 0 {
		return check.Invalidf("items: missing: expected at least one item or member")
	}
	return nil
}

// writeWorker adds to an admission what the state cannot know: whether another kind of member has the name.
func (g *Gateway) writeWorker(w *orrerypb.WriteWorker) *orrerypb.Command_WriteWorker {
	w = proto.CloneOf(w)
	if admit := w.GetAdmit(); admit != nil {
		same := func(name string) bool { return strings.EqualFold(name, admit.Name) }
		admit.NameTaken = slices.ContainsFunc(slices.Collect(maps.Keys(g.names)), same) ||
			slices.ContainsFunc(g.log.Servers(), same)
	}
	return &orrerypb.Command_WriteWorker{WriteWorker: w}
}

// setPaused returns the command for a PauseRequest, whose field writes selects one of two pauses:
//
//	writes  paused
//	false   true    no due time fires; the misfire policy decides about them afterwards
//	false   false   scheduling resumes
//	true    true    put_job is refused with code unavailable, [store.WritesPausedText] and the flag
//	                writes_paused; due times, runs, toggles and deletes continue
//	true    false   put_job is accepted again
//
// A StatusRequest returns both, as paused and writes_paused.
func setPaused(paused, writes bool) *orrerypb.Command_SetPaused {
	return &orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{Paused: paused, Writes: writes}}
}

// refusedByPause answers a write during a pause of writes. The state does not store that
// answer, as the same request may be executed later. So it is only given once no other copy of
// the request can still arrive.
func (g *Gateway) refusedByPause(r *clientRequest, answer *orrerypb.Answer) {
	if r.forwards > 0 {
		r.refusal = answer
		g.retryAfter(r, retryRefusedAfter)
		return
	}
	g.decided(r, &orrerypb.Response{Answer: answer})
}
