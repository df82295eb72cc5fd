package api

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Unstarted counts the work of a job that an edit or a deletion meets before it starts.
type Unstarted struct {
	Runs, Bookings int
	Items, Retries int // of runs that have started; members that wait for their turn count as items
}

// IsZero reports whether there is none.
func (u Unstarted) IsZero() bool { return u == Unstarted{} }

// String returns a phrase such as "2 waiting executions and 1 booking", or "" if there is none.
func (u Unstarted) String() string {
	var parts []string
	add := func(n int, name string) {
		if n > 0 {
			parts = append(parts, check.Plural(n, name))
		}
	}
	add(u.Runs, "waiting execution")
	add(u.Bookings, "booking")
	add(u.Items, "waiting item")
	add(u.Retries, "further attempt")
	return strings.Join(parts, " and ")
}

// DroppedWorkWarning is the warning for the deletion of a job whose runs have left work undone.
func DroppedWorkWarning(runs int) string {
	return "deleting it drops the undone work of " + check.Plural(runs, "execution")
}

// MovedWorkWarning is the warning for the move of such a job to another scope.
func MovedWorkWarning(runs int) string {
	return "scope: the new team cannot retry the undone work of " + check.Plural(runs, "execution") +
		"; a retry needs the role run in both scopes"
}
