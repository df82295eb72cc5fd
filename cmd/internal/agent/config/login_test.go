package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestLoginAndAuditAreChecked(t *testing.T) {
	provider := "api-token: a:admin:" + strings.Repeat("0", 64) +
		"\noidc-issuer: https://sso.example.com\noidc-client-id: orrery\nexternal-url: https://ops.example.com/orrery/\n"
	for file, want := range map[string]string{
		provider:                                                      "<nil>",
		provider + "ui: false":                                        "people log in through the web interface",
		provider + "oidc-domain: '@example.com'":                      "expected one domain",
		provider + "oidc-ca-file: /dev/null":                          "no certificate found",
		provider + "login-lasts: 1s":                                  "expected 1m0s to 720h0m0s",
		"oidc-issuer: https://sso.example.com":                        "the identity provider redirects browsers",
		"oidc-issuer: http://sso.example.com":                         "expected https://",
		"oidc-issuer: https://sso.example.org\nallow-anonymous: true": "api-token: missing",
		"oidc-trusted-audiences: [api]":                               "the other oidc- keys have no effect",
		provider + "oidc-trusted-audiences: ['*']":                    "expected each audience exactly",
		"oidc-scopes: [email]":                                        "the other oidc- keys have no effect",
		provider + "oidc-scopes: [é]":                                 "expected names of scopes",
		"proxy-identity: jwt":                                         "id-token or headers",
		"proxy-identity: id-token\noidc-domain: example.com":          "<nil>",
		"oidc-client-id: orrery":                                      "the other oidc- keys have no effect",

		"audit-to: tls://siem":                           "<nil>",
		"audit-to: siem:514":                             "expected tls://host:port or tcp://host:port",
		"audit-to: tcp://siem\naudit-ca-file: ca.pem":    "have no effect: expected tls://",
		"audit-to: tls://siem\naudit-ca-file: /dev/null": "audit-ca-file: /dev/null: no certificate found",
		"audit-to: tls://siem\naudit-cert-file: a.pem":   "expected all of audit-cert-file, audit-key-file",
	} {
		_, _, err := load(t, file, nil, "--encrypt="+secret, "--bind-addr=127.0.0.1:1")
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s\ngot %v, want %q", file, err, want)
		}
	}
	cfg, _, _ := load(t, provider, nil, "--encrypt="+secret, "--bind-addr=127.0.0.1:1")
	if login, _ := cfg.Login(); login.Callback != "https://ops.example.com/orrery/v1/callback" {
		t.Errorf("the callback is %s", login.Callback)
	}
}
