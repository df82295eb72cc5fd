package httpapi

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// why explains an execution.
func (a *API) why(c *call) error {
	id, _, err := api.ParseExecutionID(c.r.PathValue("id"))
	if err != nil {
		return err
	}
	record, err := c.execution(id)
	if err != nil {
		return err
	}
	why, err := c.explain(record)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, why)
}

func (c *call) explain(record *orrerypb.ExecutionRecord) (why api.Why, err error) {
	status, err := c.api.status(c.r.Context())
	if err != nil {
		return why, err
	}
	job, known, err := c.jobOfThen(record)
	if err != nil {
		return why, err
	}
	why = api.Present{Now: time.Now(), Config: wire.ToConfig(status.GetConfig()), Members: c.api.candidates()}.Explain(record, job)
	if !known {
		why.Rule, why.Unsaid, why.Place = "", false, ""
	}
	if orrery.Reason(record.GetCancelling()) == orrery.ReasonUser {
		if who := c.canceller(record); who != "" {
			why.Text += " " + who
		}
	}
	if missed := orrery.Reason(record.GetReason()) == orrery.ReasonMisfire; missed || orrery.CauseKind(record.GetCause()) == orrery.CauseCatchUp {
		if paused := c.pauseAt(wire.Time(record.GetDueNs())); paused != "" {
			why.Text += " " + paused
		}
	}
	why.Output = lastLines(record)
	return why, nil
}

// shownLines is the number of output lines shown to explain a failure.
const shownLines = 5

// lastLines returns the end of the output of the first unsuccessful part, as kept in the state, which
// anyone with read access may see. It is "" if there is none.
func lastLines(x *orrerypb.ExecutionRecord) string {
	for _, part := range x.GetSlots() {
		if len(part.GetAttempts()) == 0 {
			continue // it never started
		}
		last := part.GetAttempts()[len(part.GetAttempts())-1]
		if !slices.Contains([]orrery.Outcome{orrery.OutcomeFailed, orrery.OutcomeLost}, orrery.Outcome(last.GetOutcome())) {
			continue
		}
		text := strings.TrimSpace(strings.ToValidUTF8(string(spool.Written(last.GetResult().GetOutput())), "?"))
		if text == "" || orrery.Reason(last.GetReason()) == orrery.ReasonExit && text == fmt.Sprintf("exit status %d", last.GetResult().GetExitCode()) {
			continue // the text already says so
		}
		lines := strings.Split(text, "\n")
		return strings.Join(lines[max(0, len(lines)-shownLines):], "\n")
	}
	return ""
}

// jobOfThen returns the job as it was when the execution was created, or the current one if that version is
// no longer kept. known is false if the job was deleted.
func (c *call) jobOfThen(x *orrerypb.ExecutionRecord) (job orrery.Job, known bool, err error) {
	view, _, err := c.jobWithFormer(x.GetJobName())
	switch {
	case orrery.CodeOf(err) == orrery.NotFound:
		return job, false, nil
	case err != nil:
		return job, false, err
	}
	return api.JobThen(view, x), true, nil
}

// whyDue explains what became of a due time, also where there is no execution of it.
func (a *API) whyDue(c *call) error {
	view, _, err := c.jobWithFormer(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	status, err := a.status(c.r.Context())
	if err != nil {
		return err
	}
	h := api.DueHistory{
		Now: time.Now(), Config: wire.ToConfig(status.GetConfig()), Paused: status.GetPaused(),
		State: view.GetState(), Versions: append([]*orrerypb.JobRecord{view.GetRecord()}, view.GetFormer()...),
	}
	due, latest := api.DueTime{At: h.Latest()}, c.text("due") == ""
	if !latest {
		if due, err = h.ReadDue(c.text("due")); err != nil {
			return err
		}
	} else if due.At.IsZero() {
		return c.whyLatest(h)
	}
	all, _, err := c.executions(&orrerypb.ListExecutionsRequest{Job: c.r.PathValue("job")}, pageOf{end: math.MaxInt})
	if err != nil {
		return err
	}
	why := h.Explain(due)
	if record := h.Find(due.At, all); record != nil {
		if why, err = c.explain(record); err != nil {
			return err
		}
		why = due.Of(why)
	}
	if latest {
		why = h.Ended(why)
	}
	return c.json(http.StatusOK, why)
}

// whyLatest explains the latest execution of a job that was never due, if somebody or another job had
// it run, and otherwise why it was not due.
func (c *call) whyLatest(h api.DueHistory) error {
	latest, _, err := c.executions(&orrerypb.ListExecutionsRequest{Job: c.r.PathValue("job"), Real: true}, pageOf{end: 1})
	switch {
	case err != nil:
		return err
	case len(latest) == 0:
		return c.json(http.StatusOK, h.NeverDue())
	}
	why, err := c.explain(latest[0])
	if err != nil {
		return err
	}
	if h.HasDueTimes() {
		why.Text += " " + h.NeverDue().Text
	}
	return c.json(http.StatusOK, why)
}

// maxAuditRows is how many rows of the audit log are read to find who did something, before a time or after it.
const maxAuditRows = 1000

// firstDone returns the first row of the audit log about one of the actions; nil: there is none, or it is forgotten.
func (c *call) firstDone(req *orrerypb.ListAuditRequest, is func(*orrerypb.AuditRecord) bool) *orrerypb.AuditRecord {
	req.Limit = maxAuditRows
	response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: req}})
	if err != nil {
		return nil // a server of a former release has no such rows, and the answer is right without them
	}
	for _, row := range response.GetAudit() {
		if is(row) {
			return row
		}
	}
	return nil
}

// pauseAt says that the schedule was paused at a due time, and from when to when; "": it was not, or nobody
// knows any more.
func (c *call) pauseAt(due time.Time) string {
	pauses := func(row *orrerypb.AuditRecord) bool {
		return row.GetAction() == store.ActionPauseSchedule || row.GetAction() == store.ActionResumeSchedule
	}
	paused := c.firstDone(&orrerypb.ListAuditRequest{ToNs: wire.Nanos(due)}, pauses)
	if paused.GetAction() != store.ActionPauseSchedule {
		return ""
	}
	text := "The schedule was paused then: since " + api.Clock(wire.Time(paused.GetAtNs()))
	if resumed := c.firstDone(&orrerypb.ListAuditRequest{FromNs: wire.Nanos(due), Ascending: true}, pauses); resumed.GetAction() == store.ActionResumeSchedule {
		text += ", until " + api.Clock(wire.Time(resumed.GetAtNs()))
	}
	return text + "."
}

// canceller says who cancelled an execution; "": nobody knows any more.
func (c *call) canceller(x *orrerypb.ExecutionRecord) string {
	row := c.firstDone(&orrerypb.ListAuditRequest{Job: x.GetJobName(), FromNs: x.GetCreatedNs()}, func(row *orrerypb.AuditRecord) bool {
		return row.GetAction() == store.ActionCancelExecution && row.GetExecution() == x.GetId()
	})
	who := row.GetAuthor().GetWho()
	if who == "" || who == anonymous {
		return ""
	}
	return "That was " + who + ", at " + api.Clock(wire.Time(row.GetAtNs())) + "."
}
