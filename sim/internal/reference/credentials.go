package reference

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Secrets and API tokens change no run. They belong to scopes, and tokens count for a quota.

// APIToken is a token of the cluster.
type APIToken struct {
	ID      uint64
	Name    string
	Scope   string // "*": the whole cluster
	Expires time.Duration
}

// PutSecret stores a secret. It keeps its scope unless another one is given; "*" is none.
func (s *Scheduler) PutSecret(name, scope string) { s.secrets[name] = s.scopeOfSecret(name, scope) }

func (s *Scheduler) scopeOfSecret(name, given string) string {
	if given == "*" {
		return ""
	}
	return cmp.Or(given, s.secrets[name])
}

// CheckPutSecret returns why [Scheduler.PutSecret] must be refused, or nil.
func (s *Scheduler) CheckPutSecret(name, scope string) error {
	for _, j := range s.jobsWithSecret(name) {
		if !mayUseSecret(j.Job, s.scopes[j.Scope], s.scopeOfSecret(name, scope)) {
			return fmt.Errorf("%s refers to it, and could not use it", j.Name)
		}
	}
	return nil
}

// checkSecrets refuses a job that refers to a secret which is set, but not for it.
func (s *Scheduler) checkSecrets(def scenario.Job, scope scenario.Definition) error {
	for _, name := range def.AllSecrets() {
		if owner, isSet := s.secrets[name]; isSet && !mayUseSecret(def, scope, owner) {
			return fmt.Errorf("secret %s is not for %s", name, def.Name)
		}
	}
	return nil
}

// mayUseSecret reports whether a secret of the scope owner is for a job. One without a scope is for the jobs outside
// defined scopes, whose scope is zero.
func mayUseSecret(def scenario.Job, scope scenario.Definition, owner string) bool {
	if owner == "" {
		return scope.Name == ""
	}
	return owner == def.Scope
}

func (s *Scheduler) jobsWithSecret(name string) []*Job {
	return where(s.jobs, func(j *Job) bool { return slices.Contains(j.AllSecrets(), name) })
}

// DeleteSecret removes a secret.
func (s *Scheduler) DeleteSecret(name string) { delete(s.secrets, name) }

// CheckDeleteSecret returns why [Scheduler.DeleteSecret] must be refused, or nil.
func (s *Scheduler) CheckDeleteSecret(name string) error {
	if _, ok := s.secrets[name]; !ok {
		return errors.New("there is no such secret")
	}
	if len(s.jobsWithSecret(name)) > 0 {
		return errors.New("jobs refer to it")
	}
	return nil
}

// CreateToken stores a token.
func (s *Scheduler) CreateToken(t APIToken) { s.tokens = append(s.tokens, t) }

// RevokeToken removes a token.
func (s *Scheduler) RevokeToken(id uint64) {
	s.tokens = slices.DeleteFunc(s.tokens, func(t APIToken) bool { return t.ID == id })
}

// CheckCreateToken returns why [Scheduler.CreateToken] must be refused, or nil.
func (s *Scheduler) CheckCreateToken(t APIToken) error {
	others, limit := s.tokensOf(t.Scope), s.scopes[t.Scope].MaxTokens
	switch {
	case t.Expires <= s.Now || t.Expires > s.Now+366*day:
		return errors.New("it must expire within a year")
	case slices.ContainsFunc(others, func(o APIToken) bool { return o.Name == t.Name }):
		return errors.New("its name is taken")
	case limit > 0 && len(others) >= limit:
		return fmt.Errorf("scope %s has all the tokens that it may have", t.Scope)
	case t.Scope != "*":
		return s.CheckDefined(scenario.KindScope, t.Scope)
	}
	return nil
}

// CheckRevokeToken returns why [Scheduler.RevokeToken] must be refused, or nil.
func (s *Scheduler) CheckRevokeToken(id uint64) error {
	if !slices.ContainsFunc(s.tokens, func(t APIToken) bool { return t.ID == id }) {
		return errors.New("there is no such token")
	}
	return nil
}

// tokensOf returns the tokens of a scope that have not expired.
func (s *Scheduler) tokensOf(scope string) []APIToken {
	return where(s.tokens, func(t APIToken) bool { return t.Scope == scope && t.Expires > s.Now })
}
