package reference

import (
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

// PutSecret stores a secret, or moves it to another scope.
func (s *Scheduler) PutSecret(name, scope string) { s.secrets[name] = scope }

// DeleteSecret removes a secret.
func (s *Scheduler) DeleteSecret(name string) { delete(s.secrets, name) }

// CheckDeleteSecret returns why [Scheduler.DeleteSecret] must be refused, or nil.
func (s *Scheduler) CheckDeleteSecret(name string) error {
	if _, ok := s.secrets[name]; !ok {
		return errors.New("there is no such secret")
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
