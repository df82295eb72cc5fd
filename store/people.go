package store

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// A person is the provider's iss and sub, in Author.person. Names change, and are for display. The author of a login
// is its own person, so "the records of a person" are the logins and the tokens that they have created.
//
// Records from before version 7, and those made behind a proxy that sends only headers, have no person. Their name is
// all that is known. It is enough to take rights away, and never to give any.

// aliasesKept is how many later names of its author a token or login remembers.
const aliasesKept = 8

var authorPerson = peek.FieldOf((*orrerypb.Author)(nil), "person")

// personOf separates the address from the groups. A verified address is a person's name, and follows the groups.
func personOf(name string, groups []string) orrery.Person {
	if last := len(groups) - 1; last >= 0 && groups[last] == name && strings.Contains(name, "@") {
		return orrery.Person{Address: name, Groups: groups[:last]}
	}
	return orrery.Person{Groups: groups}
}

// grantsOfPerson returns a person's highest role in each scope, by scope.
func (s *State) grantsOfPerson(name string, groups []string) (all []*orrerypb.Grant) {
	catalog, best := s.catalog.orEmpty(), map[string]orrery.Grant{}
	add := func(grants []orrery.Grant) {
		for _, grant := range grants {
			if grant.Role > best[grant.Scope].Role {
				best[grant.Scope] = grant
			}
		}
	}
	if s.has(feature.People) {
		for _, entry := range personOf(name, groups).Entries() {
			add(catalog.grants[entry])
		}
	} else {
		for _, group := range append(slices.Clone(groups), orrery.Everyone) {
			add(slices.DeleteFunc(slices.Clone(catalog.grants[orrery.FoldGroup(group)]), func(g orrery.Grant) bool { return g.Group != orrery.FoldGroup(group) }))
		}
	}
	for _, scope := range slices.Sorted(maps.Keys(best)) {
		all = append(all, &orrerypb.Grant{Scope: scope, Role: uint32(best[scope].Role), Group: best[scope].Group})
	}
	return all
}

// AmbiguousEntries returns the entries of a stored scope's roles that match both an address and a group of that name,
// as they did before version 7. Each does until it is removed or gets a prefix. The record may be nil.
func AmbiguousEntries(scope *orrerypb.NamedRecord) []string {
	return slices.DeleteFunc(bareAddresses(scope.GetNamed()), func(entry string) bool { return slices.Contains(scope.Addresses, entry) })
}

// addressesOf returns NamedRecord.addresses for a definition that replaces another, which may be nil.
func (c *transaction) addressesOf(named *orrerypb.Named, former *orrerypb.NamedRecord) []string {
	if !c.Has(feature.People) {
		return nil
	}
	ambiguous := AmbiguousEntries(former)
	return slices.DeleteFunc(bareAddresses(named), func(entry string) bool { return slices.Contains(ambiguous, entry) })
}

func bareAddresses(named *orrerypb.Named) (entries []string) {
	for _, grant := range named.GetTeam().GetRoles() {
		if entry := orrery.FoldGroup(grant.Group); orrery.IsBareAddress(entry) {
			entries = append(entries, entry)
		}
	}
	slices.Sort(entries)
	return slices.Compact(entries)
}

// personOfAuthor returns the person behind a command, which for a login is in the state.
func (c *transaction) personOfAuthor() string {
	if c.Author.Way == WayLogin && c.Has(feature.People) {
		return loadToken(c.Tx, c.Author.Token).GetAuthor().GetPerson()
	}
	return c.Author.Person
}

// isOwnLogin reports whether a stored record is a login of the person who is logging in under a name.
func (c *transaction) isOwnLogin(record, name string) bool {
	if peek.Bytes(record, tokenScope) != "" {
		return false
	}
	if person := peek.Bytes(peek.Bytes(record, tokenAuthor), authorPerson); person != "" && c.Has(feature.People) {
		return person == c.Author.GetPerson()
	}
	return peek.Bytes(record, tokenName) == name
}

// followLogin brings a person's records up to date with a new login: what the provider says now counts for all.
func (c *transaction) followLogin(login *orrerypb.TokenRecord) {
	person := c.Author.GetPerson()
	if login.Scope != "" || person == "" || !c.Has(feature.People) {
		return
	}
	for _, token := range findTokens(c.Tx, func(record string) bool {
		return peek.Bytes(peek.Bytes(record, tokenAuthor), authorPerson) == person || c.isOwnLogin(record, login.Name)
	}) {
		if !slices.Contains(authorNames(token), orrery.FoldGroup(login.Name)) {
			token.Aliases = append(token.Aliases[max(0, len(token.Aliases)+1-aliasesKept):], login.Name)
		}
		switch {
		case token.Scope != "":
		case token.Author.GetPerson() == person:
			token.Name, token.Groups = login.Name, login.Groups
		default:
			token.Groups = slices.DeleteFunc(token.Groups, func(group string) bool { return !slices.Contains(login.Groups, group) })
		}
		putToken(c.Tx, token)
	}
}

// endLogins ends the logins of the author, whose new login was refused.
func (c *transaction) endLogins() *orrerypb.Answer {
	if c.Author.GetWay() != "" {
		return apply.Refuse(orrery.Forbidden, "only members end the logins of a person who was refused")
	}
	logins := findTokens(c.Tx, func(record string) bool { return c.isOwnLogin(record, c.Author.GetWho()) })
	if len(logins) == 0 {
		return apply.Unchanged()
	}
	return c.revoke(logins...)
}

// authorNames returns the names that the author of a token or login has had, folded.
func authorNames(token *orrerypb.TokenRecord) []string {
	names := append([]string{token.Author.GetWho()}, token.Aliases...)
	if token.Scope == "" {
		names = append(names, token.Name)
	}
	for i, name := range names {
		names[i] = orrery.FoldGroup(name)
	}
	return names
}

// recordsOf returns the logins of whoever has or had a name, or is that person, and the tokens that they have created.
func recordsOf(t *tx, who string) []*orrerypb.TokenRecord {
	all, name := findTokens(t, func(string) bool { return true }), orrery.FoldGroup(who)
	people, names := map[string]bool{who: true}, map[string]bool{name: true}
	for _, token := range all {
		if slices.ContainsFunc(authorNames(token), func(n string) bool { return n == name || orrery.UserNameOf(n) == name }) {
			people[cmp.Or(token.Author.GetPerson(), who)] = true
		}
	}
	for _, token := range all {
		if people[token.Author.GetPerson()] {
			for _, n := range authorNames(token) {
				names[n] = true
			}
		}
	}
	return slices.DeleteFunc(all, func(token *orrerypb.TokenRecord) bool {
		if person := token.Author.GetPerson(); person != "" {
			return !people[person]
		}
		return !slices.ContainsFunc(authorNames(token), func(n string) bool { return names[n] })
	})
}

// revokePerson revokes those of a person's records that the author administers. Logins belong to the cluster, so the admin
// of a scope is told how many remain with a role in it. Of other scopes they learn nothing.
func (c *transaction) revokePerson(who string) *orrerypb.Answer {
	var revoked []*orrerypb.TokenRecord
	var left uint32
	for _, token := range recordsOf(c.Tx, who) {
		switch {
		case who == "":
		case c.administers(token):
			revoked = append(revoked, token)
		case token.Scope == "" && token.ExpiresNs > c.At:
			theirs := wire.ToRights(c.s.grantsOfPerson(token.Name, token.Groups))
			if slices.ContainsFunc(c.Rights.Where(orrery.RoleAdmin), func(scope string) bool { return theirs.May(orrery.RoleRead, scope) }) {
				left++
			}
		}
	}
	switch {
	case len(revoked) > 0:
		answer := c.revoke(revoked...)
		answer.LoginsLeft = left
		return answer
	case left > 0:
		return apply.Refuse(orrery.Forbidden, "nothing was revoked: %s", DescribeLoginLeft(who))
	}
	return apply.Refuse(orrery.NotFound, "no token or login of %q", who)
}

// DescribeLoginLeft tells the admin of a scope that a person's login was not ended, and what to do.
func DescribeLoginLeft(who string) string {
	return who + " is still logged in, with a role in your scope: only an admin of the whole cluster (scope *) can end a login; " +
		"ask one, or remove what gives the role from the scope"
}
