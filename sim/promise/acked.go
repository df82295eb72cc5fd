package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// ackedIsDurable compares the answers to clients with the log, by request id.
func ackedIsDurable(t *checker) {
	log := readRequests(t.History)
	for i := range t.Requests {
		r := &t.Requests[i]
		if !isWrite(r.Request) {
			continue
		}
		t.checks++
		effects := log.effects[r.Request.GetRequestId()]
		if len(effects) > 1 {
			t.violation(effects[1].commit.At, "request %s (%s) took effect twice, at index %d and at index %d",
				r.Request.GetRequestId(), requestText(r.Request), effects[0].commit.Index, effects[1].commit.Index)
		}
		if r.Response != nil && r.Answered >= 0 {
			t.checkAnswer(r, effects, log.seen[r.Request.GetRequestId()])
		}
	}
	t.checkDeleted()
	t.checkPausedWrites()
}

// effect is a command of a client that changed the state.
type effect struct {
	commit *Commit
	answer *orrerypb.Answer
}

// requests is the log by request id.
type requests struct {
	effects map[string][]effect
	seen    map[string]*Commit // the first commit with a command of the request
}

func readRequests(h *History) requests {
	log := requests{effects: map[string][]effect{}, seen: map[string]*Commit{}}
	for i := range h.Commits {
		c := &h.Commits[i]
		if !admitted(c) {
			continue
		}
		for n, command := range c.Entry.GetCommands() {
			if id := command.GetRequestId(); id != "" {
				log.add(id, c, n)
			}
		}
	}
	return log
}

func (log requests) add(id string, c *Commit, n int) {
	if log.seen[id] == nil {
		log.seen[id] = c
	}
	if !effective(c, n) {
		return
	}
	answer := c.Answers[n]
	for _, e := range log.effects[id] {
		if e.commit == c && sameEffect(e.answer, answer) {
			return // a repetition in the same entry, answered as before
		}
	}
	log.effects[id] = append(log.effects[id], effect{c, answer})
}

func sameEffect(a, b *orrerypb.Answer) bool {
	return a.GetUid() == b.GetUid() && a.GetVersion() == b.GetVersion() && a.GetExecution() == b.GetExecution()
}

// checkAnswer checks a client's final answer.
func (t *checker) checkAnswer(r *Request, effects []effect, seen *Commit) {
	answer := r.Response.GetAnswer()
	fail := func(format string, args ...any) {
		args = append([]any{r.Client, moment(r.Answered), r.Request.GetRequestId(), requestText(r.Request)}, args...)
		t.violation(r.Answered, "%s got the answer at %s that request %s (%s) "+format, args...)
	}
	switch code := check.Code(answer.GetCode()); {
	case code == "" && len(effects) == 0 && t.hadNothingToCancel(r):
	case code == "" && seen == nil:
		fail("is done, but it was never committed")
	case code == "" && seen.At > r.Answered:
		fail("is done, but it was not committed before %s", moment(seen.At))
	case code == "" && answer.GetChanged():
		t.checkDone(r, effects, fail)
	case code == "":
	case code == check.Unknown || code == check.Internal:
	case !r.Doubtful && len(effects) > 0:
		fail("did not happen (%s), but it took effect at index %d", code, effects[0].commit.Index)
	}
}

// hadNothingToCancel reports whether a request cancels a backfill that had ended by its answer. The HTTP API cancels a
// job's open backfills, so it then succeeds without a write, and names no entry of the log.
func (t *checker) hadNothingToCancel(r *Request) bool {
	cancel := r.Request.GetCancelBackfill()
	if cancel == nil || r.Response.GetAnswer().GetIndex() != 0 {
		return false
	}
	return slices.ContainsFunc(t.Commits, func(c Commit) bool {
		return c.At <= r.Answered && slices.ContainsFunc(c.Events, func(e *orrerypb.Event) bool {
			return e.GetKind() == store.EventBackfillEnded && e.GetBackfill() == cancel.GetId()
		})
	})
}

// checkDone checks an answer that reports an effect.
func (t *checker) checkDone(r *Request, effects []effect, fail func(string, ...any)) {
	if len(effects) == 0 {
		fail("changed something, but it had no effect")
		return
	}
	reported, real := r.Response.GetAnswer(), effects[0]
	switch {
	case reported.GetIndex() != real.commit.Index:
		fail("is done at index %d, but it took effect at index %d", reported.GetIndex(), real.commit.Index)
	case !sameEffect(reported, real.answer) && reported.GetExecution() == real.answer.GetExecution():
		fail("made version %d of job %d, but it made version %d of job %d",
			reported.GetVersion(), reported.GetUid(), real.answer.GetVersion(), real.answer.GetUid())
	case r.Request.GetCancelBackfill() != nil: // its answer names the backfill, which may be older than the history
		if asked := r.Request.GetCancelBackfill().GetId(); reported.GetExecution() != asked {
			fail("cancelled backfill %d, and not %d", reported.GetExecution(), asked)
		}
	case reported.GetExecution() != 0 && !t.exists(execution.ID(reported.GetExecution())):
		fail("created execution %d, which does not exist", reported.GetExecution())
	}
}

// exists reports whether the log has created an execution, or the history has begun with it open.
func (t *checker) exists(id execution.ID) bool {
	return t.ledger().byID[id] != nil || (t.Opening != nil && slices.Contains(t.Opening.Open, id))
}

// checkDeleted checks that the uid of a deleted job does not come back.
func (t *checker) checkDeleted() {
	gone := map[uint64]bool{}
	for i := range t.Commits {
		for _, e := range t.Commits[i].Events {
			switch e.GetKind() {
			case store.EventJobDeleted:
				gone[e.GetUid()] = true
			case store.EventJobPut, store.EventJobEnabled, store.EventJobDisabled:
				if gone[e.GetUid()] {
					t.violation(t.Commits[i].At, "job %s (uid %d) was deleted and is back at %s",
						e.GetJob(), e.GetUid(), moment(t.Commits[i].At))
				}
			}
		}
	}
}

// checkPausedWrites checks that no job is written between the confirmation of a pause of
// writes and its end.
func (t *checker) checkPausedWrites() {
	var since *Commit
	for i := range t.Commits {
		for _, e := range t.Commits[i].Events {
			switch e.GetKind() {
			case store.EventWritesPaused:
				since = &t.Commits[i]
			case store.EventWritesUnpaused:
				since = nil
			case store.EventJobPut:
				if since != nil {
					t.violation(t.Commits[i].At, "%s was written at %s; writes of jobs were paused at %s",
						e.GetJob(), moment(t.Commits[i].At), moment(since.At))
				}
			}
		}
	}
}

// isWrite reports whether a request asks for a change.
func isWrite(r *orrerypb.Request) bool {
	switch r.GetBody().(type) {
	case *orrerypb.Request_PutJob,
		*orrerypb.Request_DeleteJob,
		*orrerypb.Request_Toggle,
		*orrerypb.Request_Run,
		*orrerypb.Request_Cancel,
		*orrerypb.Request_Pause,
		*orrerypb.Request_Config,
		*orrerypb.Request_Backfill,
		*orrerypb.Request_ClearHistory,
		*orrerypb.Request_WriteNamed,
		*orrerypb.Request_RunForDate,
		*orrerypb.Request_StartBackfill,
		*orrerypb.Request_CancelBackfill,
		*orrerypb.Request_Book,
		*orrerypb.Request_CancelBooking,
		*orrerypb.Request_SettleHeld,
		*orrerypb.Request_Repair,
		*orrerypb.Request_Dismiss,
		*orrerypb.Request_Approve,
		*orrerypb.Request_RunItems,
		*orrerypb.Request_CancelItems,
		*orrerypb.Request_RepairItems,
		*orrerypb.Request_RenameJob,
		*orrerypb.Request_Detach,
		*orrerypb.Request_WriteJobs,
		*orrerypb.Request_Release:
		return true
	}
	return false
}

// requestText describes a request.
func requestText(r *orrerypb.Request) string {
	switch b := r.GetBody().(type) {
	case *orrerypb.Request_PutJob:
		return "put " + b.PutJob.GetJob().GetName()
	case *orrerypb.Request_DeleteJob:
		return "delete " + b.DeleteJob.GetName()
	case *orrerypb.Request_Toggle:
		return "toggle " + b.Toggle.GetName()
	case *orrerypb.Request_Run:
		return "run " + b.Run.GetName()
	case *orrerypb.Request_Cancel:
		return "cancel"
	case *orrerypb.Request_Pause:
		return "pause"
	case *orrerypb.Request_Config:
		return "config"
	case *orrerypb.Request_ClearHistory:
		return "clear " + b.ClearHistory.GetName()
	case *orrerypb.Request_Backfill:
		return "backfill " + b.Backfill.GetName()
	}
	if isWrite(r) {
		return string(r.ProtoReflect().WhichOneof(r.ProtoReflect().Descriptor().Oneofs().Get(0)).Name())
	}
	return "read"
}
