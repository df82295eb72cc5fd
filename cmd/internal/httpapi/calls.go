package httpapi

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A job with a call trigger can be started by anyone who has its key, without an API token. The key permits nothing
// else, and the response shows only the execution's id.

// maxUnverified limits the bodies that are being read before their callers are known.
const maxUnverified = 128

// delivery is a call whose key was right.
type delivery struct {
	auth.Delivery
	job *orrerypb.JobView
}

// identifyCaller is identify for the routes that also take the key of a job.
func (a *Authenticator) identifyCaller(c *call) error {
	password, ambient := presentedToken(c.r)
	_, forwarded := c.r.Context().Value(callerKey{}).(caller)
	mayHaveKey := auth.HasProof(c.r.Header) || (password != "" && !ambient)
	if password == "" && auth.MayBeProbe(c.r.Header) {
		if err := a.readProbe(c); err != nil || c.delivery != nil {
			return err
		}
	}
	if !mayHaveKey || forwarded || a.noCluster || a.isToken(c, password) {
		return a.identify(c)
	}
	// Signatures differ each time, so the job stands in for the token: its callers are not delayed until one is wrong.
	guess := auth.HashToken("call " + c.r.PathValue("job"))
	if err := a.guesses.wait(c, guess); err != nil {
		return err
	}
	view, err := a.gateway.AsMember(c.r.Context()).PeekJob(c.r.PathValue("job"))
	if err != nil && check.CodeOf(err) != check.NotFound {
		return errCannotVerify
	}
	secrets := gateway.DefinitionOf(view).CallSecrets()
	if secrets == nil && a.isOpen() {
		return a.identify(c) // anyone may run it, and credentials are ignored
	}
	if secrets != nil {
		if err := a.verifyCall(c, view, secrets, password); err != nil {
			return err
		}
	}
	a.guesses.record(c.r, guess, c.delivery != nil)
	if c.delivery == nil { // the same for all jobs, so that it reveals none
		return c.challenge(
			"this member does not know the token or key, or the signature is wrong or older than five minutes",
		)
	}
	return nil
}

// maxProbe is the most bytes in the body of a probe, which has a few dozen.
const maxProbe = 1 << 10

// readProbe sets the call's delivery if its sender only tries the address. The reply is the same for any job, so that
// it reveals none.
func (a *Authenticator) readProbe(c *call) error {
	if c.r.ContentLength < 0 || c.r.ContentLength > maxProbe {
		return nil
	}
	body, err := c.rawBody()
	c.r.Body = io.NopCloser(bytes.NewReader(body))
	if err == nil && (auth.Call{Header: c.r.Header, Body: body}).IsProbe() {
		c.delivery = &delivery{Delivery: auth.Delivery{Test: true, Reply: []byte{}}}
		c.who = withRole("", store.WayKey, access.RoleRun)
	}
	return err
}

// isToken reports whether a password is a token. Only one that looks like a token is worth asking the leader.
func (a *Authenticator) isToken(c *call, password string) bool {
	if _, ok := a.sessions.openPass(password); ok {
		return true
	}
	hash := auth.HashToken(password)
	if _, ok := auth.Match(*a.tokens.Load(), hash); ok || password == "" || a.isOpen() {
		return ok
	}
	who, _ := a.lookUp(c.r.Context(), hash, strings.HasPrefix(password, auth.TokenPrefix))
	return who.Name != ""
}

// errCannotVerify hides the state of the cluster from unknown callers.
var errCannotVerify = check.Errorf(check.Unavailable, "the call cannot be verified now: try again")

// verifyCall sets the call's delivery and caller if one of the job's secrets proves it.
func (a *Authenticator) verifyCall(c *call, job *orrerypb.JobView, secrets []string, password string) error {
	if !a.unverified.TryAcquire(1) {
		return c.overloaded("%d calls are being verified, the maximum: retry soon", maxUnverified)
	}
	defer a.unverified.Release(1)
	if err := c.limitBody(); err != nil {
		return err
	}
	body, err := c.rawBody() // as it was signed
	if err != nil {
		return err
	}
	sealed, err := a.gateway.AsMember(c.r.Context()).SealedSecrets(secrets)
	if err != nil {
		return errCannotVerify
	}
	for _, secret := range sealed {
		key, err := a.vault.Open(secret.GetName(), secret.GetSealed())
		if err != nil {
			a.log.Error("cannot verify a call", "job", job.GetState().GetName(), "error", err)
			return errCannotVerify
		}
		if d, ok := (auth.Call{Header: c.r.Header, Password: password, Body: body, Now: time.Now()}).Verify(key); ok {
			c.delivery = &delivery{d, job}
			c.who = withRole(api.CallerName(secret.GetName()), store.WayKey, access.RoleRun)
		}
	}
	return nil
}

// bookCall books the run of a verified call.
func bookCall(c *call) error {
	d, accepted := c.delivery, api.Accepted{}
	if !d.Test {
		c.params.idempotent = idempotent{} // the booking's key makes it happen once
		execution, err := runs.BookCall(c.client(), runs.Call{
			Job:   d.job,
			ID:    d.ID,
			Body:  d.Body,
			Fixed: auth.HasProof(c.r.Header),
		})
		if err != nil {
			return err
		}
		accepted.Execution = api.FormatID(execution)
	}
	if d.Reply != nil {
		c.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		return c.send(http.StatusOK, d.Reply)
	}
	return c.json(http.StatusAccepted, accepted)
}
