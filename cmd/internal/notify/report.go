package notify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	routing "github.com/orrery-scheduler/orrery/internal/message"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// report describes an execution for mail and services.
type report struct {
	job.Notice
	suffix      string    // of its idempotency key
	id          uint64    // of the notification
	at          time.Time // time of the event
	event       job.News  // 0: none
	recovers    job.News  // the problems that this success resolves
	why         string    // the explanation, in sentences
	member      string    // where it ran; "": nowhere
	owner       string    // owner_email of its job; "": none, or the job is gone
	always      bool      // the job reports everything
	likeCron    bool      // the job has notify.output
	isCut       bool      // the output of its only part lacks its beginning
	memberCount string    // how many members share the outcome; "": only one
	excerpt     string    // of the output, which explains a failure; "": none
}

// where returns " on " and the member or members, or "" if they are unknown.
func (r *report) where() string {
	if r.memberCount != "" {
		return " on " + r.memberCount
	}
	if r.member != "" {
		return " on " + r.member
	}
	return ""
}

// newReport returns a report without its explanation. view is nil if the job is gone.
func newReport(n *orrerypb.Notification, notice job.Notice, view *orrerypb.JobView) *report {
	j := view.GetRecord().GetJob()
	return &report{
		Notice: notice, id: n.GetId(), suffix: keySuffix(n), at: wire.Time(n.GetAtNs()),
		event: eventOf(n), recovers: job.News(n.GetRecovers()), member: notice.NodeName,
		owner: j.GetOwnerEmail(), always: job.NotifyOn(j.GetNotify().GetOn()) == job.NotifyAlways,
		likeCron: j.GetNotify().GetOutput(),
	}
}

// outlineOf returns as much of a report as decides who gets it. Its errors are temporary.
func (s *Sender) outlineOf(ctx context.Context, n *orrerypb.Notification) (*report, error) {
	view, err := s.job(ctx, n.GetJob(), n.GetUid())
	return newReport(n, noticeOf(n, nil, s.cfg.Self), view), err
}

// reportOf collects the data for a report. Its errors are temporary.
func (s *Sender) reportOf(ctx context.Context, n *orrerypb.Notification) (*report, error) {
	notice, record, err := s.notice(ctx, n)
	if err != nil {
		return nil, err
	}
	if record == nil {
		record = n.GetRecord()
	}
	view, err := s.job(ctx, n.GetJob(), n.GetUid())
	if err != nil {
		return nil, err
	}
	var then job.Job // when the execution was created
	if view != nil {
		then = explain.JobThen(view, record)
	}
	r := newReport(n, notice, view)
	if r.asks() {
		r.why = r.Output
		return r, nil
	}
	switch r.event {
	case job.NewsMissed:
		r.why = whyMissed(n, record, then)
	case job.NewsSlow:
		r.why = whySlow(n.GetRecord().GetWatch())
	case job.NewsStuck:
		r.why = explain.StuckAndCure(n.GetJob(), n.GetStuck(), r.at)
	case job.NewsLate:
		r.why = whyLate(r.Notice, n.GetForecast())
	default:
		r.why = whyOf(record, then)
		if r.Members != "" && !api.HasItems(record) && (r.why == "" || len(record.GetSlots()) > maxPartsExplained) {
			r.why = "It " + r.Members + "."
		}
		r.isCut = len(record.GetSlots()) == 1 && lastAttempt(record.GetSlots()[0]).GetResult().GetTruncated()
		r.memberCount = countMembers(record, execution.Outcome(n.GetOutcome()))
		r.excerpt = excerptOf(record, execution.Outcome(n.GetOutcome()), then)
	}
	return r, nil
}

// job returns a job with its former versions, or nil if it is gone.
func (s *Sender) job(ctx context.Context, name string, uid uint64) (*orrerypb.JobView, error) {
	response, err := s.cfg.Ask(ctx, &orrerypb.Request{
		Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: name, Former: true}},
	})
	if err != nil {
		return nil, fmt.Errorf("read job %s: %s", name, err)
	}
	if answer := response.GetAnswer(); answer.GetCode() != "" && check.Code(answer.GetCode()) != check.NotFound {
		return nil, fmt.Errorf("read job %s: %s", name, answer.GetText())
	}
	if len(response.GetJobs()) != 1 || response.GetJobs()[0].GetRecord().GetUid() != uid {
		return nil, nil
	}
	return response.GetJobs()[0], nil
}

// whyMissed says when an execution was due that did not start, and why.
func whyMissed(n *orrerypb.Notification, record *orrerypb.ExecutionRecord, j job.Job) string {
	due, last := record.GetDueNs(), record.GetSkippedToNs()
	text := ""
	switch {
	case last > due:
		text = fmt.Sprintf("It was due from %s to %s. ", formatTime(due), formatTime(last))
	case due != 0:
		text = fmt.Sprintf("It was due at %s. ", formatTime(due))
	}
	if execution.Reason(n.GetReason()) == execution.ReasonUnplaced {
		text += whyUnplaced(j)
		if record != n.GetRecord() && execution.State(record.GetState()) != execution.StateClosed {
			text += " It has not been skipped, and starts when it has a member."
		}
		return text
	}
	if record == n.GetRecord() { // the notification's copy predates the decision
		record = &orrerypb.ExecutionRecord{Outcome: uint32(execution.OutcomeSkipped), Reason: n.GetReason()}
	}
	return text + explain.FromRecord(record, j).Text
}

// whyUnplaced says which members the job needs. Which are alive is not known here.
func whyUnplaced(j job.Job) string {
	var tags []string
	for _, name := range slices.Sorted(maps.Keys(j.Tags)) {
		value, _, _ := strings.Cut(j.Tags[name], ":") // without the number of members
		tags = append(tags, name+"="+value)
	}
	if tags == nil {
		return "No member was up and had a free slot in time."
	}
	return "No member with " + strings.Join(tags, ", ") + " was up and had a free slot in time."
}

func formatTime(ns int64) string { return wire.Time(ns).UTC().Format("2006-01-02 15:04:05Z") }

func whySlow(w *orrerypb.Watch) string {
	text := fmt.Sprintf("It has run for more than %s", time.Duration(w.GetForNs()).Round(time.Second))
	if w.GetUsual() {
		return text + ", which is longer than usual. It is still running."
	}
	return text + ", its slow_after limit. It is still running."
}

// whyLate says when a job is expected to end, and what holds it up.
func whyLate(n job.Notice, f *orrerypb.Forecast) string {
	text := fmt.Sprintf("Its execution for %s has to end by %s, ", n.Date, formatTime(f.GetByNs()))
	switch {
	case f.GetExpectedNs() == 0:
		text += "but will not end unless " + n.Culprit + " is run again."
	case n.ExpectedEnd.Sub(n.FinishBy) < time.Second: // the latest start has only just passed
		text += "but has fallen behind."
	default:
		text += "but is expected at " + formatTime(f.GetExpectedNs()) + " or later."
	}
	if len(f.GetPath()) > 1 {
		text += fmt.Sprintf(" It is held up by %s: %s.", n.Culprit, n.Path)
	}
	if unknown := f.GetUnmeasured(); len(unknown) > 0 {
		text += " The estimate includes no time for " + strings.Join(unknown, ", ") + ", " +
			"because too few executions are known."
	}
	return text
}

// whyOf explains how an execution ended, if its record still says.
func whyOf(record *orrerypb.ExecutionRecord, j job.Job) string {
	noAttempts := func(slot *orrerypb.SlotRecord) bool { return len(slot.GetAttempts()) == 0 }
	if record == nil || (!api.HasItems(record) && slices.ContainsFunc(record.GetSlots(), noAttempts)) {
		return ""
	}
	return explain.FromRecord(record, j).Text
}

// isNotable reports whether the report goes to receivers that do not want every end.
func (r *report) isNotable() bool { return r.event != 0 || r.always || r.asks() }

// isProblem reports whether something went wrong.
func (r *report) isProblem() bool { return r.event&problems != 0 }

func (r *report) tone() routing.Tone {
	switch {
	case r.asks():
		return routing.Question
	case r.isProblem():
		return routing.Problem
	}
	return routing.GoodNews
}

// cause returns the key by which executions are combined in one message.
func (r *report) cause() string {
	if r.asks() {
		return fmt.Sprint("question ", r.id)
	}
	if r.event == job.NewsFailure || r.event == 0 {
		return r.Outcome + " " + r.Reason
	}
	return r.News + " " + r.Reason
}

// headline describes the event in one line.
func (r *report) headline() string {
	how := r.Outcome
	switch {
	case r.asks():
		return oneLine(r.JobName+" needs an approval", maxTitle)
	case r.Reason == string(execution.ReasonIncomplete):
		return oneLine(r.JobName+" is incomplete", maxTitle)
	case r.Reason == string(execution.ReasonRejected):
		how = "was rejected"
	case r.event == job.NewsMissed && r.Reason == api.ReasonAway:
		return oneLine(r.JobName+" has left members out", maxTitle)
	case r.event == job.NewsMissed && r.Reason == string(execution.ReasonReplaced):
		return oneLine(r.JobName+" was replaced before it had done its work", maxTitle)
	case r.event == job.NewsMissed:
		return oneLine(r.JobName+" did not start", maxTitle)
	case r.event == job.NewsSlow:
		how = "is slow"
	case r.event == job.NewsStuck:
		how = "is stuck"
	case r.event == job.NewsLate:
		how = "will not finish in time"
	case r.event == job.NewsRecovery && r.recovers != 0 && r.recovers&^(job.NewsSlow|job.NewsLate) == 0:
		how = "finished successfully"
	case r.event == job.NewsRecovery:
		how = "has recovered"
	case r.Outcome == execution.OutcomeLost.String(), r.Outcome == execution.OutcomeCancelled.String():
		how = "was " + how
	}
	return oneLine(r.JobName+" "+how+r.where(), maxTitle)
}

// line describes this execution in a message about several.
func (r *report) line() string {
	if r.event == job.NewsLate { // it has no execution
		return oneLine(r.LateText(time.UTC), maxLine)
	}
	text := fmt.Sprintf("%s, execution %d", r.headline(), r.Execution)
	if origin := cmp.Or(r.File, r.ValuesText(), r.Key); origin != "" {
		text += " (" + oneLine(origin, 100) + ")"
	}
	if r.Date != "" {
		text += ", for " + r.Date
	}
	lines := strings.Split(cmp.Or(r.excerpt, strings.TrimSpace(plain(r.Output))), "\n")
	if r.event == job.NewsFailure && lines[len(lines)-1] != "" {
		text += ": " + lines[len(lines)-1]
	}
	return oneLine(text, maxLine)
}

// message formats a report. link is the public address of the API.
func (r *report) message(link string) message {
	return message{
		title:  r.headline(),
		good:   !r.isProblem(),
		asks:   r.asks(),
		why:    r.why,
		origin: r.origin(),
		output: r.ownOutput(),
		link:   r.link(link),
	}
}

// maxOrigin bounds each line of an origin, which leaves room for the output in a chat message.
const maxOrigin = 400

// origin tells this execution from others of its job: by its date, its file or key, and its values.
func (r *report) origin() string {
	var lines []string
	if r.Date != "" && r.event != job.NewsLate { // whyLate names it
		lines = append(lines, "Date: "+r.Date)
	}
	if r.File != "" {
		lines = append(lines, oneLine("File: "+r.File, maxOrigin))
	} else if r.Key != "" {
		lines = append(lines, oneLine("Key: "+r.Key, maxOrigin))
	}
	if values := r.ValuesText(); values != "" {
		lines = append(lines, cut("Values: "+values, maxOrigin))
	}
	return strings.Join(lines, "\n")
}

// ownOutput returns the excerpt of a failure, or else the end of the job's own output. It leaves out the exit status,
// which the field why already has.
func (r *report) ownOutput() string {
	if r.asks() {
		return ""
	}
	if r.excerpt != "" {
		return r.excerpt
	}
	if r.Success {
		text := strings.TrimRight(plain(r.Output), "\n ")
		if r.isCut {
			return "…" + text
		}
		return text
	}
	text := strings.TrimRight(plain(string(spool.Written([]byte(r.Output)))), "\n ")
	if text == fmt.Sprintf("exit status %d", r.ExitCode) {
		return ""
	}
	return text
}

func (r *report) link(address string) string {
	if address != "" && r.event == job.NewsLate {
		return strings.TrimRight(address, "/") + "/ui/#/jobs/" + url.PathEscape(r.JobName)
	}
	if address == "" || r.Execution == 0 {
		return address
	}
	return fmt.Sprintf("%s/ui/#/executions/%d", strings.TrimRight(address, "/"), r.Execution)
}
