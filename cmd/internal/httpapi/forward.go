package httpapi

import (
	"net/http"
	"net/http/httputil"
	"net/url"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// forward forwards the request to another member and copies its response. A request is forwarded only once.
func forward(c *call, member, why string) error {
	switch {
	case c.who.Forwarded:
		return check.Errorf(check.Unavailable, "the request was forwarded to %s, but %s", c.api.self, why)
	case member == "":
		return check.Errorf(check.Unavailable, "%s, and no other member can answer now", why)
	}
	var failed error
	proxy := httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: "member"})
			r.Out.Host = "member"
			r.Out.Header.Del("Authorization") // only for this member
			r.Out.Header.Del("Cookie")
			r.Out.Header.Del(headerIDToken)
			r.Out.Header.Del(headerGroups)
			addCaller(r.Out.Header, c.client())
		},
		Transport:     c.api.backend.RoundTripper(member),
		FlushInterval: -1, // send events immediately
		ModifyResponse: func(r *http.Response) error {
			removeOwnHeaders(r.Header)
			if r.Header.Get("Cache-Control") == "no-store" { // stricter than what this member has set
				c.w.Header().Del("Cache-Control")
			}
			return nil
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) { failed = err },
	}
	proxy.ServeHTTP(slowWriter{c.w, c}, c.r)
	if failed == nil {
		c.passedOn = true
		return nil
	}
	code := check.Unavailable
	if c.r.Method != http.MethodGet {
		code = check.Unknown
	}
	return check.Errorf(code, "%s, and forwarding to %s failed: %v", why, member, failed)
}

// removeOwnHeaders removes the headers that this member sets itself: browsers ignore duplicates of some.
func removeOwnHeaders(h http.Header) {
	for _, name := range []string{
		headerMember,
		"X-Content-Type-Options",
		"Cross-Origin-Resource-Policy",
		"Access-Control-Allow-Origin",
		"Access-Control-Expose-Headers",
	} {
		h.Del(name)
	}
}

// toServer forwards to the leader, or to any server if there is none.
func toServer(c *call) error {
	why := c.api.self + " is not a server"
	if leader := c.api.backend.Leader(); leader != "" {
		return forward(c, leader, why)
	}
	for _, m := range c.api.backend.Members() {
		if m.Server && m.Status == api.MemberAlive && m.Name != c.api.self {
			return forward(c, m.Name, why)
		}
	}
	return forward(c, "", why)
}

// toLeader forwards a request that only the leader can handle. done is false on the leader itself.
func toLeader(c *call) (done bool, err error) {
	if c.api.isLeader() {
		return false, nil
	}
	return true, forward(c, c.api.backend.Leader(), c.api.self+" is not the leader")
}

// toMember forwards a request to the member named in the path. done is false on that member.
func toMember(c *call) (done bool, err error) {
	name, self := c.r.PathValue("name"), c.api.self
	if name == self {
		return false, nil
	}
	m, err := c.api.member(name)
	if err != nil {
		return true, err
	}
	if m.Remote != nil {
		return true, check.Errorf(
			check.Conflict,
			"member %q is a remote worker, which has no state and no recording: expected another member",
			name,
		)
	}
	if m.Status != api.MemberAlive {
		return true, check.Errorf(check.Unavailable, "member %q is not alive", name)
	}
	return true, forward(c, name, self+" is not "+name)
}
