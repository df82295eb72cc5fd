package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"testing"
	"time"
)

// The first signatures of GitHub and Standard Webhooks are the examples that these publish.
func TestSignatures(t *testing.T) {
	const (
		github, githubSigned = "It's a Secret to Everybody", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
		standard, signed     = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
		message, at, test    = "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", `{"test": 2432232314}`
		event                = `{"id":"evt_1"}`
	)
	mac := hmac.New(sha256.New, []byte(standard))
	mac.Write([]byte(at + "." + event))
	stripe := fmt.Sprintf("%x", mac.Sum(nil))
	for name, c := range map[string]struct {
		key, password, body string
		headers             []string
		later               time.Duration
		want                string // the id; "-": refused
	}{
		"GitHub":                    {github, "", "Hello, World!", []string{headerGitHub, githubSigned, "X-GitHub-Delivery", "d1"}, 0, "d1"},
		"GitHub, another body":      {github, "", "Hello, World?", []string{headerGitHub, githubSigned}, 0, "-"},
		"GitHub, another key":       {"x", "", "Hello, World!", []string{headerGitHub, githubSigned}, 0, "-"},
		"GitHub, empty signature":   {github, "", "Hello, World!", []string{headerGitHub, "sha256="}, 0, "-"},
		"standard":                  {standard, "", test, []string{headerStandard, "v1,old " + signed, "Webhook-Id", message, "Webhook-Timestamp", at, "X-GitHub-Delivery", "d"}, time.Minute, message},
		"standard, another id":      {standard, "", test, []string{headerStandard, signed, "Webhook-Id", "other", "Webhook-Timestamp", at}, 0, "-"},
		"standard, too old":         {standard, "", test, []string{headerStandard, signed, "Webhook-Id", message, "Webhook-Timestamp", at}, 6 * time.Minute, "-"},
		"Stripe":                    {standard, "", event, []string{headerStripe, "t=" + at + ",v1=old,v1=" + stripe, "Idempotency-Key", "k"}, 0, "evt_1"},
		"Stripe, from the future":   {standard, "", event, []string{headerStripe, "t=" + at + ",v1=" + stripe}, -6 * time.Minute, "-"},
		"Stripe, its test scheme":   {standard, "", event, []string{headerStripe, "t=" + at + ",v0=" + stripe}, 0, "-"},
		"Stripe replayed as GitHub": {standard, "", at + "." + event, []string{headerGitHub, "sha256=" + stripe}, time.Hour, "-"},
		"password":                  {"k", "k", "", []string{"Idempotency-Key", "order-7"}, 0, "order-7"},
		"password without an id":    {"k", "k", "", nil, 0, ""},
		"wrong password":            {"k", "K", "", nil, 0, "-"},
	} {
		h := http.Header{}
		for i := 0; i < len(c.headers); i += 2 {
			h.Set(c.headers[i], c.headers[i+1])
		}
		got, ok := Verify(c.key, h, c.password, []byte(c.body), time.Unix(1614265330, 0).Add(c.later))
		if !ok {
			got = "-"
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
