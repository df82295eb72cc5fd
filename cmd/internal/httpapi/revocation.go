package httpapi

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// activeCalls tracks the calls in progress, to cancel them when their token is revoked.
type activeCalls struct {
	mu    sync.Mutex
	calls map[*call]context.CancelFunc
}

// track makes the call's context end when the caller's rights are revoked or expire. The caller must call done at
// the end.
func (a *Authenticator) track(c *call) (done func()) {
	ctx, cancel := context.WithCancel(c.r.Context())
	c.r = c.r.WithContext(ctx)
	u := &a.active
	u.mu.Lock()
	u.calls[c] = cancel
	u.mu.Unlock()
	if !c.stillAuthorized() { // the tokens were replaced since the call was admitted
		c.revoke(cancel)
	}
	who, stop := c.who, func() bool { return true }
	if end := earliest(who.until, who.expires); !end.IsZero() {
		stop = time.AfterFunc(time.Until(end), func() { c.revoke(cancel) }).Stop
	}
	stopChecks := func() bool { return true }
	if who.FromState() {
		stopChecks = time.AfterFunc(rememberFor, func() { // few calls last that long
			for a.keepsRights(ctx, who) {
				select {
				case <-time.After(rememberFor):
				case <-ctx.Done():
					return
				}
			}
			c.revoke(cancel)
		}).Stop
	}
	return func() {
		stop()
		stopChecks()
		u.mu.Lock()
		delete(u.calls, c)
		u.mu.Unlock()
		cancel()
	}
}

// earliest returns the earlier of two times that are not zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// keepsRights reports whether the state still gives a caller all its rights, or cannot be asked.
func (a *Authenticator) keepsRights(ctx context.Context, who caller) bool {
	if !who.FromState() {
		return true
	}
	grants, err := a.gateway.AsMember(ctx).GrantsOf(who.Caller)
	if err != nil {
		return check.CodeOf(err) != check.Forbidden
	}
	now := wire.ToRights(grants)
	for scope, role := range who.Rights {
		if !now.May(role, scope) {
			return false
		}
	}
	return true
}

func (a *Authenticator) endUnauthorized() {
	a.active.mu.Lock()
	defer a.active.mu.Unlock()
	for c, cancel := range a.active.calls {
		if !c.stillAuthorized() {
			c.revoke(cancel)
		}
	}
}

func (c *call) revoke(cancel context.CancelFunc) {
	c.revoked.Store(true)
	cancel()
}

// stillAuthorized reports whether the member's configuration still gives the caller the rights that it started with.
func (c *call) stillAuthorized() bool {
	switch {
	case c.op.needs == public || c.who.Forwarded:
		return true
	case c.who.Way == store.WayAnonymous:
		return c.api.Auth.isOpen()
	case c.who.proxyToken != auth.Hash{}:
		t, ok := auth.Match(*c.api.Auth.tokens.Load(), c.who.proxyToken)
		return ok && t.Proxy
	}
	t, ok := auth.Match(*c.api.Auth.tokens.Load(), c.who.token)
	return c.who.Way != store.WayConfiguration || (ok && t.Role >= c.who.Rights[access.AllScopes])
}

// checkRevoked returns err, or status 401 if the call was cancelled because of its token.
func (c *call) checkRevoked(err error) error {
	if c.w.code != 0 || !c.revoked.Load() {
		return err
	}
	return statusError(http.StatusUnauthorized, "the token was revoked or restricted, or the session expired, during this request: it may or may not have happened")
}
