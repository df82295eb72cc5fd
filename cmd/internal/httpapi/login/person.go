package login

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/access"
)

// Person is somebody whom the provider has identified.
type Person struct {
	ID      string   // iss and sub, joined by "#", which no issuer contains. Nothing else is unique, or stays the same
	Name    string   // for display: the address, else an [access.AccountName]
	Address string   // the email address in lower case; "": the provider has verified none
	Groups  []string // sorted

	// Gaps says what the provider has left out that might have given a role, each with its cure.
	Gaps []string
}

// maxUserName shortens a user name, so that the tag after it stays in sight. In bytes.
const maxUserName = 64

// claims are a provider's statements about a person, as decoded from JSON.
type claims map[string]any

func (c claims) text(name string) string {
	value, _ := c[name].(string)
	return value
}

// find returns the claim with a name or, failing that, at a path with dots; nil if there is none. The steps of the path
// may contain dots themselves, as a client's id does in resource_access.orrery.example.com.roles.
func (c claims) find(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	for i, r := range name {
		if inner, ok := c[name[:i]].(map[string]any); ok && r == '.' {
			if value := claims(inner).find(name[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// address returns the email address if it is verified. At many providers, people can enter any.
func (c claims) address() string {
	if verified := c["email_verified"]; verified != true && verified != "true" { // Amazon Cognito sends a string
		return ""
	}
	return strings.ToLower(c.text("email"))
}

// add adds the claims that c lacks. An address and its verification never come from different sources.
func (c claims) add(more claims, groupsClaim string) {
	if c.address() == "" && (more.address() != "" || c["email"] == nil) {
		c["email"], c["email_verified"] = more["email"], more["email_verified"]
	}
	if c.find(groupsClaim) == nil { // c may have another part of the same object
		c[groupsClaim] = more.find(groupsClaim)
	}
	for name, value := range more {
		if c[name] == nil && name != "email" && name != "email_verified" {
			c[name] = value
		}
	}
}

// omitsGroups reports whether the token only says that there are groups, as Entra ID's does above 200.
func (c claims) omitsGroups(claim string) bool {
	elsewhere, _ := c["_claim_names"].(map[string]any)
	return elsewhere[claim] != nil || (claim == "groups" && c["hasgroups"] == true)
}

// groups returns the values of a claim that is a list, a single name or, as at ZITADEL, an object with them as keys.
func (c claims) groups(claim string) (groups []string, err error) {
	switch value := c.find(claim).(type) {
	case nil:
	case string:
		groups = []string{value}
	case map[string]any:
		groups = slices.Collect(maps.Keys(value))
	case []any:
		for _, item := range value {
			name, ok := item.(string)
			if !ok {
				return nil, fmt.Errorf("the claim %q contains %v: expected names of groups; see oidc-groups",
					claim, item)
			}
			groups = append(groups, name)
		}
	default:
		return nil, fmt.Errorf("the claim %q is %v: expected a list of groups; see oidc-groups", claim, value)
	}
	slices.Sort(groups)
	return slices.Compact(groups), nil
}

// personOf returns the person whom verified claims describe. If they may not log in, it has only an ID and a name.
func (p *Provider) personOf(c claims) (Person, error) {
	known := Person{ID: c.text("iss") + "#" + c.text("sub"), Name: c.address()}
	if known.Name == "" {
		tag := sha256.Sum256([]byte(known.ID))
		known.Name = access.AccountName(
			text.Shorten(cmp.Or(c.text("preferred_username"), c.text("sub")), maxUserName), fmt.Sprintf("%x", tag[:4]),
		)
	}
	if want := p.cfg.Domain; want != "" && !strings.EqualFold(p.domainOf(c), want) {
		return known, fmt.Errorf("%s is not a verified account of %s: %s",
			known.Name, want, cmp.Or(p.unverifiedGap(c), "log in with one that is"))
	}
	if c.omitsGroups(p.cfg.GroupsClaim) {
		return known, fmt.Errorf(
			"%s is in too many groups for %s to list them: assign app roles to the groups, and set oidc-groups: roles",
			known.Name, p.Name(),
		)
	}
	groups, err := c.groups(p.cfg.GroupsClaim)
	if err != nil {
		return known, err
	}
	known.Address = c.address()
	known.Groups = groups
	known.Gaps = slices.DeleteFunc(
		[]string{p.groupsGap(c), p.unverifiedGap(c)},
		func(gap string) bool { return gap == "" },
	)
	return known, nil
}

// groupsGap says how to get a claim with the groups, or returns "" if there is one, or the provider has no groups.
func (p *Provider) groupsGap(c claims) string {
	claim := p.cfg.GroupsClaim
	gap := fmt.Sprintf("%s has sent no claim %q", p.Name(), claim)
	switch {
	case c.find(claim) != nil || p.cfg.Issuer == google:
		return ""
	case strings.HasPrefix(claim, "realm_access.") || strings.HasPrefix(claim, "resource_access."):
		return gap +
			`: by default, Keycloak puts roles only into the access token; turn on "Add to ID token" in their mapper`
	}
	return gap + ": add it to the ID token there, or check oidc-groups and oidc-scopes"
}

// unverifiedGap says why the address in the claims does not count, or returns "" if it does, or there is none.
func (p *Provider) unverifiedGap(c claims) string {
	gap := fmt.Sprintf("%s does not mark the address %s as verified",
		p.Name(), text.Shorten(c.text("email"), maxUserName))
	switch {
	case c.text("email") == "" || c.address() != "":
		return ""
	case p.Name() == authentik:
		return gap + ": by default it marks none; use groups, or a scope mapping that sets email_verified if people cannot change their addresses"
	}
	return gap + ": verify it there"
}

// Vouched returns the person in an ID token that a trusted proxy has verified, if they may log in. Neither its
// signature nor its times are checked: the proxy's session decides, and outlasts the token. Of cfg, only GroupsClaim
// and Domain count.
func Vouched(cfg Config, idToken string) (Person, error) {
	var c claims
	if parts := strings.Split(idToken, "."); len(parts) == 3 {
		payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
		_ = json.Unmarshal(payload, &c) // it then lacks the claims
	}
	cfg.Issuer = c.text("iss")
	if cfg.Issuer == "" || c.text("sub") == "" {
		return Person{}, errors.New("expected an ID token with the claims iss and sub")
	}
	return (&Provider{cfg: cfg}).personOf(c)
}

// domainOf returns the domain of an account, or "". At Google the address proves nothing: a private account can have
// that of a former employer.
func (p *Provider) domainOf(c claims) string {
	if p.cfg.Issuer == google {
		return c.text("hd")
	}
	_, domain, _ := strings.CutLast(c.address(), "@")
	return domain
}
