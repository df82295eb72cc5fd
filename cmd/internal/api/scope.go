package api

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// labelScopeField marks a job that shows its scope in the field scope instead of its metadata, where Dkron's clients
// would see an entry that they never sent.
const labelScopeField = "orrery/scope-field"

// SetScope sets the scope of a job, and where the job shows it.
func SetScope(w *job.Job, scope string, inMetadata bool) {
	w.Metadata = withEntry(w.Metadata, ScopeKey, scope)
	if !inMetadata {
		w.Labels = withEntry(w.Labels, labelScopeField, "")
	}
}

// HasScopeInMetadata reports whether a job with these labels shows its scope in its metadata, and
// not in the field scope.
func HasScopeInMetadata(labels map[string]string) bool {
	_, inField := labels[labelScopeField]
	return !inField
}

// scope stores the field scope in the job.
func (c *conversion) scope(w *job.Job, scope string) {
	switch other, both := w.Metadata[ScopeKey]; {
	case scope == "" || (both && other == scope):
	case both:
		c.fail(check.At(check.Invalidf("scope and metadata[%s] disagree: set only one of them", ScopeKey), "scope"))
	default:
		SetScope(w, scope, false)
	}
}

// takeScope is the inverse of [conversion.scope].
func (j *Job) takeScope() {
	if _, inField := j.takeLabel(labelScopeField); inField && j.Metadata[ScopeKey] != "" {
		j.Scope = j.Metadata[ScopeKey]
		j.Metadata = maps.Clone(j.Metadata)
		delete(j.Metadata, ScopeKey)
		if len(j.Metadata) == 0 {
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
func (n Named) ToScope() (access.Scope, error) {
	s := access.Scope{
		Name:        n.Scope,
		Description: n.Description,
		Members:     n.Members,
		RunAs:       n.RunAs,
		Secrets:     n.Secrets,
		Notify:      n.Notify,
		OwnerEmail:  n.OwnerEmail,
		Roles: map[access.Role][]string{
			access.RoleAdmin: n.Admin,
			access.RoleWrite: n.Write,
			access.RoleRun:   n.Run,
			access.RoleRead:  n.Read,
		},
	}
	c := conversion{}
	s.Quotas = c.quotas(n.Quotas)
	var err error
	s.ReadTokens = n.ReadTokens
	s.Pipelines, err = toPipelines(n.Pipelines)
	if err != nil {
		return s, err
	}
	s.NotifyWhen, err = job.ParseNews(n.NotifyWhen)
	if err != nil {
		return s, check.OfValue("notify_when", err)
	}
	return s, cmp.Or(c.errs...)
}

// FromScope is the inverse of [Named.ToScope].
func FromScope(s access.Scope) Named {
	return Named{
		Scope:       s.Name,
		Description: s.Description,
		Members:     s.Members,
		RunAs:       s.RunAs,
		Secrets:     s.Secrets,
		Quotas:      fromQuotas(s.Quotas),
		Admin:       s.Roles[access.RoleAdmin],
		Write:       s.Roles[access.RoleWrite],
		Run:         s.Roles[access.RoleRun],
		Read:        s.Roles[access.RoleRead],
		Pipelines:   fromPipelines(s.Pipelines),
		ReadTokens:  s.ReadTokens,
		Notify:      s.Notify,
		NotifyWhen:  s.NotifyWhen.Names(),
		OwnerEmail:  s.OwnerEmail,
	}
}

// DescribeScope says where and as whom the jobs of a scope run.
func DescribeScope(s access.Scope) string {
	if s.Name == access.AllScopes {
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

// ScopeKey is the metadata key that holds the scope of a job. Dkron's clients preserve metadata.
const ScopeKey = job.ScopeKey
