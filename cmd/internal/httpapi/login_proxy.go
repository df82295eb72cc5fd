package httpapi

import (
	"net/http"
	"strings"
)

// The headers in which a proxy, such as oauth2-proxy or Authelia, names the person that it has authenticated. They
// only count with a token of the role proxy. An address would prove nothing: jobs call from it too.
const (
	headerUser   = "Remote-User"
	headerGroups = "Remote-Groups"
)

// behindProxy returns the person for whom a proxy calls. A request that names nobody is refused, or else a path that
// the proxy leaves open would have the rights of its token.
func (a *API) behindProxy(c *call, proxy caller) (caller, error) {
	users := c.r.Header.Values(headerUser)
	if len(users) != 1 || users[0] == "" {
		return caller{}, statusError(http.StatusUnauthorized, "token %q has the role proxy: expected one header %s with the person that the proxy has authenticated", proxy.name, headerUser)
	}
	if err := a.sameSite(c.r); err != nil { // the proxy's own cookie accompanies the requests of any page
		return caller{}, err
	}
	var groups []string
	for group := range strings.SplitSeq(strings.Join(c.r.Header.Values(headerGroups), ","), ",") {
		if group = strings.TrimSpace(group); group != "" {
			groups = append(groups, group)
		}
	}
	if strings.Contains(users[0], "@") { // a user name must not pass for a group
		groups = append(groups, users[0])
	}
	c.w.Header().Set("Cache-Control", "private, no-cache") // all people share the token
	who, err := a.vouchedFor(c, users[0], groups)
	who.expires = proxy.expires
	return who, err
}
