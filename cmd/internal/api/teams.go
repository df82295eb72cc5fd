package api

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// labelScopeField marks a job that shows its scope in the field scope instead of its metadata, where Dkron's clients
// would see an entry that they never sent.
const labelScopeField = "orrery/scope-field"

// SetScope sets the scope of a job, and where the job shows it.
func SetScope(w *orrery.Job, scope string, inMetadata bool) {
	if w.Metadata = withLabel(w.Metadata, ScopeKey, scope); !inMetadata {
		w.Labels = withLabel(w.Labels, labelScopeField, "")
	}
}

// HasScopeInMetadata reports where a job with these labels shows its scope.
func HasScopeInMetadata(labels map[string]string) bool {
	_, inField := labels[labelScopeField]
	return !inField
}

// scope stores the field scope in the job.
func (c *conversion) scope(w *orrery.Job, scope string) {
	switch other, both := w.Metadata[ScopeKey]; {
	case scope == "" || both && other == scope:
	case both:
		c.fail(orrery.Invalidf("scope and metadata[%s] disagree: set only one of them", ScopeKey))
	default:
		SetScope(w, scope, false)
	}
}

// takeScope is the inverse of [conversion.scope].
func (j *Job) takeScope() {
	if _, inField := j.takeLabel(labelScopeField); inField && j.Metadata[ScopeKey] != "" {
		j.Scope, j.Metadata = j.Metadata[ScopeKey], maps.Clone(j.Metadata)
		if delete(j.Metadata, ScopeKey); len(j.Metadata) == 0 {
			j.Metadata = nil
		}
	}
}

// InScope returns the scope of the job, wherever it shows it, or "".
func (j *Job) InScope() string {
	if j.Scope != "" {
		return j.Scope
	}
	return j.Metadata[ScopeKey]
}

// ToScope is like ToPause, for a scope.
func (n Named) ToScope() (orrery.Scope, error) {
	s := orrery.Scope{
		Name: n.Scope, Description: n.Description, Members: n.Members, RunAs: n.RunAs, Secrets: n.Secrets, Notify: n.Notify, OwnerEmail: n.OwnerEmail,
		Roles: map[orrery.Role][]string{orrery.RoleAdmin: n.Admin, orrery.RoleWrite: n.Write, orrery.RoleRun: n.Run, orrery.RoleRead: n.Read},
	}
	var err error
	if s.NotifyWhen, err = orrery.ParseNews(n.NotifyWhen); err != nil {
		return s, orrery.Invalidf("notify_when %v", err)
	}
	return s, nil
}

// FromScope is the inverse of [Named.ToScope].
func FromScope(s orrery.Scope) Named {
	return Named{
		Scope: s.Name, Description: s.Description, Members: s.Members, RunAs: s.RunAs, Secrets: s.Secrets,
		Admin: s.Roles[orrery.RoleAdmin], Write: s.Roles[orrery.RoleWrite], Run: s.Roles[orrery.RoleRun], Read: s.Roles[orrery.RoleRead],
		Notify: s.Notify, NotifyWhen: s.NotifyWhen.Names(), OwnerEmail: s.OwnerEmail,
	}
}

// DescribeScope says where and as whom the jobs of a scope run.
func DescribeScope(s orrery.Scope) string {
	if s.Name == orrery.AllScopes {
		return "the whole cluster"
	}
	var tags []string
	for _, key := range slices.Sorted(maps.Keys(s.Members)) {
		tags = append(tags, key+"="+s.Members[key])
	}
	where, who := "all members", strings.Join(s.RunAs, " or ")
	if tags != nil {
		where = "members with " + strings.Join(tags, ", ")
	}
	if s.AllowsAnyUser() {
		who = "any user"
	}
	return "runs on " + where + ", as " + who
}

// RoleProxy is the role of a token that may vouch for people. It is worth admin in the whole cluster.
const RoleProxy = "proxy"

// Token is a token of the cluster, or a person's login.
type Token struct {
	ID        string    `json:"id"`
	Name      string    `json:"name" doc:"unique in its scope; of a login, the person"`
	Scope     string    `json:"scope,omitempty" doc:"* is the whole cluster; absent for a login"`
	Role      string    `json:"role,omitempty" enum:"ping,read,run,write,admin,proxy" doc:"absent for a login, whose roles follow from its groups"`
	Groups    []string  `json:"groups,omitempty" doc:"of a login"`
	By        string    `json:"by" doc:"who created it"`
	CreatedAt time.Time `json:"created_at"`
	ExpiresAt time.Time `json:"expires_at"`
	LastUsed  string    `json:"last_used,omitempty" doc:"the date of its last use, in UTC; absent if there was none"`
	Token     string    `json:"token,omitempty" doc:"the token itself: only in the response that creates it"`
}

// FromToken converts a token to its JSON form.
func FromToken(w *orrerypb.TokenRecord) Token {
	t := Token{
		ID: FormatID(w.GetId()), Name: w.GetName(), Scope: w.GetScope(), Groups: w.GetGroups(), By: w.GetAuthor().GetWho(),
		CreatedAt: wire.Time(w.GetCreatedNs()), ExpiresAt: wire.Time(w.GetExpiresNs()),
	}
	if w.GetProxy() {
		t.Role = RoleProxy
	} else if w.GetRole() != 0 {
		t.Role = orrery.Role(w.GetRole()).String()
	}
	if w.GetUsedNs() != 0 {
		t.LastUsed = wire.Time(w.GetUsedNs()).UTC().Format(time.DateOnly)
	}
	return t
}

// TokenName returns what the audit log calls the caller with a token: scope/name, or the person of a login.
func TokenName(w *orrerypb.TokenRecord) string {
	if w.GetScope() == "" {
		return w.GetName()
	}
	return w.GetScope() + "/" + w.GetName()
}

// TokenRequest is the request body that creates a token.
type TokenRequest struct {
	Name    string   `json:"name" doc:"as for jobs; it appears in the audit log"`
	Role    string   `json:"role" enum:"ping,read,run,write,admin,proxy"`
	Scope   string   `json:"scope,omitempty" doc:"a defined scope, or * for the whole cluster. Default: the only one that the caller administers"`
	Expires Duration `json:"expires,omitempty" doc:"how long it is valid, at most a year; default 90d"`
	Hash    string   `json:"hash,omitempty" doc:"SHA-256 of a token that the client has drawn, in hexadecimal; only then can the request be repeated safely. Default: the member draws one"`
}

// Revoked lists the tokens and logins that a request has revoked.
type Revoked struct {
	IDs []string `json:"ids" nullable:"false"`
}

// Grant is a role of the caller.
type Grant struct {
	Scope string `json:"scope" doc:"* is the whole cluster"`
	Role  string `json:"role" enum:"ping,read,run,write,admin"`
	Group string `json:"group,omitempty" doc:"the group or address that gives it to a person; * is everyone who logs in"`
}
