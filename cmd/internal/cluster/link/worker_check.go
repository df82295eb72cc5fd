package link

import (
	"context"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"
)

// A link stays up for months, whatever becomes of the certificates and the proxy that it was dialled with. So a worker
// checks with a new connection whether it could dial again.
const (
	// checkEvery costs the balancer of 1,000 workers about one handshake a second.
	checkEvery = 15 * time.Minute

	// recheckEvery applies while there is a warning, so that it ends soon after its cure. The roots are read as often.
	recheckEvery = time.Minute

	// quietChecks is how many checks in a row may get no answer without a warning: a member may be restarting.
	quietChecks = 2

	// remindEvery is how often a lasting warning is logged, as for the certificates of other members.
	remindEvery = 24 * time.Hour
)

// outlook is what a worker knows about its next dial.
type outlook struct {
	roots    *x509.CertPool // the last that could be read
	rootsErr error          // of the latest read
	expiry   expiry
	refused  *refusal // of the latest check; nil: it has passed
	failures int      // checks in a row
}

// Warning returns one line about what may keep the worker from connecting again, or "". atRisk reports that its next
// dial or start may fail, as opposed to an expiry that lies ahead.
func (w *Worker) Warning() (line string, atRisk bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.outlook
	var parts []string
	if o.refused != nil && (o.refused.isMistake() || o.failures > quietChecks) {
		parts = append(parts, fmt.Sprintf("the next dial would fail: %v", w.explain(o.refused)))
	}
	if o.rootsErr != nil {
		parts = append(parts, fmt.Sprintf("connect-ca-file: %v; its last good certificates stay in use", o.rootsErr))
	}
	atRisk = len(parts) > 0
	if ending := o.expiry.warning(w.cfg.URL.Host); ending != "" {
		parts = append(parts, ending)
	}
	return strings.Join(parts, "; "), atRisk
}

// CheckNow makes the worker bring its [Worker.Warning] up to date. It does not block.
func (w *Worker) CheckNow() { wake(w.checkNow) }

// readRoots returns the roots for a dial: the current ones, or else the last that could be read.
func (w *Worker) readRoots() *x509.CertPool {
	if w.cfg.ReadRoots == nil {
		return w.cfg.Roots
	}
	roots, err := w.cfg.ReadRoots()
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		w.outlook.roots = roots
	} else if w.outlook.rootsErr == nil {
		w.CheckNow() // logs it
	}
	w.outlook.rootsErr = err
	return w.outlook.roots
}

// setExpiry records the expiry that a connection has shown, and reports a change to the servers.
func (w *Worker) setExpiry(e expiry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outlook.expiry = e
	next := w.profile
	next.TrustEnds = e.at
	if !e.at.Equal(w.profile.TrustEnds) && next.Check() == nil { // its tags may leave no room
		w.profile = next
		w.sendProfile()
	}
}

// checkLoop keeps the warning up to date, and logs it, until the worker stops.
func (w *Worker) checkLoop() {
	var warning string
	var loggedAt time.Time
	checkedAt, checkedWith := time.Now(), w.cfg.Roots
	for passed := true; ; {
		asked := false
		select {
		case <-time.After(recheckEvery - rand.N(recheckEvery/4)): // workers that start together drift apart
		case <-w.checkNow:
			asked = true
		case <-w.ctx.Done():
			return
		}
		roots := w.readRoots()
		if asked || !passed || warning != "" || !roots.Equal(checkedWith) || time.Since(checkedAt) >= checkEvery {
			passed = w.check()
			checkedAt, checkedWith = time.Now(), roots
		}
		before := warning
		warning, _ = w.Warning()
		if warning == "" && before != "" && len(w.Servers()) > 0 {
			w.cfg.Log.Info("nothing keeps this worker from connecting again")
		}
		if warning != "" && (!sameWords(warning, before) || time.Since(loggedAt) >= remindEvery) {
			w.cfg.Log.Warn("this worker may be unable to connect again", "why", warning)
			loggedAt = time.Now()
		}
	}
}

// sameWords compares without the numbers: errors contain the current time, or a port.
func sameWords(a, b string) bool {
	isDigit := func(r rune) bool { return '0' <= r && r <= '9' }
	return slices.Equal(strings.FieldsFunc(a, isDigit), strings.FieldsFunc(b, isDigit))
}

// check tries whether a new connection reaches a member. It passes while the worker has no link: then that
// dials anyway, and logs why it fails.
func (w *Worker) check() (passed bool) {
	var refused *refusal
	if len(w.Servers()) > 0 {
		ctx, cancel := context.WithTimeout(w.ctx, dialTimeout)
		defer cancel()
		_, refused = w.requestOnce(ctx, http.MethodGet, w.credentials(), nil)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if refused == nil || (!refused.isMistake() && refused.reason != reasonUnreachable) {
		w.outlook.refused, w.outlook.failures = nil, 0
		return true
	}
	w.outlook.refused = refused
	w.outlook.failures++
	return false
}
