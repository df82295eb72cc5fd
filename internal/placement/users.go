package placement

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Root is the entry of a member's run-as that only a job which names it gets.
const Root = "root"

// NoSu is the [Candidate.OnlySu] of a member that refuses every job with su.
const NoSu = "-"

// AgainstSu returns why a member would certainly fail to start a command as a user, as a phrase to follow the member's name,
// or "". A numeric id may stand for any name, so it gets the benefit of the doubt.
func AgainstSu(su string, m Candidate) string {
	mayBe := func(entry string) bool {
		return userName(entry) == userName(su) || check.IsNumber(userName(entry)) || check.IsNumber(userName(su))
	}
	switch {
	case su == "":
	case m.OnlySu == NoSu:
		return "has disable-su"
	case m.RunAs != "" && !slices.ContainsFunc(strings.Split(m.RunAs, ","), mayBe):
		return "lacks " + check.Shorten(su) + " in its run-as"
	case m.OnlySu != "" && !mayBe(m.OnlySu):
		return "runs jobs only as " + check.Shorten(m.OnlySu) + ", and needs " + check.Shorten(su) + " in a run-as"
	}
	return ""
}

// Users has the system users of scopes, by name without a group. A user belongs to a scope on that scope's members.
// Processes of one user can read each other's files and environment, and so their secrets.
type Users map[string][]reservation

// reservation is a [Confinement] that avoids nothing. The types of recordings must not contain themselves.
type reservation struct {
	Scope   string
	Members map[string]string
	User    string
}

// Add notes that the user of a confinement belongs to its scope.
func (u Users) Add(c Confinement) {
	u[userName(c.User)] = append(u[userName(c.User)], reservation{c.Scope, c.Members, c.User})
}

func userName(entry string) string {
	name, _, _ := strings.Cut(entry, ":")
	return strings.TrimSpace(name)
}

// OwnerOn returns the scope as whose user an unconfined job would run on a member, or nil. su is the job's choice of a
// user, or "" for the member's first.
func (u Users) OwnerOn(su string, m Candidate) *Confinement {
	for entry := range strings.SplitSeq(m.RunAs, ",") {
		if su == "" || userName(su) == userName(entry) {
			return u.owner(entry, m)
		}
	}
	return nil
}

// owner returns the scope to which an entry of a member's run-as belongs, or nil.
func (u Users) owner(entry string, m Candidate) *Confinement {
	for _, r := range u[userName(entry)] {
		if c := (Confinement{Scope: r.Scope, Members: r.Members, User: r.User}); m.TagsLost || c.hasTags(m.Tags) {
			return new(c)
		}
	}
	return nil
}

// choose returns the entry of a member's run-as for a job that avoids these users: the one that su names, or else the
// first that is free. It is "" if there is none, or su names a scope's. owner is a scope that has a user on the member,
// or nil.
//
// Any other su gets the first free entry too. The member then accepts it only as another spelling of that user, such as
// a uid.
func (u Users) choose(su string, m Candidate) (user string, owner *Confinement) {
	var chosen string
	for entry := range strings.SplitSeq(m.RunAs, ",") {
		its, named := u.owner(entry, m), su != "" && userName(su) == userName(entry)
		switch entry = strings.TrimSpace(entry); {
		case its != nil && named:
			return "", its
		case its != nil:
			owner = cmp.Or(owner, its)
		case entry == su, named && chosen == "":
			chosen = entry
		case entry != Root:
			user = cmp.Or(user, entry)
		}
	}
	return cmp.Or(chosen, user), owner
}
