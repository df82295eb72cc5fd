package auth

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// A person is the provider's iss and sub, in Author.person. Names change, and are for display. The author of a login
// is its own person, so "the records of a person" are the logins and the tokens that they have created.
//
// Records from before version 7, and those made behind a proxy that sends only headers, have no person. Only their name
// is known. That is enough to take rights away, but never to give any.

// aliasesKept is how many later names of its author a token or login remembers.
const aliasesKept = 8

// personOf separates the address from the groups. A verified address is a person's name, and follows the groups.
func personOf(name string, groups []string) access.Person {
	if last := len(groups) - 1; last >= 0 && groups[last] == name && strings.Contains(name, "@") {
		return access.Person{Address: name, Groups: groups[:last]}
	}
	return access.Person{Groups: groups}
}

// grantsOfPerson returns a person's highest role in each scope, by scope.
func (d Directory) grantsOfPerson(name string, groups []string) (all []*orrerypb.Grant) {
	best := map[string]access.Grant{}
	add := func(grant access.Grant) {
		if grant.Role > best[grant.Scope].Role {
			best[grant.Scope] = grant
		}
	}
	for _, entry := range personOf(name, groups).Entries() {
		for _, grant := range d.Scopes.grants[entry] {
			add(grant)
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
	onlyAddress := func(entry string) bool { return slices.Contains(scope.Addresses, entry) }
	return slices.DeleteFunc(bareAddresses(scope.GetNamed()), onlyAddress)
}

// Addresses returns NamedRecord.addresses for a definition that replaces another, which may be nil.
func Addresses(c *apply.Context, named *orrerypb.Named, former *orrerypb.NamedRecord) []string {
	ambiguous := AmbiguousEntries(former)
	return slices.DeleteFunc(bareAddresses(named), func(entry string) bool { return slices.Contains(ambiguous, entry) })
}

func bareAddresses(named *orrerypb.Named) (entries []string) {
	for _, grant := range named.GetTeam().GetRoles() {
		if entry := access.FoldGroup(grant.Group); access.IsBareAddress(entry) {
			entries = append(entries, entry)
		}
	}
	slices.Sort(entries)
	return slices.Compact(entries)
}

// isOwnLogin reports whether a stored record is a login of the person who is logging in under a name.
func (w Writer) isOwnLogin(record, name string) bool {
	if !isLogin(record) {
		return false
	}
	if person := creatorOf(record); person != "" {
		return person == w.Author.GetPerson()
	}
	return peek.Bytes(record, tokenName) == name
}

// followLogin updates a person's records with the name and the groups of a new login. A login without a person only
// loses groups.
func (w Writer) followLogin(login *orrerypb.TokenRecord) {
	person := w.Author.GetPerson()
	if login.Scope != "" || person == "" {
		return
	}
	isOwn := func(record string) bool { return creatorOf(record) == person || w.isOwnLogin(record, login.Name) }
	isLost := func(group string) bool { return !slices.Contains(login.Groups, group) }
	for _, token := range findTokens(w.KV, isOwn) {
		if !slices.Contains(authorNames(token), access.FoldGroup(login.Name)) {
			token.Aliases = append(token.Aliases[max(0, len(token.Aliases)+1-aliasesKept):], login.Name)
		}
		switch {
		case token.Scope != "":
		case token.Author.GetPerson() == person:
			token.Name = login.Name
			token.Groups = login.Groups
		default:
			token.Groups = slices.DeleteFunc(token.Groups, isLost)
		}
		PutToken(w.KV, token)
	}
}

// endLogins ends the logins of the author, whose new login was refused.
func (w Writer) endLogins() *orrerypb.Answer {
	if w.Author.GetWay() != "" {
		return apply.Refuse(check.Forbidden, "only members end the logins of a person who was refused")
	}
	logins := findTokens(w.KV, func(record string) bool { return w.isOwnLogin(record, w.Author.GetWho()) })
	if len(logins) == 0 {
		return apply.Unchanged()
	}
	return w.revoke(logins...)
}

// authorNames returns the names that the author of a token or login has had, folded.
func authorNames(token *orrerypb.TokenRecord) []string {
	names := append([]string{token.Author.GetWho()}, token.Aliases...)
	if token.Scope == "" {
		names = append(names, token.Name)
	}
	for i, name := range names {
		names[i] = access.FoldGroup(name)
	}
	return names
}

// recordsOf returns the logins and tokens of a person, who is given by iss and sub, or by a current or former name.
func recordsOf(t *kv.Tx, who string) []*orrerypb.TokenRecord {
	all := allTokens(t)
	name := access.FoldGroup(who)
	isName := func(n string) bool { return n == name || access.UserNameOf(n) == name }
	people := map[string]bool{who: true}
	for _, token := range all {
		if slices.ContainsFunc(authorNames(token), isName) {
			people[cmp.Or(token.Author.GetPerson(), who)] = true
		}
	}
	names := map[string]bool{name: true} // all that these people have had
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

// revokePerson revokes those of a person's records that the author administers. Logins belong to the cluster, so the
// admin of a scope only learns how many remain with a role in that scope.
func (w Writer) revokePerson(who string) *orrerypb.Answer {
	var revoked []*orrerypb.TokenRecord
	var left uint32
	for _, token := range recordsOf(w.KV, who) {
		switch {
		case who == "":
		case w.administers(token):
			revoked = append(revoked, token)
		case token.Scope == "" && token.ExpiresNs > w.At && w.readsAuthorsScope(token):
			left++
		}
	}
	switch {
	case len(revoked) > 0:
		answer := w.revoke(revoked...)
		answer.LoginsLeft = left
		return answer
	case left > 0:
		return apply.Refuse(check.Forbidden, "nothing was revoked: %s", access.DescribeLoginLeft(who))
	}
	return apply.Refuse(check.NotFound, "no token or login of %q", who)
}

// readsAuthorsScope reports whether a login may read in a scope that the author administers.
func (w Writer) readsAuthorsScope(login *orrerypb.TokenRecord) bool {
	theirs := wire.ToRights(Directory{w.KV, w.Meta.Version, w.Scopes}.grantsOfPerson(login.Name, login.Groups))
	reads := func(scope string) bool { return theirs.May(access.RoleRead, scope) }
	return slices.ContainsFunc(w.Rights.Where(access.RoleAdmin), reads)
}
