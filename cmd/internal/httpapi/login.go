package httpapi

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/store"
)

// A login at the identity provider takes three steps, and each may reach another member:
//
//	page ──POST /v1/login──▶ cookie with the flow, and the URL of the provider
//	provider ──GET /v1/callback──▶ a login in the state, and its cookie or its half for a command
//	page ──GET /v1/login──▶ only after a failure: the reason, from a cookie, which no link can forge
//
// These routes are for people who have no token yet.

var loginRoutes = []operation{{
	method:     "GET",
	path:       "/v1/login",
	id:         "provider",
	summary:    "the identity provider at which people log in, if there is one",
	standalone: true,
	response:   typeOf[api.Provider](),
	handler:    plain(showProvider),
}, {
	method:   "POST",
	path:     "/v1/login",
	id:       "beginLogin",
	summary:  "begin a login at the identity provider; for the web interface",
	body:     bodyLoginStart,
	response: typeOf[api.LoginStarted](),
	handler:  plain(beginLogin),
}, {
	method:  "GET",
	path:    "/v1/callback",
	id:      "finishLogin",
	summary: "where the identity provider returns the browser",
	status:  http.StatusSeeOther,
	media:   "text/html",
	handler: withParams(finishLogin),
}}

// logins says how people log in.
type logins struct {
	provider *login.Provider
	url      string // of the API as browsers see it, without a slash at its end
	lasts    time.Duration
	rates    *rates
}

// SetProvider lets people log in at a provider, each for the given time. url is that of the API as browsers see it.
func (a *Authenticator) SetProvider(p *login.Provider, url string, lasts time.Duration) {
	if warning := p.Warning(); warning != "" {
		a.log.Warn(warning)
	}
	a.logins.Store(&logins{p, strings.TrimRight(url, "/"), lasts, newRates(loginsPerSecond, loginBurst)})
}

const (
	// flowLasts is how long a person may take at the provider, second factor included.
	flowLasts = 10 * time.Minute

	// maxReturn and maxRefusal keep cookies below the 4 KiB that browsers accept. In bytes.
	maxReturn  = 400
	maxRefusal = 1500

	// Anyone can make a member call the provider, so each address is limited. An office may share one.
	loginsPerSecond, loginBurst = 5, 100

	// maxGroupBytes leaves room for the rest of a login, which the state limits to 32 KiB.
	maxGroupBytes = 30 << 10

	refusalCookie = "orrery-refusal"
)

// pendingLogin is the cookie of a login in progress.
type pendingLogin struct {
	api.LoginStart
	Flow login.Flow `json:"flow"`
}

// flowCookie returns the name of that cookie. Each flow has its own, since several tabs may log in at once.
func flowCookie(state string) string { return fmt.Sprintf("orrery-flow-%.8s", state) }

// showProvider says how people log in.
func showProvider(c *call) error {
	c.w.Header().Set("Cache-Control", "no-store")
	var shown api.Provider
	if l := c.api.Auth.logins.Load(); l != nil {
		shown.Name = l.provider.Name()
		shown.URL = l.url + "/ui/"
		l.takeCookie(c, refusalCookie, &shown.Refused)
	}
	return c.json(http.StatusOK, shown)
}

// admitLogin returns the provider, unless there is none or the client calls it too often.
func admitLogin(c *call) (*logins, error) {
	c.w.Header().Set("Cache-Control", "no-store")
	l := c.api.Auth.logins.Load()
	if l == nil {
		return nil, check.Errorf(
			check.NotFound, "this member has no identity provider: set oidc-issuer on all members that browsers reach",
		)
	}
	if !l.rates.limiter(sourceOf(c.r)).Allow() {
		return nil, c.overloaded("too many logins from %s: retry soon", sourceOf(c.r))
	}
	return l, nil
}

// beginLogin returns the address of the provider's login page.
func beginLogin(c *call) error {
	l, err := admitLogin(c)
	if err != nil {
		return err
	}
	if err := c.api.Auth.sameSite(c.r); err != nil {
		return err
	}
	pending := pendingLogin{Flow: login.NewFlow()}
	if err := c.decodeBody(&pending.LoginStart); err != nil {
		return err
	}
	if (pending.Challenge != "" && !login.IsChallenge(pending.Challenge)) || pending.Port < 0 || pending.Port > 65535 {
		return check.Invalidf("the link is damaged: expected the whole address that orrery login has printed")
	}
	if len(pending.Return) > maxReturn {
		pending.Return = ""
	}
	next, err := l.provider.Begin(c.r.Context(), pending.Flow)
	if err != nil {
		c.api.log.Warn("a login could not begin", "error", err)
		return check.Errorf(check.Unavailable, "%v", err)
	}
	l.putCookie(c, flowCookie(pending.Flow.State()), pending, flowLasts)
	return c.json(http.StatusOK, api.LoginStarted{URL: next})
}

// callbackParams are those that OAuth 2.0 defines.
type callbackParams struct {
	State string `query:"state" doc:"identifies the login"`
	Code  string `query:"code" doc:"the authorization code"`
}

// finishLogin receives the browser from the provider, and sends it on.
func finishLogin(c *call, q callbackParams) error {
	l, err := admitLogin(c)
	if err != nil {
		return err
	}
	var pending pendingLogin
	l.takeCookie(c, flowCookie(q.State), &pending)
	next := l.page(pending.Return)
	switch half, err := admitPerson(c, l, pending); {
	case err != nil:
		c.errorText = err.Error()
		l.putCookie(c, refusalCookie, text.Shorten(c.errorText, maxRefusal), time.Minute)
	case pending.Challenge == "":
		c.setCookie(c.api.Auth.sessions.cookie(c.r, c.who, markOf(l.url)))
	case pending.Port != 0:
		next = fmt.Sprintf("http://127.0.0.1:%d/?code=%s", pending.Port, half)
	default:
		next = l.page("#/login?code=" + half)
	}
	c.logSession("log_in")
	c.w.Header().Set("Location", next)
	c.w.WriteHeader(http.StatusSeeOther)
	return nil
}

// admitPerson stores a login for the person that the provider confirms, and makes it the caller. It returns the
// member's half of the token. A browser has no other half, and needs none: its cookie names the hash.
func admitPerson(c *call, l *logins, pending pendingLogin) (half string, err error) {
	person, err := l.provider.Finish(c.r.Context(), pending.Flow, c.query)
	c.who.Way = store.WayLogin
	c.who.Name = person.Name
	c.who.Person = person.ID
	if err != nil {
		return "", refusePerson(c, person, err)
	}
	if person, err = fitGroups(c, person); err != nil {
		return "", err
	}
	who, err := c.api.Auth.withGrants(c.r.Context(), callerFor(person))
	if err != nil {
		return "", err
	} else if len(who.Rights) == 0 { // strangers would only fill the table of tokens
		return "", refusePerson(c, person, noRole(person))
	}
	half, until := login.NewHalf(), time.Now().Add(l.lasts)
	hash := login.HashOfHalves(pending.Challenge, half)
	if err := c.client().CreateLogin(hash[:], who.Caller, until); err != nil {
		return "", err
	}
	if len(person.Gaps) > 0 {
		c.api.log.Info("a login may lack roles", "who", person.Name, "why", strings.Join(person.Gaps, ". "))
	}
	c.who.token = hash
	c.who.until = until
	return half, nil
}

// refusePerson returns the reason, and ends the earlier logins of a person who is known: they rest on what
// no longer holds.
func refusePerson(c *call, p login.Person, reason error) error {
	if p.ID != "" {
		if err := c.client().EndLogins(callerFor(p)); err != nil {
			c.api.log.Warn("the earlier logins of a refused person may still be valid", "who", p.Name, "error", err)
		}
	}
	return reason
}

// fitGroups leaves a person with more groups than a login holds only those that some scope names.
func fitGroups(c *call, p login.Person) (login.Person, error) {
	if sizeOfGroups(p.Groups) <= maxGroupBytes {
		return p, nil
	}
	k, err := c.client().AsMember().Catalog()
	if err != nil {
		return p, err
	}
	reported := len(p.Groups)
	p.Groups = k.NamedGroups(p.Groups)
	if sizeOfGroups(p.Groups) > maxGroupBytes {
		return p, fmt.Errorf("%s is in %d groups that have roles, but a login can store only %d KiB of group names: "+
			"give the roles to fewer groups",
			p.Name, len(p.Groups), maxGroupBytes>>10)
	}
	p.Gaps = append(p.Gaps, fmt.Sprintf(
		"of %d groups, the login stores only the %d that a scope names; if another group gets a role, log in again",
		reported, len(p.Groups),
	))
	return p, nil
}

// sizeOfGroups returns at most how many bytes they take in a login.
func sizeOfGroups(groups []string) (bytes int) {
	for _, group := range groups {
		bytes += len(group) + 3 // a tag and a length
	}
	return bytes
}

// noRole refuses a person, with the facts that an admin needs to give them a role. The groups come last: there may be
// more than the page shows.
func noRole(p login.Person) error {
	facts := append([]string{p.Name + " has no role in any scope"}, p.Gaps...)
	if i := slices.IndexFunc(p.Groups, func(group string) bool { return strings.Contains(group, "@") }); i >= 0 {
		facts = append(facts, "to give a role to a group whose name looks like an email "+
			"address, write it as "+access.GroupPrefix+p.Groups[i])
	}
	reports := "no groups"
	if len(p.Groups) > 0 {
		reports = "the groups " + strings.Join(p.Groups, ", ")
	}
	if p.Address == "" {
		reports = "no verified address, and " + reports
	}
	return errors.New(strings.Join(append(facts, "the provider reports "+reports), "; "))
}

// placePattern matches the query and fragment of a URL.
var placePattern = regexp.MustCompile(`^[?#][[:graph:]]*$`)

// page returns the URL of a page of the web interface, or of its start if place would lead elsewhere.
func (l *logins) page(place string) string {
	if !placePattern.MatchString(place) {
		place = ""
	}
	return l.url + "/ui/" + place
}

// putCookie stores a value in the browser. It is Lax, so that it comes back with the provider's redirect.
func (l *logins) putCookie(c *call, name string, value any, lasts time.Duration) {
	var encoded strings.Builder
	e := json.NewEncoder(&encoded)
	e.SetEscapeHTML(false)
	_ = e.Encode(value) // strings and numbers can always be encoded
	c.setCookie(&http.Cookie{
		Name: name, Value: base64.RawURLEncoding.EncodeToString([]byte(encoded.String())), MaxAge: int(lasts.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: strings.HasPrefix(l.url, "https://"),
	})
}

// takeCookie reads and deletes such a value, if the browser has sent it.
func (l *logins) takeCookie(c *call, name string, into any) {
	if cookie, err := c.r.Cookie(name); err == nil {
		encoded, _ := base64.RawURLEncoding.DecodeString(cookie.Value)
		_ = json.Unmarshal(encoded, into) // a damaged cookie is like none
		l.putCookie(c, name, nil, -time.Second)
	}
}
