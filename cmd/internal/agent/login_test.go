package agent_test

import (
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login/logintest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

func TestANewClientSecretNeedsNoRestart(t *testing.T) {
	t.Parallel()
	provider, address := logintest.Start(t), networktest.Address(t)
	cfg := devConfig(t, "--api-token", tokenLine, "--http-addr", address, "--external-url", "http://"+address,
		"--oidc-issuer", provider.Issuer(), "--oidc-client-id", provider.ClientID, "--oidc-client-secret", "expired")
	r := startWith(t, agent.Options{Config: cfg}, token)
	logIn := func() {
		browser := &http.Client{Timeout: timeout}
		browser.Jar, _ = cookiejar.New(nil)
		var next api.LoginStarted
		response, err := browser.Post(r.api+"/v1/login", "application/json", strings.NewReader("{}"))
		if err == nil {
			_ = json.NewDecoder(response.Body).Decode(&next)
			response.Body.Close()
			response, err = browser.Get(next.URL)
		}
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	logIn()
	if !strings.Contains(r.log.String(), "check oidc-client-id and oidc-client-secret") {
		t.Error("the refusal is not in the log")
	}
	cfg.OIDCClientSecret = provider.ClientSecret
	r.reload <- cfg
	r.until("the reload", func() bool { return strings.Contains(r.log.String(), "changed=[oidc-client-secret]") })
	logIn()
	if !strings.Contains(r.log.String(), "has no role in any scope") {
		t.Error("the provider has not confirmed the person")
	}
}
