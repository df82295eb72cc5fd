package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// The first signatures of GitHub and Standard Webhooks are the examples that these publish.
func TestSignatures(t *testing.T) {
	const (
		github, githubSigned = "It's a Secret to Everybody", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
		standard, signed     = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
		message, at, test    = "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", `{"test": 2432232314}`
		event                = `{"id":"evt_1"}`
	)
	const headerGitHub, headerStripe, headerStandard, headerSlack = "X-Hub-Signature-256", "Stripe-Signature", "Webhook-Signature", "X-Slack-Signature"
	const slackEvent = `{"event_id":"Ev1"}`
	stripe := fmt.Sprintf("%x", signature(standard, at+"."+event))
	slack := fmt.Sprintf("%x", signature("k", "v0:"+at+":"+slackEvent))
	shopify := base64.StdEncoding.EncodeToString(signature("k", event))
	for name, c := range map[string]struct {
		key, password, body string
		headers             []string
		later               time.Duration
		want                string // the id; "-": refused
	}{
		"GitHub": {
			github, "", "Hello, World!", []string{headerGitHub, githubSigned, "X-GitHub-Delivery", "d1"}, 0, "d1",
		},
		"GitHub, another body":    {github, "", "Hello, World?", []string{headerGitHub, githubSigned}, 0, "-"},
		"GitHub, another key":     {"x", "", "Hello, World!", []string{headerGitHub, githubSigned}, 0, "-"},
		"GitHub, empty signature": {github, "", "Hello, World!", []string{headerGitHub, "sha256="}, 0, "-"},
		"standard": {
			standard,
			"",
			test,
			[]string{
				headerStandard, "v1,old " + signed, "Webhook-Id", message,
				"Webhook-Timestamp", at, "X-GitHub-Delivery", "d",
			},
			time.Minute,
			message,
		},
		"standard, another id": {
			standard,
			"",
			test,
			[]string{headerStandard, signed, "Webhook-Id", "other", "Webhook-Timestamp", at},
			0,
			"-",
		},
		"standard, too old": {
			standard,
			"",
			test,
			[]string{headerStandard, signed, "Webhook-Id", message, "Webhook-Timestamp", at},
			6 * time.Minute,
			"-",
		},
		"Stripe": {
			standard,
			"",
			event,
			[]string{headerStripe, "t=" + at + ",v1=old,v1=" + stripe, "Idempotency-Key", "k"},
			0,
			"evt_1",
		},
		"Stripe, from the future": {
			standard, "", event, []string{headerStripe, "t=" + at + ",v1=" + stripe}, -6 * time.Minute, "-",
		},
		"Stripe, its test scheme": {
			standard, "", event, []string{headerStripe, "t=" + at + ",v0=" + stripe}, 0, "-",
		},
		"Stripe replayed as GitHub": {
			standard, "", at + "." + event, []string{headerGitHub, "sha256=" + stripe}, time.Hour, "-",
		},
		"GitHub, a key like Stripe's": {
			standard, "", event, []string{headerGitHub, fmt.Sprintf("sha256=%x", signature(standard, event))}, 0, "",
		},
		"GitHub, only SHA-1": {
			github,
			"",
			"Hello, World!",
			[]string{"X-Hub-Signature", "sha1=01dc10d0c83e72ed246219cdd91669667fe2ca59"},
			0,
			"-",
		},
		"Bitbucket Cloud": {
			github,
			"",
			"Hello, World!",
			[]string{"X-Hub-Signature", githubSigned, "X-Request-UUID", "u", "X-Request-Id", "proxy"},
			0,
			"u",
		},
		"Bitbucket Data Center": {
			github, "", "Hello, World!", []string{"X-Hub-Signature", githubSigned, "X-Request-Id", "r"}, 0, "r",
		},
		"Bitbucket, another body": {github, "", "Hello", []string{"X-Hub-Signature", githubSigned}, 0, "-"},
		"GitLab": {
			"k", "", event, []string{"X-Gitlab-Token", "k", "Idempotency-Key", "i"}, 0, "i",
		},
		"GitLab, another key": {"k", "", event, []string{"X-Gitlab-Token", "K"}, 0, "-"},
		"Shopify": {
			"k", "", event, []string{"X-Shopify-Hmac-SHA256", shopify, "X-Shopify-Webhook-Id", "w"}, 0, "w",
		},
		"Shopify, another body": {"k", "", test, []string{"X-Shopify-Hmac-SHA256", shopify}, 0, "-"},
		"Shopify Events": {
			"k",
			"",
			event,
			[]string{"Shopify-Hmac-Sha256", shopify, "Shopify-Webhook-Id", "w", "Shopify-Event-Id", "e"},
			0,
			"w",
		},
		"Bitbucket with a password": {
			"k", "k", event, []string{"X-Event-Key", "repo:refs_changed", "X-Request-Id", "r"}, 0, "r",
		},
		"password behind a proxy": {
			"k", "k", event, []string{"X-Request-Id", "proxy", "Idempotency-Key", "i"}, 0, "i",
		},
		"Svix with a password": {"k", "k", event, []string{"svix-id", message}, 0, message},
		"GitLab, signed beside a token": {
			standard,
			"",
			test,
			[]string{"X-Gitlab-Token", "other", headerStandard, signed, "Webhook-Id", message, "Webhook-Timestamp", at},
			0,
			message,
		},
		"Svix": {
			standard,
			"",
			test,
			[]string{"svix-signature", signed, "svix-id", message, "svix-timestamp", at},
			0,
			message,
		},
		"Svix, another id": {
			standard, "", test, []string{"svix-signature", signed, "svix-id", "other", "svix-timestamp", at}, 0, "-",
		},
		"Slack": {
			"k", "", slackEvent, []string{headerSlack, "v0=" + slack, "X-Slack-Request-Timestamp", at}, 0, "Ev1",
		},
		"Slack, too old": {
			"k",
			"",
			slackEvent,
			[]string{headerSlack, "v0=" + slack, "X-Slack-Request-Timestamp", at},
			6 * time.Minute,
			"-",
		},
		"Slack replayed as GitHub": {
			"k", "", "v0:" + at + ":" + slackEvent, []string{headerGitHub, "sha256=" + slack}, time.Hour, "-",
		},
		"password":               {"k", "k", "", []string{"Idempotency-Key", "order-7"}, 0, "order-7"},
		"password without an id": {"k", "k", "", nil, 0, ""},
		"wrong password":         {"k", "K", "", nil, 0, "-"},
	} {
		h := http.Header{}
		for i := 0; i < len(c.headers); i += 2 {
			h.Set(c.headers[i], c.headers[i+1])
		}
		got, ok := Call{h, c.password, []byte(c.body), time.Unix(1614265330, 0).Add(c.later)}.Verify(c.key)
		if !ok {
			got.ID = "-"
		}
		if got.ID != c.want {
			t.Errorf("%s: got %q, want %q", name, got.ID, c.want)
		}
	}
}

func signature(key, text string) []byte {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
