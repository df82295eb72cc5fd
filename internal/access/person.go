package access

import "strings"

// An entry of a scope's Roles that contains "@" is a person's address. These prefixes say which is meant where that is
// in doubt. They have no meaning before a name without "@": Dex calls a team of GitHub ORG:TEAM.
const (
	GroupPrefix = "group:" // a group that is named like an address, as at Google
	UserPrefix  = "user:"  // an address, and never a group
)

// Person is somebody for whom a provider or a proxy has vouched.
type Person struct {
	Address string // verified; "": none is
	Groups  []string
}

// Entries returns the entries of Roles that give the person a role, folded, and ending with Everyone.
func (p Person) Entries() (entries []string) {
	for _, group := range p.Groups {
		if strings.Contains(group, "@") {
			group = GroupPrefix + FoldGroup(group)
		}
		entries = append(entries, group)
	}
	if address := FoldGroup(p.Address); IsBareAddress(address) {
		entries = append(entries, address, UserPrefix+address)
	}
	return append(entries, Everyone)
}

// IsBareAddress reports whether a folded entry of Roles looks like an address, and has neither prefix.
func IsBareAddress(entry string) bool {
	return strings.Contains(entry, "@") &&
		!strings.HasPrefix(entry, GroupPrefix) &&
		!strings.HasPrefix(entry, UserPrefix)
}

// AccountName returns what to call a person who has no verified address. People choose their user names, so a tag that
// only this account has follows it: the result is no address, and the name of no token.
func AccountName(userName, tag string) string { return userName + accountMark + tag + ")" }

// UserNameOf returns the user name in an AccountName, or else the whole name.
func UserNameOf(name string) string {
	user, _, _ := strings.CutLast(name, accountMark)
	return user
}

const accountMark = " (account "

// DescribeLoginLeft explains to the admin of a scope that a person's login was not ended, and what to do.
func DescribeLoginLeft(who string) string {
	return who + " is still logged in, with a role in your scope: " +
		"only an admin of the whole cluster (scope *) can end a login; " +
		"ask one, or remove what gives the role from the scope"
}
