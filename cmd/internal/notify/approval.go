package notify

import (
	"context"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The question of a run that waits for an approval is neither a problem nor a success. It goes to the receivers that
// people read, each in a message of its own, and to none that would raise or resolve an alert.

// asks reports whether the report is such a question.
func (r *report) asks() bool { return r.Kind == gate.NotificationAsked }

// isAnswered reports whether a notification is a question that is no longer open. That of a backfill is always sent,
// as it stands for the other dates too. The error is temporary.
func (s *Sender) isAnswered(ctx context.Context, n *orrerypb.Notification) (bool, error) {
	if n.GetKind() != gate.NotificationAsked || n.GetRecord().GetBackfill() != 0 {
		return false, nil
	}
	record, _, err := s.record(ctx, n)
	isOpen := gate.AwaitsApproval(record) && record.Approval.Digest == n.GetRecord().GetApproval().GetDigest()
	return !isOpen, err
}

// addQuestion adds the question of an execution, which may be nil, to template data. address is that of the API, or "".
func addQuestion(notice *job.Notice, record *orrerypb.ExecutionRecord, items []*orrerypb.ItemValues, address string) {
	notice.ExitCode = 0
	notice.Output = questionOf(record) + describeAsked(record.GetApproval(), items)
	r := &report{Notice: *notice, why: notice.Output}
	m := r.message(address)
	notice.Link = m.link
	notice.Report = m.title + "\n\n" + m.body() + "\n"
}

// questionOf says who may approve an execution, and until when.
func questionOf(record *orrerypb.ExecutionRecord) string {
	if record == nil {
		return ""
	}
	text := explain.FromRecord(record, job.Job{}).Text
	if who := record.GetAuthor().GetWho(); who != "" {
		text += " It was started by " + oneLine(who, maxOrigin) + "."
	}
	if record.GetRepairs() != 0 {
		text += fmt.Sprintf(" It retries the unfinished work of execution %d.", record.GetRepairs())
	}
	if record.GetOwnDate() {
		text += " It is for " + schedule.Date(record.GetDate()).String() + "."
	}
	if record.GetBackfill() != 0 {
		text += fmt.Sprintf(" Each date of backfill %d needs its own approval.", record.GetBackfill())
	}
	return text
}

// describeAsked returns a new line with the first items of a question and their own values, or "" if it has no items.
// items is nil for an execution on members. The line ends between two items, since half an amount would mislead.
func describeAsked(a *orrerypb.Approval, items []*orrerypb.ItemValues) string {
	if a.GetItemCount() == 0 {
		return ""
	}
	var shown []string
	length := 0
	for i, text := range a.Items {
		if i < len(items) && len(items[i].Values) > 0 {
			text += " (" + api.DescribeValues(api.FromValues(items[i].Values)) + ")"
		}
		length += len(text)
		if i > 0 && length > maxOrigin {
			break
		}
		shown = append(shown, oneLine(text, maxOrigin))
	}
	if len(shown) < int(a.ItemCount) {
		shown = append(shown, "…")
	}
	return fmt.Sprintf("\nItems (%d): %s", a.ItemCount, strings.Join(shown, ", "))
}
