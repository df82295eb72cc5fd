package auth

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The headers of GitHub, Stripe and Standard Webhooks (standardwebhooks.com).
const (
	headerGitHub   = "X-Hub-Signature-256"
	headerStripe   = "Stripe-Signature"
	headerStandard = "Webhook-Signature"
)

// maxSignatureAge limits the replay of a call whose signature covers a time. Stripe's libraries allow as much.
const maxSignatureAge = 5 * time.Minute

// IsSigned reports whether a request has a signature of a known kind.
func IsSigned(h http.Header) bool {
	return cmp.Or(h.Get(headerGitHub), h.Get(headerStripe), h.Get(headerStandard)) != ""
}

// IsFromGitHub reports whether a request has GitHub's kind of signature.
func IsFromGitHub(h http.Header) bool { return h.Get(headerGitHub) != "" }

// Verify reports whether a request was signed with a key, or has it as its password, and returns the id of its delivery.
// Where the signature covers an id, no other header can replace it.
func Verify(key string, h http.Header, password string, body []byte, now time.Time) (id string, ok bool) {
	sign := func(key []byte, prefix string) []byte {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(prefix))
		mac.Write(body)
		return mac.Sum(nil)
	}
	among := func(presented []string, want string) bool {
		return slices.ContainsFunc(presented, func(text string) bool { return hmac.Equal([]byte(strings.TrimSpace(text)), []byte(want)) })
	}
	recent := func(unix string) bool {
		seconds, err := strconv.ParseInt(unix, 10, 40)
		return err == nil && now.Sub(time.Unix(seconds, 0)).Abs() <= maxSignatureAge
	}
	switch {
	case password != "" && HashToken(password) == HashToken(key):
		return cmp.Or(h.Get("X-GitHub-Delivery"), h.Get("Webhook-Id"), h.Get("Idempotency-Key")), true
	case h.Get(headerGitHub) != "":
		// With a key of Stripe, a signature that has expired would pass as GitHub's for the time and the body together.
		return h.Get("X-GitHub-Delivery"), !strings.HasPrefix(key, "whsec_") && among(h.Values(headerGitHub), "sha256="+hex.EncodeToString(sign([]byte(key), "")))
	case h.Get(headerStripe) != "": // t=TIME,v1=SIGNATURE,v1=…
		fields, at := strings.Split(h.Get(headerStripe), ","), ""
		for _, field := range fields {
			if value, is := strings.CutPrefix(field, "t="); is {
				at = value
			}
		}
		if !recent(at) || !among(fields, "v1="+hex.EncodeToString(sign([]byte(key), at+"."))) {
			return "", false
		}
		var event struct{ ID string }
		_ = json.Unmarshal(body, &event) // without an id, each call counts
		return event.ID, true
	}
	raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(key, "whsec_"))
	id, at := h.Get("Webhook-Id"), h.Get("Webhook-Timestamp")
	return id, err == nil && len(raw) > 0 && recent(at) && among(strings.Fields(h.Get(headerStandard)), "v1,"+base64.StdEncoding.EncodeToString(sign(raw, id+"."+at+".")))
}
