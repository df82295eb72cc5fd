package supervisor

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/work"
)

// exitForced replaces the exit code 0 of a process that Orrery has told to stop, since its work is not finished. The exit code
// of a pod is never replaced, so that it agrees with what Kubernetes shows.
const exitForced = 128 + 15

// noticedLate is how old an end must be before the clock of another machine dates it better than this one.
const noticedLate = 5 * time.Second

// exited handles the exit of a started process. If the process was terminated, the reason for the
// termination counts, regardless of its exit code, unless it turns out to have ended before.
func (s *Supervisor) exited(p *process, e task.Exit) {
	<-p.started
	resultsMissing := len(e.Results) == 0 && p.run.GetHandOver() != nil && task.NamesResults(p.run)
	if resultsMissing && p.out.ShowsFailedWrite() {
		e.BadResults = task.ResultsNotStored()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !p.begun && e.Err != nil && p.reason == "" {
		e.Refusal = task.MachineCause(e.Err)
	}
	if !p.begun && e.Code == 0 && e.Reason == "" {
		panic("supervisor: a task has succeeded without calling Begin") // after a crash, it would have run twice
	}
	refusal := cmp.Or(p.refusal, e.Refusal)
	switch {
	case s.finished: // the journal may be closed: the next supervisor finds the result
	case refusal != "" && (p.reason == "" || p.reason == execution.ReasonTimeout): // the disk may have used up the timeout
		s.refuse(p, refusal)
	case e.Unstarted && execution.IsLoss(cmp.Or(p.reason, e.Reason)):
		s.refuse(p, unstartedCause(p.failureLine(cmp.Or(p.reason, e.Reason), e)))
	case p.reason != "" && !e.ByItself && (e.At.IsZero() || e.At.After(p.stopped)):
		if p.remote == nil {
			e.Code = cmp.Or(e.Code, exitForced)
		}
		e.Refusal = ""
		s.end(p, p.reason, e)
	default:
		reason, own := ownEnd(e, p.out.Masks)
		s.end(p, reason, own)
	}
}

// ownEnd returns the reason and the exit that count for a task that Orrery has not ended.
func ownEnd(e task.Exit, masks task.Masks) (execution.Reason, task.Exit) {
	switch {
	case e.Reason != "":
		return e.Reason, e
	case !e.Succeeded():
		return execution.ReasonExit, e
	case e.BadResults != nil:
		return execution.ReasonResults, task.Exit{Message: masks.Apply(e.BadResults.Error()), Cost: e.Cost}
	}
	return execution.ReasonNone, e
}

// unstartedCause returns the refusal of a task that would have been lost for a reason, but has not started.
func unstartedCause(why string) string { return health.UnstartedPhrase + ": " + why }

// refuse ends an attempt that has had no effect because of a fault of this machine, such as "too many open files". The
// leader places the attempt again.
func (s *Supervisor) refuse(p *process, cause string) {
	s.end(p, execution.ReasonRefused, task.Exit{Code: task.ExitNotStarted, Refusal: cause})
}

// end handles any end of a process. The agent is informed once it is recorded.
func (s *Supervisor) end(p *process, reason execution.Reason, e task.Exit) {
	for _, t := range p.timers {
		t.Stop()
	}
	p.stopLeaseTimer()
	p.step = recording
	p.refusal = e.Refusal
	p.results = e.Results
	p.result.Reason = reason
	p.result.ExitCode = e.Code
	p.result.Cost = e.Cost
	p.result.RetryAfter = e.RetryAfter
	p.outputCut = e.OutputCut
	p.result.Succeeded = reason == execution.ReasonNone
	switch {
	case p.remote != nil && !e.At.IsZero() && s.now().Sub(e.At) > noticedLate:
		p.result.Finished = p.result.Started.Add(max(0, e.At.Sub(p.result.Started)))
	case p.startedAt != 0: // the wall clock may have jumped since
		p.result.Finished = p.result.Started.Add(s.boot() - p.startedAt)
	case e.At.After(p.result.Started):
		p.result.Finished = e.At
	default:
		p.result.Finished = s.now().Round(0)
	}
	if reason == execution.ReasonStartFailed || p.refusal != "" {
		p.result.Started = time.Time{}
	}
	p.failure = p.failureLine(reason, e)
	s.recordSoon(p)
}

// recordSoon has the end of p recorded. Calls that end together share a goroutine and a write, unless they have
// processors, which may be slow.
func (s *Supervisor) recordSoon(p *process) {
	if p.refusal == diskqueue.ErrHangs.Error() {
		// The leader places an attempt only a few times. If this member is the only choice, immediate refusals would use
		// all of them up during a short hang.
		time.AfterFunc(health.Stall-time.Since(p.orderedAt), func() { s.record(p) })
		return
	}
	if !s.isCall(p) || len(p.run.GetProcessors()) > 0 {
		s.burst.afterQuiet(p.run, func() { s.record(p) })
		return
	}
	s.toRecord = append(s.toRecord, p)
	if len(s.toRecord) == 1 {
		s.burst.afterQuiet(p.run, s.recordCalls)
	}
}

func (s *Supervisor) recordCalls() {
	runtime.Gosched() // calls whose responses have already arrived join the batch
	s.mu.Lock()
	calls := s.toRecord
	s.toRecord = nil
	s.mu.Unlock()
	s.record(calls...)
}

// record writes how attempts ended, and reports them after the sync. It also reports them if the disk fails or hangs:
// the leader records them too.
func (s *Supervisor) record(batch ...*process) {
	for _, p := range batch {
		s.completeResult(p)
	}
	s.writeResults(batch...)
	for _, p := range batch {
		switch {
		case p.remote != nil && isReadableByOthers(p.result):
			p.release = p.cleanUp
		case p.cleanUp != nil:
			s.cleanUp(p, p.cleanUp)
		}
		s.recorded(p)
	}
}

// writeResults returns when the current results of the attempts are durable, or the disk has failed or hangs.
func (s *Supervisor) writeResults(batch ...*process) {
	batch = slices.DeleteFunc(slices.Clone(batch), func(p *process) bool { return p.skipsJournal })
	if len(batch) == 0 {
		return
	}
	ends := make([]*supervisorpb.Held, len(batch))
	for i, p := range batch {
		ends[i] = p.withResult()
		// For other attempts, recordStart has done it. The file of a withdrawn attempt may belong to its replacement.
		if !p.begun && p.refusal != ErrSilent.Error() {
			s.writes.Add(p.out.RemoveStale)
		}
	}
	synced := make(chan []error, 1)
	err := s.writes.Do(func() error {
		s.journal.recordEnds(ends, func(errs []error) { synced <- errs })
		return nil
	})
	errs := slices.Repeat([]error{diskqueue.ErrHangs}, len(batch))
	if err == nil {
		select {
		case errs = <-synced:
		case <-time.After(health.Stall):
		}
	}
	for i, p := range batch {
		s.logUnrecorded(p, errs[i])
	}
}

// completeResult closes the output of p, and runs its processors.
func (s *Supervisor) completeResult(p *process) {
	truncated, err := p.out.Close(p.failure)
	if err != nil {
		s.log.Warn("stored output is incomplete", "job", p.run.GetJob(), "attempt", p.id, "error", err)
	}
	if p.refusal != "" { // the output becomes part of the member's health, so it must have nothing of the job
		p.result.Output = []byte(p.refusal + "\n")
		return
	}
	if err := p.setResults(); err != nil { // the jobs that take them fail, and say so
		s.log.Error("cannot hand on secret results", "job", p.run.GetJob(), "attempt", p.id, "error", err)
	}
	p.setOutput(p.out.Tail, truncated)
	p.result.Excerpt = p.excerpt()
	s.runProcessors(p, truncated)
}

// logUnrecorded logs err, if it is not nil, as the reason why the journal lacks the result of p.
func (s *Supervisor) logUnrecorded(p *process, err error) {
	if err != nil {
		s.log.Error("cannot record the result of an attempt", "job", p.run.GetJob(), "attempt", p.id, "error", err)
	}
}

// recorded reports the end of p, and frees all but its result.
func (s *Supervisor) recorded(p *process) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.step = ended
	p.order = nil
	p.out = nil
	p.task = nil
	p.timers = nil
	p.results = nil
	p.cleanUp = nil
	p.remote = nil
	s.report(p.fence)
	s.checkIdle()
}

// forget drops what is known about an ended process.
func (s *Supervisor) forget(fence execution.Fence) {
	p := s.processes[fence]
	if p == nil || p.step != ended {
		return
	}
	delete(s.processes, fence)
	if p.release != nil {
		s.releasing++
		go s.releaseForgotten(p)
	}
	s.checkIdle()
	if p.skipsJournal {
		return
	}
	s.writes.Add(func() { s.logUnforgotten(s.journal.forget(fence)) })
	s.forgotten = true
}

// writeForgotten has the forgotten results removed from the journal with one write. It does not wait for that.
func (s *Supervisor) writeForgotten() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.forgotten {
		s.forgotten = false
		s.writes.Add(func() { s.logUnforgotten(s.journal.flush()) })
	}
}

func (s *Supervisor) logUnforgotten(err error) {
	if err != nil { // they are reported again to the next agent, which forgets them
		s.log.Error("cannot remove a result from the journal", "error", err)
	}
}

// failureLine returns the first line in the record of a failed attempt.
func (p *process) failureLine(reason execution.Reason, e task.Exit) string {
	line, end := "", "killed"
	switch {
	case e.Unstarted && reason != execution.ReasonTimeout:
		end = "not started"
	case e.Survived, p.remote != nil && e.Code == 0:
		end = "asked to stop"
	case option.IsCall(p.run.GetExecutor()):
		end = "aborted"
	}
	switch reason {
	case execution.ReasonNone:
		return ""
	case execution.ReasonExit, execution.ReasonStartFailed, execution.ReasonResults, execution.ReasonParameters:
		line = cmp.Or(e.Message, fmt.Sprintf("exit status %d", e.Code))
	case e.Reason:
		line = e.Message
	case execution.ReasonTimeout:
		line = end + " after its timeout of " + text.FormatDuration(p.timeout)
		if e.Step != "" {
			line += ": could not " + e.Step
		}
	default:
		line = end + ": " + describeReason(reason)
		if p.result.Started.IsZero() {
			line = "not started: " + describeReason(reason)
		}
	}
	if e.Survived {
		line += "; it is still running as another user, whose processes this member cannot kill"
	}
	if e.NotSent {
		line = work.NotSentPhrase + line
	}
	return task.OneLine(p.out.Masks.Apply(line))
}

// KilledByAgent corrects the result of an attempt that the agent has killed for a reason. Its supervisor has only seen
// a signal, or has died.
func KilledByAgent(r execution.Result, reason execution.Reason) execution.Result {
	if r.Reason != execution.ReasonExit && r.Reason != execution.ReasonRestarted {
		return r
	}
	_, output, _ := bytes.Cut(r.Output, []byte("\n")) // the first line says why it has failed
	r.Reason = reason
	r.ExitCode = 128 + 9
	r.Output = fmt.Appendf(nil, "killed: %s\n%s", describeReason(reason), output)
	return r
}

// describeReason explains why an attempt was ended.
func describeReason(reason execution.Reason) string {
	switch reason {
	case execution.ReasonUser:
		return "it was cancelled"
	case execution.ReasonReplaced:
		return "a newer execution replaced it"
	case execution.ReasonDeadline:
		return "its execution reached its deadline"
	case execution.ReasonStartDeadline:
		return "its start_deadline passed"
	case execution.ReasonDeleted:
		return "its job was deleted"
	case execution.ReasonCutOff:
		return "this member lost contact with the leader, which may start it elsewhere"
	case execution.ReasonShutdown:
		return "this member was stopped"
	case execution.ReasonRestarted:
		return "the supervisor of its member ended"
	}
	return strings.ReplaceAll(string(reason), "_", " ")
}
