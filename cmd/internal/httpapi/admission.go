package httpapi

import (
	"crypto/sha256"
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/store"
)

// serveWorkers adds the routes of package link. They are a protocol between agents, so the OpenAPI document omits them.
// A link is no call: it has a key instead of a token, lasts for months, and has its own limits.
func (a *API) serveWorkers() {
	a.admissions = admissionLimits{newGuesses(), newRates(admissionsPerSecond, placement.MaxRemoteWorkers)}
	a.mux.Handle("POST "+link.Path, a.handle(operation{
		method:  "POST",
		path:    link.Path,
		body:    bodyLogin,
		handler: plain(admitWorker),
	}))
	a.mux.HandleFunc("GET "+link.Path, func(w http.ResponseWriter, r *http.Request) {
		if a.opts.Links == nil || a.opts.NoCluster != nil {
			http.Error(w, "this member is not part of a cluster", http.StatusServiceUnavailable)
			return
		}
		a.opts.Links.ServeHTTP(w, r)
	})
}

// admissionsPerSecond limits what one token adds to the log, after a burst that admits all workers at once.
const admissionsPerSecond = 5

// admissionLimits are apart from those of calls, and count only the first use of a token as a guess. When a cluster
// is rebuilt, all its workers present their old token through the balancer. They must lock out neither the operator
// who restores it, nor a new token.
type admissionLimits struct {
	guesses *guesses
	tokens  *rates
}

// wait must be called before a token is checked.
func (l admissionLimits) wait(c *call, token auth.Hash) error {
	l.guesses.wrong.limiter(sourceOf(c.r)) // right ones count too
	if err := l.guesses.wait(c, token); err != nil {
		return err
	}
	l.guesses.record(c.r, token, true)
	if !l.tokens.limiter(string(token[:])).Allow() {
		return c.overloaded("this token asks for more than %d admissions per second", admissionsPerSecond)
	}
	return nil
}

// admitWorker admits a remote worker. A refusal says whether trying again can help.
func admitWorker(c *call) error {
	err := tryAdmission(c)
	if err == nil {
		return c.send(http.StatusOK)
	}
	reason := link.ReasonLater
	if code := check.CodeOf(err); code == check.Invalid || code == check.Forbidden || code == check.Conflict {
		reason = link.ReasonDenied
		c.errorText = err.Error()
		c.logSession(store.ActionAdmitWorker)
	}
	c.w.Header().Set(link.HeaderRefusal, string(reason))
	return err
}

const newWorkerToken = "create one with orrery token create NAME --role worker --scope SCOPE --tag KEY=VALUE, " +
	"and put it in connect-token-file"

func tryAdmission(c *call) (err error) {
	c.who, err = findWorkerToken(c)
	if err != nil {
		return err
	}
	var applied link.Application
	if err := c.decodeBody(&applied); err != nil {
		return err
	}
	if err := check.MemberName(applied.Name); err != nil {
		return check.Invalidf("node-name %.130q: %v", applied.Name, err)
	}
	if len(applied.KeyHash) != sha256.Size {
		return check.Invalidf("key_hash: expected the SHA-256 of the worker's key")
	}
	return c.client().AdmitWorker(applied.Name, applied.KeyHash)
}

// findWorkerToken returns the caller if its token admits workers, even where the API needs no token. A worker gives up
// on a wrong token, so only the leader may call one wrong.
func findWorkerToken(c *call) (caller, error) {
	presented, ambient := presentedToken(c.r)
	if presented == "" || ambient {
		return caller{}, c.challenge("no token: expected the header Authorization: Bearer <token>")
	}
	hash := auth.HashToken(presented)
	if err := c.api.admissions.wait(c, hash); err != nil {
		return caller{}, err
	}
	who, _ := c.api.Auth.callerWith(c.r.Context(), hash) // after an error it has no name
	switch {
	case who.Name == "":
		if token, err := c.api.gateway.AsMember(c.r.Context()).TokenOnLeader(hash[:]); err != nil || token != nil {
			return who, check.Errorf(check.Unavailable, "the token cannot be checked until the cluster has a leader")
		}
		return who, c.challenge("the cluster does not know the token: " + newWorkerToken)
	case !who.worker:
		return who, check.Errorf(check.Forbidden, "the token %q does not have the role worker: %s",
			who.Name, newWorkerToken)
	case !time.Now().Before(who.expires):
		return who, c.challenge(who.describeExpiry())
	}
	return who, nil
}
