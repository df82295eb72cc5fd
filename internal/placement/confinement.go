package placement

import (
	"cmp"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Confinement is where, and as whom, the scope of a job lets it run. The leader checks it when it places an
// attempt, and the member again before it starts one. nil confines nothing.
type Confinement struct {
	Scope   string
	Members map[string]string // tags that a member must have
	User    string            // that the member's run-as must list, spelled alike; "": as the member allows

	// Avoids has, for a job outside the defined scopes, the users that it must not run as. Then User is only the job's
	// own choice, if it has one, and members are sent [Confinement.On].
	Avoids Users
}

// Admits reports whether the job may run on a member.
func (c *Confinement) Admits(m Candidate) bool {
	switch {
	case c == nil:
		return true
	case c.Avoids != nil:
		user, owner := c.Avoids.choose(c.User, m)
		return user != "" || owner == nil
	}
	return c.hasTags(m.Tags) && c.hasUser(m)
}

// On returns the confinement that a member must enforce, or nil if there is none. If the member is not admitted, it
// does not admit itself either.
func (c *Confinement) On(m Candidate) *Confinement {
	if c == nil || c.Avoids == nil {
		return c
	}
	if user, owner := c.Avoids.choose(c.User, m); owner != nil {
		return &Confinement{User: cmp.Or(user, noUser)}
	}
	return nil
}

// noUser is in no run-as, whose entries have no commas.
const noUser = ","

// Nowhere returns a confinement that admits no member.
func Nowhere() *Confinement { return &Confinement{User: noUser} }

func (c *Confinement) hasTags(tags map[string]string) bool {
	for key, tag := range c.Members {
		if has, _ := requireTag(key, tag).matchedBy(tags); !has {
			return false
		}
	}
	return true
}

func (c *Confinement) hasUser(m Candidate) bool {
	for user := range strings.SplitSeq(m.RunAs, ",") {
		if strings.TrimSpace(user) == c.User {
			return true
		}
	}
	return c.User == "" || m.UsersUnknown
}

// Against is like [Placement.Against], for what Admits checks.
func (c *Confinement) Against(m Candidate) string {
	switch {
	case c.Admits(m):
		return ""
	case c.Avoids != nil:
		_, owner := c.Avoids.choose(c.User, m)
		return "would run it as " + check.Shorten(owner.User) + ", which is only for the jobs of scope " + owner.Scope
	case !c.hasTags(m.Tags):
		return "is not a member of scope " + c.Scope + ": it " + Placement{Tags: c.Members}.Against(m)
	}
	return "lacks the user " + check.Shorten(c.User) + " of scope " + c.Scope + " in its run-as"
}

// RunAs returns what is left for the job of a member's run-as, a comma-separated list of users. The error has
// code Invalid if nothing is: an empty run-as would mean the agent's own user.
func (c *Confinement) RunAs(member string) (string, error) {
	switch {
	case c == nil || c.User == "":
		return member, nil
	case c.User == noUser:
		return "", check.Invalidf(
			"the job has no defined scope, and this member's run-as lists only users of scopes for it",
		)
	case !c.hasUser(Candidate{RunAs: member}):
		return "", check.Invalidf("the job runs as %s in scope %s, and this member's run-as does not list that user",
			check.Quote(c.User), c.Scope)
	}
	return c.User, nil
}
