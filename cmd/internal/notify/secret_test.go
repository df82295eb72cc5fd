package notify

import (
	"net/http"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// postWithSecrets posts the webhook of a job whose secrets were sealed by a vault.
func (h *harness) postWithSecrets(v *vault.Vault, hook job.Webhook, secrets map[string]string) (string, bool) {
	h.t.Helper()
	n, _ := failed("")
	n.Webhook = &orrerypb.Webhook{Url: hook.URL, Headers: hook.Headers, Payload: hook.Payload}
	n.Secrets = map[string][]byte{"admins": nil}
	for name, value := range secrets {
		sealed, err := v.Seal(name, value)
		if err != nil {
			h.t.Fatal(err)
		}
		n.Secrets[name] = sealed
	}
	h.Notify(n)
	done := h.next()
	return done.Err, done.Final
}

func TestWebhooksGetTheirSecrets(t *testing.T) {
	url, got := listen(t, nil)
	h := open(t, Hooks{}, nil)
	v := vault.New([]byte("key"))
	h.cfg.OpenSecret = v.Open
	err, _ := h.postWithSecrets(v, job.Webhook{
		URL:     `{{secret "hook"}}/x`,
		Headers: map[string]string{"Authorization": `Bearer {{secret "api"}}`},
		Payload: `{"k": "{{secret "api"}}"}`,
	}, map[string]string{"hook": url + "/services", "api": `s3"cret`})
	if err != "" {
		t.Fatal(err)
	}
	r := got()[0]
	if r.path != "/services/x" || r.header.Get("Authorization") != `Bearer s3"cret` || r.body != `{"k": "s3\"cret"}` {
		t.Errorf("received %+v", r)
	}
}

// No error or log line contains a secret, even if that is the URL itself. Errors are retried, since
// the secret can be fixed.
func TestSecretsOfWebhooksAreNotShown(t *testing.T) {
	url, _ := listen(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	gone := "http://" + networktest.Address(t)
	h := open(t, Hooks{}, nil)
	v := vault.New([]byte("key"))
	h.cfg.OpenSecret = v.Open
	hook := job.Webhook{URL: "secret://hook"}
	for name, test := range map[string]struct {
		vault *vault.Vault
		hook  job.Webhook
		value string
		want  string
	}{
		"an answer":       {v, hook, url + "/s3cret", "secret://hook answered 500"},
		"unreachable":     {v, hook, gone + "/s3cret", "post to secret://hook: "},
		"no address":      {v, hook, "s3cret", "post to secret://hook: "},
		"another key":     {vault.New([]byte("other")), hook, url, "orrery secret set hook"},
		"one that is not": {v, job.Webhook{URL: url, Payload: "secret://none"}, "", "orrery secret set none"},
		"one for admins": {
			v,
			job.Webhook{URL: url, Payload: "secret://admins"},
			"",
			`secret "admins" is restricted to jobs written by an admin`,
		},
		"an invalid URL": {v, hook, "http://s3cret\n.h/%zz", "invalid webhook URL"},
	} {
		err, final := h.postWithSecrets(test.vault, test.hook, map[string]string{"hook": test.value})
		if !strings.Contains(err, test.want) || (final && name != "an invalid URL") {
			t.Errorf("%s: %q, final %t, want %q", name, err, final, test.want)
		}
		for _, secret := range []string{"s3cret", strings.TrimPrefix(gone, "http://")} {
			if strings.Contains(err+h.log.String(), secret) {
				t.Errorf("%s: shows %s: %s\n%s", name, secret, err, h.log.String())
			}
		}
	}
}
