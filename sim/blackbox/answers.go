package blackbox

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// answer is what the reference says to a request of a client.
type answer struct {
	asked   string // completes "the request to …"; "": the reference has no rule for it
	refusal error  // nil: it must be accepted

	run                  *reference.Run // that it is about, if any
	mayRefuse, mayAccept bool           // by a tolerance, against the rule
}

// allows reports whether the cluster may answer with a code, which is "" for success.
func (j *judge) allows(a answer, code string) bool {
	switch {
	case a.asked == "", a.run != nil && a.run.Recalled:
		return true
	case code == "":
		return a.refusal == nil || a.mayAccept
	}
	return a.refusal != nil || a.mayRefuse || (code == "not_found" && a.run != nil && j.ref.MayBeForgotten(a.run))
}

// answerTo puts a request to the reference, which it does not change.
func (j *judge) answerTo(r *orrerypb.Request) answer {
	return cmp.Or(j.answerAboutRun(r), j.answerAboutJob(r), j.answerToWrite(r), j.answerAboutCluster(r))
}

func (j *judge) answerAboutRun(r *orrerypb.Request) (a answer) {
	repair, cancel := cmp.Or(r.GetRepair(), r.GetRepairItems()), cmp.Or(r.GetCancel(), r.GetCancelItems())
	id := cmp.Or(repair.GetExecution(), cancel.GetExecution(), r.GetRelease().GetExecution(), r.GetApprove().GetExecution())
	run, who := j.runs[id], r.GetAuthor().GetWho()
	switch {
	case id == 0:
		return a
	case repair != nil:
		a = answer{asked: "repair", refusal: j.ref.CheckRepair(run, j.repairOf(repair))}
		a.mayRefuse = run != nil &&
			((repair.GetDone() && j.ref.MayRefuseMark(run, who)) || (repair.GetRedo() && j.ref.MayRefuseRedo(run)) ||
				j.ref.MayHaveForgottenRepair(run))
	case cancel != nil:
		a = answer{asked: "cancel", refusal: j.ref.CheckCancel(run, cancel.GetItems())}
	case r.GetRelease() != nil:
		a = answer{asked: "release", refusal: j.ref.CheckRelease(run)}
	default:
		a = answer{asked: "approve or reject", refusal: j.ref.CheckAnswer(run, !r.GetApprove().GetReject(), who)}
		a.mayRefuse = run != nil && j.ref.MayRefuseAnswer(run, who)
	}
	a.asked += fmt.Sprintf(" execution %d", id)
	a.run = run
	return a
}

func (j *judge) answerAboutJob(r *orrerypb.Request) answer {
	exists := func(verb, name string) answer { return answer{asked: verb + " " + name, refusal: j.ref.CheckJob(name)} }
	switch body := r.GetBody().(type) {
	case *orrerypb.Request_Run, *orrerypb.Request_RunForDate, *orrerypb.Request_RunItems:
		w := cmp.Or(r.GetRun(), r.GetRunForDate(), r.GetRunItems())
		return answer{asked: "run " + w.Name, refusal: j.ref.CheckRun(w.Name, w.GetValues().GetPlain(), w.Items)}
	case *orrerypb.Request_Book:
		return answer{asked: "book " + body.Book.Name, refusal: j.ref.CheckBook(body.Book.Name, j.bookingOf(body.Book))}
	case *orrerypb.Request_CancelBooking:
		w := body.CancelBooking
		return answer{asked: "cancel a booking of " + w.Job, refusal: j.ref.CheckCancelBooking(w.Job, w.Key)}
	case *orrerypb.Request_StartBackfill:
		w := body.StartBackfill
		refusal := j.ref.CheckBackfill(backfillOf(w), w.GetValues().GetPlain())
		return answer{asked: "backfill " + strings.Join(w.Names, ", "), refusal: refusal}
	case *orrerypb.Request_CancelBackfill:
		id := body.CancelBackfill.Id
		return answer{asked: fmt.Sprintf("cancel backfill %d", id), refusal: j.ref.CheckCancelBackfill(j.backfills[id])}
	case *orrerypb.Request_RerunEarly:
		name := body.RerunEarly.Name
		return answer{asked: "rerun " + name, refusal: j.ref.CheckRerunEarly(name), mayAccept: !j.clock.exact}
	case *orrerypb.Request_Dismiss:
		return j.answerToDismiss(body.Dismiss)
	case *orrerypb.Request_Ping:
		return exists("ping", body.Ping.Name)
	case *orrerypb.Request_Toggle:
		return exists("toggle", body.Toggle.Name)
	case *orrerypb.Request_ClearHistory:
		return exists("clear the history of", body.ClearHistory.Name)
	case *orrerypb.Request_Acknowledge:
		return exists("acknowledge", body.Acknowledge.Job)
	}
	return answer{}
}

func (j *judge) answerToDismiss(w *orrerypb.Dismiss) answer {
	a := answer{asked: "dismiss " + w.Job, refusal: j.ref.CheckDismiss(w.Job, j.runs[w.Execution], dateOf(w.Date))}
	if job := j.ref.Job(w.Job); job != nil {
		a.mayRefuse = job.Recalled
		a.mayAccept = job.Recalled || j.ref.MayHaveMoreUndone(job)
	}
	return a
}

func (j *judge) answerToWrite(r *orrerypb.Request) answer {
	switch body := r.GetBody().(type) {
	case *orrerypb.Request_PutJob:
		def := j.jobOf(body.PutJob.Job)
		return j.answerToJobs("write "+def.Name, []scenario.Job{def}, nil)
	case *orrerypb.Request_DeleteJob:
		name := body.DeleteJob.Name
		return answer{asked: "delete " + name, refusal: cmp.Or(j.ref.CheckJob(name), j.ref.CheckWrite(nil, []string{name}))}
	case *orrerypb.Request_WriteJobs:
		return j.answerToList(body.WriteJobs)
	case *orrerypb.Request_RenameJob:
		w := body.RenameJob
		return answer{asked: "rename " + w.Name, refusal: j.ref.CheckRename(w.Name, w.To)}
	case *orrerypb.Request_WriteNamed:
		return j.answerToNamed(body.WriteNamed)
	case *orrerypb.Request_Detach:
		w := body.Detach
		return answer{asked: "detach " + w.Job, refusal: j.ref.CheckDetach(w.Job, w.Scope)}
	}
	return answer{}
}

func (j *judge) answerAboutCluster(r *orrerypb.Request) answer {
	switch body := r.GetBody().(type) {
	case *orrerypb.Request_Config:
		replaces := body.Config.GetReplaces() // a server names those that it has read
		isOvertaken := replaces != nil && j.config != nil && !proto.Equal(replaces, j.config)
		return answer{asked: "write the settings", mayRefuse: isOvertaken}
	case *orrerypb.Request_PutSecret:
		w := body.PutSecret
		return answer{asked: "write secret " + w.Name, refusal: j.ref.CheckPutSecret(w.Name, w.Scope)}
	case *orrerypb.Request_RemoveSecret:
		name := body.RemoveSecret.Name
		return answer{asked: "delete secret " + name, refusal: j.ref.CheckDeleteSecret(name)}
	case *orrerypb.Request_WriteToken:
		if w := body.WriteToken.GetCreate(); w != nil {
			return answer{asked: "create token " + w.Name, refusal: j.ref.CheckCreateToken(j.tokenOf(0, w))}
		}
		id := body.WriteToken.GetRevoke()
		return answer{asked: fmt.Sprintf("revoke token %d", id), refusal: j.ref.CheckRevokeToken(id)}
	case *orrerypb.Request_Pause:
		return answer{asked: "pause or resume the cluster"}
	}
	return answer{}
}

func (j *judge) answerToList(w *orrerypb.WriteJobsRequest) answer {
	var puts []scenario.Job
	var deletes []string
	for _, put := range w.Puts {
		puts = append(puts, j.jobOf(put.Job))
	}
	for _, d := range w.Deletes {
		deletes = append(deletes, d.Name)
	}
	return j.answerToJobs("apply a list of jobs", puts, deletes)
}

func (j *judge) answerToJobs(asked string, puts []scenario.Job, deletes []string) answer {
	return answer{
		asked:     asked,
		refusal:   j.ref.CheckWrite(puts, deletes),
		mayRefuse: slices.ContainsFunc(puts, j.ref.MayNeverBeDue),
	}
}

func (j *judge) answerToNamed(w *orrerypb.WriteNamed) answer {
	d := j.definitionOf(w.Named)
	name := fmt.Sprintf("%s %s", d.Kind, d.Name)
	switch {
	case w.Delete:
		return answer{asked: "delete " + name, refusal: j.ref.CheckUndefine(d.Kind, d.Name)}
	case w.Resume:
		return answer{asked: "resume " + name, refusal: j.ref.CheckDefined(d.Kind, d.Name)}
	}
	return answer{asked: "write " + name, refusal: j.ref.CheckDefine(d)}
}
