package httpapi

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// auditRoutes are only for admins, since the log shows token names and client addresses.
var auditRoutes = []operation{{
	method:   "GET",
	path:     "/v1/audit",
	id:       "audit",
	summary:  "the audit log, latest first",
	needs:    adminScope,
	common:   prettyRead,
	response: typeOf[[]api.AuditRow](),
	handler:  withParams(listAudit),
}}

type auditParams struct {
	Job     string `query:"job" doc:"only actions on this job"`
	Who     string `query:"who" doc:"only actions of this person or token"`
	Before  int    `query:"before" doc:"only entries with a lower id. Where the log continues in the archive, the header X-Orrery-More has the value for the next page"`
	Archive *bool  `query:"archive" doc:"continue in the archive where the state ends; the default"`
	createdParams
	listParams
}

func listAudit(c *call, q auditParams) error {
	request := &orrerypb.ListAuditRequest{
		Job:       q.Job,
		Who:       q.Who,
		FromNs:    wire.Nanos(q.From.Time),
		ToNs:      wire.Nanos(q.To.Time),
		Ascending: !q.descending("DESC"),
	}
	page, err := c.client().AuditPage(gateway.AuditQuery{
		Filter:    request,
		Range:     q.page(),
		Before:    uint64(q.Before),
		ByOffset:  q.Start != nil,
		NoArchive: !valueOr(q.Archive, true),
	})
	c.setMissing(page.Missing)
	if page.More != 0 {
		c.w.Header().Set(headerMore, api.FormatID(page.More))
	}
	all := []api.AuditRow{}
	for _, row := range page.Rows {
		all = append(all, api.FromAudit(row))
	}
	return c.replyList(all, page.Total, err)
}

// withoutLeader lists the actions that are possible without a leader. They help to repair a cluster, so
// they proceed even if they cannot be recorded within auditTimeout.
var withoutLeader = map[string]bool{
	store.ActionLeave:         true,
	store.ActionJoin:          true,
	store.ActionDrainMember:   true,
	store.ActionUndrainMember: true,
	store.ActionRemoveMember:  true,
	store.ActionTakeSnapshot:  true,
	store.ActionSaveRecording: true,
	store.ActionChooseState:   true,

	store.ActionTransferLeadership: true, // a leader whose disk hangs records nothing
}

const auditTimeout = 2 * time.Second

// auditBefore records an action outside the replicated state, before it runs.
func (c *call) auditBefore() error {
	if c.op.auditAction == "" || c.who.Forwarded || c.api.opts.NoCluster != nil {
		// The member that forwarded it has recorded it.
		return nil
	}
	if c.op.body == bodyJob { // the handler records it, once it knows the job
		return nil
	}
	if c.op.auditAction == store.ActionRemoveMember {
		// Likewise, unless it is a remote worker, whose removal the state records.
		return nil
	}
	about, scope := c.r.PathValue("name")+c.r.PathValue("id"), ""
	if c.op.auditAction == actionTestReceiver {
		scope = notify.ScopeOfReceiver(about)
	}
	return c.record(c.op.auditAction, about, scope)
}

// record adds a row to the audit log.
func (c *call) record(action, about, scope string) error {
	if !withoutLeader[action] {
		return c.client().Note(action, about, scope)
	}
	if err := c.client().CheckKey(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), auditTimeout)
	defer cancel()
	err := c.client().WithContext(ctx).Note(action, about, scope)
	if err != nil && check.CodeOf(err) != check.Forbidden && c.r.Context().Err() == nil {
		c.warn("this may be missing from the audit log: " + err.Error())
		return nil
	}
	return err
}

// logAfter logs the result of a request that changed something or was rejected.
func (c *call) logAfter(took time.Duration) {
	read := c.op.method == http.MethodGet && c.op.auditAction == "" && c.errorText == ""
	if read || c.who.Forwarded { // the forwarding member logs it
		return
	}
	c.logAudit(
		"after",
		slog.Int("status", c.w.status()),
		slog.String("error", c.errorText),
		slog.Duration("took", took),
	)
}

// logSession logs a login or logout and whether it succeeded.
func (c *call) logSession(action string) {
	c.logAudit("after", slog.String("action", action), slog.String("error", c.errorText))
}

// logAudit writes a line regardless of the log level.
func (c *call) logAudit(when string, more ...slog.Attr) {
	scope := ""
	if wrote := c.wroteIn.Load(); wrote != nil && when == "after" {
		scope = *wrote
	}
	c.logAuditIn(scope, when, more...)
}

// logAuditIn is logAudit for an action in a scope. Without one, it names the caller's if there is only one.
func (c *call) logAuditIn(scope, when string, more ...slog.Attr) {
	line := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	if own := c.who.Rights.Where(access.RolePing); scope == "" && len(own) == 1 && own[0] != access.AllScopes {
		scope = own[0]
	}
	attrs := append(make([]slog.Attr, 0, 10+len(more)),
		slog.String("who", c.who.Name),
		slog.String("from", cmp.Or(c.proxiedFrom(), c.r.RemoteAddr)),
		slog.String("way", c.who.Way),
		slog.String("scope", scope),
		slog.String("role", c.who.roleIn(scope)),
		slog.Any("groups", c.who.grantingGroups()),
		slog.String("method", c.r.Method),
		slog.String("path", c.r.URL.Path),
		slog.String("request_id", c.params.Key),
		slog.String("when", when),
	)
	attrs = append(attrs, more...)
	if c.who.Person != "" {
		attrs = append(attrs, slog.String("person", c.who.Person))
	}
	if run := c.who.Run; run != (api.PipelineRun{}) {
		attrs = append(attrs,
			slog.String("actor", run.Actor), slog.String("run", run.ID), slog.String("commit", run.Commit))
	}
	line.AddAttrs(slog.Attr{Key: "audit", Value: slog.GroupValue(attrs...)})
	// There is nowhere to report a logging error.
	_ = c.api.log.Handler().Handle(context.WithoutCancel(c.r.Context()), line)
}

// roleIn returns the name of the caller's role in a scope, or "" if it has none there.
func (who caller) roleIn(scope string) string {
	if role := max(who.Rights[scope], who.Rights[access.AllScopes]); role != 0 {
		return role.String()
	}
	return ""
}

// maxLoggedGroups keeps a line within the size that receivers accept.
const maxLoggedGroups = 20

// grantingGroups returns the first groups that give a person roles. A provider may name hundreds of others.
func (who caller) grantingGroups() []string {
	groups := []string{}
	for _, grant := range who.grants {
		if group := grant.GetGroup(); group != "" && !slices.Contains(groups, group) && len(groups) < maxLoggedGroups {
			groups = append(groups, group)
		}
	}
	return groups
}
