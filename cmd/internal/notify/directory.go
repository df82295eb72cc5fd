package notify

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/receiver"
)

// Administrators see the receivers in one list, wherever each is defined, and test them by name.

// entry is a receiver in that list.
type entry struct {
	api.Receiver
	alone  Hooks  // with only this receiver, and its secrets filled in
	secret string // its URL and credentials
}

// Receivers lists the receivers of this member, of the cluster and of all scopes. It leaves out the jobs' own webhooks.
func (s *Sender) Receivers(ctx context.Context) ([]api.Receiver, error) {
	entries, err := s.entries(ctx)
	all := []api.Receiver{}
	for _, e := range entries {
		all = append(all, e.Receiver)
	}
	return all, err
}

func (s *Sender) entries(ctx context.Context) ([]entry, error) {
	hooks, err := s.currentHooks(ctx)
	if err != nil {
		return nil, orrery.Errorf(orrery.Unavailable, "%v", err)
	}
	scopes, err := s.scopes(ctx, "")
	if err != nil {
		return nil, orrery.Errorf(orrery.Unavailable, "%v", err)
	}
	all := append(s.entriesOf(ctx, hooks.Services), hooks.webhooksAndMail()...)
	for _, name := range slices.Sorted(maps.Keys(scopes)) {
		all = append(all, s.entriesOf(ctx, Hooks{}.servicesOf(scopes[name]))...)
	}
	return all, nil
}

func (s *Sender) entriesOf(ctx context.Context, services []Service) (all []entry) {
	for i, service := range services {
		r := api.Receiver{Service: service.Name}
		switch {
		case service.stored != "":
			r.Name, r.Source = service.stored, api.ReceiverOfCluster
		case service.scope != nil:
			r.Scope = service.scope.Name
			r.Name, r.Source = fmt.Sprintf("scope:%s:%d", r.Scope, i+1), api.ReceiverOfScope
		default:
			r.Name, r.Source = fmt.Sprintf("config:%d", i+1), api.ReceiverOfConfiguration
		}
		opened, err := s.withSecrets(ctx, service)
		if err != nil {
			r.Error = err.Error()
		} else {
			r.Host = opened.receiver().Receiver()
		}
		all = append(all, entry{r, Hooks{Services: []Service{opened}}, opened.url + " " + opened.key})
	}
	return all
}

func (h Hooks) webhooksAndMail() (all []entry) {
	named := func(name, service, host string) api.Receiver {
		return api.Receiver{Name: "config:" + name, Service: service, Host: host, Source: api.ReceiverOfConfiguration}
	}
	add := func(name string, hook orrery.Webhook, alone Hooks) {
		if hook.URL != "" {
			all = append(all, entry{named(name, receiver.Webhook, hook.Receiver()), alone, fmt.Sprint(hook)})
		}
	}
	add("pre-webhook", h.Before, Hooks{Before: h.Before})
	add("webhook", h.After, Hooks{After: h.After})
	if h.Mail.Host != "" {
		all = append(all, entry{Receiver: named("mail", "mail", h.Mail.receiver()), alone: Hooks{Mail: h.Mail}})
	}
	return all
}

// Test is [Try] for one of the [Sender.Receivers], also while that is paused. What goes wrong with the receiver is in
// the result. The error is NotFound for an unknown name.
func (s *Sender) Test(ctx context.Context, name, to string, events orrery.News) (api.ReceiverTest, error) {
	entries, err := s.entries(ctx)
	if err != nil {
		return api.ReceiverTest{}, err
	}
	at := slices.IndexFunc(entries, func(e entry) bool { return e.Name == name })
	if at < 0 {
		return api.ReceiverTest{}, orrery.Errorf(orrery.NotFound, "no receiver %q: see orrery notify list", name)
	}
	e := entries[at]
	result := api.ReceiverTest{Member: s.cfg.Self, Messages: events.String(), Error: e.Error}
	if e.Error != "" {
		return result, nil
	}
	e.alone.Link = s.hooks.Load().Link
	e.alone.Cluster = s.clusterName()
	trial := newTrial(s.cfg.Network, e.alone, s.cfg.Self)
	trial.answered = func(r *http.Response) { result.Answer = describeAnswer(r, e.secret) }
	tried := trial.try(ctx, to, events)[0]
	trial.Close()
	result.Messages = tried.Of
	if tried.Err != nil {
		result.Error = tried.Err.Error()
	}
	return result, nil
}

// maxAnswer is how many bytes of a response are shown: enough for a service's reason.
const maxAnswer = 300

// secretPart matches the parts of a URL or key that are long enough to give something away.
var secretPart = regexp.MustCompile(`[\w-]{6,}`)

// describeAnswer returns the status and the start of a response. It masks the parts of a secret, since servers like to
// quote the request.
func describeAnswer(r *http.Response, secret string) string {
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxAnswer+maxAddress)) // the status says enough
	text := strings.Join(strings.Fields(strings.ToValidUTF8(string(body), "")), " ")
	parts := secretPart.FindAllString(secret, -1)
	slices.SortFunc(parts, func(a, b string) int { return len(b) - len(a) })
	for _, part := range parts {
		text = strings.ReplaceAll(text, part, "…")
	}
	return cut(strings.TrimSuffix(r.Status+": "+text, ": "), maxAnswer)
}
