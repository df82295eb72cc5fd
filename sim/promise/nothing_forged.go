package promise

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// nothingForged checks that everything was requested: no altered or foreign frame was
// accepted; each client write in the log matches, in every detail, a request that a
// client made; and results and processes belong to assigned attempts.
func nothingForged(t *checker) {
	for _, f := range t.Forged {
		t.checks++
		if f.Accepted {
			t.violation(f.At, "%s accepted a %s %s from %s at %s", f.To, f.Kind, f.What, f.From, moment(f.At))
		}
	}
	asked := make(map[string]*Request, len(t.Requests))
	for i := range t.Requests {
		asked[t.Requests[i].Request.GetRequestId()] = &t.Requests[i]
	}
	for i := range t.Commits {
		if c := &t.Commits[i]; admitted(c) {
			for n := range c.Entry.GetCommands() {
				t.checkOrigin(c, n, asked)
			}
		}
	}
	for _, j := range t.ledger().unasked {
		t.violation(j.deleted.at, "%s was deleted at %s, but no client asked for it", j.name, moment(j.deleted.at))
	}
	for i := range t.Processes {
		p := &t.Processes[i]
		if x := t.ledger().byID[p.Attempt.Execution]; x != nil && (x.job.uid != p.UID || !x.job.hadName(p.Job)) {
			t.violation(p.Started,
				"a process of %s (job %d) was started on %s at %s as attempt %v, which is of %s (job %d)",
				p.Job, p.UID, p.Member, moment(p.Started), p.Attempt, x.job.name, x.job.uid)
		}
	}
}

// checkOrigin checks the origin of the n-th command of a commit.
func (t *checker) checkOrigin(c *Commit, n int, asked map[string]*Request) {
	command := c.Entry.GetCommands()[n]
	if finish := command.GetFinish(); finish != nil {
		for _, item := range finish.GetItems() {
			t.checkResultOrigin(c, item)
		}
		return
	}
	if command.GetNote() != nil {
		return // members record operations themselves before they run
	}
	if t.isOfMonitor(command) {
		return
	}
	if t.member(command.GetWriteWorker().GetAdmit().GetName()).Remote != nil || command.GetWriteToken().GetUsed() != 0 {
		return // a remote worker has presented its token
	}
	if write := command.GetWriteWorker(); write.GetResign() != nil || write.GetCopied() != nil {
		return // a server sends them; workers-tracked checks that it had a reason
	}
	if strings.Contains(command.GetRequestId(), Forged) && !effective(c, n) {
		return // only Apply can refuse the booking of a liar
	}
	if b := command.GetBook().GetRequest(); b.GetSource() != "" && asked[command.GetRequestId()] == nil {
		t.checks++
		if t.Opening == nil && !t.API &&
			!slices.ContainsFunc(t.Files, func(f File) bool { return f.Path == b.GetSource() }) &&
			!slices.ContainsFunc(t.Messages, func(m Message) bool { return m.Key == b.GetKey() }) {
			t.violation(c.At, "index %d, committed at %s, holds a booking for %s, where there was no file or message",
				c.Index, moment(c.At), b.GetSource())
		}
		return
	}
	id := command.GetRequestId()
	if id == "" {
		if what := clientOnlyCommand(command); what != "" {
			t.checks++
			t.violation(c.At, "index %d, committed at %s, holds a %s that no client asked for",
				c.Index, moment(c.At), what)
		}
		return
	}
	t.checks++
	first, again := strings.CutSuffix(id, "/run") // the run requested by a put has its own id
	r := asked[first]
	switch {
	case r == nil:
		t.violation(c.At, "index %d, committed at %s, holds request %s, which no client sent",
			c.Index, moment(c.At), id)
	case c.At < r.Sent:
		t.violation(c.At, "request %s (%s) was committed at %s, before %s sent it at %s",
			id, requestText(r.Request), moment(c.At), r.Client, moment(r.Sent))
	case again && r.Request.GetPutJob().GetRunOnCreate() &&
		command.GetTrigger().GetManual().GetJob() == r.Request.GetPutJob().GetJob().GetName():
	case detailedRun(r.Request) != nil &&
		command.GetTrigger().GetManual().GetJob() == detailedRun(r.Request).GetName() && !effective(c, n):
		// For a job that does not exist, the command has no values.
	case again, !matchesRequest(t.withIntent(r.Request, command), command):
		t.violation(c.At, "request %s was committed at %s with other content than %s requested (%s)",
			id, moment(c.At), r.Client, requestText(r.Request))
	case r.Request.GetIssuedNs() != 0 && r.Request.GetIssuedNs() != command.GetIssuedNs():
		t.violation(c.At, "request %s (%s) was committed at %s with the issue time %s instead of %s",
			id, requestText(r.Request),
			moment(c.At), moment(t.wall(command.GetIssuedNs())), moment(t.wall(r.Request.GetIssuedNs())))
	}
}

// isOfMonitor reports whether a real server has sent a command while it checked the status: which problems it has seen,
// that a run is stuck, or what it has sent to a receiver of incidents.
func (h *History) isOfMonitor(command *orrerypb.Command) bool {
	sender, _, _ := strings.Cut(command.GetRequestId(), "/")
	problem := command.GetAcknowledgeProblem()
	isSighting := len(problem.GetSeen())+len(problem.GetEnded()) > 0
	return h.API && h.member(sender).Server && (isSighting || command.GetStuck() != nil || command.GetRecordTold() != nil)
}

// clientOnlyCommand names the kind of a command that only clients send, or returns "" for
// commands that the cluster can create itself.
func clientOnlyCommand(command *orrerypb.Command) string {
	switch b := command.GetBody().(type) {
	case *orrerypb.Command_PutJob:
		return "put of " + b.PutJob.GetJob().GetName()
	case *orrerypb.Command_DeleteJob:
		return "delete of " + b.DeleteJob.GetName()
	case *orrerypb.Command_SetEnabled:
		return "toggle of " + b.SetEnabled.GetName()
	case *orrerypb.Command_SetPaused:
		if b.SetPaused.GetWrites() {
			return "pause of writes"
		}
		return "pause of the scheduler"
	case *orrerypb.Command_SetClusterConfig:
		return "change of the settings"
	case *orrerypb.Command_SetArchive, *orrerypb.Command_FlushArchive:
		return "command about the archive"
	case *orrerypb.Command_WriteNamed:
		return "write of " + b.WriteNamed.GetNamed().GetName()
	case *orrerypb.Command_StartBackfill, *orrerypb.Command_CancelBackfill:
		return "command about a backfill"
	case *orrerypb.Command_Book, *orrerypb.Command_CancelBooking, *orrerypb.Command_SettleHeld,
		*orrerypb.Command_Repair:
		return "booking or repair"
	case *orrerypb.Command_WriteWorker:
		if b.WriteWorker.GetSeen() == nil {
			return "change of a remote worker"
		}
	case *orrerypb.Command_Approve:
		return "verdict on a run"
	case *orrerypb.Command_Dismiss:
		return "dismissal for " + b.Dismiss.GetJob()
	case *orrerypb.Command_Trigger:
		switch cause := b.Trigger.GetCause().(type) {
		case *orrerypb.Trigger_Manual:
			return "run of " + cause.Manual.GetJob()
		case *orrerypb.Trigger_Backfill:
			return "backfill of " + cause.Backfill.GetJob()
		}
	case *orrerypb.Command_Cancel:
		if execution.Reason(b.Cancel.GetReason()) == execution.ReasonUser {
			return "cancel by a user"
		}
	}
	return ""
}

// intentAgain is the Repair.Intent that runs work even if it is done.
const intentAgain = 1

// withIntent returns a request as the API understands it. A retry that names no intent means "again", and the scenario's
// client confirms each redo. The command shows whether the member was of a release that knows intents.
func (t *checker) withIntent(r *orrerypb.Request, command *orrerypb.Command) *orrerypb.Request {
	isRetry := r.GetRepair() != nil && !r.GetRepair().GetDone()
	if !t.API || !isRetry || command.GetRepair().GetIntent() == 0 {
		return r
	}
	understood := proto.CloneOf(r)
	repair := understood.GetRepair()
	repair.Intent = intentAgain
	repair.Confirmed = repair.Redo
	return understood
}

// matchesRequest reports whether a command matches a request.
func matchesRequest(r *orrerypb.Request, command *orrerypb.Command) bool {
	switch b := r.GetBody().(type) {
	case *orrerypb.Request_PutJob:
		put := command.GetPutJob()
		return put != nil && put.GetCheckVersion() == b.PutJob.GetCheckVersion() && proto.Equal(put.GetJob(), b.PutJob.GetJob())
	case *orrerypb.Request_DeleteJob:
		gone := command.GetDeleteJob()
		return gone != nil && gone.GetName() == b.DeleteJob.GetName() &&
			gone.GetCheckVersion() == b.DeleteJob.GetCheckVersion()
	case *orrerypb.Request_Toggle:
		set := command.GetSetEnabled()
		return set != nil && set.GetName() == b.Toggle.GetName() &&
			set.GetCheckVersion() == b.Toggle.GetCheckVersion() &&
			(b.Toggle.GetFlip() || set.GetEnabled() == b.Toggle.GetEnabled())
	case *orrerypb.Request_Run:
		manual := command.GetTrigger().GetManual()
		return manual != nil && manual.GetJob() == b.Run.GetName()
	case *orrerypb.Request_RunForDate, *orrerypb.Request_RunItems:
		manual, run := command.GetTrigger().GetManual(), detailedRun(r)
		return manual.GetJob() == run.GetName() && slices.Equal(manual.GetItems(), run.GetItems()) &&
			manual.GetDate() == cmp.Or(run.GetDate(), manual.GetDate()) &&
			maps.Equal(manual.GetValues().GetPlain(), run.GetValues().GetPlain())
	case *orrerypb.Request_Book:
		book := command.GetBook().GetRequest()
		return book.GetName() == b.Book.GetName() &&
			book.GetKey() == cmp.Or(b.Book.GetKey(), book.GetKey()) && book.GetAtNs() == b.Book.GetAtNs() &&
			maps.Equal(book.GetValues().GetPlain(), b.Book.GetValues().GetPlain())
	case *orrerypb.Request_CancelBooking:
		return proto.Equal(command.GetCancelBooking(), b.CancelBooking)
	case *orrerypb.Request_SettleHeld:
		return proto.Equal(command.GetSettleHeld(), b.SettleHeld)
	case *orrerypb.Request_SetArchive:
		return proto.Equal(command.GetSetArchive(), b.SetArchive)
	case *orrerypb.Request_WriteWorker:
		return proto.Equal(command.GetWriteWorker(), b.WriteWorker)
	case *orrerypb.Request_Release:
		return proto.Equal(command.GetRelease(), b.Release)
	case *orrerypb.Request_Dismiss:
		return proto.Equal(command.GetDismiss(), b.Dismiss)
	case *orrerypb.Request_Repair:
		return proto.Equal(command.GetRepair(), b.Repair)
	case *orrerypb.Request_RepairItems:
		return proto.Equal(command.GetRepair(), b.RepairItems)
	case *orrerypb.Request_Approve:
		return proto.Equal(command.GetApprove(), b.Approve)
	case *orrerypb.Request_WriteNamed:
		w, named := command.GetWriteNamed(), b.WriteNamed.GetNamed()
		if b.WriteNamed.GetDelete() {
			named = &orrerypb.Named{Kind: named.GetKind(), Name: named.GetName()}
		}
		return proto.Equal(w.GetNamed(), named) &&
			w.GetDelete() == b.WriteNamed.GetDelete() &&
			w.GetResume() == b.WriteNamed.GetResume()
	case *orrerypb.Request_StartBackfill:
		return proto.Equal(command.GetStartBackfill().GetRequest(), b.StartBackfill)
	case *orrerypb.Request_CancelBackfill:
		return proto.Equal(command.GetCancelBackfill(), b.CancelBackfill)
	case *orrerypb.Request_Backfill:
		fill := command.GetTrigger().GetBackfill()
		return fill != nil && fill.GetJob() == b.Backfill.GetName() &&
			within(fill.GetDueNs(), b.Backfill.GetFromNs(), b.Backfill.GetToNs())
	case *orrerypb.Request_Cancel, *orrerypb.Request_CancelItems:
		cancel, asked := command.GetCancel(), cmp.Or(r.GetCancel(), r.GetCancelItems())
		return cancel != nil && cancel.GetExecution() == asked.GetExecution() &&
			slices.Equal(
				cancel.GetItems(), asked.GetItems(),
			) && execution.Reason(cancel.GetReason()) == execution.ReasonUser
	case *orrerypb.Request_Pause:
		set := command.GetSetPaused()
		return set != nil && set.GetPaused() == b.Pause.GetPaused() &&
			set.GetWrites() == b.Pause.GetWrites()
	case *orrerypb.Request_Config:
		set := command.GetSetClusterConfig()
		return set != nil && proto.Equal(set.GetConfig(), b.Config.GetConfig())
	case *orrerypb.Request_GetJob, *orrerypb.Request_ListJobs, *orrerypb.Request_ListExecutions,
		*orrerypb.Request_GetExecution, *orrerypb.Request_Stats, *orrerypb.Request_Status:
		return false // a read causes no command
	}
	return true
}

// detailedRun returns the run that a request asks for with a date, values or items, or nil.
func detailedRun(r *orrerypb.Request) *orrerypb.RunRequest {
	return cmp.Or(r.GetRunForDate(), r.GetRunItems())
}

// within reports whether all due times lie in a span, its ends included.
func within(dues []int64, from, to int64) bool {
	for _, due := range dues {
		if due < from || due > to {
			return false
		}
	}
	return true
}

// checkResultOrigin checks that a result in the log belongs to an assigned attempt. result-kept
// compares its content with the process.
func (t *checker) checkResultOrigin(c *Commit, item *orrerypb.FinishItem) {
	t.checks++
	id, fence := wire.ToAttempt(item.GetAttempt())
	a := t.ledger().attempt(id, fence)
	switch {
	case isForged(item.GetResult()) && (a == nil || !isForged(a.result)): // only Apply can refuse the result of a liar
	case t.Opening != nil && id.Execution <= t.ledger().former: // its attempts are not known
	case a == nil:
		t.violation(
			c.At, "index %d, committed at %s, holds a result of attempt %v under fence %d, which was never assigned",
			c.Index, moment(c.At), id, fence,
		)
	case a.assigned.at > c.At:
		t.violation(c.At,
			"index %d, committed at %s, holds a result of attempt %v of %s, which was not assigned before %s",
			c.Index, moment(c.At), id, a.x.job.name, moment(a.assigned.at))
	case item.GetResult().GetSucceeded() && t.ledger().processOf(id, fence) == nil:
		t.violation(c.At,
			"index %d, committed at %s, reports the success of attempt %v of %s, but it never had a process",
			c.Index, moment(c.At), id, a.x.job.name)
	}
}
