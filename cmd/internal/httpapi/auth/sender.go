package auth

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Call is a request that claims to have the key of a job.
type Call struct {
	Header   http.Header
	Password string // its bearer token or password; "": none
	Body     []byte // as it was sent
	Now      time.Time
}

// Delivery is what a verified call says.
type Delivery struct {
	ID   string // the same in each repetition; "": the sender has none
	Body []byte // taken out of a form, if the sender wraps it in one
	Test bool   // the sender only tries the address or reports on itself, so nothing may start

	// Reply is the body of a response with status 200, for a sender that accepts no other. nil: it takes any success.
	Reply []byte
}

// sender is a service that calls webhooks.
type sender struct {
	header string // that has its proof
	verify func(c Call, key, proof string) (Delivery, bool)
}

var senders = []sender{
	{"X-Hub-Signature-256", fromGitHub},
	{"X-Hub-Signature", fromBitbucket},
	{"X-Gitlab-Token", fromGitLab},
	{"X-Shopify-Hmac-Sha256", shopify("X-Shopify")},
	{"Shopify-Hmac-Sha256", shopify("Shopify")}, // its Events
	{"X-Slack-Signature", fromSlack},
	{"Stripe-Signature", fromStripe},
	{"Webhook-Signature", standard("Webhook")},
	{"Svix-Signature", standard("Svix")},
}

// HasProof reports whether a request has the header in which a known sender proves a key.
func HasProof(h http.Header) bool {
	return slices.ContainsFunc(senders, func(s sender) bool { return h.Get(s.header) != "" })
}

// MayBeProbe reports whether a request could be one for [Call.IsProbe].
func MayBeProbe(h http.Header) bool {
	return !HasProof(h) &&
		(Call{Header: h}.asFromBitbucket().Test || strings.HasPrefix(h.Get("User-Agent"), "Slackbot"))
}

// IsProbe reports whether a call only tries the address, as Bitbucket Data Center and Slack do without a signature.
func (c Call) IsProbe() bool {
	form, _ := url.ParseQuery(string(c.Body)) // it returns the fields that it can read
	return c.asFromBitbucket().Test || form.Get("ssl_check") == "1"
}

// Verify reports whether a call was signed with a key, or presents it. Where the signature covers an id, no header can
// replace it.
func (c Call) Verify(key string) (Delivery, bool) {
	if isKey(c.Password, key) {
		d := c.asFromGitHub()
		if c.Header.Get("X-Event-Key") != "" {
			d = c.asFromBitbucket()
		}
		d.ID = cmp.Or(d.ID, c.Header.Get("Webhook-Id"), c.Header.Get("Svix-Id"), c.Header.Get("Idempotency-Key"))
		return d, true
	}
	for _, s := range senders {
		if proof := c.Header.Get(s.header); proof != "" {
			if d, ok := s.verify(c, key, proof); ok {
				return d, true
			}
		}
	}
	return Delivery{}, false
}

func fromGitHub(c Call, key, proof string) (Delivery, bool) {
	return c.asFromGitHub(), c.signsBody(key, proof, hubSignature)
}

func (c Call) asFromGitHub() Delivery {
	d := Delivery{ID: c.Header.Get("X-GitHub-Delivery"), Body: c.Body, Test: c.Header.Get("X-GitHub-Event") == "ping"}
	isGitHub := cmp.Or(c.Header.Get("X-Hub-Signature-256"), d.ID) != "" // the key may be the password in its address
	if isGitHub && bytes.HasPrefix(c.Body, []byte("payload=")) {        // its default content type
		d.Body = formToJSON(c.Body)
	}
	return d
}

func fromBitbucket(c Call, key, proof string) (Delivery, bool) {
	return c.asFromBitbucket(), c.signsBody(key, proof, hubSignature)
}

// asFromBitbucket reads calls of both the cloud and the data center, which name their ids differently.
func (c Call) asFromBitbucket() Delivery {
	id := cmp.Or(c.Header.Get("X-Request-UUID"), c.Header.Get("X-Request-Id"))
	return Delivery{ID: id, Body: c.Body, Test: c.Header.Get("X-Event-Key") == "diagnostics:ping"}
}

func fromGitLab(c Call, key, proof string) (Delivery, bool) {
	return Delivery{ID: c.Header.Get("Idempotency-Key"), Body: c.Body}, isKey(proof, key)
}

// shopify verifies calls whose headers have a prefix. Their Event-Id is of no use: the topics of one action share it.
func shopify(prefix string) func(Call, string, string) (Delivery, bool) {
	return func(c Call, key, proof string) (Delivery, bool) {
		return Delivery{
			ID:   c.Header.Get(prefix + "-Webhook-Id"),
			Body: c.Body,
		}, c.signsBody(key, proof, base64.StdEncoding.EncodeToString)
	}
}

// fromSlack reads events, which are JSON, and commands and interactions, which are forms.
func fromSlack(c Call, key, proof string) (Delivery, bool) {
	at := c.Header.Get("X-Slack-Request-Timestamp")
	if !c.isRecent(at) || !equal(proof, "v0="+hex.EncodeToString(c.sign([]byte(key), "v0:"+at+":"))) {
		return Delivery{}, false
	}
	d := Delivery{Body: c.Body, Reply: []byte{}} // any text would be shown to the user of a command
	if !json.Valid(c.Body) {
		d.Body = formToJSON(c.Body)
	}
	var event struct {
		Type, Challenge string
		EventID         string `json:"event_id"`
		TriggerID       string `json:"trigger_id"`
		SSLCheck        string `json:"ssl_check"`
	}
	_ = json.Unmarshal(d.Body, &event) // without an id, each call counts
	d.ID = cmp.Or(event.EventID, event.TriggerID)
	d.Test = event.SSLCheck == "1" || event.Type == "app_rate_limited"
	if event.Type == "url_verification" {
		d.Test = true
		d.Reply = []byte(event.Challenge)
	}
	return d, true
}

// fromStripe reads the proof t=TIME,v1=SIGNATURE,v1=…
func fromStripe(c Call, key, proof string) (Delivery, bool) {
	fields, at := strings.Split(proof, ","), ""
	for _, field := range fields {
		if value, is := strings.CutPrefix(field, "t="); is {
			at = value
		}
	}
	if !c.isRecent(at) || !among(fields, "v1="+hex.EncodeToString(c.sign([]byte(key), at+"."))) {
		return Delivery{}, false
	}
	var event struct{ ID string }
	_ = json.Unmarshal(c.Body, &event) // without an id, each call counts
	return Delivery{ID: event.ID, Body: c.Body}, true
}

// standard verifies Standard Webhooks (standardwebhooks.com) whose headers have a prefix.
func standard(prefix string) func(Call, string, string) (Delivery, bool) {
	return func(c Call, key, proof string) (Delivery, bool) {
		raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(key, "whsec_"))
		id, at := c.Header.Get(prefix+"-Id"), c.Header.Get(prefix+"-Timestamp")
		want := "v1," + base64.StdEncoding.EncodeToString(c.sign(raw, id+"."+at+"."))
		return Delivery{ID: id, Body: c.Body}, err == nil && len(raw) > 0 &&
			c.isRecent(at) && among(strings.Fields(proof), want)
	}
}

// timed matches what Stripe and Slack sign. Their expired signatures must not pass as those of a body that begins with
// the time.
var timed = regexp.MustCompile(`^(\d{10}\.|v0:\d{10}:)`)

// signsBody reports whether a proof is the signature of the body alone.
func (c Call) signsBody(key, proof string, encode func([]byte) string) bool {
	return !timed.Match(c.Body) && equal(proof, encode(c.sign([]byte(key), "")))
}

func hubSignature(sum []byte) string { return "sha256=" + hex.EncodeToString(sum) }

func (c Call) sign(key []byte, prefix string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(prefix))
	mac.Write(c.Body)
	return mac.Sum(nil)
}

// maxSignatureAge limits the replay of a call whose signature covers a time. The libraries of Stripe and Slack
// allow as much.
const maxSignatureAge = 5 * time.Minute

func (c Call) isRecent(unix string) bool {
	seconds, err := strconv.ParseInt(unix, 10, 40)
	return err == nil && c.Now.Sub(time.Unix(seconds, 0)).Abs() <= maxSignatureAge
}

func isKey(presented, key string) bool {
	return presented != "" && HashToken(presented) == HashToken(key)
}

func equal(presented, want string) bool {
	return hmac.Equal([]byte(strings.TrimSpace(presented)), []byte(want))
}

func among(presented []string, want string) bool {
	return slices.ContainsFunc(presented, func(text string) bool { return equal(text, want) })
}

// formToJSON returns the field payload of a form, or else its fields as an object.
func formToJSON(body []byte) []byte {
	form, _ := url.ParseQuery(string(body)) // it returns the fields that it can read
	if form.Has("payload") {
		return []byte(form.Get("payload"))
	}
	fields := map[string]string{}
	for name := range form {
		fields[name] = form.Get(name)
	}
	object, _ := json.Marshal(fields) // strings always encode
	return object
}
