package notify

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/receiver"
)

// Administrators see the receivers in one list, wherever each is defined, and test them by name.

// entry is a receiver in that list.
type entry struct {
	api.Receiver
	alone  Hooks  // with only this receiver, and its secrets filled in
	secret string // its URL and credentials
}

func (e entry) identity() identity { return identity{e.Name, hash(e.secret)} }

// Receivers lists the receivers of this member, of the cluster and of all scopes. It leaves out the jobs' own webhooks.
func (s *Sender) Receivers(ctx context.Context) ([]api.Receiver, error) {
	entries, err := s.entries(ctx)
	if err != nil {
		return nil, err
	}
	s.recallRefusals(ctx)
	s.failures.forgetFormer(entries)
	s.followJobs(ctx)
	latest := map[string]gateway.Undelivered{}
	for _, u := range s.failures.list(time.Now()) {
		if u.At.After(latest[u.Receiver].At) {
			latest[u.Receiver] = u
		}
	}
	all := []api.Receiver{}
	for _, e := range entries {
		e.Error = cmp.Or(e.Error, latest[e.Name].Err)
		all = append(all, e.Receiver)
	}
	return all, nil
}

func (s *Sender) entries(ctx context.Context) ([]entry, error) {
	hooks, err := s.currentHooks(ctx)
	if err != nil {
		return nil, check.Errorf(check.Unavailable, "%v", err)
	}
	scopes, err := s.scopes(ctx, "")
	if err != nil {
		return nil, check.Errorf(check.Unavailable, "%v", err)
	}
	all := append(s.entriesOf(ctx, hooks.Services), hooks.webhooksAndMail()...)
	for _, name := range slices.Sorted(maps.Keys(scopes)) {
		all = append(all, s.entriesOf(ctx, Hooks{}.servicesOf(scopes[name]))...)
	}
	return all, nil
}

func (s *Sender) entriesOf(ctx context.Context, services []Service) (all []entry) {
	for i, service := range services {
		all = append(all, s.entryOf(ctx, i, service))
	}
	return all
}

// entryOf opens the service that has the index i in its list.
func (s *Sender) entryOf(ctx context.Context, i int, service Service) entry {
	r := api.Receiver{Service: service.Name, Incidents: service.incidents && service.Name != heartbeatService}
	switch {
	case service.stored.Name != "":
		r.Name, r.Source = service.stored.Name, api.ReceiverOfCluster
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
		r.Host = opened.host()
	}
	return entry{r, Hooks{Services: []Service{opened}}, opened.url + " " + opened.key}
}

// ScopeOfReceiver returns the scope in the name of a receiver, such as scope:shop:1, or "" if it has none.
func ScopeOfReceiver(name string) string {
	if parts := strings.Split(name, ":"); len(parts) == 3 && parts[0] == "scope" && access.CheckScopeName(parts[1]) == nil {
		return parts[1]
	}
	return ""
}

func (h Hooks) webhooksAndMail() (all []entry) {
	if h.Before.URL != "" {
		all = append(all, h.beforeEntry())
	}
	if h.After.URL != "" {
		all = append(all, h.afterEntry())
	}
	if h.Mail.Host != "" {
		all = append(all, h.mailEntry())
	}
	return all
}

func (h Hooks) beforeEntry() entry {
	return webhookEntry("pre-webhook", h.Before, Hooks{Before: h.Before})
}
func (h Hooks) afterEntry() entry { return webhookEntry("webhook", h.After, Hooks{After: h.After}) }

func (h Hooks) mailEntry() entry {
	r := inConfiguration("mail", mailService, h.Mail.receiver())
	r.Incidents = h.Mail.Incidents
	return entry{r, Hooks{Mail: h.Mail}, fmt.Sprintf("%#v", h.Mail)}
}

func webhookEntry(name string, hook job.Webhook, alone Hooks) entry {
	return entry{inConfiguration(name, receiver.Webhook, hook.Receiver()), alone, fmt.Sprint(hook)}
}

func inConfiguration(name, service, host string) api.Receiver {
	return api.Receiver{Name: "config:" + name, Service: service, Host: host, Source: api.ReceiverOfConfiguration}
}

// Test is [Try] for one of the [Sender.Receivers]. What goes wrong with the receiver is in
// the result; a success ends its failures and its pause. Without the address to, mail goes to an owner for whom it fails, if
// there is one. The error is NotFound for an unknown name.
func (s *Sender) Test(ctx context.Context, name, to string, events job.News) (api.ReceiverTest, error) {
	entries, err := s.entries(ctx)
	if err != nil {
		return api.ReceiverTest{}, err
	}
	at := slices.IndexFunc(entries, func(e entry) bool { return e.Name == name })
	if at < 0 {
		return api.ReceiverTest{}, check.Errorf(check.NotFound, "no receiver %q: see orrery notify list", name)
	}
	e := entries[at]
	result := api.ReceiverTest{Member: s.cfg.Self, Messages: events.String(), Error: e.Error}
	if e.Error != "" {
		return result, nil
	}
	s.recallRefusals(ctx)
	s.followJobs(ctx)
	to = cmp.Or(to, s.failures.failingAddress(name))
	e.alone.Link = s.hooks.Load().Link
	e.alone.Cluster = s.clusterName()
	e.alone.Mail = s.hooks.Load().Mail
	e.alone.ScopesMayReach = s.hooks.Load().ScopesMayReach
	trial := newTrial(s.cfg.Network, e.alone, s.cfg.Self)
	trial.answered = func(r *http.Response) { result.Answer = describeAnswer(r, e.secret) }
	tried := trial.try(ctx, to, events, name == e.alone.mailEntry().Name)[0]
	trial.Close()
	result.Messages = tried.Of
	if tried.Err != nil {
		result.Error = tried.Err.Error()
		return result, nil
	}
	s.holds.end(e.alone)
	s.failures.forget(func(d destination) bool { return d.receiver.name == name && (d.address == "" || d.address == to) })
	s.recordRefusals(ctx)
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
