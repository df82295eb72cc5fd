package notify

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A scope sets defaults for its jobs. Its services replace those of the member, whose webhooks and mail server
// remain. The definition and its secrets are read at each try, so a correction also helps the messages that wait.

// ParseScopeServices is like [ParseServices], but a URL or key may be secret://NAME.
func ParseScopeServices(lines []string) ([]Service, error) { return parseServices(lines, true) }

// secretName returns the name in secret://NAME, or "".
func secretName(field string) string {
	if name, ok := strings.CutPrefix(field, "secret://"); ok && option.CheckSecretName(name) == nil {
		return name
	}
	return ""
}

// servicesOf returns the services for the jobs of a scope, which may be nil.
func (h Hooks) servicesOf(scope *access.Scope) []Service {
	if scope == nil || len(scope.Notify) == 0 {
		return h.Services
	}
	services, _ := ParseScopeServices(scope.Notify) // checked when the scope was written
	for i := range services {
		services[i].scope = scope
	}
	return services
}

// scopeOf returns the definition of the scope that a notification belongs to, or nil.
func (s *Sender) scopeOf(ctx context.Context, n *orrerypb.Notification) (*access.Scope, error) {
	name := n.GetScope()
	if name == "" {
		return nil, nil
	}
	scopes, err := s.scopes(ctx, name)
	return scopes[name], err
}

// scopes returns the defined scopes by name: the given one, or all if that is "".
func (s *Sender) scopes(ctx context.Context, only string) (map[string]*access.Scope, error) {
	all := map[string]*access.Scope{}
	for after := ""; ; {
		page, err := s.cfg.Ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListNamed{
			ListNamed: &orrerypb.ListNamedRequest{Kind: wire.KindScope, Name: only, After: after},
		}})
		if err != nil {
			return nil, fmt.Errorf("read the scopes: %s", err)
		}
		if answer := page.GetAnswer(); answer.GetCode() != "" && check.Code(answer.GetCode()) != check.NotFound {
			return nil, fmt.Errorf("read the scopes: %s", answer.GetText())
		}
		for _, view := range page.GetNamed() {
			scope := wire.ToScope(view.GetRecord().GetNamed())
			all[scope.Name] = &scope
			after = wire.KindScope + "/" + scope.Name
		}
		if !page.GetCut() {
			return all, nil
		}
	}
}

// withSecrets returns a service with the values of the secrets that it refers to. Errors are never final, as secrets
// can be set again.
func (s *Sender) withSecrets(ctx context.Context, service Service) (_ Service, err error) {
	if service.stored.Name != "" {
		return s.openStored(ctx, service)
	}
	if service.scope == nil || service.Name == mailService {
		return service, nil
	}
	if name := secretName(service.url); name != "" {
		service.alias = service.url
		service.url, err = s.secret(ctx, service.scope, name)
		if err == nil && !isHTTP(service.url) {
			err = fmt.Errorf("secret %q: expected a URL that begins with http:// or https://", name)
		}
	}
	if name := secretName(service.key); name != "" && err == nil {
		service.key, err = s.secret(ctx, service.scope, name)
	}
	if err != nil {
		err = fmt.Errorf("%s of scope %s: %s", service.Name, service.scope.Name, err)
	}
	return service, err
}

// secret returns the value of a secret, if any job of the scope could use it.
func (s *Sender) secret(ctx context.Context, scope *access.Scope, name string) (string, error) {
	secret, err := s.sealed(ctx, name)
	if err != nil {
		return "", err
	}
	mayUse := secret != nil && !secret.Admin && access.MayUseSecret(scope.Name, scope, name, secret.Scope)
	if !mayUse || s.cfg.OpenSecret == nil {
		return "", fmt.Errorf("secret %q is not set for this scope, or is reserved for admins", name)
	}
	value, err := s.cfg.OpenSecret(name, secret.Sealed)
	return strings.TrimSpace(value), err
}

// sealed returns a secret with its encrypted value, or nil if it is not set.
func (s *Sender) sealed(ctx context.Context, name string) (*orrerypb.SecretView, error) {
	found, err := s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListSecrets{
		ListSecrets: &orrerypb.ListSecretsRequest{Names: []string{name}, Sealed: true},
	}})
	if len(found.GetSecrets()) == 0 {
		return nil, err
	}
	return found.GetSecrets()[0], nil
}

// receiver identifies the service in errors, without revealing a secret.
func (s Service) receiver() job.Webhook { return job.Webhook{URL: cmp.Or(s.alias, s.url)} }
