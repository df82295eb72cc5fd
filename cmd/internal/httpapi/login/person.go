package login

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Person is somebody whom the provider has identified.
type Person struct {
	Name    string   // for display: the address, else the user name, else the provider's id
	Address string   // the email address in lower case; "": the provider has verified none
	Groups  []string // sorted
}

// claims are a provider's statements about a person, as decoded from JSON.
type claims map[string]any

func (c claims) text(name string) string {
	value, _ := c[name].(string)
	return value
}

// find returns the claim with a name or, failing that, at a path with dots; nil if there is none.
func (c claims) find(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	outer, rest, _ := strings.Cut(name, ".")
	if inner, ok := c[outer].(map[string]any); ok {
		return claims(inner).find(rest)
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
func (c claims) add(more claims) {
	if c.address() == "" && more.address() != "" {
		c["email"], c["email_verified"] = more["email"], true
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
	return elsewhere[claim] != nil || claim == "groups" && c["hasgroups"] == true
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
				return nil, fmt.Errorf("the claim %q contains %v: expected names of groups; see oidc-groups", claim, item)
			}
			groups = append(groups, name)
		}
	default:
		return nil, fmt.Errorf("the claim %q is %v: expected a list of groups; see oidc-groups", claim, value)
	}
	slices.Sort(groups)
	return slices.Compact(groups), nil
}

// personOf returns the person whom verified claims describe, if they may log in.
func (p *Provider) personOf(c claims) (person Person, err error) {
	person.Address = c.address()
	person.Name = cmp.Or(person.Address, c.text("preferred_username"), c.text("sub"))
	if want := p.cfg.Domain; want != "" && !strings.EqualFold(p.domainOf(c), want) {
		return Person{}, fmt.Errorf("%s is not a verified account of %s: log in with one that is", person.Name, want)
	}
	if c.omitsGroups(p.cfg.GroupsClaim) {
		return Person{}, fmt.Errorf("%s is in too many groups for %s to list them: assign app roles to the groups, and set oidc-groups: roles", person.Name, p.Name())
	}
	person.Groups, err = c.groups(p.cfg.GroupsClaim)
	return person, err
}

// domainOf returns the domain of an account, or "". At Google the address proves nothing: a private account can have
// that of a former employer.
func (p *Provider) domainOf(c claims) string {
	if p.cfg.Issuer == google {
		return c.text("hd")
	}
	address := c.address()
	if at := strings.LastIndexByte(address, '@'); at >= 0 {
		return address[at+1:]
	}
	return ""
}
