package orrery

import (
	"cmp"
	"slices"
	"strings"
)

// Notifies returns what the members send about the jobs of a scope, given what they send about others. The scope may
// be nil.
func (s *Scope) Notifies(c ClusterNotify) ClusterNotify {
	if s == nil {
		return c
	}
	c.When = cmp.Or(s.NotifyWhen, c.When)
	if len(s.Notify) > 0 {
		c.After = NotifyEndsAll // receivers of failures also get the recoveries
		c.Before = c.Before || slices.ContainsFunc(s.Notify, monitors)
	}
	return c
}

// monitors reports whether a line of Notify names a service that tracks every execution itself.
func monitors(line string) bool {
	words := strings.Fields(strings.ToLower(line))
	return len(words) > 0 && (words[0] == "healthchecks" || words[0] == "cronitor")
}
