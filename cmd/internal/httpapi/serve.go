package httpapi

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// ServeHTTP handles requests from clients.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for _, name := range []string{headerCaller, headerWho} {
		r.Header.Del(name) // only members may send these
	}
	if a.Auth.isOpen() {
		w.Header().Set(headerMember, a.self)
	}
	a.serve(w, a.Auth.resolveClient(r))
}

// Members handles requests forwarded by other members. It trusts their claims about the caller and must not
// be reachable by anyone else.
func (a *API) Members() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == archiveOutagePath {
			a.serveArchiveOutage(w, r)
			return
		}
		if r.URL.Path == archiveTestPath {
			a.serveArchiveTest(w, r)
			return
		}
		if r.URL.Path == flushOutputPath {
			flushOutput(a.backend.Standing())
			return
		}
		if strings.HasPrefix(r.URL.Path, podWaitsPath) {
			servePodWaits(a.backend, w, r)
			return
		}
		if r.URL.Path == reachPath {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(a.reporter.Reach(r.Context())) // fails only if the other member disconnected
			return
		}
		if r.URL.Path == withheldPath {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(a.opts.Withheld) // fails only if the other member disconnected
			return
		}
		a.serve(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, forwardedCaller(r.Header))))
	})
}

func (a *API) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")           // browsers must not interpret job output as a page
	h.Set("Cross-Origin-Resource-Policy", "same-origin") // nor may other sites embed it
	if a.Auth.cors(w, r) {
		return
	}
	if path := r.URL.Path; len(path) > 1 && strings.HasSuffix(path, "/") && !strings.HasSuffix(path, "//") {
		if _, pattern := a.mux.Handler(r); pattern == "" {
			redirectWithoutSlash(w, r)
			return
		}
	}
	a.mux.ServeHTTP(w, r)
}

// redirectWithoutSlash redirects to the path without the trailing slash, preserving the method.
func redirectWithoutSlash(w http.ResponseWriter, r *http.Request) {
	u := *r.URL
	u.Path = "/" + strings.Trim(u.Path, "/")
	u.RawPath = ""
	u.Host = ""
	u.Scheme = ""
	status := http.StatusMovedPermanently
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		status = http.StatusTemporaryRedirect
	}
	http.Redirect(w, r, u.String(), status)
}

// handle wraps an operation with authentication, limits, audit logging and error responses.
func (a *API) handle(op operation) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		c := &call{api: a, op: op, w: newResponseWriter(w, r), r: r, query: r.URL.Query()}
		_ = parseParams(&c.params, c.query, r.Header) // flags and strings cannot be invalid
		defer c.w.release()
		err := a.admit(c)
		if op.needs.role > access.RoleRead || check.CodeOf(err) == check.Forbidden {
			defer func() { c.logAfter(time.Since(start)) }() // also if the connection is aborted
		}
		if err == nil {
			defer a.Auth.track(c)()
			err = c.checkRevoked(a.dispatch(c))
		}
		if err != nil {
			c.rejectAndDrain(err)
		}
		c.w.end()
	})
}

// dispatch runs the operation if there is capacity. Health checks and requests forwarded by other members are
// always served.
func (a *API) dispatch(c *call) error {
	if a.opts.NoCluster != nil && !c.op.standalone {
		return a.opts.NoCluster
	}
	if c.op.needs != public && !c.who.Forwarded {
		give := a.requests.take(c.who)
		if give == nil {
			return c.overloaded("%s is already serving %d requests, the maximum%s: try another member or retry soon",
				a.self, maxRequests, c.who.ofPool())
		}
		defer give()
		if !a.shares.take(c.who) {
			return c.overloaded(
				"%s already has %d open requests on %s, the maximum for one token: close some, or use another token",
				c.who.Name, maxShare, a.self,
			)
		}
		defer a.shares.give(c.who)
	}
	if c.r.Method == http.MethodHead && c.isLongRunning() {
		kind := c.op.media
		if isSet(c.query["follow"]) {
			c.w.Header().Set("Content-Type", sse)
		} else if kind != anything {
			c.w.Header().Set("Content-Type", kind)
		}
		c.w.WriteHeader(http.StatusOK)
		return nil
	}
	if err := c.checkObeyable(); err != nil {
		return err
	}
	if err := c.auditBefore(); err != nil {
		return err
	}
	return c.op.handler.run(c)
}

// isLongRunning reports whether a response is a stream or expensive, so that HEAD requests should not compute it.
func (c *call) isLongRunning() bool {
	return c.op.media == sse || c.op.media == octets || c.op.media == anything ||
		(c.op.media == plainText && isSet(c.query["follow"]))
}

// admit authenticates a request and applies the limits on rate and size.
func (a *API) admit(c *call) error {
	identify := a.Auth.identify
	if c.op.takesCalls {
		identify = a.identifyAndCount
	}
	if err := identify(c); err != nil {
		return err
	}
	if c.who.Name != "" && c.delivery == nil {
		c.w.Header().Set(headerMember, a.self)
	}
	if err := a.rates.admit(c); err != nil {
		return err
	}
	if err := c.setFreshness(); err != nil {
		return err
	}
	return c.limitBody()
}

// Server returns an http.Server with timeouts that protect it from slow clients. Longer operations extend
// their deadlines.
func Server(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       stallTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    maxHeaders,
		ConnState:         limitConnections(maxConnections),
	}
}

// limitConnections closes new connections above the limit.
func limitConnections(limit int64) func(net.Conn, http.ConnState) {
	var open atomic.Int64
	return func(conn net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			if open.Add(1) > limit {
				_ = conn.Close()
			}
		case http.StateClosed, http.StateHijacked:
			open.Add(-1)
		}
	}
}
