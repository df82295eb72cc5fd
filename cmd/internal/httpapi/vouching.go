package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// The headers in which a proxy, such as oauth2-proxy or Authelia, describes the person that it has authenticated. They
// only count with a token of the role proxy. An address would prove nothing: jobs call from it too.
const (
	headerUser    = "Remote-User"
	headerGroups  = "Remote-Groups"
	headerIDToken = "Remote-Id-Token"
	headerLogout  = "Remote-Logout"
)

// The values of [Vouching.Identity].
const (
	IdentityHeaders = "headers"  // a name, and groups that are separated by commas
	IdentityIDToken = "id-token" // the ID token that the proxy has verified
)

// Vouching says how proxies describe people. It is never guessed from a request: a proxy passes on the headers that it
// does not know, so the client would choose.
type Vouching struct {
	Identity string       // "": IdentityHeaders, with a warning
	Claims   login.Config // its GroupsClaim and Domain apply to ID tokens
}

// behindProxy returns the person for whom a proxy calls. A request that names nobody is refused, or else a path that
// the proxy leaves open would have the rights of its token.
func (a *Authenticator) behindProxy(c *call, proxy caller) (caller, error) {
	person, err := a.vouching.personIn(c.r.Header)
	if err != nil {
		return caller{}, statusError(http.StatusUnauthorized, "token %q has the role proxy: %v", proxy.Name, err)
	}
	if err := a.sameSite(c.r); err != nil { // the proxy's own cookie accompanies the requests of any page
		return caller{}, err
	}
	c.w.Header().Set("Cache-Control", "private, no-cache") // all people share the token
	vouched := callerFor(person)
	vouched.Proxy = proxy.ID
	who, err := a.withGrants(c.r.Context(), vouched)
	who.expires = proxy.expires
	if proxy.ID == 0 {
		who.proxyToken = proxy.token
	}
	return who, err
}

// personIn returns the person whom the headers of a proxy describe.
func (v Vouching) personIn(h http.Header) (login.Person, error) {
	name := headerUser
	if v.Identity == IdentityIDToken {
		name = headerIDToken
	}
	values := h.Values(name)
	switch {
	case len(values) == 0 && h.Get(headerIDToken) != "":
		return login.Person{}, fmt.Errorf("the header %s only counts with proxy-identity: %s",
			headerIDToken, IdentityIDToken)
	case len(values) != 1 || values[0] == "":
		return login.Person{}, fmt.Errorf("expected one header %s with the person that the proxy has authenticated",
			name)
	case name == headerIDToken:
		return login.Vouched(v.Claims, strings.TrimPrefix(values[0], "Bearer "))
	}
	person := login.Person{Name: values[0]}
	if strings.Contains(person.Name, "@") { // a user name must not pass for a group
		person.Address = person.Name
	}
	for group := range strings.SplitSeq(strings.Join(h.Values(headerGroups), ","), ",") {
		if group = strings.TrimSpace(group); group != "" {
			person.Groups = append(person.Groups, group)
		}
	}
	return person, nil
}

// callerFor returns a person as the state knows them: the address follows the groups.
func callerFor(p login.Person) gateway.Caller {
	who := gateway.Caller{Name: p.Name, Person: p.ID, Way: store.WayProxy, Groups: p.Groups}
	if p.Address != "" {
		who.Groups = append(slices.Clip(p.Groups), p.Address)
	}
	return who
}

// withGrants adds the roles of a person whom a proxy or a provider has authenticated.
func (a *Authenticator) withGrants(ctx context.Context, person gateway.Caller) (who caller, err error) {
	who.Caller = person
	who.grants, err = a.gateway.AsMember(ctx).GrantsOf(person)
	who.Rights = wire.ToRights(who.grants)
	return who, err
}

// logoutPattern matches a path, or a URL of HTTP. Other schemes would run in the page.
var logoutPattern = regexp.MustCompile(`^(/|https?://)[[:graph:]]*$`)

// logoutURL returns where the caller logs out of its proxy, or "".
func (c *call) logoutURL() string {
	if url := c.r.Header.Get(headerLogout); c.who.Way == store.WayProxy && logoutPattern.MatchString(url) {
		return url
	}
	return ""
}
