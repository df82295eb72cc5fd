package httpapi

import (
	"encoding/json"
	"expvar"
	"net/http"
	_ "net/http/pprof" // registers what serveProfile serves
	"os"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var processRoutes = []operation{{
	method:     "GET",
	path:       "/health",
	id:         "health",
	summary:    "whether the member is ready to serve; 503 if not",
	standalone: true,
	response:   typeOf[api.Health](),
	handler:    plain(showHealth),
}, {
	method:     "GET",
	path:       "/health/live",
	id:         "healthLive",
	summary:    "whether the process responds",
	standalone: true,
	response:   typeOf[api.Health](),
	handler:    plain(showLiveness),
}, {
	method:     "GET",
	path:       "/health/ready",
	id:         "healthReady",
	summary:    "the same as /health",
	standalone: true,
	response:   typeOf[api.Health](),
	handler:    plain(showHealth),
}, {
	method:     "GET",
	path:       "/metrics",
	id:         "metrics",
	summary:    "metrics of the member, for Prometheus",
	needs:      readCluster,
	standalone: true,
	media:      anything,
	handler:    plain(serveMetrics),
}, {
	method:   "GET",
	path:     "/debug/vars",
	id:       "variables",
	summary:  "variables of the process, in the format of Go's expvar",
	needs:    readCluster,
	response: typeOf[map[string]any](),
	handler:  plain(showVariables),
}, {
	method:  "GET",
	path:    "/debug/pprof/",
	id:      "profile",
	summary: "profiles of the process",
	needs:   adminCluster,
	media:   anything,
	handler: plain(serveProfile),
}}

func showHealth(c *call) error {
	h := c.api.reporter.Health()
	if h.Reason != "" {
		return sendHealth(c, http.StatusServiceUnavailable, h)
	}
	return sendHealth(c, http.StatusOK, h)
}

// showLiveness reports that the process responds, regardless of its state.
func showLiveness(c *call) error { return sendHealth(c, http.StatusOK, c.api.reporter.Liveness()) }

// sendHealth omits the details for unknown callers: they name members and addresses. A wrong token is no error, since
// probes must keep working.
func sendHealth(c *call, status int, h api.Health) error {
	if !c.api.Auth.isOpen() && !c.who.Forwarded {
		if _, err := c.api.Auth.authenticate(c); err == nil {
			c.w.Header().Set(headerMember, c.api.self)
		} else {
			c.w.Header().Del("WWW-Authenticate")
			h = api.Health{Status: h.Status, Leader: h.Leader}
			if status != http.StatusOK {
				h.Reason = "not ready: send an API token to see why"
			}
		}
	}
	return c.json(status, h)
}

func serveMetrics(c *call) error {
	if c.api.opts.Metrics == nil {
		return check.Errorf(check.NotFound, "this member has no metrics")
	}
	c.api.opts.Metrics.ServeHTTP(c.w, c.r)
	return nil
}

// showVariables returns the variables of package expvar, plus Dkron's. The command line is reduced to the
// program, since flags may contain secrets.
func showVariables(c *call) error {
	started := 0
	if c.api.isLeader() {
		started = 1
	}
	all := map[string]any{"cmdline": os.Args[:1], "node": c.api.self, "scheduler_started": started}
	expvar.Do(func(v expvar.KeyValue) {
		if _, ours := all[v.Key]; !ours {
			all[v.Key] = json.RawMessage(v.Value.String())
		}
	})
	return c.json(http.StatusOK, all)
}

// serveProfile serves what net/http/pprof has registered, without the usual deadline.
func serveProfile(c *call) error {
	c.extendDeadline(5 * time.Minute)
	http.DefaultServeMux.ServeHTTP(c.w, c.r)
	return nil
}
