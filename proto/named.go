package proto

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The kinds of named definitions.
const (
	KindCalendar = "calendar"
	KindPause    = "pause"
	KindResource = "resource"
	KindScope    = "scope"
)

// FromCalendar converts a calendar to the wire.
func FromCalendar(c schedule.Calendar) *orrerypb.Named {
	return &orrerypb.Named{Kind: KindCalendar, Name: c.Name, Description: c.Description, Scope: c.Scope, Dates: c.Dates}
}

// ToCalendar is the inverse of FromCalendar. nil is the zero value.
func ToCalendar(w *orrerypb.Named) schedule.Calendar {
	return schedule.Calendar{
		Name: w.GetName(), Description: w.GetDescription(), Scope: w.GetScope(), Dates: w.GetDates(),
	}
}

// FromResource converts a resource to the wire.
func FromResource(r placement.Resource) *orrerypb.Named {
	return &orrerypb.Named{
		Kind:        KindResource,
		Name:        r.Name,
		Description: r.Description,
		Capacity:    r.Capacity,
		Scope:       r.Scope,
	}
}

// ToResource is the inverse of FromResource. nil is the zero value.
func ToResource(w *orrerypb.Named) placement.Resource {
	return placement.Resource{
		Name:        w.GetName(),
		Description: w.GetDescription(),
		Capacity:    w.GetCapacity(),
		Scope:       w.GetScope(),
	}
}

// FromPause converts a pause to the wire.
func FromPause(p pause.Pause) *orrerypb.Named {
	return &orrerypb.Named{Kind: KindPause, Name: p.Name, Description: p.Description, Pause: &orrerypb.Pause{
		Schedule:      p.Schedule,
		ForNs:         int64(p.For),
		Timezone:      p.Timezone,
		Days:          FromDays(p.Days),
		FromNs:        Nanos(p.From),
		UntilNs:       Nanos(p.Until),
		ResumedNs:     Nanos(p.Resumed),
		ResumedMissed: uint32(p.ResumedMissed),
		Jobs:          p.Jobs,
		Scope:         p.Scope,
		Members:       p.Members,
		Missed:        uint32(p.Missed),
		Holds:         uint32(p.Holds),
	}}
}

// ToPause is the inverse of FromPause. nil is the zero value.
func ToPause(w *orrerypb.Named) pause.Pause {
	p := w.GetPause()
	return pause.Pause{
		Name:          w.GetName(),
		Description:   w.GetDescription(),
		Schedule:      p.GetSchedule(),
		For:           time.Duration(p.GetForNs()),
		Timezone:      p.GetTimezone(),
		Days:          ToDays(p.GetDays()),
		From:          Time(p.GetFromNs()),
		Until:         Time(p.GetUntilNs()),
		Resumed:       Time(p.GetResumedNs()),
		ResumedMissed: pause.Missed(narrow(p.GetResumedMissed())),
		Jobs:          p.GetJobs(),
		Scope:         p.GetScope(),
		Members:       p.GetMembers(),
		Missed:        pause.Missed(narrow(p.GetMissed())),
		Holds:         pause.Holds(narrow(p.GetHolds())),
	}
}

// FromScope converts the definition of a scope to the wire.
func FromScope(s access.Scope) *orrerypb.Named {
	team := &orrerypb.Scope{
		Members:    s.Members,
		RunAs:      s.RunAs,
		Secrets:    s.Secrets,
		Notify:     s.Notify,
		NotifyWhen: uint32(s.NotifyWhen),
		OwnerEmail: s.OwnerEmail,
	}
	for _, role := range slices.Backward(slices.Sorted(maps.Keys(s.Roles))) {
		for _, group := range s.Roles[role] {
			team.Roles = append(team.Roles, &orrerypb.Grant{Role: uint32(role), Group: group})
		}
	}
	team.ReadTokens = s.ReadTokens
	for _, p := range s.Pipelines {
		team.Pipelines = append(team.Pipelines, &orrerypb.Pipeline{
			Name:     p.Name,
			Issuer:   p.Issuer,
			Audience: p.Audience,
			Claims:   p.Claims,
			Role:     uint32(p.Role),
		})
	}
	team.Quotas = rekey[string](s.Quotas)
	return &orrerypb.Named{Kind: KindScope, Name: s.Name, Description: s.Description, Team: team}
}

// ToScope is the inverse of FromScope. nil is the zero value.
func ToScope(w *orrerypb.Named) access.Scope {
	t := w.GetTeam()
	s := access.Scope{
		Name:        w.GetName(),
		Description: w.GetDescription(),
		Members:     t.GetMembers(),
		RunAs:       t.GetRunAs(),
		Secrets:     t.GetSecrets(),
		Notify:      t.GetNotify(),
		NotifyWhen:  job.News(narrow(t.GetNotifyWhen())),
		OwnerEmail:  t.GetOwnerEmail(),
	}
	s.ReadTokens = t.GetReadTokens()
	for _, p := range t.GetPipelines() {
		s.Pipelines = append(s.Pipelines, ToPipeline(p))
	}
	s.Quotas = rekey[access.Quota](t.GetQuotas())
	for _, grant := range t.GetRoles() {
		if s.Roles == nil {
			s.Roles = map[access.Role][]string{}
		}
		role := access.Role(narrow(grant.GetRole()))
		s.Roles[role] = append(s.Roles[role], grant.GetGroup())
	}
	return s
}

// rekey converts the keys of a map. An empty one becomes nil.
func rekey[To, From ~string](from map[From]int64) (to map[To]int64) {
	for key, n := range from {
		if to == nil {
			to = map[To]int64{}
		}
		to[To(key)] = n
	}
	return to
}

// ToRights returns the rights that grants add up to.
func ToRights(grants []*orrerypb.Grant) access.Rights {
	rights := access.Rights{}
	for _, g := range grants {
		rights[g.GetScope()] = max(rights[g.GetScope()], access.Role(narrow(g.GetRole())))
	}
	return rights
}

// ScopeOf returns the scope that a named definition belongs to, or "". A scope belongs to itself.
func ScopeOf(w *orrerypb.Named) string {
	if w.GetKind() == KindScope {
		return w.GetName()
	}
	return cmp.Or(w.GetScope(), w.GetPause().GetScope())
}

// ToPipeline converts a pipeline of a scope.
func ToPipeline(w *orrerypb.Pipeline) access.Pipeline {
	return access.Pipeline{
		Name:     w.GetName(),
		Issuer:   w.GetIssuer(),
		Audience: w.GetAudience(),
		Claims:   w.GetClaims(),
		Role:     access.Role(narrow(w.GetRole())),
	}
}
