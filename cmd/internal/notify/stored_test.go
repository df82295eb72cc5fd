package notify

import (
	"errors"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func storedWebhook(value string) *orrerypb.SecretView {
	return &orrerypb.SecretView{Name: "orrery.receiver.webhook.ops", Admin: true, Sealed: []byte(value)}
}

func TestOnlyTheClustersAdminsMakeReceivers(t *testing.T) {
	for name, c := range map[string]struct {
		admin       bool
		scope, want string
	}{
		"an admin's secret": {true, "", "/ops/ops/shop"}, // no batch; a scope's own replace it
		"a writer's":        {false, "", "/shop"},
		"a scope's":         {true, "shop", "/shop"},
	} {
		url, got := listen(t, nil)
		secret := storedWebhook(url + "/ops")
		secret.Admin, secret.Scope = c.admin, c.scope
		h := open(t, Hooks{}, state(owned("")))
		h.define(access.Scope{Name: "shop", Notify: []string{"slack " + url + "/shop"}}, secret)
		for i, scope := range []string{"", "", "shop"} {
			if done := h.notify(failureIn(uint64(i+1), scope)); done.Err != "" {
				t.Errorf("%s: %s", name, done.Err)
			}
		}
		if paths(got()) != c.want {
			t.Errorf("%s: notified %s, want %s", name, paths(got()), c.want)
		}
	}
}

func TestAnUnreadableReceiverIsRetriedAndDelaysNoOther(t *testing.T) {
	url, got := listen(t, nil)
	h := open(t, Hooks{Services: services(t, "slack "+url+"/file")}, state(owned("")))
	h.define(access.Scope{Name: "shop"}, storedWebhook(url+"/ops"))
	withTheKey := h.cfg.OpenSecret
	h.cfg.OpenSecret = func(string, []byte) (string, error) { return "", errors.New("another key") }
	if done := h.notify(failureIn(1, "")); done.Final || !strings.Contains(done.Err, "ops cannot be decrypted") ||
		paths(got()) != "/file" {
		t.Errorf("the first try ended with %+v, after %s", done, paths(got()))
	}
	h.cfg.OpenSecret = withTheKey
	if done := h.notify(failureIn(1, "")); done.Err != "" || !strings.HasSuffix(paths(got()), "/ops") {
		t.Errorf("the second ended with %+v, after %s", done, paths(got()))
	}
}

func TestEachListedReceiverIsTestedAlone(t *testing.T) {
	url, got := listen(t, nil)
	hooks := Hooks{Services: services(t, "slack "+url+"/file"), After: job.Webhook{URL: url + "/after"}}
	h := open(t, hooks, state(owned("")))
	h.define(access.Scope{Name: "shop", Notify: []string{"ntfy " + url + "/shop"}}, storedWebhook(url+"/ops"))
	for _, name := range []string{"ops", "config:1", "config:webhook", "scope:shop:1"} {
		result, err := h.Test(t.Context(), name, "", job.NewsFailure)
		if err != nil || result.Error != "" || result.Answer != "200 OK" {
			t.Errorf("%s: %+v, %v", name, result, err)
		}
	}
	if paths(got()) != "/ops/file/after/shop" {
		t.Errorf("notified %s", paths(got()))
	}
}
