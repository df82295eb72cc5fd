package gateway

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Changes are recorded twice. The replicated state stores a row with each change. In addition, the member that
// receives the request logs a line before and after it. These lines also cover rejected requests and those in progress
// when the member crashed.

// actionBookJob has no row: a booking names its author itself.
const actionBookJob = "book_job"

// loggedActions has the two vocabularies, where they differ: the action in a row of the state, and that in a line of
// the log. A line is written before the state has decided, for example whether a job is created or updated.
var loggedActions = map[string]string{
	store.ActionCreateJob:      "write_job",
	store.ActionUpdateJob:      "write_job",
	store.ActionEnableJob:      "toggle_job",
	store.ActionDisableJob:     "toggle_job",
	store.ActionRetryExecution: "repair_execution",
	store.ActionMarkDone:       "repair_execution",
	store.ActionPutCalendar:    "write_calendar",
	store.ActionDeleteCalendar: "write_calendar",
	store.ActionPutPause:       "write_pause",
	store.ActionDeletePause:    "write_pause",
	store.ActionResumePause:    "write_pause",
	store.ActionPutResource:    "write_resource",
	store.ActionDeleteResource: "write_resource",
	store.ActionPutScope:       "write_scope",
	store.ActionDeleteScope:    "write_scope",
}

// LoggedAction returns the name in the log for one of the Action constants of package store.
func LoggedAction(action string) string { return cmp.Or(loggedActions[action], action) }

// Note adds a row to the audit log, for an action outside the replicated state.
func (c *Client) Note(action, about, scope string) error {
	request := &orrerypb.Request{
		Body: &orrerypb.Request_Note{Note: &orrerypb.Note{Action: action, About: about, Scope: scope}},
	}
	if err := c.Part("/note").sign(request); err != nil {
		return err
	}
	c.request.Listener.Writing(action, about)
	_, err := c.commit(request)
	return err
}

// Audit returns a range of the audit log, and its length.
func (c *Client) Audit(r *orrerypb.ListAuditRequest, p Range) ([]*orrerypb.AuditRecord, int, error) {
	return collect(
		p,
		true,
		(*orrerypb.AuditRecord).GetId,
		func(start, limit uint64) ([]*orrerypb.AuditRecord, uint64, error) {
			page := proto.CloneOf(r) // the Gateway actor retains requests
			page.Start = start
			page.Limit = limit
			response, err := c.read(auditRequest(page))
			c.reflects(response.GetIndex())
			return response.GetAudit(), response.GetTotal(), err
		},
	)
}

// FirstAuditRows returns the start of the audit log, up to r.Limit rows.
func (c *Client) FirstAuditRows(r *orrerypb.ListAuditRequest) ([]*orrerypb.AuditRecord, error) {
	response, err := c.read(auditRequest(r))
	return response.GetAudit(), err
}

func auditRequest(r *orrerypb.ListAuditRequest) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: r}}
}
