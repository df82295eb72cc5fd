package notify

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// define adds a scope and secrets to the state of a Sender. Secrets are sealed as they are.
func (h *harness) define(scope access.Scope, secrets ...*orrerypb.SecretView) {
	ask, hooks := h.cfg.Ask, *h.hooks.Load()
	hooks.ScopesMayReach, _ = ParseExceptions([]string{"127.0.0.0/8"}) // where the tests listen
	h.Reload(hooks)
	h.cfg.OpenSecret = func(_ string, sealed []byte) (string, error) { return string(sealed), nil }
	h.cfg.Ask = func(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
		switch named := r.GetListNamed(); {
		case named != nil && named.GetName() != "" && named.GetName() != scope.Name:
			return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.NotFound)}}, nil
		case named != nil:
			return &orrerypb.Response{
				Named: []*orrerypb.NamedView{{Record: &orrerypb.NamedRecord{Named: wire.FromScope(scope)}}},
			}, nil
		case r.GetListSecrets() != nil:
			return &orrerypb.Response{Secrets: secrets}, nil
		}
		return ask(ctx, r)
	}
}

func failureIn(id uint64, scope string) *orrerypb.Notification {
	n := end(id, execution.OutcomeFailed)
	n.Scope = scope
	return n
}

func paths(all []received) (text string) {
	for _, r := range all {
		text += r.path
	}
	return text
}

func TestAScopesServicesReplaceTheMembers(t *testing.T) {
	url, got := listen(t, nil)
	h := open(t, Hooks{Services: services(t, "slack "+url+"/ops")}, state(owned("")))
	h.define(access.Scope{Name: "shop", Notify: []string{"slack " + url + "/shop"}})
	for i, scope := range []string{"shop", "only-a-label"} {
		if done := h.notify(failureIn(uint64(i+1), scope)); done.Err != "" {
			t.Fatal(done.Err)
		}
	}
	if paths(got()) != "/shop/ops" {
		t.Errorf("notified %s", paths(got()))
	}
}

func TestAScopeOnlyUsesItsSecrets(t *testing.T) {
	url, got := listen(t, nil)
	for name, c := range map[string]struct {
		secret *orrerypb.SecretView
		shared []string
		want   string
	}{
		"its own":           {&orrerypb.SecretView{Scope: "shop", Sealed: []byte(url + "/own\n")}, nil, "/own"},
		"one that it lists": {&orrerypb.SecretView{Sealed: []byte(url + "/shared")}, []string{"hook"}, "/shared"},
		"one without a scope": {
			&orrerypb.SecretView{Sealed: []byte(url)},
			nil,
			`slack of scope shop: secret "hook" is not set for this scope`,
		},
		"another scope's": {
			&orrerypb.SecretView{Scope: "billing", Sealed: []byte(url)}, []string{"hook"}, "is not set for this scope",
		},
		"one for admins": {
			&orrerypb.SecretView{Scope: "shop", Admin: true, Sealed: []byte(url)}, nil, "reserved for admins",
		},
		"one that is no URL": {&orrerypb.SecretView{Scope: "shop", Sealed: []byte("%")}, nil, "expected a URL"},
		"its host is hidden": {
			&orrerypb.SecretView{Scope: "shop", Sealed: []byte("http://127.0.0.1:1")},
			nil,
			"post to secret://hook: connect",
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, before := open(t, Hooks{}, state(owned(""))), len(got())
			h.define(access.Scope{Name: "shop", Notify: []string{"slack secret://hook"}, Secrets: c.shared}, c.secret)
			done := h.notify(failureIn(1, "shop"))
			if result := done.Err + paths(got()[before:]); !strings.Contains(result, c.want) || done.Final {
				t.Errorf("got %q, final: %v, want %q", result, done.Final, c.want)
			}
		})
	}
}

func TestAScopesOwnerGetsTheMailOfJobsWithoutOne(t *testing.T) {
	for owner, want := range map[string]string{"": "shop@example.org", "dev@example.org": "dev@example.org"} {
		server := mailtest.New(t, mailtest.Options{})
		h := mailer(t, server, Mail{}, owned(owner))
		h.define(access.Scope{Name: "shop", OwnerEmail: "shop@example.org"})
		if done := h.notify(failureIn(1, "shop")); done.Err != "" {
			t.Fatal(done.Err)
		}
		if to := fmt.Sprint(server.Letters()[0].To); to != "["+want+"]" {
			t.Errorf("owner %q: mail to %s", owner, to)
		}
	}
}

func TestAScopeGetsOnlyItsOwnIncidents(t *testing.T) {
	shop, ofShop := listen(t, nil)
	ops, ofOps := listen(t, nil)
	h := leading(t, Hooks{Services: services(t, "alertmanager "+ops)})
	h.define(
		access.Scope{Name: "shop", Notify: []string{"alertmanager " + shop + " secret://key"}},
		&orrerypb.SecretView{Scope: "shop", Sealed: []byte("KEY")},
	)
	cart := failureOf("cart", 0)
	cart.Scope = "shop"
	h.surveyUntil("both alerts", func() bool { return len(ofShop()) > 0 && len(ofOps()) > 0 }, cart, failureOf("other", 0))
	for job, r := range map[string]received{"cart": ofShop()[0], "other": ofOps()[0]} {
		all, hasKey := alertsIn(t, r.body), r.header.Get("Authorization") == "Bearer KEY"
		if len(all) != 1 || all[0].Labels["job_name"] != job || hasKey != (job == "cart") {
			t.Errorf("received %+v", r)
		}
	}
}

// The state decides what goes into the outbox without this package.
func TestTheStateKnowsWhatAScopesServicesNeed(t *testing.T) {
	for _, kind := range serviceKinds {
		line := kind.name + " https://example.org key"
		if kind.name == mailService {
			line = "mail ops@example.org"
		}
		scope := &access.Scope{Notify: []string{line}}
		got, want := scope.Notifies(job.ClusterNotify{}), (Hooks{Services: services(t, line)}).Wants()
		if got != want {
			t.Errorf("%s: %+v, want %+v", kind.name, got, want)
		}
	}
}

func TestOnlyScopesReferToSecrets(t *testing.T) {
	if all, err := ParseScopeServices([]string{"pagerduty secret://key"}); err != nil || all[0].key != "secret://key" {
		t.Errorf("%+v, %v", all, err)
	}
	if _, err := ParseServices([]string{"slack secret://hook"}); !strings.Contains(fmt.Sprint(err), "only a scope") {
		t.Error(err)
	}
}

func TestAScopeReachesNoLocalAddress(t *testing.T) {
	url, got := listen(t, nil)
	address := strings.TrimPrefix(url, "http://")
	_, port, _ := strings.Cut(address, ":")
	s := newTrial(network.System(), Hooks{}, "m1")
	defer s.Close()
	send := func(scope, url string) error {
		n := failureIn(1, scope)
		n.Webhook = &orrerypb.Webhook{Url: url}
		return s.sendOwn(t.Context(), n)
	}
	if err := send("", url); err != nil { // which leaves a connection open
		t.Fatalf("without a scope: %v", err)
	}
	for _, to := range []string{url, "http://localhost:" + port, "http://0.0.0.0:" + port, "http://[::ffff:127.0.0.1]:" + port} {
		if err := send("shop", to); !errors.Is(err, errLocal) {
			t.Errorf("%s: %v", to, err)
		}
	}
	for _, linkLocal := range []string{"169.254.0.1:80", "[fe80::1%eth0]:80"} {
		if s.checkAddress(netip.MustParseAddrPort(linkLocal)) == nil {
			t.Errorf("%s is allowed", linkLocal)
		}
	}
	for exception, isAllowed := range map[string]bool{address: true, "127.0.0.1": true, "127.0.0.1:1": false} {
		exceptions, _ := ParseExceptions([]string{exception})
		s.Reload(Hooks{ScopesMayReach: exceptions})
		if err := send("shop", url); (err == nil) != isAllowed {
			t.Errorf("with the exception %s: %v", exception, err)
		}
	}
	if len(got()) != 3 {
		t.Errorf("%d requests have arrived, want 3", len(got()))
	}
}

func TestNoValueReversesAMessage(t *testing.T) {
	const amount = "\u202e001"
	asked := describeAsked(&orrerypb.Approval{ItemCount: 1, Items: []string{amount}}, nil)
	if body := (message{why: amount, origin: amount, output: amount}).body(); strings.Contains(asked+body, "\u202e") {
		t.Errorf("%q, %q", asked, body)
	}
}
