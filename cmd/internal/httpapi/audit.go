package httpapi

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Changes are recorded twice. The replicated state stores a row with each change. In addition, the member
// that receives the request logs a line before and after each change, at any log level. These lines also
// cover rejected requests and those in progress when the member crashed.

// withoutLeader lists the actions that are possible without a leader. They help to repair a cluster, so
// they proceed even if they cannot be recorded within auditTimeout.
var withoutLeader = map[string]bool{
	store.ActionLeave: true, store.ActionJoin: true, store.ActionDrainMember: true, store.ActionUndrainMember: true,
	store.ActionRemoveMember: true, store.ActionTakeSnapshot: true, store.ActionSaveRecording: true, store.ActionChooseState: true,
}

const auditTimeout = 2 * time.Second

// auditBefore records an action outside the replicated state, before it runs.
func (c *call) auditBefore() error {
	if c.op.auditAction == "" || c.who.forwarded || c.api.opts.Out != nil { // the member that forwarded it has recorded it
		return nil
	}
	if c.op.body == bodyJob { // the handler records it, once it knows the job
		return nil
	}
	return c.record(c.op.auditAction, c.r.PathValue("name")+c.r.PathValue("id"), "")
}

// record adds a row to the audit log.
func (c *call) record(action, about, scope string) error {
	ctx, cancel := c.r.Context(), func() {}
	if withoutLeader[action] {
		ctx, cancel = context.WithTimeout(ctx, auditTimeout)
	}
	defer cancel()
	request := &orrerypb.Request{Body: &orrerypb.Request_Note{Note: &orrerypb.Note{Action: action, About: about, Scope: scope}}}
	if err := c.addIdentity("/note", request); err != nil {
		return err
	}
	c.logBefore(action, about)
	_, err := c.api.ask(ctx, request)
	switch {
	case orrery.CodeOf(err) == orrery.Conflict: // servers of an older release have no audit log
		return nil
	case err != nil && orrery.CodeOf(err) != orrery.Forbidden && withoutLeader[action] && c.r.Context().Err() == nil:
		c.warn("this may be missing from the audit log: " + err.Error())
		return nil
	}
	return err
}

// author returns the caller as stored in the state.
func (c *call) author() *orrerypb.Author {
	author := c.who.author()
	author.From, author.Member = cmp.Or(c.proxiedFrom(), hostOf(c.r.RemoteAddr)), c.api.self
	return author
}

// logBefore logs an action and its target before it runs.
func (c *call) logBefore(action, on string) {
	c.api.logAudit(c, "before", slog.String("action", action), slog.String("on", on))
}

// logChange logs the result of one of several changes.
func (c *call) logChange(action, on string, err error) {
	if c.op.body != bodyJobs && c.op.body != bodyFile {
		return // logAfter covers this
	}
	failed := ""
	if err != nil {
		failed = err.Error()
	}
	c.api.logAudit(c, "after", slog.String("action", action), slog.String("on", on), slog.String("error", failed))
}

// logAfter logs the result of a request that changed something or was rejected.
func (c *call) logAfter(took time.Duration) {
	read := c.op.method == http.MethodGet && c.op.auditAction == "" && c.errorText == ""
	if read || c.who.forwarded { // the forwarding member logs it
		return
	}
	c.api.logAudit(c, "after", slog.Int("status", c.w.status()), slog.String("error", c.errorText), slog.Duration("took", took))
}

// logSession logs a login or logout and whether it succeeded.
func (a *API) logSession(c *call, action string) {
	a.logAudit(c, "after", slog.String("action", action), slog.String("error", c.errorText))
}

// logAudit writes a line regardless of the log level.
func (a *API) logAudit(c *call, when string, more ...slog.Attr) {
	line := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	attrs := append([]slog.Attr{
		slog.String("who", c.who.name),
		slog.String("from", cmp.Or(c.proxiedFrom(), c.r.RemoteAddr)),
		slog.String("way", c.who.way),
		slog.String("method", c.r.Method),
		slog.String("path", c.r.URL.Path),
		slog.String("request_id", c.params.Key),
		slog.String("when", when),
	}, more...)
	line.AddAttrs(slog.Attr{Key: "audit", Value: slog.GroupValue(attrs...)})
	_ = a.log.Handler().Handle(context.WithoutCancel(c.r.Context()), line) // there is nowhere to report a logging error
}

// actionWriteJob is logged before a job is written, when it is not yet known whether it is created or updated.
const actionWriteJob = "write_job"

// actionOf returns the action and target of a request, as far as they are known in advance.
func actionOf(r *orrerypb.Request) (action, on string) {
	switch b := r.GetBody().(type) {
	case *orrerypb.Request_PutJob:
		return actionWriteJob, b.PutJob.GetJob().GetName()
	case *orrerypb.Request_DeleteJob:
		return store.ActionDeleteJob, b.DeleteJob.GetName()
	case *orrerypb.Request_Toggle:
		return "toggle_job", b.Toggle.GetName()
	case *orrerypb.Request_Run:
		return store.ActionRunJob, b.Run.GetName()
	case *orrerypb.Request_Backfill:
		return store.ActionBackfillJob, b.Backfill.GetName()
	case *orrerypb.Request_RunForDate:
		return store.ActionRunJob, b.RunForDate.GetName()
	case *orrerypb.Request_StartBackfill:
		return store.ActionBackfillJob, strings.Join(b.StartBackfill.GetNames(), ",")
	case *orrerypb.Request_CancelBackfill:
		return store.ActionCancelBackfill, api.FormatID(b.CancelBackfill.GetId())
	case *orrerypb.Request_Book:
		return "book_job", b.Book.GetName()
	case *orrerypb.Request_CancelBooking:
		return store.ActionCancelBooking, b.CancelBooking.GetJob()
	case *orrerypb.Request_Repair:
		return "repair_execution", api.FormatID(b.Repair.GetExecution())
	case *orrerypb.Request_WriteNamed:
		return "write_" + b.WriteNamed.GetNamed().GetKind(), b.WriteNamed.GetNamed().GetName()
	case *orrerypb.Request_RerunEarly:
		return store.ActionRerunEarly, b.RerunEarly.GetName()
	case *orrerypb.Request_ClearHistory:
		return store.ActionClearHistory, b.ClearHistory.GetName()
	case *orrerypb.Request_Cancel:
		return store.ActionCancelExecution, strconv.FormatUint(b.Cancel.GetExecution(), 10)
	case *orrerypb.Request_Pause:
		return store.PauseAction(b.Pause.GetPaused(), b.Pause.GetWrites()), ""
	case *orrerypb.Request_Config:
		return store.ActionSetConfig, ""
	case *orrerypb.Request_WriteToken:
		if token := b.WriteToken.GetCreate(); token != nil {
			return store.ActionCreateToken, api.TokenName(token)
		}
		return store.ActionRevokeToken, cmp.Or(b.WriteToken.GetRevokeBy(), api.FormatID(b.WriteToken.GetRevoke()))
	case *orrerypb.Request_PutSecret:
		return store.ActionSetSecret, b.PutSecret.GetName()
	case *orrerypb.Request_RemoveSecret:
		return store.ActionRemoveSecret, b.RemoveSecret.GetName()
	}
	return "", ""
}

type auditParams struct {
	Job string `query:"job" doc:"only actions on this job"`
	Who string `query:"who" doc:"only actions of this person or token"`
	createdParams
	listParams
}

// audit returns the audit log.
func (a *API) audit(c *call, q auditParams) error {
	from, to := q.nanos()
	rows, total, err := collect(q.page(), true, (*orrerypb.AuditRecord).GetId, func(start, limit uint64) ([]*orrerypb.AuditRecord, uint64, error) {
		response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{
			Job: q.Job, Who: q.Who, FromNs: from, ToNs: to,
			Ascending: !q.descending("DESC"), Start: start, Limit: limit,
		}}})
		c.setIndex(response.GetIndex())
		return response.GetAudit(), response.GetTotal(), err
	})
	if err != nil {
		return err
	}
	all := []api.AuditRow{}
	for _, row := range rows {
		all = append(all, api.FromAudit(row))
	}
	return c.list(total, all)
}
