package notify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The receivers that the cluster stores count as services of the member: see package receiver. They are read at each
// try, so a new leader has them, and a correction also helps the messages that wait.

// maxAddress bounds the bytes of a URL and a key. Few servers take a longer request line.
const maxAddress = 8 << 10

// SecretOf returns the service under which a receiver is stored, and the value of its secret. Errors have code Invalid, and
// quote nothing.
func SecretOf(a api.ReceiverAddress) (service, value string, _ error) {
	url, key := strings.TrimSpace(a.URL), strings.TrimSpace(a.Key)
	kind := kindNamed(a.Service)
	isInvisible := func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }
	switch {
	case kind == nil:
		return "", "", check.Invalidf("service: expected one of %s", strings.Join(ServiceNames(), ", "))
	case len(url+key) > maxAddress:
		return "", "", check.Invalidf("the URL and the key have %d bytes: expected at most %d", len(url+key), maxAddress)
	case strings.ContainsFunc(url+key, isInvisible):
		return "", "", check.Invalidf("the URL or the key contains a space or an invisible character")
	case a.Service != mailService && !isHTTP(cmp.Or(url, kind.preset)):
		return "", "", check.Invalidf("url: expected one that begins with http:// or https:// and names a host")
	}
	service = a.Service
	if a.Incidents && (kind.takesEvents() || service == heartbeatService) {
		service += receiver.IncidentsSuffix
	}
	value = strings.TrimSpace(cmp.Or(url, kind.preset) + " " + key)
	if _, err := parseService(strings.Fields(service+" "+value), false); err != nil {
		return "", "", check.Invalidf("%v", err)
	}
	return service, value, nil
}

// currentHooks returns the member's hooks, with the stored receivers after its own services.
func (s *Sender) currentHooks(ctx context.Context) (Hooks, error) {
	hooks := *s.hooks.Load()
	if s.cfg.OpenSecret == nil {
		return hooks, nil
	}
	found, err := s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListSecrets{
		ListSecrets: &orrerypb.ListSecretsRequest{Prefix: receiver.SecretPrefix},
	}})
	hooks.Services = slices.Clone(hooks.Services)
	for _, secret := range found.GetSecrets() {
		id, _ := receiver.Of(secret)
		if service, err := serviceNamed(id.Service); err == nil {
			service.stored = id
			hooks.Services = append(hooks.Services, service)
		}
	}
	return hooks, err
}

// openStored returns a stored receiver with its URL and key. Errors are never final, as it can be set again.
func (s *Sender) openStored(ctx context.Context, service Service) (Service, error) {
	id := service.stored
	found, err := s.sealed(ctx, id.SecretName())
	if err != nil {
		return service, err
	}
	if current, _ := receiver.Of(found); current != id {
		return service, fmt.Errorf("receiver %s has been deleted", id.Name)
	}
	value, err := s.cfg.OpenSecret(id.SecretName(), found.GetSealed())
	if err != nil {
		return service, fmt.Errorf("receiver %s cannot be decrypted with this `encrypt` key: set it again", id.Name)
	}
	opened, err := parseService(strings.Fields(id.Service+" "+value), false)
	if err != nil {
		return service, fmt.Errorf("receiver %s: %w", id.Name, err)
	}
	return opened, nil
}
