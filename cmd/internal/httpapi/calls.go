package httpapi

import (
	"bytes"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A job with a call trigger can be started by anyone who has its key, without an API token. The key permits nothing else,
// and the response shows only the execution's id.

// maxUnverified limits the bodies that are being read before their callers are known.
const maxUnverified = 128

// delivery is a call whose key was right.
type delivery struct {
	job  *orrerypb.JobView
	body []byte
	id   string // the same in each repetition; "": the sender has none
}

// identifyCaller is identify for the routes that also take the key of a job.
func (g *Gate) identifyCaller(c *call) error {
	password, ambient := presentedToken(c.r)
	_, forwarded := c.r.Context().Value(callerKey{}).(caller)
	mayHaveKey := auth.IsSigned(c.r.Header) || password != "" && !ambient
	if !mayHaveKey || forwarded || g.noCluster || g.isToken(c, password) {
		return g.identify(c)
	}
	// Signatures differ each time, so the job stands in for the token: its callers are not delayed until one is wrong.
	guess := auth.HashToken("call " + c.r.PathValue("job"))
	if err := g.guesses.wait(c, guess); err != nil {
		return err
	}
	view, err := g.gateway.AsMember(c.r.Context()).PeekJob(c.r.PathValue("job"))
	if err != nil && orrery.CodeOf(err) != orrery.NotFound {
		return errCannotVerify
	}
	secrets := gateway.DefinitionOf(view).CallSecrets()
	if secrets == nil && g.isOpen() {
		return g.identify(c) // anyone may run it, and credentials are ignored
	}
	if secrets != nil {
		if err := g.verifyCall(c, view, secrets, password); err != nil {
			return err
		}
	}
	if g.guesses.record(c.r, guess, c.delivery != nil); c.delivery == nil { // the same for all jobs, so that it reveals none
		return c.challenge("this member does not know the token or key, or the signature is wrong or older than five minutes")
	}
	return nil
}

// isToken reports whether a password is a token. Only one that looks like a token is worth asking the leader.
func (g *Gate) isToken(c *call, password string) bool {
	hash := auth.HashToken(password)
	if _, ok := auth.Match(*g.tokens.Load(), hash); ok || password == "" || g.isOpen() {
		return ok
	}
	who, _ := g.lookUp(c.r.Context(), hash, strings.HasPrefix(password, auth.TokenPrefix))
	return who.Name != ""
}

// errCannotVerify hides the state of the cluster from unknown callers.
var errCannotVerify = orrery.Errorf(orrery.Unavailable, "the call cannot be verified now: try again")

// verifyCall sets the call's delivery and caller if one of the job's secrets proves it.
func (g *Gate) verifyCall(c *call, job *orrerypb.JobView, secrets []string, password string) error {
	if !g.unverified.TryAcquire(1) {
		return c.overloaded("%d calls are being verified, the maximum: retry soon", maxUnverified)
	}
	defer g.unverified.Release(1)
	if err := c.limitBody(); err != nil {
		return err
	}
	body, err := c.rawBody() // as it was signed
	if err != nil {
		return err
	}
	sealed, err := g.gateway.AsMember(c.r.Context()).SealedSecrets(secrets)
	if err != nil {
		return errCannotVerify
	}
	for _, secret := range sealed {
		key, err := g.vault.Open(secret.GetName(), secret.GetSealed())
		if err != nil {
			g.log.Error("cannot verify a call", "job", job.GetState().GetName(), "error", err)
			return errCannotVerify
		}
		if id, ok := auth.Verify(key, c.r.Header, password, body, time.Now()); ok {
			c.delivery = &delivery{job, body, id}
			c.who = withRole("call:"+secret.GetName(), store.WayKey, orrery.RoleRun)
		}
	}
	return nil
}

// bookCall books the run of a verified call.
func bookCall(c *call) error {
	if c.r.Header.Get("X-GitHub-Event") == "ping" { // sent when the webhook is created
		return c.json(http.StatusAccepted, api.Accepted{})
	}
	body := c.delivery.body
	if auth.IsFromGitHub(c.r.Header) && bytes.HasPrefix(body, []byte("payload=")) { // GitHub's default content type
		form, _ := url.ParseQuery(string(body))
		body = []byte(form.Get("payload"))
	}
	c.params.idempotent = idempotent{} // the booking's key makes it happen once
	execution, err := runs.BookCall(c.client(), c.delivery.job, c.delivery.id, body)
	if err != nil {
		return err
	}
	return c.json(http.StatusAccepted, api.Accepted{Execution: api.FormatID(execution)})
}
