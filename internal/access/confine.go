package access

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Scopes is the defined scopes of a cluster. It is immutable, and its zero value has none.
type Scopes struct {
	byName         map[string]*Scope
	users, avoided placement.Users // of all scopes, and of those that reserve them; nil: none
}

// NewScopes returns a set of scopes. It ignores [AllScopes], which confines nothing.
func NewScopes(all []Scope) Scopes {
	s := Scopes{byName: map[string]*Scope{}}
	add := func(users *placement.Users, c placement.Confinement) {
		if *users == nil {
			*users = placement.Users{}
		}
		users.Add(c)
	}
	for _, scope := range all {
		if scope.Name == AllScopes {
			continue
		}
		s.byName[scope.Name] = &scope
		if scope.AllowsAnyUser() {
			continue
		}
		for _, user := range scope.RunAs {
			c := placement.Confinement{Scope: scope.Name, Members: scope.Members, User: user}
			add(&s.users, c)
			if scope.ReservesUsers {
				add(&s.avoided, c)
			}
		}
	}
	return s
}

// Named returns a scope, or nil. It is shared and must not be modified.
func (s Scopes) Named(name string) *Scope { return s.byName[name] }

// Confine returns where and as whom a job may run, or nil if nothing restricts that.
func (s Scopes) Confine(j *job.Job) *placement.Confinement {
	if scope := s.byName[j.Scope()]; scope != nil || s.avoided == nil {
		return scope.Confine(j)
	}
	return &placement.Confinement{User: suOf(j), Avoids: s.avoided}
}

// MayIntrude reports whether a job is outside the defined scopes, in a cluster that lets it run as their users.
func (s Scopes) MayIntrude(j *job.Job) bool {
	return s.users != nil && s.byName[j.Scope()] == nil && s.avoided == nil && !j.Elsewhere()
}

// Intrusion returns the scope, with the user, as which a job of [Scopes.MayIntrude] would run on a member, or nil.
func (s Scopes) Intrusion(j *job.Job, m placement.Candidate) *placement.Confinement {
	if !s.MayIntrude(j) || !(placement.Placement{Tags: j.Tags}).Matches(m.Tags) {
		return nil
	}
	return s.users.OwnerOn(suOf(j), m)
}

// suOf returns the user that a job asks for, or "".
func suOf(j *job.Job) string {
	if j.Executor != option.ExecutorShell {
		return ""
	}
	return strings.TrimSpace(j.ExecutorConfig["su"])
}
