package httpapi

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A job with a call trigger can be started by anyone who has its key, without an API token. The key permits nothing else,
// and the response shows only the execution's id.

// The headers of GitHub, Stripe and Standard Webhooks (standardwebhooks.com).
const (
	headerGitHub   = "X-Hub-Signature-256"
	headerStripe   = "Stripe-Signature"
	headerStandard = "Webhook-Signature"
)

const (
	// maxSignatureAge limits the replay of a call whose signature covers a time. Stripe's libraries allow as much.
	maxSignatureAge = 5 * time.Minute

	// maxUnverified limits the bodies that are being read before their callers are known.
	maxUnverified = 128
)

// delivery is a call whose key was right.
type delivery struct {
	job  *orrerypb.JobView
	body []byte
	id   string // the same in each repetition; "": the sender has none
}

// identifyCaller is identify for the routes that also take the key of a job.
func (a *API) identifyCaller(c *call) error {
	h := c.r.Header
	password, ambient := presentedToken(c.r)
	_, forwarded := c.r.Context().Value(callerKey{}).(caller)
	mayHaveKey := cmp.Or(h.Get(headerGitHub), h.Get(headerStripe), h.Get(headerStandard)) != "" || password != "" && !ambient
	if !mayHaveKey || forwarded || a.opts.Out != nil || a.isToken(c, password) {
		return a.identify(c)
	}
	// Signatures differ each time, so the job stands in for the token: its callers are not delayed until one is wrong.
	guess := hashToken("call " + c.r.PathValue("job"))
	if err := a.guesses.wait(c, guess); err != nil {
		return err
	}
	view, _, err := a.readJob(c.r.Context(), c.r.PathValue("job"))
	if err != nil && orrery.CodeOf(err) != orrery.NotFound {
		return errCannotVerify
	}
	secrets := wire.ToJob(view.GetRecord().GetJob()).CallSecrets()
	if secrets == nil && a.isOpen() {
		return a.identify(c) // anyone may run it, and credentials are ignored
	}
	if secrets != nil {
		if err := a.verifyCall(c, view, secrets, password); err != nil {
			return err
		}
	}
	if a.guesses.record(c.r, guess, c.delivery != nil); c.delivery == nil { // the same for all jobs, so that it reveals none
		return c.challenge("this member does not know the token or key, or the signature is wrong or older than five minutes")
	}
	return nil
}

// isToken reports whether a password is a token. Only one that looks like a token is worth asking the leader.
func (a *API) isToken(c *call, password string) bool {
	hash := hashToken(password)
	if _, ok := matchToken(*a.tokens.Load(), hash); ok || password == "" || a.isOpen() {
		return ok
	}
	who, _ := a.lookUp(c.r.Context(), hash, strings.HasPrefix(password, tokenPrefix))
	return who.name != ""
}

// errCannotVerify hides the state of the cluster from unknown callers.
var errCannotVerify = orrery.Errorf(orrery.Unavailable, "the call cannot be verified now: try again")

// verifyCall sets the call's delivery and caller if one of the job's secrets proves it.
func (a *API) verifyCall(c *call, job *orrerypb.JobView, secrets []string, password string) error {
	if !a.unverified.tryAcquire() {
		return c.overloaded("%d calls are being verified, the maximum: retry soon", maxUnverified)
	}
	defer a.unverified.release()
	if err := a.limit(c); err != nil {
		return err
	}
	body, err := c.rawBody() // as it was signed
	if err != nil {
		return err
	}
	response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListSecrets{ListSecrets: &orrerypb.ListSecretsRequest{Names: secrets, Sealed: true}}})
	if err != nil {
		return errCannotVerify
	}
	for _, secret := range response.GetSecrets() {
		key, err := a.opts.Vault.Open(secret.GetName(), secret.GetSealed())
		if err != nil {
			a.log.Error("cannot verify a call", "job", job.GetState().GetName(), "error", err)
			return errCannotVerify
		}
		if id, ok := verify(key, c.r.Header, password, body, time.Now()); ok {
			c.delivery = &delivery{job, body, id}
			c.become(caller{name: "call:" + secret.GetName(), way: store.WayKey, rights: everywhere(orrery.RoleRun)})
		}
	}
	return nil
}

// verify reports whether a request was signed with a key, or has it as its password, and returns the id of its delivery.
// Where the signature covers an id, no other header can replace it.
func verify(key string, h http.Header, password string, body []byte, now time.Time) (id string, ok bool) {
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
	case password != "" && hashToken(password) == hashToken(key):
		return cmp.Or(h.Get("X-GitHub-Delivery"), h.Get("Webhook-Id"), h.Get(headerKey)), true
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

// bookCall books the run of a verified call.
func (a *API) bookCall(c *call) error {
	if c.r.Header.Get("X-GitHub-Event") == "ping" { // sent when the webhook is created
		return c.json(http.StatusAccepted, api.Accepted{})
	}
	body := c.delivery.body
	if c.r.Header.Get(headerGitHub) != "" && bytes.HasPrefix(body, []byte("payload=")) { // GitHub's default content type
		form, _ := url.ParseQuery(string(body))
		body = []byte(form.Get("payload"))
	}
	view, err := c.latestJob(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	params := wire.ToJob(view.GetRecord().GetJob()).Params
	values, err := params.Extract(body)
	if err != nil {
		return err
	}
	// The prefix keeps callers from replacing the bookings of users.
	book := &orrerypb.BookRequest{Name: view.GetState().GetName(), Uid: c.delivery.job.GetState().GetUid(), Key: "call:" + cmp.Or(c.delivery.id, rand.Text()), Source: orrery.TriggerCall}
	if orrery.CheckBookingKey(book.Key) != nil {
		book.Key = fmt.Sprintf("call:%x", sha256.Sum256([]byte(c.delivery.id)))
	}
	if book.Values, err = a.seal(params, values); err != nil {
		return err
	}
	c.params.idempotent = idempotent{} // the booking's key makes it happen once
	answer, err := c.write("", &orrerypb.Request{Body: &orrerypb.Request_Book{Book: book}})
	if code := orrery.CodeOf(err); code == orrery.Unavailable || code == orrery.Unknown {
		return orrery.Errorf(code, "the call is not confirmed: send it again with the same id")
	} else if err != nil {
		return err
	}
	return c.json(http.StatusAccepted, api.Accepted{Execution: api.FormatID(answer.GetExecution())})
}
